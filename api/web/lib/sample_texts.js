// The demo's sample data in the visitor's language. The node lists its texts as [English, Russian] pairs
// (api/sample_texts.py), and only in a demo. Requests name them in English, as zones are stored.

const pairs = JSON.parse(document.documentElement.dataset.sample ?? "[]");

/** A JSON value with its sample texts in a language. */
export const translated = (value, language = document.documentElement.lang) =>
  pairs.length && value
    ? JSON.parse(
        JSON.stringify(value),
        (_, each) => pairs.find((pair) => pair.includes(each))?.[Number(language === "ru")] ?? each,
      )
    : value;
