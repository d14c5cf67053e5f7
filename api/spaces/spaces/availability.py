"""A space on one local day: which slot of which seat is free.

This is the most requested view, so it is made cheap. What depends only on the rules of the space and the date (slots with their times,
the parts of the JSON text around the rows) is prepared once per day and revision, and a row is looked up by the seat's occupancy bits,
since most seats look alike. The full response is built once for each change of a booking on that day and each slot that begins. A user
with a booking there gets the same with other rows for their seats, and one whom limits bind gets them appended (`reader_limits.py`).

A slot is `past` once it has begun, booked or not; else `mine` or `taken`; else `closed` while the seat is out of service; else
`reserved` while its zone is for groups that the reader is not in; else `free`. A day on which the space is closed has no slots.
"""

from __future__ import annotations

from datetime import date
from itertools import pairwise
from typing import NamedTuple

import msgspec

from deskraft.api.core.content import Content, KeptAnswers
from deskraft.api.core.local_time import instant_of_cell, window_of, zone_of
from deskraft.api.spaces.spaces.reader_limits import limits_json
from deskraft.statemachine.booking.policies import MINUTE_MS, closed_zones
from deskraft.statemachine.keys import day_name
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Attribute, Space, ZoneRules
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, meets
from deskraft.statemachine.state import State
from deskraft.wire.spaces import RunningSlotView

MAX_REMEMBERED_PAGES = 512  # beyond it: day pages are rebuilt
MAX_REMEMBERED_ROWS = 256  # of one page; with all pages remembered some tens of megabytes


class Wanted(NamedTuple):
    """Which seats are asked for: those of a zone (empty: of all), with all of some attributes, that meet some conditions."""

    zone: str = ""
    attributes: tuple[Attribute, ...] = ()
    conditions: tuple[Condition, ...] = ()

    def has(self, state: State, space_id: str, seat_id: str) -> bool:
        """Whether this is such a seat."""
        if not any(self):
            return True
        details = state.spaces.details_of(space_id, seat_id)
        if details is None or (self.zone and details.zone != self.zone):
            return False
        has = all(each in details.attributes for each in self.attributes)
        return has and meets(details.values, self.conditions)


ALL_SEATS = Wanted()

_RowKey = tuple[int, int, int, int, int]


class _First(NamedTuple):
    """A page as it was first made after a change."""

    begun: int
    made_from: int  # the index of an entry
    mine: dict[str, int]
    parts: list[bytes]


