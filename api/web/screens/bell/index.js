// The notification bell: the user's inbox, newest first. The cluster stores the inbox and its read position, so every
// browser shows the same; an event only triggers a fetch. Changes made by other people count as unread and are
// announced to screen readers. The user's own changes are only listed.

import { onConnection, Problem } from "../../lib/api.js";
import { onClock } from "../../lib/clock.js";
import { menu } from "../../lib/dialog.js";
import { byId, el, icon, refill, withTimes } from "../../lib/dom.js";
import { followOwn, onHiding, onReopened, onReset } from "../../lib/event_stream.js";
import { knows, translate } from "../../lib/i18n.js";
import { datesText } from "../../lib/pickers.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { Dismissed, onUser, user } from "../../lib/session.js";
import { seatName, spaceName, spaces } from "../../lib/spaces.js";
import { dayName, localMoment, timeName } from "../../lib/time.js";
import { lastDayText, placeName } from "../mine/labels.js";

const PATH = "/api/v1/me/inbox";
const TYPES = [
  "deskraft.booking",
  "deskraft.waitlist",
  "deskraft.meeting",
  "deskraft.assignment",
  "deskraft.user.calendar-closed",
  "deskraft.user.booking-shifted",
  "deskraft.user.colleague-booked",
  "deskraft.user.maker-left",
  "deskraft.user.requests-waiting",
  "deskraft.user.applicants-waiting",
  "deskraft.user.rows-held",
  "deskraft.user.leavers-blocked",
  "deskraft.user.administrator-demoted",
  "deskraft.user.last-day-set",
  "deskraft.user.emails-paused",
  "deskraft.user.choices-changed", // Sent when the inbox is marked as read in another browser.
];
const BY_ONESELF = ["waitlist.joined", "waitlist.left"];
const WITH_REASON = [
  "booking.change-declined",
  "booking.cancelled",
  "booking.declined",
  "booking.affected",
  "assignment.affected",
];
// By the cause of the move.
const MOVES = {
  "time-zone": "booking.clocks-changed",
  ended: "booking.ended",
  declined: "booking.change-declined",
};
const MAX_ITEMS = 50;
const DEBOUNCE_MS = 150;

/** @type {(userId: string | null) => { userId: string | null, items: any[], index: number, readIndex: number }} */
const emptyInbox = (userId) => ({ userId, items: [], index: 0, readIndex: 0 });
let inbox = emptyInbox(null);
let isScheduled = false;
let isDue = false; // The last read has failed, and a repeat may succeed.

const unread = () => inbox.items.filter((item) => !item.isOwn && item.index > inbox.readIndex);

/** Ignore API errors and aborted requests, and log any other error. The header already shows when the cluster is unreachable. */
function ignoreProblem(error) {
  if (!(error instanceof Problem || error instanceof Dismissed) && error.name !== "AbortError")
    console.error(error);
}

/** Build the header's bell button and its panel in the current language. */
export function bell() {
  const button = el(
    "button",
    { type: "button", id: "bell", class: "quiet only", "aria-controls": "bell-panel" },
    icon("bell"),
    el("b", { id: "bell-count", "aria-hidden": "true" }),
  );
  const panel = el(
    "section",
    { id: "bell-panel", class: "card panel" },
    el("h2", { text: translate("bell.title") }),
    el("ul", { id: "bell-list", class: "plain" }),
    el("p", { id: "bell-empty", class: "quiet" }),
  );
  queueMicrotask(draw);
  const box = menu(button, panel, { onOpen });
  box.append(el("span", { id: "bell-said", class: "unseen", role: "status" }));
  return box;
}

function draw() {
  if (!byId("bell")) return;
  const { length: count } = unread();
  byId("bell").setAttribute("aria-label", translate("bell.label", { count }));
  byId("bell-count").textContent = String(count || "");
  byId("bell-empty").textContent = translate(inbox.index ? "bell.empty" : "parts.loading");
  byId("bell-empty").hidden = inbox.items.length > 0;
  refill(
    byId("bell-list"),
    [],
    inbox.items.map((item) =>
      el(
        "li",
        {},
        el(linkOf(item) ? "a" : "span", { href: linkOf(item) }, withTimes(textOf(item))),
        el("small", { class: "quiet", text: localMoment(item.time) }),
      ),
    ),
  );
}

/** Return the address that a notification leads to, or null. */
function linkOf({ type, data, name }) {
  if (type === "user.applicants-waiting") return hash("admin/sso");
  if (type === "user.calendar-closed") return hash("history", { show: "calendar" });
  if (type === "user.maker-left") return hash("admin/programs");
  if (type === "user.emails-paused") return hash("account", { part: "notifications" });
  if (data.assignment_id || type === "user.last-day-set") return hash("mine");
  if (type === "user.administrator-demoted") return hash("admin/people", name ? { id: data.admin_id } : {});
  if (type === "user.rows-held") return hash("admin/import");
  if (type === "user.leavers-blocked") return hash("admin/people");
  return data.booking_id && type !== "user.colleague-booked"
    ? hash("booking", { id: data.booking_id })
    : null;
}

/** Name a fixed desk, with the dates on which it loses time. A Russian date's last dot is left to the sentence. */
function fixedDeskName({ space_id: spaceId, seat_id: seatId, first, last }) {
  const dates = first && (last ? datesText({ first, last }) : `${dayName(first)} – …`);
  return [seatName(spaceId, seatId), dates?.replace(/\.$/, "")].filter(Boolean).join(", ");
}

