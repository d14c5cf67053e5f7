// The floor plan: each seat where it stands, in the state of the chosen hours, on one floor at a time; behind the seats their zones,
// and behind those the picture of the floor, when there is one.
//
// Seats have whole numbers for places (x to the right, y downwards) in whatever unit the administrator had in
// mind; the smallest distance between two seats is the size of one. The plan is for eyes and pointers: the
// grid says the same and more to keys and screen readers, so the drawing is hidden from those.

import { el, findAll, svg } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { floorsOf, pictureOf } from "../../lib/spaces.js";

const UNIT = 100; // of the drawing, for one seat and the way around it
const BOX = 84;
const MIN_PIXELS = 48; // one unit on the screen: a finger finds its seat
const MAX_PIXELS = 92;
const LETTERS = 7; // of a label that fits into a box; longer ones give way to the id
const ZONE_COLOURS = 6; // then they begin anew
const GLYPHS = { free: "", taken: "×", mine: "●", closed: "–", reserved: "/", past: "–" };

const isPlaced = ({ seat }) => Number.isInteger(seat.x) && Number.isInteger(seat.y);

export class Plan {
  /** `choose(row)` hears which seat was pressed. */
  constructor(choose) {
    /** @type {Map<number, any>} */
    this.seats = new Map(); // what is drawn of each, by its row
    /** @type {any[]} */
    this.placed = [];
    this.floor = "";
    this.width = 0; // how many seats fit beside each other; 0 when none has a place
    /** @type {any[] | null} */
    this.drawn = null; // what `draw` was last called with
    this.floors = el("div", { class: "book-floors", role: "group", "aria-label": say("book.floor") });
    this.zones = el("ul", { class: "book-zones" });
    this.paper = el("div", { class: "book-paper-plan" });
    /** @type {Map<string, string>} */
    this.people = new Map(); // who has a cell, as in the grid
    this.node = el("div", { class: "book-plan" }, this.floors, this.paper, this.zones);
    this.paper.addEventListener("click", (/** @type {any} */ { target }) => {
      const seat = target.closest("[data-row]");
      if (seat) choose(Number(seat.dataset.row));
    });
  }

  /** Draw where the seats stand. */
  render(day) {
    this.day = day;
    this.drawn = null;
    this.placed = day.rows.map(({ seat }, row) => ({ seat, row })).filter(isPlaced);
    const floors = floorsOf(this.placed.map(({ seat }) => seat));
    if (!floors.includes(this.floor)) this.floor = floors[0] ?? "";
    this.floors.hidden = floors.length < 2;
    this.floors.replaceChildren(
      ...floors.map((floor) =>
        el("button", {
          type: "button",
          class: "quiet",
          text: floor || say("book.main-floor"),
          "aria-pressed": String(floor === this.floor),
          data: { floor },
          on: { click: () => this.show(floor) },
        }),
      ),
    );
    this.width = this.lay();
  }

  /** Show another floor. */
  show(floor) {
    this.floor = floor;
    for (const button of findAll(this.floors, "button"))
      button.setAttribute("aria-pressed", String(button.dataset.floor === floor));
    this.lay();
    if (this.drawn) this.paint(...this.drawn);
  }

