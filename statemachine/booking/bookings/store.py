"""Storage for bookings, their histories and notes, with indexes by user, by user and day, and by seat."""

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from operator import attrgetter

from msgspec.structs import asdict, force_setattr, replace

from deskraft.statemachine.accounts.users.model import ERASED, NOBODY
from deskraft.statemachine.booking.bookings.model import (
    LIVE,
    Booking,
    BookingChange,
    BookingDetails,
    Continuation,
    FullBooking,
)
from deskraft.statemachine.booking.bookings.quota_totals import QuotaTotals
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.repricing.store import PriceMarkStore
from deskraft.statemachine.booking.rooms.store import MeetingStore
from deskraft.statemachine.keys import day_name, days_of
from deskraft.statemachine.limits import GUEST_KEPT_MS
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.inventory.store import NeverBookedStore
from deskraft.statemachine.spaces.spaces.model import seat_name
from deskraft.statemachine.store.authors import AuthorIndex
from deskraft.statemachine.store.interning import intern_number, intern_text
from deskraft.statemachine.store.last_changes import LastChanges
from deskraft.statemachine.store.paged_list import Pages, SplicedPages
from deskraft.statemachine.store.pre_images import LivingViews
from deskraft.statemachine.store.scan_meter import ScanMeter
from deskraft.statemachine.store.timers import GUEST_DUE, Timers

# Up to this many live booking ids per user and day are stored as a tuple, which every change copies.
MAX_DAY_TUPLE = 8
FEW_DAYS = 8  # The most UTC days that a local week can touch.
_DAY_MS = 24 * 3600 * 1000

# Booking ids, oldest first: a tuple up to MAX_DAY_TUPLE ids, a dict above that.
LiveOfDay = tuple[str, ...] | dict[str, None]

_OWNER_AND_TIME = attrgetter("user_id", "space_id", "start_cell", "end_cell")


