// The action bar's views of a desk on offer, of full hours, and of a request without an answer.

import { translateForOwner } from "../../lib/acting.js";
import { memberParts } from "../../lib/bundles.js";
import { el, fill } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { go } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { dateOf, hoursName } from "../../lib/time.js";
import { busy, button, spinner } from "../../lib/ui.js";
import { costLine, waitlistCostText } from "../passes/cost.js";
import { closeButton, noteLine, noteTexts, title } from "./bar_parts.js";
import { havingText } from "./filters.js";
import { otherSpaces } from "./finder.js";
import { featuresOf, whatOf } from "./labels.js";
import { repeatChoice } from "./repeat.js";
import { summaryOf, whenOf } from "./sentences.js";
import { passNeededText, termsText } from "./terms.js";

/**
 * @import { Context, View } from "./bar_parts.js"
 * @import { DeskOffer, FullOffer, Hours, Place, Assessment } from "./offer.js"
 * @import { OpenRequest } from "./state.js"
 */

/** @type {(key: string, buttons: Node[]) => any} */
const captioned = (key, buttons) =>
  buttons.length > 0 && [el("small", { class: "quiet", text: translate(key) }), buttons];

/** @param {Place} place */
function confirmKey(place) {
  if (passNeededText(place)) return "book.continue";
  return place.here ? "book.sit-now" : "book.confirm";
}

/** @type {View<DeskOffer>} */
export function deskView(offer, context) {
  const { actions, member, stage, state } = context;
  const { cells, isRefused, place } = offer;
  const { day, space } = state;
  const hasOptions = member && !place.here;
  const again = hasOptions ? repeatChoice(space, dateOf(place.starts_at), state.repeat) : null;
  if (again) again.button.disabled = isRefused;
  const submit = () => (again?.isValid() ?? true) && actions.confirm(place);
  const confirm = button(translate(confirmKey(place)), submit, "main", {
    disabled: isRefused || state.isFrozen,
  });

  const onCost = (price) => {
    confirm.disabled = price?.affordable === false || state.isFrozen;
  };
  const cost = isRefused ? null : costLine(space.id, { onCost });
  const { seat_id, starts_at, slots } = place;
  const readCost = () =>
    cost?.update({ seat_id, starts_at, slots, user_id: state.whom }, Boolean(state.repeat));
  again?.panel.addEventListener("change", () => {
    state.setRepeat(again.read());
    readCost();
  });
  readCost();

  const what = whatOf(state, place);
  const terms = isRefused ? "" : termsText(place);
  const notes = [...warnings(offer, place, context), ...(terms ? [noteLine(terms)] : [])];
  const extras = [again?.button, member?.preferences?.star(place)].filter(Boolean);
  const hasTeam = member?.week.hasTeam;
  return {
    nodes: [
      title(what, featuresOf(space, day.rows[cells.row].seat), `${whenOf(space, place)} · ${space.name}`),
      !isRefused && member?.answers.show(place, state.whom),
      again?.panel,
      stage.jump,
      hasTeam && extras,
      hasOptions && member.preferences?.forWhom(state),
      confirm,
      notes,
      offer.move && memberParts.moveOffer(offer.move, context, terms),
      cost?.node,
      neighbour(context),
    ],
    folded: hasTeam ? [] : extras,
    spoken: [translate("book.chosen", { what }), ...notes.map((line) => line.textContent)].join(". "),
  };
}

/**
 * Build the lines of the offer's notes, and of the pass that a visitor needs.
 * @type {(offer: Assessment, place: Place, context: Context) => HTMLElement[]}
 */
const warnings = ({ notes }, place, context) =>
  [...noteTexts(notes, context), passNeededText(place)].filter(Boolean).map((text) => noteLine(text, "warn"));

/**
 * Build the button to sit near the colleague whose desk the user has tapped, or return null.
 * @param {Context} context
 */
function neighbour({ member, state: { choice, day, hours, pickedRow } }) {
  const name = day.personAt(pickedRow, hours.first, hours.last);
  const near = name && member?.company?.nearButton(choice.seatIn(day.space), name);
  return near ? el("div", { class: "book-options" }, near) : null;
}

