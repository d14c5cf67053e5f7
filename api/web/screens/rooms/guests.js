// Reads guests from typed or pasted text. It needs no DOM, so tests/web runs it under Node.

const ADDRESS = /[^\s<>,;:()"']+(?:'[^\s<>,;:()"'@]+)*@[^\s<>,;()"']+/;
const UP_TO_ADDRESS = new RegExp(`.*?${ADDRESS.source}[>)"']*|.+`, "gs");

/** Parse a guest from text such as "Vera Orlova <vera@example.org>", "vera@example.org" or "Vera". */
function guestOf(text) {
  const email = ADDRESS.exec(text)?.[0] ?? null;
  const words = text.replace(ADDRESS, "").replace(/mailto:|[<>,;"]|\(\s*\)/g, " ");
  const name = words.replace(/\s+/g, " ").replace(/^[\s'(]+|[\s')]+$/g, "");
  return { user_id: null, name: name || email, email };
}

const countAddresses = (text) => text.match(new RegExp(ADDRESS, "g"))?.length ?? 0;

/** Split text without semicolons into guests. A comma may also be part of a name, as in "Li, Anna <anna@example.org>". */
function entriesOf(text) {
  if (countAddresses(text) < 2) return [text];
  const parts = text.split(",").filter((part) => part.trim());
  return parts.every((part) => countAddresses(part) === 1) ? parts : (text.match(UP_TO_ADDRESS) ?? []);
}

/** Parse one guest, or a list as mail programs and spreadsheets copy it. */
export const guestsOf = (text) =>
  text
    .split(";")
    .flatMap(entriesOf)
    .map(guestOf)
    .filter(({ name }) => name);
