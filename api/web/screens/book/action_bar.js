// The bar at the lower edge: what is chosen and the one button for it; what became of it; a helpful way on
// when somebody was faster.

import { byId, clear, el, find, icon } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { isApproved, mayCancel, spaceOf } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";
import { toCalendar } from "../../lib/to_calendar.js";
import { busy, refusalText } from "../../lib/ui.js";
import { reasonOf, whenOf } from "./labels.js";

// How often: once or some weeks, some working days, some months (requests.js makes the rules of them).
const REPEATS = ["1", "2", "3", "4", "6", "8", "12", "d5", "d10", "d20", "m3", "m6", "m12"];

const repeatText = (repeat) => {
  const kind = { d: "workdays", m: "months" }[repeat[0]] || "weeks";
  return repeat === "1" ? say("book.once") : say(`book.${kind}`, { count: Number(repeat.replace(/\D/, "")) });
};

export class ActionBar {
  constructor(screen) {
    this.screen = screen;
    this.dismiss = () => screen.selection.dismiss();
    this.what = (place, short = false) => screen.what(place, short);
    this.when = (place, dayOnly = false) => whenOf(screen.space, place, dayOnly);
    /** @type {string | null} */
    this.mode = null;
    this.node = el("section", { class: "book-bar card", "aria-label": say("book.bar"), hidden: true });
    this.node.addEventListener("keydown", ({ key }) => {
      if (key === "Escape") this.dismiss();
    });
    this.said = el("p", { class: "unseen", role: "status" });
  }

  /** Keep toasts above the bar; returns the function that stops it. */
  start() {
    const { style } = byId("toasts");
    const size = new ResizeObserver(() => style.setProperty("--book-bar", `${this.node.offsetHeight}px`));
    size.observe(this.node);
    return () => {
      size.disconnect();
      style.removeProperty("--book-bar");
    };
  }

  show(name, ...children) {
    const focused = this.node.contains(document.activeElement);
    this.mode = name;
    this.node.hidden = false;
    this.node.dataset.mode = name;
    clear(this.node).append(...children.flat().filter(Boolean));
    if (focused) this.read();
  }

  /** Whoever was in the bar is at what it says now. */
  read() {
    find(this.node, "h2").focus({ preventScroll: true });
  }

  hide() {
    const focused = this.node.contains(document.activeElement);
    this.mode = null;
    this.node.hidden = true;
    clear(this.node);
    if (focused) this.screen.stage.focus();
  }

  /** Let a screen reader say it. */
  tell(text) {
    this.said.textContent = text;
  }

  button(key, action, kind = "quiet", more = {}) {
    return el("button", {
      type: "button",
      class: kind,
      text: say(`book.${key}`),
      on: { click: action },
      ...more,
    });
  }

  title(text, ...details) {
    const [, what, zone = ""] = /^(.*?)( \([^()]*\))?$/.exec(text) ?? [text, text];
    return el(
      "div",
      { class: "book-what" },
      el("h2", { tabindex: "-1" }, what, el("span", { text: zone })),
      details.filter(Boolean).map((detail) => el("p", { class: "quiet", text: detail })),
    );
  }

  shut(key) {
    return el(
      "button",
      {
        type: "button",
        class: "quiet only",
        "aria-label": say(`book.${key}`),
        title: say(`book.${key}`),
        on: { click: this.dismiss },
      },
      icon("close"),
    );
  }

  /** Where one sees when a seat is free. */
  week({ space_id: space, seat_id: seat, starts_at: from }) {
    const href = hash("week", { space, seat, date: dateOf(from) });
    return el("a", { class: "button quiet", href, text: say("book.week") });
  }

  options(places) {
    return el(
      "div",
      { class: "book-options" },
      ...places.map((place) =>
        el("button", {
          type: "button",
          text: this.what(place, true),
          on: { click: () => this.screen.actions.take(place) },
        }),
      ),
    );
  }

