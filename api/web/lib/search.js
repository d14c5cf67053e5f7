// Finding names. Every search field on the page uses this folding.

import { FOLDED_LETTERS } from "./folded_letters.js";

/** Return the text as a plain keyboard types it: "Łukasz" becomes "lukasz". Mirrors `search_key` on the server. */
export const searchKey = (text) =>
  text
    .normalize("NFKD")
    .toLowerCase()
    .replace(/\p{M}/gu, "")
    .replace(/[^ -~]/gu, (letter) => FOLDED_LETTERS[letter] ?? letter);

/** Split a text into its folded words. Commas, full stops and hyphens separate words, as in "Orlova-Reed, V." */
export const searchWords = (text) => searchKey(text).match(/[^\s,.-]+/g) ?? [];

/**
 * Return a function that tests whether a text contains the query, or has a word that begins with each of the query's
 * words. So "Orlova V" finds "Vera Orlova", but "Desk 1" does not find "Desk 21".
 */
export function searchFor(query) {
  const phrase = searchKey(query.trim());
  const beginnings = searchWords(query);
  return (text) => {
    if (searchKey(text).includes(phrase)) return true;
    const words = searchWords(text);
    const beginsWord = (beginning) => words.some((word) => word.startsWith(beginning));
    return beginnings.length > 0 && beginnings.every(beginsWord);
  };
}
