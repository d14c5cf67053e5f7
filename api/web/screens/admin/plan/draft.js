// The plan as it is being edited: places, new desks, drawings, the selection, and undo. Nothing is sent from here.

import { boxesOf, isPlaced } from "../../../lib/plan/geometry.js";
import { floorsOf, pictureOf } from "../../../lib/spaces.js";

const MAX_UNDO = 200;
const MAX_LENGTH = 100_000_000; // of a coordinate or a side, as the cluster takes them
const MAX_LABEL = 100;
const FIRST_DESK = { x: 0, y: 0, width: 120, height: 72, turn: 0 };

const within = (value, least) => Math.min(MAX_LENGTH, Math.max(least, Math.round(value)));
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
    this.model = null; // the box that the next placed desk takes after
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

  /** Start again from a space as it is stored. */
  load(space) {
    const placed = space.seats.filter(isPlaced);
    const places = new Map();
    for (const floor of floorsOf(placed)) {
      const here = placed.filter((seat) => (seat.floor ?? "") === floor);
      for (const [at, box] of boxesOf(here).entries()) places.set(here[at].id, { ...box, floor });
    }
    const pictures = new Map(floorsOf(space.pictures ?? []).map((floor) => [floor, pictureOf(space, floor)]));
    // A version is never modified, so undo only has to keep the earlier ones.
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

  /** The ids of the desks on the floor that is shown, in the order of the space. */
  here = () => [...this.now.seats.keys()].filter((id) => this.now.places.get(id)?.floor === this.floor);

  /** The desks that can be placed here: those of this floor or of none, and those just taken off a plan. */
  unplaced = () =>
    [...this.now.seats]
      .filter(
        ([id, { floor }]) =>
          !this.now.places.has(id) && (!floor || floor === this.floor || this.saved.places.has(id)),
      )
      .map(([id]) => id);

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

  /** Begin a step that undo takes back as a whole. */
  remember() {
    this.past = [...this.past.slice(1 - MAX_UNDO), this.now];
    this.future = [];
  }

  /** Put desks onto boxes of this floor and select them. Boxes beyond the top or left edge are moved in together. */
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

  /** Replace the selected boxes by `shape(boxes)`, as one step. */
  reshape(shape) {
    if (!this.selected.size) return;
    this.remember();
    this.put([...this.selected], shape(this.boxes()));
  }

  /** Put these unplaced desks, by default the next ones, onto as many of the boxes as there are desks. */
  place(boxes, ids = this.unplaced()) {
    if (!ids.length) return;
    this.remember();
    [this.model] = boxes;
    this.put(ids.slice(0, boxes.length), boxes.slice(0, ids.length));
  }

  /** Put copies of the selection onto `boxes`: first the desks that wait for a place, then new ones. */
  duplicate(boxes) {
    this.remember();
    const [waiting, seats] = [this.unplaced(), new Map(this.now.seats)];
    const labels = new Set([...seats.values()].map((seat) => seat.label.toLowerCase()));
    const ids = [...this.selected].map((source, at) => {
      if (at < waiting.length) return waiting[at];
      this.copies += 1;
      const id = `+${this.copies}`; // no stored id begins so
      seats.set(id, { ...seats.get(source), id, label: nextLabel(seats.get(source).label, labels) });
      return id;
    });
    this.now = { ...this.now, seats };
    this.put(ids, boxes);
  }

  /** Take the selection off the plan. A desk that exists only in this draft goes altogether. */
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

  /** Set the drawing of this floor; null removes it. */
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

  /** The floors whose drawing differs from the stored one. */
  changedPictures() {
    const [now, saved] = [this.now.pictures, this.saved.pictures];
    return [...new Set([...now.keys(), ...saved.keys()])].filter(
      (floor) => now.get(floor) !== saved.get(floor),
    );
  }

  /** Note that the drawing of a floor is stored, so that a second attempt to save does not send it again. */
  pictureSaved(floor) {
    const pictures = new Map(this.saved.pictures).set(floor, this.now.pictures.get(floor));
    this.saved = { ...this.saved, pictures };
  }

  isDirty = () => [...this.now.seats.keys()].some(this.isMoved) || this.changedPictures().length > 0;

  /**
   * The desks to add and to change, with the fields of the API. On a floor that changes, desks without a size get
   * the one that they are shown with, since it follows from their neighbours' places. Their x and y stay.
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
        const { label, zone, attributes, fields } = seat;
        added.push({ label, zone: zone ?? "", attributes, fields, ...fieldsOf(place) });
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

/** "Desk 7" gives "Desk 8" and "Booth" gives "Booth 2", or the next that is not in `taken`, which it joins. */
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