class BookingStore:
    """Stores bookings and their histories.

    Ending or moving a booking updates every index in the same call.
    """

    def __init__(
        self,
        views: LivingViews,
        timers: Timers,
        changes: LastChanges,
        never_booked: NeverBookedStore,
        meetings: MeetingStore,
        price_marks: PriceMarkStore,
        meter: ScanMeter,
    ) -> None:
        self._meter = meter
        self._meetings = meetings
        self._price_marks = price_marks
        self._never_booked = never_booked
        self._views = views
        self._changes = changes
        self._timers = timers
        self.by_id: dict[str, Booking] = {}
        self.steps: Pages[BookingChange] = Pages()  # The steps of all histories, in log order.
        # The notes, guest names and subjects of the bookings that have any, by booking id.
        self.details: dict[str, BookingDetails] = {}
        self.continuations: dict[str, Continuation] = {}  # By booking id.
        # The remaining attributes are derived indexes and caches.
        self.ids: SplicedPages[str] = SplicedPages()  # Booking ids, in insertion order.
        self.by_user: dict[str, list[str]] = {}  # Each user's booking ids, oldest first.
        # Each booking's stored history steps, oldest first. Bookings without stored steps have no key.
        self.steps_by_booking: dict[str, tuple[BookingChange, ...]] = {}
        # Ids of bookings whose history names a user other than the owner, by the id of that other user.
        self.authors: AuthorIndex[str] = AuthorIndex()
        # Live booking ids by UTC day and user. A single id, the usual case, is stored without a tuple.
        self.live_by_day: dict[int, dict[str, LiveOfDay | str]] = {}
        # Each user's live booking ids, oldest first. Past bookings may have been pruned.
        self.live_by_user: dict[str, LiveOfDay] = {}
        # For each user, the length of their `live_by_user` entry that triggers the next pruning.
        self._prune_at: dict[str, int] = {}
        # Live booking ids by `seat_name` and UTC start day, sorted by start.
        self.live_by_seat: dict[str, dict[int, tuple[str, ...]]] = {}
        # Ids of bookings cancelled or released after their start, by `day_name` of the space and start day.
        # The front desk shows them.
        self.ended_early: dict[str, dict[str, None]] = {}
        # Ids of bookings cancelled after partial use, by `seat_name` of the space id and user id.
        # The used time counts against quotas.
        self.used_by_user: dict[str, dict[str, None]] = {}
        # Ids of the bookings that have a continuation, by user.
        self._continued_by_user: dict[str, set[str]] = {}
        self._totals = QuotaTotals()
        self.edits = 0  # Incremented by every change except `add`. The value differs between nodes.

    def add(self, booking: Booking) -> None:
        """Add a booking. If it is live, the caller must have claimed its cells."""
        intern_fields(booking)
        booking_id = booking.id
        user_id = booking.user_id
        self.by_id[booking_id] = booking
        self.ids.append(booking_id)
        if booking.space_id in self._never_booked.by_space:
            self._never_booked.note_booking(booking.space_id, booking.seat_id)
        day = booking.start_cell // CELLS_PER_DAY
        days = (day,) if booking.end_cell <= (day + 1) * CELLS_PER_DAY else _days(booking)
        self._note_change(booking, days)
        if booking.cancelled_at_ms:
            self._note_ended(booking)
        if user_id in NOBODY:  # Bookings of guests and erased users are not indexed by user.
            if booking.status in LIVE:
                self._note_seat(booking, day)
            return
        of_user = self.by_user.get(user_id)
        if of_user is None:
            self.by_user[user_id] = [booking_id]
        else:
            of_user.append(booking_id)
        if booking.status in LIVE:
            for day in days:
                of_day = self.live_by_day.get(day)
                if of_day is None:
                    self.live_by_day[day] = {user_id: booking_id}
                elif (others := of_day.get(user_id)) is None:
                    of_day[user_id] = booking_id
                elif isinstance(others, dict):
                    others[booking_id] = None
                elif isinstance(others, str):
                    of_day[user_id] = _of_day((others, booking_id))
                else:
                    of_day[user_id] = _of_day((*others, booking_id))
            self._note_live(booking, days[0])
            self._totals.count(booking, sign=1)

    def note_archived(self, booking: Booking) -> None:
        """Note a new booking that goes directly to the archive.

        Its seat is marked as booked, and the cached views as changed.
        """
        self._never_booked.note_booking(booking.space_id, booking.seat_id)
        self._note_change(booking, _days(booking))

    def booked_cells(self, user_id: str, space_id: str, first: int, end: int) -> int:
        """Return the total cells of a user's live bookings in a space that begin in `[first, end)`."""
        period = space_id, first, end
        total = self._totals.get(user_id, period)
        if total is not None and self._meter.context is None:
            return total
        # The scan is charged to the work budget even on a cache hit, because caches differ between nodes.
        listed = self.live_during(user_id, days_of(first, end))
        if total is None:
            ids = set(listed)
            total = 0
            for booking_id in ids:
                booking = self.by_id[booking_id]
                if first <= booking.start_cell < end and booking.space_id == space_id:
                    total += booking.end_cell - booking.start_cell
            if len(ids) > MAX_DAY_TUPLE:  # For fewer bookings, summing is as fast as caching.
                self._totals.put(user_id, period, total)
        return total

    def live_on(self, user_id: str, day: int) -> LiveOfDay:
        """Return the ids of a user's live bookings that overlap a UTC day, oldest first."""
        of_day = self.live_by_day.get(day)
        ids = () if of_day is None else of_day.get(user_id, ())
        if isinstance(ids, str):
            ids = (ids,)
        self._meter.charge(1 + len(ids))
        return ids

    def days_with_bookings(self, start_cell: int, end_cell: int) -> Sequence[int]:
        """Return the UTC days of `[start_cell, end_cell)` in order.

        For a very long range, return only the days with live bookings.
        """
        days = days_of(start_cell, end_cell)
        if len(days) <= FEW_DAYS or len(days) <= len(self.live_by_day):
            return days
        self._meter.walk(len(self.live_by_day))
        return sorted(day for day in self.live_by_day if day in days)

    def starting_in(self, user_id: str, start_cell: int, end_cell: int) -> Iterator[Booking]:
        """Yield a user's live bookings that start in `[start_cell, end_cell)`, day by day.

        Work is charged only for the days iterated.
        """
        for day in self.days_with_bookings(start_cell, end_cell):
            first = max(start_cell, day * CELLS_PER_DAY)
            end = min(end_cell, (day + 1) * CELLS_PER_DAY)
            for booking in map(self.by_id.__getitem__, self.live_on(user_id, day)):
                if first <= booking.start_cell < end:
                    yield booking

    def live_during(self, user_id: str, days: Sequence[int]) -> list[str]:
        """Return the ids of a user's live bookings on these UTC days.

        A booking is listed once for each day that it overlaps.
        """
        booking_ids: list[str] = []
        for of_day in map(self.live_by_day.get, days):
            if of_day is not None and (ids := of_day.get(user_id)):
                booking_ids += (ids,) if isinstance(ids, str) else ids
        self._meter.walk((len(days) + len(booking_ids)) // 2)
        return booking_ids

    def _note_change(self, booking: Booking, days: Sequence[int]) -> None:
        """Mark the owner's view and the space's views of these UTC days as changed."""
        changes = self._changes
        changes.note(booking.user_id)
        for day in days:
            changes.note(day_name(booking.space_id, day))

    def _note_live(self, booking: Booking, day: int) -> None:
        """Add a live booking that starts on the UTC `day` to the user index and the seat index."""
        user_id = booking.user_id
        booking_id = booking.id
        user_booking_ids = self.live_by_user.get(user_id)
        if user_booking_ids is None:
            self.live_by_user[user_id] = (booking_id,)
        elif isinstance(user_booking_ids, dict):
            user_booking_ids[booking_id] = None
            # Prune whenever the size doubles, so that past bookings do not accumulate.
            if len(user_booking_ids) >= self._prune_at.get(user_id, 2 * MAX_DAY_TUPLE):
                self._prune(user_id, booking.created_at_ms)
        else:
            self.live_by_user[user_id] = _of_day((*user_booking_ids, booking_id))
        self._note_seat(booking, day)

    def _note_seat(self, booking: Booking, day: int) -> None:
        name = seat_name(booking.space_id, booking.seat_id)
        days = self.live_by_seat.get(name)
        if days is None:
            self.live_by_seat[name] = {day: (booking.id,)}
            return
        others = days.get(day)
        # The ids are sorted by start, which is unique per seat, so the order of moves does not affect them.
        if others is None:
            days[intern_number(day)] = (booking.id,)
        elif self.by_id[others[-1]].start_cell < booking.start_cell:
            days[day] = (*others, booking.id)
        else:
            at = bisect_right(others, booking.start_cell, key=self._start_of)
            days[day] = (*others[:at], booking.id, *others[at:])

    def _start_of(self, booking_id: str) -> int:
        return self.by_id[booking_id].start_cell

    def upcoming_of(self, user_id: str, now_ms: int) -> LiveOfDay:
        """Return the ids of a user's live bookings that have not ended, oldest first."""
        ids = self._prune(user_id, now_ms)
        self._meter.walk(len(ids))  # Pruned ids are not charged, because they differ between nodes.
        return ids

    def _prune(self, user_id: str, now_ms: int) -> LiveOfDay:
        """Drop the bookings that have ended from `live_by_user`, and return the rest."""
        ids = self.live_by_user.get(user_id, ())
        bookings = self.by_id
        remaining = tuple(
            booking_id for booking_id in ids if bookings[booking_id].end_cell * CELL_MS > now_ms
        )
        if len(remaining) > MAX_DAY_TUPLE:
            self._prune_at[user_id] = 2 * len(remaining)
        else:
            self._prune_at.pop(user_id, None)
        if len(remaining) == len(ids):
            return ids
        if not remaining:
            del self.live_by_user[user_id]
            return ()
        self.live_by_user[user_id] = _of_day(remaining)
        return self.live_by_user[user_id]

    def end(self, booking: Booking) -> None:
        """Replace a live booking with its cancelled, released or declined record.

        The caller frees the booking's cells.
        """
        assert booking.status not in LIVE
        self._replace(booking)
        self._leave_user(booking)
        self._leave_seat(booking)
        self._leave_days(booking)
        self._note_ended(booking)

    def replace_ended(self, booking: Booking) -> None:
        """Replace the record of a booking that is not live with another such record."""
        assert booking.status not in LIVE
        self._leave_ended(self.by_id[booking.id])
        self._replace(booking)
        self._note_ended(booking)

    def _note_ended(self, booking: Booking) -> None:
        if booking.cancelled_at_ms >= booking.start_cell * CELL_MS:
            name = day_name(booking.space_id, booking.start_cell // CELLS_PER_DAY)
            self.ended_early.setdefault(name, {})[booking.id] = None
            if booking.user_id not in NOBODY and used_cells(booking):
                user_key = seat_name(booking.space_id, booking.user_id)
                self.used_by_user.setdefault(user_key, {})[booking.id] = None

    def partly_used(self, user_id: str, space_id: str) -> list[Booking]:
        """Return a user's bookings in a space that were cancelled after partial use, in any order."""
        ids = self.used_by_user.get(seat_name(space_id, user_id))
        if not ids:
            return []
        self._meter.walk(len(ids))
        return [self.by_id[booking_id] for booking_id in ids]

    def _leave_ended(self, booking: Booking) -> None:
        name = day_name(booking.space_id, booking.start_cell // CELLS_PER_DAY)
        if ended := self.ended_early.get(name):
            self._leave_used(booking)
            ended.pop(booking.id, None)
            if not ended:
                del self.ended_early[name]

    def _leave_used(self, booking: Booking) -> None:
        user_key = seat_name(booking.space_id, booking.user_id)
        if used := self.used_by_user.get(user_key):
            used.pop(booking.id, None)
            if not used:
                del self.used_by_user[user_key]

    def move(self, booking: Booking) -> None:
        """Replace a live booking with a live record that has another seat, time or status.

        The caller updates the occupancy.
        """
        assert booking.status in LIVE
        before = self.by_id[booking.id]
        self._leave_days(before)
        self._leave_seat(before)
        self._enter(booking)

    def restore(self, booking: Booking) -> None:
        """Replace a cancelled booking with its live record. The caller must have claimed its cells."""
        self._leave_ended(self.by_id[booking.id])
        self._enter(booking)
        if booking.user_id not in NOBODY:
            live = {*self.live_by_user.get(booking.user_id, ()), booking.id}
            all_ids = self.by_user[booking.user_id]
            self._meter.copy(len(all_ids))
            self.live_by_user[booking.user_id] = _of_day(tuple(filter(live.__contains__, all_ids)))

    def _enter(self, booking: Booking) -> None:
        """Store the new record of a live booking, and add it to the indexes by seat and by day."""
        self._replace(booking)
        self._never_booked.note_booking(booking.space_id, booking.seat_id)
        self._note_seat(booking, booking.start_cell // CELLS_PER_DAY)
        if booking.user_id in NOBODY:
            return
        self._totals.count(booking, sign=1)
        for day in _days(booking):
            others = {*self.live_on(booking.user_id, day), booking.id}
            # Keep the ids in log order, as a state restored from a snapshot would have them.
            candidates = self.by_user[booking.user_id] if len(others) > 1 else [booking.id]
            self._meter.copy(len(candidates))
            ordered = tuple(filter(others.__contains__, candidates))
            self.live_by_day.setdefault(day, {})[booking.user_id] = _bare(ordered)

    def take(self, user_id: str, count: int) -> list[str]:
        """Remove a user's newest `count` bookings from `by_user` for erasure.

        Return their ids, newest first.
        """
        self._changes.note(user_id)
        self.edits += 1
        of_user = self.by_user[user_id]
        taken = of_user[-count:]
        if len(taken) == len(of_user):
            del self.by_user[user_id]
        else:
            del of_user[-count:]
        taken.reverse()
        return taken

    def erase(self, booking: Booking) -> None:
        """Anonymise a booking, and delete its history and notes, which could identify its owner."""
        assert booking.user_id == ERASED
        before = self.by_id[booking.id]
        if before.status in LIVE:
            self._leave_days(before)
            self._leave_user(before)
        else:
            self._leave_used(before)
        self._leave_continued(before)
        self._replace(booking)
        if self.details.pop(booking.id, None) is not None:
            self._timers.cancel(GUEST_DUE + booking.id)
        self._drop_history(booking.id)

    def remove(self, booking: Booking, at: int) -> None:
        """Remove an archived booking, which has the index `at` in its owner's `by_user` list.

        The caller updates the occupancy and `ids`.
        """
        self.edits += 1
        for view in self._views.all():
            view.bookings_before.setdefault(booking.id, booking)
        if booking.status in LIVE:
            self._leave_user(booking)
            self._leave_seat(booking)
            self._leave_days(booking)
        else:
            self._leave_ended(booking)
        if booking.user_id not in NOBODY:
            del self.by_user[booking.user_id][at]
            if not self.by_user[booking.user_id]:
                del self.by_user[booking.user_id]
        del self.by_id[booking.id]
        self._price_marks.drop(booking)
        self.details.pop(booking.id, None)
        self._leave_continued(booking)
        self.continuations.pop(booking.id, None)
        self._drop_history(booking.id)

    def details_of(self, booking: Booking) -> BookingDetails | None:
        """Return the details of a booking, archived or not."""
        return booking.details if type(booking) is FullBooking else self.details.get(booking.id)

    def history_of(self, booking: Booking) -> tuple[BookingChange, ...]:
        """Return the stored history steps of a booking, archived or not."""
        return booking.steps if type(booking) is FullBooking else self.steps_by_booking.get(booking.id, ())

    def put_continuation(self, continuation: Continuation) -> None:
        """Mark a stored booking as a later part of a stay."""
        self.continuations[continuation.booking_id] = continuation
        if (user_id := self.by_id[continuation.booking_id].user_id) not in NOBODY:
            self._continued_by_user.setdefault(user_id, set()).add(continuation.booking_id)

    def _leave_continued(self, booking: Booking) -> None:
        if ids := self._continued_by_user.get(booking.user_id):
            ids.discard(booking.id)
            if not ids:
                del self._continued_by_user[booking.user_id]

    def continuing(self, user_id: str) -> list[Booking]:
        """Return a user's bookings that continue a stay, in any order."""
        ids = self._continued_by_user.get(user_id)
        if not ids:
            return []
        self._meter.walk(len(ids))
        return [self.by_id[booking_id] for booking_id in ids]

    def stay_start(self, booking: Booking) -> int:
        """Return the cell at which the stay began: the booking's start, unless it came from another seat."""
        if type(booking) is FullBooking:
            return booking.began_cell or booking.start_cell
        continuation = self.continuations.get(booking.id)
        return booking.start_cell if continuation is None else continuation.began_cell

    def stay_id(self, booking_id: str) -> str:
        """Return the id that all parts of a stay have in common."""
        continuation = self.continuations.get(booking_id)
        return booking_id if continuation is None else continuation.first_id

    def full(self, booking: Booking) -> Booking:
        """Return the booking with its details and history attached.

        A read can then use them after an `await`, even if the booking is archived meanwhile.
        """
        details = self.details_of(booking)
        entries = self.history_of(booking)
        if (continuation := self.continuations.get(booking.id)) is not None:
            return replace(with_details(booking, details, entries), began_cell=continuation.began_cell)
        return with_details(booking, details, entries) if details or entries else booking

    def _replace(self, booking: Booking) -> None:
        self.edits += 1
        before = self.by_id[booking.id]
        for view in self._views.all():
            view.bookings_before.setdefault(booking.id, before)
        self.by_id[booking.id] = booking
        if booking.id in self._meetings.by_booking:
            self._meetings.note_change(booking)
        if booking.id in self._price_marks.to_reprice:
            self._price_marks.mark(booking)
        self._note_change(before, _days(before))
        if _OWNER_AND_TIME(booking) != _OWNER_AND_TIME(before):
            self._note_change(booking, _days(booking))

    def _leave_user(self, booking: Booking) -> None:
        user_booking_ids = self.live_by_user.get(booking.user_id, ())
        if booking.id in user_booking_ids:  # The id is absent if the booking is past and was pruned.
            if isinstance(user_booking_ids, dict):
                del user_booking_ids[booking.id]
                if len(user_booking_ids) <= MAX_DAY_TUPLE:
                    self.live_by_user[booking.user_id] = tuple(user_booking_ids)
                    self._prune_at.pop(booking.user_id, None)
            elif len(user_booking_ids) > 1:
                self.live_by_user[booking.user_id] = _without(user_booking_ids, booking.id)
            else:
                del self.live_by_user[booking.user_id]

    def _leave_seat(self, booking: Booking) -> None:
        name = seat_name(booking.space_id, booking.seat_id)
        days = self.live_by_seat[name]
        day = booking.start_cell // CELLS_PER_DAY
        others = _without(days[day], booking.id)
        if others:
            days[day] = others
        elif len(days) > 1:
            del days[day]
        else:
            del self.live_by_seat[name]

    def _leave_days(self, booking: Booking) -> None:
        if booking.user_id in NOBODY:
            return
        self._totals.count(booking, sign=-1)
        for day in _days(booking):
            of_day = self.live_by_day[day]
            others = of_day[booking.user_id]
            if isinstance(others, dict):
                del others[booking.id]
                if len(others) <= MAX_DAY_TUPLE:
                    of_day[booking.user_id] = _bare(tuple(others))
            elif isinstance(others, tuple):
                of_day[booking.user_id] = _bare(_without(others, booking.id))
            elif len(of_day) > 1:
                del of_day[booking.user_id]
            else:
                del self.live_by_day[day]

    def put_details(self, details: BookingDetails) -> None:
        """Store a booking's free text, and set the timer that deletes the guest's name, if any."""
        self._changes.note(self.by_id[details.booking_id].user_id)
        self.details[details.booking_id] = details
        if details.forget_at_ms:
            self._timers.set(GUEST_DUE + details.booking_id, details.forget_at_ms)

    def keep_guest(self, booking_id: str, over_ms: int) -> None:
        """Schedule the deletion of the guest's name, if any, for GUEST_KEPT_MS after `over_ms`.

        The time is rounded up to the end of the UTC day. Removing a name from disk takes a snapshot, and the
        rounding limits those snapshots to one a day.
        """
        details = self.details.get(booking_id)
        if details is not None and details.guest:
            forget_at_ms = ((over_ms + GUEST_KEPT_MS) // _DAY_MS + 1) * _DAY_MS
            self.put_details(replace(details, forget_at_ms=forget_at_ms))

    def add_history_entry(self, history_entry: BookingChange) -> None:
        """Append an entry to the history of a booking."""
        booking_id = history_entry.booking_id
        self.steps.append(history_entry)
        if history_entry.by_user_id != self.by_id[booking_id].user_id:
            self.authors.add(history_entry.by_user_id, booking_id)
        self.steps_by_booking[booking_id] = (*self.steps_by_booking.get(booking_id, ()), history_entry)

    def _drop_history(self, booking_id: str) -> tuple[BookingChange, ...]:
        history = self.steps_by_booking.pop(booking_id, ())
        for entry in history:
            self.steps.purge(entry)
            self.authors.discard(entry.by_user_id, booking_id)
        return history

    def anonymise_author(self, booking_id: str, user_id: str) -> int:
        """Remove a user's id and reasons from a booking's history. Return the number of history entries."""
        self._changes.note(self.by_id[booking_id].user_id)
        history = self._drop_history(booking_id)
        for entry in history:  # Add copies, because `steps` skips the purged objects.
            if entry.by_user_id == user_id:
                self.add_history_entry(replace(entry, by_user_id=ERASED, reason=""))
            else:
                self.add_history_entry(replace(entry))
        return len(history)


def with_details(
    booking: Booking, details: BookingDetails | None, entries: tuple[BookingChange, ...]
) -> FullBooking:
    """Return a `FullBooking` that combines the booking with these details and history entries."""
    return FullBooking(**{**asdict(booking), "details": details, "steps": entries})


def _of_day(ids: tuple[str, ...]) -> LiveOfDay:
    return ids if len(ids) <= MAX_DAY_TUPLE else dict.fromkeys(ids)


def _bare(ids: tuple[str, ...]) -> LiveOfDay | str:
    return ids[0] if len(ids) == 1 else _of_day(ids)


def _without(booking_ids: tuple[str, ...], booking_id: str) -> tuple[str, ...]:
    return tuple(filter(booking_id.__ne__, booking_ids))


def _days(booking: Booking) -> Sequence[int]:
    first = booking.start_cell // CELLS_PER_DAY
    last = (booking.end_cell - 1) // CELLS_PER_DAY
    return (first,) if first == last else range(first, last + 1)


def intern_fields(booking: Booking) -> None:
    """Intern the booking's ids and cells to save memory.

    The record is changed in place, because the event and the outcome share it.
    """
    force_setattr(booking, "space_id", intern_text(booking.space_id))
    force_setattr(booking, "seat_id", intern_text(booking.seat_id))
    force_setattr(booking, "user_id", intern_text(booking.user_id))
    force_setattr(booking, "start_cell", intern_number(booking.start_cell))
    force_setattr(booking, "end_cell", intern_number(booking.end_cell))
