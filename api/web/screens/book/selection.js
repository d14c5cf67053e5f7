// The hours and the desk that the booking screen shows for the user's choice (choice.js).
//
// Her taps change the choice, and `offer` then derives the selection from it. Nothing that the page substitutes flows
// back into the choice, and `substitutions` names each difference.

import { memberParts } from "../../lib/bundles.js";
import { translate } from "../../lib/i18n.js";
import { seatName } from "../../lib/spaces.js";
import { clock, dayName } from "../../lib/time.js";
import { busy } from "../../lib/ui.js";
import { covers, lengthOf } from "./day.js";
import { isLow } from "./desk_list.js";
import { otherHoursText, unavailableText } from "./sentences.js";

export class Selection {
  /** @type {any} The selected desk's cells as {row, first, last}, or null if no desk is selected. */
  cells = null;
  /** @type {any} The selected slots as {first, last}, or null if the day has no slots left. */
  hours = null;
  /** The ID of the desk that the page has offered last. It stays on offer while it is free. */
  offeredId = "";
  /** The ID of the selected desk that somebody has taken since the user's last tap, or "". */
  lostId = "";
  /** The duration that the user set in the time control, in slots. A click on the timeline selects as many. */
  pickedSlots = 1;

  constructor(screen) {
    this.screen = screen;
  }

  /** The row of the desk that the user has picked, or undefined. */
  get pickedRow() {
    const { choice, day } = this.screen;
    return day.rowOf.get(choice.seatIn(day.space));
  }

  /** Whether the page chose the selected desk. */
  get isSuggested() {
    return Boolean(this.cells) && this.cells.row !== this.pickedRow;
  }

  /** The selected hours as a request for any desk. */
  get time() {
    return { ...this.screen.day.place(0, this.hours.first, this.hours.last), seat_id: null };
  }

  /** Whether taps must wait, because a request has no answer yet or another day is loading. */
  get isFrozen() {
    const { actions, bar, date, day } = this.screen;
    return Boolean(actions.sending || actions.unfinished) || bar.mode === "unknown" || day?.date !== date;
  }

  // Deriving the selection.

  /** Find the hours on a newly rendered day. `before` is the day that was shown until now, or null. */
  reset(before) {
    const { choice, day } = this.screen;
    const isSameDate = this.hours && before?.date === day.date;
    const columns = isSameDate && day.columns(before.place(0, this.hours.first, this.hours.last));
    this.cells = null;
    if (!day.rows.length) this.hours = null;
    else if (columns && columns[0] >= day.ahead) this.hours = { first: columns[0], last: columns[1] };
    else this.hours = choice.hoursOn(day) ?? this.openingHours();
    if (!before && choice.start && this.hours) this.pickedSlots = lengthOf(this.hours);
  }

  /** Return the hours of the member's week if a desk is free then, or else the first free hours. */
  openingHours() {
    const { choice, day, week } = this.screen;
    const hasFreeDesk = (first, last) =>
      day.rows.some(({ seat }, row) => !seat.capacity && day.over(row, first, last) === "free");
    if (choice.start) return day.firstFreeHours(hasFreeDesk, -1, choice.minutes);
    const usual = week?.isWanted && week.data && day.between(...this.usualTimes());
    if (usual) {
      const hours = this.bookablePart(usual);
      if (hasFreeDesk(hours.first, hours.last) || this.hasOwnDesk(hours)) return hours;
    }
    return day.firstFreeHours(hasFreeDesk);
  }

  /** Return the local start and end times that the member's week has for the displayed date. */
  usualTimes() {
    const { day, week } = this.screen;
    const time = week.data.days.find(({ date }) => date === day.date)?.time;
    return time ? [clock(time.starts_at), clock(time.ends_at)] : [week.data.starts, week.data.ends];
  }

  hasOwnDesk({ first, last }) {
    const { day } = this.screen;
    return day.rows.some(({ seat }, row) => !seat.capacity && day.has(row, first, last, "mine"));
  }

  /** Trim a range of slots to what one booking may cover, starting at the first slot that the user's limits allow. */
  bookablePart({ first, last }) {
    const { day } = this.screen;
    let from = first;
    while (from <= last && day.refusal(from, from)) from += 1;
    if (from > last) return { first, last: Math.min(last, first + day.longest() - 1) };
    let to = last;
    while (day.refusal(from, to)) to -= 1;
    return { first: from, last: to };
  }

  /** Show her desk if it is free for the hours, or else the best other desk, or else say that none is free. */
  offer() {
    const { bar, choice, day, finder, stage, week } = this.screen;
    if (this.isFrozen) return;
    const isPicked = stage.deskRows.includes(this.pickedRow);
    const isSeated = this.hours && !week?.whom && this.hasOwnDesk(this.hours);
    const wantsDesk = isPicked || (stage.deskRows.length > 0 && !isSeated && !isLow());
    if (!this.hours || !wantsDesk) {
      this.release();
      return;
    }
    const { first, last } = this.hours;
    const keepsDesk = isPicked && day.isVacant(this.pickedRow, first, last);
    const row = keepsDesk ? this.pickedRow : finder.bestRow([choice.seatIn(day.space), this.offeredId]);
    this.cells = row === undefined ? null : { row, first, last };
    if (this.cells) {
      this.offeredId = day.rows[row].seat.id;
      bar.choice();
    } else bar.full();
    if (this.cells && !stage.view.shown.includes(row)) stage.filter();
    else stage.update();
  }

