// The short forms in which screens call the API, and the paths of single things. lib/api.js sends the requests.

import { apiRequest } from "./api.js";

/** Return a copy of an object without its empty values. */
export const filled = (values) => Object.fromEntries(Object.entries(values).filter(([, value]) => value));

const write =
  (method) =>
  async (path, body = /** @type {any} */ (undefined), options = {}) =>
    (await apiRequest(method, path, { ...options, body })).body || true;

/**
 * Requests that resolve with the response's body, or with true if it has none. `options` are those of `apiRequest`.
 * `get` leaves empty values out of the query.
 */
export const api = {
  async get(path, query = {}, options = {}) {
    const search = new URLSearchParams(filled(query));
    return (await apiRequest("GET", search.size ? `${path}?${search}` : path, options)).body;
  },
  post: write("POST"),
  put: write("PUT"),
  patch: write("PATCH"),
  delete: write("DELETE"),
};

/** Return the function for paths in a collection. Its `part` is an action or a subresource, such as "cancel". */
const pathIn =
  (collection) =>
  (id, part = "") =>
    `/api/v1/${collection}/${encodeURIComponent(id)}${part && `/${part}`}`;

export const spacePath = pathIn("spaces");
export const bookingPath = pathIn("bookings");
export const seriesPath = pathIn("series");
export const waitlistPath = pathIn("waitlist");
export const adminPath = (collection, id, part = "") => pathIn(`admin/${collection}`)(id, part);
