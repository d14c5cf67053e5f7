// The demo's sample data in the visitor's language. The node lists its texts as [English, Russian] pairs
// (api/sample_texts.py), and only in a demo. Requests name them in English, as zones are stored.

const pairs = JSON.parse(document.documentElement.dataset.sample ?? "[]");
const pairOf = new Map(pairs.flatMap((pair) => pair.map((text) => [text, pair])));

/** A JSON value with its sample texts in a language. */
export const translated = (value, language = document.documentElement.lang) =>
  pairs.length && value
    ? JSON.parse(JSON.stringify(value), (_, each) => pairOf.get(each)?.[Number(language === "ru")] ?? each)
    : value;
