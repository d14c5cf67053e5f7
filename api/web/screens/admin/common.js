// What the administrator's views share: their frame, their forms, and how a change of a space is carried out.
//
// **No change is carried out unseen.** A change that may touch accepted bookings is looked at first
// (`dry_run`), and what it touches is shown with the token of that very list. With the token the cluster
// carries it out only while the list is the same; otherwise it answers with the new list, which is shown in
// turn, with what is new in it marked.
//
// **No change is overwritten unseen.** Each names the revision that was on the screen (`If-Match`). When
// somebody else has been faster, what they changed is told in words, and only then may one's own change
// follow.

import { ask, Problem } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { locale, say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { Dismissed } from "../../lib/session.js";
import { fieldsOf, fieldTexts } from "../../lib/spaces.js";
import { clock, dayName, localText, spanName } from "../../lib/time.js";
import { busy, dialog, problemText, toast } from "../../lib/ui.js";
import { guardFields } from "../../lib/unsaved.js";

/** The five groups of the administration, and the pages of each. A page's address is #/admin/<page>. */
const SECTIONS = {
  spaces: ["spaces"],
  people: ["people", "groups", "registration"],
  reports: ["reports", "tables"],
  integrations: ["mails", "webhooks", "programs"],
  security: ["factors", "sso", "audit", "security"],
};
const MAX_NAMED = 12; // people of a list of bookings whose logins are looked up; the others are counted
export const DAYS = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
export const ATTRIBUTES = ["monitor", "window", "quiet", "accessible"];
export const POLICY = [
  "horizon_days",
  "notice_minutes",
  "longest_minutes",
  "live_bookings",
  "daily_bookings",
  "daily_minutes",
  "weekly_minutes",
  "monthly_minutes",
  "gap_minutes",
  "cancel_cutoff_minutes",
  "approval_minutes",
];
export const POLICY_CHECKS = ["one_seat_at_a_time", "one_seat_everywhere"];

export const t = (key, values) => say(`admin.${key}`, values);

export const href = (path, parameters) => hash(`admin/${path}`, parameters);

/** A mistake in what was typed, told in its own words. */
export class Mistake extends Error {}

export function told(error) {
  if (error instanceof Mistake) return error.message;
  if (!(error instanceof Problem)) console.error(error);
  const places = (error.body?.errors || []).map(({ pointer, detail }) => `${pointer.slice(1)}: ${detail}`);
  return places.length ? places.join("; ") : problemText(error);
}

/** Put this inside instead of what was there. */
export const fill = (node, ...children) => {
  node.replaceChildren(...children.flat().filter(Boolean));
  return node;
};

/** The frame of a view: where one may go, what this is, what can be done. Answers the part to draw in. */
export function frame(container, here, title, ...actions) {
  const sections = Object.entries(SECTIONS).map(([name, pages]) =>
    el("a", {
      href: href(pages[0]),
      text: t(`section.${name}`),
      "aria-current": pages.includes(here) && "true",
    }),
  );
  const [section, pages = []] = Object.entries(SECTIONS).find(([, each]) => each.includes(here)) ?? [];
  const links = pages.map((page) =>
    el("a", { href: href(page), text: t(page), "aria-current": page === here && "page" }),
  );
  const body = el("div", { class: "admin-body", tabindex: -1 });
  fill(
    container,
    el("nav", { class: "admin-nav admin-sections", "aria-label": t("nav") }, sections),
    links.length > 1 &&
      el("nav", { class: "admin-nav admin-tabs", "aria-label": t(`section.${section}`) }, links),
    el("header", { class: "admin-head" }, el("h1", { text: title }), el("div", { class: "row" }, ...actions)),
    body,
  );
  inSight();
  return body;
}

/** On a phone the links stand in lines that are pushed aside. */
export const inSight = () => {
  for (const link of document.querySelectorAll("nav [aria-current]"))
    link.scrollIntoView({ block: "nearest", inline: "center" });
};

const nameOf = (node) => node.getAttribute("aria-label") || node.textContent;

/**
 * Draw what has to be asked for; what goes wrong is told in its place, with a button to try again. Whoever
 * works by keyboard stays where they were: at what has the same name now, or else at the beginning of the
 * part.
 */
export async function load(body, work) {
  const focused = body.contains(document.activeElement) ? document.activeElement : null;
  body.setAttribute("aria-busy", "true");
  try {
    await work();
  } catch (problem) {
    if (problem.name === "AbortError") return;
    const again = el("button", {
      class: "quiet",
      type: "button",
      text: t("again"),
      on: { click: () => load(body, work) },
    });
    fill(body, el("p", { class: "bad", role: "alert", text: told(problem) }), again);
  } finally {
    body.removeAttribute("aria-busy");
    if (focused && !focused.isConnected)
      (
        [...body.querySelectorAll("a, button")].find((each) => nameOf(each) === nameOf(focused)) || body
      ).focus();
  }
}

export const button = (text, work, kind = "quiet", more = {}) =>
  el("button", {
    type: "button",
    class: kind,
    text,
    on: { click: (event) => busy(event.currentTarget, work) },
    ...more,
  });

export const field = (label, input, hint) =>
  el("label", { class: "field" }, el("span", { text: label }), input, hint && el("small", { text: hint }));

export const check = (label, input) => el("label", { class: "check" }, input, el("span", { text: label }));

export const choice = (options, chosen, more = {}) =>
  el(
    "select",
    more,
    ...options.map(([value, text]) => el("option", { value, text, selected: value === chosen })),
  );

/** "9", "9:30", "0930", "6pm" as "09:00", "09:30", "18:00"; whatever else somebody types stays as it is. */
export function clockOf(text) {
  const found = /^(\d{1,2})(?:[:.]?(\d\d))?\s*(?:([ap])\.?m\.?)?$/i.exec(text.trim());
  if (!found) return text;
  const [, hours, minutes = "00", half] = found;
  const hour = half ? (Number(hours) % 12) + (half.toLowerCase() === "p" ? 12 : 0) : Number(hours);
  return `${String(hour).padStart(2, "0")}:${minutes}`;
}

/** A time of day, always of 24 hours: the browser's own field would follow the language. */
export function clockInput(value, label, more = {}) {
  const input = el("input", {
    class: "clock",
    value,
    "aria-label": label,
    required: true,
    inputmode: "numeric",
    maxlength: 8,
    placeholder: "08:00",
    pattern: "([01][0-9]|2[0-3]):[0-5][05]|24:00",
    ...more,
  });
  input.addEventListener("change", () => {
    input.value = clockOf(input.value);
  });
  // The browser would say it in its own language.
  input.addEventListener("input", () => input.setCustomValidity(""));
  input.addEventListener("invalid", () => input.setCustomValidity(t("clockHint")));
  return input;
}

/**
 * A dialog with a form. `work` is run when it is sent; the dialog stays, with the problem in it, when that
 * fails. Resolves with what `work` answered, or undefined when the dialog was dismissed; after a null it
 * stays open.
 *
 * @param {{
 *   title: string,
 *   content: any,
 *   send: string,
 *   danger?: boolean,
 *   leave?: boolean,
 *   work?: (shape: HTMLFormElement) => Promise<any>,
 * }} parts
 * @returns {Promise<any>}
 */
export function form({ title, content, send, danger = false, leave = true, work = async () => true }) {
  return new Promise((resolve) => {
    let answer;
    const bad = el("p", { class: "bad", role: "alert", hidden: true });
    const pressed = el("button", { class: danger ? "danger" : "main", text: send });
    const shape = el(
      "form",
      { class: "admin-form" },
      content,
      bad,
      el(
        "div",
        { class: "row end" },
        leave &&
          el("button", {
            type: "button",
            class: "quiet",
            text: t("dismiss"),
            on: { click: () => box.close() },
          }),
        pressed,
      ),
    );
    shape.addEventListener("invalid", unfold, true);
    const box = dialog({ title, content: shape, guarded: true });
    box.addEventListener("close", () => resolve(answer), { once: true });
    shape.addEventListener("submit", (event) => {
      event.preventDefault();
      busy(pressed, async () => {
        bad.hidden = true;
        try {
          const made = await work(shape);
          if (made === null) return;
          answer = made;
          box.close();
        } catch (problem) {
          if (problem instanceof Dismissed) return;
          bad.textContent = told(problem);
          bad.hidden = false;
        }
      });
    });
  });
}

/**
 * The one form of a screen, with its one Save. It shows when it has unsaved changes and warns before they are
 * lost. `work` saves them; they stay unsaved when it throws or resolves with null. A form whose button has
 * another `label` saves nothing, and does not warn.
 */
export function settings(content, work, more = [], label = "") {
  const pressed = el("button", { class: "main", text: label || t("save") });
  const bad = el("p", { class: "bad", role: "alert", hidden: true });
  const state = el("span", { class: "note admin-unsaved", "aria-live": "polite" });
  const shape = el(
    "form",
    { class: "admin-form card" },
    content,
    el("div", { class: "admin-save" }, bad, el("div", { class: "row" }, pressed, more, state)),
  );
  const fields = label ? null : guardFields(shape);
  const mark = () => {
    const text = fields?.isChanged() ? say("ui.unsaved") : "";
    if (state.textContent !== text) state.textContent = text;
  };
  for (const type of ["input", "change", "click"]) shape.addEventListener(type, mark);
  // The browser cannot point at a wrong field that is folded away.
  shape.addEventListener("invalid", unfold, true);
  shape.addEventListener("submit", (event) => {
    event.preventDefault();
    busy(pressed, async () => {
      bad.hidden = true;
      try {
        if ((await work(shape)) !== null) fields?.saved();
      } catch (problem) {
        if (problem instanceof Dismissed) return;
        bad.textContent = told(problem);
        bad.hidden = false;
      }
      mark();
    });
  });
  return shape;
}

const unfold = ({ target }) => target.closest("details")?.setAttribute("open", "");

/** Rare settings, folded away unless `open`. */
export const folded = (title, content, open = false) =>
  el("details", { class: "admin-more", open }, el("summary", { text: title }), el("div", {}, content));

/**
 * What of `after` differs from `before`: only that is sent, so that what somebody else has changed besides
 * stays.
 */
export const changedOf = (before, after) =>
  Object.fromEntries(
    Object.entries(after).filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(before[key])),
  );

