"""A space on one local day: which slot of which seat is free.

This is the most requested view, so it is built from cached chunks: the head, one chunk for each block of BLOCK_SEATS seats, and the tail.
A chunk is encoded, hashed and compressed once (`JoinedContent`). A booking rebuilds only the block of its seat, and a reader's own
bookings only their blocks. What limits forbid the reader is in the tail (`reader_limits.py`).

Whatever makes a row differ between readers must be in `Viewer`, or be keyed by seat as `mine` is: both are part of a chunk's cache key.
Whatever else a row shows must change either the seat's occupancy bits, the space's assignments or its revision.

A slot is `past` once it has begun, booked or not; else `mine` or `taken`, by a booking or as a fixed desk; else `closed` while the seat is out of
service; else `reserved` while its zone is for groups that the reader is not in; else `taken`, and listed in `gaps`, where a room stays empty
between bookings; else `free`. A day on which the space is closed has no slots.
"""

from __future__ import annotations

from datetime import date
from functools import lru_cache
from itertools import pairwise
from typing import NamedTuple

import msgspec

from deskraft.api.core.local_time import instant_of_cell, window_of, zone_of
from deskraft.api.core.transport.content import Content, JoinedContent, ResponseCache
from deskraft.api.spaces.spaces.reader_limits import limits_json
from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.policies import MINUTE_MS, closed_zones
from deskraft.statemachine.booking.rooms.limits import cells_near_bookings, gap_cells
from deskraft.statemachine.keys import day_name
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Attribute, Space, ZoneRules
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, meets
from deskraft.statemachine.state import State
from deskraft.statemachine.store.occupancy import SeatDays

MAX_REMEMBERED_PAGES = 512  # beyond it: day pages are rebuilt
MAX_REMEMBERED_ROWS = 4_096  # of all pages; some megabytes
# A reader's own longer day is joined for each request: a few of them would evict the shared chunks.
MAX_PERSONAL_BYTES = 32_000
BLOCK_SEATS = 32
CHANGES_PER_SEAT = (
    16  # reading this many of the latest bookings and cancellations costs as much as rebuilding a seat's row
)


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

_END = Content(b"]}")

Mine = tuple[tuple[str, int], ...]  # the reader's cells, by seat; bit 0 is the beginning of the window


class Viewer(NamedTuple):
    """What all readers who see the same rows have in common."""

    begun: int  # slots
    closed: tuple[tuple[str, int, bool], ...]  # zones for others: name, slots that everybody may book, hidden


class _Seat(NamedTuple):
    id: str
    text: bytes  # its JSON, up to the row
    out: int  # the cells at which it is out of service
    zone: str
    days: SeatDays
    assigned: int  # the cells at which it is a fixed desk
    gap: int  # how many cells it stays empty between bookings


