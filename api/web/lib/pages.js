// Lists that the API returns in pages.

import { MAX_PAGE } from "./facts.js";
import { api } from "./requests.js";

/**
 * Fetch up to `maxPages` pages of a list, and return {items, cut}, where `cut` is true if more pages remain. `options`
 * are those of `apiRequest`.
 */
export async function allPages(path, query = {}, maxPages = Infinity, options = {}) {
  const items = [];
  let cursor = "";
  for (let page = 0; page < maxPages && (cursor || !page); page += 1) {
    const body = await api.get(path, { ...query, limit: MAX_PAGE, cursor }, options);
    items.push(...body.items);
    cursor = body.next;
  }
  return { items, cut: Boolean(cursor) };
}

/** Treat a 404 as an empty list: during a rolling upgrade, a node may not have the endpoint yet. */
export function noneYet(problem) {
  if (problem.status !== 404) throw problem;
  return { items: [] };
}
