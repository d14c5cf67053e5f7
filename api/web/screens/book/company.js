// The colleagues who have a desk on the displayed day and have made their bookings visible to the user: a row of
// buttons to sit near one of them, and the "Who's in" list.

import { Problem } from "../../lib/api.js";
import { rowButton } from "../../lib/components.js";
import { arrange, el, refill, setOutdated, withTimes } from "../../lib/dom.js";
import { readFresh } from "../../lib/edits.js";
import { translate } from "../../lib/i18n.js";
import { api, spacePath } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { labelOf, spread } from "../../lib/spaces.js";
import { hoursName } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { face } from "./faces.js";

const WAIT_MS = 4_000; // A change is fetched within this time in a small space. Events meanwhile cause no more fetches.
const SPREADS = 6; // The list is long in a large space and not urgent, so it waits this many times the usual spread.
const PAGE = 30;
const COLLEAGUES = "/api/v1/me/colleagues";

const keyOf = ({ space, date }) => `${space.id} ${date} ${space.anonymous}`;

export class Company {
  /** @type {any} The list that was last drawn, with the key of its day. */
  last = null;
  timer = 0;
  limit = PAGE;
  /** @type {string[] | null} The logins that the user follows, once they have been fetched. */
  followed = null;
  /** @type {Map<string, HTMLElement>} The rendered rows, keyed by their serialized content. */
  rows = new Map();
  /** @type {any[]} The colleagues' bookings of desks. */
  people = [];

  /** `pickNear(login)` picks a free desk close to a colleague. */
  constructor(state, week, pickNear) {
    this.state = state;
    this.week = week;
    this.pickNear = pickNear;
    this.list = el("ul", { class: "plain" });
    this.more = el("div", {});
    this.near = el("div", {
      class: "book-near",
      role: "group",
      "aria-label": translate("book.sit-near"),
      hidden: true,
    });
    this.node = el(
      "section",
      { class: "book-company", hidden: true },
      el("h2", { text: translate("book.company") }),
      this.list,
      this.more,
    );
  }

  /** Fetch the list for a newly shown day at once. For a reloaded day, keep the list until the next spread read. */
  dayLoaded() {
    const { day } = this.state;
    if (this.last?.key !== keyOf(day)) return this.read(0);
    this.draw(this.last.people);
    return this.read();
  }

  /** Hide the people of the previous day until those of the chosen day have been read. */
  hideOtherDay() {
    const isOtherDay = Boolean(this.last) && this.last.key !== keyOf(this.state);
    for (const node of [this.near, this.node]) setOutdated(node, isOtherDay);
  }

  /** Schedule a background fetch and redraw of the list in `wait` milliseconds, by default at a random time. */
  read(wait = Math.random() * WAIT_MS + SPREADS * spread(this.state.space)) {
    if (this.timer && wait) return;
    clearTimeout(this.timer);
    this.timer = setTimeout(async () => {
      this.timer = 0;
      const { day, isClosed } = this.state;
      if (!day || isClosed) return;
      const people = day.space.anonymous ? [] : await this.readPeople(day.space.id, day.date);
      if (day === this.state.day && !this.state.isClosed) this.draw(people);
    }, wait);
  }

  /** Render the list of people, reusing the DOM rows that have not changed. */
  draw(present) {
    const { state, week } = this;
    const { day } = state;
    const people = present.filter(({ seat_id: id }) => !day.rows[day.rowOf.get(id)]?.seat.capacity);
    this.people = people;
    this.last = { key: keyOf(day), people };
    this.hideOtherDay();
    state.annotate("people", people, nameOf);
    const team = new Set(week.data?.days.flatMap((each) => each.team.map(({ login }) => login)));
    const rank = (person) => Number(person.followed) + Number(team.has(person.login));
    const shown = people.toSorted((one, other) => rank(other) - rank(one)).slice(0, this.limit);
    this.drawNear(week.hasTeam ? shown : []);
    const before = this.rows;
    this.rows = new Map(
      shown.map((person) => {
        const key = JSON.stringify([person, day.space.id]);
        return [key, before.get(key) ?? this.row(person)];
      }),
    );
    arrange(this.list, this.rows.values());
    if (this.node.hidden !== !people.length) this.node.hidden = !people.length;
    const click = () => {
      this.limit = Infinity;
      this.draw(people);
    };
    const count = people.length - shown.length;
    refill(this.more, people, count && button(translate("mine.more", { count }), click));
  }

