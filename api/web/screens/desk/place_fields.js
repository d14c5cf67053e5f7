// The fields for the time and the seat of a series or a waitlist entry, in the front desk's dialogs.

import { load, ValidationError } from "../../lib/components.js";
import { choice, el, fill } from "../../lib/dom.js";
import { field, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { clock } from "../../lib/time.js";
import { readSlots } from "../book/availability.js";
import { Day, lengthOf } from "../book/day.js";
import { closedText } from "../book/sentences.js";
import { TimeChoice } from "../book/time_choice.js";

/**
 * Build the fields for the day in the input `date`. `before` is the seat and time to begin with, if any, and `extraSeats`
 * are options to list before the seats. `read()` returns the values as API request fields.
 * @param {any} space
 * @param {HTMLInputElement} date
 * @param {any} [before]
 * @param {string[][]} extraSeats
 */
export async function placeFields(space, date, before, extraSeats = []) {
  const seats = [...extraSeats, ...space.seats.map(({ id, label }) => [id, label])];
  const seat = choice(seats, before?.seat_id ?? "", { name: "seat" });
  const body = el("div");
  let day;
  let hours;
  const countFree = (first, last) =>
    day.rows.filter((desk, row) => !desk.seat.capacity && day.isVacant(row, first, last)).length;
  const setHours = (chosen) => {
    hours = chosen;
    if (hours) time.draw({ day, hours, countFree });
  };
  // A taken time is offered too: the waitlist is for it, and the preview of a series resolves clashes.
  const time = new TimeChoice(setHours, { counts: "desks", offersFull: true });
  const showDay = async () => {
    const next = new Day(space, (await readSlots(space, date.value)).body);
    if (next.date !== date.value) return;
    /** @type {{first: number, last: number} | null} */
    let kept = null;
    if (hours) kept = next.sameHours(day, hours);
    else if (before) kept = next.between(clock(before.starts_at), clock(before.ends_at));
    day = next;
    setHours(kept ?? day.firstFreeHours(countFree));
    if (hours) fill(body, time.node);
    else fill(body, day.slots.length ? translate("book.day-over") : closedText(space, day.date));
  };
  date.addEventListener("change", () => date.validity.valid && load(body, showDay));
  await load(body, showDay);
  return {
    fields: [body, field(translate("book.seat"), seat)],
    /** Call `listener` with the chosen seat, now and whenever it changes. */
    onSeat: (listener) => whenChanged([seat], () => listener({ space_id: space.id, seat_id: seat.value })),
    read() {
      if (!hours) throw new ValidationError(translate("time.otherDay"));
      return {
        seat_id: seat.value || undefined,
        time: clock(day.slots[hours.first].starts_at),
        slots: lengthOf(hours),
      };
    },
  };
}