class DayPage:
    """One space on one day, for one revision of its rules."""

    __slots__ = (
        "_assigned", "_assignments", "_block_changed", "_block_of", "_blocks", "_built",
        "_checked", "_days", "_first_bit", "_first_day", "_head", "_last_day", "_listed", "_name",
        "_places", "_revision", "_slot_cells", "_slot_count", "_start_cell", "_watched",
    )  # fmt: skip

    def __init__(self, state: State, space: Space, day: date, wanted: Wanted) -> None:
        window = window_of(space, day, state.spaces.rules.get(space.id))
        zone = zone_of(space.timezone)
        edges = [window.start_cell + i * space.slot_cells for i in range(window.slot_count + 1)]
        names = [instant_of_cell(edge, zone).text for edge in edges]
        slots = [{"starts_at": start, "ends_at": end} for start, end in pairwise(names)]
        head = {"space_id": space.id, "date": day.isoformat(), "timezone": space.timezone, "slots": slots}
        self._revision = space.revision
        self._assignments = state.assignments.changed.get(space.id)
        self._assigned = _assigned_cells(state, space.id, edges[0], edges[-1])
        self._built = state.index
        self._listed = state.occupancy.listed(space.id)
        self._head = Content(msgspec.json.encode(head)[:-1] + b',"seats":[')
        seats = [
            _Seat(
                seat.id,
                msgspec.json.encode({"id": seat.id, "label": seat.label})[:-1]
                + (b',"fixed":true,"slots":' if assigned else b',"slots":'),
                state.occupancy.out_cells(space.id, seat.id, edges[0], edges[-1]),
                "" if (details := state.spaces.details_of(space.id, seat.id)) is None else details.zone,
                days,
                assigned,
                gap_cells(state, space.id, seat.id),
            )
            for seat, (_, days) in zip(space.seats, self._listed, strict=True)
            if wanted.has(state, space.id, seat.id)
            for assigned in [state.assignments.held_cells(space.id, seat.id, edges[0], edges[-1])]
        ]
        self._blocks = [seats[at : at + BLOCK_SEATS] for at in range(0, len(seats), BLOCK_SEATS)]
        self._places = {seat.id: place for place, seat in enumerate(seats)}
        self._block_of = {id(seat.days): place // BLOCK_SEATS for place, seat in enumerate(seats)}
        self._slot_cells = space.slot_cells
        self._slot_count = window.slot_count
        self._start_cell = window.start_cell
        self._first_day, self._first_bit = divmod(window.start_cell, CELLS_PER_DAY)
        self._last_day = (max(edges[-1] - 1, window.start_cell)) // CELLS_PER_DAY
        self._name = (space.id, day, wanted, space.revision)
        gap = max((seat.gap for seat in seats), default=0)  # it may reach in from the days around
        last_day = max(self._last_day, (edges[-1] - 1 + gap) // CELLS_PER_DAY)
        watched = range((window.start_cell - gap) // CELLS_PER_DAY, last_day + 1)
        self._watched = edges[0] - gap, edges[-1] + gap
        self._days = [(each, day_name(space.id, each)) for each in watched]
        self._checked = state.index  # up to which `_block_changed` is complete
        self._block_changed = [state.index] * len(self._blocks)

    def is_current(self, state: State, space: Space) -> bool:
        """False once the space or its assignments have changed, or a snapshot has replaced the state."""
        return (
            self._revision == space.revision
            and self._listed is state.occupancy.listed(space.id)
            and self._assignments == state.assignments.changed.get(space.id)
        )

    def content(
        self, kept: ResponseCache, state: State, space: Space, reader_id: str, now_ms: int
    ) -> Content:
        """The page as JSON; "" is an anonymous user."""
        has_some, changed_index = reader_id in self._assigned, self._built
        for day, name_of_day in self._days:
            if reader_id and state.bookings.live_on(reader_id, day):
                has_some = True
            if (index := state.changes.of(name_of_day)) > changed_index:
                changed_index = index
        zones = closed_zones(state, reader_id, space.id)
        closed = (
            tuple((name, self._released(zone, now_ms), zone.hidden) for name, zone in zones.items())
            if zones
            else ()
        )
        begun = self._begun(now_ms)
        running = begun > 0 and now_ms < (self._start_cell + begun * self._slot_cells) * CELL_MS
        limits = limits_json(kept, state, space, self._name[1], reader_id, now_ms)
        name = (self._name, reader_id if has_some else "", begun, running, closed, limits)
        content = kept.get(name, changed_index, now_ms)
        if content is None:
            if changed_index > self._checked:
                self._find_changed_blocks(state)
            viewer = Viewer(begun, closed)
            mine = self._bits_of_user(state, space.id, reader_id) if has_some else {}
            chunks = [self._head, *self._seat_chunks(kept, state.index, viewer, mine)]
            if running:
                chunks += self._running(kept, state.index, viewer, changed_index), Content(limits + b"}")
            else:
                chunks.append(Content(b"]" + limits + b"}") if limits else _END)
            content = JoinedContent(chunks)
            if not has_some or len(content.body) <= MAX_PERSONAL_BYTES:
                kept.keep(name, content, state.index)
        return content

    def _find_changed_blocks(self, state: State) -> None:
        most = len(self._places) * CHANGES_PER_SEAT
        seats = state.occupancy.recent.seats_changed(self._checked, *self._watched, most)
        if seats is None:
            self._block_changed = [state.index] * len(self._blocks)
        else:
            for seat in seats & self._block_of.keys():
                self._block_changed[self._block_of[seat]] = state.index
        self._checked = state.index

    def _seat_chunks(
        self, kept: ResponseCache, index: int, viewer: Viewer, mine: dict[str, int]
    ) -> list[Content]:
        """One for each block in which the reader sees a seat."""
        mine_by_block: dict[int, Mine] = {}
        for seat_id, cells in mine.items():
            if (place := self._places.get(seat_id)) is not None:  # else not asked for, or no longer there
                number = place // BLOCK_SEATS
                mine_by_block[number] = (*mine_by_block.get(number, ()), (seat_id, cells))
        chunks: list[Content] = []
        for number, changed_index in enumerate(self._block_changed):
            own, comma = mine_by_block.get(number, ()), b"," if chunks else b""
            name = (self._name, number, viewer, own, comma)
            chunk = kept.get(name, changed_index, 0)
            if chunk is None:
                text = self._block_json(self._blocks[number], viewer, dict(own))
                chunk = kept.keep(name, Content(text and comma + text), index)
            if chunk.body:
                chunks.append(chunk)
        return chunks

    def _block_json(self, seats: list[_Seat], viewer: Viewer, mine: dict[str, int]) -> bytes:
        begun, count, cells = viewer.begun, self._slot_count, self._slot_cells
        closed = {zone: (released, hidden) for zone, released, hidden in viewer.closed}
        texts = []
        for seat_id, text, out, zone, days, assigned, gap in seats:
            released, hidden = closed.get(zone, (count, False))
            if hidden and seat_id not in mine:
                continue
            taken, near = self._taken(days) | assigned & ~out, gap and self._near(days, gap)
            row = _row(count, cells, begun, taken, mine.get(seat_id, 0), out, released, near)
            texts.append(text + row + b"}")
        return b",".join(texts)

    def _running(self, kept: ResponseCache, index: int, viewer: Viewer, changed_index: int) -> Content:
        """The end of the list of seats, and the member `running`."""
        slot = viewer.begun - 1
        reserved = frozenset(zone for zone, released, hidden in viewer.closed if hidden or released <= slot)
        name = (self._name, "running", slot, reserved)
        content = kept.get(name, changed_index, 0)
        if content is not None:
            return content
        mask = (1 << self._slot_cells) - 1 << slot * self._slot_cells
        lists = []
        for number, seats in enumerate(self._blocks):
            chunk = kept.get((name, number), self._block_changed[number], 0)
            if chunk is None:
                free = [
                    seat.id
                    for seat in seats
                    if seat.zone not in reserved
                    and not (seat.out | seat.assigned | self._taken(seat.days)) & mask
                    and not (seat.gap and self._near(seat.days, seat.gap) & mask)
                ]
                chunk = kept.keep((name, number), Content(msgspec.json.encode(free)[1:-1]), index)
            if chunk.body:
                lists.append(chunk.body)
        return kept.keep(
            name, Content(b'],"running":{"slot":%d,"free":[%b]}' % (slot, b",".join(lists))), index
        )

    def _taken(self, days: SeatDays) -> int:
        """The occupied cells of a seat; bit 0 is the beginning of the window."""
        bits = days.get(self._first_day, 0)
        if self._last_day > self._first_day:
            for later in range(1, self._last_day - self._first_day + 1):
                bits |= days.get(self._first_day + later, 0) << later * CELLS_PER_DAY
        return bits >> self._first_bit

    def _near(self, days: SeatDays, gap: int) -> int:
        """The cells of a room that its gap keeps empty; bit 0 is the beginning of the window."""
        end_cell = self._start_cell + self._slot_count * self._slot_cells
        return cells_near_bookings(days, self._start_cell, end_cell, gap)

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
        """The cells of the user's live bookings and fixed desks by seat; bit 0 is the beginning of the window."""
        seats: dict[str, int] = {}
        for seat_id, cells in self._assigned.get(user_id, ()):
            place = self._places.get(seat_id)
            if place is not None:  # a booking that was kept, or an outage, comes first
                seat = self._blocks[place // BLOCK_SEATS][place % BLOCK_SEATS]
                seats[seat_id] = seats.get(seat_id, 0) | cells & ~(self._taken(seat.days) | seat.out)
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


def _assigned_cells(state: State, space_id: str, start_cell: int, end_cell: int) -> dict[str, Mine]:
    """The cells of each holder's fixed desks."""
    by_user: dict[str, Mine] = {}
    for each in state.assignments.of_space(space_id):
        if each.user_id != ERASED and (
            cells := state.assignments.period(space_id, start_cell, end_cell).held_by(each)
        ):
            by_user[each.user_id] = (*by_user.get(each.user_id, ()), (each.seat_id, cells))
    return by_user


@lru_cache(maxsize=MAX_REMEMBERED_ROWS)  # most seats look alike
def _row(
    count: int, slot_cells: int, begun: int, taken: int, mine: int, out: int, released: int, near: int
) -> bytes:
    """The states of a seat's slots as JSON, and the member `gaps` if there are any."""
    states, gaps = ["past"] * begun, []
    for number in range(begun, count):
        mask = (1 << slot_cells) - 1 << number * slot_cells
        if mine & mask:
            states.append("mine")
        elif taken & mask:
            states.append("taken")
        elif out & mask:
            states.append("closed")
        elif number >= released:
            states.append("reserved")
        elif near & mask:
            states.append("taken")
            gaps.append(number)
        else:
            states.append("free")
    return msgspec.json.encode(states) + (b',"gaps":' + msgspec.json.encode(gaps) if gaps else b"")


class DayPages:
    """The pages asked for lately. The oldest is forgotten when there are too many."""

    def __init__(self) -> None:
        self._pages: dict[tuple[str, date, Wanted], DayPage] = {}

    def page(self, state: State, space: Space, day: date, wanted: Wanted = ALL_SEATS) -> DayPage:
        """The page of a space and day with the seats that are asked for, rebuilt when the rules of the space have changed."""
        key = (space.id, day, wanted)
        page = self._pages.get(key)
        if page is None or not page.is_current(state, space):
            page = DayPage(state, space, day, wanted)
            self._pages.pop(key, None)
            while len(self._pages) >= MAX_REMEMBERED_PAGES:
                del self._pages[next(iter(self._pages))]
            self._pages[key] = page
        return page
