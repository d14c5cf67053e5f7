// The dialog that books a room: for whom, its time, title, attendees and repeat.

import { choice, el, setOptions } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { isStaff, nameOf, user } from "../../lib/session.js";
import { dateOf, dayName, durationName, hoursName } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { field, form, whenChanged } from "../admin/forms.js";
import { reasonOf } from "../book/sentences.js";
import { personPicker } from "../desk/person_picker.js";
import { represented } from "../mine/data.js";
import { placeName } from "../mine/labels.js";
import { sendSeries } from "../mine/series.js";
import { costLine } from "../passes/cost.js";
import { attendeeField, titleField, warnOfWithheld } from "./attendees.js";
import { rulesOn } from "./series_text.js";

const TIMES = [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 16, 20, 26, 52];
const USUAL_TIMES = "12";
const OTHER = "other"; // The choice of staff who book for a person whom they search for.

/** Replace a dropdown's options. Keep the selected value if it is still offered, otherwise select `fallback`. */
export function refill(select, options, fallback) {
  setOptions(select, options, options.some(([value]) => value === select.value) ? select.value : fallback);
}

/** Build the start and end dropdowns, limited to one room's free slots. `read()` returns the chosen room and time. */
function timeFields(day, row, first, last) {
  const starts = day.slots.flatMap((slot, column) =>
    column === first || day.state(row, column) === "free" ? [[String(column), slot.name]] : [],
  );
  const start = choice(starts, String(first), { name: "start" });
  const end = choice([], "", { name: "slots" });
  const offerEnds = () => {
    const from = Number(start.value);
    const ends = [];
    for (let to = from; to === from || (day.slots[to] && day.over(row, from, to) === "free"); to += 1) {
      const [, time] = hoursName(day.slots[from].starts_at, day.slots[to].ends_at).split("–");
      const slots = to - from + 1;
      ends.push([String(slots), `${time} (${durationName(slots * day.space.slot_minutes)})`]);
    }
    refill(end, ends, String(Math.min(Number(end.value) || last - first + 1, ends.length)));
  };
  whenChanged([start], offerEnds);
  return {
    node: el(
      "div",
      { class: "rooms-search" },
      field(translate("mine.time"), start),
      field(translate("rooms.end"), end),
    ),
    read: () => day.place(row, Number(start.value), Number(start.value) + Number(end.value) - 1),
  };
}

/** Build "Who it’s for", or return null for a user who may book for nobody else. `read()` resolves with the owner's id. */
async function ownerField(spaceId) {
  const options = (await represented()).map((person) => [
    person.id,
    translate("book.for-other", { login: nameOf(person) }),
  ]);
  if (isStaff(spaceId)) options.push([OTHER, translate("rooms.forOther")]);
  if (!options.length) return null;
  const select = choice([["", translate("book.for-me")], ...options], "", { name: "owner" });
  const picker = personPicker({ guests: false, label: translate("rooms.owner") });
  const node = el("div", { class: "rooms-picker" }, field(translate("book.for"), select));
  select.addEventListener("change", () =>
    select.value === OTHER ? node.append(picker.node) : picker.node.remove(),
  );
  return {
    node,
    id: () => (select.value === OTHER ? picker.memberId() : select.value) || undefined,
    read: async () => (select.value === OTHER ? (await picker.read()).id : select.value) || undefined,
  };
}

/** Open the booking dialog for a room (a row of a `Day`) with these slots preselected. Resolve when the dialog closes. */
export async function bookRoom(day, row, first, last) {
  const { seat } = day.rows[row];
  const refusal = day.refusal(first, last, row);
  // Open the dialog anyway, because it offers times that the limits allow.
  if (refusal) toast(reasonOf(refusal), { kind: "bad" });
  const owner = await ownerField(day.space.id);
  const [time, title, people] = [
    timeFields(day, row, first, last),
    titleField(),
    attendeeField(seat.capacity, [], () => owner?.id() ?? user().id),
  ];
  const cost = costLine(day.space.id);
  const rules = rulesOn(dateOf(day.slots[first].starts_at)).map(({ rrule, name }) => [rrule, name]);
  const repeat = choice([["", translate("rooms.once")], ...rules], "", { name: "repeat" });
  const counts = TIMES.map((count) => [String(count), String(count)]);
  const times = choice(counts, USUAL_TIMES, { name: "times" });
  const timesField = field(translate("rooms.times"), times);
  const update = () => {
    const { seat_id, starts_at, slots, here } = time.read();
    repeat.disabled = here; // A series cannot start in the slot in progress.
    if (here) repeat.value = "";
    timesField.hidden = !repeat.value;
    cost?.update({ seat_id, starts_at, slots, user_id: owner?.id() }, Boolean(repeat.value));
  };
  for (const node of [repeat, time.node, owner?.node]) node?.addEventListener("change", update);
  update();
  const result = await form({
    title: `${seat.label}, ${dayName(day.slots[first].starts_at, "weekday")}`,
    content: [
      owner?.node,
      time.node,
      title.node,
      people.node,
      field(translate("book.repeat"), repeat),
      timesField,
      cost?.node,
    ],
    send: translate("book.confirm"),
    work: async () => {
      const { space_id, seat_id, starts_at, slots, here } = time.read();
      const user_id = await owner?.read();
      const body = { space_id, seat_id, starts_at, slots, user_id, subject: title.read(), ...people.read() };
      if (!repeat.value) return await api.post("/api/v1/bookings", { ...body, here });
      const series = { ...body, rrule: `${repeat.value};COUNT=${times.value}`, mode: "free" };
      return sendSeries("/api/v1/series", series, space_id);
    },
  });
  if (result?.items)
    warnOfWithheld({ attendees: result.items.flatMap(({ booking }) => booking?.attendees ?? []) });
  else if (result) {
    toast(translate(result.status === "requested" ? "book.asked" : "book.done", { what: placeName(result) }));
    warnOfWithheld(result);
  }
}
