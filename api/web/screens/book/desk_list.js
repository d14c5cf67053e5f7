// The desks as a list of buttons that show their state at the selected hours. The list is the phone view and the
// accessible alternative to the floor plan.

import { translateForOwner } from "../../lib/acting.js";
import { arrange, clear, el, fill, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { hoursName } from "../../lib/time.js";
import { featuresOf } from "./labels.js";

/** Return whether the window is so short that the action bar would cover the selection. */
export const isLow = () => matchMedia("(max-height: 26rem)").matches;

export class DeskList {
  /** @type {Map<number, any>} The desk buttons built so far, keyed by row index. */
  tiles = new Map();
  /** @type {number[]} */
  shown = [];
  /** @type {any} */
  hours = null;
  chosen = -1;
  pressed = -1;

  /** Create the list. `press(row, byKey)` is called when the user activates a desk button; `byKey` is true for the keyboard. */
  constructor(press) {
    this.press = press;
    this.node = el("div", { class: "book-list", role: "group", "aria-label": translate("book.seats") });
  }

  render(day) {
    if (day === this.day) return;
    this.day = day;
    this.tiles = new Map();
    this.shown = [];
    clear(this.node);
  }

  /**
   * Return at most `limit` of these rows, most useful first: the user's own desks, free desks, partly free desks, then
   * the rest.
   */
  best(rows, { first, last }, limit) {
    const { day } = this;
    /** @type {number[][]} */
    const [mine, free, partly, rest] = [[], [], [], []];
    for (const row of rows) {
      if (day.isVacant(row, first, last)) free.push(row);
      else if (day.has(row, first, last, "mine")) mine.push(row);
      else if (free.length < limit) (day.longestGap(row, first, last) ? partly : rest).push(row);
    }
    return [...mine, ...free, ...partly, ...rest].slice(0, limit);
  }

  show(rows, hours) {
    this.hours = hours;
    this.shown = rows;
    arrange(
      this.node,
      rows.map((row) => this.draw(row)),
    );
  }

  build(row) {
    const { seat } = this.day.rows[row];
    const features = featuresOf(this.day.space, seat);
    const click = ({ detail }) => {
      this.pressed = row;
      this.press(row, detail === 0);
    };
    const tile = el(
      "button",
      { type: "button", class: "book-tile", data: { seat: seat.id }, on: { click } },
      el("b", { text: seat.label }),
      el("span", {}),
      features && el("small", { text: features }),
    );
    this.tiles.set(row, { tile, look: "" });
    return this.tiles.get(row);
  }

  /** Return a row's button, building it if needed. The DOM is updated only if the state, text or selection changed. */
  draw(row) {
    const built = this.tiles.get(row) ?? this.build(row);
    const state = this.day.over(row, this.hours.first, this.hours.last);
    const text = this.status(row, state);
    const isChosen = row === this.chosen;
    const look = `${state} ${isChosen} ${text}`;
    if (look !== built.look) {
      built.look = look;
      built.tile.dataset.state = state;
      built.tile.setAttribute("aria-pressed", isChosen);
      fill(built.tile.children[1], withTimes(text));
    }
    return built.tile;
  }

  /** Return a desk's status text, such as "free", "free 14:00–18:00" or "taken · Ada". */
  status(row, state) {
    const { day } = this;
    const { first, last } = this.hours;
    const word = translateForOwner(`book.state.${state}`);
    if (["mine", "free", "blocked"].includes(state)) return word;
    if (day.waiting.has(`${row}.${first}`)) return translateForOwner("book.waiting");
    const gap = day.longestGap(row, first, last);
    if (gap)
      return `${translate("book.state.free")} ${hoursName(day.slots[gap.first].starts_at, day.slots[gap.last].ends_at)}`;
    return [word, day.personAt(row, first, last)].filter(Boolean).join(" · ");
  }

  select(cells, hours) {
    const isSameTime = hours.first === this.hours.first && hours.last === this.hours.last;
    const rows = isSameTime ? [this.chosen, cells?.row] : this.shown;
    this.chosen = cells?.row ?? -1;
    this.hours = hours;
    for (const row of rows) if (this.tiles.has(row)) this.draw(row);
    if (this.chosen === this.pressed && cells && isLow()) this.reveal(cells);
  }

  redraw(cells) {
    for (const row of new Set(cells.map(([each]) => each))) if (this.tiles.has(row)) this.draw(row);
  }

  reveal({ row }) {
    this.pressed = row;
    this.tiles.get(row)?.tile.scrollIntoView({ block: "nearest" });
  }

  focus() {
    const row = this.shown.includes(this.pressed) ? this.pressed : this.shown[0];
    this.tiles.get(row)?.tile.focus({ preventScroll: true });
  }
}
