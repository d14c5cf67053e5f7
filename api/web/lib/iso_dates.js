// Arithmetic on ISO dates and API timestamps, which needs no clock, language or DOM. time.js exports all of it too.

import { WEEKDAYS } from "./facts.js";

/** @typedef {{ starts_at: string, ends_at: string }} Span */

export const DAY_MS = 24 * 3600 * 1000;

/**
 * Return the local time of an API timestamp for requests and comparisons: "14:00". Show times with `timeName`.
 * @param {string} instant
 */
export const clock = (instant) => instant.slice(11, 16);

/**
 * Return the local date of an API timestamp: "2026-12-01".
 * @param {string} instant
 */
export const dateOf = (instant) => instant.slice(0, 10);

/** @param {string} text */
export const isDate = (text) => /^\d{4}-\d\d-\d\d$/.test(text) && !Number.isNaN(Date.parse(text));

/**
 * Return the UTC offset of an API timestamp: "+03:00".
 * @param {string} instant
 */
export const offsetOf = (instant) => (instant.endsWith("Z") ? "+00:00" : instant.slice(-6));

/** @type {(date: string, days: number) => string} */
export const daysAfter = (date, days) => dateOf(new Date(Date.parse(date) + days * DAY_MS).toISOString());

/**
 * Return whether two spans overlap, or are less than `gapMs` apart.
 * @type {(one: Span, other: Span, gapMs?: number) => boolean}
 */
export const overlaps = (one, other, gapMs = 0) =>
  Date.parse(one.starts_at) < Date.parse(other.ends_at) + gapMs &&
  Date.parse(other.starts_at) < Date.parse(one.ends_at) + gapMs;

/**
 * Return the weekday of an ISO date or an API timestamp, as one of `WEEKDAYS`.
 * @param {string} date
 */
export const weekdayId = (date) => WEEKDAYS[(new Date(dateOf(date)).getUTCDay() + 6) % 7];
