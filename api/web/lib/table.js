// The shared data table. On a phone each row stacks its cells, unless the table is `wide`.

import { el, find } from "./dom.js";
import { translate } from "./i18n.js";

const isCheckbox = (content) => content?.type === "checkbox";
const checkboxCell = (input) => el("td", { class: "select" }, el("label", {}, input));

/**
 * Build a table row. The first cell that is not a checkbox becomes the row header. A cell is a string, a node, an array
 * of those, or a `<td>`.
 */
export function tableRow(cells, attributes = {}) {
  const header = cells.findIndex((content) => !isCheckbox(content));
  const cell = (content, column) => {
    if (content instanceof HTMLTableCellElement) return content;
    if (isCheckbox(content)) return checkboxCell(content);
    return column === header ? el("th", { scope: "row" }, content) : el("td", {}, content || null);
  };
  return el("tr", attributes, cells.map(cell));
}

/** Build a table, which scrolls inside its frame if it must. An empty heading marks the column of row actions. */
export function dataTable(label, headings, rows, { wide = false } = {}) {
  const heading = (content) =>
    isCheckbox(content)
      ? checkboxCell(content)
      : el(
          "th",
          { scope: "col" },
          content || el("span", { class: "unseen", text: translate("parts.actions") }),
        );
  const table = el(
    "table",
    { "aria-label": label },
    el("thead", {}, el("tr", {}, headings.map(heading))),
    el("tbody", {}, rows),
  );
  if (wide)
    return el(
      "div",
      { class: "data-table wide framed", tabindex: 0, role: "region", "aria-label": label },
      table,
    );
  const frame = el("div", { class: "data-table framed" }, table);
  if (!find(table, "a, button, input")) frame.tabIndex = 0; // The keyboard needs a focus to scroll the frame.
  return frame;
}
