// Where desks stand on a floor plan. Lengths are hundredths of the plan's unit; x goes right and y down.

/**
 * A rectangle, turned clockwise by `turn` degrees around its centre.
 *
 * @typedef {{ x: number, y: number, width: number, height: number, turn?: number }} Box
 */

/** The side of a desk without a size, in a cell of 100. */
export const SIDE = 84;
const MARGIN = (100 - SIDE) / 2;

export const isPlaced = (seat) => Number.isInteger(seat.x) && Number.isInteger(seat.y);

/** The smallest distance between two seats along the axis that parts them more; 1 when there is only one. */
function smallestGap(seats) {
  let least = Infinity;
  for (let a = 0; a < seats.length && least > 1; a += 1)
    for (let b = 0; b < a; b += 1) {
      const gap = Math.max(Math.abs(seats[a].x - seats[b].x), Math.abs(seats[a].y - seats[b].y));
      if (gap > 0 && gap < least) least = gap;
    }
  return least < Infinity ? least : 1;
}

/**
 * The boxes of the placed seats of one floor. A seat without a size is a square in a cell that is as wide as
 * the smallest distance between two seats, so plans may be drawn in any unit.
 *
 * @returns {Box[]}
 */
export function boxesOf(seats) {
  const cell = smallestGap(seats);
  return seats.map((seat) => ({
    x: seat.x * 100 + (seat.offset_x || 0) + (seat.width ? 0 : MARGIN * cell),
    y: seat.y * 100 + (seat.offset_y || 0) + (seat.height ? 0 : MARGIN * cell),
    width: seat.width || SIDE * cell,
    height: seat.height || SIDE * cell,
    turn: seat.turn || 0,
  }));
}

/** The shorter side of a typical desk among these. */
export const usualSide = (boxes) =>
  boxes.map((box) => Math.min(box.width, box.height)).sort((a, b) => a - b)[(boxes.length - 1) >> 1] ?? SIDE;

/** A box with the free margin around it that a desk has in its cell. */
export function withMargin(box, usual) {
  const by = (usual * MARGIN) / SIDE;
  return { ...box, x: box.x - by, y: box.y - by, width: box.width + 2 * by, height: box.height + 2 * by };
}

export const centreOf = ({ x, y, width, height }) => ({ x: x + width / 2, y: y + height / 2 });

/** The absolute cosine and sine of an angle in degrees. */
export const slant = (turn = 0) => [Math.cos, Math.sin].map((of) => Math.abs(of((turn * Math.PI) / 180)));

/**
 * The smallest upright box around some boxes.
 *
 * @returns {Box}
 */
export function boundsOf(boxes) {
  let [left, top, right, bottom] = [Infinity, Infinity, -Infinity, -Infinity];
  for (const box of boxes) {
    const [cos, sin] = slant(box.turn);
    const { x, y } = centreOf(box);
    const across = (box.width * cos + box.height * sin) / 2;
    const down = (box.width * sin + box.height * cos) / 2;
    left = Math.min(left, x - across);
    top = Math.min(top, y - down);
    right = Math.max(right, x + across);
    bottom = Math.max(bottom, y + down);
  }
  return { x: left, y: top, width: right - left, height: bottom - top };
}

/** @returns {Box} */
export const pictureBox = ({ units, width, height }) => ({
  x: 0,
  y: 0,
  width: units * 100,
  height: (units * 100 * height) / width,
});

/** The attributes of an SVG `rect` for a box. */
export function rectOf({ x, y, width, height, turn = 0 }) {
  return { x, y, width, height, transform: `rotate(${turn} ${x + width / 2} ${y + height / 2})` };
}
