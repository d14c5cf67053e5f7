// Draws one desk as SVG. Its label stays upright, and is wrapped and scaled to fit, never truncated.
//
// Inside its SVG group, a desk is centred on (0, 0) and its shorter side has the length SIDE, whatever the plan's unit.

import { fill, svg } from "../dom.js";
import { centreOf, ROOM_SIDES, SIDE, slant } from "./geometry.js";

const SQUARE_FONT = 27; // maximum label font size on a square desk
const OBLONG_FONT = 37; // maximum label font size on an oblong desk or a room
const LINE = 1.15; // line height of the label, in em
const MARK = 0.8; // height in em of the caption below the label, which shows a status
const FILL = 0.9; // fraction of a desk's width and height that text may use
const MAX_LINES = 4;

/** @type {any} */
let pen = null;
const widths = new Map();

/** Return the rendered width of `text`, in em. */
export function measure(text) {
  if (!pen) {
    pen = document.createElement("canvas").getContext("2d");
    pen.font = `600 100px ${getComputedStyle(document.body).fontFamily}`;
  }
  if (!widths.has(text)) widths.set(text, pen.measureText(text).width / 100);
  return widths.get(text);
}

/** Break a text between words into lines of about `width` em. */
function wrap(text, width) {
  const lines = [];
  for (const word of text.split(/(?<=[ -])/)) {
    const last = lines.at(-1);
    if (last && measure(last + word) - width <= width - measure(last)) lines[lines.length - 1] += word;
    else lines.push(word);
  }
  return lines;
}

/**
 * Return whether to draw a chair mark on a desk. The mark is needed only if some desk is rotated. It is omitted for
 * oblong desks on a background image, which shows their chairs itself.
 */
export const hasChair = (box, anyTurned, onPicture) => anyTurned && (!onPicture || box.width === box.height);

/** Return the SVG `transform` that moves and scales a desk's group onto its box. */
export function transformOf(box) {
  const { x, y } = centreOf(box);
  return `translate(${x} ${y}) scale(${Math.min(box.width, box.height) / SIDE})`;
}

/**
 * Draw a desk into the SVG `group`. `usual` is the side length of the plan's typical desk. Returns a function that sets
 * the mark below the label.
 */
export function drawDesk(group, box, label, usual, withChair) {
  const side = Math.min(box.width, box.height);
  const [width, height] = [box.width, box.height].map((each) => (each * SIDE) / side);
  const [cos, sin] = slant(box.turn);
  const isRoom = side > ROOM_SIDES * usual;
  const shrink = Math.min(1, usual / side);
  // Return the largest font size at which upright text of `across` × `down` em fits inside the rotated desk.
  const largest = (across, down) =>
    FILL * Math.min(width / (across * cos + down * sin), height / (across * sin + down * cos));
  const most = (width === height && !isRoom ? SQUARE_FONT : OBLONG_FONT) * shrink;
  let [lines, size] = [[label], 0];
  for (let count = 1; count <= MAX_LINES && size < 0.85 * most; count += 1) {
    const tried = count > 1 ? wrap(label, measure(label) / count) : [label];
    const across = Math.max(...tried.map((line) => measure(line.trim())));
    const fitting = Math.min(most, largest(across, tried.length * LINE + MARK));
    if (fitting > size) [lines, size] = [tried, fitting];
  }
  const below = (lines.length * LINE * size) / 2;
  const mark = svg("text", { class: "glyph", y: below });
  const words = svg(
    "g",
    { "font-size": size },
    lines.map((text, number) => svg("text", { text, y: (number + 0.5) * LINE * size - below })),
  );
  const transform = `rotate(${box.turn ?? 0})`;
  group.setAttribute("transform", transformOf(box));
  fill(
    group,
    svg("rect", { x: -width / 2, y: -height / 2, width, height, rx: 14 * shrink, transform }),
    words,
    mark,
  );
  if (withChair && !isRoom)
    words.before(
      svg("rect", { class: "chair", x: -20, y: height / 2 - 4, width: 40, height: 10, rx: 5, transform }),
    );
  return (text) => {
    const fit = Math.min(MARK * size, largest(measure(text), (2 * below) / size / MARK + 1));
    mark.textContent = text;
    mark.setAttribute("font-size", String(fit));
    words.setAttribute("transform", `translate(0 ${text ? (-MARK * size) / 2 : 0})`);
  };
}
