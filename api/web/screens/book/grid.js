// The timeline: a grid with one row per desk and one column per remaining time slot of the day.
//
// Rows are built when first shown, and afterwards only single cells are updated. All DOM events are delegated to the
// grid element. Focus uses a roving tabindex (WAI-ARIA Authoring Practices, "grid"): one cell is in the Tab order,
// arrow keys move the focus, and Shift+arrow extends the selection.

import { translateForOwner } from "../../lib/acting.js";
import { clear, el, fill } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { fitNames } from "../../lib/names.js";
import { user } from "../../lib/session.js";
import { shortTime } from "../../lib/time.js";
import { covers } from "./day.js";
import { isLow } from "./desk_list.js";
import { featuresOf, legendOf, slotName } from "./labels.js";

const PAGE_ROWS = 10;
const LIT_MS = 1_200; // Must match the duration of the book-lit animation in grid.css.
const DENSE_FROM = 18; // With more columns than this, only full hours are labelled.
const STATES = ["free", "taken", "mine", "closed", "reserved", "blocked", "booking"];

export class Grid {
  /** @type {Map<number, any>} The row elements built so far, keyed by row index. */
  rows = new Map();
  /** @type {number[]} */
  shown = [];
  /** @type {string[]} */
  names = [];
  first = 0;
  /** @type {any} */
  head = null;

  /** `confirm()` books the selected cells. */
  constructor(state, confirm) {
    this.state = state;
    this.confirm = confirm;
    /** @type {any} */
    this.chosen = null; // The selected cells, as {row, first, last}.
    /** @type {number | null} */
    this.anchor = null; // The column at which the current selection was started.
    /** @type {any} */
    this.dragging = null; // The mouse drag in progress, as {row, from, to}.
    this.current = [0, 0]; // The [row, column] of the one cell that is in the Tab order.
    /** @type {Record<string, string>} */
    this.words = {};
    this.table = el("div", {
      class: "book-grid",
      role: "grid",
      "aria-label": translate("book.grid"),
      "aria-multiselectable": "true",
    });
    this.node = el("div", { class: "book-table framed", tabindex: "-1" }, this.table);
    this.legend = el("div", { class: "book-legend" });
    this.node.addEventListener("keydown", (event) => this.key(event));
    this.node.addEventListener("click", (event) => this.click(event));
    this.node.addEventListener("pointerdown", (event) => this.press(event));
    this.node.addEventListener("pointermove", (event) => this.drag(event));
    this.node.addEventListener("focusin", ({ target }) => {
      const at = this.at(target);
      if (at) this.rove(at[0], at[1]);
    });
  }

  /** Reset the grid for a new day and build its header and legend. Rows are added later, by `show`. */
  render(day) {
    this.day = day;
    this.first = day.ahead; // Earlier columns are in the past and are not drawn.
    this.words = Object.fromEntries(STATES.map((state) => [state, translateForOwner(`book.state.${state}`)]));
    this.chosen = this.anchor = null;
    this.rows = new Map();
    this.shown = [];
    this.current = [-1, this.first];
    this.names = day.slots.map((slot, at) => (at === day.running ? translate("book.now") : slotName(slot)));
    const names = this.names.slice(this.first);
    const isMinor = (name) => names.length > DENSE_FROM && /:(?!00)/.test(name);
    this.table.dataset.day = `${day.space.id} ${day.date}`;
    fitNames(this.table, day.rows);
    this.table.style.setProperty("--slots", String(names.length));
    this.head = el(
      "div",
      { role: "row", class: "book-hours" },
      el("span", { role: "columnheader", text: translate("book.seat") }),
      names.map((text, at) =>
        el(
          "span",
          { role: "columnheader", class: this.first + at === day.running ? "now" : null },
          el("span", { class: isMinor(text) ? "unseen" : null, text: shortTime(text) }),
        ),
      ),
    );
    this.model = el(
      "div",
      { role: "row", class: "book-row" },
      el("span", { role: "rowheader" }, el("b", {}), el("small", {})),
      names.map((name) =>
        el("span", {
          role: "gridcell",
          tabindex: "-1",
          "aria-selected": "false",
          "data-hour": shortTime(name),
        }),
      ),
    );
    clear(this.table);
    const states = ["free", "chosen", "mine", "taken", "closed"];
    if (day.space.zone_rules.length) states.push("reserved");
    if (user()) states.push("blocked");
    fill(
      this.legend,
      legendOf(states),
      el("p", { class: "fine", text: translate("book.hint") }),
      el("p", { class: "coarse", text: translate("book.hint-touch") }),
    );
  }

