// The booking screen. This module creates the state and its parts, and has them drawn when the state changes.
//
// - state.js, offer.js, choice.js, day.js, best_desk.js: what is chosen, offered and said, without the DOM.
// - feed.js: reads the day, and reports events to the state.
// - day_head.js, time_choice.js, filters.js: pickers for the date, hours and kind of desk.
// - stage.js: the floor plan, the desk list or the timeline.
// - action_bar.js, offer_views.js, bar_parts.js, ticket.js: the offer in words, with its buttons.
// - actions.js, requests.js: booking the offer, through ../outcome/. visitor_press.js: across a log-in.
// - member.js: features for logged-in users, such as results, own bookings, "Who's in" and the week (../week/).
// - member_parts.js: the list of what only members need, which is loaded with the second bundle.
//
// A member's week stands beside the day. A narrow screen shows the week alone, or the day if the address has a date.
//
// Anonymous visitors can browse everything. Their choice survives a login, because the address holds it.

import { Problem } from "../../lib/api.js";
import { loadMemberParts, memberParts } from "../../lib/bundles.js";
import { clusterNow, pause } from "../../lib/clock.js";
import { clear, el, fill, nextTask } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { note, route } from "../../lib/route.js";
import { onDeparture, user } from "../../lib/session.js";
import { currentSpace, spacesToChoose } from "../../lib/spaces.js";
import { busy, empty, problemText } from "../../lib/ui.js";
import { ActionBar } from "./action_bar.js";
import { BookingActions } from "./actions.js";
import { chosenDate } from "./availability.js";
import { deviceSeed } from "./best_desk.js";
import { Choice } from "./choice.js";
import { DayHead } from "./day_head.js";
import { DayFeed } from "./feed.js";
import { Stage } from "./stage.js";
import { BookState, isTap } from "./state.js";
import { unfinishedBooking } from "./visitor_press.js";

const RETRY_MS = 3_000;

/** @type {Choice | null} The choice that is not booked yet. It returns when the user comes back from another screen. */
let openChoice = null;
/** The last member in this tab and that member's picked desk, which the next member must not inherit. */
let lastPick = { userId: "", desk: "" };

onDeparture(() => {
  openChoice = null;
});

/** Resolve with the result of `read`, showing the error and retrying until the cluster responds. */
async function retrying(container, read) {
  for (;;) {
    try {
      return await read();
    } catch (problem) {
      if (!(problem instanceof Problem)) throw problem;
      fill(container, empty(problemText(problem)));
      await pause(RETRY_MS);
      clear(container);
    }
  }
}

/** Return the choice in the address, or else the one that the user has left open. */
function firstChoice(parameters) {
  const isBare = !parameters.date && !parameters.hours && !parameters.desk;
  const choice = (isBare && openChoice) || new Choice(parameters);
  const isInherited = user() && user().id !== lastPick.userId && choice.desk === lastPick.desk;
  if (isInherited && !unfinishedBooking()) choice.desk = "";
  return choice;
}

/** Put the user's choice into the address. A visitor who has chosen nothing gets the usual space at log-in. */
function keepChoice({ choice, isBooked, space }) {
  const isSpaceChosen = choice.date || route().parameters.space;
  note("book", {
    space: isSpaceChosen ? space.id : null,
    ...choice.parameters,
  });
  openChoice = isBooked ? null : choice;
  if (user()) lastPick = { userId: user().id, desk: choice.desk };
}

/**
 * Build the day's parts in `container`. The head appears at once, and the rest together when the day has loaded, to avoid
 * layout shifts. `member` is null for a visitor. Once all is drawn, resolve with the functions that stop the parts.
 */
async function mount(container, state, head, member) {
  const stage = new Stage(state, {
    confirm: () => bar.pressButton(),
    focusButton: () => bar.focusButton(),
    meet: (row) => busy(null, () => actions.meet(row)),
  });
  const feed = new DayFeed(state, stage);
  const actions = new BookingActions(state, feed, member);
  const bar = new ActionBar({ state, actions, feed, member, stage });
  const node = el("div", { class: "book-day" }, head.node, stage.nodes, bar.nodes);
  container.classList.add("book");
  container.append(node);
  head.draw(state.space, state.date);
  keepChoice(state);

  state.onChange((change) => {
    if (isTap(change)) keepChoice(state);
    if (change.cause === "date" || change.cause === "day") head.draw(state.space, state.date);
    node.classList.toggle("ticketed", state.offer.mode === "done");
    bar.draw(change);
    stage.draw(change);
    if (change.cause === "date") busy(null, () => feed.load());
    if (change.cause === "person") busy(null, () => feed.loadWithSpace());
  });
  let unfolding;
  feed.onLoad((isFirst) => {
    if (!isFirst) return;
    if (node.isConnected) actions.goOn();
    unfolding = stage.unfold(bar.node);
  });
  member?.attach({ state, node, head, feed, stage, bar });
  const stops = [() => state.close(), feed.start(), stage.start(), bar.start()];
  await busy(null, () => feed.load());
  await unfolding;
  return stops;
}

async function show(container, parameters) {
  await nextTask();
  if (!(await retrying(container, spacesToChoose)).length) {
    fill(container, el("h1", { text: translate("book.title") }), empty(translate("book.no-spaces")));
    return undefined;
  }
  const choice = firstChoice(parameters);
  if (user()) await retrying(container, loadMemberParts);
  const member = user() && container.isConnected ? await retrying(container, memberParts.Member.load) : null;
  if (!container.isConnected) return member?.stop; // The user has navigated to another screen in the meantime.
  const space = await retrying(container, currentSpace);
  const head = new DayHead((date) => state.visit(date));
  await head.prepare(space);
  if (!container.isConnected) return member?.stop;

  const date = chosenDate(space, choice.date);
  const state = new BookState(
    { space, date, choice, whom: member?.week.whom },
    { now: clusterNow, seed: deviceSeed(), habitsOn: (shown) => member?.habitsOn(shown) ?? {} },
  );
  fill(container, el("h1", { class: "unseen", text: translate("book.title") }));
  member?.offerOtherWeeks(state);
  const hasDate = date === parameters.date || unfinishedBooking();
  if (!hasDate && member?.showWeekAlone(container, state)) return member.stop;
  const stops = await mount(container, state, head, member);
  return () => {
    for (const stop of stops) stop();
    member?.stop();
  };
}

export default { path: "book", title: "book.title", needs: "nobody", books: true, inSpace: true, show };
