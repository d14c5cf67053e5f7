// What the page says: one dictionary a language, locales/<language>.json. English and Russian come with the page, the
// others as files, when somebody chooses them. A key that English lacks is an error of the page.
//
// A dictionary maps a key to a text, or to its plural forms {one, few, many, other}. Those of the first visit
// stand in the HTML, in the browser's language alone; the others come with the screens that say them (others.js).

import en from "../locales/en.json" with { type: "json" };
import ru from "../locales/ru.json" with { type: "json" };
import { fetchFile } from "./api.js";
import { byId } from "./dom.js";

const KEPT = "language";
// Russian lines end neither with a word of one letter nor before a dash.
const GLUED = / (?=—)|(?<=(?:^|[\s(«])[авикосуя]) /gi;
/** @type {Record<string, Record<string, any>>} */
const dictionaries = { ru, en };
const listeners = new Set();
/** @type {[string, string, string][]} */
const files = JSON.parse(document.documentElement.dataset.languages || "[]"); // code, name, address

let now = document.documentElement.lang;
let wanted = now;
const given = byId("words"); // none when the modules are served one by one
Object.assign(dictionaries[now], JSON.parse(given?.content.textContent ?? "{}"));
/** The addresses of words that are not here yet, by language. */
const missing = { ...given?.dataset, ...Object.fromEntries(files.map(([code, , file]) => [code, file])) };
delete missing[now];

/** Have more words: `{ru: {key: text}, en: …}`. */
export function learn(more) {
  for (const [code, words] of Object.entries(more)) Object.assign(dictionaries[code], words);
}

/** Its code: "en". */
export const language = () => now;

/** The language to ask the API for: it writes mails and messages in English and Russian only. */
export const apiLanguage = () => (now === "ru" ? "ru" : "en");

/** All that there are: [code, name]. */
export const languages = () => [["en", "English"], ["ru", "Русский"], ...files];

/** Speak the language that was chosen before, or else the browser's. */
export async function recall() {
  const wished = navigator.languages.some((each) => each.startsWith("ru")) ? "ru" : "en";
  const code = languages().find(([each]) => each === localStorage.getItem(KEPT))?.[0] ?? wished;
  if (code !== now) await speak(code).catch(() => {}); // nobody has its words now
}

/**
 * By whose habits dates are written: those of the reader's own English or Russian, as the browser names it. "en"
 * alone is American.
 */
export const locale = () => navigator.languages.find((each) => each.split("-")[0] === now) ?? now;

/** Whether there are words for this. */
export const knows = (key) => key in dictionaries[now] || key in en;

/** @type {Record<string, Intl.PluralRules>} */
const plurals = {};

function pluralOf(count) {
  plurals[now] ??= new Intl.PluralRules(now);
  return plurals[now].select(count);
}

/** The words, with `{name}` filled in; the form that `values.count` asks for where there are several. */
export function translate(key, values = {}) {
  const found = dictionaries[now][key] ?? en[key];
  if (found === undefined) {
    console.error(`no words for "${key}"`);
    return key;
  }
  const text = typeof found === "string" ? found : (found[pluralOf(values.count)] ?? found.other);
  return text.replace(GLUED, "\u00a0").replace(/\{(\w+)\}/g, (_, name) => values[name] ?? "");
}

/** Speak another language from now on; whoever listens draws anew. Throws Problem when no member has its words. */
export async function switchLanguage(code) {
  localStorage.setItem(KEPT, code);
  await speak(code);
}

async function fetchWords(code) {
  if (!missing[code]) return;
  const words = await fetchFile(missing[code]);
  dictionaries[code] = Object.assign(dictionaries[code] ?? {}, words);
  delete missing[code];
}

async function speak(code) {
  wanted = code;
  await Promise.all([...new Set([code, "en"])].map(fetchWords)); // English fills the gaps
  if (wanted !== code) return; // another one was chosen meanwhile
  now = code;
  document.documentElement.lang = code;
  for (const listener of listeners) listener(code);
}

/** Be told of a new language. */
export const onLanguage = (listener) => {
  listeners.add(listener);
};
