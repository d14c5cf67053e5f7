// The timeline: a grid of desks by the time slots that are left of the day.
//
// Rows are built when they are first shown; afterwards single cells change. All events are handled at the grid
// itself. Focus roves (WAI-ARIA Authoring Practices, "grid"): one cell is in the Tab order, arrows move, Shift
// with arrows selects.

import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { user } from "../../lib/session.js";
import { isLow } from "./desk_list.js";
import { featuresOf } from "./labels.js";

const PAGE_ROWS = 10;
const LIT_MS = 1_200; // as long as book-lit in grid.css
const DENSE_FROM = 18; // with more columns than this, only full hours are labelled
const STATES = ["free", "taken", "mine", "closed", "reserved", "blocked", "booking"];

export class Grid {
  /** @type {Map<number, any>} The rows that were built. */
  rows = new Map();
  /** @type {number[]} */
  shown = [];
  /** @type {string[]} */
  names = [];
  first = 0;
  /** @type {any} */
  head = null;

  constructor(selection) {
    this.selection = selection;
    /** @type {any} */
    this.chosen = null; // {row, first, last}
    /** @type {number | null} */
    this.anchor = null; // where a selection by keys or dragging began
    /** @type {any} */
    this.dragging = null; // {row, from, to}
    this.current = [0, 0]; // the cell that is in the Tab order
    /** @type {Record<string, string>} */
    this.words = {};
    this.table = el("div", {
      class: "book-grid",
      role: "grid",
      "aria-label": translate("book.grid"),
      "aria-multiselectable": "true",
    });
    this.node = el("div", { class: "book-table", tabindex: "-1" }, this.table);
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

  /** Start on a day; `show` says which of its rows are seen. */
  render(day) {
    this.day = day;
    this.first = day.ahead; // earlier columns are past, and are not drawn
    this.words = Object.fromEntries(STATES.map((state) => [state, translate(`book.state.${state}`)]));
    this.chosen = this.anchor = null;
    this.rows = new Map();
    this.shown = [];
    this.current = [-1, this.first];
    this.names = day.slots.map(({ name }, at) => (at === day.running ? translate("book.now") : name));
    const names = this.names.slice(this.first);
    const isMinor = (name) => names.length > DENSE_FROM && /:(?!00)/.test(name);
    this.table.dataset.day = `${day.space.id} ${day.date}`;
    this.table.style.setProperty("--slots", String(names.length));
    this.head = el(
      "div",
      { role: "row", class: "book-hours" },
      el("span", { role: "columnheader", text: translate("book.seat") }),
      names.map((text) =>
        el("span", { role: "columnheader" }, el("span", { class: isMinor(text) ? "unseen" : null, text })),
      ),
    );
    this.model = el(
      "div",
      { role: "row", class: "book-row" },
      el("span", { role: "rowheader" }, el("b", {}), el("small", {})),
      names.map((name) =>
        el("span", { role: "gridcell", tabindex: "-1", "aria-selected": "false", "data-hour": name }),
      ),
    );
    this.table.replaceChildren();
    const states = ["free", "chosen", "mine", "taken", "closed"];
    if (day.space.zone_rules.length) states.push("reserved");
    if (user()) states.push("blocked");
    this.legend.replaceChildren(
      el(
        "ul",
        { "aria-hidden": "true" },
        states.map((state) =>
          el("li", {}, el("i", { data: { key: state } }), translate(`book.state.${state}`)),
        ),
      ),
      el("p", { class: "fine", text: translate("book.hint") }),
      el("p", { class: "coarse", text: translate("book.hint-touch") }),
    );
  }

  /** A row is drawn before it is in the document, where each attribute would invalidate styles. */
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

  /** Show these rows. */
  show(rows) {
    if (String(rows) === String(this.shown)) return;
    this.shown = rows;
    this.table.replaceChildren(this.head, ...rows.map((row) => this.rows.get(row) ?? this.build(row)));
    if (rows.length && !rows.includes(this.current[0])) this.rove(rows[0], this.current[1]);
  }

  /** After a change of size. All is read before anything is written: a read after a write lays the page out again. */
  fit() {
    const height = this.rows.get(this.shown[0])?.offsetHeight;
    if (!height) return;
    const skipped = [...this.rows.values()].filter(
      (row) => !row.firstChild.checkVisibility?.({ contentVisibilityAuto: true }),
    );
    // Then it scrolls by itself.
    this.node.classList.toggle("wide", this.table.offsetWidth > this.node.clientWidth - 20);
    // Rows out of sight are as high as the first one, or scrolling to them would move what one is about to press.
    for (const row of skipped) row.style.containIntrinsicHeight = `auto ${height}px`;
  }

  /** The element of a cell; undefined if it is past or its row is not built. */
  cell(row, column) {
    return column < this.first ? undefined : this.rows.get(row)?.children[column - this.first + 1];
  }

  /** Where a node is: [row, column], or null. */
  at(node) {
    const cell = node.closest?.('[role="gridcell"]');
    if (!cell) return null;
    return [
      Number(cell.parentNode.dataset.row),
      [...cell.parentNode.children].indexOf(cell) - 1 + this.first,
    ];
  }

  /** Show how a cell is now, and return it. `how` overrides what the day says. */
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
      [...words, who, waits && translate("book.waiting")].filter(Boolean).join(", "),
    );
    if (who) cell.title = who;
    else cell.removeAttribute("title");
    cell.toggleAttribute("data-wait", waits);
    return cell;
  }

  /** Draw cells that changed; `lit` for a moment if that happened just now. */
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
    if (chosen === this.chosen) return;
    const mark = ({ row, first, last }, on) => {
      for (let at = first; at <= last; at += 1) {
        this.cell(row, at)?.setAttribute("aria-selected", String(on));
        this.cell(row, at)?.classList.toggle("joined", on && at < last);
      }
    };
    if (this.chosen) mark(this.chosen, false);
    // A row that is not built yet is marked once it is shown.
    this.chosen = chosen && this.rows.has(chosen.row) ? chosen : null;
    if (!this.chosen) return;
    mark(chosen, true);
    if (isLow()) this.cell(chosen.row, chosen.last).scrollIntoView({ block: "nearest", inline: "nearest" });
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

  // Choosing.

  /** As much as can be had from the anchor towards a column. */
  stretch(row, from, to) {
    const step = Math.sign(to - from);
    let end = from;
    while (
      end !== to &&
      this.selection.can(row, end + step) &&
      Math.abs(end + step - from) < this.selection.longest()
    )
      end += step;
    this.selection.choose({ row, first: Math.min(from, end), last: Math.max(from, end) });
    return end;
  }

  click(event) {
    const at = this.at(event.target);
    if (!at || this.dragged) {
      this.dragged = false;
      return;
    }
    this.pick(...at);
  }

  /** A tap: begin, go on to there, or let go. */
  pick(row, column) {
    if (!this.selection.can(row, column)) {
      this.selection.explain(row, column);
      return;
    }
    const { chosen } = this;
    if (chosen?.row === row) {
      const inside = chosen.first <= column && column <= chosen.last;
      if (inside && chosen.first === chosen.last) {
        this.anchor = null;
        this.selection.choose(null);
        return;
      }
      if (!inside) {
        const from = column > chosen.last ? chosen.first : chosen.last;
        if (this.reaches(row, from, column)) {
          this.anchor = from;
          this.stretch(row, from, column);
          return;
        }
      }
    }
    this.anchor = column;
    this.selection.choose({ row, first: column, last: column });
  }

  reaches(row, from, to) {
    for (let at = Math.min(from, to); at <= Math.max(from, to); at += 1)
      if (!this.selection.can(row, at)) return false;
    return Math.abs(to - from) < this.selection.longest();
  }

  press(event) {
    this.dragged = false;
    const at = event.pointerType === "mouse" && event.button === 0 ? this.at(event.target) : null;
    if (!at || !this.selection.can(...at)) return;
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

  // Keys.

  key(event) {
    const at = this.at(event.target);
    if (!at || event.altKey || event.metaKey) return;
    const [row, column] = at;
    const last = this.day.slots.length - 1;
    if (event.key === "Enter" || event.key === " ") this.selection.enter(row, column);
    else if (event.key === "Escape") this.selection.dismiss();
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

  /** The row some shown rows away, or the last one that way. */
  rowAway(row, by) {
    const { shown } = this;
    return shown[Math.max(0, Math.min(shown.length - 1, shown.indexOf(row) + by))];
  }

  grow(row, column, step) {
    const { chosen } = this;
    if (chosen?.row !== row || this.anchor === null || column < chosen.first || column > chosen.last) {
      if (!this.selection.can(row, column)) return;
      this.anchor = column;
    }
    const goal = Math.max(this.first, Math.min(this.day.slots.length - 1, column + step));
    const end = this.stretch(row, this.anchor, goal);
    this.rove(row, end, true);
  }
}
