// CSV for spreadsheets: RFC 4180, in which no cell is a formula under any separator (see api/core/spreadsheet.py).

import { language } from "./i18n.js";

const FORMULA = /(^|[,;\t\r\n])(?=[\s"']*[=+\-@＝＋－＠])/g;

/** Outside English locales, Excel opens a file with commas as one column. */
export const delimiter = () => (language() === "en" ? "comma" : "semicolon");

/** @param {string[][]} rows */
export function csvOf(rows) {
  const cell = (text) => {
    const safe = text.replace(FORMULA, "$1'");
    return /[",;\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe;
  };
  return rows.map((row) => `${row.map(cell).join(delimiter() === "comma" ? "," : ";")}\r\n`).join("");
}