  lay() {
    this.seats = new Map();
    const here = this.placed.filter(({ seat }) => (seat.floor ?? "") === this.floor);
    if (!here.length) {
      this.paper.replaceChildren();
      this.zones.replaceChildren();
      return 0;
    }
    const unit = smallestGap(here.map(({ seat }) => seat));
    const picture = pictureOf(this.day.space, this.floor);
    const corners = here.map(({ seat }) => [seat.x, seat.y]);
    const ends = corners.map(([x, y]) => [x + unit, y + unit]);
    if (picture) {
      corners.push([0, 0]);
      ends.push([picture.units, (picture.units * picture.height) / picture.width]);
    }
    const [left, top] = [0, 1].map((axis) => Math.min(...corners.map((each) => each[axis])));
    const [wide, high] = [0, 1].map(
      (axis) => (Math.max(...ends.map((each) => each[axis])) - [left, top][axis]) / unit,
    );
    const at = (value, from) => ((value - from) / unit) * UNIT;
    const drawing = svg("svg", {
      viewBox: `0 0 ${wide * UNIT} ${high * UNIT}`,
      "aria-hidden": "true",
      focusable: "false",
    });
    drawing.style.minWidth = `${wide * MIN_PIXELS}px`;
    drawing.style.maxWidth = `${wide * MAX_PIXELS}px`;
    if (picture)
      drawing.append(
        svg("image", {
          href: picture.address,
          x: at(0, left),
          y: at(0, top),
          width: (picture.units / unit) * UNIT,
        }),
      );
    const names = [...new Set(here.map(({ seat }) => seat.zone).filter(Boolean))].sort();
    for (const [number, name] of names.entries()) {
      // Squares that touch become one shape, since the group as a whole lets what is behind it through.
      const squares = here
        .filter(({ seat }) => seat.zone === name)
        .map(({ seat }) =>
          svg("rect", { x: at(seat.x, left), y: at(seat.y, top), width: UNIT, height: UNIT, rx: 20 }),
        );
      drawing.append(svg("g", { class: "book-zone-area", "data-zone": number % ZONE_COLOURS }, ...squares));
    }
    this.zones.replaceChildren(
      ...names.map((name, number) => el("li", {}, el("i", { data: { zone: number % ZONE_COLOURS } }), name)),
    );
    const turned = here.some(({ seat }) => seat.turn); // then one sees on which side people sit
    for (const { seat, row } of here) {
      const [x, y] = [at(seat.x, left), at(seat.y, top)].map((each) => each + (UNIT - BOX) / 2);
      const name = seat.label.length > LETTERS ? seat.id : seat.label;
      const title = svg("title", {});
      const glyph = svg("text", { class: "glyph", x: BOX / 2, y: BOX - 16 });
      const label = svg("text", { x: BOX / 2, y: BOX / 2 });
      label.textContent = name.slice(0, LETTERS + 1);
      const group = svg(
        "g",
        { class: "book-desk", transform: `translate(${x} ${y})`, "data-row": row },
        title,
        svg(
          "g",
          { transform: `rotate(${seat.turn ?? 0} ${BOX / 2} ${BOX / 2})` },
          svg("rect", { width: BOX, height: BOX, rx: 16 }),
          turned &&
            svg("rect", { class: "chair", x: BOX / 2 - 20, y: BOX - 4, width: 40, height: 10, rx: 5 }),
        ),
        label,
        glyph,
      );
      this.seats.set(row, { group, title, glyph });
      drawing.append(group);
    }
    this.paper.replaceChildren(drawing);
    return wide;
  }

  /** Show how the seats are at these hours, and which is chosen: on its floor. */
  draw(hours, chosenRow, shown) {
    const before = this.drawn?.[1];
    this.drawn = [hours, chosenRow, shown];
    const chosen = this.placed.find(({ row }) => row === chosenRow);
    if (chosen && chosenRow !== before && (chosen.seat.floor ?? "") !== this.floor)
      this.show(chosen.seat.floor ?? "");
    else this.paint(hours, chosenRow, shown);
  }

  paint({ first, last }, chosenRow, shown) {
    for (const [row, { group, title, glyph }] of this.seats) {
      const state = this.day.over(row, first, last);
      group.dataset.state = state;
      group.classList.toggle("chosen", row === chosenRow);
      group.classList.toggle("dim", !shown(row));
      const name = (state === "taken" && this.people.get(`${row}.${first}`)) || "";
      group.classList.toggle("named", Boolean(name));
      glyph.textContent = row === chosenRow ? "✓" : name.slice(0, LETTERS + 1) || GLYPHS[state];
      const words = [say(`book.state.${state}`), name].filter(Boolean).join(", ");
      title.textContent = `${this.day.rows[row].seat.label}: ${words}`;
    }
  }
}

/** The smallest distance between two seats along the axis that parts them more; 1 when there is only one. */
function smallestGap(seats) {
  let least = Infinity;
  for (let a = 0; a < seats.length; a += 1) {
    for (let b = a + 1; b < seats.length; b += 1) {
      const gap = Math.max(Math.abs(seats[a].x - seats[b].x), Math.abs(seats[a].y - seats[b].y));
      if (gap > 0 && gap < least) least = gap;
    }
  }
  return Number.isFinite(least) ? least : 1;
}
