// Date and time formatting, in the space's time zone and the reader's 12- or 24-hour format. The zone is named when it differs from
// the browser's. API timestamps carry the space's UTC offset, so the local time is read directly from the string. Time
// zone conversion is needed only for UTC timestamps (events) and for times outside the displayed day.

import { clusterNow } from "./clock.js";
import { language, locale, translate } from "./i18n.js";
import { clock, DAY_MS, dateOf, offsetOf } from "./iso_dates.js";
import { Listeners } from "./listeners.js";

export * from "./iso_dates.js";

const CITIES = {
  "Europe/Moscow": "Москва",
  "Europe/Kaliningrad": "Калининград",
  "Europe/Samara": "Самара",
  "Europe/Volgograd": "Волгоград",
  "Asia/Yekaterinburg": "Екатеринбург",
  "Asia/Omsk": "Омск",
  "Asia/Novosibirsk": "Новосибирск",
  "Asia/Krasnoyarsk": "Красноярск",
  "Asia/Irkutsk": "Иркутск",
  "Asia/Yakutsk": "Якутск",
  "Asia/Vladivostok": "Владивосток",
  "Asia/Magadan": "Магадан",
  "Asia/Kamchatka": "Камчатка",
  "Europe/Minsk": "Минск",
  "Asia/Almaty": "Алматы",
  "Asia/Tashkent": "Ташкент",
  "Asia/Tbilisi": "Тбилиси",
  "Asia/Yerevan": "Ереван",
  "Europe/Berlin": "Берлин",
  "Europe/London": "Лондон",
  "Europe/Paris": "Париж",
  "America/New_York": "Нью-Йорк",
};

const formats = new Map();

/** Return a cached `Intl.DateTimeFormat`. Creating a formatter costs a hundred times more than using it. */
function formatOf(name, fields) {
  const key = JSON.stringify([name, fields]);
  if (!formats.has(key)) formats.set(key, new Intl.DateTimeFormat(name, fields));
  return formats.get(key);
}

/** Format a date in the user's locale. `fields` are `Intl.DateTimeFormat` options. */
export const inWords = (date, fields) =>
  formatOf(locale(), { ...fields, timeZone: "UTC" }).format(new Date(`${dateOf(date)}T00:00Z`));

const TIME_FORMAT = "time-format"; // The localStorage key of the account's choice, which the first screen needs at once.
const formatListeners = new Listeners();
const hasTwelveHours = (name) => formatOf(name, { hour: "numeric" }).resolvedOptions().hour12;
const twelveHours = new Map(); // By UI language.

/** Return the time format of the browser's locale, "12" or "24". A UI language that has no 12-hour times overrides it. */
export function browserTimeFormat() {
  if (!twelveHours.has(language()))
    twelveHours.set(language(), [navigator.language, locale()].every(hasTwelveHours));
  return twelveHours.get(language()) ? "12" : "24";
}

let chosenFormat = localStorage.getItem(TIME_FORMAT) ?? "";

/** Return the time format that the user has chosen: "12", "24", or "" to follow the browser. */
export const chosenTimeFormat = () => chosenFormat;

const isTwelve = () => (chosenFormat || browserTimeFormat()) === "12";

/** Apply the user's choice of time format, and notify the listeners if times look different now. */
export function useTimeFormat(format) {
  const before = isTwelve();
  chosenFormat = format;
  if (format) localStorage.setItem(TIME_FORMAT, format);
  else localStorage.removeItem(TIME_FORMAT);
  if (before !== isTwelve()) formatListeners.call();
}

export const onTimeFormat = formatListeners.add;

/** Format an API timestamp, or a local time such as "14:00" or "14:00:30", for the reader: "14:00" or "2:00 PM". */
export function timeName(time) {
  const text = time.includes("T") ? clock(time) : time;
  if (!text || !isTwelve()) return text;
  const hour = Number(text.slice(0, 2)) % 24;
  return `${hour % 12 || 12}${text.slice(2)} ${hour < 12 ? "AM" : "PM"}`;
}

