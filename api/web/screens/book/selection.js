// What is selected on the booking screen: the hours, and for them perhaps a desk.

import { late } from "../../lib/others.js";
import { user } from "../../lib/session.js";
import { longestMinutes } from "../../lib/spaces.js";
import { clock } from "../../lib/time.js";
import { covers } from "./day.js";

export class Selection {
  /** @type {any} {row, first, last} of the selected desk, or null. */
  cells = null;
  /** @type {any} {first, last}; null when the day has no slot left. */
  hours = null;
  /** @type {string[] | null} The wall clocks that the user set last. They carry over to other days. */
  wished = null;

  constructor(screen) {
    this.screen = screen;
  }

  /**
   * A day was drawn. On another date its hours are those that were set last, else the user's usual ones, else
   * the whole day.
   */
  reset(isSameDate) {
    const { day, feed } = this.screen;
    this.cells = null;
    if (isSameDate && this.hours && this.hours.last >= day.ahead) {
      this.hours = { first: Math.max(this.hours.first, day.ahead), last: this.hours.last };
      return;
    }
    const wanted = this.wished ?? late.booking?.usualHours(feed.history);
    const hours = (wanted && day.between(...wanted)) || day.between("00:00", "24:00");
    this.hours = hours && this.bookablePart(hours);
  }

  /** As much of these hours as one booking may have, from the first slot that the rules allow. */
  bookablePart({ first, last }) {
    const { day } = this.screen;
    let from = first;
    while (from <= last && day.refusal(from, from)) from += 1;
    if (from > last) return { first, last: Math.min(last, first + this.longest() - 1) };
    let to = Math.min(last, from + this.longest() - 1);
    while (day.refusal(from, to)) to -= 1;
    return { first: from, last: to };
  }

  /** How many slots can be selected. A member's own limits come with the day; a visitor gets those of the space. */
  longest() {
    const { space, day } = this.screen;
    const minutes = Math.max(longestMinutes(space), user() ? day.maxMinutes : 0);
    return Math.max(1, Math.floor(minutes / space.slot_minutes));
  }

  /** Whether a cell can be selected. If the user's limits forbid it, the action bar then says why. */
  can(row, column) {
    const { actions, day, date, space } = this.screen;
    if (actions?.sending || day.date !== date || day.space.id !== space.id) return false; // another day is on its way
    return actions?.moving ? actions.canMoveTo(row, column) : day.rows[row].states[column] === "free";
  }

  /** The first of these cells that cannot be selected, or -1. */
  firstBlocked({ row, first, last }) {
    for (let column = first; column <= last; column += 1) if (!this.can(row, column)) return column;
    return -1;
  }

  isFree(cells) {
    return this.firstBlocked(cells) < 0;
  }

  /** Select cells, or nothing. */
  choose(cells, repeat = "1", whom = "") {
    const { screen } = this;
    this.cells = cells;
    if (cells && (cells.first !== this.hours.first || cells.last !== this.hours.last)) this.wish(cells);
    if (cells) screen.withControls(() => this.cells === cells && screen.actions.offer(cells, repeat, whom));
    else screen.actions?.offer(null, repeat, whom);
    screen.stage.update();
  }

  wish({ first, last }) {
    const { slots, date } = this.screen.day;
    this.hours = { first, last };
    const end = slots[last].ends_at;
    this.wished = [clock(slots[first].starts_at), end.startsWith(date) ? clock(end) : "24:00"];
  }

  /** The day was drawn again: what was selected, or is being booked, stays if it can. */
  restore(cells) {
    const { actions } = this.screen;
    if (actions?.sending) {
      this.cells = cells;
      actions.markSending(cells);
    } else if (cells && this.isFree(cells)) this.choose(cells);
    else this.release();
  }

  /** Nothing is selected or being moved any more. */
  release() {
    this.screen.actions?.setMoving(null);
    if (this.screen.day) this.choose(null);
  }

  dismiss() {
    if (!this.screen.actions?.sending) this.release();
  }

  setHours(first, last) {
    this.wish({ first, last: Math.min(last, first + this.longest() - 1) });
    if (this.cells && !this.screen.actions?.sending) {
      const cells = { row: this.cells.row, ...this.hours };
      this.choose(this.isFree(cells) ? cells : null);
    }
    this.screen.stage.filter();
  }

  /** A desk of the plan or the list was pressed: select it for the hours that are set, or say why not. */
  pressSeat(row) {
    const cells = { row, ...this.hours };
    const column = this.firstBlocked(cells);
    if (column < 0) this.choose(this.cells?.row === row ? null : cells);
    else {
      const own = this.screen.day.rows[row].states.indexOf("mine", cells.first);
      this.explain(row, own >= 0 && own <= cells.last ? own : column, this.hours);
    }
  }

  /** Select free cells on the user's behalf: bring them into view, and focus the button that books them. */
  propose(cells) {
    this.choose(cells);
    this.screen.stage.reveal(cells);
    this.screen.withControls(() => this.screen.bar.focusButton());
  }

  /** Enter on a cell of the timeline books what is selected there; elsewhere it is a tap. */
  enter(row, column) {
    if (this.cells && covers(this.cells, row, column))
      this.screen.withControls(() => this.screen.bar.pressButton());
    else this.screen.stage.grid.pick(row, column);
  }

  /** A cell that cannot be selected was pressed: say why, and offer what is free near the wanted hours. */
  explain(row, column, { first, last } = { first: column, last: column }) {
    const { screen } = this;
    const { day } = screen;
    screen.withControls(() => screen.day === day && screen.actions.explain(row, column, first, last));
  }

  /** Redraw cells that changed; `lit` if that happened just now. A selection that was taken becomes an offer. */
  cellsChanged(changed, lit = true) {
    if (!changed.length) return;
    const { actions, day, stage } = this.screen;
    stage.redraw(changed, lit);
    const { cells } = this;
    if (!cells || actions?.sending) return;
    const lost = changed.filter(([row, column]) => covers(cells, row, column) && !this.can(row, column));
    if (!lost.length) return;
    this.release();
    if (lost.some(([, column]) => day.state(cells.row, column) === "taken"))
      this.screen.withControls(() => this.screen.day === day && this.screen.actions.lost(cells));
  }
}
