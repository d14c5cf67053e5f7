// Form fields that list a new space's desks and meeting rooms, used in the setup guide and the "New space" dialog.

import { controlRow, el } from "../../lib/dom.js";
import { changedOf, field, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { floorsOf } from "../../lib/spaces.js";
import { button } from "../../lib/ui.js";
import { MAX_CAPACITY } from "./facts.js";
import { USUAL_CAPACITY } from "./rooms.js";
import { changeSeats, removalOf } from "./seat_forms.js";
import { checkedNames, nameKey, seatListField, seatListOf } from "./seat_list.js";

/** Convert seats to form values: the desk and room lists of each floor, and a room capacity. Floors with desks come first. */
export function typedOf(seats) {
  const names = (floor, isRoom) =>
    seatListOf(
      seats
        .filter((seat) => (seat.floor ?? "") === floor && Boolean(seat.capacity) === isRoom)
        .map((seat) => seat.label),
    );
  const floors = (seats.length ? floorsOf(seats) : [""])
    .map((floor) => ({ floor, desks: names(floor, false), rooms: names(floor, true) }))
    .sort((one, other) => Number(!one.desks) - Number(!other.desks));
  return { floors, capacity: seats.find((seat) => seat.capacity)?.capacity ?? USUAL_CAPACITY };
}

/** Build the inputs for one floor. Desks are required only on the first floor in the form. */
function floorFields(typed, { isFirst, autofocus }) {
  const name = el("input", { name: "floor", value: typed.floor, maxlength: 100, autocomplete: "off" });
  const desks = seatListField({
    value: typed.desks,
    label: translate("book.seats"),
    autofocus,
    required: isFirst,
  });
  const rooms = el("input", {
    name: "rooms",
    value: typed.rooms,
    placeholder: t("list.roomsExample"),
    autocomplete: "off",
    spellcheck: "false",
  });
  const nameField = field(translate("book.floor"), name);
  const node = el(
    "div",
    { class: "seat-list seat-floor single-column" },
    nameField,
    desks.node,
    field(t("list.rooms"), rooms),
  );
  return { node, name, nameField, desks: desks.input, rooms };
}

/**
 * Build the inputs for a space's floors, desks and rooms. `read()` returns the seats in API format or throws
 * ValidationError; `typed()` returns the raw input values.
 */
export function placeFields(typed = typedOf([]), autofocus = false) {
  const floors = typed.floors.map((floor, number) =>
    floorFields(floor, { isFirst: !number, autofocus: autofocus && !number }),
  );
  const capacity = numberInput({
    name: "capacity",
    value: typed.capacity,
    min: 1,
    max: MAX_CAPACITY,
    required: true,
  });
  const capacityField = field(t("list.capacity"), capacity, t("list.capacityHint"));
  const update = () => {
    capacityField.hidden = capacity.disabled = !floors.some(({ rooms }) => rooms.value.trim());
    floors[0].nameField.hidden = floors.length === 1 && !typed.floors[0].floor;
  };
  const addFloor = () => {
    floors[0].name.value ||= "1";
    const added = floorFields(
      { floor: String(floors.length + 1), desks: "", rooms: "" },
      { isFirst: false, autofocus: false },
    );
    floors.at(-1)?.node.after(added.node);
    floors.push(added);
    update();
    added.desks.focus();
  };
  const node = el(
    "fieldset",
    { class: "seat-list single-column", on: { input: update } },
    floors.map((floor) => floor.node),
    controlRow(button(t("plan.addFloor"), addFloor, "", { data: { act: "addFloor" } })),
    capacityField,
  );
  update();
  return {
    node,
    typed: () => ({
      floors: floors.map(({ name, desks, rooms }) => ({
        floor: name.value,
        desks: desks.value,
        rooms: rooms.value,
      })),
      capacity: capacity.value,
    }),
    read() {
      const seats = [];
      const add = (input, fields) => {
        const listed = seats.map((seat) => seat.label);
        seats.push(...checkedNames(input.value, [], listed).map((label) => ({ label, ...fields })));
      };
      for (const { name, desks } of floors) add(desks, { floor: name.value.trim() });
      for (const { name, rooms } of floors)
        add(rooms, { floor: name.value.trim(), kind: "room", capacity: parseNumber(capacity.value) });
      return seats;
    },
  };
}

/**
 * Add, change and remove seats so that the space matches `listed`. Names are compared case-insensitively. Existing
 * rooms keep their capacities unless `resize` is true.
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
    const { label, kind = "desk", capacity, floor } = wanted.get(nameKey(seat.label)) ?? seat;
    const changes = changedOf(
      { kind: "desk", ...seat, floor: seat.floor ?? "" },
      { label, kind, floor: floor ?? "", ...(capacity && (resize || !seat.capacity) && { capacity }) },
    );
    if (Object.keys(changes).length) body.change.push({ id: seat.id, ...changes });
  }
  return Object.values(body).every((each) => !each.length) || changeSeats(held, body);
}