/** @type {View<OpenRequest>} */
export function pendingView({ place, text }, { state }) {
  return { nodes: [title(whatOf(state, place), text), spinner()], spoken: text };
}

/**
 * Say that no desk is free, and offer other hours, other spaces at the chosen hours, and the waitlist.
 * @type {View<FullOffer>}
 */
export function fullView(offer, context) {
  const { state } = context;
  const { day, time } = state;
  const spoken = translate("book.none");
  const heading = title(spoken, summaryOf(time));
  if (offer.isFolded) return { nodes: [heading], spoken };
  /** @param {Hours} hours */
  const hoursButton = (hours) =>
    button(hoursName(day.slots[hours.first].starts_at, day.slots[hours.last].ends_at), () =>
      state.choose(hours),
    );
  const waits = (offer.waits ?? []).filter((entry) => entry.user_id === (state.whom || user()?.id));
  const waitTexts = waits.map((entry) =>
    translateForOwner("book.waits-for", { what: whatOf(state, entry, true) }),
  );
  const nodes = [
    heading,
    closeButton(context),
    warnings(offer, time, context),
    offer.move && memberParts.moveOffer(offer.move, context),
    el("div", { class: "book-options" }, captioned("book.free-here", offer.otherHours.map(hoursButton))),
    spaceButtons(context),
    waitTexts.map((text) => noteLine(text)),
    !offer.isRefused && waitButtons(context, waits),
  ];
  return { nodes, spoken: [spoken, ...waitTexts].join(" ") };
}

/**
 * Build the row of the other spaces that have a desk at the chosen hours, which fills once they have been read.
 * @param {Context} context
 */
function spaceButtons({ stage, state }) {
  const { choice, time } = state;
  choice.setPlace(time);
  const hours = ` · ${hoursName(time.starts_at, time.ends_at)}`;
  const spaceButton = ({ id, name }) =>
    button([name, el("span", { class: "unseen", text: hours })], () =>
      go("book", { ...choice.parameters, space: id }),
    );
  const row = el("div", { class: "book-options" });
  busy(null, async () => {
    const buttons = (await otherSpaces(state, stage.filters.having())).map(spaceButton);
    fill(row, captioned("book.free-elsewhere", buttons));
  });
  return row;
}

/**
 * Build the buttons that join the waitlist, and their cost. A button that one of the entries `waits` covers is left out.
 * @param {Context} context
 * @param {any[]} waits
 */
function waitButtons({ actions, member, stage, state }, waits) {
  const { choice, day, space, time } = state;
  // Skip the slot in progress, because the waitlist rejects slots that have started.
  const later = time.here
    ? { ...time, starts_at: day.slots[day.running].ends_at, slots: time.slots - 1 }
    : time;
  const covering = waits.filter(
    (entry) => entry.starts_at <= later.starts_at && later.ends_at <= entry.ends_at,
  );
  const isForAnyDesk = (entry) => !entry.seat_id && !entry.attributes.length && !entry.fields.length;
  if (later.slots === 0 || covering.some(isForAnyDesk)) return null;
  /** @param {string | null} seatId */
  const wait = (seatId) => actions.join({ ...later, seat_id: seatId, having: stage.filters.having() });
  const pickedId = choice.seatIn(space);
  const what = havingText(space, stage.filters.having());
  const cost = waitlistCostText({ ...time, seat_id: pickedId });
  return el(
    "div",
    { class: "book-options" },
    member?.answers.show(time, state.whom),
    member?.preferences?.forWhom(state),
    Boolean(pickedId) &&
      !covering.some((entry) => entry.seat_id === pickedId) &&
      button(translate("book.wait-seat"), () => wait(pickedId), "quiet", { data: { writes: pickedId } }),
    button(translate(what ? "book.wait-with" : "book.wait-any", { what }), () => wait(null), "quiet", {
      "data-writes": true,
    }),
    cost && el("small", { text: cost }),
  );
}
