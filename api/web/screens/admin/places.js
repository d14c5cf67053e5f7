// The desks and meeting rooms of a new space, in the setup guide and in the "New space" dialog.

import { el } from "../../lib/dom.js";
import { changedOf, field, t } from "./forms.js";
import { MAX_CAPACITY, USUAL_CAPACITY } from "./rooms.js";
import { changeSeats, removalOf } from "./seat_forms.js";
import { checkedNames, nameKey, seatListField, seatListOf } from "./seat_list.js";

/** What the fields hold for a space that has these seats. */
export function typedOf(seats) {
  const names = (isRoom) =>
    seatListOf(seats.filter((seat) => Boolean(seat.capacity) === isRoom).map((seat) => seat.label));
  const capacity = seats.find((seat) => seat.capacity)?.capacity ?? USUAL_CAPACITY;
  return { desks: names(false), rooms: names(true), capacity };
}

/** `read()` gives the seats as the API takes them, or throws a ValidationError; `typed()` gives the fields unchecked. */
export function placeFields(typed = typedOf([]), autofocus = false) {
  const desks = seatListField({ value: typed.desks, label: t("seats"), autofocus });
  const rooms = el("input", {
    name: "rooms",
    value: typed.rooms,
    placeholder: t("list.roomsExample"),
    autocomplete: "off",
    spellcheck: "false",
  });
  const capacity = el("input", {
    type: "number",
    name: "capacity",
    value: typed.capacity,
    min: 1,
    max: MAX_CAPACITY,
    required: true,
  });
  const capacityField = field(t("list.capacity"), capacity, t("list.capacityHint"));
  const update = () => {
    capacityField.hidden = capacity.disabled = !rooms.value.trim();
  };
  rooms.addEventListener("input", update);
  update();
  const roomOf = (label) => ({ label, kind: "room", capacity: capacity.valueAsNumber });
  return {
    node: el("fieldset", { class: "seat-list" }, desks.node, field(t("list.rooms"), rooms), capacityField),
    typed: () => ({ desks: desks.input.value, rooms: rooms.value, capacity: capacity.value }),
    read() {
      const names = desks.read();
      return [...names.map((label) => ({ label })), ...checkedNames(rooms.value, [], names).map(roomOf)];
    },
  };
}

/**
 * Make the seats of the space those of the lists. A name that only changed its case is the same seat. Rooms
 * keep their own capacities unless `resize`.
 */
export function matchSeats(held, listed, resize = false) {
  const { seats } = held.space;
  const wanted = new Map(listed.map((each) => [nameKey(each.label), each]));
  const known = new Set(seats.map((seat) => nameKey(seat.label)));
  const body = {
    add: listed.filter((each) => !known.has(nameKey(each.label))),
    ...removalOf(
      held,
      seats.filter((seat) => !wanted.has(nameKey(seat.label))),
    ),
  };
  for (const seat of seats) {
    const { label, kind = "desk", capacity } = wanted.get(nameKey(seat.label)) ?? seat;
    const changes = changedOf(
      { kind: "desk", ...seat },
      { label, kind, ...(capacity && (resize || !seat.capacity) && { capacity }) },
    );
    if (Object.keys(changes).length) body.change.push({ id: seat.id, ...changes });
  }
  return Object.values(body).every((each) => !each.length) || changeSeats(held, body);
}
