// What the plan editor does to boxes (lib/plan/geometry.js). Pure functions: boxes in, new boxes out.

import { boundsOf, centreOf, slant } from "../../../lib/plan/geometry.js";

const SIZE = { x: "width", y: "height" };
const BLOCK_FILL = 0.94; // of its cell, for a desk in a block: neighbours do not touch

export const moved = (boxes, x, y) => boxes.map((box) => ({ ...box, x: box.x + x, y: box.y + y }));

export const centredOn = (box, { x, y }) => ({ ...box, x: x - box.width / 2, y: y - box.height / 2 });

/** The upright box between two points. */
export const between = (a, b) => ({
  x: Math.min(a.x, b.x),
  y: Math.min(a.y, b.y),
  width: Math.abs(a.x - b.x),
  height: Math.abs(a.y - b.y),
});

/** Whether two upright boxes overlap. */
export const overlap = (a, b) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;

/** A point turned clockwise around another. */
export function turnedPoint({ x, y }, around, degrees) {
  const [cos, sin] = [Math.cos, Math.sin].map((of) => of((degrees * Math.PI) / 180));
  const [across, down] = [x - around.x, y - around.y];
  return { x: around.x + across * cos - down * sin, y: around.y + across * sin + down * cos };
}

/** The box that carries the handles of a selection: one desk's own, or the upright one around several. */
export const frameOf = (boxes) => (boxes.length === 1 ? boxes[0] : { ...boundsOf(boxes), turn: 0 });

/** Turn boxes together, around their common centre. */
export function turned(boxes, degrees) {
  const around = centreOf(frameOf(boxes));
  return boxes.map((box) => ({
    ...centredOn(box, turnedPoint(centreOf(box), around, degrees)),
    turn: box.turn + degrees,
  }));
}

/** Drag a corner of the frame to `point`; the opposite one stays. `corner` is [±1, ±1]; no side gets below `least`. */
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

/** Line boxes up along `axis` ("x" or "y"): at their starts (`part` 0), centres (0.5) or ends (1). */
export function aligned(boxes, axis, part) {
  const lineOf = (bounds) => bounds[axis] + bounds[SIZE[axis]] * part;
  const line = lineOf(boundsOf(boxes));
  return boxes.map((box) => ({ ...box, [axis]: box[axis] + line - lineOf(boundsOf([box])) }));
}

/** Make the gaps between boxes along `axis` equal; the outermost ones stay. */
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

/** Desks that fill an upright area, row by row, each turned by `turn`. */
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

/** The area in which `block` gives desks like this one. */
export function areaFor(desk, columns, rows) {
  const [across, down] = desk.turn % 180 === 90 ? [desk.height, desk.width] : [desk.width, desk.height];
  const gap = columns * rows > 1 ? Math.min(across, down) * (1 / BLOCK_FILL - 1) : 0;
  return { x: 0, y: 0, width: columns * (across + gap), height: rows * (down + gap) };
}

/** The nearest line of another box, within `reach`, for an edge or the centre of `bounds`; null when there is none. */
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

/** Up to `count` places for desks like this one, in rows across `width`, that keep clear of `others`. */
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
