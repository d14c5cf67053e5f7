const MAX_NEAR = 3; // free places offered of each kind, as many as a node offers

/**
 * Free places near one that is not available: the part of it that is free, other times of the seat, then
 * other seats at that time.
 */
export function placesNear(day, row, first, last) {
  const length = last - first;
  const gap = day.longestGap(row, first, last);
  const offered = gap ? [day.place(row, gap.first, gap.last)] : [];
  for (let away = 1; away < day.slots.length && offered.length < MAX_NEAR; away += 1) {
    for (const at of [first + away, first - away]) {
      if (at >= 0 && at + length < day.slots.length && day.over(row, at, at + length) === "free")
        offered.push(day.place(row, at, at + length));
    }
  }
  offered.length = Math.min(offered.length, MAX_NEAR);
  const others = day.rows
    .map((_, at) => (row + 1 + at) % day.rows.length)
    .filter((at) => !day.rows[at].seat.capacity === !day.rows[row].seat.capacity)
    .filter((at) => at !== row && day.over(at, first, last) === "free");
  return [...offered, ...others.slice(0, MAX_NEAR).map((at) => day.place(at, first, last))];
}
