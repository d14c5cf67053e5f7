// The area of the booking screen that shows the desks. A space with a floor plan opens on the plan, with the desk list
// beside or below it for keyboard and screen reader users. The other layout is the timeline. A phone shows either the
// plan or the list.
//
// Only visible desks are built, one page at a time, and updates touch only the elements that changed.

import { linkButton } from "../../lib/components.js";
import { el, fill, find, findAll, icon, inSteps, nextTask, setText } from "../../lib/dom.js";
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
import { Grid } from "./grid.js";
import { Plan } from "./plan.js";
import { closedText, reasonOf } from "./sentences.js";

const LAYOUT = "book.layout";
const LIST_PAGE = 40;
const GRID_PAGE = 200;
// The default header height in px, as in grid.css. --book-top is set only for other heights, because setting it
// restyles every cell.
const TOP = 61;
const PHONE = matchMedia("(max-width: 40rem)"); // Must match the phone breakpoint in the stylesheets.

export class Stage {
  /** @type {number[]} The indexes of the rows that match the filters. */
  matching = [];
  /** @type {number[]} The matching rows without the rooms, which only the floor plan shows. */
  deskRows = [];
  pages = 1;
  isUnfolded = false;
  isScrolledTo = false; // The desks have reached the upper part of the window.
  /** @type {any} The cells whose booking request is in flight, or null. */
  sending = null;
  /** @type {any} The day for which the floor plan was last laid out. */
  planned = null;
  /** @type {any} The timeline, or null until it is first shown. */
  grid = null;

