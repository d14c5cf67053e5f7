// Geometry of desks on a floor plan. Lengths are in hundredths of a plan unit; x grows to the right and y downwards.

/**
 * A rectangle, rotated clockwise by `turn` degrees around its centre.
 * @typedef {{ x: number, y: number, width: number, height: number, turn?: number }} Box
 */

/** The side length of a desk that has no explicit size, within a grid cell of 100 × 100. */
export const SIDE = 84;
/** A seat larger than this multiple of the typical desk's side is a room or a booth. */
export const ROOM_SIDES = 1.6;
const MARGIN = (100 - SIDE) / 2;

export const isPlaced = (seat) => Number.isInteger(seat.x) && Number.isInteger(seat.y);

/** Return the smallest non-zero Chebyshev distance (the larger of |dx| and |dy|) between two seats, or 1 if there is none. */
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
 * Return the boxes of one floor's placed seats. A seat without a size becomes a square in a grid cell as wide as the
 * smallest distance between two seats, so plans can use any unit.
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

/** Return the median length of the boxes' shorter sides, which is the size of a typical desk. */
export const usualSide = (boxes) =>
  boxes.map((box) => Math.min(box.width, box.height)).sort((a, b) => a - b)[(boxes.length - 1) >> 1] ?? SIDE;

/** Return a function that tells whether one of these seats is a booth: a desk that is much larger than the typical one. */
export function boothTest(seats) {
  const sizeOf = (seat) => ({ width: seat.width || SIDE, height: seat.height || SIDE });
  const usual = usualSide(seats.map(sizeOf));
  return (seat) => !seat.capacity && usualSide([sizeOf(seat)]) > ROOM_SIDES * usual;
}

/** Return the box enlarged by the margin that a desk with the side length `usual` has in its grid cell. */
export function withMargin(box, usual) {
  const by = (usual * MARGIN) / SIDE;
  return { ...box, x: box.x - by, y: box.y - by, width: box.width + 2 * by, height: box.height + 2 * by };
}

export const centreOf = ({ x, y, width, height }) => ({ x: x + width / 2, y: y + height / 2 });

/** Return the absolute values of the cosine and sine of an angle in degrees. */
export const slant = (turn = 0) => [Math.cos, Math.sin].map((of) => Math.abs(of((turn * Math.PI) / 180)));

/**
 * Return the axis-aligned bounding box of the boxes.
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
