// The floor plan: each desk where it stands, in its state during the chosen hours, one floor at a time. Behind
// the desks are their zones, and behind those the floor's drawing.
//
// The plan is for eyes and pointers. The list of desks offers the same to keyboards and screen readers, so the
// drawing is hidden from those.

import { el, findAll, svg } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { drawDesk, hasChair } from "../../lib/plan/desk.js";
import {
  boundsOf,
  boxesOf,
  isPlaced,
  pictureBox,
  rectOf,
  usualSide,
  withMargin,
} from "../../lib/plan/geometry.js";
import { Viewport } from "../../lib/plan/viewport.js";
import { floorsOf, pictureOf } from "../../lib/spaces.js";

const ZONE_COLOURS = 6; // then they repeat
const GLYPHS = { free: "", taken: "×", mine: "●", reserved: "/" };

export class Plan {
  /** `choose(row)` is called with the row of the desk that was pressed. */
  constructor(choose) {
    /** @type {Map<number, any>} */
    this.seats = new Map(); // what is drawn of each, by its row
    /** @type {any[]} */
    this.placed = [];
    this.floor = "";
    this.width = 0; // how many desks fit beside each other; 0 when none has a place
    this.layout = ""; // all that the drawing depends on, except the desks' states
    /** @type {any[] | null} */
    this.drawn = null; // what `draw` was last called with
    /** @type {Map<string, string>} */
    this.people = new Map(); // who has a cell, as in the grid
    this.floors = el("div", { class: "book-floors", role: "group", "aria-label": say("book.floor") });
    this.zones = el("ul", { class: "book-zones" });
    this.view = new Viewport(say("plan.title"));
    this.view.drawing.setAttribute("aria-hidden", "true");
    this.node = el("div", { class: "book-plan" }, this.floors, this.zones, this.view.buttons, this.view.node);
    this.view.drawing.addEventListener("click", (/** @type {any} */ event) => {
      const seat = event.target.closest("[data-row]");
      if (seat) choose(Number(seat.dataset.row));
      // A finger that misses the small desks of a fitted plan gets a closer look.
      else if (event.pointerType === "touch" && this.view.zoom === 1) this.view.zoomBy(2.5, event);
    });
  }

  /** Draw where the desks stand. Another day of the same plan keeps the drawing and its zoom. */
  render(day) {
    if (day.space.id !== this.day?.space.id) this.view.zoom = 1;
    this.day = day;
    this.drawn = null;
    this.placed = day.rows.map(({ seat }, row) => ({ seat, row })).filter(({ seat }) => isPlaced(seat));
    const layout = JSON.stringify([day.space.id, day.space.pictures, this.placed], (key, value) =>
      key === "slots" ? undefined : value,
    );
    if (layout === this.layout) return;
    this.layout = layout;
    const floors = floorsOf(this.placed.map(({ seat }) => seat));
    this.floors.hidden = floors.length < 2;
    this.floors.replaceChildren(
      ...floors.map((floor) =>
        el("button", {
          type: "button",
          class: "quiet",
          text: floor || say("book.main-floor"),
          data: { floor },
          on: { click: () => this.show(floor) },
        }),
      ),
    );
    this.show(floors.includes(this.floor) ? this.floor : (floors[0] ?? ""));
  }

  /** Show a floor. */
  show(floor) {
    if (floor !== this.floor) this.view.zoom = 1;
    this.floor = floor;
    for (const button of findAll(this.floors, "button"))
      button.setAttribute("aria-pressed", String(button.dataset.floor === floor));
    this.width = this.lay();
    if (this.drawn) this.paint(...this.drawn);
  }

  lay() {
    const here = this.placed.filter(({ seat }) => (seat.floor ?? "") === this.floor);
    const boxes = boxesOf(here.map(({ seat }) => seat));
    const usual = usualSide(boxes);
    const cells = boxes.map((box) => withMargin(box, usual));
    const picture = pictureOf(this.day.space, this.floor);
    const names = [...new Set(here.map(({ seat }) => seat.zone).filter(Boolean))].sort();
    // Rectangles that touch become one shape, since the group is translucent as a whole.
    const areas = names.map((name, number) =>
      svg(
        "g",
        { class: "book-zone-area", "data-zone": number % ZONE_COLOURS },
        here.map(
          ({ seat }, at) => seat.zone === name && svg("rect", { ...rectOf(cells[at]), rx: usual / 4 }),
        ),
      ),
    );
    this.zones.replaceChildren(
      ...names.map((name, number) => el("li", {}, el("i", { data: { zone: number % ZONE_COLOURS } }), name)),
    );
    const turned = boxes.some((box) => box.turn);
    this.seats = new Map();
    const desks = here.map(({ seat, row }, at) => {
      const group = svg("g", { class: "book-desk", "data-row": row });
      const mark = drawDesk(group, boxes[at], seat.label, usual, hasChair(boxes[at], turned, picture));
      this.seats.set(row, { group, mark, title: group.appendChild(svg("title")), look: "" });
      return group;
    });
    this.view.drawing.replaceChildren(...areas, ...desks);
    if (!here.length) return 0;
    if (picture) this.view.drawing.prepend(svg("image", { href: picture.address, ...pictureBox(picture) }));
    const bounds = boundsOf(picture ? [...cells, pictureBox(picture)] : cells);
    this.view.frame(bounds, usual);
    return bounds.width / usual;
  }

  /** Show the desks' states during these hours. A newly chosen desk is brought into view, on its floor. */
  draw(hours, chosenRow, shown) {
    const before = this.drawn?.[1];
    this.drawn = [hours, chosenRow, shown];
    const chosen = chosenRow !== before && this.placed.find(({ row }) => row === chosenRow);
    if (chosen && (chosen.seat.floor ?? "") !== this.floor) this.show(chosen.seat.floor ?? "");
    else this.paint(hours, chosenRow, shown);
    if (chosen) this.view.reveal(this.seats.get(chosenRow).group);
  }

  /** Writes only to the desks whose look has changed. */
  paint({ first, last }, chosenRow, shown) {
    for (const [row, desk] of this.seats) {
      const state = this.day.over(row, first, last);
      const name = (state === "taken" && this.people.get(`${row}.${first}`)) || "";
      const [chosen, dim] = [row === chosenRow, !shown(row)];
      const look = `${state} ${chosen} ${dim} ${name}`;
      if (look === desk.look) continue;
      desk.look = look;
      desk.group.dataset.state = state;
      desk.group.classList.toggle("chosen", chosen);
      desk.group.classList.toggle("dim", dim);
      desk.group.classList.toggle("named", Boolean(name));
      if (name && !chosen) desk.mark(name, name.split(" ")[0]);
      else desk.mark(chosen ? "✓" : (GLYPHS[state] ?? "–"));
      const words = [say(`book.state.${state}`), name].filter(Boolean).join(", ");
      desk.title.textContent = `${this.day.rows[row].seat.label}: ${words}`;
    }
  }
}