/**
 * Carry out a change when there is one, say so, and redraw the space. Resolves with null when the administrator
 * backed out: what they typed stays, unless somebody else has changed the space meanwhile.
 */
export async function save(held, wish, redraw) {
  if (!Object.keys(wish.body).length) {
    toast(t("nothingChanged"));
    return true;
  }
  const { etag } = held;
  const done = await change(held, wish);
  if (done) toast(t("saved"));
  if (done || held.etag !== etag) await redraw();
  return done;
}

/** Something that is shown this once: a password, a secret. */
export function showOnce(title, text, secret) {
  const shown = el("input", {
    readonly: true,
    value: secret,
    class: "secret",
    "aria-label": title,
    on: { focus: () => shown.select() },
  });
  const copy = async () => {
    if (navigator.clipboard) await navigator.clipboard.writeText(secret);
    else {
      // A page by plain HTTP from another machine has no clipboard.
      shown.focus();
      document.execCommand("copy");
    }
    toast(t("copied"));
  };
  return form({
    title,
    content: [el("p", { text }), el("div", { class: "row" }, shown, button(t("copy"), copy))],
    send: t("kept"),
    leave: false,
  });
}

// Times, as the administrator sees them.

export const moment = (instant) => `${dayName(instant)}, ${clock(instant)}`;

