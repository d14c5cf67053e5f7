// Translates the demo's sample data into the UI language. Only a demo node provides the texts, as [English, Russian]
// pairs (api/sample_texts.py). Requests always use the English text, because zone names are stored in English.

const pairs = JSON.parse(document.documentElement.dataset.sample ?? "[]");
const pairOf = new Map(pairs.flatMap((pair) => pair.map((text) => [text, pair])));

/** Return the JSON value with every demo sample string translated into `language`. A file stays as it is. */
export function translated(value, language = document.documentElement.lang) {
  if (!pairs.length || !value || value instanceof Blob) return value;
  const inLanguage = (text) => pairOf.get(text)?.[Number(language === "ru")] ?? text;
  // The keys of `answers` are the names of questions, so they must follow those names.
  const renamed = (answers) =>
    Object.fromEntries(Object.entries(answers).map(([name, text]) => [inLanguage(name), text]));
  return JSON.parse(JSON.stringify(value), (key, part) =>
    key === "answers" && part instanceof Object ? renamed(part) : inLanguage(part),
  );
}

/** Return whether a user is one of the demo's fictional people (deskraft/demo/world.py). */
export const isSample = ({ login }) => pairs.length > 0 && login.startsWith("sample-");
