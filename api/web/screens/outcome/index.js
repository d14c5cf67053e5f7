// Sends every request that books, moves or restores, and makes sure that the user learns its outcome.
//
// A request belongs to the page, not to the screen that sent it. It is stored with its Idempotency-Key until it is
// settled, so it outlasts its screen and a reload. Its sender shows the outcome if it is still open; else notices.js does.
//
// Invariants:
// - A request is sent only for its own user, and only for two minutes. After that, the page only reads how it ended.
// - A repeated request gets the cluster's stored answer, which may be out of date. So a late answer is checked by a read.

import { lastIndex, newKey, onConnection, Problem } from "../../lib/api.js";
import { onClock } from "../../lib/clock.js";
import { byId } from "../../lib/dom.js";
import { readAgain } from "../../lib/event_stream.js";
import { api } from "../../lib/requests.js";
import { Dismissed, hasLapsed, onReturn, onUser, UNANSWERED, user } from "../../lib/session.js";
import { busy } from "../../lib/ui.js";
import { activePlace } from "../../lib/unconfirmed.js";
import { reportPaused } from "../mine/waits.js";
import { clearFailures, showOutcome, showPending, waitText } from "./notices.js";
import { withOwnBooking } from "./own_seat.js";
import { readOutcome } from "./standing.js";

const SENDING_MS = 120_000;
const PROMPT_MS = 2_000; // An answer that takes longer is late.
const FIRST_PAUSE_MS = 500;
const MAX_PAUSE_MS = 5_000;

/**
 * @typedef {object} Request
 * @property {string} key its Idempotency-Key
 * @property {string} path
 * @property {any} body
 * @property {any} place the seat and time that it asks for; of a series, the first date
 * @property {string} userId
 * @property {number} sendUntil by the device's clock, which a reload does not change
 * @property {number} index the last log index that the page had seen when the user confirmed
 * @property {string} [etag]
 * @property {string} [who] the name of the person for whom staff book
 * @property {any} [bar] what Book needs to show the request again
 *
 * @typedef {object} Outcome it has none of these if a read cannot tell
 * @property {any} [answer] the response, which is still true
 * @property {any} [problem] the refusal
 * @property {any[]} [bookings] the request's bookings as they stand now; empty if it had no effect
 *
 * @typedef {object} Sender
 * @property {Element} node the screen or dialog
 * @property {(answer: any) => void} resolve
 * @property {(problem: unknown) => void} reject
 * @property {View} [view]
 *
 * @typedef {object} View a part of a screen that shows a request by itself
 * @property {(text: string) => unknown} onWait
 * @property {() => boolean} showsResult whether the outcome still belongs there
 */

/** @type {Map<string, Delivery>} By idempotency key. */
const deliveries = new Map();

/** @returns {Request[]} */
const stored = () => JSON.parse(sessionStorage.getItem(UNANSWERED) ?? "[]");
const store = (requests) => sessionStorage.setItem(UNANSWERED, JSON.stringify(requests));

/** Return the current user's requests that are not settled. */
export const unanswered = () => stored().filter(({ userId }) => userId === user()?.id);

class Delivery {
  /** @type {Sender | null} */
  sender = null;
  wake = () => {};

  /** @param {Request} request */
  constructor(request, isResumed) {
    this.request = request;
    this.isInDoubt = isResumed; // An attempt may have reached the cluster.
    this.lateAt = isResumed ? 0 : performance.now() + PROMPT_MS;
  }

  get isLate() {
    return performance.now() > this.lateAt;
  }

  get isOverdue() {
    return Date.now() > this.request.sendUntil;
  }

  /** Whether the request's user is still logged in, and has not logged out in between. */
  get isCurrent() {
    return !hasLapsed() && unanswered().some(({ key }) => key === this.request.key);
  }

  get openSender() {
    return this.sender?.node.isConnected ? this.sender : null;
  }

  async run() {
    const { key } = this.request;
    try {
      const outcome = await this.settle();
      const isOwn = user()?.id === this.request.userId;
      store(stored().filter((request) => request.key !== key));
      if (isOwn) this.report(outcome);
      if (isOwn && outcome.answer) busy(null, () => reportPaused(outcome.answer));
    } finally {
      this.sender?.reject(new Dismissed());
      deliveries.delete(key);
      drawPending();
    }
  }

