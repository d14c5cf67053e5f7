// Helpers that format a space's times, opening hours, limits and zones for the admin screens.

import { WEEKDAYS } from "../../lib/facts.js";
import { t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { nameOptions } from "../../lib/names.js";
import { weekdayName } from "../../lib/pickers.js";
import { fieldTexts } from "../../lib/spaces.js";
import { DAY_MS, dayName, localText, spanName, timeName } from "../../lib/time.js";
import { sentenceText, UNITS } from "./sentences.js";

/** Return the number of desks and rooms as text, such as "40 desks · 2 meeting rooms". */
export function seatsText(seats) {
  const rooms = seats.filter((seat) => seat.kind === "room").length;
  const desks = seats.length - rooms;
  return [(desks || !rooms) && t("seats_", { count: desks }), rooms && t("rooms_", { count: rooms })]
    .filter(Boolean)
    .join(" · ");
}

export const span = (each) =>
  `${dayName(each.starts_at)}, ${spanName(each.starts_at, each.ends_at, each.timezone)}`;

/**
 * Convert a local date and time in a time zone to an ISO instant. At a daylight saving change, an ambiguous time
 * resolves to the earlier instant, and a skipped time is shifted forward.
 */
export function instantOf(date, time, zone) {
  const shown = Date.parse(`${date}T${time}Z`);
  const shownAt = (at) => Date.parse(`${localText(at, zone).slice(0, 19)}Z`);
  const found = [-1, 1].map((days) => {
    const at = shown + days * DAY_MS;
    return shown - (shownAt(at) - at);
  });
  return new Date(found.sort((a, b) => a - b).find((at) => shownAt(at) === shown) ?? found[1]).toISOString();
}

/** Return the localized name of a weekday, where 0 is Monday. */
export const weekday = (number, style = "long") => weekdayName(WEEKDAYS[number], style);

export const hoursText = (hours) =>
  hours?.opens ? `${timeName(hours.opens)}–${timeName(hours.closes)}` : translate("book.state.closed");

/**
 * Return a summary of a zone's rules: which groups may book it, and on what conditions. A zone without rules is open to
 * everybody.
 */
export const whoseText = (rules) =>
  rules
    ? [
        rules.groups.map((each) => each.name).join(", ") || t("forEverybody"),
        rules.release_minutes && sentenceText("release_minutes", rules.release_minutes, UNITS.longTime),
        rules.hidden && t("isHidden"),
        rules.approval_minutes && t("isApproved"),
        rules.passes_required && t("rule.passes_required"),
      ]
        .filter(Boolean)
        .join(" · ")
    : t("forEverybody");
export const attributesText = (space, seat) =>
  [
    ...(seat.capacity ? [translate("book.room-for", { count: seat.capacity })] : []),
    ...seat.attributes.map((each) => translate(`book.has.${each}`)),
    ...fieldTexts(space, seat),
  ].join(", ");

/**
 * Return the options for a space dropdown. A retired space is included only if its id is `askedFor`, and is labelled as
 * retired.
 */
export const spaceChoices = (items, askedFor = "") =>
  nameOptions(
    items
      .filter(({ space, retired }) => !retired || space.id === askedFor)
      .map(({ space, retired }) => [space.id, retired ? `${space.name} (${t("retired")})` : space.name]),
  );

/** Describe a question in one line, for the list of another administrator's changes. */
export const questionText = ({ hint, options, required, asked_for: askedFor }) =>
  [t(`questions.for.${askedFor}`), required && t("questions.required"), options.join(", "), hint]
    .filter(Boolean)
    .join(" · ");
