// Sizes the entrance screen's tiles so that every seat is in view. The size depends only on the seats' number, their
// labels and the window, so a booking never moves a tile.

import { findAll } from "../../lib/dom.js";

const MAX_FONT_SHARE = 1 / 28; // of the window's shorter side
const TEXT_SCALES = [0.9, 0.8, 0.7, 0.6, 0.5, 0.4, 0.3];

/**
 * @typedef {object} Detail how much a tile shows
 * @property {string} name the last thing that it shows after the label
 * @property {number} width of a column with its gap, in em
 * @property {number} height of a row with its gap, in em
 * @property {number} minFont the smallest readable font, in pixels
 * @property {number[]} spans the number of columns that each tile takes
 */

/** Lay out the tiles in `list`, whose own size must not depend on them. */
export function fitTiles(list) {
  const labels = findAll(list, "strong").map((label) => label.textContent);
  if (!labels.length) return;
  const box = list.getBoundingClientRect();
  const details = detailsFor(labels);
  const layouts = details.map((detail) => largestLayout(detail, box));
  const { detail, columns, font } =
    layouts.find((layout) => layout.font >= layout.detail.minFont) ?? scrollingLayout(details.at(-1), box);
  list.dataset.detail = detail.name;
  list.style.setProperty("--columns", String(columns));
  list.style.setProperty("--height", `${detail.height}em`);
  list.style.fontSize = `${font}px`;
  for (const [at, tile] of findAll(list, "li").entries())
    tile.style.gridColumn = `span ${Math.min(detail.spans[at], columns)}`;
  shrinkLongTexts(findAll(list, "strong, span, small"));
}

/**
 * Return the details from the most to the least. The least is as wide as the median label, and a much longer label,
 * such as a room's among numbered desks, takes several columns.
 * @returns {Detail[]}
 */
function detailsFor(labels) {
  const widths = labels.map((label) => Math.min(2.6 + 0.7 * label.length, 12.5));
  const median = widths.toSorted((one, other) => one - other)[Math.floor(widths.length / 2)];
  const spans = widths.map((width) => Math.max(1, Math.round(width / median)));
  const single = labels.map(() => 1);
  return [
    { name: "next", width: 12.5, height: 6.2, minFont: 18, spans: single },
    { name: "state", width: 12, height: 4.4, minFont: 13, spans: single },
    { name: "glyph", width: median, height: 2.6, minFont: 11, spans },
  ];
}

/** Return the number of columns that allows the largest font, and that font. Of equals, the fewest columns win. */
function largestLayout(detail, box) {
  const maxFont = Math.max(detail.minFont, Math.min(innerWidth, innerHeight) * MAX_FONT_SHARE);
  let best = { detail, columns: 1, font: 0 };
  for (let columns = 1; columns <= mostColumns(detail, box); columns += 1) {
    const rows = countRows(detail.spans, columns);
    const font = Math.min(box.width / columns / detail.width, box.height / rows / detail.height, maxFont);
    if (font > best.font) best = { detail, columns, font };
  }
  return best;
}

/** Return the layout for a window that is too small for all seats, such as a phone's. */
const scrollingLayout = (detail, box) => ({
  detail,
  columns: mostColumns(detail, box),
  font: detail.minFont,
});

const mostColumns = (detail, box) => Math.max(1, Math.floor(box.width / detail.width / detail.minFont));

function countRows(spans, columns) {
  let rows = 0;
  let free = 0;
  for (const span of spans) {
    if (span > free) {
      rows += 1;
      free = columns;
    }
    free -= span;
  }
  return rows;
}

const overflows = (text) => text.scrollWidth > text.clientWidth || text.scrollHeight > text.clientHeight;

/** Reduce the font of each text that is too long for its place. Each round lays the page out only once. */
function shrinkLongTexts(texts) {
  let long = texts;
  for (const text of texts) text.style.removeProperty("--scale");
  for (const scale of TEXT_SCALES) {
    long = long.filter(overflows);
    for (const text of long) text.style.setProperty("--scale", String(scale));
  }
}
