// Notices when other people may have changed "My bookings": a place in line, a day that was given away, or
// the bookings of a represented person. The user gets no event of their own for these.

import { onClock } from "../../lib/clock.js";
import { follow } from "../../lib/event_stream.js";
import { spaceOf, spread } from "../../lib/spaces.js";
import { overlaps } from "../../lib/time.js";
import { placesOf } from "../book/day.js";

export class OthersWatch {
  /** @type {any[]} The waitlist entries, fixed desks and bookings that other people can change. */
  watched = [];
  /** @type {(() => unknown)[]} */
  stops = [];
  timer = 0;

  constructor(reload) {
    this.reload = reload;
  }

  /** Watch a result of `loadMine`. A list that depends on nobody else receives no other people's events. */
  watch({ assignments, bookings, waiting }, isRepresented) {
    const released = assignments.filter((desk) => desk.released.length > 0);
    this.watched = [...waiting, ...released, ...(isRepresented ? bookings : [])];
    if (!isRepresented && !this.watched.length) this.stop();
    else if (!this.stops.length)
      this.stops = [
        follow(["deskraft.seat", "deskraft.booking"], (event) => this.onEvent(event)),
        // A person who leaves a waitlist causes no public event.
        onClock("minute", () => !document.hidden && this.reload()),
      ];
  }

  onEvent(event) {
    const place = placesOf(event).find((changed) => this.watched.some((own) => meets(own, changed)));
    if (!place || this.timer) return;
    const read = () => {
      this.timer = 0;
      this.reload();
    };
    this.timer = setTimeout(read, spread(spaceOf(place.space_id)));
  }

  stop = () => {
    for (const stop of this.stops.splice(0)) stop();
    clearTimeout(this.timer);
    this.timer = 0;
  };
}

/**
 * Return whether a changed place concerns `own`. A waitlist entry has rivals on other seats, and a fixed desk
 * no hours.
 */
function meets(own, place) {
  const isSeat = Boolean(own.position) || own.seat_id === place.seat_id;
  return own.space_id === place.space_id && isSeat && (!own.starts_at || overlaps(own, place));
}
