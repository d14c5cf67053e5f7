// The plan editor's geometric operations on boxes (see lib/plan/geometry.js). All functions are pure.

import { boundsOf, centreOf, slant } from "../../../lib/plan/geometry.js";

const SIZE = { x: "width", y: "height" };
const BLOCK_FILL = 0.94; // fraction of its grid cell that a desk fills, so that neighbours do not touch

export const moved = (boxes, x, y) => boxes.map((box) => ({ ...box, x: box.x + x, y: box.y + y }));

export const centredOn = (box, { x, y }) => ({ ...box, x: x - box.width / 2, y: y - box.height / 2 });

/** Return the axis-aligned box with opposite corners at points `a` and `b`. */
export const between = (a, b) => ({
  x: Math.min(a.x, b.x),
  y: Math.min(a.y, b.y),
  width: Math.abs(a.x - b.x),
  height: Math.abs(a.y - b.y),
});

/** Return whether two axis-aligned boxes overlap. */
export const overlap = (a, b) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/** Rotate a point clockwise around the point `around`. */
function turnedPoint({ x, y }, around, degrees) {
  const [cos, sin] = [Math.cos, Math.sin].map((of) => of((degrees * Math.PI) / 180));
  const [across, down] = [x - around.x, y - around.y];
  return { x: around.x + across * cos - down * sin, y: around.y + across * sin + down * cos };
}

/** Return the selection frame that carries the handles: a single desk's own box, or the bounding box of several desks. */
export const frameOf = (boxes) => (boxes.length === 1 ? boxes[0] : { ...boundsOf(boxes), turn: 0 });

/** Rotate the boxes as a group around the centre of their bounding box. */
export function turned(boxes, degrees) {
  const around = centreOf(frameOf(boxes));
  return boxes.map((box) => ({
    ...centredOn(box, turnedPoint(centreOf(box), around, degrees)),
    turn: box.turn + degrees,
  }));
}

/**
 * Resize the boxes by dragging a corner of their frame to `point`, keeping the opposite corner fixed. `corner` is [±1,
 * ±1]. No side shrinks below `least`.
 */
export function resized(boxes, corner, point, least) {
  const frame = frameOf(boxes);
  const centre = centreOf(frame);
  const fixed = { x: centre.x - (corner[0] * frame.width) / 2, y: centre.y - (corner[1] * frame.height) / 2 };
  const to = turnedPoint(point, centre, -frame.turn);
  const smallest = Math.min(1, least / Math.min(...boxes.map((box) => Math.min(box.width, box.height))));
  const across = Math.max(smallest, ((to.x - fixed.x) * corner[0]) / frame.width);
  const down = Math.max(smallest, ((to.y - fixed.y) * corner[1]) / frame.height);
  return boxes.map((box) => {
    const [cos, sin] = slant(box.turn - frame.turn);
    const [wider, higher] = cos >= sin ? [across, down] : [down, across];
    const { x, y } = centreOf(box);
    const middle = { x: fixed.x + (x - fixed.x) * across, y: fixed.y + (y - fixed.y) * down };
    return centredOn(
      { ...box, width: box.width * wider, height: box.height * higher },
      turnedPoint(middle, centre, frame.turn),
    );
  });
}

/** Align the boxes along `axis` ("x" or "y") by their starts (`part` 0), centres (0.5) or ends (1). */
export function aligned(boxes, axis, part) {
  const lineOf = (bounds) => bounds[axis] + bounds[SIZE[axis]] * part;
  const line = lineOf(boundsOf(boxes));
  return boxes.map((box) => ({ ...box, [axis]: box[axis] + line - lineOf(boundsOf([box])) }));
}

/** Space the boxes evenly along `axis`, keeping the outermost boxes in place. */
export function distributed(boxes, axis) {
  const all = boundsOf(boxes);
  const own = boxes.map((box) => boundsOf([box]));
  const gap = (all[SIZE[axis]] - own.reduce((sum, each) => sum + each[SIZE[axis]], 0)) / (boxes.length - 1);
  const starts = new Map();
  let next = all[axis];
  for (const each of [...own].sort((a, b) => centreOf(a)[axis] - centreOf(b)[axis])) {
    starts.set(each, next);
    next += each[SIZE[axis]] + gap;
  }
  return boxes.map((box, at) => ({ ...box, [axis]: box[axis] + starts.get(own[at]) - own[at][axis] }));
}

/** Return a grid of desk boxes that fills the axis-aligned `area`, row by row, each rotated by `turn` degrees. */
export function block(area, columns, rows, turn = 0) {
  const [across, down] = [area.width / columns, area.height / rows];
  const gap = columns * rows > 1 ? Math.min(across, down) * (1 - BLOCK_FILL) : 0;
  const [width, height] = turn % 180 === 90 ? [down - gap, across - gap] : [across - gap, down - gap];
  return Array.from({ length: columns * rows }, (_, number) =>
    centredOn(
      { width, height, turn },
      {
        x: area.x + ((number % columns) + 0.5) * across,
        y: area.y + (Math.floor(number / columns) + 0.5) * down,
      },
    ),
  );
}

/** Return the area that `block` needs to produce a grid of desks with the size of `desk`. */
export function areaFor(desk, columns, rows) {
  const [across, down] = desk.turn % 180 === 90 ? [desk.height, desk.width] : [desk.width, desk.height];
  const gap = columns * rows > 1 ? Math.min(across, down) * (1 / BLOCK_FILL - 1) : 0;
  return { x: 0, y: 0, width: columns * (across + gap), height: rows * (down + gap) };
}

/**
 * Find the nearest box in `others` whose edge or centre on `axis` is within `reach` of the matching edge or centre of
 * `bounds`. Returns the offset `by` and the coordinate `line` to snap to, or null.
 */
export function snap(bounds, others, axis, reach) {
  /** @type {{ by: number, line: number } | null} */
  let best = null;
  for (const other of others)
    for (const part of [0, 0.5, 1]) {
      const line = other[axis] + other[SIZE[axis]] * part;
      const by = line - bounds[axis] - bounds[SIZE[axis]] * part;
      if (Math.abs(by) < Math.abs(best?.by ?? reach)) best = { by, line };
    }
  return best;
}

/** Return `count` boxes shaped like `desk` that do not overlap `others`, laid out in rows up to `width` wide. */
export function freePlaces(desk, count, others, width) {
  const own = boundsOf([desk]);
  const gap = Math.min(own.width, own.height) / 4;
  const columns = Math.max(1, Math.floor((width - gap) / (own.width + gap)));
  const taken = others.map((box) => boundsOf([box]));
  const found = [];
  for (let number = 0; found.length < count; number += 1) {
    const x = gap + (number % columns) * (own.width + gap);
    const y = gap + Math.floor(number / columns) * (own.height + gap);
    const spot = { ...own, x, y };
    if (!taken.some((other) => overlap(spot, other))) found.push(centredOn(desk, centreOf(spot)));
  }
  return found;
}

/** Return the attributes of an SVG `rect` that draws the box. */
export function rectOf({ x, y, width, height, turn = 0 }) {
  return { x, y, width, height, transform: `rotate(${turn} ${x + width / 2} ${y + height / 2})` };
}
