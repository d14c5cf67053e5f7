// The Rooms screen: the rooms that are free at the chosen time, and the day's timeline of all rooms. Events keep both
// current.

import { actFor, actingFor } from "../../lib/acting.js";
import { clusterNow, onClock } from "../../lib/clock.js";
import { itemList, linkButton, load, pageHead, placeholder } from "../../lib/components.js";
import { dialog, stillWanted, whenClosed } from "../../lib/dialog.js";
import { el, fill, setOutdated } from "../../lib/dom.js";
import { follow, followOwn, onReset } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { hash, note } from "../../lib/route.js";
import { currentSpace, hasRoom, hasRooms, spaceOf, spaces } from "../../lib/spaces.js";
import { dateOf, dayName, today } from "../../lib/time.js";
import { empty, toast } from "../../lib/ui.js";
import { actingLine, checkActing, represented } from "../book/acting_line.js";
import { chosenDate, readSlots } from "../book/availability.js";
import { Choice } from "../book/choice.js";
import { Day, placesOf } from "../book/day.js";
import { DayHead } from "../book/day_head.js";
import { closedText } from "../book/sentences.js";
import { loadMine } from "../mine/data.js";
import { bookingRow } from "../mine/rows.js";
import { bookRoom } from "./booking.js";
import { RoomSearch } from "./search.js";
import { Timeline } from "./timeline.js";

const isRoom = (seat) => seat.kind === "room";

class RoomsScreen {
  /** @type {any} The cached `loadMine()` promise for the user's bookings, or null if they must be refetched. */
  mine = null;
  /** @type {any} */
  day = null;

  constructor(space, parameters, represents) {
    this.space = space;
    this.date = chosenDate(this.space, parameters.date);
    this.head = new DayHead((date) => this.visit(date));
    this.timeline = new Timeline(
      (row, first, last) =>
        this.book(row, first, first === last ? this.search.lastSlotFrom(row, first) : last),
      (meeting) => this.openMeeting(meeting),
    );
    this.search = new RoomSearch({
      choice: new Choice(parameters),
      onChoice: () => this.note(),
      onBook: (offer) => this.bookOffer(offer),
    });
    this.body = el("div", {}, placeholder(3));
    this.live = new LiveData(this.body, {
      key: () => `${this.space.id} ${this.date}`,
      read: (signal) => this.read(signal),
      draw: (data) => this.draw(data),
    });
    this.hint = el(
      "p",
      { class: "quiet" },
      el("span", { class: "fine", text: translate("rooms.hintMouse") }),
      el("span", { class: "coarse", text: translate("rooms.hintTouch") }),
    );
    const acting = actingLine(represents, () => {
      actFor("");
      acting.draw();
      this.mine = null;
      return this.live.load();
    });
    this.nodes = [
      acting.node,
      el("h1", { class: "unseen", text: translate("rooms.nav") }),
      this.head.node,
      this.search.node,
      this.body,
    ];
  }

  /** Subscribe to events and start the clock timer. Return a function that stops both. */
  start() {
    const reloadOwn = () => {
      this.mine = null;
      this.live.soon();
    };
    this.live.until(
      onClock("minute", () => {
        this.timeline.drawNow();
        const { slots = [], running, ahead } = this.day ?? {};
        if ((slots[running]?.to ?? slots[ahead]?.from) <= clusterNow()) this.live.soon();
      }),
      follow(["deskraft.booking", "deskraft.seat", "deskraft.space"], (event) => {
        const places = placesOf(event, "");
        const isShown = (place) => place.space_id === this.space.id && this.day?.rowOf.has(place.seat_id);
        if (places.length ? places.some(isShown) : !event.type.startsWith("deskraft.booking"))
          this.live.soon();
      }),
      followOwn(["deskraft.booking", "deskraft.meeting"], reloadOwn),
      follow(["deskraft.passes"], () => this.live.soon()),
      onReset(reloadOwn),
    );
    return this.live.stop;
  }

  /** Put the user's choices into the address. */
  note() {
    const { date, search, space } = this;
    note("rooms", { space: space.id, date, hours: search.choice.parameters.hours }, today(space.timezone));
  }

  async visit(date) {
    this.date = date;
    this.note();
    setOutdated(this.search.node, true);
    this.head.draw(this.space, date, this.space.room_policy);
    await this.live.load();
    await this.searching;
  }

  async read(signal) {
    const mine = this.mine ?? loadMine(actingFor());
    this.mine = mine;
    mine.catch(() => {
      this.mine = null;
    });
    const [{ body, index }, { bookings }] = await Promise.all([
      readSlots(this.space, this.date, { signal, whom: actingFor() }),
      mine,
      spaces(),
    ]);
    const space = spaceOf(body.space_id) ?? this.space;
    const rooms = new Set(space.seats.filter(isRoom).map(({ id }) => id));
    const day = new Day(space, { ...body, seats: body.seats.filter(({ id }) => rooms.has(id)) }, index);
    if (body.running && !actingFor()) day.openRunningSlot(body.running, []);
    return { day, meetings: bookings.filter((booking) => booking.space_id === space.id) };
  }

  draw({ day, meetings }) {
    this.day = day;
    this.space = day.space;
    setOutdated(this.search.node, false);
    this.searching = this.search.show(day);
    const { timeline } = this;
    if (!day.slots.length || !day.rows.length) {
      fill(this.body, empty(day.rows.length ? closedText(day.space, day.date) : translate("rooms.noRooms")));
      return;
    }
    if (!timeline.node.isConnected) fill(this.body, timeline.node, this.hint);
    timeline.draw(day, meetings);
  }

  async book(row, first, last) {
    await bookRoom(this.day, row, first, last);
    this.mine = null;
    await this.live.load();
  }

  async bookOffer(offer) {
    if (dateOf(offer.starts_at) !== this.day.date) await this.visit(dateOf(offer.starts_at));
    const cells = this.day.cells(offer);
    if (cells) await this.book(cells.row, cells.first, cells.last);
    else toast(translate("rooms.taken"), { kind: "bad" });
  }

  /** Open a dialog that shows the meeting's row from "My bookings", with its actions. */
  async openMeeting(meeting) {
    const data = await stillWanted(this.mine ?? loadMine(actingFor()));
    const reload = () => {
      box.close();
      this.mine = null;
      return this.live.load();
    };
    const row = bookingRow({ data, reload }, meeting);
    const box = dialog({
      title: dayName(meeting.starts_at, "long"),
      content: el("div", { class: "rooms-meeting" }, itemList(row)),
    });
    await whenClosed(box);
  }
}

export default {
  path: "rooms",
  title: "rooms.nav",
  needs: "user",
  inSpace: true,
  get hidden() {
    return !hasRooms();
  },
  async show(container, parameters) {
    const body = el("div", { class: "rooms" });
    container.append(body);
    let stop = () => {};
    await load(body, async () => {
      const represents = actingFor() ? await represented() : [];
      checkActing(represents);
      const space = await currentSpace();
      if (!space || !hasRoom(space)) {
        const others = (await spaces([])).filter(hasRoom);
        const links = others.map(({ id, name }) => linkButton(name, hash("rooms", { space: id })));
        const message = links.length
          ? empty(translate("rooms.elsewhere"), links)
          : empty(translate("rooms.noRooms"), linkButton(translate("mine.book"), hash("book"), "main"));
        fill(body, pageHead(translate("rooms.nav")), message);
        return;
      }
      const screen = new RoomsScreen(space, parameters, represents);
      fill(body, screen.nodes);
      stop = screen.start();
      await screen.visit(screen.date);
    });
    return () => stop();
  },
};