/** Return a notification's text: the event, the affected booking and the reason, if any. */
function textOf({ type, data, title, name, others }) {
  if (type === "user.maker-left")
    return translate(`bell.told.${type}`, { ended: data.ended, kept: data.kept });
  if (type === "user.last-day-set")
    return data.last_day ? lastDayText(data.last_day) : translate("bell.told.user.last-day-set");
  const space = spaceName(data.space_id);
  const key = type === "meeting.declined" && name ? "bell.declinedBy" : `bell.told.${type}`;
  const what = translate(key, {
    count: data.waiting,
    space,
    who: name ?? "—",
    date: data.until && dayName(data.until),
    time: timeName(data.booked_time ?? ""),
  });
  if (type === "user.emails-paused") return `${translate(`messages.pausedBy.${data.cause}`)} ${what}`;
  if ("waiting" in data || !data.space_id) return what;
  const hasReason = WITH_REASON.includes(type) && data.reason;
  const place = data.assignment_id ? fixedDeskName(data) : placeName(data);
  const named = title ? `${title}, ${place}` : place;
  return [
    type === "booking.change-declined"
      ? `${what}. ${translate("bell.stillBooked", { what: named })}`
      : `${what}: ${named}.`,
    others && translate("bell.others", { count: others }),
    hasReason && translate("history.because", { reason: data.reason }),
  ]
    .filter(Boolean)
    .join(" ");
}

/**
 * Convert inbox events to list items. Events of the same type from one log entry, such as the dates of a series, are
 * merged into one item.
 */
function itemsOf(events) {
  const items = events
    .map((event) => {
      const type = event.type
        .replace("deskraft.", "")
        .replace("meeting.notified", `meeting.${event.data.notice}`)
        .replace(
          "booking.moved",
          MOVES[event.data.cause] ?? (event.data.status === "requested" ? "booking.requested" : "$&"),
        );
      const isOwn = event.data.by_user_id === inbox.userId || BY_ONESELF.includes(type);
      return { ...event, type, isOwn, index: Number(event.id.split(".")[0]) };
    })
    .filter(({ type }) => knows(`bell.told.${type}`));
  const groups = Map.groupBy(items, ({ index, type, isOwn, title, name, data }) =>
    JSON.stringify([
      index,
      type,
      isOwn,
      title,
      name,
      data.space_id,
      data.seat_id,
      data.reason,
      data.ended_names,
      data.kept_names,
    ]),
  );
  return [...groups.values()].map((group) => {
    const first = group.at(-1);
    return { ...first, others: first.data.others ?? group.length - 1 };
  });
}

async function fetchNewer() {
  const current = inbox;
  const { index } = current;
  if (!current.userId) return;
  const body = await api.get(`${PATH}?after=${index}`);
  // An empty inbox must not read the spaces before the screen has said whose seats it needs.
  if (body.items.length) await spaces(body.items.map(({ data }) => data.space_id));
  if (inbox !== current || body.index < inbox.index) return;
  const newer = itemsOf(body.items).filter((item) => item.index > inbox.index);
  inbox.items = [...newer, ...inbox.items].slice(0, MAX_ITEMS);
  inbox.index = body.index;
  inbox.readIndex = Math.max(inbox.readIndex, body.read_index);
  const news = index && newer.find((item) => !item.isOwn);
  if (news && byId("bell-said")) byId("bell-said").textContent = textOf(news);
  if (byId("bell-panel")?.hidden === false) markRead();
  draw();
}

function fetchSoon() {
  if (isScheduled) return;
  isScheduled = true;
  setTimeout(() => {
    isScheduled = false;
    isDue = false;
    fetchNewer().catch((error) => {
      isDue = error.status !== 403; // The event stream reopens when the account may read again.
      ignoreProblem(error);
    });
  }, DEBOUNCE_MS);
}

const fetchIfDue = () => isDue && !document.hidden && fetchSoon();

/** Remove the colleagues' bookings that the user may no longer see. */
async function dropHidden() {
  const current = inbox;
  const isColleagues = (item) => item.type === "user.colleague-booked";
  if (!current.items.some(isColleagues)) return;
  const body = await api.get(PATH);
  const shown = new Set(body.items.map(({ id }) => id));
  const isHidden = (item) => isColleagues(item) && item.index <= body.index && !shown.has(item.id);
  if (inbox !== current || !inbox.items.some(isHidden)) return;
  inbox.items = inbox.items.filter((item) => !isHidden(item));
  if (byId("bell-said")) byId("bell-said").textContent = "";
  draw();
}

function onOpen() {
  markRead();
  fetchIfDue();
  dropHidden().catch(ignoreProblem); // A change of groups or of a space can hide a colleague too.
}

function markRead() {
  if (!unread().length) return;
  inbox.readIndex = inbox.index;
  api.post(`${PATH}/read`, { index: inbox.index }, { isBackground: true }).catch(ignoreProblem);
  draw();
}

/** @type {(() => void)[]} */
let stops = [];
function begin(current) {
  if ((current?.id ?? null) === inbox.userId) return;
  for (const stop of stops) stop();
  inbox = emptyInbox(current?.id ?? null);
  stops = current ? [followOwn(TYPES, fetchSoon), onHiding(() => dropHidden().catch(ignoreProblem))] : [];
  fetchSoon();
  draw();
}
onUser(begin);
onReset(fetchSoon);
onReopened(fetchSoon);
onConnection((connection) => connection === "live" && fetchIfDue());
onClock("minute", fetchIfDue);
begin(user());