  /** @returns {Promise<Outcome>} */
  async settle() {
    let answer;
    try {
      answer = await this.retrying(() => this.send());
    } catch (problem) {
      if (problem instanceof Problem) return { problem: await withOwnBooking(problem, this.request.place) };
      throw problem;
    }
    if (answer && !this.isLate && this.openSender) return { answer };
    return this.retrying(() => readOutcome(this.request, answer)).catch((problem) => {
      if (problem instanceof Problem) return { answer };
      throw problem;
    });
  }

  /** Resolve with the response, or with null if it is too late to send. */
  async send() {
    if (this.isOverdue) return null;
    const { path, body, key, etag, sendUntil } = this.request;
    try {
      return await api.post(path, body, { key, etag, sendUntil, unknown: this.isInDoubt });
    } catch (problem) {
      this.isInDoubt ||= problem.code === "outcome-unknown";
      throw problem;
    }
  }

  /** Repeat `work` until the cluster responds. Throws Dismissed once the session has ended, and keeps the request. */
  async retrying(work) {
    for (let wait = FIRST_PAUSE_MS; ; wait = Math.min(2 * wait, MAX_PAUSE_MS)) {
      try {
        return await work();
      } catch (problem) {
        const endsSession = problem.status === 401 && this.isInDoubt;
        if (problem.status !== 503 && !endsSession) throw problem;
      }
      if (this.isCurrent)
        await new Promise((done) => {
          this.wake = () => done(null);
          setTimeout(done, wait);
        });
      if (!this.isCurrent) throw new Dismissed();
    }
  }

  /** @param {Outcome} outcome */
  report(outcome) {
    const sender = this.openSender?.view?.showsResult() === false ? null : this.openSender;
    if (sender && outcome.answer) sender.resolve(outcome.answer);
    else if (sender && outcome.problem) sender.reject(outcome.problem);
    else {
      // The dialog must not offer to send again what has been done.
      if (outcome.bookings?.length && sender?.node instanceof HTMLDialogElement) sender.node.close();
      showOutcome(this.request, outcome);
      readAgain();
    }
  }
}

/** @param {Request} request */
function deliveryOf(request, isResumed = true) {
  const running = deliveries.get(request.key);
  if (running) return running;
  const delivery = new Delivery(request, isResumed);
  deliveries.set(request.key, delivery);
  busy(null, () => delivery.run());
  return delivery;
}

/**
 * POST a request for `place`, which has a space, a seat, a start and an end. The result is that of `awaitOutcome`. A
 * request that equals an unanswered one joins it.
 * @param {string} path
 * @param {any} body
 * @param {any} place
 * @param {Pick<Request, "etag" | "who" | "bar"> & Pick<Sender, "view">} options
 */
export function sendBooking(path, body, place, { view, ...details } = {}) {
  clearFailures();
  const text = JSON.stringify(body);
  const same = unanswered().find((other) => other.path === path && JSON.stringify(other.body) === text);
  if (same) return awaitOutcome(same, view);
  const origin = { userId: user()?.id, sendUntil: Date.now() + SENDING_MS, index: lastIndex() };
  const request = { key: newKey(), path, body, place, ...origin, ...details };
  store([...stored(), request]);
  deliveryOf(request, false);
  return awaitOutcome(request, view);
}

/**
 * Make the open dialog or screen the sender of a request. Resolves with the response, or throws the refusal. Throws
 * Dismissed if the page reports the outcome instead.
 * @type {(request: Request, view?: View) => Promise<any>}
 */
export function awaitOutcome(request, view) {
  const delivery = deliveryOf(request);
  const node = activePlace();
  delivery.sender?.reject(new Dismissed());
  return new Promise((resolve, reject) => {
    delivery.sender = { node, resolve, reject, view };
    drawPending();
  });
}

/** Go on with the requests that a reload or the end of a session has interrupted. */
export function resumeUnanswered() {
  for (const request of unanswered()) deliveryOf(request);
  drawPending();
}

/** Show each unanswered request, unless its sender does. A busy button is enough until the answer is late. */
function drawPending() {
  const waits = [];
  for (const request of unanswered()) {
    const delivery = deliveries.get(request.key);
    const sender = delivery?.openSender;
    const text = waitText(request, delivery ?? {});
    if (sender?.view) sender.view.onWait(text);
    else if (!sender || delivery?.isLate) waits.push({ request, text });
  }
  showPending(waits);
}

new MutationObserver(drawPending).observe(byId("main"), { childList: true });
onClock("tick", drawPending);
onReturn(resumeUnanswered);
onUser(clearFailures);
onConnection((connection) => {
  if (connection === "live") for (const delivery of deliveries.values()) delivery.wake();
});
