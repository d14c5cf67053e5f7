// The pieces of which the action bar's views are built.

import { translateForOwner } from "../../lib/acting.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { seatName } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";
import { iconButton } from "../../lib/ui.js";
import { elsewhereText, otherHoursText, ownDeskText, reasonOf, unavailableText } from "./sentences.js";

/**
 * @typedef {object} Context what a view reads and calls
 * @property {import("./state.js").BookState} state
 * @property {import("./actions.js").BookingActions} actions
 * @property {import("./feed.js").DayFeed} feed
 * @property {import("./member.js").Member | null} member
 * @property {import("./stage.js").Stage} stage
 * @property {() => void} close
 */

/**
 * Builds the bar's content, the text for screen readers, and the controls under "More options".
 * @template Offer
 * @typedef {(offer: Offer, context: Context) => { nodes: any[], spoken: string, folded?: Node[] }} View
 */

/** @type {(text: string, kind?: string) => HTMLElement} */
export const noteLine = (text, kind = "") => el("p", { class: `book-note ${kind}` }, withTimes(text));

/** @param {Context} context */
export const closeButton = ({ close }) => iconButton("close", translate("ui.close"), close);

/** @type {(text: string, ...details: string[]) => HTMLElement} */
export function title(text, ...details) {
  const [, what, zone = ""] = /^(.*?)( \([^()]*\))?$/.exec(text) ?? [text, text];
  const parts = what.split(" · ");
  const hours = parts.pop(); // The last part wraps as a whole, so that a range of hours stays on one line.
  return el(
    "div",
    { class: "book-what", data: { subject: [text, ...details].join() } },
    el(
      "h2",
      { tabindex: "-1" },
      parts.map((part) => `${part} · `),
      el("b", { text: hours }),
      el("span", { text: zone }),
    ),
    details.filter(Boolean).map((detail) => el("p", { class: "quiet" }, withTimes(detail))),
  );
}

/**
 * Put an offer's notes into words.
 * @type {(notes: import("./offer.js").Note[], context: Context) => string[]}
 */
export const noteTexts = (notes, context) => notes.map((note) => noteText(note, context)).filter(Boolean);

/** @type {(note: import("./offer.js").Note, context: Context) => string} */
function noteText(note, { member, state }) {
  const { choice, day, hours, space } = state;
  switch (note.kind) {
    case "day-over":
      return translate("book.other-day", { day: dayName(note.date, "weekday") });
    case "other-hours":
      return otherHoursText(choice, day, hours);
    case "usual-hours":
      return member?.week.otherHoursText(state.time);
    case "seated":
      return translate("book.seated");
    case "one-desk":
      return translateForOwner("book.one-desk");
    case "refusal":
      return reasonOf(note.refusal);
    case "elsewhere":
      return elsewhereText(note.booking, member?.actingName);
    case "own-desk":
      return ownDeskText(day, note.own, note.isSecond, member?.actingName);
    case "other-desk": {
      const reason = note.isLost
        ? translate("book.taken", { seat: seatName(space.id, note.wantedId) })
        : unavailableText(day, note.wantedId, hours);
      if (!note.offeredId) return reason;
      return translate("book.other-desk", { reason, seat: seatName(space.id, note.offeredId) });
    }
  }
}