/** Format the end of a time range like `timeName`. On a 24-hour clock, midnight is "24:00". */
export const endName = (instant) => timeName(clock(instant) === "00:00" ? "24:00" : instant);

/** Shorten a formatted time for a column heading: "2:00 PM" becomes "2 PM". */
export const shortTime = (name) => name.replace(/:00(?= [AP]M)/, "");

/**
 * Format a UTC offset for display: "UTC+3", "UTC+5:30".
 * @param {any} offset a string such as "+03:00"
 */
function offsetName(offset) {
  const [, sign, hours, minutes] = offset.match(/([+-])(\d\d):(\d\d)/);
  return `UTC${sign === "-" ? "−" : "+"}${Number(hours)}${minutes === "00" ? "" : `:${minutes}`}`;
}

/** Return the city of an IANA time zone, in Russian if the UI is Russian and the city has a translation. */
const cityOf = (zone) => (language() === "ru" && CITIES[zone]) || zone.split("/").pop().replaceAll("_", " ");

/** Format a time zone with the UTC offset of an API timestamp: "Moscow, UTC+3". */
export const zoneName = (zone, instant) =>
  zone === "UTC" ? zone : `${cityOf(zone)}, ${offsetName(offsetOf(instant))}`;

/** Return the time zone's display name, or "" if the browser has the same UTC offset at that instant. */
export const foreignZone = (zone, instant) =>
  offsetOf(instant) === offsetText(-new Date(instant).getTimezoneOffset()) ? "" : zoneName(zone, instant);

/** Format a date in the user's locale. `style` is "medium" (Dec 1, 2026), "long" or "weekday" (Tue, Dec 1). */
export function dayName(date, style = "medium") {
  const fields =
    style === "weekday" ? { weekday: "short", day: "numeric", month: "short" } : { dateStyle: style };
  return inWords(date, fields);
}

/**
 * Format a time range: "10:00–12:00". Adds the end's UTC offset if it differs from the start's, and the end's date if
 * the range exceeds 24 hours.
 */
export function hoursName(startsAt, endsAt) {
  const turned = offsetOf(endsAt) === offsetOf(startsAt) ? "" : ` ${offsetName(offsetOf(endsAt))}`;
  const nextDay = Date.parse(endsAt) - Date.parse(startsAt) > DAY_MS ? `${dayName(endsAt, "weekday")}, ` : "";
  return `${timeName(startsAt)}–${nextDay}${(nextDay ? timeName : endName)(endsAt)}${turned}`;
}

/** Format a time range, naming its zone if the browser's differs: "10:00–12:00 (Moscow, UTC+3)". */
export function spanName(startsAt, endsAt, zone) {
  const name = foreignZone(zone, startsAt);
  return `${hoursName(startsAt, endsAt)}${name && ` (${name})`}`;
}

/** Format a duration given in minutes: "1 h 30 min". */
export function durationName(all) {
  const hours = Math.floor(all / 60);
  const minutes = all % 60;
  return translate(`book.duration-${!hours ? "minutes" : minutes ? "both" : "hours"}`, { hours, minutes });
}

/** @type {Map<string, { from: number, until: number, minutes: number }[]>} The cluster's UTC offsets, by time zone. */
const clusterOffsets = new Map();

/** Store the UTC offsets that the cluster uses for a space. The browser's own time zone data may be older or newer. */
export function useOffsets({ timezone, utc_offsets: periods = [] }) {
  clusterOffsets.set(
    timezone,
    periods.map(({ starts_at: from, ends_at: until, minutes }) => ({
      from: Date.parse(from),
      until: Date.parse(until),
      minutes,
    })),
  );
}

