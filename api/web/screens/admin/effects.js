// Describes what a previewed change of a space does besides affecting bookings. The server decides all of it.

import { el } from "../../lib/dom.js";
import { t } from "../../lib/forms.js";
import { datesText } from "../../lib/pickers.js";
import { nameOf } from "../../lib/session.js";
import { hoursText, span, whoseText } from "./texts.js";

function listed(sentence, rows) {
  return (
    rows.length > 0 && [
      el("p", { class: "admin-touched", text: sentence }),
      el("ul", { class: "admin-list", tabindex: 0, "aria-label": sentence }, rows),
    ]
  );
}

const row = (data, title, ...texts) =>
  el(
    "li",
    { data },
    el("b", { text: title }),
    texts.map((text) => el("span", { text })),
  );

const deskRow = (desk) => row({ assignment: desk.id }, desk.seat_label, desk.user ? nameOf(desk.user) : "—");

function moveRow(space, { seats, zone, to, rules_of: rulesOf }) {
  const rules = space.zone_rules.find((each) => each.zone === rulesOf);
  return row(
    { zone: zone ?? "" },
    seats.join(", "),
    `${zone ?? t("withoutZone")} → ${to ?? t("withoutZone")}`,
    rules ? t("getsRules", { zone: rulesOf, rules: whoseText(rules) }) : t("getsNoRules"),
  );
}

/** Return whether a preview has anything to show. */
export const hasEffects = (preview) =>
  preview.affected + preview.fixed_desks.length + preview.outsider_count + preview.outsider_desks.length > 0;

/** List the effects on zones, fixed desks, outsiders and staff. `names` maps the outsiders' IDs to their names. */
export function effectsList(space, preview, names) {
  const { zone_moves: moves, assignments: ended, fixed_desks: kept, outsiders = [], staff = [] } = preview;
  const { outsider_desks: outsiderDesks = [] } = preview;
  const outsiderRow = (each) =>
    row(
      { outsider: each.id },
      each.seat_label,
      each.guest?.name || names.get(each.user_id) || "—",
      span(each),
    );
  return [
    listed(
      t("changesZoneRules"),
      moves.map((move) => moveRow(space, move)),
    ),
    listed(t("endsFixed", { number: ended.length }), ended.map(deskRow)),
    listed(t("keepsFixed", { number: kept.length }), kept.map(deskRow)),
    listed(t("outsiders", { number: preview.outsider_count }), outsiders.map(outsiderRow)),
    listed(t("outsiderDesks", { number: outsiderDesks.length }), outsiderDesks.map(deskRow)),
    staff.length > 0 && el("p", { text: t("staffLeaves", { names: staff.map(nameOf).join(", ") }) }),
  ];
}

function daysText(days) {
  const notes = [days.opens && hoursText(days), days.reason].filter(Boolean).join(", ");
  return notes ? `${datesText(days)} (${notes})` : datesText(days);
}

/** Name the days that a change of special days skips, opens or makes longer. `opener` offers to open the skipped days. */
export function daysList({ days }, opener) {
  const named = (key, ranges = []) =>
    ranges.length > 0 && el("p", { text: t(key, { dates: ranges.map(daysText).join("; ") }) });
  return [
    named("stayClosed", days?.stay_closed),
    days?.stay_closed.length > 0 && opener,
    named("closedOpen", days?.opened),
    named("holidaysSkipped", days?.stay_open),
    named("getLonger", days?.longer),
  ];
}
