// What is done with a choice: booking it, moving a booking there, repeating it, waiting for it, and taking
// all that back.
//
// One choice is on its way at a time (`sending`); its cells are "booking" until the cluster has said yes or
// no. Events may tell of the commit before the answer does, which changes nothing: what is solid is committed
// either way.

import { Problem } from "../../lib/api.js";
import { say } from "../../lib/i18n.js";
import { Dismissed, needLogIn, user } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { busy, problemText, toast } from "../../lib/ui.js";
import * as requests from "./requests.js";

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

  /** Start or stop moving a booking. Limits on new bookings are not shown meanwhile. */
  setMoving(booking) {
    const { day, stage } = this.screen;
    this.moving = booking;
    if (!day || day.isMoving === Boolean(booking)) return;
    day.isMoving = Boolean(booking);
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
    let [answer, problem] = [null, null];
    try {
      answer = await requests.send(() => {
        if (!screen.gone) screen.bar.pending(place, true);
      });
    } catch (error) {
      problem = error;
    }
    this.sending = null;
    if (screen.gone) return; // the view that is shown now asks with the same key
    screen.stage.showSending(null);
    if (problem) await this.refused(place, problem);
    else this.done(moving, answer, place.here);
  }

  done(moving, answer, isHere) {
    const { screen } = this;
    screen.selection.release();
    if (answer.items) {
      this.doneSeries(answer);
      return;
    }
    if (moving) screen.feed.put(moving, "free");
    screen.feed.add(answer);
    const word = answer.status === "requested" ? "asked" : moving ? "moved" : "done";
    screen.bar.done(`book.${word}`, answer, isHere, () => {
      screen.selection.dismiss();
      busy(null, () => (moving ? this.moveBack(answer, moving) : this.giveBack(answer, "book.undone")));
    });
  }

  doneSeries(answer) {
    const { screen } = this;
    for (const { booking } of answer.items) if (booking) screen.feed.add(booking);
    screen.bar.series(answer, () =>
      busy(null, async () => {
        const { cancelled } = await requests.cancelSeries(answer.id);
        for (const booking of cancelled) screen.feed.remove(booking);
        screen.selection.dismiss();
        toast(say("book.series-undone", { count: cancelled.length }));
      }),
    );
  }

  async refused(place, problem) {
    const { screen } = this;
    if (!(problem instanceof Problem)) throw problem;
    if (requests.isOpen(problem)) {
      screen.bar.unknown(place, () => this.carryOut());
      return;
    }
    screen.selection.release();
    if (problem.status === 401) toast(problemText(problem), { kind: "bad" });
    else if (problem.body.alternatives) {
      const seat = labelOf(place.space_id, place.seat_id);
      screen.bar.taken(
        say(problem.code === "seat-taken" ? "book.taken" : "book.is-closed", { seat }),
        place,
        problem.body.alternatives,
      );
    } else if (problem.body.items && !problem.body.until && !problem.body.next_start)
      screen.bar.series({
        items: problem.body.items.map((each) => ({ starts_at: place.starts_at, ...each })),
      });
    else toast(problemText(problem), { kind: "bad" });
    await busy(null, () => screen.feed.load());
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

  // One's own.

  async giveBack(booking, word) {
    const { screen } = this;
    const was = await requests.cancel(booking.id);
    screen.feed.remove(was);
    toast(
      say(word, { what: screen.what(was) }),
      word === "book.cancelled" ? { undo: () => this.take(was) } : {},
    );
  }

  async cancel(booking) {
    this.screen.selection.release();
    await this.giveBack(booking, "book.cancelled");
  }

  /** The booking is to have the place that is chosen. */
  async moveHere(booking) {
    this.moving = booking;
    await this.confirm();
  }

  startMove(booking) {
    const { screen } = this;
    screen.selection.release();
    this.setMoving(booking);
    const cells = screen.day.cells(booking);
    if (cells) screen.selection.setHours(cells.first, cells.last);
    screen.bar.moving(booking);
    screen.stage.focus();
  }

  async moveBack(now, before) {
    const { screen } = this;
    const back = await requests.moveBack(before.id, { ...before, slots: screen.day.slotsOf(before) });
    screen.feed.put(now, "free");
    screen.feed.add(back);
    toast(say("book.back", { what: screen.what(back) }));
  }

  /** Stand in line. Who gets the place at once, as later on, hears it from the event. */
  async join(place, whom = "") {
    const { screen } = this;
    if (!user()) await needLogIn("book.why");
    const waiter = await requests.join(place, whom);
    const what = screen.what(waiter);
    if (waiter.status !== "promoted")
      toast(say("book.in-line", { what, ahead: waiter.position - 1 }), {
        undo: () =>
          busy(null, async () => {
            await requests.leave(waiter.id);
            toast(say("book.left"));
          }),
      });
    if (screen.gone) return;
    screen.selection.release();
    await screen.feed.load();
  }
}
