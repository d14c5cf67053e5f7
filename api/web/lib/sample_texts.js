// Translates the demo's sample data into the UI language. Only a demo node provides the texts, as [English, Russian]
// pairs (api/sample_texts.py). Requests always use the English text, because zone names are stored in English.

const pairs = JSON.parse(document.documentElement.dataset.sample ?? "[]");
const pairOf = new Map(pairs.flatMap((pair) => pair.map((text) => [text, pair])));

/** Return the JSON value with every demo sample string translated into `language`. A file stays as it is. */
export const translated = (value, language = document.documentElement.lang) =>
  pairs.length && value && !(value instanceof Blob)
    ? JSON.parse(JSON.stringify(value), (_, each) => pairOf.get(each)?.[Number(language === "ru")] ?? each)
    : value;

/** Return whether a user is one of the demo's fictional people (deskraft/demo/world.py). */
export const isSample = ({ login }) => pairs.length > 0 && login.startsWith("sample-");