  /**
   * Build a row's element. Its cells are drawn before it is attached to the document, where every attribute change
   * would invalidate styles.
   */
  build(row) {
    const { seat } = this.day.rows[row];
    /** @type {any} */
    const node = this.model?.cloneNode(true);
    const [title, detail] = node.firstChild.children;
    node.dataset.row = row;
    title.textContent = seat.label;
    detail.textContent = featuresOf(this.day.space, seat);
    this.rows.set(row, node);
    for (let column = this.first; column < this.day.slots.length; column += 1) this.draw(row, column);
    return node;
  }

  /** Display exactly these rows, building any that do not exist yet. */
  show(rows) {
    if (String(rows) === String(this.shown)) return;
    this.shown = rows;
    fill(
      this.table,
      this.head,
      rows.map((row) => this.rows.get(row) ?? this.build(row)),
    );
    if (rows.length && !rows.includes(this.current[0])) this.rove(rows[0], this.current[1]);
  }

  /**
   * Adjust the grid after a resize. Layout is read before styles are written, because a read after a write forces
   * another reflow.
   */
  fit() {
    const height = this.rows.get(this.shown[0])?.offsetHeight;
    if (!height) return;
    const skipped = [...this.rows.values()].filter(
      (row) => !row.firstChild.checkVisibility?.({ contentVisibilityAuto: true }),
    );
    // A grid that is wider than its container gets its own scrollbars.
    this.node.classList.toggle("wide", this.table.offsetWidth > this.node.clientWidth - 20);
    // Give off-screen rows the height of the first row. Otherwise scrolling to them would shift the cell that the user
    // is about to click.
    for (const row of skipped) row.style.containIntrinsicHeight = `auto ${height}px`;
  }

  /** Return a cell's element, or undefined if the slot is past or the row has not been built. */
  cell(row, column) {
    return column < this.first ? undefined : this.rows.get(row)?.children[column - this.first + 1];
  }

  /** Return the [row, column] of the cell that contains a DOM node, or null. */
  at(node) {
    const cell = node.closest?.('[role="gridcell"]');
    if (!cell) return null;
    return [
      Number(cell.parentNode.dataset.row),
      [...cell.parentNode.children].indexOf(cell) - 1 + this.first,
    ];
  }

  /** Update a cell's element to its current state and return the element. `how`, if given, overrides the state from the model. */
  draw(row, column, how) {
    const { day } = this;
    const cell = this.cell(row, column);
    if (!cell) return undefined;
    const state = how || day.state(row, column);
    const waits = state === "taken" && day.waiting.has(`${row}.${column}`);
    const who = state === "taken" && day.people.get(`${row}.${column}`);
    const words = [day.rows[row].seat.label, this.names[column], this.words[state]];
    cell.dataset.state = state;
    cell.setAttribute(
      "aria-label",
      [...words, who, waits && translateForOwner("book.waiting")].filter(Boolean).join(", "),
    );
    if (who) cell.title = who;
    else cell.removeAttribute("title");
    cell.toggleAttribute("data-wait", waits);
    return cell;
  }

  /** Redraw the given cells, and highlight them briefly if `lit` is true. */
  redraw(cells, lit) {
    for (const [row, column] of cells) {
      const cell = this.draw(row, column);
      if (!cell || !lit) continue;
      cell.classList.add("lit");
      setTimeout(() => cell.classList.remove("lit"), LIT_MS);
    }
  }

  paint({ row, first, last }, how) {
    for (let column = first; column <= last; column += 1) this.draw(row, column, how);
  }

  select(chosen) {
    if (JSON.stringify(chosen) === JSON.stringify(this.chosen)) return;
    const mark = ({ row, first, last }, on) => {
      for (let at = first; at <= last; at += 1) {
        this.cell(row, at)?.setAttribute("aria-selected", String(on));
        this.cell(row, at)?.classList.toggle("joined", on && at < last);
      }
    };
    if (this.chosen) mark(this.chosen, false);
    // A selection in a row that is not built yet is marked later, once the row is shown.
    this.chosen = chosen && this.rows.has(chosen.row) ? chosen : null;
    if (!this.chosen) return;
    mark(chosen, true);
    if (isLow() && !this.state.isSuggested)
      this.cell(chosen.row, chosen.last).scrollIntoView({ block: "nearest", inline: "nearest" });
  }

  reveal({ row, first }) {
    this.rove(row, first);
    this.cell(row, first).scrollIntoView({ block: "nearest", inline: "nearest" });
  }

  focus() {
    this.cell(this.current[0], this.current[1])?.focus({ preventScroll: true });
  }

  rove(row, column, taking = false) {
    this.cell(this.current[0], this.current[1])?.setAttribute("tabindex", "-1");
    this.current = [row, column];
    const cell = this.cell(row, column);
    cell.tabIndex = 0;
    if (taking) cell.focus();
  }

