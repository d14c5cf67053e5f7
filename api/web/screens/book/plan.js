// The floor plan, one floor at a time. Each desk is drawn at its position and shows its state during the selected
// hours. Zones are drawn behind the desks, and the floor's picture behind the zones.
//
// The plan is visual and needs a pointer, so it is hidden from assistive technology. The desk list offers the same
// functions to keyboard and screen reader users.

import { translateForOwner } from "../../lib/acting.js";
import { el, fill, findAll, svg } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { drawDesk, hasChair } from "../../lib/plan/desk.js";
import { boundsOf, boxesOf, isPlaced, pictureBox, usualSide, withMargin } from "../../lib/plan/geometry.js";
import { Viewport } from "../../lib/plan/viewport.js";
import { translated } from "../../lib/sample_texts.js";
import { floorsOf, pictureOf } from "../../lib/spaces.js";
import { button } from "../../lib/ui.js";
import { deskFace } from "./faces.js";
import { legendOf } from "./labels.js";
import { Overview, outlineOf } from "./plan_overview.js";

const MAX_DETAILED = 200; // A floor with more desks is drawn as an overview, with labels only in the zoomed-in area.
const READABLE_PIXELS = 28; // Minimum on-screen size at which a desk in an overview gets its label.
const TAP_PIXELS = 32; // On a phone the plan opens with desks of at least this size.
const OPENING_LIFT = 0.3; // How far above the centre that desk then stands, as a share of the view's height.
const DETAILED_A_FRAME = 16; // Maximum labelled desks to build per animation frame, so that taps stay responsive.
const SETTLE_MS = 120;
const ZONE_COLOURS = 6; // Colours repeat if a floor has more zones than this.
const GLYPHS = { free: "", taken: "×", mine: "●", reserved: "/" };

export class Plan {
  /** Create the floor plan. `choose(row)` is called with the row index of the desk that the user clicks. */
  constructor(choose) {
    /** @type {Map<number, any>} */
    this.seats = new Map(); // Each seat's box and SVG elements, keyed by row index.
    /** @type {any[]} */
    this.placed = [];
    this.floor = "";
    this.width = 0; // The floor's width in desk widths, or 0 if no desk has a position.
    this.layout = ""; // The drawing's cache key: all of its inputs except the desks' states.
    /** @type {any[] | null} */
    this.drawn = null; // The arguments of the last `draw` call.
    this.isFresh = false; // The space is new, and its plan has not been zoomed to the user's area yet.
    this.floors = el("div", { class: "book-floors", role: "group", "aria-label": translate("book.floor") });
    this.zones = el("ul", { class: "book-zones plain" });
    this.view = new Viewport(translate("plan.title"));
    this.view.drawing.setAttribute("aria-hidden", "true");
    this.legend = el("div", { class: "book-legend" });
    this.node = el(
      "div",
      { class: "book-plan framed" },
      this.floors,
      this.legend,
      this.zones,
      this.view.buttons,
      this.view.node,
    );
    this.view.drawing.addEventListener("click", (/** @type {any} */ event) => {
      const seat = event.target.closest("[data-row]");
      if (seat) choose(Number(seat.dataset.row));
      // A tap that misses the small desks of a fully zoomed-out plan zooms in.
      else if (event.pointerType === "touch" && this.view.zoom === 1) this.view.zoomBy(2.5, event);
      else if (this.overview && !this.desks.firstChild) this.view.zoomBy(2.5, event);
    });
    this.desks = svg("g");
    /** @type {Overview | null} */
    this.overview = null;
    this.nextFrame = 0;
    let timer = 0;
    this.moved = () => {
      clearTimeout(timer);
      cancelAnimationFrame(this.nextFrame);
      if (this.overview) timer = setTimeout(() => this.detail(), SETTLE_MS);
    };
    this.view.node.addEventListener("scroll", this.moved);
    new ResizeObserver(this.moved).observe(this.view.sheet);
  }

