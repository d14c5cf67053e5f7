// The booking screen's features for logged-in users.

import { actFor, actingFor } from "../../lib/acting.js";
import { el, icon } from "../../lib/dom.js";
import { followOwn, onHiding } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { go, hash } from "../../lib/route.js";
import { nameOf } from "../../lib/session.js";
import { chosenSpaceId, setUsualSpace } from "../../lib/spaces.js";
import { clock } from "../../lib/time.js";
import { busy, toast } from "../../lib/ui.js";
import { AnswerLine } from "../answers/line.js";
import { balanceLine } from "../passes/balance.js";
import { Week } from "../week/index.js";
import { actingLine, checkActing } from "./acting_line.js";
import { Company } from "./company.js";
import { suggestions } from "./finder.js";
import { whatOf } from "./labels.js";
import { Preferences } from "./preferences.js";
import { followTicket } from "./ticket.js";

const WIDE = matchMedia("(min-width: 64rem)"); // Room for the week beside the day. Must match week/style.css.

export class Member {
  /** @type {Company | null} */
  company = null;
  answers = new AnswerLine();

  /** Read the member's week, which also names the usual space, desk and hours. */
  static async load() {
    const reading = Preferences.read();
    if (actingFor()) checkActing((await reading).represents);
    const spaceId = chosenSpaceId() ?? "";
    const week = new Week(spaceId, actingFor());
    const [preferences] = await Promise.all([reading.catch(() => null), week.live.load()]);
    if (!spaceId && week.data) setUsualSpace(week.data.space_id);
    return new Member(week, preferences);
  }

  constructor(week, preferences) {
    this.week = week;
    this.preferences = preferences;
    this.stops = [week.live.stop];
  }

  stop = () => {
    for (const stop of this.stops) stop();
  };

  /** @returns {import("./offer.js").Habits} */
  habitsOn(date) {
    const { data, isWanted } = this.week;
    const held = data?.held_desks?.filter(({ first, last }) => first <= date && date <= (last ?? date));
    const desks = {
      fixedSeatIds: held?.map((desk) => desk.seat_id),
      favourites: actingFor() ? [] : this.preferences?.favourites,
      usualSeatId: data?.usual_seat_id,
    };
    if (!isWanted || !data) return desks;
    const { offer, time } = data.days.find((day) => day.date === date) ?? {};
    return {
      ...desks,
      weekSeatId: offer?.seat_id,
      times: time ? [clock(time.starts_at), clock(time.ends_at)] : [data.starts, data.ends],
    };
  }

  /** Return a label such as "For Ada" if a booking or waitlist entry belongs to a person whom the user represents. */
  forOther({ user_id: id = "" }) {
    return this.preferences?.forOther(id);
  }

  /** The name of the represented person, or "" if the user books for themselves. */
  get actingName() {
    const person = this.preferences?.represents.find(({ id }) => id === actingFor());
    return person ? nameOf(person) : "";
  }

  /** Let a deputy switch to a represented person, and keep the week and this tab on the chosen person. */
  offerOtherWeeks(state) {
    const { preferences, week } = this;
    const forWhom = preferences?.forWhom(state);
    if (!forWhom) return;
    forWhom.ariaLabel = translate("week.whose");
    state.onChange(({ cause }) => {
      if (cause !== "person") return;
      actFor(state.whom);
      forWhom.value = state.whom;
      week.show(state.whom);
    });
    week.choices.append(forWhom);
  }

  /** Build the line that says what is left of the member's passes, for `date` if there is one. While a deputy books for somebody, a line with that person's name takes its place. */
  balance(state, date = "") {
    const line = balanceLine(state.space, date);
    this.stops.push(line.stop);
    if (!this.preferences?.represents.length) return { ...line, nodes: [line.node] };
    const acting = actingLine(this.preferences.represents, () => state.setWhom(""));
    state.onChange(({ cause }) => {
      if (cause !== "person") return;
      acting.draw();
      line.reload();
    });
    return { ...line, nodes: [acting.node, line.node] };
  }

  onWidth(listener) {
    WIDE.addEventListener("change", listener);
    this.stops.push(() => WIDE.removeEventListener("change", listener));
  }

  /** On a narrow screen, show only the week if the member has one. Return whether it is shown. */
  showWeekAlone(container, state) {
    const { week } = this;
    if (WIDE.matches || !week.isWanted) return false;
    container.append(...this.balance(state).nodes, week.node);
    this.onWidth(() => go("book", { space: week.spaceId, date: state.date }));
    return true;
  }

  /** Add the week, the balance and the colleagues to the day, follow a ticket, and announce promotions from the waitlist. */
  attach({ state, node, head, feed, stage, bar }) {
    this.showWeekBeside(state, node, head);
    const balance = this.balance(state, state.date);
    node.prepend(...balance.nodes);
    this.followAnswers(state);
    state.onChange(() => balance.setDate(state.date));
    this.showCompany(state, feed, stage, bar);
    feed.onLoad(() => busy(null, () => followTicket(state, this)));
    const announce = ({ data }) => toast(translate("book.promoted", { what: whatOf(state, data) }));
    this.stops.push(followOwn(["deskraft.waitlist.promoted"], announce));
  }

  /** Begin new answers after a booking, and prefill the week and the day from what the other has booked. */
  followAnswers(state) {
    this.week.onBooked = () => this.answers.refresh();
    state.onChange(({ cause }) => {
      const showsResult = ["done", "series"].includes(state.offer.mode);
      if (cause !== "tap" || !showsResult || !state.isBooked) return;
      this.answers.reset();
      this.week.answers.refresh();
    });
  }

  /** Put the week beside the day. A narrow screen hides it, and gets a link back to it. */
  showWeekBeside(state, dayNode, head) {
    const { week } = this;
    dayNode.before(week.node);
    week.followDay(state);
    this.onWidth(week.live.soon);
    if (!week.isWanted) return;
    head.node.classList.add("with-week");
    const href = hash("book", { space: state.space.id });
    head.days.node.prepend(
      el("a", { class: "button quiet week-back", href, "aria-label": translate("week.title") }, icon("left")),
    );
  }

  showCompany(state, feed, stage, bar) {
    const pickNear = async (login) => {
      const pick = state.untilNextTap((near) => {
        state.pickAmong(near.map((place) => place.seat_id));
        if (state.cells) stage.reveal(state.cells);
        bar.focusButton();
      });
      pick(await bar.holdDuring(suggestions(state, stage.filters.having(), state.space, login)));
    };
    const company = new Company(state, this.week, pickNear);
    this.company = company;
    stage.map.after(company.near);
    stage.node.after(company.node);
    feed.onLoad(() => company.dayLoaded());
    feed.onSeatEvent(() => company.read());
    this.stops.push(onHiding(() => company.people.length && company.read()));
    state.onChange(() => company.hideOtherDay());
  }
}