  /**
   * A place is selected. `besides`: the user's booking of another desk at that time; `refusal`: why their limits
   * forbid it, which leaves moving that booking, or booking for somebody else.
   */
  choice(place, { repeat, whom, besides, refusal }) {
    const { actions } = this.screen;
    const { moving } = actions;
    const isWeekend = [0, 6].includes(new Date(`${place.starts_at.slice(0, 10)}T00:00Z`).getUTCDay());
    const again =
      !moving &&
      !place.here &&
      el(
        "select",
        { "aria-label": say("book.repeat") },
        ...REPEATS.filter((each) => !(isWeekend && each[0] === "d")).map((each) =>
          el("option", { value: each, selected: each === repeat, text: repeatText(each) }),
        ),
      );
    const forWhom = moving || place.here ? null : this.forWhom(whom);
    const go = this.button(
      moving ? "move-here" : place.here ? "sit-now" : "confirm",
      () => busy(null, () => actions.confirm(again ? again.value : "1", forWhom?.value)),
      "main",
    );
    const reason = refusal && el("p", { class: "book-note warn", text: reasonOf(refusal) });
    const look = () => {
      const isForOther = Boolean(forWhom?.value);
      go.disabled = Boolean(refusal) && !isForOther;
      if (reason) reason.hidden = isForOther;
      if (again) again.disabled = go.disabled;
    };
    forWhom?.addEventListener("change", look);
    look();
    const hint =
      !refusal && (isApproved(place, user()) ? say("book.approval") : place.here && say("book.sit-now-hint"));
    const has = besides && say("book.besides", { what: this.what(besides, true) });
    this.show(
      "choice",
      this.title(this.what(place), this.when(place)),
      again,
      forWhom,
      user() && this.star(place),
      go,
      this.shut("dismiss"),
      reason,
      hint && el("p", { class: "book-note", text: hint }),
      besides &&
        el(
          "p",
          { class: "book-note" },
          has,
          this.button("move-here", () => busy(null, () => actions.moveHere(besides)), ""),
        ),
    );
    this.tell(
      [say("book.chosen", { what: this.what(place) }), reason?.textContent, hint, has]
        .filter(Boolean)
        .join(". "),
    );
  }

  /** The list of people whom the user may book for; null if there is nobody. */
  forWhom(chosen) {
    const people = this.screen.finder.represents;
    if (!people.length) return null;
    return el(
      "select",
      { "aria-label": say("book.for") },
      el("option", { value: "", text: say("book.for-me") }),
      people.map(({ id, login }) =>
        el("option", { value: id, selected: id === chosen, text: say("book.for-other", { login }) }),
      ),
    );
  }

  /** Whether one likes the seat. */
  star(place) {
    const draw = () => {
      const likes = this.screen.finder.isFavourite(place);
      button.setAttribute("aria-pressed", String(likes));
      button.textContent = likes ? "★" : "☆";
    };
    const button = el("button", {
      type: "button",
      class: "quiet only",
      "aria-label": say("book.favourite"),
      title: say("book.favourite"),
      on: { click: () => busy(null, () => this.screen.finder.toggleFavourite(place)).then(draw) },
    });
    draw();
    return button;
  }

  /** It is on its way. `late`: nobody has answered yet. */
  pending(place, late) {
    const text = say(!navigator.onLine ? "book.offline" : late ? "book.late" : "book.pending");
    this.show(
      "pending",
      this.title(this.what(place), text),
      el("span", { class: "book-spin", "aria-hidden": "true" }),
    );
    this.tell(text);
  }

  /** It is booked, or moved: what, when and where, and what people do next. */
  done(key, booking, isHere, undo) {
    const text = say(key, { what: this.what(booking) });
    const where = `${this.when(booking)} · ${spaceOf(booking.space_id)?.name ?? booking.space_id}`;
    const isRequest = booking.status === "requested";
    const deadline = booking.check_in_by && say("book.check-in-by", { time: clock(booking.check_in_by) });
    const next = isRequest ? say("book.asked-hint") : deadline || (isHere && say("mine.checkInDone"));
    this.show(
      "done",
      el("span", { class: isRequest ? "book-mark waits" : "book-mark" }, icon(isRequest ? "clock" : "check")),
      this.title(text, where),
      toCalendar(booking, this.what(booking)),
      mayCancel(booking, user()) &&
        el("button", { type: "button", class: "quiet", text: say("book.undo"), on: { click: undo } }),
      el("a", { class: "button", href: hash("mine"), text: say("mine.title") }),
      this.button("finish", this.dismiss, "main"),
      next && el("p", { class: deadline ? "book-note warn" : "book-note", text: next }),
    );
    this.tell([text, where, next].filter(Boolean).join(". "));
  }

