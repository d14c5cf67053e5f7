// The timeline of a space's rooms on one day: a row per room, a column per slot, and a line at the current time.
//
// The table is an ARIA grid with one tab stop. A click, a tap, a drag or Enter selects free slots of one room.

import { clusterNow } from "../../lib/clock.js";
import { el, find, findAll, refill } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { fitNames } from "../../lib/names.js";
import { clock, hoursName, overlaps, shortTime, timeName } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { slotName } from "../book/labels.js";
import { reasonOf } from "../book/sentences.js";

const GLYPHS = { taken: "×", closed: "–", reserved: "/", blocked: "/" };
/** The step of each arrow key, as [rows, columns]. */
export const ARROWS = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0] };

const positionOf = (cell) => ({ row: Number(cell.dataset.row), column: Number(cell.dataset.column) });

export class Timeline {
  /** @type {any} The displayed `Day`, whose rows are the space's rooms. */
  day = null;
  /** @type {any} The selected slots as {row, anchor, column}: `anchor` is the fixed end and `column` the moving end. */
  selection = null;
  cursor = { row: 0, column: 0 };
  isDragging = false;

  /**
   * Create the timeline. `onSelect(row, first, last)` is called when the user selects free slots, and `onOpen(booking)`
   * when the user opens one of their meetings.
   */
  constructor(onSelect, onOpen) {
    this.onSelect = onSelect;
    this.onOpen = onOpen;
    this.table = el("table", {
      role: "grid",
      "aria-label": translate("rooms.timeline"),
      "aria-multiselectable": "true",
      on: {
        pointerdown: (event) => this.startDrag(event),
        pointerover: (event) => this.drag(event),
        click: (event) => this.click(event),
        keydown: (event) => this.press(event),
      },
    });
    this.nowLine = el("i", { class: "rooms-now", "aria-hidden": "true", hidden: true });
    this.sheet = el("div", {}, this.table, this.nowLine);
    this.node = el("div", { class: "rooms-timeline framed" }, this.sheet);
  }

  /** Render a day with the user's meetings. Redrawing the same day preserves the focus and the scroll position. */
  draw(day, meetings) {
    const isNew = this.day?.date !== day.date || this.day.space.id !== day.space.id;
    const hadFocus = this.table.contains(document.activeElement);
    this.day = day;
    this.meetings = meetings;
    if (isNew || !this.has(this.cursor)) {
      this.cursor = { row: 0, column: Math.min(day.ahead, day.slots.length - 1) };
      this.selection = null;
    }
    const hours = Map.groupBy(day.slots, ({ starts_at: start }) => start.slice(0, 13) + start.slice(19));
    const headings = [...hours.values()].map((slots) =>
      el("th", {
        scope: "col",
        colspan: slots.length,
        text: shortTime(
          clock(slots[0].starts_at) === "00:00" ? slotName(slots[0]) : timeName(slots[0].starts_at),
        ),
      }),
    );
    fitNames(this.node, day.rows);
    this.sheet.style.setProperty("--slots", day.slots.length);
    this.sheet.classList.toggle("short-slots", day.space.slot_minutes < 30);
    refill(
      this.table,
      [],
      el("colgroup", {}, el("col"), el("col", { span: day.slots.length })),
      el("thead", {}, el("tr", {}, el("th", { scope: "col", text: translate("rooms.room") }), headings)),
      el(
        "tbody",
        {},
        day.rows.map((_, row) => this.rowNode(row)),
      ),
    );
    this.drawNow();
    this.paint(hadFocus);
    if (isNew) {
      const label = find(this.table, "th").offsetWidth;
      this.node.scrollLeft = ((this.sheet.offsetWidth - label) * this.cursor.column) / day.slots.length;
    }
  }

  rowNode(row) {
    const { day } = this;
    const { seat } = day.rows[row];
    const cells = [];
    for (let column = 0; column < day.slots.length;) {
      const start = day.slots[column];
      const meeting = this.meetingAt(row, column);
      const last = meeting ? day.columns(meeting)[1] : column;
      const state = meeting ? "mine" : day.state(row, column);
      const title = meeting && (meeting.subject || translate("book.state.mine"));
      const hours = hoursName(start.starts_at, day.slots[last].ends_at);
      cells.push(
        el("td", {
          colspan: last - column + 1,
          tabindex: -1,
          title: title ?? hours,
          text: title ?? GLYPHS[state],
          "aria-label": `${seat.label}, ${hours}, ${title ?? translate(`book.state.${state}`)}`,
          data: { row, column, state, time: clock(start.starts_at) },
        }),
      );
      column = last + 1;
    }
    const capacity = el("small", { text: translate("rooms.holds", { capacity: seat.capacity }) });
    const label = el("th", { scope: "row", title: seat.label }, el("span", { text: seat.label }), capacity);
    return el("tr", { data: { seat: seat.id } }, label, cells);
  }

