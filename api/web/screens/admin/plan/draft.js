// The plan editor's unsaved state: desk positions, new desks, background images, the selection and the undo history.
// This module makes no requests.

import { boxesOf, isPlaced } from "../../../lib/plan/geometry.js";
import { floorsOf, pictureOf } from "../../../lib/spaces.js";
import { MAX_PLAN_SIZE } from "../facts.js";

const MAX_UNDO = 200;
const MAX_LABEL = 100;
const FIRST_DESK = { x: 0, y: 0, width: 120, height: 72, turn: 0 };

const within = (value, least) => Math.min(MAX_PLAN_SIZE, Math.max(least, Math.round(value)));
const same = (a, b) =>
  a === b ||
  Boolean(a && b && ["x", "y", "width", "height", "turn", "floor"].every((key) => a[key] === b[key]));

export class Draft {
  /** `changed(settled)` is called after each change; `settled` is false in the middle of a drag. */
  constructor(space, changed) {
    this.changed = changed;
    this.copies = 0;
    /** @type {Set<string>} */
    this.selected = new Set();
    /** @type {any} */
    this.model = null; // the template box whose size and rotation the next placed desk copies
    /** @type {any} */
    this.now = null;
    /** @type {any} */
    this.saved = null;
    /** @type {any[]} */
    this.past = [];
    /** @type {any[]} */
    this.future = [];
    this.load(space);
    this.floor =
      floorsOf([...this.now.places.values()])[0] ??
      floorsOf(space.pictures ?? [])[0] ??
      floorsOf(space.seats)[0] ??
      "";
  }

  /** Reset the draft to the stored state of `space` and clear the undo history. */
  load(space) {
    const placed = space.seats.filter(isPlaced);
    const places = new Map();
    for (const floor of floorsOf(placed)) {
      const here = placed.filter((seat) => (seat.floor ?? "") === floor);
      for (const [at, box] of boxesOf(here).entries()) places.set(here[at].id, { ...box, floor });
    }
    const pictures = new Map(floorsOf(space.pictures ?? []).map((floor) => [floor, pictureOf(space, floor)]));
    // State snapshots are immutable, so undo only has to keep references to earlier snapshots.
    this.saved = { seats: new Map(space.seats.map((seat) => [seat.id, seat])), places, pictures };
    [this.now, this.past, this.future] = [this.saved, [], []];
    this.selected = new Set([...this.selected].filter((id) => places.has(id)));
  }

  floors() {
    const named = [...this.now.pictures.keys(), this.floor].map((floor) => ({ floor }));
    const waiting = [...this.now.seats.values()].filter(
      (seat) => seat.floor && !this.saved.places.has(seat.id),
    );
    return floorsOf([...this.now.places.values(), ...named, ...waiting]);
  }

  /** Return the IDs of the desks on the current floor, in the space's seat order. */
  here = () => [...this.now.seats.keys()].filter((id) => this.now.places.get(id)?.floor === this.floor);

  /**
   * Return the IDs of the unplaced desks available on this floor: those assigned to it or to no floor, and those
   * removed from any floor's plan in this draft.
   */
  unplaced = () =>
    [...this.now.seats]
      .filter(
        ([id, { floor }]) =>
          !this.now.places.has(id) && (!floor || floor === this.floor || this.saved.places.has(id)),
      )
      .map(([id]) => id);

  /** Return the unplaced seats that the draw tool places: the desks or, once those are placed, the next room. */
  drawable() {
    const desks = this.unplaced().filter((id) => this.now.seats.get(id).kind !== "room");
    return desks.length ? desks : this.unplaced().slice(0, 1);
  }

  boxes = (ids = [...this.selected]) => ids.map((id) => this.now.places.get(id));

  label = (id) => this.now.seats.get(id).label;

  isMoved = (id) => !same(this.now.places.get(id), this.saved.places.get(id));

  nextDesk = () => this.model ?? this.boxes(this.here())[0] ?? FIRST_DESK;

  select(ids, settled = true) {
    this.selected = new Set(ids);
    if (this.selected.size === 1) [this.model] = this.boxes();
    this.changed(settled);
  }

  toggle(id) {
    this.select(
      this.selected.has(id) ? [...this.selected].filter((each) => each !== id) : [...this.selected, id],
    );
  }

  showFloor(floor) {
    [this.floor, this.model] = [floor, null];
    this.select([]);
  }

  /** Push the current state onto the undo stack and clear the redo stack. */
  remember() {
    this.past = [...this.past.slice(1 - MAX_UNDO), this.now];
    this.future = [];
  }

  /**
   * Move the desks to `boxes` on the current floor and select them. If any box is past the top or left edge, all boxes
   * are shifted back together.
   */
  put(ids, boxes, settled = true) {
    const [left, top] = ["x", "y"].map((axis) => Math.min(0, ...boxes.map((box) => box[axis])));
    const places = new Map(this.now.places);
    for (const [at, id] of ids.entries()) {
      const { x, y, width, height, turn } = boxes[at];
      places.set(id, {
        x: within(x - left, 0),
        y: within(y - top, 0),
        width: within(width, 1),
        height: within(height, 1),
        turn: ((Math.round(turn) % 360) + 360) % 360,
        floor: this.floor,
      });
    }
    this.now = { ...this.now, places };
    this.select(ids, settled);
  }