  /** Nobody could say what became of it. */
  unknown(place, again) {
    this.show(
      "unknown",
      this.title(say("book.unknown"), this.what(place)),
      this.button("again", again, "main"),
    );
    this.tell(say("book.unknown"));
  }

  /**
   * A place is not to be had: what is free near it, and the line for it. `seat` is null when any would have
   * done.
   */
  taken(text, place, alternatives) {
    const { actions, day, filters, space } = this.screen;
    // The waitlist takes no slot that has begun.
    const later = place.here
      ? { ...place, starts_at: day.slots[day.running].ends_at, slots: place.slots - 1 }
      : place;
    const forWhom = this.forWhom("");
    const wait = (seat) =>
      busy(null, () => actions.join({ ...later, seat_id: seat, having: filters.having() }, forWhom?.value));
    const what = filters.describe(space);
    this.show(
      "taken",
      this.title(text, alternatives.length ? say("book.near") : say("book.none-near")),
      alternatives.length && this.options(alternatives),
      el(
        "div",
        { class: "book-options" },
        later.slots !== 0 && [
          forWhom,
          place.seat_id && this.button("wait-seat", () => wait(place.seat_id)),
          this.button(
            "wait-any",
            () => wait(null),
            "quiet",
            what ? { text: say("book.wait-with", { what }) } : {},
          ),
        ],
        place.seat_id && this.week(place),
      ),
      this.shut("close"),
    );
    this.tell(text);
    this.read();
  }

  /** One's own booking. */
  own(booking) {
    const { actions } = this.screen;
    const whose = say(booking.status === "requested" ? "book.own-asked" : "book.own");
    this.show(
      "own",
      this.title(this.what(booking), `${whose} · ${this.when(booking)}`),
      // Extending it and leaving early are in My bookings.
      Date.parse(booking.starts_at) <= Date.now() && booking.status === "confirmed"
        ? el("a", { class: "button main", href: hash("mine"), text: say("book.manage") })
        : [
            this.button("move", () => actions.startMove(booking), ""),
            this.button("cancel", () => busy(null, () => actions.cancel(booking)), "danger"),
          ],
      this.shut("close"),
    );
    this.tell(`${whose}: ${this.what(booking)}`);
    this.read();
  }

  /** A booking is to have another place. */
  moving(booking) {
    this.show(
      "moving",
      this.title(say("book.where-to", { what: this.what(booking) }), say("book.where-to-hint")),
      this.button("stay", this.dismiss),
    );
    this.tell(say("book.where-to", { what: this.what(booking) }));
  }

  /** What became of each date of a series. */
  series(answer, undo) {
    const booked = answer.items.filter(({ booking }) => booking).length;
    const lines = answer.items.map(({ starts_at, booking, alternatives, ...refusal }) =>
      el(
        "li",
        { "data-state": booking ? "mine" : "taken" },
        el("span", {
          text: `${booking ? "✓" : "×"} ${this.when({ starts_at }, true)}: ${booking ? say("book.state.mine") : whyNot(refusal)}`,
        }),
        !booking && alternatives.length > 0 && this.options(alternatives),
      ),
    );
    this.show(
      "series",
      this.title(say("book.series", { booked, count: answer.items.length })),
      el("ul", { class: "book-series" }, ...lines),
      undo && this.button("undo-series", undo),
      this.button("close", this.dismiss, "main"),
    );
    this.tell(say("book.series", { booked, count: answer.items.length }));
    this.read();
  }
}

/** Why one day of a series was not booked. Version 1 of the rules does not say what is left of a quota. */
function whyNot(item) {
  const known = item.code.startsWith("too-much") ? item.next_start : item.limit || item.next_start;
  return known ? refusalText(item.code, item) : say("book.state.taken");
}