/** Format epoch milliseconds as an API timestamp: ISO 8601 with the local time and offset of `zone`. */
export function localText(milliseconds, zone) {
  const period = clusterOffsets
    .get(zone)
    ?.find(({ from, until }) => from <= milliseconds && milliseconds < until);
  if (!period) return browserText(milliseconds, zone);
  return (
    new Date(milliseconds + period.minutes * 60_000).toISOString().slice(0, 19) + offsetText(period.minutes)
  );
}

/** Format like `localText`, with the browser's time zone data. */
function browserText(milliseconds, zone) {
  /** @type {Intl.DateTimeFormatOptions} */
  const fields = {
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
  };
  const format = formatOf("en-US", { timeZone: zone, hourCycle: "h23", ...fields });
  const parts = Object.fromEntries(
    format.formatToParts(new Date(milliseconds)).map((each) => [each.type, each.value]),
  );
  const wall = `${parts.year}-${parts.month}-${parts.day}T${parts.hour}:${parts.minute}:${parts.second}`;
  // Compute the offset here, because requesting it from Intl would load the names of all time zones.
  return wall + offsetText(Math.round((Date.parse(`${wall}Z`) - milliseconds) / 60_000));
}

/** Format an offset in minutes east of UTC in ISO 8601 form: "+03:00". */
const offsetText = (minutes) =>
  (minutes < 0 ? "-" : "+") + clock(new Date(Math.abs(minutes) * 60_000).toISOString());

/** Add `minutes` to an instant and return the result as an API timestamp in `zone`. */
export const later = (instant, minutes, zone) => localText(Date.parse(instant) + minutes * 60_000, zone);

/** Return today's date in a time zone: "2026-12-01". */
export const today = (zone) => dateOf(localText(clusterNow(), zone));

/** Format an API timestamp as a date and time, without time zone conversion. */
export const momentName = (instant) => `${dayName(instant)}, ${timeName(instant)}`;

/** @type {string | undefined} */
let ownZone;

/** Return the browser's time zone, or "" if it has none. Chromium may report "Etc/Unknown", and then refuse that name. */
function browserZone() {
  if (ownZone === undefined) {
    ownZone = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";
    try {
      browserText(0, ownZone);
    } catch {
      ownZone = "";
    }
  }
  return ownZone;
}

/** Return the browser's time zone, or else UTC. */
export const zoneHere = () => browserZone() || "UTC";

/** Name the zone after a time in `zoneHere()`, unless it is the browser's own. */
export const withFallbackZone = (text) => (browserZone() ? text : `${text} (${zoneHere()})`);

const here = (instant) => localText(Date.parse(instant), zoneHere());

/** @type {string[]} */
let zonesInUse = [];

/** Store the time zones of all spaces, which `localMoment` compares with the browser's zone, and their offsets. */
export function useZones(spaces) {
  zonesInUse = [...new Set(spaces.map((space) => space.timezone))];
  spaces.forEach(useOffsets);
}

/** Return the time zones of all spaces, or that of the browser if no space is loaded. */
const knownZones = () => (zonesInUse.length ? zonesInUse : [zoneHere()]);

/** Return whether a new day has begun since `time` in any space. */
export const isNewDay = (time) => knownZones().some((zone) => dateOf(localText(time, zone)) !== today(zone));

/** Return the first date that has not ended in all spaces. */
export const earliestToday = () => knownZones().map(today).sort()[0];

/**
 * Format a timestamp that belongs to no space in the browser's time zone. Appends the zone's name if any space has a
 * different UTC offset.
 */
export function localMoment(instant) {
  const isAlone = zonesInUse.every((zone) => !foreignZone(zone, localText(Date.parse(instant), zone)));
  return isAlone
    ? nearMoment(instant)
    : `${momentName(here(instant))} (${zoneName(zoneHere(), here(instant))})`;
}

/** Format a timestamp in the browser's time zone, for use where nearby text names the zone. */
export const nearMoment = (instant) => withFallbackZone(momentName(here(instant)));
