// Downloads of files that are generated in the browser.

import { delimiter } from "./csv.js";
import { el } from "./dom.js";
import { api } from "./requests.js";

/** Make the browser download a string or Blob as a file. */
export function saveFile(text, type, name) {
  const mark = type === "text/csv" ? "\uFEFF" : ""; // Excel needs the byte order mark to detect UTF-8
  const address = URL.createObjectURL(
    new Blob([mark, text], { type: typeof text === "string" ? `${type};charset=utf-8` : type }),
  );
  el("a", { href: address, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(address), 60_000); // delayed, as the download may still be reading the blob
}

/** Download a table from the API as `name`, in the format "csv" or "xlsx". */
export async function saveExport(path, query, name, format) {
  const body = await api.get(path, { ...query, format, delimiter: delimiter() }, { slow: true });
  saveFile(body, format === "csv" ? "text/csv" : body.type, `${name}.${format}`);
}
