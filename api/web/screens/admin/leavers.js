// The end of a membership: the card on a user's admin page, and the list of blocked accounts that still hold desks.

import { card } from "../../lib/components.js";
import { stillWanted } from "../../lib/dialog.js";
import { controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { editSender } from "../../lib/edits.js";
import { confirmForm, field, form, t } from "../../lib/forms.js";
import { allPages } from "../../lib/pages.js";
import { dateInput } from "../../lib/pickers.js";
import { adminPath, api, bookingPath, spacePath } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { isLive, labelOf, spaceName } from "../../lib/spaces.js";
import { dateOf, dayName, earliestToday, nearMoment } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { briefName } from "../mine/labels.js";
import { roomOf } from "../rooms/attendees.js";
import { adminList, adminRow, href } from "./common.js";
import { madeSecrets } from "./made_secrets.js";

const HOLDERS_SHOWN = 20;
const HOLDINGS_SHOWN = 5;

export const lastDayText = (who) => t("leaver.lastDayIs", { date: dayName(who.last_day) });

const desksText = (who) =>
  who.desks_end_at
    ? t("leaver.desksEnd", { when: nearMoment(who.desks_end_at) })
    : t(who.last_day ? "leaver.desksWait" : "leaver.desksStay");

const upcomingOf = (id) => allPages(adminPath("users", id, "bookings"), { when: "upcoming" });
const desksOf = (id) => api.get("/api/v1/assignments", { user_id: id });

/** Cancel all of a user's upcoming bookings, including those that await approval, and end the user's fixed desks. */
export async function cancelEverything(id) {
  const { items } = await upcomingOf(id);
  for (const each of items.filter(isLive)) await api.post(bookingPath(each.id, "cancel"));
  const { items: desks } = await desksOf(id);
  for (const desk of desks) await api.delete(spacePath(desk.space_id, `assignments/${desk.id}`));
}

/**
 * Build the list of the user's fixed desks, bookings and meetings after the date in `input`, which it
 * follows.
 */
async function laterHoldings(who, input) {
  const [{ items: bookings }, { items: desks }] = await stillWanted(
    Promise.all([upcomingOf(who.id), desksOf(who.id)]),
  );
  const upcoming = bookings.filter(isLive).sort((one, other) => one.starts_at.localeCompare(other.starts_at));
  const node = el("div", { class: "stack", role: "status" });
  const part = (key, texts) => {
    const shown = texts.slice(0, HOLDINGS_SHOWN).map((text) => el("li", { text }));
    if (texts.length > HOLDINGS_SHOWN) shown.push(el("li", { text: "…" }));
    const title = el("b", { text: t(`leaver.later.${key}`, { number: texts.length }) });
    return texts.length > 0 && el("div", {}, title, el("ul", { class: "plain" }, shown));
  };
  const draw = () => {
    const day = input.value;
    const later = upcoming.filter((booking) => dateOf(booking.starts_at) > day);
    const reaching = desks.filter((desk) => !desk.until || desk.until > day);
    const parts = [
      part(
        "desks",
        reaching.map((desk) => `${spaceName(desk.space_id)} · ${labelOf(desk.space_id, desk.seat_id)}`),
      ),
      part("bookings", later.filter((booking) => !roomOf(booking)).map(briefName)),
      part("meetings", later.filter(roomOf).map(briefName)),
    ].filter(Boolean);
    fill(node, day && (parts.length ? parts : noteLine(t("leaver.later.none"))));
  };
  input.addEventListener("input", draw);
  draw();
  return node;
}

/** Build the card that shows and sets a user's last day. */
export function membershipCard(who, redraw) {
  const save = (day) => api.post(adminPath("users", who.id, "last-day"), { last_day: day });
  const edit = async () => {
    const day = dateInput({
      name: "last_day",
      required: true,
      min: earliestToday(),
      value: who.last_day ?? "",
    });
    await form({
      title: `${nameOf(who)} · ${t("column.last_day")}`,
      content: [
        field(t("column.last_day"), day),
        await laterHoldings(who, day),
        el("p", { text: t("leaver.hint") }),
        madeSecrets(who),
      ],
      send: t("save"),
      work: editSender(
        () => ({ lastDay: day.value }),
        ({ lastDay }) => save(lastDay),
      ),
    });
    await redraw();
  };
  const cancel = async () => {
    const work = () => cancelEverything(who.id);
    await confirmForm(t("leaver.cancelNow"), t("leaver.cancelHint"), work, t("leaver.cancelNow"));
    await redraw();
  };
  const isOver = who.blocked_at && who.last_day && (who.desks_end_at || who.last_day < earliestToday());
  return card(
    "person-membership",
    t("leaver.title"),
    el("p", { text: who.last_day ? lastDayText(who) : t("leaver.noLastDay") }),
    who.holds_desks && el("p", { class: "warn", text: desksText(who) }),
    controlRow(
      !isOver &&
        button(t(who.last_day ? "leaver.move" : "leaver.set"), edit, "", { data: { act: "last-day" } }),
      !isOver &&
        who.last_day &&
        button(t("leaver.clear"), () => save(null).then(redraw), "quiet", { "data-writes": true }),
      who.holds_desks && button(t("leaver.cancelNow"), cancel, "danger"),
    ),
  );
}

/** Build the list of blocked accounts that still hold desks. It is empty if there are none. */
export function holdersCard() {
  const node = el("div");
  const draw = async () => {
    const query = { holds_desks: "yes", order: "name", limit: HOLDERS_SHOWN };
    const { items, next } = await api.get("/api/v1/admin/users", query);
    const rows = items.map((who) =>
      adminRow({}, el("a", { href: href("people", { id: who.id }), text: nameOf(who) }), desksText(who)),
    );
    const more = next && noteLine(t("leaver.more"));
    fill(node, rows.length > 0 && card("desk-holders", t("leaver.holders"), adminList(rows), more));
  };
  // The table below reports a failed read.
  return { node, ready: draw().catch(() => {}) };
}
