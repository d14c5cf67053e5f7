// The desks that the booking screen finds by itself: the best one, one near a colleague, and others when none is free.

import { spaces } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { bestDesk } from "./best_desk.js";
import { hoursOn } from "./day.js";
import * as requests from "./requests.js";

const MAX_ASKED = 4; // The most other spaces that are searched for a desk.
const MAX_OFFERS = 2; // The most other spaces to offer.

export class Finder {
  constructor(screen) {
    this.screen = screen;
  }

  /**
   * Return the row of the best desk that is free for the selected hours, or undefined. The desks `wantedIds` come first,
   * then the user's favourites, her usual desk, her recent desks, and the desk that her week offers.
   * @param {string[]} wantedIds
   */
  bestRow(wantedIds = []) {
    const { day, feed, preferences, selection, stage, week } = this.screen;
    const { first, last } = selection.hours;
    const vacant = stage.deskRows.filter((row) => day.isVacant(row, first, last));
    const allowed = vacant.filter((row) => !day.refusal(first, last, row));
    const desksHere = (places) =>
      places
        .filter(
          (place) => place.space_id === day.space.id && stage.deskRows.includes(day.rowOf.get(place.seat_id)),
        )
        .map((place) => place.seat_id);
    const offer = week?.isWanted && week.data?.days.find(({ date }) => date === day.date)?.offer;
    const ids = [
      ...wantedIds,
      ...desksHere(preferences?.favourites ?? []),
      week?.data?.usual_seat_id,
      ...desksHere([...feed.bookings.values()]),
      offer?.seat_id,
    ];
    const seats = (allowed.length ? allowed : vacant).map((row) => day.rows[row].seat);
    return day.rowOf.get(bestDesk(day.space, seats, ids)?.id);
  }

  /** Select a free desk close to the colleague with this username. */
  async findNear(login) {
    const { bar, day, selection, stage } = this.screen;
    const { hours } = selection;
    const near = await this.suggestions(selection.time, day.space, login);
    if (selection.hours !== hours) return;
    const row = this.bestRow(near.map((place) => place.seat_id));
    if (row === undefined) return;
    selection.pressSeat(row);
    stage.reveal({ row, ...hours });
    bar.focusButton();
  }

  /** Return the nearest earlier and later hours of the selected length at which a desk can be booked. */
  otherHours() {
    const { day, selection, stage } = this.screen;
    const { first, last } = selection.hours;
    const shifted = [...day.slots.keys()]
      .filter((at) => at !== day.running && dateOf(day.slots[at].starts_at) === day.date)
      .map((at) => ({ first: at, last: at + last - first }));
    const isFree = (hours) => stage.deskRows.some((row) => day.over(row, hours.first, hours.last) === "free");
    const earlier = shifted.findLast((hours) => hours.first < first && isFree(hours));
    const later = shifted.find((hours) => hours.first > first && isFree(hours));
    return [earlier, later].filter(Boolean);
  }

  /** Fetch the other spaces in which the user can book a desk for exactly this time. */
  async otherSpaces(time) {
    const here = this.screen.space;
    const candidates = (await spaces([]))
      .filter((space) => space.id !== here.id && space.timezone === here.timezone)
      .filter((space) => hoursOn(space, dateOf(time.starts_at)))
      .filter((space) => (time.slots * here.slot_minutes) % space.slot_minutes === 0)
      .slice(0, MAX_ASKED);
    const desks = await Promise.all(candidates.map((space) => this.suggestions(time, space)));
    return candidates.filter((_, at) => desks[at].length).slice(0, MAX_OFFERS);
  }

  /** Fetch a space's free desks for a time of the displayed day. They are optional, so an error yields an empty list. */
  suggestions(time, space, near = "") {
    const { day, filters } = this.screen;
    const slots = (time.slots * day.space.slot_minutes) / space.slot_minutes;
    return requests.best({ ...time, slots }, filters.having(), { space_id: space.id, near }).catch(() => []);
  }
}
