// The area of the booking screen with the hours and desks. A space with a floor plan opens on the plan, with the desk list
// below it for keyboard and screen reader users. The other layout is the timeline. A phone shows either the
// plan or the list.
//
// Only visible desks are built, one page at a time, and updates touch only the elements that changed.

import { linkButton } from "../../lib/components.js";
import { el, fill, find, findAll, icon, inSteps, nextTask, setOutdated, setText } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { measure } from "../../lib/plan/desk.js";
import { isPlaced } from "../../lib/plan/geometry.js";
import { hash } from "../../lib/route.js";
import { daysAfter } from "../../lib/time.js";
import { button, empty } from "../../lib/ui.js";
import { passNote } from "../passes/cost.js";
import { firstOpen } from "./availability.js";
import { covers } from "./day.js";
import { DeskList } from "./desk_list.js";
import { Filters } from "./filters.js";
import { Grid } from "./grid.js";
import { isDesk } from "./offer.js";
import { Plan } from "./plan.js";
import { closedText } from "./sentences.js";
import { TimeChoice } from "./time_choice.js";

const LAYOUT = "book.layout";
const LIST_PAGE = 40;
const GRID_PAGE = 200;
// The default header height in px, as in grid.css. --book-top is set only for other heights, because setting it
// restyles every cell.
const TOP = 61;
const PHONE = matchMedia("(max-width: 40rem)"); // Must match the phone breakpoint in the stylesheets.

export class Stage {
  pages = 1;
  isUnfolded = false;
  isScrolledTo = false; // The desks have reached the upper part of the window.
  /** @type {any} The cells whose booking request is in flight, or null. */
  sending = null;
  /** @type {any} The day for which the floor plan was last laid out. */
  planned = null;
  /** @type {any} The timeline, or null until it is first shown. */
  grid = null;

  /**
   * @param {import("./state.js").BookState} state
   * @param {{ confirm: () => void, focusButton: () => void, meet: (row: number) => void }} handlers
   */
  constructor(state, handlers) {
    this.state = state;
    this.handlers = handlers;
    this.time = new TimeChoice((hours, tapped) => state.setHours(hours, tapped), {
      counts: "desks",
      offersFull: true,
    });
    this.time.node.hidden = true;
    this.filters = new Filters(() => state.filter(this.filters.test()));
    this.plan = new Plan((row) => this.pressSeat(row));
    this.list = new DeskList((row, byKey) => {
      this.pressSeat(row);
      // Move keyboard focus to the confirm button, which would otherwise be one Tab press per desk away.
      if (byKey && state.cells) handlers.focusButton();
    });
    /** @type {any} The current view: either the desk list or the timeline. */
    this.view = this.list;
    this.tabs = el(
      "div",
      { class: "segmented book-tabs", role: "group", "aria-label": translate("book.layout"), hidden: true },
      this.tab("plan", "map", translate("book.plan")),
      this.tab("grid", "list", ""),
    );
    this.count = el("span", { class: "book-count", role: "status" });
    const { search, button: fold, node: panel } = this.filters;
    this.tools = el("div", { class: "book-tools", hidden: true }, this.count, search, fold, this.tabs, panel);
    this.nothing = el("div", { hidden: true });
    this.map = el("div", { class: "book-map" }, this.plan.node);
    this.more = button("", () => this.showMore(), "book-more");
    const jump = () => (this.isScrolledTo ? scrollTo(0, 0) : this.tools.scrollIntoView({ block: "start" }));
    this.jump = button("", jump, "book-jump");
    this.desks = el("div", { class: "book-desks" });
    this.node = el("div", { class: "book-stage", hidden: true }, this.map, this.desks);
    this.nodes = [this.time.node, this.tools, this.nothing, this.node];
  }

  /** Handle a tap on a seat. A room that the user does not hold is booked as a meeting. */
  pressSeat(row) {
    const { day, hours, isFrozen } = this.state;
    if (isDesk(day, row) || day.has(row, hours.first, hours.last, "mine")) this.state.pressSeat(row);
    else if (!isFrozen) this.handlers.meet(row);
  }

  /** @param {import("./state.js").Change} change */
  draw({ cause, cells: changed }) {
    const { cells, date, day, offer } = this.state;
    if (!day) return;
    for (const node of [this.time.node, this.node, this.nothing, this.count])
      setOutdated(node, day.date !== date);
    if (cause === "day") this.drawDay();
    else {
      this.redraw(changed, cause === "event");
      const isUnlisted =
        cells && !this.view.shown.includes(cells.row) && this.listedRows().includes(cells.row);
      const hasNewList = cause === "hours" || cause === "filter" || (this.node.hidden && cause !== "read");
      if (hasNewList || isUnlisted) this.filter();
      else this.update();
    }
    this.showSending(offer.mode === "pending" ? cells : null);
  }

