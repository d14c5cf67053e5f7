// Parser and live-preview input for typed lists of desk names. The command line uses the same grammar, in
// client/seat_lists.py.

import { ValidationError } from "../../lib/components.js";
import { el, fill } from "../../lib/dom.js";
import { field, t } from "../../lib/forms.js";
import { MAX_SEATS } from "./facts.js";

const MAX_NAME = 100;
const MAX_PREVIEWED = 12; // a range with more names than this is abbreviated in the preview

const ITEM = /\s*(?:"([^"\n]*)"|«([^»\n]*)»|“([^”\n]*)”)[^\S\n]*(?=[,，、،\n]|$)|([^,，、،\n]+)/g;
const RANGE = /^(.*?)(?<!\d)(\d+)(\D*?) ?(?:[-‐‑‒–—−…]|\.{2,3}) ?(?:\1)?(\d+)(\D*)$/i;
const TWO_ENDS = /\d ?(?:[-‐‑‒–—−…]|\.{2,3}) ?\D*\d+$/;

/** Normalize a name for comparison. Names that the server treats as identical get the same key. */
export const nameKey = (name) =>
  name
    .normalize("NFKC")
    .toLowerCase()
    .replaceAll("ё", "е")
    .replace(/[‐‑‒–—−]/g, "-")
    .replace(/\s+/g, " ")
    .trim();

function expanded(part) {
  const found = RANGE.exec(part);
  if (!found && !TWO_ENDS.test(part)) return [part];
  const [, prefix, first, inner, last, suffix] = found ?? [];
  if (!found || Number(last) < Number(first) || !["", suffix].includes(inner))
    throw new ValidationError(t("list.badRange", { part }));
  const length = Math.min(Number(last) - Number(first), MAX_SEATS) + 1;
  return Array.from(
    { length },
    (_, step) => prefix + String(BigInt(first) + BigInt(step)).padStart(first.length, "0") + suffix,
  );
}

/** Parse a typed list into one array of names per item: a single name, or all names of a range. */
function itemsOf(text) {
  const items = [];
  let count = 0;
  for (const [, ...groups] of text.matchAll(ITEM)) {
    const part = groups.join("").replace(/\s+/g, " ").trim();
    if (!part) continue;
    const names = groups[3] === undefined || part.length > 2 * MAX_NAME + 3 ? [part] : expanded(part);
    if (names.some((name) => name.length > MAX_NAME))
      throw new ValidationError(t("list.tooLong", { part: `${part.slice(0, 30)}…`, max: MAX_NAME }));
    items.push(names);
    count += names.length;
    if (count > MAX_SEATS) throw new ValidationError(t("list.tooMany", { max: MAX_SEATS }));
  }
  return items;
}

/**
 * Parse a list of names separated by commas or newlines. "Desk 1-Desk 3" and "Desk 1-3" are ranges, and "A01-A12" keeps
 * its leading zeros. A quoted name is taken literally. Throws ValidationError.
 */
export const seatNames = (text) => itemsOf(text).flat();

/**
 * Build the preview chips for one list item. A long range shows only its first and last names, so that later items stay
 * visible.
 */
function chipsOf(names) {
  const chips = (some) => some.map((text) => el("li", { text }));
  if (names.length <= MAX_PREVIEWED) return chips(names);
  return [...chips(names.slice(0, 4)), el("li", { class: "gap", text: "…" }), ...chips(names.slice(-2))];
}

/** Format names as a list that `seatNames` parses back unchanged, quoting names that have commas or look like ranges. */
export const seatListOf = (names) =>
  names
    .map((name) => (RANGE.test(name) || TWO_ENDS.test(name) || /[,，、،]/.test(name) ? `“${name}”` : name))
    .join(", ");

const someOf = (names) => [...new Set(names)].slice(0, 5).join(", ") + (names.length > 5 ? "…" : "");

/**
 * Parse the names in `text`. Throws ValidationError if a name is repeated, is already in the space (`existing`) or in
 * another list (`listed`), or if there are too many names.
 */
export function checkedNames(text, existing, listed = []) {
  const names = seatNames(text);
  const taken = new Set(existing.map(nameKey));
  const known = names.filter((name) => taken.has(nameKey(name)));
  if (known.length) throw new ValidationError(t("list.known", { seats: someOf(known) }));
  const twice = [...listed, ...names].filter((name) => taken.size === taken.add(nameKey(name)).size);
  if (twice.length) throw new ValidationError(t("list.twice", { seats: someOf(twice) }));
  if (taken.size > MAX_SEATS) throw new ValidationError(t("list.tooMany", { max: MAX_SEATS }));
  return names;
}

/**
 * Build the desk name input with its live preview. `existing` is the space's current seat names. `read()` returns the
 * validated names.
 */
export function seatListField({
  value = "",
  existing = [],
  label = t("list.label"),
  autofocus = false,
  required = true,
} = {}) {
  const input = el("textarea", {
    name: "seats",
    rows: 2,
    required,
    autofocus,
    placeholder: t("list.example"),
    spellcheck: "false",
    autocapitalize: "none",
  });
  input.value = value;
  const status = el("p", { role: "status" });
  const chips = el("ul", { class: "plain", tabindex: 0, "aria-label": t("preview") });
  const update = () => {
    /** @type {string[]} */
    let names = [];
    let validationError = "";
    try {
      names = checkedNames(input.value, existing);
    } catch (error) {
      if (!(error instanceof ValidationError)) throw error;
      validationError = error.message;
    }
    input.setCustomValidity(validationError || (names.length || !required ? "" : t("list.empty")));
    status.className = validationError ? "warn" : names.length ? "" : "note";
    status.textContent =
      validationError || (names.length ? t("seats_", { count: names.length }) : t("list.waiting"));
    chips.hidden = !names.length;
    fill(chips, names.length ? itemsOf(input.value).flatMap(chipsOf) : []);
  };
  input.addEventListener("input", update);
  update();
  const node = el(
    "div",
    { class: "seat-list single-column" },
    field(label, input, t("list.hint")),
    el("div", { class: "seat-preview" }, status, chips),
  );
  return { node, input, read: () => checkedNames(input.value, existing) };
}
