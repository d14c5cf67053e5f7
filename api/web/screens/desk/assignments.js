// The staff dialogs that list, assign and end a space's fixed desks.

import { load } from "../../lib/components.js";
import { dialog, stillWanted } from "../../lib/dialog.js";
import { choice, controlRow, el, fill, quietLine, stack } from "../../lib/dom.js";
import { WEEKDAYS } from "../../lib/facts.js";
import { field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { byName } from "../../lib/names.js";
import { dateInput, weekdayPicker } from "../../lib/pickers.js";
import { api, spacePath } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { dateOf, dayName, hoursName, today } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { keepConsent, takeConsent } from "../../lib/unconfirmed.js";
import { askAboutAffected } from "../admin/affected.js";
import { giveAway, pathOf, releasedList, remainingDays, termsText, words } from "../mine/assignments.js";
import { outageText } from "../mine/labels.js";
import { knownPerson, personPicker } from "./person_picker.js";

const MAX_NAMED_DAYS = 12; // Maximum number of days to fetch when looking up the owners of conflicting bookings.

const titleOf = ({ space_id: space, seat_id: seat, user }) =>
  `${labelOf(space, seat)} · ${user ? nameOf(user) : "—"}`;

export async function openAssignments(view) {
  const body = el("div", { class: "desk-plans", tabindex: -1 });
  const redraw = () => load(body, draw);
  const action = ({ name, text, act, kind }) => button(text, act, kind, { data: { act: name } });
  const row = (each) =>
    el(
      "li",
      { data: { assignment: each.id } },
      el("strong", { text: titleOf(each) }),
      el("span", { text: termsText(each) }),
      each.outage && el("span", { class: "problem", text: outageText(each.outage) }),
      releasedList(each, redraw),
      controlRow(assignmentActions(() => each, redraw).map(action)),
    );
  async function draw() {
    const { items } = await api.get(pathOf({ space_id: view.space.id }));
    items.sort((one, other) => byName(titleOf(one), titleOf(other)));
    fill(
      body,
      action({
        name: "assign",
        text: words("assign"),
        act: () => assign(view).finally(redraw),
        kind: "main",
      }),
      items.length ? el("ul", {}, items.map(row)) : quietLine(words("none")),
    );
  }
  await redraw();
  dialog({ title: words("title"), content: body }).addEventListener("close", view.again);
}

/**
 * Return the staff actions on the fixed desk that `read()` resolves with, for `rowActions`. `changed` is called after
 * either, and `date` is the day to give away at first.
 */
export function assignmentActions(read, changed, date = "") {
  const action = (name, kind, work) => ({
    name,
    kind,
    text: words(name),
    primary: !kind,
    act: async () => work(await stillWanted(read())).finally(changed),
  });
  return [action("giveAway", "", (assignment) => giveAway(assignment, date)), action("end", "danger", end)];
}

export async function assign({ space, date }, person = null) {
  const { items: assigned } = await stillWanted(api.get(pathOf({ space_id: space.id })));
  const who = person ? knownPerson(person) : personPicker({ guests: false });
  const desks = space.seats.filter((each) => each.kind !== "room").map((each) => [each.id, each.label]);
  const seat = choice(desks, "", { name: "seat", required: true });
  const min = today(space.timezone);
  const from = dateInput({ name: "from", value: [date, min].sort()[1], min, required: true });
  const until = dateInput({ name: "until", min: from.value });
  from.addEventListener("input", () => until.setAttribute("min", from.value));
  const days = weekdayPicker(translate("book.weekdays"), WEEKDAYS);
  days.node.addEventListener("change", () =>
    days.node.querySelector("input")?.setCustomValidity(days.read().length ? "" : words("someDay")),
  );
  const warnings = el("div", { class: "warn", role: "status" });
  const isSucceeded = (desk) =>
    desk.holders_last_day &&
    (!desk.until || desk.until >= from.value) &&
    desk.seat_id === seat.value &&
    (!until.value || until.value > desk.holders_last_day) &&
    desk.weekdays.some((day) => days.read().includes(day));
  const successionText = (desk) =>
    words("succeeds", { name: nameOf(desk.user), date: dayName(desk.holders_last_day) });
  const showWarnings = () => {
    const coming = (space.seats.find(({ id }) => id === seat.value)?.outages ?? []).filter(
      (outage) =>
        dateOf(outage.ends_at) >= from.value && (!until.value || dateOf(outage.starts_at) <= until.value),
    );
    const texts = [...assigned.filter(isSucceeded).map(successionText), ...coming.map(outageText)];
    fill(
      warnings,
      texts.map((text) => el("p", { text })),
    );
    warnings.hidden = !texts.length;
  };
  for (const input of [seat, from, until, days.node]) input.addEventListener("input", showWarnings);
  showWarnings();
  const made = await form({
    title: words("assign"),
    content: [
      who.node,
      field(translate("book.seat"), seat),
      warnings,
      stack(
        field(translate("mine.awayFrom"), from),
        field(translate("mine.awayTo"), until, words("noEndHint")),
      ),
      days.node,
    ],
    work: async () => {
      const { id } = await who.read();
      const dates = { from: from.value, until: until.value || null, weekdays: days.read() };
      return send(space, { seat_id: seat.value, user_id: id, ...dates });
    },
  });
  if (made) toast(words("assigned", { what: titleOf(made) }));
}

/**
 * Create a fixed desk assignment, prompting about any conflicting bookings. Resolve with the assignment, or with null
 * if the user cancels the prompt.
 */
async function send(space, terms) {
  for (let consent = takeConsent(terms) ?? {}; consent;) {
    try {
      return await api.post(pathOf({ space_id: space.id }), { ...terms, ...consent });
    } catch (problem) {
      if (problem.code === "outcome-unknown") keepConsent(terms, consent);
      if (problem.code !== "affected-changed") throw problem;
      const { affected } = problem.body;
      consent = affected.count ? await consentTo(space, affected) : {};
    }
  }
  return null;
}

async function namesOf(space, bookings) {
  const dates = [...new Set(bookings.map((each) => dateOf(each.starts_at)))].slice(0, MAX_NAMED_DAYS);
  const days = await Promise.all(dates.map((date) => api.get(spacePath(space.id, "day"), { date })));
  const items = days.flatMap((each) => each.items);
  return new Map(items.map(({ id, user, guest }) => [id, user ? nameOf(user) : guest?.name]));
}

async function consentTo(space, { count, bookings, token }) {
  const names = await namesOf(space, bookings);
  const row = (each) =>
    el(
      "li",
      { data: { booking: each.id } },
      el("b", { text: names.get(each.id) ?? "" }),
      el("span", { text: `${dayName(each.starts_at)}, ${hoursName(each.starts_at, each.ends_at)}` }),
    );
  return askAboutAffected({
    title: words("assign"),
    count,
    token,
    rows: bookings.map(row),
    sentence: words("inTheWay", { count }),
  });
}

async function end(assignment) {
  const until = dateInput({ name: "until", ...remainingDays(assignment) });
  const what = titleOf(assignment);
  const ended = await form({
    title: words("end"),
    content: [el("p", { text: what }), field(translate("mine.awayTo"), until, words("endHint"))],
    danger: true,
    work: () =>
      until.value ? api.patch(pathOf(assignment), { until: until.value }) : api.delete(pathOf(assignment)),
  });
  if (ended)
    toast(until.value ? words("endsOn", { what, date: dayName(until.value) }) : words("ended", { what }));
}