  constructor(screen) {
    this.screen = screen;
    this.plan = new Plan((row) => screen.selection.pressSeat(row));
    this.list = new DeskList((row, byKey) => {
      screen.selection.pressSeat(row);
      // Move keyboard focus to the confirm button, which would otherwise be one Tab press per desk away.
      if (byKey && screen.selection.cells) screen.bar.focusButton();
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
    this.notice = el("p", { class: "book-notice", role: "status" });
    this.nothing = el("div", { hidden: true });
    this.map = el("div", { class: "book-map" }, this.plan.node);
    this.more = button("", () => this.showMore(), "book-more");
    const jump = () => (this.isScrolledTo ? scrollTo(0, 0) : screen.tools.scrollIntoView({ block: "start" }));
    this.jump = button("", jump, "book-jump");
    this.desks = el("div", { class: "book-desks" });
    this.node = el("div", { class: "book-stage", hidden: true }, this.map, this.desks);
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
    const render = () => this.screen.day && this.render();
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
  async unfold() {
    const parts = [this.node, this.desks, this.screen.bar.node];
    for (const part of parts) part.classList.add("book-waits");
    for (const part of [null, ...parts]) {
      await nextTask();
      part?.classList.remove("book-waits");
      this.node.getBoundingClientRect();
      this.openPlan();
    }
    this.isUnfolded = true;
  }

  /** Open a new plan on the user's area: her desk of that day, her usual desk, or else a free desk. */
  openPlan() {
    const { day, selection, week } = this.screen;
    if (!this.plan.isFresh || this.map.hidden) return;
    const own = day.rows.findIndex(({ seat, states }) => !seat.capacity && states.includes("mine"));
    this.plan.openOn(
      [selection.cells?.row, own, day.rowOf.get(week?.data?.usual_seat_id), ...this.deskRows],
      PHONE.matches,
    );
  }

  layOutPlan(day) {
    if (this.planned !== day) this.plan.render(day);
    this.planned = day;
  }

  /** Render the day as a floor plan, a timeline or a list, depending on the space, the device and the user's preference. */
  render() {
    const { day, selection } = this.screen;
    this.layOutPlan(day);
    const hasPlan = Boolean(selection.hours) && this.plan.width > 0;
    const layout = hasPlan && localStorage.getItem(LAYOUT) !== "grid" ? "plan" : "grid";
    const wantsGrid = layout === "grid" && !PHONE.matches && Boolean(selection.hours);
    if (wantsGrid) this.grid ??= new Grid(selection);
    this.map.hidden = layout !== "plan";
    this.view = (wantsGrid && this.grid) || this.list;
    this.view.render(day);
    if (this.desks.firstChild !== this.view.node)
      fill(this.desks, this.view.node, this.more, this.view === this.grid ? this.grid.legend : "");
    Object.assign(this.node.dataset, { layout, day: `${day.space.id} ${day.date}` });
    this.drawTabs(hasPlan, layout);
    this.drawJump();
    this.pages = 1;
    this.filter();
    if (this.isUnfolded) this.openPlan();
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
    const { day, filters, selection } = this.screen;
    if (!day) return; // The day is still loading.
    const { hours, cells } = selection;
    const wants = filters.test();
    this.matching = day.rows.flatMap(({ seat }, row) => (wants(seat) ? [row] : []));
    this.deskRows = this.matching.filter((row) => !day.rows[row].seat.capacity);
    this.node.hidden = !hours || !this.deskRows.length;
    this.nothing.hidden = !this.node.hidden;
    if (this.node.hidden) fill(this.nothing, this.whyNothing());
    if (!hours) {
      setText(this.notice, "");
      return;
    }
    const listed = this.listedRows();
    const rows =
      this.view === this.list
        ? this.list.best(listed, hours, this.pages * LIST_PAGE)
        : listed.slice(0, this.pages * GRID_PAGE);
    if (listed.includes(cells?.row) && !rows.includes(cells.row)) rows.unshift(cells.row);
    this.view.show(rows, hours);
    this.more.hidden = rows.length >= listed.length;
    setText(this.more, translate("book.more-seats", { count: listed.length - rows.length }));
    this.update();
  }

  /** Return the rows of the list or the timeline. Below a phone's plan, they are the desks that it lacks, or a search's results. */
  listedRows() {
    const { day, filters } = this.screen;
    const repeatsPlan = PHONE.matches && !this.map.hidden && !filters.search.value;
    return repeatsPlan ? this.deskRows.filter((row) => !isPlaced(day.rows[row].seat)) : this.deskRows;
  }

  /** Label the action bar's button that leads a phone down to the desks, or back up to the time control. */
  drawJump() {
    if (this.isScrolledTo) fill(this.jump, icon("clock"), translate("book.time"));
    else if (this.map.hidden) fill(this.jump, icon("list"), translate("book.seats"));
    else fill(this.jump, icon("map"), translate("book.plan"));
  }

  whyNothing() {
    const { day, filters, selection } = this.screen;
    const showAll = () => {
      filters.search.value = "";
      filters.wanted.clear();
      filters.draw(day.space, day.rows.length);
      selection.filtersChanged();
    };
    if (!day.rows.some(({ seat }) => !seat.capacity)) {
      const rooms = day.rows.length > 0 && linkButton(translate("rooms.nav"), hash("rooms"), "main");
      return empty(translate("book.no-desks"), rooms);
    }
    if (selection.hours) return empty(translate("book.no-seats"), button(translate("book.clear"), showAll));
    const nextDate = firstOpen(day.space, daysAfter(day.date, 1));
    const next = button(translate("book.next-open"), () => this.screen.visit(nextDate));
    return empty(day.slots.length ? translate("book.day-over") : closedText(day.space, day.date), next);
  }

  showMore() {
    const shown = this.list.node.childElementCount;
    this.pages += 1;
    this.filter();
    if (this.view === this.list)
      find(this.list.node, `:scope > :nth-child(${shown + 1})`)?.focus({ preventScroll: true });
  }

  /** Update the time control, the selection highlight, the notice, the count of free desks and the floor plan. */
  update() {
    const { day, selection, time } = this.screen;
    const { hours, cells } = selection;
    if (!hours) return;
    const desks = this.deskRows;
    const freeDesks = (first, last) => desks.filter((row) => day.isVacant(row, first, last));
    time.draw({
      day,
      hours,
      ...(this.screen.week?.whom ? {} : day.limits()),
      countFree: (first, last) => freeDesks(first, last).length,
    });
    this.view.select(cells, hours);
    setText(this.notice, noticeText(this.screen));
    const free = freeDesks(hours.first, hours.last);
    const count = translate("book.free-of", { free: free.length, count: desks.length });
    setText(this.count, desks.length ? count + passNote(day, free) : "");
    if (this.map.hidden) return;
    const matching = new Set(this.matching);
    this.plan.draw(hours, cells?.row ?? null, (row) => matching.has(row));
  }

  /** Redraw the given cells, each a [row, column] pair, and highlight them if `lit` is true. */
  redraw(cells, lit = false) {
    if (!cells.length) return;
    const { day } = this.screen;
    // A cell with a request in flight keeps its pending style until it is no longer free.
    const isSending = ([row, column]) =>
      this.sending && covers(this.sending, row, column) && day.isVacant(row, column, column);
    this.view.redraw(
      cells.filter((cell) => !isSending(cell)),
      lit,
    );
    this.update();
  }

  /** Mark cells as having a booking request in flight. Pass null to clear the mark once the response has arrived. */
  showSending(cells) {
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

/** Return the reason why the selected hours cannot be booked, or "". The action bar speaks for a chosen desk. */
function noticeText(screen) {
  const { bar, day, feed, selection } = screen;
  const { first, last } = selection.hours;
  const refusal = !["done", "choice", "full"].includes(bar.mode) && day.refusal(first, last);
  if (!refusal) return "";
  const [own] = feed.ownDuring(first, last);
  const isSeated = own && refusal.code === "seated-elsewhere";
  return isSeated ? translate("book.besides", { what: screen.what(own, true) }) : reasonOf(refusal);
}
