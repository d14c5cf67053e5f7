// The answers for a booking that is about to be made: what the user has entered, and else what is prefilled.

import { Problem } from "../../lib/api.js";
import { MAX_PAGE } from "../../lib/facts.js";
import { api } from "../../lib/requests.js";
import { roomOf } from "../rooms/attendees.js";
import { answersOf, isAllowed, isTickBox, questionsFor } from "./questions.js";
import { markSeenAfterPaint } from "./seen.js";

/** @import { Question } from "./questions.js" */

// The last desk booking is usually among the first few, but series of meetings may be newer.
const PAGE_SIZES = [5, MAX_PAGE, MAX_PAGE];

async function readLastDeskBooking(spaceId, memberId) {
  let cursor = "";
  for (const limit of PAGE_SIZES) {
    const query = { space_id: spaceId, user_id: memberId, role: "owner", limit, cursor };
    const { items, next } = await api.get("/api/v1/bookings", query, { handlesRefusal: true });
    const booking = items.find((item) => !roomOf(item) && !item.guest);
    if (booking || !next) return booking;
    cursor = next;
  }
  return undefined;
}

export class Draft {
  /** @type {Map<string, string>} The user's own answers. An empty one keeps a cleared field from being prefilled. */
  entered = new Map();
  /** @type {Map<string, string>} The answers of the member's last desk booking. */
  earlier = new Map();
  /** @type {any} */
  place = {};
  /** The space and member of `earlier`, or null if nothing is prefilled. @type {[string, string] | null} */
  source = null;
  /** @type {Promise<unknown>} Resolves when `earlier` is up to date. */
  reading = Promise.resolve();
  onPrefill = () => {};

  get questions() {
    return questionsFor(this.place);
  }

  /** Choose the seat, and the member whom it is for. A guest has no `memberId`. */
  choose(place, memberId = "") {
    this.place = place;
    const isPrefilled = memberId && !this.questions.every(isTickBox) && !roomOf(place);
    /** @type {Draft["source"]} */
    const source = isPrefilled ? [place.space_id, memberId] : null;
    if (String(source) === String(this.source)) return;
    this.source = source;
    this.earlier = new Map();
    this.readEarlier();
  }

  /** Read the prefilled answers, if there can be any. If that fails, the user can still enter them. */
  readEarlier() {
    const { source } = this;
    if (!source) return;
    const keep = (booking) => {
      if (this.reading !== reading || this.source !== source) return;
      this.earlier = answersOf(booking);
      this.onPrefill();
      markSeenAfterPaint();
    };
    const reading = readLastDeskBooking(...source).then(keep, (error) => {
      if (!(error instanceof Problem)) throw error;
    });
    this.reading = reading;
  }

  /**
   * Return the answer to a question, or "" if there is none that fits.
   * @param {Question} question
   */
  textOf(question) {
    const prefilled = isTickBox(question) ? "" : this.earlier.get(question.name);
    const text = this.entered.get(question.name) ?? prefilled ?? "";
    return isAllowed(question, text) ? text : "";
  }

  /** @param {Question} question */
  isPrefilled(question) {
    return !this.entered.has(question.name) && this.textOf(question) !== "";
  }

  /** Return a copy whose changes leave this draft as it is. */
  copy() {
    return Object.assign(new Draft(), this, { entered: new Map(this.entered) });
  }
}
