// Reads guests from typed or pasted text. It needs no DOM, so tests/web runs it under Node.

const MAILBOX = /[^\s<>,;:()"']+(?:'[^\s<>,;:()"'@]+)*/;
// A comma in place of a domain's only dot stays in the address, so that the address is refused and not cut
// short.
const DOMAIN = /[^\s<>,;()"'.]+,\p{L}+(?![^\s<>,;()"'])|[^\s<>,;()"']+/u;
const ADDRESS = new RegExp(`${MAILBOX.source}@(?:${DOMAIN.source})`, "u");
const UP_TO_ADDRESS = new RegExp(`.*?${ADDRESS.source}[>)"']*|.+`, "gsu");
const ADDRESS_APART = new RegExp(`(${ADDRESS.source})`, "u");
const UP_TO_COMMA = new RegExp(`(?:${ADDRESS.source}|"[^"]*"|[^,])+`, "gu");

/** Parse a guest from text such as "Vera Orlova <vera@example.org>", "vera@example.org" or "Vera". */
function guestOf(text) {
  const email = ADDRESS.exec(text)?.[0] ?? null;
  const words = text.replace(ADDRESS, "").replace(/mailto:|[<>,;"]|\(\s*\)/g, " ");
  const name = words.replace(/\s+/g, " ").replace(/^[\s'(]+|[\s')]+$/g, "");
  return { user_id: null, name: name || email, email };
}

const wordsIn = (text) => text.replace(ADDRESS, "").match(/\p{L}[^\s,]*/gu) ?? [];
const hasName = (text) => wordsIn(text).length > 0;
const commaParts = (text) => (text.match(UP_TO_COMMA) ?? []).filter((part) => part.trim());

/** Split text with at most one address at its commas, unless they belong to one guest, as in "Li, Anna". */
function namesOf(text) {
  const parts = commaParts(text);
  const fewestWords = parts.length > 2 ? 1 : 2;
  return parts.every((part) => wordsIn(part).length >= fewestWords) ? parts : [text];
}

/**
 * Return where the names stand in rows that have run together: "before" their addresses, "after" them, or
 * "unknown". `gaps` are the texts around the addresses.
 */
function sideOfNames(gaps) {
  const [first, ...rest] = gaps;
  const last = rest.at(-1);
  if (hasName(first) || rest.some((gap) => /<|\p{L}\S*\t$/u.test(gap))) return "before";
  if (rest.some((gap) => /^\t\p{L}/u.test(gap))) return "after";
  const isLastAlone = /^\s*,/.test(last) && !hasName(rest[0]); // As in "a@example.org, b@example.org, Vera".
  return hasName(last) && !isLastAlone ? "after" : "unknown";
}

/**
 * Split text without semicolons into guests. A name is given to an address only if it is clear whose it is.
 */
function entriesOf(text) {
  const pieces = text.split(ADDRESS_APART); // The addresses have the odd positions.
  if (pieces.length <= 3) return namesOf(text);
  const parts = commaParts(text);
  if (parts.every((part) => part.split(ADDRESS_APART).length === 3)) return parts;
  const side = sideOfNames(pieces.filter((_, at) => at % 2 === 0));
  if (side === "before") return text.match(UP_TO_ADDRESS).flatMap(namesOf);
  return side === "after" ? pieces.flatMap((piece, at) => (at % 2 ? piece + pieces[at + 1] : [])) : pieces;
}

/** Parse one guest, or a list as mail programs and spreadsheets copy it. */
export const guestsOf = (text) =>
  text
    .split(";")
    .flatMap(entriesOf)
    .map(guestOf)
    .filter(({ name }) => name);