export const span = (each) =>
  `${dayName(each.starts_at)}, ${spanName(each.starts_at, each.ends_at, each.timezone)}`;

/** An instant by the clocks of this computer: for what belongs to no space. */
export const here = (instant) =>
  new Intl.DateTimeFormat(locale(), {
    year: "numeric",
    month: "short",
    day: "numeric",
    hour: "2-digit",
    minute: "2-digit",
    hourCycle: "h23",
    timeZoneName: "shortOffset",
  })
    .format(new Date(instant))
    .replace("GMT", "UTC");

/**
 * The instant at which the clocks of a zone show this; of two the earlier one, and of an hour that is left
 * out the one that it becomes.
 */
export function instantOf(date, time, zone) {
  const shown = Date.parse(`${date}T${time}Z`);
  const shownAt = (at) => Date.parse(`${localText(at, zone).slice(0, 19)}Z`);
  const found = [-1, 1].map((days) => {
    const at = shown + days * 86_400_000;
    return shown - (shownAt(at) - at);
  });
  return new Date(found.sort((a, b) => a - b).find((at) => shownAt(at) === shown) ?? found[1]).toISOString();
}

// A change of a space.

export async function readSpace(id) {
  const { body, etag } = await ask("GET", `/api/v1/admin/spaces/${encodeURIComponent(id)}`);
  return { id, etag, ...body };
}

/**
 * Carry out a change of the space `held`, whose revision is then the new one. `look`: see first what it
 * touches, even nothing. Answers what was done, or null when the administrator has thought better of it.
 */
