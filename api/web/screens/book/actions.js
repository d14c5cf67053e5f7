// Offers what is selected in the action bar, and sends it: a booking, a series, a move, or a place on the waitlist.
//
// One request is under way at a time (`sending`); its cells are "booking" until the cluster has answered. Events
// may report the commit before the answer does, which changes nothing: it is committed either way.

import { translate } from "../../lib/i18n.js";
import { late } from "../../lib/others.js";
import { Dismissed, needLogIn, user } from "../../lib/session.js";
import { busy } from "../../lib/ui.js";
import { memberParts } from "./late.js";
import { statesFor, suits } from "./moving.js";
import { placesNear } from "./near.js";
import * as requests from "./requests.js";

let confirmAfterLogIn = false; // logging in shows the view anew, and then it goes on by itself

const NOWHERE = { row: -1, first: 0, last: -1 }; // a place that is not shown

export class BookingActions {
  constructor(screen) {
    this.screen = screen;
    /** @type {any} */
    this.place = null; // what the button books
    this.moving = null; // the booking that is to have another place
    this.sending = null; // {row, first, last}: the cells of what is on its way
  }

  /** Prepare the request for the selected cells, and show them in the bar. Null: nothing is selected. */
  offer(cells, repeat, whom) {
    const { bar, day } = this.screen;
    this.place = cells && day.place(cells.row, cells.first, cells.last);
    requests.choose(this.place, { repeat, moving: this.moving, whom });
    if (cells)
      bar.choice(this.place, {
        repeat,
        whom,
        besides: this.moving || whom ? null : this.besides(cells),
        refusal: day.refusal(cells.first, cells.last, cells.row),
      });
    else if (this.moving && late.book) late.book.showMoving(bar, this.moving);
    else bar.hide();
  }

  /** The user's booking of another desk at these hours, while it can still be moved there. */
  besides({ row, first, last }) {
    const { day, feed } = this.screen;
    const isRoom = (at) => day.rows[at]?.seat.capacity;
    if (first === day.running || isRoom(row)) return null;
    return feed
      .ownDuring(first, last)
      .find((each) => Date.parse(each.starts_at) > Date.now() && !isRoom(day.rowOf.get(each.seat_id)));
  }

  /** Say why a cell cannot be selected, and offer what is free near the wanted hours. */
  explain(row, column, first, last) {
    const { bar, day, feed, selection } = this.screen;
    if (this.sending) return;
    const state = day.state(row, column);
    if (!["mine", "taken", "closed", "reserved"].includes(state)) return;
    selection.release();
    if (state === "mine") {
      const booking = feed.bookingAt(row, column);
      busy(null, async () => (await memberParts()).showOwn(this.screen, booking, row));
      return;
    }
    const seat = day.rows[row].seat.label;
    const groups = day.whose(row)?.groups.map((each) => each.name);
    const text = translate(`book.is-${state}`, { seat, groups: groups?.join(", ") });
    bar.taken(text, day.place(row, first, last), placesNear(day, row, first, last));
  }

  /** Somebody else has booked what was selected. */
  lost({ row, first, last }) {
    const { bar, day } = this.screen;
    const text = translate("book.taken", { seat: day.rows[row].seat.label });
    bar.taken(text, day.place(row, first, last), placesNear(day, row, first, last));
  }

  /** Whether the booking that is being moved can have a cell. */
  canMoveTo(row, column) {
    const { day, feed, space } = this.screen;
    const { seat, states, gaps } = day.rows[row];
    if (column === day.running || !suits(space, this.moving, seat)) return false;
    const state = statesFor(space, this.moving, day.slots, { id: seat.id, slots: states, gaps })[column];
    return state === "free" || (state === "mine" && feed.bookingAt(row, column)?.id === this.moving.id);
  }

  /** These cells are on their way; null if they are not shown. */
  markSending(cells) {
    this.sending = cells || NOWHERE;
    this.screen.stage.showSending(this.sending);
  }

  /** Start or stop moving a booking. Other limits apply to that than to a new one. */
  setMoving(booking) {
    const { day, stage } = this.screen;
    this.moving = booking;
    if (!day || day.moving === booking) return;
    day.moving = booking;
    if (day.refusals.some(Boolean) || day.maxMinutes < Infinity) stage.render();
  }

  connectionChanged(connection) {
    const { bar } = this.screen;
    if (connection === "live" && bar.mode === "unknown") busy(null, () => this.carryOut());
    if (connection !== "live" && this.sending) bar.pending(this.place, true);
  }

  /** Go on with a choice from before a reload, a log-in or another language. */
  goOn({ place, sent, moving, repeat, whom }) {
    const { screen } = this;
    const again = (sent || confirmAfterLogIn) && user();
    confirmAfterLogIn = false;
    this.setMoving((moving && screen.feed.bookings.get(moving)) || null);
    const cells = screen.day.cells(place);
    if (cells && (again || screen.selection.isFree(cells))) {
      screen.selection.choose(cells, repeat, whom);
      if (again) this.carryOut();
    } else if (sent && again) {
      this.place = { ...place, space_id: screen.space.id };
      this.carryOut();
    } else requests.choose(null);
  }

  /** The button, or Enter on what is chosen. */
  async confirm(repeat = "1", whom = "") {
    if (this.sending || !this.place) return;
    requests.choose(this.place, { repeat, moving: this.moving, whom });
    if (!user()) {
      confirmAfterLogIn = true;
      try {
        await needLogIn("book.why");
      } catch (error) {
        confirmAfterLogIn = false;
        if (error instanceof Dismissed) return;
        throw error;
      }
      if (this.screen.gone) return; // the view that is shown now goes on
      confirmAfterLogIn = false;
    }
    await this.carryOut();
  }

  async carryOut() {
    const { screen, place, moving } = this;
    this.markSending(screen.selection.cells);
    screen.bar.pending(place, false);
    const retrying = () => {
      if (!screen.gone) screen.bar.pending(place, true);
    };
    let [member, answer, problem] = [late.book, null, null];
    try {
      member ??= await memberParts();
      answer = await requests.send(retrying);
    } catch (error) {
      problem = error;
    }
    this.sending = null;
    if (screen.gone) return; // the view that is shown now asks with the same key
    screen.stage.showSending(null);
    if (!problem) member.showResponse(screen, answer, moving, place.here);
    else if (!requests.isOpen(problem) && member) await member.showRefusal(screen, place, problem);
    else screen.bar.unknown(place, () => this.carryOut());
  }

  /** An alternative was pressed: it is booked. */
  async take(place) {
    const { screen } = this;
    const cells = screen.day.cells(place);
    if (cells && screen.selection.isFree(cells)) {
      screen.selection.choose(cells);
      if (this.place.here) return; // it checks the user in, so they confirm it themselves
    } else this.place = { ...place, slots: place.slots || screen.day.slotsOf(place) };
    await busy(null, () => this.confirm());
  }

  /** The booking is to have the place that is chosen. */
  async moveHere(booking) {
    this.moving = booking;
    await this.confirm();
  }

  /** Join the waitlist. */
  async join(place, whom = "") {
    if (!user()) await needLogIn("book.why");
    await (await memberParts()).joinWaitlist(this.screen, place, whom);
  }
}