  /** Return a sentence for each part of the selection that is not what the user chose or saw last. */
  substitutions() {
    const { choice, day, week } = this.screen;
    const isByHabit = !choice.start && week?.isWanted && week.data;
    const hoursText = isByHabit ? week.otherHoursText(this.time) : otherHoursText(choice, day, this.hours);
    const isDayOver = choice.date && choice.date < day.date;
    const dayText = isDayOver && translate("book.other-day", { day: dayName(choice.date, "weekday") });
    return [dayText, hoursText, this.otherDeskText()].filter(Boolean);
  }

  otherDeskText() {
    const { choice, day } = this.screen;
    const offered = day.rows[this.cells?.row]?.seat;
    const wantedId = choice.seatIn(day.space) || this.lostId;
    if (!wantedId || wantedId === offered?.id) return "";
    const reason =
      wantedId === this.lostId
        ? translate("book.taken", { seat: seatName(day.space.id, wantedId) })
        : unavailableText(day, wantedId, this.hours);
    return offered
      ? translate("book.other-desk", { reason, seat: seatName(day.space.id, offered.id) })
      : reason;
  }

  /** Clear the selected desk and hide the action bar. The user's choice stays. */
  release() {
    this.cells = null;
    this.screen.bar.hide();
    if (this.screen.day) this.screen.stage.update();
  }

  /** Redraw the changed cells, highlighted if `lit` is true. If the selected desk is no longer free, offer another. */
  cellsChanged(changed, lit = true) {
    if (!changed.length) return;
    const { bar, day, finder, stage } = this.screen;
    stage.redraw(changed, lit);
    if (this.isFrozen) return;
    const { cells } = this;
    const isLost = cells && !day.isVacant(cells.row, cells.first, cells.last);
    const isFreed = bar.mode === "full" && finder.bestRow() !== undefined;
    const isBack =
      this.isSuggested &&
      stage.deskRows.includes(this.pickedRow) &&
      day.isVacant(this.pickedRow, cells.first, cells.last);
    if (!isLost && !isFreed && !isBack) return;
    if (isLost && day.has(cells.row, cells.first, cells.last, "taken"))
      this.lostId = day.rows[cells.row].seat.id;
    bar.holdTaps();
    this.offer();
  }

  // The user's taps.

  /** Show the choice that a tap has changed. */
  tapped() {
    this.lostId = "";
    this.screen.note();
    this.offer();
  }

  /** Handle a tap on the time control. */
  setHours(hours, tapped) {
    const { choice, day, stage } = this.screen;
    if (!this.isFrozen) {
      this.hours = choice.tap(day, hours, tapped);
      this.pickedSlots = lengthOf(this.hours);
      this.offeredId = "";
      this.tapped();
    }
    stage.filter();
  }

  /** Choose these slots, and the desk in `row` if there is one. */
  choose({ row = -1, first, last }) {
    const { choice, day } = this.screen;
    if (this.isFrozen) return;
    this.hours = { first, last };
    choice.setPlace(row < 0 ? this.time : day.place(row, first, last));
    this.tapped();
  }

  /** Handle a tap on a seat in the plan or the list. A desk becomes her choice, even if it is not free at these hours. */
  pressSeat(row) {
    const { actions, choice, day } = this.screen;
    if (this.isFrozen) return;
    const { seat, states } = day.rows[row];
    const own = states.indexOf("mine", this.hours.first);
    if (own >= 0 && own <= this.hours.last) this.pressCell(row, own);
    else if (seat.capacity) busy(null, () => actions.meet(row));
    else {
      choice.date ||= day.date;
      choice.setSeat(day.space.id, seat.id);
      this.tapped();
    }
  }

  /** Handle a click on a cell that is not free. Her own booking shows its actions. */
  pressCell(row, column) {
    const { day, feed } = this.screen;
    if (this.isFrozen) return;
    if (day.state(row, column) === "mine") {
      this.dismiss();
      memberParts.showOwn(this.screen, feed.bookingAt(row, column), row);
    } else this.choose({ row, ...day.hoursFrom(column, this.pickedSlots * day.space.slot_minutes) });
  }

  /** Give up the picked desk, and close the action bar. */
  dismiss() {
    if (this.isFrozen) return;
    if (this.screen.choice.desk) {
      this.screen.choice.desk = "";
      this.screen.note();
    }
    this.screen.bar.controls = {};
    this.offeredId = "";
    this.lostId = "";
    this.release();
  }

  /** Give up the picked desk, and suggest one. */
  startOver() {
    this.dismiss();
    this.offer();
  }

  filtersChanged() {
    const { choice, stage } = this.screen;
    if (!this.screen.day) return;
    this.offeredId = "";
    if (this.isSuggested) this.cells = null;
    stage.filter();
    if (!stage.deskRows.includes(this.pickedRow)) choice.desk = "";
    this.tapped();
  }

  /** Handle Enter on a timeline cell: confirm the booking if the cell is selected, otherwise treat the key as a click. */
  enter(row, column) {
    if (this.cells && !this.isSuggested && covers(this.cells, row, column)) this.screen.bar.pressButton();
    else this.screen.stage.grid.pick(row, column);
  }

  /** Return whether a cell can be selected. If the user's limits forbid it, the action bar then shows the reason. */
  can(row, column) {
    return !this.isFrozen && this.screen.day.rows[row].states[column] === "free";
  }
}
