// Files that the page makes itself.

import { el } from "./dom.js";

/** Hand a text, or a Blob, over as a file. */
export function saveFile(text, type, name) {
  const mark = type === "text/csv" ? "\uFEFF" : ""; // without it Excel does not read UTF-8
  const address = URL.createObjectURL(
    new Blob([mark, text], { type: typeof text === "string" ? `${type};charset=utf-8` : type }),
  );
  const link = el("a", { href: address, download: name, hidden: true });
  document.body.append(link);
  link.click();
  link.remove();
  setTimeout(() => URL.revokeObjectURL(address), 60_000); // the browser may still be reading it
}