  /** Replace the selected boxes with `shape(boxes)`, as one undo step. */
  reshape(shape) {
    if (!this.selected.size) return;
    this.remember();
    this.put([...this.selected], shape(this.boxes()));
  }

  /** Place the desks `ids` (by default the unplaced desks) on `boxes`, in order, until either list runs out. */
  place(boxes, ids = this.drawable()) {
    if (!ids.length) return;
    this.remember();
    [this.model] = boxes;
    this.put(ids.slice(0, boxes.length), boxes.slice(0, ids.length));
  }

  /** Duplicate the selection onto `boxes`, using up unplaced seats of the same kind before creating new ones. */
  duplicate(boxes) {
    this.remember();
    const [waiting, seats] = [this.unplaced(), new Map(this.now.seats)];
    const labels = new Set([...seats.values()].map((seat) => seat.label.toLowerCase()));
    const ids = [...this.selected].map((source) => {
      const at = waiting.findIndex((id) => seats.get(id).kind === seats.get(source).kind);
      if (at >= 0) return waiting.splice(at, 1)[0];
      this.copies += 1;
      const id = `+${this.copies}`; // a temporary ID; stored IDs never start with "+"
      seats.set(id, { ...seats.get(source), id, label: nextLabel(seats.get(source).label, labels) });
      return id;
    });
    this.now = { ...this.now, seats };
    this.put(ids, boxes);
  }

  /** Remove the selected desks from the plan. A desk that was created in this draft is deleted entirely. */
  takeOff() {
    if (!this.selected.size) return;
    this.remember();
    const [places, seats] = [new Map(this.now.places), new Map(this.now.seats)];
    for (const id of this.selected) {
      places.delete(id);
      if (!this.saved.seats.has(id)) seats.delete(id);
    }
    this.now = { ...this.now, places, seats };
    this.select([]);
  }

  /** Set the current floor's background image, or remove it if `picture` is null. */
  setPicture(picture) {
    this.remember();
    const pictures = new Map(this.now.pictures);
    if (picture) pictures.set(this.floor, picture);
    else pictures.delete(this.floor);
    this.now = { ...this.now, pictures };
    this.changed(true);
  }

  undo = () => this.travel(this.past, this.future);

  redo = () => this.travel(this.future, this.past);

  travel(from, to) {
    if (!from.length) return;
    to.push(this.now);
    this.now = from.pop();
    this.select(this.here().filter((id) => this.selected.has(id)));
  }

  /** Return the floors whose background image has unsaved changes. */
  changedPictures() {
    const [now, saved] = [this.now.pictures, this.saved.pictures];
    return [...new Set([...now.keys(), ...saved.keys()])].filter(
      (floor) => now.get(floor) !== saved.get(floor),
    );
  }

  /** Mark a floor's background image as saved, so that retrying a failed save does not upload it again. */
  pictureSaved(floor) {
    const pictures = new Map(this.saved.pictures).set(floor, this.now.pictures.get(floor));
    this.saved = { ...this.saved, pictures };
  }

  isDirty = () => [...this.now.seats.keys()].some(this.isMoved) || this.changedPictures().length > 0;

  /**
   * Return the desks to add and to change, in API format. On a changed floor, desks without an explicit size are given
   * their displayed size, because that size depends on their neighbours' positions. Their x and y are kept.
   */
  seatChanges() {
    const touched = [...this.now.seats.keys()].filter(this.isMoved);
    const floors = new Set(
      touched.flatMap((id) => [this.now, this.saved].map(({ places }) => places.get(id)?.floor)),
    );
    const added = [];
    const changed = [];
    for (const [id, seat] of this.now.seats) {
      const place = this.now.places.get(id);
      if (!this.saved.seats.has(id)) {
        const { label, zone, attributes, fields, kind, capacity } = seat;
        added.push({ label, zone: zone ?? "", attributes, fields, kind, capacity, ...fieldsOf(place) });
      } else if (this.isMoved(id)) changed.push({ id, ...fieldsOf(place) });
      else if (place && floors.has(place.floor) && !(seat.width && seat.height))
        changed.push({ id, ...fieldsOf(place, seat.x, seat.y) });
    }
    return { added, changed };
  }
}

function fieldsOf(place, x = Math.floor(place?.x / 100), y = Math.floor(place?.y / 100)) {
  if (!place) return { x: null, y: null, offset_x: 0, offset_y: 0, width: 0, height: 0 };
  const { width, height, turn, floor } = place;
  return { x, y, offset_x: place.x - 100 * x, offset_y: place.y - 100 * y, width, height, turn, floor };
}

/** Return the next label that is not in `taken`, and add it to `taken`. "Desk 7" gives "Desk 8"; "Booth" gives "Booth 2". */
function nextLabel(label, taken) {
  const [, stem, digits] = /^(.*?)(\d{1,9})$/s.exec(label) ?? ["", `${label} `, "1"];
  for (let number = Number(digits) + 1; ; number += 1) {
    const tail = String(number).padStart(digits.length, "0");
    const next = stem.slice(0, MAX_LABEL - tail.length) + tail;
    if (taken.has(next.toLowerCase())) continue;
    taken.add(next.toLowerCase());
    return next;
  }
}
