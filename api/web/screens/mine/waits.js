// How a person's bookings and waitlist entries affect each other: a seat booked after joining pauses an
// entry, and freeing that seat resumes it.

import { clusterNow } from "../../lib/clock.js";
import { ask, confirmDialog } from "../../lib/dialog.js";
import { el, withTimes } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api, waitlistPath } from "../../lib/requests.js";
import { Dismissed, user } from "../../lib/session.js";
import { isLive, rereadSpaces, spaceOf } from "../../lib/spaces.js";
import { dateOf, overlaps } from "../../lib/time.js";
import { problemText, toast } from "../../lib/ui.js";
import { AnswerLine } from "../answers/line.js";
import { readSlots } from "../book/availability.js";
import { Day } from "../book/day.js";
import { wish } from "../book/requests.js";
import { roomOf } from "../rooms/attendees.js";
import { placeName, slotsOf } from "./labels.js";

/** Return the `user_id` by which a request names the owner of a booking or entry. The user needs none. */
const whomOf = ({ user_id: id }) => (id === user()?.id ? "" : id);

/** Resolve with the entries of a booking's owner, or with none for a guest. */
async function readEntries(booking) {
  if (!booking?.user_id) return [];
  // A node without a quorum may not know of an entry.
  return (await api.get("/api/v1/waitlist", { user_id: whomOf(booking) }, { refusesStale: true })).items;
}

const pauses = (booking, entry) =>
  entry.paused &&
  Boolean(roomOf(booking)) === Boolean(roomOf(entry)) &&
  [booking, booking.approved_place].some((place) => place && overlaps(place, entry));

const pausedBy = (bookings, entries) =>
  entries.filter((entry) => bookings.some((booking) => pauses(booking, entry)));

const covers = (outer, inner) =>
  Date.parse(outer.starts_at) <= Date.parse(inner.starts_at) &&
  Date.parse(inner.ends_at) <= Date.parse(outer.ends_at);

const namesOf = (entries) => entries.map((entry) => placeName(entry)).join("; ");
const endedText = (entries) => translate("mine.waitEnded", { what: namesOf(entries) });
const leave = (entry) => api.post(waitlistPath(entry.id, "leave"), {});

/**
 * Cancel, move or end the `bookings` of one person by `send`, and resolve with its result. If that would resume
 * a wait, which may book and charge another seat at once, the user first chooses whether to leave the wait.
 * Throws Dismissed if the user goes back. Nothing is sent if the waitlist cannot be read.
 *
 * `send` is told whether a wait is kept. It must then offer no Undo, which would leave two paid seats.
 * @template Result
 * @param {any[]} bookings
 * @param {(isWaitKept: boolean) => Promise<Result>} send
 * @param {{ verb?: "cancel" | "move" | "free", keeps?: any[] }} options `verb` names the action on the
 * buttons. `keeps` are the times that the person has afterwards.
 * @returns {Promise<Result>}
 */
export async function giveUpSeats(bookings, send, { verb = "cancel", keeps = [] } = {}) {
  const userId = user()?.id;
  const freed = bookings.filter((booking) => !keeps.some((time) => covers(time, booking)));
  const all = await readEntries(freed[0]);
  if (user()?.id !== userId) throw new Dismissed();
  const resuming = pausedBy(freed, all).filter((entry) => !keeps.some((time) => overlaps(time, entry)));
  if (!resuming.length) return send(false);
  const text = translate("mine.waitResumes", { what: namesOf(resuming) });
  const answer = await ask(translate("mine.leaveToo"), el("p", {}, withTimes(text)), [
    ["wait", translate(`mine.andWait.${verb}`)],
    ["leave", translate(`mine.andLeave.${verb}`), "danger"],
  ]);
  if (!answer) throw new Dismissed();
  if (answer === "wait") return send(true);
  const ended = [];
  try {
    for (const entry of resuming) {
      await leave(entry).catch((problem) => {
        if (problem.code !== "waiting-not-found") throw problem;
      });
      ended.push(entry);
    }
    return await send(false);
  } catch (problem) {
    if (ended.length) toast(endedText(ended), { kind: "warn" });
    throw problem;
  }
}

/** Name the waits that a booking or a series pauses. `answer` is the response that has booked or moved it. */
export async function reportPaused(answer) {
  const userId = user()?.id;
  const bookings = (answer.items?.flatMap((item) => item.booking ?? []) ?? [answer]).filter(isLive);
  const paused = pausedBy(bookings, await readEntries(bookings[0]).catch(() => []));
  const isOpen = await Promise.all(paused.map((entry) => mayWaitAnyway(entry, bookings)));
  if (user()?.id !== userId) return;
  const say = (entries, actions = []) => {
    const text = translate("mine.pausesWait", { what: namesOf(entries) });
    toast(text, { kind: "warn", isPostscript: true, actions });
  };
  const settled = paused.filter((_, at) => !isOpen[at]);
  if (settled.length) say(settled);
  for (const entry of paused.filter((_, at) => isOpen[at]))
    say([entry], [{ text: translate("mine.waitAnyway"), act: () => waitAnyway(entry) }]);
}

/** Return whether the bookings cover only a part of an entry's time, and its owner may book a second seat then. */
async function mayWaitAnyway(entry, bookings) {
  const space = spaceOf(entry.space_id);
  const isCovered = bookings.some((booking) => covers(booking, entry));
  if (isCovered || !space || Date.parse(entry.starts_at) <= clusterNow()) return false;
  const options = { until: entry.ends_at.slice(0, 16), whom: whomOf(entry) };
  const slots = await readSlots(space, dateOf(entry.starts_at), options).catch(() => null);
  const day = slots && new Day(space, slots.body);
  const columns = day?.columns(entry);
  return Boolean(day && columns && !day.refusal(columns[0], columns[1], day.rowOf.get(entry.seat_id)));
}

/** Leave a paused entry and join again. A seat that the user has when joining does not pause the new entry. */
async function waitAnyway(entry) {
  const title = translate("mine.waitAnyway");
  const text = translate("mine.waitAnywaySure", { what: placeName(entry) });
  if (!(await confirmDialog(text, { title, confirm: title }))) return;
  const answered = await answerAgain(entry);
  await leave(entry);
  await joinAgain(answered);
}

/** Resolve with the entry, keeping the answers that still fit. A missing required answer is asked for. */
async function answerAgain(entry) {
  const userId = user()?.id;
  await rereadSpaces([entry.space_id]);
  if (user()?.id !== userId) throw new Dismissed();
  const line = new AnswerLine();
  line.takeFrom(entry, whomOf(entry));
  const { answers } = await line.ask(entry, whomOf(entry), placeName(entry), translate("week.wait"));
  return { ...entry, answers };
}

async function joinAgain(entry) {
  const { answers, attributes, fields } = entry;
  const place = wish({ ...entry, slots: slotsOf(entry) }, whomOf(entry));
  const body = { ...place, attributes, fields, answers };
  try {
    const joined = await api.post("/api/v1/waitlist", body);
    const what = placeName(joined);
    toast(translate(joined.status === "promoted" ? "book.promoted" : "mine.waitsAgain", { what }));
  } catch (problem) {
    const actions = [{ text: translate("mine.joinAgain"), act: () => answerAgain(entry).then(joinAgain) }];
    toast(`${endedText([entry])} ${problemText(problem)}`, { kind: "bad", actions });
  }
}