  meetingAt(row, column) {
    const [{ seat }, slot] = [this.day.rows[row], this.day.slots[column]];
    return this.meetings.find((meeting) => meeting.seat_id === seat.id && overlaps(meeting, slot));
  }

  drawNow() {
    const slots = this.day?.slots ?? [];
    const share = slots.length ? (clusterNow() - slots[0].from) / (slots.at(-1).to - slots[0].from) : -1;
    this.nowLine.hidden = share < 0 || share > 1;
    this.nowLine.style.setProperty("--share", String(share));
  }

  has({ row, column }) {
    return Boolean(this.day.rows[row] && this.day.slots[column]);
  }

  /** Return the table cell that covers a slot. A meeting's cell spans several slots. */
  cellAt({ row, column }) {
    return findAll(this.table, `[data-row="${row}"]`).findLast((cell) => positionOf(cell).column <= column);
  }

  /** Update the cells' selected state and move the tab stop to the cursor. */
  paint(focus = false) {
    for (const cell of findAll(this.table, "[aria-selected]")) cell.removeAttribute("aria-selected");
    if (this.selection) {
      const { row, first, last } = this.range();
      for (let column = first; column <= last; column += 1)
        this.cellAt({ row, column }).setAttribute("aria-selected", "true");
    }
    find(this.table, '[tabindex="0"]')?.setAttribute("tabindex", "-1");
    const cell = this.cellAt(this.cursor);
    cell.tabIndex = 0;
    if (focus) cell.focus();
  }

  range() {
    const { row, anchor, column } = this.selection;
    return { row, first: Math.min(anchor, column), last: Math.max(anchor, column) };
  }

  /** Extend the selection towards column `target`, stopping before the first slot that is not free. */
  extend(target) {
    const { row, anchor } = this.selection;
    const step = Math.sign(target - anchor);
    let column = anchor;
    while (column !== target && this.day.isVacant(row, column + step, column + step)) column += step;
    this.selection.column = column;
    this.cursor = { row, column };
  }

  select({ row, column }) {
    this.selection = this.day.state(row, column) === "free" ? { row, anchor: column, column } : null;
  }

  /** Start a drag selection. Touch input is ignored here: it scrolls, and a tap is handled as a click. */
  startDrag(event) {
    const cell = event.target.closest("td");
    if (!cell || event.pointerType === "touch" || event.button !== 0) return;
    this.cursor = positionOf(cell);
    this.select(this.cursor);
    this.paint();
    if (!this.selection) return;
    this.isDragging = true;
    const listeners = new AbortController();
    const end = ({ type }) => {
      listeners.abort();
      setTimeout(() => {
        this.isDragging = false; // Deferred, so that the click event following pointerup is still ignored.
      });
      if (type === "pointercancel") this.selection = null;
      if (this.selection) this.activate();
      else this.paint();
    };
    for (const type of ["pointerup", "pointercancel"])
      addEventListener(type, end, { signal: listeners.signal });
  }

  drag(event) {
    const cell = this.isDragging && this.selection && event.target.closest("td");
    if (!cell) return;
    this.extend(positionOf(cell).column);
    this.paint();
  }

  click(event) {
    const cell = event.target.closest("td");
    if (!cell || this.isDragging) return;
    this.cursor = positionOf(cell);
    this.selection = null;
    this.activate();
  }

  press(event) {
    const { row, column } = this.cursor;
    const lastColumn = this.day.slots.length - 1;
    const steps = { ...ARROWS, Home: [0, -column], End: [0, lastColumn - column] }[event.key];
    if (event.altKey || !(steps || ["Enter", " ", "Escape"].includes(event.key))) return;
    event.preventDefault();
    if (["Enter", " "].includes(event.key)) {
      this.activate();
      return;
    }
    const [down, right] = steps ?? [0, 0];
    const cell = this.cellAt(this.cursor);
    // An arrow key crosses a whole meeting in one step.
    const start = positionOf(cell).column + (right > 0 ? cell.colSpan - 1 : 0);
    const target = { row: row + down, column: right ? Math.min(lastColumn, start + right) : column };
    if (!this.has(target)) return;
    if (!event.shiftKey || !right) this.selection = null;
    else if (!this.selection) this.select(this.cursor);
    if (this.selection) this.extend(target.column);
    else this.cursor = target;
    this.paint(true);
  }

  /** Open the meeting at the cursor, book the selected slots, or show why the slot is blocked. */
  async activate() {
    const { row, column } = this.cursor;
    const meeting = this.meetingAt(row, column);
    if (!this.selection) this.select(this.cursor);
    this.paint(true);
    if (meeting) await this.onOpen(meeting);
    else if (this.selection) {
      const { first, last } = this.range();
      await this.onSelect(row, first, last);
    } else if (this.day.state(row, column) === "blocked")
      toast(reasonOf(this.day.refusal(column, column, row)), { kind: "bad" });
    this.selection = null;
    // Restore lost focus: a redraw may have replaced the cell that opened the dialog.
    this.paint(document.activeElement === document.body);
  }
}
