// Saves only what the user has edited, where the API can only replace a whole record or list. A form that sent back
// everything it had loaded would undo what a colleague, or another device, has changed since.

import { translate } from "./i18n.js";
import { api } from "./requests.js";
import { toast } from "./ui.js";

const NEVER_TYPED = { isUnknown: true };

const textOf = (value) => JSON.stringify(value ?? null);
const isRecord = (value) => value?.constructor === Object;
const includes = (list, item) => list.some((other) => textOf(other) === textOf(item));

/**
 * Return `stored` with the changes that lead from `loaded` to `edited`. Records are merged by field, and lists as sets.
 * Where both sides have changed the same value, `edited` wins.
 */
export function merged(loaded, edited, stored) {
  if (textOf(loaded) === textOf(edited)) return stored;
  const versions = [loaded, edited, stored];
  if (versions.every(Array.isArray)) {
    const own = edited.filter((item) => includes(stored, item) || !includes(loaded, item));
    const addedByOthers = stored.filter((item) => !includes(loaded, item) && !includes(edited, item));
    return [...own, ...addedByOthers];
  }
  if (!versions.every(isRecord)) return edited;
  const names = Object.keys({ ...loaded, ...edited, ...stored });
  const fields = names.map((name) => [name, merged(loaded[name], edited[name], stored[name])]);
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

/**
 * Say `text` about a save, or that it has changed nothing if the stored record is the same `before` and
 * `after` it.
 */
export function announceSave(before, after, text = translate("admin.saved")) {
  if (textOf(before) === textOf(after)) toast(translate("ui.unchanged"), { kind: "warn" });
  else toast(text);
}

/** Read what is stored now. A node without a quorum must not answer, because its copy may be old. */
export const readFresh = (path, query = {}) => api.get(path, query, { refusesStale: true });

/**
 * Read the record at `path` again, and resolve with the body that applies only the user's edits to it. `loaded` is the
 * response from which the form was built, `bodyOf` turns a response into a body, and `edits` are the form's fields.
 */
export async function rebased(path, loaded, bodyOf, edits) {
  const before = bodyOf(loaded);
  return merged(before, { ...before, ...edits }, bodyOf(await readFresh(path)));
}

/**
 * Return a form's function for saving. It calls `send` with those fields of `read()` that the user has edited since the
 * form was built or saved. Without edits, it sends nothing and resolves with true.
 */
export function editSender(read, send) {
  let saved = read();
  return async () => {
    const values = read();
    const edits = Object.entries(values).filter(([name, value]) => textOf(value) !== textOf(saved[name]));
    if (!edits.length) return true;
    // After a failure the edits may be stored, so a return to the old values must be sent too.
    for (const [name] of edits) saved[name] = NEVER_TYPED;
    const result = await send(Object.fromEntries(edits));
    saved = values;
    return result;
  };
}

/** Merge lists of records as `merged` does, matching the records by their field `key`. */
export function mergedBy(key, loaded, edited, stored) {
  const byKey = (list) => Object.fromEntries(list.map((record) => [`:${record[key]}`, record]));
  const records = merged(byKey(loaded), byKey(edited), byKey(stored));
  const keys = new Set([...edited, ...stored].map((record) => `:${record[key]}`));
  return [...keys].map((name) => records[name]).filter(Boolean);
}