  /** Lay out the desks for a day. If the layout is unchanged, keep the existing drawing and zoom. */
  render(day) {
    const before = { space: this.day?.space, placed: this.placed };
    this.isFresh ||= day.space.id !== before.space?.id;
    if (this.isFresh) this.view.zoom = 1;
    this.day = day;
    this.drawn = null;
    fill(this.legend, legendOf(["free", "chosen", "taken", "mine"]));
    this.placed = day.rows.map(({ seat }, row) => ({ seat, row })).filter(({ seat }) => isPlaced(seat));
    // Compare by identity first: other dates reuse the same seat objects, and serializing a thousand seats is slow.
    const isSame =
      day.space === before.space &&
      this.placed.length === before.placed.length &&
      this.placed.every(
        ({ seat, row }, at) => seat === before.placed[at].seat && row === before.placed[at].row,
      );
    if (isSame) return;
    const layout = JSON.stringify([day.space.id, day.space.pictures, this.placed]);
    if (layout === this.layout) return;
    this.layout = layout;
    const floors = floorsOf(this.placed.map(({ seat }) => seat));
    this.floors.hidden = floors.length < 2;
    fill(
      this.floors,
      floors.map((floor) =>
        button(floor || translate("book.main-floor"), () => this.showWhole(floor), "quiet", {
          data: { floor },
        }),
      ),
    );
    this.show(floors.includes(this.floor) ? this.floor : (floors[0] ?? ""));
  }

  /**
   * Open a new space's plan on the floor of the first of these rows that has a place. With `zooms`, also zoom in on that
   * desk until desks can be tapped. Does nothing while the plan is not laid out.
   */
  openOn(rows, zooms) {
    if (!this.isFresh || !this.view.sheet.offsetWidth) return;
    this.isFresh = false;
    const placed = new Map(this.placed.map((each) => [each.row, each]));
    const { seat, row } = placed.get(rows.find((each) => placed.has(each))) ?? this.placed[0];
    if ((seat.floor ?? "") !== this.floor) this.show(seat.floor ?? "");
    const factor = (TAP_PIXELS * this.width) / this.view.sheet.offsetWidth;
    if (!zooms || factor <= 1) return;
    this.view.zoom *= factor;
    this.view.resize();
    const target = this.onScreen(this.seats.get(row).box);
    // The bar covers the middle of the plan until the page scrolls, so the desk goes into the upper part.
    target.y += this.view.node.clientHeight * OPENING_LIFT;
    this.view.reveal(() => target, true);
  }

  /** Switch to a floor and zoom out, because the part in view may be empty there. */
  showWhole(floor) {
    this.view.zoom = 1;
    this.show(floor);
    this.view.resize();
  }

  /** Switch to a floor and draw it. */
  show(floor) {
    this.floor = floor;
    for (const button of findAll(this.floors, "button"))
      button.setAttribute("aria-pressed", String(button.dataset.floor === floor));
    this.width = this.lay();
    if (this.drawn) this.paint(...this.drawn);
    this.moved();
  }

  lay() {
    const here = this.placed.filter(({ seat }) => (seat.floor ?? "") === this.floor);
    const boxes = boxesOf(here.map(({ seat }) => seat));
    const usual = usualSide(boxes);
    const cells = boxes.map((box) => withMargin(box, usual));
    const picture = pictureOf(this.day.space, this.floor);
    // The order decides the colours, so it follows the stored names, which are the same in every language.
    const zones = [...new Set(here.map(({ seat }) => seat.zone).filter(Boolean))];
    const names = zones.sort((one, other) => (translated(one, "en") < translated(other, "en") ? -1 : 1));
    // Each zone is a single path, so the areas of adjacent desks merge into one shape.
    const areas = names.map((name, number) =>
      svg("path", {
        class: "book-zone-area",
        "data-zone": number % ZONE_COLOURS,
        d: cells
          .filter((_, at) => here[at].seat.zone === name)
          .map(outlineOf)
          .join(""),
      }),
    );
    fill(
      this.zones,
      names.map((name, number) => el("li", {}, el("i", { data: { zone: number % ZONE_COLOURS } }), name)),
    );
    const turned = boxes.some((box) => box.turn);
    this.seats = new Map(
      here.map(({ seat, row }, at) => {
        const build = () => {
          const group = svg("g", { class: "book-desk", "data-row": row });
          const mark = drawDesk(group, boxes[at], seat.label, usual, hasChair(boxes[at], turned, picture));
          const faceScale = usual / usualSide([boxes[at]]); // A face has one size, whatever its desk's.
          return { group, mark, faceScale, title: group.appendChild(svg("title")), look: "" };
        };
        return [row, { box: boxes[at], build, desk: here.length > MAX_DETAILED ? null : build() }];
      }),
    );
    this.overview = here.length > MAX_DETAILED ? new Overview(boxes) : null;
    fill(
      this.desks,
      [...this.seats.values()].flatMap(({ desk }) => desk?.group ?? []),
    );
    fill(this.view.drawing, areas, this.overview?.node ?? "", this.desks);
    if (!here.length) return 0;
    if (picture) this.view.drawing.prepend(svg("image", { href: picture.address, ...pictureBox(picture) }));
    const bounds = boundsOf(picture ? [...cells, pictureBox(picture)] : cells);
    this.view.frame(bounds, usual);
    return bounds.width / usual;
  }

