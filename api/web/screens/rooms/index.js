// The Rooms screen: a day's timeline of a space's meeting rooms, and a search for a free room. Events keep both
// current.

import { onClock } from "../../lib/clock.js";
import { itemList, linkButton, load, pageHead, placeholder, spaceChoice } from "../../lib/components.js";
import { DatePicker } from "../../lib/date_picker.js";
import { dialog, whenClosed } from "../../lib/dialog.js";
import { el, fill, setOutdated } from "../../lib/dom.js";
import { follow, followOwn, onReset } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { hash, note } from "../../lib/route.js";
import { hasRoom, hasRooms, spaceOf, spaces } from "../../lib/spaces.js";
import { dateOf, dayName, foreignZone, today } from "../../lib/time.js";
import { button, empty, toast } from "../../lib/ui.js";
import { chosenDate, Day, firstOpen, hoursOn, placesOf, readSlots } from "../book/day.js";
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
  wantsNow = false; // The next search starts now.

  constructor(choices, parameters) {
    const spaceId = parameters.space || localStorage.getItem("book.space");
    this.space = choices.find(({ id }) => id === spaceId) ?? choices[0];
    this.date = chosenDate(this.space, parameters.date);
    this.picker = new DatePicker((date) => this.visit(date));
    this.timeline = new Timeline(
      (row, first, last) => this.book(row, first, last),
      (meeting) => this.openMeeting(meeting),
    );
    this.search = new RoomSearch((offer) => this.bookOffer(offer));
    this.body = el("div", {}, placeholder(3));
    this.live = new LiveData(this.body, {
      key: () => `${this.space.id} ${this.date}`,
      read: (signal) => this.read(signal),
      draw: (data) => this.draw(data),
    });
    this.zone = el("span");
    this.hint = el(
      "p",
      { class: "quiet" },
      el("span", { class: "fine", text: translate("rooms.hintMouse") }),
      el("span", { class: "coarse", text: translate("rooms.hintTouch") }),
      this.zone,
    );
    const select = spaceChoice(choices, this.space.id, (space) => {
      this.space = space;
      this.visit([this.date, firstOpen(space)].sort()[1]);
    });
    const now = button(translate("book.now"), () => this.showNow(), "main", { data: { act: "now" } });
    this.nodes = [
      pageHead(translate("rooms.nav"), choices.length > 1 && select, now),
      this.picker.node,
      this.body,
      this.search.node,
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
        if ((slots[running]?.to ?? slots[ahead]?.from) <= Date.now()) this.live.soon();
      }),
      follow(["deskraft.booking", "deskraft.seat", "deskraft.space"], (event) => {
        const places = placesOf(event, "");
        const isShown = (place) => place.space_id === this.space.id && this.day?.rowOf.has(place.seat_id);
        if (places.length ? places.some(isShown) : !event.type.startsWith("deskraft.booking"))
          this.live.soon();
      }),
      followOwn(["deskraft.booking", "deskraft.meeting"], reloadOwn),
      onReset(reloadOwn),
    );
    return this.live.stop;
  }

  async visit(date, wantsNow = false) {
    Object.assign(this, { date, wantsNow });
    const first = today(this.space.timezone);
    note("rooms", { space: this.space.id, date }, first);
    setOutdated(this.search.node, true);
    this.picker.draw({
      value: date,
      today: first,
      min: first,
      isOpen: (day) => Boolean(hoursOn(this.space, day)),
    });
    await this.live.load();
    await this.searching;
  }

  async showNow() {
    await this.visit(today(this.space.timezone), true);
    this.search.node.scrollIntoView({ block: "nearest" });
    this.search.results.focus({ preventScroll: true });
  }

  async read(signal) {
    const mine = this.mine ?? loadMine();
    this.mine = mine;
    mine.catch(() => {
      this.mine = null;
    });
    const [{ body, index }, { bookings }] = await Promise.all([
      readSlots(this.space, this.date, { signal }),
      mine,
      spaces(),
    ]);
    const space = spaceOf(body.space_id) ?? this.space;
    const rooms = new Set(space.seats.filter(isRoom).map(({ id }) => id));
    const day = new Day(space, { ...body, seats: body.seats.filter(({ id }) => rooms.has(id)) }, index);
    if (body.running) day.openRunningSlot(body.running, []);
    return { day, meetings: bookings.filter((booking) => booking.space_id === space.id) };
  }

  draw({ day, meetings }) {
    Object.assign(this, { day, space: day.space });
    setOutdated(this.search.node, false);
    this.searching = this.search.show(day, this.wantsNow);
    this.wantsNow = false;
    const { timeline } = this;
    if (!day.slots.length || !day.rows.length) {
      fill(this.body, empty(translate(day.rows.length ? "book.shut" : "rooms.noRooms")));
      return;
    }
    if (!timeline.node.isConnected) fill(this.body, timeline.node, this.hint);
    const zone = foreignZone(this.space.timezone, day.slots[0].starts_at);
    this.zone.textContent = zone && ` ${translate("book.zone", { zone })}`;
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
    const data = await (this.mine ?? loadMine());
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
  listsSpaces: true,
  get hidden() {
    return !hasRooms();
  },
  async show(container, parameters) {
    const body = el("div", { class: "rooms" });
    container.append(body);
    let stop = () => {};
    await load(body, async () => {
      const choices = (await spaces()).filter(hasRoom);
      if (!choices.length) {
        const desks = linkButton(translate("mine.book"), hash("book"), "main");
        fill(body, pageHead(translate("rooms.nav")), empty(translate("rooms.noRooms"), desks));
        return;
      }
      const screen = new RoomsScreen(choices, parameters);
      fill(body, screen.nodes);
      stop = screen.start();
      await screen.visit(screen.date);
    });
    return () => stop();
  },
};
