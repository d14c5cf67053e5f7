// The staff dialogs that list, create, change and cancel a person's series and waitlist entries in a space.

import { clusterNow } from "../../lib/clock.js";
import { acts, load } from "../../lib/components.js";
import { confirmDialog, dialog, stillWanted } from "../../lib/dialog.js";
import { choice, el, fill, quietLine } from "../../lib/dom.js";
import { MAX_SERIES_BOOKINGS } from "../../lib/facts.js";
import { field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { allPages } from "../../lib/pages.js";
import { dateInput, datesText } from "../../lib/pickers.js";
import { api, seriesPath, waitlistPath } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { isLive, labelOf } from "../../lib/spaces.js";
import { dateOf, dayName, hoursName } from "../../lib/time.js";
import { button, toast } from "../../lib/ui.js";
import { AnswerFields } from "../answers/fields.js";
import { answersOf } from "../answers/questions.js";
import { otherSeatNote } from "../mine/labels.js";
import { extendSeries, sendSeries } from "../mine/series.js";
import { giveUpSeats } from "../mine/waits.js";
import { personPicker } from "./person_picker.js";
import { placeFields } from "./place_fields.js";

const RULES = {
  weekly: "FREQ=WEEKLY",
  workdays: "FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR",
  monthly: "FREQ=MONTHLY",
};

const words = (key, values) => translate(`desk.plans.${key}`, values);

/** Prompt for a person, then show that person's series and waitlist entries. */
export async function openPlans(view) {
  const who = personPicker({ guests: false });
  const person = await form({
    title: words("title"),
    content: [who.node],
    send: translate("admin.show"),
    work: who.read,
  });
  if (!person) return;
  const body = el("div", { class: "desk-plans", tabindex: -1 });
  const plans = { ...view, person, redraw: () => load(body, () => draw(body, plans)) };
  await plans.redraw();
  dialog({ title: nameOf(person), content: body }).addEventListener("close", view.again);
}

async function draw(body, plans) {
  const whose = { user_id: plans.person.id };
  const [records, waitlist] = await Promise.all([
    allPages("/api/v1/series", { when: "upcoming", ...whose }),
    api.get("/api/v1/waitlist", whose),
  ]);
  const isHere = (each) => each.space_id === plans.space.id;
  const series = [];
  for (const { id } of records.items) {
    const { items, rrule } = await api.get(seriesPath(id));
    const ahead = items.filter(
      (each) => isHere(each) && isLive(each) && Date.parse(each.starts_at) > clusterNow(),
    );
    if (ahead.length) series.push(seriesRow(plans, { id, rrule }, ahead));
  }
  const entries = waitlist.items.filter((each) => isHere(each) && each.status !== "promoted");
  const list = (rows) => (rows.length ? el("ul", {}, rows) : quietLine(words("none")));
  fill(
    body,
    el("h3", { text: words("series") }),
    list(series),
    action(plans, "newSeries", () => newSeries(plans)),
    el("h3", { text: translate("mine.waiting") }),
    list(entries.map((each) => entryRow(plans, each))),
    action(plans, "join", () => join(plans)),
  );
}

/** Build a button that runs `work` and then reloads the series and waitlist entries. */
const action = (plans, name, work, kind = "") =>
  button(words(name), () => work().finally(plans.redraw), kind, { data: { act: name } });

function row(place, detail, data, ...actions) {
  const seat = place.seat_id ? labelOf(place.space_id, place.seat_id) : translate("book.any-seat");
  return el(
    "li",
    { data },
    el("strong", { text: `${seat}, ${hoursName(place.starts_at, place.ends_at)}` }),
    el("span", { text: detail }),
    acts(actions),
  );
}

function seriesRow(plans, { id, rrule }, ahead) {
  const [first, last] = [ahead[0], ahead.at(-1)].map((each) => dateOf(each.starts_at));
  const detail = `${words("bookings", { count: ahead.length })}: ${datesText({ first, last })}`;
  const change = async () => {
    const date = dateField(first);
    const place = await stillWanted(placeFields(plans.space, date, ahead[0]));
    const newDay = () => (date.value === first ? {} : { date: date.value });
    await form({
      title: words("changeSeries"),
      content: [el("p", { text: detail }), field(translate("mine.awayFrom"), date), ...place.fields],
      send: translate("admin.save"),
      work: () => sendSeries(seriesPath(id, "move"), { ...place.read(), ...newDay() }, plans.space.id),
    });
  };
  const cancel = async () => {
    const title = words("cancelSeries");
    if (!(await confirmDialog(detail, { danger: true, title, confirm: title }))) return;
    const { cancelled } = await giveUpSeats(ahead, () => api.post(seriesPath(id, "cancel"), {}));
    toast(words("cancelled", { count: cancelled.length }));
  };
  const actions = [
    action(plans, "change", change),
    action(plans, "extend", () => extendSeries({ id, rrule }, ahead)),
    action(plans, "cancelSeries", cancel, "danger"),
  ];
  return row(ahead[0], detail, { series: id }, ...actions);
}

function entryRow(plans, entry) {
  const day = dayName(dateOf(entry.starts_at));
  const detail = entry.position
    ? words("position", { day, position: entry.position })
    : words("outdated", { day });
  const remove = async () => {
    if (await confirmDialog(detail, { danger: true, title: words("remove"), confirm: words("remove") }))
      await leave(entry);
  };
  const actions = [
    action(plans, "change", () => join(plans, entry)),
    action(plans, "remove", remove, "danger"),
  ];
  return row(
    entry,
    [detail, otherSeatNote(entry)].filter(Boolean).join(" · "),
    { waiting: entry.id },
    ...actions,
  );
}

const leave = (entry) => api.post(waitlistPath(entry.id, "leave"), {});

const dateField = (value) => dateInput({ name: "date", required: true, value });

/** Build the questions for the seat that is chosen in `place`. They begin with the answers of the entry `before`. */
function answerFields(plans, place, before = undefined) {
  const answers = new AnswerFields();
  answers.draft.entered = answersOf(before);
  place.onSeat((seat) => answers.show(seat, before ? "" : plans.person.id));
  return answers;
}

async function newSeries(plans) {
  const date = dateField(plans.date);
  const place = await stillWanted(placeFields(plans.space, date));
  const answers = answerFields(plans, place);
  const repeat = choice(
    Object.entries(RULES).map(([name, rule]) => [rule, words(name)]),
    RULES.weekly,
    { name: "repeat" },
  );
  const count = numberInput({
    name: "count",
    required: true,
    min: 2,
    max: MAX_SERIES_BOOKINGS,
    value: 4,
  });
  await form({
    title: words("newSeries"),
    content: [
      field(translate("mine.awayFrom"), date),
      ...place.fields,
      field(translate("book.repeat"), repeat),
      field(words("count"), count),
      answers.node,
    ],
    send: translate("book.confirm"),
    work: () =>
      sendSeries(
        "/api/v1/series",
        {
          ...place.read(),
          ...answers.read(),
          space_id: plans.space.id,
          user_id: plans.person.id,
          date: date.value,
          rrule: `${repeat.value};COUNT=${parseNumber(count.value)}`,
          mode: "free",
        },
        plans.space.id,
      ),
  });
}

/**
 * Open the dialog that adds a waitlist entry. When editing, the old entry `before` is removed only after the new one is
 * accepted.
 */
async function join(plans, before) {
  const date = dateField(before ? dateOf(before.starts_at) : plans.date);
  const place = await stillWanted(placeFields(plans.space, date, before, [["", translate("book.any-seat")]]));
  const answers = answerFields(plans, place, before);
  const entry = await form({
    title: words(before ? "change" : "join"),
    content: [
      before && el("p", { text: words("losesPlace") }),
      field(translate("book.date"), date),
      ...place.fields,
      answers.node,
    ],
    send: before ? translate("admin.save") : words("join"),
    work: () => {
      const wanted = place.read();
      const having =
        before && !wanted.seat_id ? { attributes: before.attributes, fields: before.fields } : {};
      return api.post("/api/v1/waitlist", {
        ...wanted,
        ...having,
        ...answers.read(),
        space_id: plans.space.id,
        user_id: plans.person.id,
        date: date.value,
      });
    },
  });
  if (!entry) return;
  if (entry.status === "promoted") toast(words("wasFree"));
  if (before && entry.id !== before.id)
    await leave(before).catch((problem) => {
      // Ignore a missing old entry: the new entry became a booking, which removed it.
      if (problem.code !== "waiting-not-found") throw problem;
    });
}