export async function change(held, { method = "PATCH", path = "", body, title, says = "", look = false }) {
  const base = `/api/v1/admin/spaces/${encodeURIComponent(held.id)}${path}`;
  /** @type {any[]} */
  let [seen, touched, consent] = [null, null, {}];
  for (;;) {
    try {
      if (look && !touched) {
        const told = (await ask(method, `${base}?dry_run=true`, { body, etag: held.etag })).body;
        touched = { count: told.affected, token: told.token, bookings: told.bookings };
      }
      if (touched) {
        consent = await consentTo({ title, says, touched, seen, reason: body.reason });
        if (!consent) return null;
      }
      const answer = await ask(method, base, { body: { ...body, ...consent }, etag: held.etag });
      held.etag = answer.etag || `"${answer.body.revision}"`;
      return answer.body;
    } catch (problem) {
      if (problem.code === "affected-changed") {
        [seen, touched] = [touched, problem.body.affected];
      } else if (problem.code === "revision-changed") {
        const now = await readSpace(held.id);
        const goOn = await tellDifferences(held, now, title);
        Object.assign(held, now);
        if (!goOn) return null;
        [seen, touched] = [null, null];
      } else {
        throw problem;
      }
    }
  }
}

/**
 * Show what a change touches and ask what shall become of it. Resolves with the fields of consent, or
 * undefined.
 */
async function consentTo({ title, says, touched, seen, reason = "" }) {
  const { count, bookings, token } = touched;
  const people = new Set(bookings.map((each) => each.user_id || each.id)).size;
  const known = seen && new Set(seen.bookings.map((each) => each.id));
  const names = await loginsOf(bookings);
  const rows = bookings.map((each) =>
    el(
      "li",
      { data: { booking: each.id } },
      el("b", { text: each.seat_label }),
      el("span", { class: "note", text: each.guest?.name || names.get(each.user_id) || "…" }),
      el("span", { text: span(each) }),
      known && !known.has(each.id) && el("span", { class: "chip warn", text: `+ ${t("isNew")}` }),
    ),
  );
  const sentence = count
    ? t("touches", { count, people: t("people_", { count: people }) })
    : t("touchesNone");
  const keep = el("input", { type: "radio", name: "then", value: "keep", checked: true });
  const cancel = el("input", { type: "radio", name: "then", value: "cancel" });
  const why = el("input", { maxlength: 200, value: reason });
  return form({
    title,
    danger: true,
    send: count ? t("saveTouched", { count }) : t("doIt"),
    content: [
      says && el("p", { text: says }),
      seen && el("p", { class: "warn", role: "status", text: t("listChanged") }),
      el("p", { class: "admin-touched", data: { count }, text: sentence }),
      count > 0 && el("ul", { class: "admin-list", tabindex: 0, "aria-label": sentence }, ...rows),
      count > bookings.length &&
        el("p", { class: "note", text: t("andMore", { count: count - bookings.length }) }),
      count > 0 &&
        el(
          "fieldset",
          {},
          el("legend", { text: t("then") }),
          check(t("thenKeep"), keep),
          check(t("thenCancel", { count }), cancel),
        ),
      count > 0 && field(t("reason"), why, t("reasonHint")),
    ],
    work: async () => ({
      affected_token: token,
      if_affected: cancel.checked ? "cancel" : "keep",
      ...(count ? { reason: why.value } : {}),
    }),
  });
}

const logins = new Map();

async function loginsOf(bookings) {
  const wanted = [...new Set(bookings.map((each) => each.user_id))]
    .filter((id) => id && !logins.has(id))
    .slice(0, MAX_NAMED);
  await Promise.all(
    wanted.map(async (id) => {
      try {
        logins.set(id, (await ask("GET", `/api/v1/admin/users/${encodeURIComponent(id)}`)).body.login);
      } catch (problem) {
        if (problem.status !== 404) throw problem;
        logins.set(id, "—"); // an account that was erased
      }
    }),
  );
  return logins;
}

// What another administrator changed meanwhile.

/**
 * Monday is 0.
 *
 * @param {number} number
 * @param {"short" | "long"} style
 */
export const weekday = (number, style = "long") =>
  new Intl.DateTimeFormat(locale(), { weekday: style, timeZone: "UTC" }).format(
    Date.UTC(2024, 0, number + 1), // a year that began with a Monday
  );