  drawDay() {
    const { day, hours } = this.state;
    const hasChoice = hours && day.rows.some(({ seat }) => !seat.capacity);
    this.time.node.hidden = !hasChoice;
    this.tools.hidden = !hasChoice;
    this.sending = null;
    this.render();
    this.filters.draw(day.space, day.rows.length);
  }

  setBusy(isBusy) {
    this.node.ariaBusy = isBusy ? "true" : null;
  }

  /** Start adapting the layout to window size changes, and return a function that stops doing so. */
  start() {
    const header = find(document, ".top");
    const size = new ResizeObserver(() => {
      const top = header.offsetHeight;
      this.grid?.fit();
      this.node.style.setProperty("--book-top", top === TOP ? "" : `${top}px`);
    });
    for (const each of [this.desks, header]) size.observe(each);
    const onScroll = (entries) => {
      this.isScrolledTo = entries.at(-1).isIntersecting;
      this.drawJump();
    };
    const sight = new IntersectionObserver(onScroll, { rootMargin: "0px 0px -62%" });
    sight.observe(this.node);
    const render = () => this.state.day && this.render();
    PHONE.addEventListener("change", render);
    return () => {
      size.disconnect();
      sight.disconnect();
      PHONE.removeEventListener("change", render);
    };
  }

  /** Build the first day's elements in several short tasks, so that `render` has little left to do. */
  prepare(day) {
    return inSteps(
      () => day.space.seats.some(isPlaced) && measure(""),
      () => this.layOutPlan(day),
      () => {
        this.list.render(day);
        const showsList = PHONE.matches ? !this.plan.width : this.plan.width;
        if (showsList) for (const row of [...day.rows.keys()].slice(0, LIST_PAGE)) this.list.build(row);
      },
      () => translate("book.free-of", { count: 0 }),
    );
  }

  /**
   * After the first `render`, reveal the controls, the plan, the desks and the bar in separate tasks. Laying them out
   * together would block a phone for 100 ms. Each part appears below or beside the previous one, so nothing shifts.
   */
  async unfold(barNode) {
    const parts = [this.node, this.desks, barNode];
    for (const part of parts) part.classList.add("book-waits");
    for (const part of [null, ...parts]) {
      await nextTask();
      part?.classList.remove("book-waits");
      this.node.getBoundingClientRect();
      this.openPlan();
    }
    this.isUnfolded = true;
  }

  /** Open a new plan on the user's area: the desk of that day, the usual desk, or else a free desk. */
  openPlan() {
    const { cells, day, deskRows, habits } = this.state;
    if (!this.plan.isFresh || this.map.hidden) return;
    const own = day.rows.findIndex(({ seat, states }) => !seat.capacity && states.includes("mine"));
    this.plan.openOn([cells?.row, own, day.rowOf.get(habits.usualSeatId), ...deskRows], PHONE.matches);
  }

  layOutPlan(day) {
    if (this.planned !== day) this.plan.render(day);
    this.planned = day;
  }

  /** Render the day as a floor plan, a timeline or a list, depending on the space, the device and the user's preference. */
  render() {
    const { day, hours } = this.state;
    this.layOutPlan(day);
    const hasPlan = Boolean(hours) && this.plan.width > 0;
    const layout = hasPlan && localStorage.getItem(LAYOUT) !== "grid" ? "plan" : "grid";
    const wantsGrid = layout === "grid" && !PHONE.matches && Boolean(hours);
    if (wantsGrid) this.grid ??= new Grid(this.state, this.handlers.confirm);
    this.map.hidden = layout !== "plan";
    this.view = (wantsGrid && this.grid) || this.list;
    this.view.render(day);
    if (this.desks.firstChild !== this.view.node)
      fill(this.desks, this.view.node, this.more, this.view === this.grid ? this.grid.legend : "");
    this.node.parentElement?.classList.toggle("with-plan", layout === "plan");
    Object.assign(this.node.dataset, { layout, day: `${day.space.id} ${day.date}` });
    this.drawTabs(hasPlan, layout);
    this.drawJump();
    this.pages = 1;
    this.filter();
    if (!this.isUnfolded) return;
    this.openPlan();
    this.grid?.fit(); // Another day may need a wider grid in a container of the same size.
  }

  tab(layout, drawing, text) {
    const click = () => {
      localStorage.setItem(LAYOUT, layout);
      this.render();
    };
    return button([icon(drawing), el("span", { text })], click, "", { data: { layout } });
  }

  drawTabs(hasPlan, layout) {
    this.tabs.hidden = !hasPlan;
    setText(
      find(this.tabs, "[data-layout=grid] span"),
      translate(PHONE.matches ? "book.list" : "book.timeline"),
    );
    for (const tab of findAll(this.tabs, "button"))
      tab.setAttribute("aria-pressed", String(tab.dataset.layout === layout));
  }