  // Selection with the pointer.

  /**
   * Select from column `from` towards `to`, stopping at an unavailable cell or the maximum length. Return the last
   * column reached.
   */
  stretch(row, from, to) {
    const step = Math.sign(to - from);
    let end = from;
    while (
      end !== to &&
      this.state.can(row, end + step) &&
      Math.abs(end + step - from) < this.day.longest(row)
    )
      end += step;
    this.state.choose({ row, first: Math.min(from, end), last: Math.max(from, end) });
    return end;
  }

  click(event) {
    const at = this.at(event.target);
    if (at && !this.dragged) this.pick(...at);
    this.dragged = false;
  }

  /** Handle a click or tap on a cell: start a selection, extend it to this cell, or clear a single-cell selection. */
  pick(row, column) {
    if (!this.state.can(row, column)) {
      this.state.pressCell(row, column);
      return;
    }
    const { chosen } = this;
    if (chosen?.row === row && !this.state.isSuggested) {
      const inside = covers(chosen, row, column);
      if (inside && chosen.first === chosen.last) {
        this.anchor = null;
        this.state.dismiss();
        return;
      }
      const from = column > chosen.last ? chosen.first : chosen.last;
      if (!inside && this.reaches(row, from, column)) {
        this.anchor = from;
        this.stretch(row, from, column);
        return;
      }
    }
    this.anchor = column;
    this.stretch(row, column, column + this.state.pickedSlots - 1);
  }

  reaches(row, from, to) {
    for (let at = Math.min(from, to); at <= Math.max(from, to); at += 1)
      if (!this.state.can(row, at)) return false;
    return Math.abs(to - from) < this.day.longest(row);
  }

  press(event) {
    this.dragged = false;
    const at = event.pointerType === "mouse" && event.button === 0 ? this.at(event.target) : null;
    if (!at || !this.state.can(...at)) return;
    this.dragging = { row: at[0], from: at[1], to: at[1] };
    addEventListener(
      "pointerup",
      () => {
        this.dragging = null;
      },
      { once: true },
    );
  }

  drag(event) {
    const at = this.dragging && this.at(event.target);
    if (!at || at[1] === this.dragging.to) return;
    this.dragged = true;
    this.dragging.to = at[1];
    this.anchor = this.dragging.from;
    this.stretch(this.dragging.row, this.dragging.from, at[1]);
  }

  // Keyboard handling.

  key(event) {
    const at = this.at(event.target);
    if (!at || event.altKey || event.metaKey) return;
    const [row, column] = at;
    const last = this.day.slots.length - 1;
    if (event.key === "Enter" || event.key === " ") this.enter(row, column);
    else if (event.key === "Escape") this.state.dismiss();
    else if (event.shiftKey && (event.key === "ArrowLeft" || event.key === "ArrowRight"))
      this.grow(row, column, event.key === "ArrowLeft" ? -1 : 1);
    else {
      const goal = {
        ArrowLeft: [row, Math.max(this.first, column - 1)],
        ArrowRight: [row, Math.min(last, column + 1)],
        ArrowUp: [this.rowAway(row, -1), column],
        ArrowDown: [this.rowAway(row, 1), column],
        PageUp: [this.rowAway(row, -PAGE_ROWS), column],
        PageDown: [this.rowAway(row, PAGE_ROWS), column],
        Home: [event.ctrlKey ? this.rowAway(row, -Infinity) : row, this.first],
        End: [event.ctrlKey ? this.rowAway(row, Infinity) : row, last],
      }[event.key];
      if (!goal) return;
      this.rove(...goal, true);
    }
    event.preventDefault();
  }

  /** Confirm the booking if the user has selected this cell. Otherwise treat the key as a click. */
  enter(row, column) {
    const { cells, isSuggested } = this.state;
    if (cells && !isSuggested && covers(cells, row, column)) this.confirm();
    else this.pick(row, column);
  }

  /** Return the row that is `by` visible rows away, clamped to the first and last visible rows. */
  rowAway(row, by) {
    const { shown } = this;
    return shown[Math.max(0, Math.min(shown.length - 1, shown.indexOf(row) + by))];
  }

  grow(row, column, step) {
    const { chosen } = this;
    if (!chosen || this.anchor === null || !covers(chosen, row, column)) {
      if (!this.state.can(row, column)) return;
      this.anchor = column;
    }
    const goal = Math.max(this.first, Math.min(this.day.slots.length - 1, column + step));
    const end = this.stretch(row, this.anchor, goal);
    this.rove(row, end, true);
  }
}