  /** In overview mode, draw the labelled desks that are in the viewport, if they are large enough to read. */
  detail() {
    const [view, sheet] = [this.view.node, this.view.sheet].map((each) => each.getBoundingClientRect());
    const isReadable = sheet.width / this.width >= READABLE_PIXELS;
    let missing = 0;
    for (const seat of this.seats.values()) {
      const it = isReadable && this.onScreen(seat.box, sheet);
      const isSeen =
        it && it.right > view.left && it.left < view.right && it.bottom > view.top && it.top < view.bottom;
      if (isSeen && !seat.desk) {
        missing += 1;
        if (missing > DETAILED_A_FRAME) continue;
        seat.desk = seat.build();
        this.desks.append(seat.desk.group);
      } else if (!isSeen && seat.desk) {
        seat.desk.group.remove();
        seat.desk = null;
      }
    }
    if (this.drawn) this.paint(...this.drawn);
    if (missing > DETAILED_A_FRAME) this.nextFrame = requestAnimationFrame(() => this.detail());
  }

  /** Convert a box from plan coordinates to a rectangle in window coordinates. */
  onScreen(box, sheet = this.view.sheet.getBoundingClientRect()) {
    const all = this.view.drawing.viewBox.baseVal;
    const { x, y, width, height } = boundsOf([box]);
    const scale = sheet.width / all.width;
    return new DOMRect(
      sheet.left + (x - all.x) * scale,
      sheet.top + (y - all.y) * scale,
      width * scale,
      height * scale,
    );
  }

  /** Show the desks' states during these hours. If the selected desk changed, switch to its floor and scroll it into view. */
  draw(hours, chosenRow, shown) {
    const before = this.drawn?.[1];
    this.drawn = [hours, chosenRow, shown];
    const chosen = chosenRow !== before && this.placed.find(({ row }) => row === chosenRow);
    if (chosen && (chosen.seat.floor ?? "") !== this.floor) this.show(chosen.seat.floor ?? "");
    else this.paint(hours, chosenRow, shown);
    if (chosen) this.view.reveal(() => this.onScreen(this.seats.get(chosenRow).box));
  }

  /** Paint the desks' states, updating the DOM only for desks whose appearance changed. */
  paint({ first, last }, chosenRow, shown) {
    const looks = [];
    for (const [row, { desk }] of this.seats) {
      const state = this.day.over(row, first, last);
      const chosen = row === chosenRow;
      const dim = !shown(row);
      looks.push(chosen ? "chosen" : dim ? "dim" : state);
      if (!desk) continue;
      const name = state === "taken" ? this.day.personAt(row, first, last) : "";
      const look = `${state} ${chosen} ${dim} ${name}`;
      if (look === desk.look) continue;
      desk.look = look;
      desk.group.dataset.state = state;
      desk.group.classList.toggle("chosen", chosen);
      desk.group.classList.toggle("dim", dim);
      desk.group.classList.toggle("named", Boolean(name));
      desk.face?.remove();
      desk.face = name ? desk.group.appendChild(deskFace(name, desk.faceScale)) : null;
      const choiceGlyph = state === "mine" ? "✓" : "○"; // A tick always means "booked".
      desk.mark(chosen ? choiceGlyph : (GLYPHS[state] ?? "–"));
      const words = [translateForOwner(`book.state.${state}`), name].filter(Boolean).join(", ");
      desk.title.textContent = `${this.day.rows[row].seat.label}: ${words}`;
    }
    this.overview?.paint(looks);
  }
}
