// One desk as SVG. Its label stays upright, and is wrapped and scaled until it fits: it is never cut off.
//
// Inside its group a desk is centred on 0, 0 and its shorter side is SIDE, whatever the plan's unit.

import { svg } from "../dom.js";
import { centreOf, SIDE, slant } from "./geometry.js";

const SQUARE_FONT = 27; // the largest label of a square desk
const OBLONG_FONT = 37; // and of an oblong one, or a room
const LINE = 1.15; // in em
const MARK = 0.8; // in em: the line below the label, for the state or a name
const FILL = 0.9; // of a desk's sides, for text
const MAX_LINES = 4;
const ROOM = 1.6; // times the usual side: anything larger is drawn as a room

/** @type {any} */
let pen = null;
const widths = new Map();

/** The width of a text, in em. */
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

/** Whether to mark on which side people sit. A drawing shows the chairs of oblong desks itself. */
export const hasChair = (box, anyTurned, onPicture) => anyTurned && (!onPicture || box.width === box.height);

/** The `transform` that puts a desk's group onto its box. */
export function transformOf(box) {
  const { x, y } = centreOf(box);
  return `translate(${x} ${y}) scale(${Math.min(box.width, box.height) / SIDE})`;
}

/**
 * Fill `group` with a desk. `usual` is the side of the plan's typical desk. Returns a function that writes the
 * line below the label: the first of its texts that fits.
 */
export function drawDesk(group, box, label, usual, withChair) {
  const side = Math.min(box.width, box.height);
  const [width, height] = [box.width, box.height].map((each) => (each * SIDE) / side);
  const [cos, sin] = slant(box.turn);
  const isRoom = side > ROOM * usual;
  const shrink = Math.min(1, usual / side);
  // The largest font at which an upright text of this many em stays inside the turned desk.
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
  group.replaceChildren(
    svg("rect", { x: -width / 2, y: -height / 2, width, height, rx: 14 * shrink, transform }),
    words,
    mark,
  );
  if (withChair && !isRoom)
    words.before(
      svg("rect", { class: "chair", x: -20, y: height / 2 - 4, width: 40, height: 10, rx: 5, transform }),
    );
  return (...texts) => {
    const fit = (text) => Math.min(MARK * size, largest(measure(text), (2 * below) / size / MARK + 1));
    const text = texts.find((each) => fit(each) >= 0.6 * size) ?? texts.at(-1);
    mark.textContent = text;
    mark.setAttribute("font-size", String(fit(text)));
    words.setAttribute("transform", `translate(0 ${text ? (-MARK * size) / 2 : 0})`);
  };
}
