// The dialog that books a room: for whom, its title, attendees and repeat. The screen below it has chosen the time.

import { actingFor } from "../../lib/acting.js";
import { ValidationError } from "../../lib/components.js";
import { stillWanted } from "../../lib/dialog.js";
import { choice, choiceOf, el, find, setText } from "../../lib/dom.js";
import { allowSending, field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { isStaff, nameOf, user } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { dateOf } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";
import { AnswerFields } from "../answers/fields.js";
import { represented } from "../book/acting_line.js";
import { obstacleText } from "../book/sentences.js";
import { summaryLines } from "../book/summary.js";
import { confirmIfFinal } from "../book/terms.js";
import { personPicker } from "../desk/person_picker.js";
import { placedText } from "../mine/labels.js";
import { sendSeries } from "../mine/series.js";
import { sendBooking } from "../outcome/index.js";
import { costLine } from "../passes/cost.js";
import { attendeeField, titleField } from "./attendees.js";
import { otherRoomsField } from "./other_rooms.js";
import { rulesOn } from "./series_text.js";
import { warnOfUnmailed } from "./unmailed.js";

const TIMES = [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 16, 20, 26, 52];
const USUAL_TIMES = 12;
const OTHER = "other"; // The choice of staff who book for a person whom they search for.

/** Build "Who it’s for", or return null for a user who may book for nobody else. `read()` resolves with the owner's id. */
async function ownerField(spaceId) {
  const options = (await represented()).map((person) => [
    person.id,
    translate("book.for-other", { login: nameOf(person) }),
  ]);
  if (isStaff(spaceId)) options.push([OTHER, translate("rooms.forOther")]);
  if (!options.length) return null;
  const select = choice([["", translate("book.for-me")], ...options], actingFor(), { name: "owner" });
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

/** Open the booking dialog for a room (a row of a `Day`) in these slots. Resolve when the dialog closes. */
export async function bookRoom(day, row, first, last) {
  const { seat } = day.rows[row];
  const owner = await stillWanted(ownerField(day.space.id));
  const picked = day.place(row, first, last);
  let place = picked;
  const title = titleField();
  const answers = new AnswerFields();
  answers.show(picked);
  const people = attendeeField(seat.capacity, [], () => owner?.id() ?? user().id);
  const cost = costLine(day.space.id, { onUnaffordable: () => allowSending(title.node, false) });
  const summary = summaryLines(cost);
  const rules = rulesOn(dateOf(day.slots[first].starts_at)).map(({ rrule, name }) => [rrule, name]);
  const repeat = choice([["", translate("rooms.once")], ...rules], "", { name: "repeat" });
  const times = choiceOf(TIMES, String, USUAL_TIMES, { name: "times" });
  const timesField = field(translate("rooms.times"), times);
  const update = () => {
    const { seat_id, starts_at, slots, here } = place;
    const hasLimits = (owner?.id() ?? "") === actingFor(); // The day's limits say nothing about another owner.
    const obstacle = place === picked ? obstacleText(day, { row, first, last }, hasLimits) : "";
    summary.show(place, obstacle);
    allowSending(title.node, !obstacle);
    repeat.disabled = Boolean(here); // A series cannot start in the slot in progress.
    timesField.hidden = !repeat.value;
    cost?.update({ seat_id, starts_at, slots, user_id: owner?.id() }, Boolean(repeat.value));
  };
  const others = otherRoomsField((offer) => {
    place = offer;
    people.setCapacity(offer.capacity);
    setText(find(/** @type {HTMLElement} */ (others.node.closest("dialog")), "h2"), offer.label);
    update();
  });
  /** Offer other rooms in the open dialog, so that its title and attendees are kept. */
  const offerOthers = async (problem) => {
    if (!["seat-taken", "room-gap", "out-of-service"].includes(problem.code)) throw problem;
    const lost = labelOf(place.space_id, place.seat_id);
    if (!(await others.search(place, people.headcount(), owner?.id()).catch(() => false))) throw problem;
    throw new ValidationError(translate("rooms.justTaken", { seat: lost }));
  };
  for (const node of [repeat, owner?.node]) node?.addEventListener("change", update);
  const closed = form({
    title: seat.label,
    content: [
      owner?.node,
      title.node,
      people.node,
      answers.node,
      field(translate("book.repeat"), repeat),
      timesField,
      others.node,
    ],
    summary: summary.node,
    send: translate("book.confirm"),
    work: async () => {
      const user_id = await owner?.read();
      const { space_id, seat_id, starts_at, slots, here } = place;
      const body = { space_id, seat_id, starts_at, slots, user_id, subject: title.read(), ...people.read() };
      Object.assign(body, answers.read());
      if (!(await confirmIfFinal({ ...place, user_id: user_id ?? user().id }))) return null;
      if (!repeat.value)
        return await sendBooking("/api/v1/bookings", { ...body, here }, place).catch(offerOthers);
      const series = { ...body, rrule: `${repeat.value};COUNT=${times.value}`, mode: "free" };
      return sendSeries("/api/v1/series", series, space_id);
    },
  });
  update();
  const result = await closed;
  if (result?.items) warnOfUnmailed(result.items.flatMap(({ booking }) => booking?.attendees ?? []));
  else if (result) {
    toast(placedText(result, "book.done"));
    warnOfUnmailed(result.attendees);
  }
}