  /** Show the desks that match the filters. The list is sorted only here, so live updates never reorder desks. */
  filter() {
    const { cells, deskRows, hours } = this.state;
    this.node.hidden = !hours || !deskRows.length;
    this.nothing.hidden = !this.node.hidden;
    if (this.node.hidden) fill(this.nothing, this.whyNothing());
    if (!hours) return;
    const listed = this.listedRows();
    const rows =
      this.view === this.list
        ? this.list.best(listed, hours, this.pages * LIST_PAGE)
        : listed.slice(0, this.pages * GRID_PAGE);
    if (cells && listed.includes(cells.row) && !rows.includes(cells.row)) rows.unshift(cells.row);
    this.view.show(rows, hours);
    this.more.hidden = rows.length >= listed.length;
    setText(this.more, translate("book.more-seats", { count: listed.length - rows.length }));
    this.update();
  }

  /** Return the rows of the list or the timeline. Below a phone's plan, they are the desks that it lacks, or a search's results. */
  listedRows() {
    const { day, deskRows } = this.state;
    const repeatsPlan = PHONE.matches && !this.map.hidden && !this.filters.search.value;
    return repeatsPlan ? deskRows.filter((row) => !isPlaced(day.rows[row].seat)) : deskRows;
  }

  /** Label the action bar's button that leads a phone down to the desks, or back up to the time control. */
  drawJump() {
    if (this.isScrolledTo) fill(this.jump, icon("clock"), translate("book.time"));
    else if (this.map.hidden) fill(this.jump, icon("list"), translate("book.seats"));
    else fill(this.jump, icon("map"), translate("book.plan"));
  }

  whyNothing() {
    const { day, offer } = this.state;
    if (offer.mode !== "none" || offer.reason === "loading") return null;
    if (offer.reason === "no-desks") {
      const rooms = day.rows.length > 0 && linkButton(translate("rooms.nav"), hash("rooms"), "main");
      return empty(translate("book.no-desks"), rooms);
    }
    if (offer.reason === "no-match") {
      const showAll = () => this.filters.showAll(day.space, day.rows.length);
      return empty(translate("book.no-seats"), button(translate("book.clear"), showAll));
    }
    const nextDate = firstOpen(day.space, daysAfter(day.date, 1));
    const next = button(translate("book.next-open"), () => this.state.visit(nextDate));
    return empty(
      offer.reason === "closed" ? closedText(day.space, day.date) : translate("book.day-over"),
      next,
    );
  }

  showMore() {
    const shown = this.list.node.childElementCount;
    this.pages += 1;
    this.filter();
    if (this.view === this.list)
      find(this.list.node, `:scope > :nth-child(${shown + 1})`)?.focus({ preventScroll: true });
  }

  /** Update the time control, the selection highlight, the count of free desks and the floor plan. */
  update() {
    const { cells, day, deskRows: desks, hours, matchingRows } = this.state;
    if (!hours) return;
    const freeDesks = (first, last) => desks.filter((row) => day.isVacant(row, first, last));
    this.time.draw({
      day,
      hours,
      ...day.limits(),
      countFree: (first, last) => freeDesks(first, last).length,
    });
    this.view.select(cells, hours);
    const free = freeDesks(hours.first, hours.last);
    const count = translate("book.free-of", { free: free.length, count: desks.length });
    setText(this.count, desks.length ? count + passNote(day, free) : "");
    if (this.map.hidden) return;
    const matching = new Set(matchingRows);
    this.plan.draw(hours, cells?.row ?? null, (row) => matching.has(row));
  }

  /** Redraw the given cells, each a [row, column] pair, and highlight them if `lit` is true. */
  redraw(cells, lit = false) {
    if (!cells.length) return;
    const { day } = this.state;
    // A cell with a request in flight keeps its pending style until it is no longer free.
    const isSending = ([row, column]) =>
      this.sending && covers(this.sending, row, column) && day.isVacant(row, column, column);
    this.view.redraw(
      cells.filter((cell) => !isSending(cell)),
      lit,
    );
  }

  /** Mark cells as having a booking request in flight. Pass null to clear the mark once the response has arrived. */
  showSending(cells) {
    if (Boolean(cells) === Boolean(this.sending)) return;
    const marked = cells ?? this.sending;
    this.sending = cells;
    if (this.view === this.grid && marked) this.grid.paint(marked, cells && "booking");
  }

  /** Scroll the selected cells into view in the list or timeline. The floor plan does its own scrolling. */
  reveal(cells) {
    this.filter();
    if (this.map.hidden) this.view.reveal(cells);
  }

  focus() {
    this.view.focus();
  }
}
