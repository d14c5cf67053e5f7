// The bell: what has happened to one's own bookings, what colleagues have booked and what waits for one's
// approval, as it happens; each event once, newest first. Kept in this tab for as long as the same person
// is logged in. What others did is counted, and whoever does not see the number hears of it; what one has
// done oneself is only listed.

import { apiRequest } from "../../lib/api.js";
import { menu } from "../../lib/dialog.js";
import { byId, clear, el, icon } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { knows, translate } from "../../lib/i18n.js";
import { nameOf, onUser, user } from "../../lib/session.js";
import { placeName, spaceOf, spaces } from "../../lib/spaces.js";
import { localMoment } from "../../lib/time.js";

const TYPES = [
  "deskraft.booking",
  "deskraft.waitlist",
  "deskraft.meeting",
  "deskraft.user.colleague-booked",
  "deskraft.user.requests-waiting",
];
const BY_ONESELF = ["waitlist.joined", "waitlist.left"];
const KEPT = 30;
const PLACE = "bell";

/** @type {{ user: string | null, items: any[], unread: number }} */
let kept = { user: null, items: [], unread: 0 };

/** The button for the header, in the present language. */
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
    el("p", { id: "bell-empty", class: "quiet", text: translate("bell.empty") }),
  );
  queueMicrotask(draw);
  const box = menu(button, panel, {
    onOpen: () => {
      kept.unread = 0;
      remember();
    },
  });
  box.append(el("span", { id: "bell-said", class: "unseen", role: "status" }));
  return box;
}

function draw() {
  if (!byId("bell")) return;
  byId("bell").setAttribute("aria-label", translate("bell.label", { count: kept.unread }));
  byId("bell-count").textContent = String(kept.unread || "");
  byId("bell-empty").hidden = kept.items.length > 0;
  clear(byId("bell-list")).append(
    ...kept.items.map((each) =>
      el(
        "li",
        {},
        el("span", { text: textOf(each) }),
        each.at && el("small", { class: "quiet", text: localMoment(each.at) }),
      ),
    ),
  );
}

/** What has happened, to which place, and the reason that somebody else gave. */
function textOf({ type, data }) {
  if (type === "user.requests-waiting")
    return translate(`bell.told.${type}`, {
      count: data.waiting,
      space: spaceOf(data.space_id)?.name ?? data.space_id,
    });
  if (type === "user.colleague-booked") {
    const others = data.others ? ` ${translate("bell.others", { count: data.others })}` : "";
    return `${translate(`bell.told.${type}`, { who: data.who })}: ${placeName(data)}.${others}`;
  }
  const hasReason = ["booking.cancelled", "booking.declined"].includes(type) && data.reason;
  const reason = hasReason ? ` ${translate("bell.because", { reason: data.reason })}` : "";
  return `${translate(`bell.told.${type}`)}: ${placeName(data)}.${reason}`;
}

function remember() {
  if (kept.user) sessionStorage.setItem(PLACE, JSON.stringify(kept));
  else sessionStorage.removeItem(PLACE);
  draw();
}

async function take(event) {
  const type = event.type
    .replace("deskraft.", "")
    .replace("meeting.notified", `meeting.${event.data.notice}`);
  if (!kept.user || !knows(`bell.told.${type}`)) return;
  await spaces();
  if (type === "user.colleague-booked") {
    // Events name nobody.
    const { colleagues } = (await apiRequest("GET", "/api/v1/me/colleagues")).body;
    event.data.who = colleagues.filter((each) => each.id === event.data.colleague_id).map(nameOf)[0];
    if (!event.data.who) return; // one has thought better of it
  }
  kept.items = [{ type, data: event.data, at: event.time }, ...kept.items].slice(0, KEPT);
  const own = event.data.by_user_id === kept.user || BY_ONESELF.includes(type);
  if (!own && byId("bell-panel")?.hidden !== false) kept.unread += 1;
  remember();
  if (!own && byId("bell-said")) byId("bell-said").textContent = textOf(kept.items[0]);
}

/** @type {(() => void) | null} */
let stop = null;
function begin(now) {
  stop?.();
  const before = JSON.parse(sessionStorage.getItem(PLACE) || "null");
  kept = now && before?.user === now.id ? before : { user: now?.id ?? null, items: [], unread: 0 };
  stop = user()
    ? followOwn(TYPES, (event) => {
        take(event).catch(console.error);
      })
    : null;
  // What is kept is named anew once the spaces are known; until then by ids.
  if (kept.items.length) spaces().then(draw, () => {});
  remember();
}
onUser(begin);
if (user()) begin(user());
