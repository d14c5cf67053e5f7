// Automatic desk selection: the "Find me a desk" and "Sit near" buttons.

import { translate } from "../../lib/i18n.js";
import { policyOf } from "../../lib/policies.js";
import { isAdmin, user } from "../../lib/session.js";
import { spaces } from "../../lib/spaces.js";
import * as requests from "./requests.js";

const MAX_OFFERS = 3; // Maximum number of alternative times to offer, and also of alternative spaces.

export class Finder {
  constructor(screen) {
    this.screen = screen;
  }

  /** The candidate rows: desks that match the filters, without rooms. Desks in zones that cost a pass come last. */
  get desks() {
    const { day, stage } = this.screen;
    const price = (row) => Number(this.costsExtra(day.rows[row].seat.id));
    return stage.matching.filter((row) => !day.rows[row].seat.capacity).sort((a, b) => price(a) - price(b));
  }

  /** Return whether a seat requires a pass only because of its zone. */
  costsExtra(seatId) {
    const { rowOf, rows, space } = this.screen.day;
    const zone = rows[rowOf.get(seatId)]?.seat.zone;
    return (
      !isAdmin() &&
      space.zone_rules.some((rule) => rule.passes_required && rule.zone === zone) &&
      !policyOf(space, user())?.passes_required
    );
  }

  /**
   * Select the best free desk for the selected hours, or offer alternatives. `near` is the username of a colleague to
   * sit close to.
   */
  async find(near = "") {
    const { bar, day, selection } = this.screen;
    const { first, last } = selection.hours;
    const best = user() ? await this.suggestions(first, last, day.space.id, near) : [];
    if (day !== this.screen.day) return;
    const ranked = best.map((each) => day.rowOf.get(each.seat_id)).filter((row) => this.desks.includes(row));
    const row = [...ranked, ...this.desks].find((each) => day.isVacant(each, first, last));
    if (row !== undefined) {
      selection.propose({ row, first, last });
      return;
    }
    const elsewhere = (await this.suggestions(first, last)).filter((each) => each.space_id !== day.space.id);
    await spaces(elsewhere.map((each) => each.space_id)); // The offers show their desks' labels.
    selection.release();
    bar.taken(translate("book.none"), { ...day.place(0, first, last), seat_id: null }, [
      ...this.otherTimes(first, last),
      ...elsewhere.slice(0, MAX_OFFERS),
    ]);
  }

  /**
   * Return free desks for the same duration at other times of the day or, if there are none, the longest free stretches
   * within the selected hours.
   */
  otherTimes(first, last) {
    const { day } = this.screen;
    const { desks } = this;
    const found = [];
    for (let at = day.ahead; at + last - first < day.slots.length && found.length < MAX_OFFERS; at += 1) {
      const row = desks.find((each) => day.over(each, at, at + last - first) === "free");
      if (row !== undefined) found.push(day.place(row, at, at + last - first));
    }
    if (found.length) return found;
    return desks
      .flatMap((row) => {
        const gap = day.longestGap(row, first, last);
        return gap ? [day.place(row, gap.first, gap.last)] : [];
      })
      .sort((one, other) => other.slots - one.slots)
      .slice(0, MAX_OFFERS);
  }

  /**
   * Fetch desk suggestions, which the server ranks by the user's habits and favourites. They are optional, so an error
   * yields an empty list.
   */
  suggestions(first, last, spaceId = "", near = "") {
    const { day, filters } = this.screen;
    const scope = { space_id: spaceId, near };
    return requests.best(day.place(0, first, last), filters.having(), scope).catch(() => []);
  }
}
