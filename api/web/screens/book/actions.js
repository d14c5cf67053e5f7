// Sends what is selected: a booking, a series, a move, or a place on the waitlist.
//
// One request is under way at a time (`sending`); its cells are "booking" until the cluster has answered. Events
// may report the commit before the answer does, which changes nothing: it is committed either way.

import { late, others } from "../../lib/others.js";
import { Dismissed, needLogIn, user } from "../../lib/session.js";
import { busy } from "../../lib/ui.js";
import * as requests from "./requests.js";

/** The parts of this screen that only members need (member.js). They are fetched as soon as a login begins. */
export async function memberParts() {
  await others();
  return late.book;
}

let confirmAfterLogIn = false; // logging in shows the view anew, and then it goes on by itself

export const NOWHERE = { row: -1, first: 0, last: -1 }; // a place that is not shown

export class BookingActions {
  constructor(screen) {
    this.screen = screen;
    /** @type {any} */
    this.place = null; // what the button books
    this.moving = null; // the booking that is to have another place
    this.sending = null; // {row, first, last}: the cells of what is on its way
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
    this.sending = screen.selection.cells || NOWHERE;
    screen.stage.showSending(this.sending);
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
    if (!problem) member.showAnswer(screen, answer, moving, place.here);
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
