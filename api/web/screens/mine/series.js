// Books, moves and extends a series after a preview of its dates, in which the user resolves each clash.

import { ValidationError } from "../../lib/components.js";
import { confirmDialog, stillWanted } from "../../lib/dialog.js";
import { choice, el, findAll, stack, withTimes } from "../../lib/dom.js";
import { MAX_SERIES_BOOKINGS } from "../../lib/facts.js";
import { field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { dateInput } from "../../lib/pickers.js";
import { api, seriesPath } from "../../lib/requests.js";
import { isLive, labelOf, spaceOf } from "../../lib/spaces.js";
import { dateOf, dayName, daysAfter, hoursName } from "../../lib/time.js";
import { dateRefusalText, toast } from "../../lib/ui.js";
import { sendBooking } from "../outcome/index.js";
import { seriesReport } from "../outcome/notices.js";
import { costLine } from "../passes/cost.js";
import { slotsOf } from "./labels.js";
import { giveUpSeats } from "./waits.js";

const HALF_YEAR = 182; // The default extension, in days.

/** Build one date's row. `chosen()` returns the seat and time that the date gets, or nothing if it is skipped. */
function dateRow(item, before, spaceId) {
  const name = (place) => `${labelOf(spaceId, place.seat_id)} · ${hoursName(place.starts_at, place.ends_at)}`;
  const isFree = item.code === "ok";
  const day = dayName(item.starts_at, "weekday");
  const without = translate(item.booking_id ? "series.stays" : "series.skipped");
  const options = item.alternatives.map((place, at) => [
    String(at),
    dateOf(place.starts_at) === dateOf(item.starts_at)
      ? name(place)
      : `${dayName(place.starts_at)}, ${name(place)}`,
  ]);
  const select =
    options.length > 0 && choice([["", without], ...options], "", { name: "instead", "aria-label": day });
  const reason = () =>
    item.code === "seat-taken" ? translate("series.taken") : dateRefusalText(item, spaceOf(spaceId));
  const node = el(
    "li",
    { data: { date: item.date, state: isFree ? "free" : "taken" } },
    el("strong", { text: `${isFree ? "✓" : "×"} ${day}` }),
    el("span", {}, withTimes(name(item))),
    !isFree &&
      el("small", { text: select ? reason() : `${before?.code === item.code ? "" : reason()} ${without}.` }),
    select,
  );
  return { node, item, chosen: () => (isFree ? item : select && item.alternatives[select.value]) };
}

/**
 * Show the dates that a POST of `body` to `path` would book or move. Resolve with the `exceptions` that the
 * user chose, the `place` of the first date and the `newPlaces` by booking ID, or with null if the user goes
 * back. `isChosen()` says whether the user still wants this series when its dates arrive.
 */
export async function previewSeries(path, body, spaceId, isChosen) {
  const { items, attendees = [], subject } = await stillWanted(api.post(`${path}/preview`, body));
  if (!isChosen()) return null;
  const rows = items.map((item, at) => dateRow(item, items[at - 1], spaceId));
  const clashes = items.filter(({ code }) => code !== "ok").length;
  const list = el(
    "ul",
    { class: "series-dates plain", tabindex: 0, "aria-label": translate("series.preview") },
    rows.map(({ node }) => node),
  );
  const names = attendees.map(({ name }) => name).join(", ");
  const invited = names && el("p", { data: { invited: "" }, text: translate("series.invites", { names }) });
  const titled =
    subject && el("p", { data: { subject: "" }, text: translate("series.titled", { title: subject }) });
  const answer = confirmDialog(
    translate(clashes ? "series.clashes" : "series.allFree", { clashes, all: items.length }),
    {
      title: translate("series.preview"),
      confirm: translate(items[0].booking_id ? "mine.move" : "book.confirm"),
      refuse: translate("admin.back"),
      content: titled || invited ? stack(titled, invited, list) : list,
    },
  );
  list.querySelector("[data-state=taken]")?.scrollIntoView({ block: "nearest" });
  if (!(await answer)) return null;
  const { seat_id, starts_at, ends_at } = items.find(({ code }) => code === "ok") ?? items[0];
  const dates = rows.map(({ item, chosen }) => ({ item, place: chosen() })).filter(({ place }) => place);
  const exceptions = dates
    .filter(({ item, place }) => place !== item)
    .map(({ item, place }) => ({ date: item.date, seat_id: place.seat_id, starts_at: place.starts_at }));
  const newPlaces = new Map(dates.map(({ item, place }) => [item.booking_id, place]));
  return { exceptions, newPlaces, place: { space_id: spaceId, seat_id, starts_at, ends_at } };
}

/**
 * Preview a series request, send it, and report the result. Resolve with the response, or with null if the user goes
 * back, or closes the open dialog before the preview arrives.
 */
export async function sendSeries(path, body, spaceId) {
  const box = findAll(document, "dialog[open]").at(-1);
  const isMove = path.endsWith("/move");
  const dates = isMove ? (await api.get(path.replace(/\/move$/, ""))).items.filter(isLive) : [];
  const preview = await previewSeries(path, body, spaceId, () => !box || box.isConnected);
  if (!preview) return null;
  const send = () => sendBooking(path, { ...body, exceptions: preview.exceptions }, preview.place);
  const keeps = dates.map((booking) => preview.newPlaces.get(booking.id) ?? booking);
  const answer = await giveUpSeats(dates, send, { verb: "move", keeps });
  const { text, kind } = seriesReport(answer, isMove ? "moved" : "booked");
  toast(text, { kind });
  return answer;
}

/** Open the dialog that extends a series. `coming` are its upcoming bookings, in order. */
export function extendSeries(series, coming) {
  const last = coming.at(-1);
  const weekdays = /BYDAY=([^;]+)/.exec(series.rrule)?.[1].split(",").length ?? 1;
  const daysApart = /MONTHLY/.test(series.rrule) ? 31 : /DAILY/.test(series.rrule) ? 1 : 7 / weekdays;
  const days = Math.min(HALF_YEAR, Math.floor((MAX_SERIES_BOOKINGS - coming.length) * daysApart));
  const [first, usual] = [1, Math.max(1, days)].map((more) => daysAfter(dateOf(last.starts_at), more));
  const until = dateInput({ name: "until", required: true, min: first, value: usual });
  const hint = translate("series.untilHint", { limit: MAX_SERIES_BOOKINGS });
  const cost = costLine(last.space_id);
  const place = {
    seat_id: last.seat_id,
    starts_at: last.starts_at,
    slots: slotsOf(last),
    user_id: last.user_id,
  };
  cost?.update(place, true);
  return form({
    title: translate("mine.extendSeries"),
    content: [
      el("p", { text: translate("series.ends", { day: dayName(last.starts_at, "weekday") }) }),
      field(translate("series.until"), until),
      cost?.node,
    ],
    send: translate("series.show"),
    work: () =>
      sendSeries(seriesPath(series.id, "extend"), { until: until.value }, last.space_id).catch((problem) => {
        throw problem.body?.errors?.[0]?.pointer === "/until" ? new ValidationError(hint) : problem;
      }),
  });
}