export const hoursText = (hours) => (hours?.opens ? `${hours.opens}–${hours.closes}` : t("closed"));
/** A policy as it is sent: what it does not limit is left out. */
export const sent = (policy) => Object.fromEntries(Object.entries(policy).filter(([, value]) => value));

/** The limits of a group or a person; without any they are those of everybody. */
export const limitsText = (policy) =>
  policy
    ? Object.entries(sent(policy))
        .map(([name, value]) => (value === true ? t(name) : `${t(name)}: ${value}`))
        .join("; ") || t("noLimits")
    : t("asOthers");

/** For whom a zone is, by its rules; without any it is for everybody. */
export const whoseText = (rules) =>
  rules
    ? [
        rules.groups.map((each) => each.name).join(", ") || t("forEverybody"),
        rules.release_minutes && t("releasedBefore", { count: rules.release_minutes }),
        rules.hidden && t("isHidden"),
        rules.approval_minutes && t("isApproved"),
      ]
        .filter(Boolean)
        .join(" · ")
    : t("forEverybody");
export const attributesText = (space, seat) =>
  [...seat.attributes.map((each) => t(each)), ...fieldTexts(space, seat)].join(", ");
export const datesText = ({ first, last }) =>
  first === last ? dayName(first) : `${dayName(first)} – ${dayName(last)}`;

/** Everything that can be changed of a space, as pairs of what it is called and what it is. */
function traits({ space, retired, retired_seats: gone }) {
  const found = new Map([
    [t("name"), space.name],
    [t("timezone"), space.timezone],
    [t("slot"), String(space.slot_minutes)],
    [t("keepHistory"), String(space.keep_history_months)],
    [t("anonymous"), space.anonymous ? t("yes") : t("no")],
    [t("retired"), retired ? t("yes") : t("no")],
  ]);
  for (const each of POLICY_CHECKS) found.set(t(each), space.policy[each] ? t("yes") : t("no"));
  for (const [number, each] of DAYS.entries()) found.set(weekday(number), hoursText(space.hours[each]));
  for (const each of POLICY)
    found.set(t(each), space.policy[each] === null ? t("off") : String(space.policy[each]));
  for (const each of space.group_policies) found.set(each.group.name, limitsText(each.policy));
  for (const each of space.zone_rules) found.set(t("zoneOf", { zone: each.zone }), whoseText(each));
  for (const each of fieldsOf(space))
    found.set(
      `${t("seatFields")}: ${each.name}`,
      [t(`kind.${each.kind}`), each.unit, ...each.options].filter(Boolean).join(", "),
    );
  for (const each of space.special_days) found.set(datesText(each), hoursText(each));
  for (const seat of space.seats) {
    const place =
      seat.x === null ? "" : `${seat.floor ?? ""} ${seat.x} × ${seat.y} ${seat.turn || ""}`.trim();
    const outages = seat.outages.map(
      (each) => `${t("outOfService")} ${moment(each.starts_at)}–${moment(each.ends_at)}`,
    );
    found.set(
      t("seatOf", { seat: seat.id }),
      [seat.label, seat.zone, attributesText(space, seat), place, ...outages].filter(Boolean).join(" · "),
    );
  }
  for (const seat of gone) found.set(t("seatOf", { seat: seat.id }), t("retired"));
  return found;
}

export function differences(before, after) {
  const [was, is] = [traits(before), traits(after)];
  return [...new Set([...was.keys(), ...is.keys()])]
    .filter((key) => was.get(key) !== is.get(key))
    .map((key) => ({ key, was: was.get(key) ?? "—", is: is.get(key) ?? "—" }));
}

async function tellDifferences(before, now, title) {
  const changed = differences(before, now);
  const { items } = (await ask("GET", "/api/v1/admin/audit?limit=50")).body;
  const last = items.find((each) => each.subject === before.id || each.subject.startsWith(`${before.id}/`));
  const rows = changed.map(({ key, was, is }) =>
    el(
      "li",
      {},
      el("b", { text: key }),
      el("span", {}, el("del", { text: was }), " → ", el("ins", { text: is })),
    ),
  );
  return form({
    title: t("changedMeanwhile"),
    send: t("applyMine"),
    content: [
      el("p", {
        text: last
          ? t("changedBy", { who: last.actor_login || "—", when: here(last.at) })
          : t("changedBySomebody"),
      }),
      changed.length ? el("ul", { class: "admin-list" }, ...rows) : el("p", { text: t("changedBack") }),
      el("p", { text: t("applyMineHint", { title }) }),
    ],
  });
}