  /** Render a button for each colleague who is still to come or is in, in the order of the list. */
  drawNear(shown) {
    const coming = [
      ...new Map(shown.filter((each) => this.hoursLeft(each)).map((each) => [each.login, each])).values(),
    ];
    this.near.hidden = !coming.length;
    refill(
      this.near,
      coming,
      el("span", { class: "quiet", "aria-hidden": "true", text: translate("book.sit-near") }),
      coming.map((person) => this.button(person, true)),
    );
  }

  /** Build the button to sit near a colleague. A short button shows only the first name. */
  button(person, isShort = false) {
    const name = nameOf(person);
    return button(
      [
        face(name),
        isShort && el("span", { "aria-hidden": "true", text: name.split(" ")[0] }),
        el("span", { class: isShort && "unseen", text: `${translate("book.sit-near")}: ${name}` }),
      ],
      () => this.sitNear(person),
      "",
      { title: name },
    );
  }

  /** Build the button to sit near the colleague with this desk and name, or return null if there is none. */
  nearButton(seatId, name) {
    const person = this.people.find((each) => each.seat_id === seatId && nameOf(each) === name);
    return person && this.week.hasTeam ? this.button(person) : null;
  }

  row(person) {
    const name = nameOf(person);
    const seat = labelOf(this.state.space.id, person.seat_id);
    return el(
      "li",
      {},
      face(name),
      el(
        "span",
        {},
        el("b", { text: name }),
        el(
          "small",
          { class: "quiet" },
          withTimes(`${seat} · ${hoursName(person.starts_at, person.ends_at)}`),
        ),
      ),
      rowButton(
        translate(person.followed ? "book.unfollow" : "book.follow"),
        name,
        () => this.toggleFollowing(person),
        "quiet",
      ),
    );
  }

  /** Return the slots of a colleague's booking that are not yet past, as {first, last}, or null. */
  hoursLeft(person) {
    const { day } = this.state;
    const [first, last] = day.columns(person) ?? [0, -1];
    return last >= day.ahead ? { first: Math.max(first, day.ahead), last } : null;
  }

  async sitNear(person) {
    const hours = this.hoursLeft(person);
    if (!hours) return;
    const { state } = this;
    // The user keeps the chosen hours if the colleague is there during any of them.
    if (hours.last < state.hours.first || hours.first > state.hours.last) state.choose(hours);
    await this.pickNear(person.login);
  }

  /** Follow or unfollow a colleague. Followers are notified when the colleague books. */
  async toggleFollowing(person) {
    const rest = (await readFollowed(readFresh)).filter((each) => each !== person.login);
    await api.put(COLLEAGUES, { logins: person.followed ? rest : [...rest, person.login] });
    this.followed = null;
    toast(translate(person.followed ? "book.unfollowed" : "book.followed", { who: nameOf(person) }));
    await this.week.live.load(); // The week says whether the user has a team.
    this.read(0);
  }

  /**
   * Fetch the colleagues present on a date, as [{login, seat_id, starts_at, ends_at, followed}]. Return an empty list on
   * an API error.
   */
  async readPeople(spaceId, date) {
    try {
      const { items } = await api.get(spacePath(spaceId, "people"), { date });
      if (items.length) this.followed ??= await readFollowed();
      return items.map((each) => ({ ...each, followed: this.followed?.includes(each.login) }));
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      return [];
    }
  }
}

const readFollowed = async (read = api.get) => (await read(COLLEAGUES)).colleagues.map((each) => each.login);