class DayPage:
    """One space on one day, for one revision of its rules."""

    __slots__ = (
        "_days", "_first", "_first_bit", "_first_day", "_head", "_last_day", "_name", "_places", "_rows", "_seats", "_slot_cells",
        "_slot_count", "_slot_mask", "_start_cell", "revision",
    )  # fmt: skip

    def __init__(self, state: State, space: Space, day: date, wanted: Wanted) -> None:
        window = window_of(space, day, state.spaces.rules.get(space.id))
        zone = zone_of(space.timezone)
        edges = [window.start_cell + i * space.slot_cells for i in range(window.slot_count + 1)]
        names = [instant_of_cell(edge, zone).text for edge in edges]
        slots = [{"starts_at": start, "ends_at": end} for start, end in pairwise(names)]
        head = {"space_id": space.id, "date": day.isoformat(), "timezone": space.timezone, "slots": slots}
        self.revision = space.revision
        self._head = msgspec.json.encode(head)[:-1] + b',"seats":['
        self._seats = [
            (
                seat.id,
                msgspec.json.encode({"id": seat.id, "label": seat.label})[:-1] + b',"slots":',
                state.occupancy.out_cells(space.id, seat.id, edges[0], edges[-1]),
                "" if (details := state.spaces.details_of(space.id, seat.id)) is None else details.zone,
            )
            for seat in space.seats
            if wanted.has(state, space.id, seat.id)
        ]
        self._slot_cells = space.slot_cells
        self._slot_count = window.slot_count
        self._slot_mask = (1 << space.slot_cells) - 1
        self._start_cell = window.start_cell
        self._first_day, self._first_bit = divmod(window.start_cell, CELLS_PER_DAY)
        self._last_day = (max(edges[-1] - 1, window.start_cell)) // CELLS_PER_DAY
        self._rows: dict[_RowKey, bytes] = {}
        self._name = (space.id, day, wanted, space.revision)
        self._days = [(each, day_name(space.id, each)) for each in range(self._first_day, self._last_day + 1)]
        self._places = {seat_id: place for place, (seat_id, *_) in enumerate(self._seats)}
        self._first: _First | None = None

    def content(self, kept: KeptAnswers, state: State, space: Space, reader_id: str, now_ms: int) -> Content:
        """The page as JSON; "" is an anonymous user."""
        has_some, changed_index = False, 0
        for day, name_of_day in self._days:
            if reader_id and state.bookings.live_on(reader_id, day):
                has_some = True
            if (index := state.changes.of(name_of_day)) > changed_index:
                changed_index = index
        closed = closed_zones(state, reader_id, space.id)
        released = (
            tuple((name, self._released(zone, now_ms)) for name, zone in closed.items()) if closed else ()
        )
        begun = self._begun(now_ms)
        running = begun > 0 and now_ms < (self._start_cell + begun * self._slot_cells) * CELL_MS
        limits = limits_json(kept, state, space, self._name[1], reader_id, now_ms)
        name = (self._name, reader_id if has_some else "", begun, running, released, limits)
        content = kept.get(name, changed_index, now_ms)
        if content is None:
            mine = self._bits_of_user(state, space.id, reader_id) if has_some else {}
            parts = self._overlaid(state, space.id, mine, closed, now_ms, changed_index)
            now = b""
            if running:
                now = self._running(kept, state, space.id, begun - 1, released, changed_index)
            content = kept.keep(name, Content(b"".join((*parts, now, limits, b"}"))), state.index)
        return content

    def _running(
        self,
        kept: KeptAnswers,
        state: State,
        space_id: str,
        slot: int,
        released: tuple[tuple[str, int], ...],
        changed_index: int,
    ) -> bytes:
        """The member `running`, after a comma. `released`: how many slots of each closed zone the reader may book."""
        reserved = frozenset(zone for zone, count in released if count <= slot)
        name = (self._name, "running", slot, reserved)
        content = kept.get(name, changed_index, 0)
        if content is None:
            mask = self._slot_mask << slot * self._slot_cells
            free = [
                seat_id
                for seat_id, _, out, zone in self._seats
                if zone not in reserved and not (out | self._taken(state, space_id, seat_id)) & mask
            ]
            text = b',"running":' + msgspec.json.encode(RunningSlotView(slot, free))
            content = kept.keep(name, Content(text), state.index)
        return content.body

    def _parts(
        self, state: State, space_id: str, mine: dict[str, int], closed: dict[str, ZoneRules], now_ms: int
    ) -> list[bytes]:
        """The head, three parts for each seat that is shown, the second of which is its row, and the end of the list."""
        begun = self._begun(now_ms)
        parts = [self._head]
        released = self._slot_count
        for seat_id, seat_part, out, zone_name in self._seats:
            if closed:
                zone = closed.get(zone_name)
                released = self._slot_count if zone is None else self._released(zone, now_ms)
                if zone is not None and zone.hidden and released <= begun and seat_id not in mine:
                    continue
            taken = self._taken(state, space_id, seat_id)
            parts += (seat_part, self._row((begun, taken, mine.get(seat_id, 0), out, released)), b"},")
        if len(parts) > 1:
            parts[-1] = b"}"
        parts.append(b"]")
        return parts

    def _overlaid(
        self,
        state: State,
        space_id: str,
        mine: dict[str, int],
        closed: dict[str, ZoneRules],
        now_ms: int,
        changed_index: int,
    ) -> list[bytes]:
        """The parts cached for the first reader, with new rows for the seats that either reader has booked. Readers excluded from zones get
        separate parts.
        """
        if closed:
            return self._parts(state, space_id, mine, closed, now_ms)
        begun = self._begun(now_ms)
        first = self._first
        if first is None or first.begun != begun or first.made_from < changed_index:
            parts = self._parts(state, space_id, mine, {}, now_ms)
            self._first = _First(begun, state.index, mine, parts)
            return parts
        parts = first.parts.copy()
        for seat_id in first.mine | mine:
            place = self._places.get(seat_id)  # None: it is not asked for, or no longer there
            if place is not None:
                taken, out = self._taken(state, space_id, seat_id), self._seats[place][2]
                parts[2 + 3 * place] = self._row((begun, taken, mine.get(seat_id, 0), out, self._slot_count))
        return parts

    def _taken(self, state: State, space_id: str, seat_id: str) -> int:
        """The occupied cells of a seat; bit 0 is the beginning of the window."""
        bits = state.seat_cells(space_id, seat_id, self._first_day)
        shift = CELLS_PER_DAY
        for day in range(self._first_day + 1, self._last_day + 1):
            bits |= state.seat_cells(space_id, seat_id, day) << shift
            shift += CELLS_PER_DAY
        return bits >> self._first_bit

    def _begun(self, now_ms: int) -> int:
        """How many slots have begun."""
        ahead_ms = now_ms - self._start_cell * CELL_MS
        if ahead_ms < 0:
            return 0
        return min(self._slot_count, ahead_ms // (self._slot_cells * CELL_MS) + 1)

    def _released(self, zone: ZoneRules, now_ms: int) -> int:
        """How many slots of a zone everybody may book, the first ones first."""
        return self._begun(now_ms + zone.release_minutes * MINUTE_MS) if zone.release_minutes else 0

    def _bits_of_user(self, state: State, space_id: str, user_id: str) -> dict[str, int]:
        """The cells of the user's live bookings by seat; bit 0 is the beginning of the window."""
        seats: dict[str, int] = {}
        for day in range(self._first_day, self._last_day + 1):
            for booking_id in state.user_bookings_on_day(user_id, day):
                booking = state.bookings.by_id[booking_id]
                if booking.space_id != space_id:
                    continue
                start = max(booking.start_cell - self._start_cell, 0)
                length = booking.end_cell - self._start_cell - start
                if length > 0:
                    seats[booking.seat_id] = seats.get(booking.seat_id, 0) | ((1 << length) - 1) << start
        return seats

    def _row(self, key: _RowKey) -> bytes:
        row = self._rows.get(key)
        return self._made(key) if row is None else row

    def _made(self, key: _RowKey) -> bytes:
        begun, taken, mine, out, released = key
        states = []
        for number in range(self._slot_count):
            offset = number * self._slot_cells
            if number < begun:
                states.append("past")
            elif mine >> offset & self._slot_mask:
                states.append("mine")
            elif taken >> offset & self._slot_mask:
                states.append("taken")
            elif out >> offset & self._slot_mask:
                states.append("closed")
            elif number >= released:
                states.append("reserved")
            else:
                states.append("free")
        row = msgspec.json.encode(states)
        if len(self._rows) >= MAX_REMEMBERED_ROWS:
            self._rows.clear()
        self._rows[key] = row
        return row


class DayPages:
    """The pages asked for lately. The oldest is forgotten when there are too many."""

    def __init__(self) -> None:
        self._pages: dict[tuple[str, date, Wanted], DayPage] = {}

    def page(self, state: State, space: Space, day: date, wanted: Wanted = ALL_SEATS) -> DayPage:
        """The page of a space and day with the seats that are asked for, rebuilt when the rules of the space have changed."""
        key = (space.id, day, wanted)
        page = self._pages.get(key)
        if page is None or page.revision != space.revision:
            page = DayPage(state, space, day, wanted)
            self._pages.pop(key, None)
            while len(self._pages) >= MAX_REMEMBERED_PAGES:
                del self._pages[next(iter(self._pages))]
            self._pages[key] = page
        return page
