"""Converts booking rows into an `ImportBookings` command. Rows are independent, so a table can be planned in batches."""

from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta, tzinfo
from functools import partial
from typing import get_args

from deskraft.api.core.local_time import (
    FIRST_YEAR,
    LAST_YEAR,
    UnknownZoneError,
    cell_of_instant,
    cell_of_local,
    grid_for,
    zone_of,
)
from deskraft.api.core.problems import KINDS, ApiError
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.serializers import Status
from deskraft.api.imports import attendees, stored_places, whole_days
from deskraft.api.imports.booking_warnings import NAME_FIELDS, check_corrections, check_names
from deskraft.api.imports.directory import Directory, refuse_shared_name, user_by_address
from deskraft.api.imports.former_places import Place
from deskraft.api.imports.plans import Ledger, Plan
from deskraft.api.imports.reader.durations import duration_of
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import Row, tidy
from deskraft.api.imports.reader.times import Clock, parse, split_range
from deskraft.api.imports.reader.vocabulary import meaning
from deskraft.api.imports.stored_places import local_text
from deskraft.statemachine.accounts.users.model import ERASED, User
from deskraft.statemachine.booking.bookings.model import Booking, BookSeat
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.booking.rooms.model import ImportedMeeting
from deskraft.statemachine.imports.model import ImportBookings
from deskraft.statemachine.imports.rules import UNCHANGED
from deskraft.statemachine.limits import MAX_BOOKING_SLOTS, MAX_GUEST_CHARS, MAX_NOTE_CHARS
from deskraft.statemachine.record import CELL_SECONDS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Space, seat_name
from deskraft.statemachine.state import State
from deskraft.wire.tables import CHANGED_SINCE, IMPORT_AGAIN, RowView

_MIDNIGHT = Clock(timedelta())
_DAY = timedelta(days=1)
_MINUTE = timedelta(minutes=1)
_EARLIEST = date(1970, 1, 1)  # A date before this is assumed to be a typo.


def plan_bookings(
    state: State,
    rows: Iterable[Row],
    directory: Directory,
    now_ms: int,
    take_past: Callable[[Row, datetime, Ledger], None] | None = None,
    *,
    paid: bool = False,
) -> Plan:
    """Build the import plan for booking rows. Rows that are not confirmed or have already started are skipped, even if they
    have other errors.

    If `take_past` is given, each confirmed row that has started is passed to it with its start time instead. If `paid` is true,
    the bookings spend no passes.
    """
    ledger = Ledger()
    items: list[BookFor] = []
    meetings: list[ImportedMeeting] = []
    paid_ids: list[str] = []

    def take(row: Row) -> None:
        row = ledger.with_full_name(row, "who")
        status = status_of(row)
        if status not in (None, "confirmed") and not (take_past and status == "completed"):
            ledger.skip(row, "past" if status == "completed" else status or "")
            if status in ("cancelled", "declined", "released"):
                _warn_if_live(state, row, directory, ledger)
        elif _is_gap(state, row, directory):
            ledger.skip(row, "vacant")
        else:
            days = _timed_rows(state, row, directory)
            if days[0] is not row:
                ledger.omissions.add(
                    "whole-day",
                    row.line,
                    " ".join(filter(None, map(row.get, ("seat", "date", "starts", "end_date", "ends")))),
                )
                ledger.ignore(row, "timezone", "duration")
            ledger.extra_rows += len(days) - 1
            for day in days:
                take_timed(day, status)

    def take_timed(row: Row, status: str | None) -> None:
        starts = start_of(row)
        has_begun = _has_begun(state, row, directory, starts, now_ms)
        if has_begun and "id" in row.metadata:
            ledger.second_desks.listed.add(row.metadata["id"])
        if (has_begun and take_past is None) or (not has_begun and status == "completed"):
            ledger.skip(row, "past")
            return
        if status is None:
            column = "status" if _word(row, "status") is None else "approval"
            raise row.error(
                column, "unknown-status", "the status must be empty or one of " + ", ".join(get_args(Status))
            )
        is_paid = row.flag("passes_paid")
        if has_begun and take_past is not None:
            take_past(row, starts, ledger)
        elif _is_vacant(state, row, directory):
            ledger.skip(row, "vacant")
            return
        elif (planned := _booking(state, row, directory, starts, ledger, now_ms)) is not None:
            item = planned[0]
            items.append(item)
            meetings.extend(filter(None, planned[1:]))
            if not paid and Tariff(state, item.user_id, item.want.space_id).unit_of(item.want.seat_id):
                note_charge(row, item, is_paid=bool(is_paid))
        _warn_of_spare_times(row, starts, ledger)
        if directory.is_overridden(state, row):
            ledger.ignore(row, "space")

    def note_charge(row: Row, item: BookFor, *, is_paid: bool) -> None:
        # The payment of a booking that this cluster knows was refunded or used here.
        if is_paid and row.metadata.get("id") not in state.bookings.by_id:
            paid_ids.append(item.want.booking_id)
        else:
            ledger.omissions.add("passes-charged", row.line, state.accounts.users[item.user_id].login)

    for row in rows:
        errors = len(ledger.errors)
        ledger.read((row,), take)
        if len(ledger.errors) > errors and take_past is None and _is_past_in_any_reading(row, now_ms):
            del ledger.errors[errors:]
            ledger.skip(row, "past")
    command = ImportBookings(tuple(items), meetings=tuple(meetings), paid=paid, paid_ids=tuple(paid_ids))
    return Plan(command, ledger)


def status_of(row: Row) -> str | None:
    """Return the row's status from its `cancelled`, `status` and `approval` columns, or None if a value is not recognised.
    Raises `LineError`.
    """
    if row.flag("cancelled"):
        return "cancelled"
    statuses = [_word(row, "status"), _word(row, "approval")]
    return next(
        (status for status in statuses if status not in (None, "confirmed")),
        None if None in statuses else "confirmed",
    )


def start_of(row: Row) -> datetime:
    """Return the row's start time. It is naive local time unless the row gives a UTC offset or time zone. Raises `LineError`."""
    day, clock = row.when("starts")
    if day is None:
        day, clock_of_date = row.when("date")
        if clock is None and row.get("time"):
            times = split_range(row.get("time"))
            clock = row.when("time", times[0] if times else None)[1]
        clock = clock or clock_of_date
        if clock is None and "starts" in row.table.header.fields:
            raise row.invalid_time("starts")
        if day is None and "date" in row.table.header.fields:
            raise row.invalid_time("date")
    return _moment(row, "starts" if row.get("starts") or not row.get("date") else "date", day, clock)


def end_cell_of(space: Space, row: Row, starts: datetime) -> int:
    """Return the row's end cell, from its end or else from its duration, which is elapsed time. Raises `LineError`."""
    if not _lasts(row):
        return cell_of(space, row, "ends", _rounded_up(end_of(row, starts)))
    start = datetime.fromtimestamp(cell_of(space, row, "starts", starts) * CELL_SECONDS, UTC)
    return cell_of(space, row, "duration", _rounded_up(start + duration_of(row)))


def _lasts(row: Row) -> bool:
    """Return whether the row gives a duration in place of an end time."""
    has_end = row.get("ends") or row.get("end_date") or split_range(row.get("time"))
    return bool(row.get("duration")) and not has_end


def _rounded_up(ends: datetime) -> datetime:
    """Return the next cell boundary for an end at most a minute before it. Some systems write 17:00 as 16:59 or 16:59:59."""
    early = (datetime.min - ends.replace(tzinfo=None)) % timedelta(seconds=CELL_SECONDS)
    return ends + early if early <= _MINUTE else ends


def end_of(row: Row, starts: datetime) -> datetime:
    """Return the row's end time as written. An end time without a date falls on the start date. Raises `LineError`."""
    day, clock = row.when("ends")
    column = next((name for name in ("ends", "end_date", "time") if row.get(name)), "ends")
    if day is None:
        day, clock_of_date = row.when("end_date")
        if clock is None and (times := split_range(row.get("time"))):
            clock = row.when("time", times[1])[1]
        clock = clock or clock_of_date
        if clock is None and ("ends" in row.table.header.fields or day is None):
            raise row.invalid_time("ends")
    if day is None and clock is not None:
        # An end time of 00:00 means midnight at the end of the start date.
        day = starts.date() + _DAY * (not clock.elapsed)
    ends = _moment(row, column, day, clock)
    return ends if ends.tzinfo or row.when("ends")[0] else ends.replace(tzinfo=starts.tzinfo)


def cell_of(space: Space, row: Row, column: str, moment: datetime) -> int:
    """Return the cell that starts at `moment`. Raises `LineError` for `column` if the time is invalid."""
    try:
        if moment.tzinfo is not None:
            return cell_of_instant(moment)
        return cell_of_local(space, moment.date(), moment.time())
    except ApiError as refusal:
        raise row.error(column, refusal.code, refusal.detail or KINDS[refusal.code].title, "") from None


def owner_of(state: State, row: Row, directory: Directory) -> tuple[User | None, str]:
    """Return the row's owner as `(user, "")` or `(None, guest_name)`. A person from another system who has no account becomes a
    guest. Raises `LineError`.
    """
    if login := row.get("login"):
        user = directory.holder(state, row)
        if user is None:
            refuse_shared_name(state, row, "login", login)
            raise row.error("login", "user-not-found", f"no user has the login {login[:100]}")
        return user, ""
    address = "" if row.get("guest") or meaning("blank", row.get("email")) else row.get("email")
    owner_name = row.get("who") or address or ("" if row.get("guest") else row.get("creator"))
    user = user_by_address(state, address) or directory.user(state, owner_name)
    guest = row.get("guest") or owner_name
    if user is None and not guest:
        raise row.error("login", "nobody-named", "the row names neither a login nor a guest")
    return user, "" if user else guest[:MAX_GUEST_CHARS].rstrip()


def note_of(row: Row, ledger: Ledger) -> str:
    """Return the booking's note: the row's title and description, joined and truncated to MAX_NOTE_CHARS."""
    note = " – ".join(filter(None, (row.get("note"), row.get("description"))))
    if len(note) <= MAX_NOTE_CHARS:
        return note
    ledger.warn(
        row, "note", "note-shortened", f"the note is cut to {MAX_NOTE_CHARS} characters", str(MAX_NOTE_CHARS)
    )
    return note[: MAX_NOTE_CHARS - 1] + "…"


def _is_vacant(state: State, row: Row, directory: Directory) -> bool:
    """Return whether the table has columns for people but this row names no person in them."""
    names = [
        row.get(name) for name in (*NAME_FIELDS, "first_name", "last_name") if name in row.table.header.fields
    ]
    return bool(names) and not any(
        text
        and (not meaning("holder", text) or directory.user(state, text) or text == row.get("guest") != "-")
        for text in names
    )


def _is_gap(state: State, row: Row, directory: Directory) -> bool:
    """Return whether the row should be skipped because it has no seat or date. Raises `LineError` if the user must decide."""
    has_date = bool(row.get("date")) or ("date" not in row.table.header.fields and bool(row.get("starts")))
    if not has_date and (written := parse(row.get("starts"), row.get("created"))):
        has_date = bool(written.dates)
    if row.get("seat") and has_date:
        return False
    name = "date" if row.get("seat") else "seat"
    if _is_vacant(state, row, directory) or row.answer(f"blank-{name}") == "skip":
        return True
    if name not in row.table.header.fields or (
        name == "date" and row.get("starts") and not parse(row.get("starts"))
    ):
        return False
    error = (
        row.invalid_time(name) if name == "date" else row.error(name, "missing-value", "the seat is missing")
    )
    raise error.asking(f"blank-{name}", "above", "skip")


def _timed_rows(state: State, row: Row, directory: Directory) -> list[Row]:
    dates = whole_days.dates_of(row)
    days = dates or _dates_until_2359(row)
    if days is None:
        return [row]
    space = directory.space(state, row)
    was_booked = partial(_was_booked, state, row, directory, space)
    return whole_days.rows_of(state, space, row, *days, was_booked, includes_last=dates is None)


def _was_booked(
    state: State, row: Row, directory: Directory, space: Space, start_cell: int, end_cell: int
) -> bool:
    """Return whether the row's person has this booking of the seat, or had one for which the row is skipped."""
    with suppress(LineError):
        seat_id = directory.seat_id(state, space, row, row.get("seat")) or ""
        user, _ = owner_of(state, row, directory)
        if stored_booking(state, seat_name(space.id, seat_id), start_cell, end_cell, user, row):
            return True
        former = _former_booking(state, row, directory, (space.id, seat_id, start_cell, end_cell), user)
        return former is not None and row.answer(CHANGED_SINCE) != IMPORT_AGAIN
    return False


def _dates_until_2359(row: Row) -> tuple[date, date] | None:
    """Return the first and last date of a row from 00:00 to 23:59, which is how some systems write whole days. Otherwise return None."""
    if any("59" in row.get(name) for name in ("ends", "end_date", "time")):
        with suppress(LineError):
            starts = start_of(row)
            ends = end_of(row, starts)
            midnight = time()
            ends_just_before_midnight = ends.time() != midnight and _rounded_up(ends).time() == midnight
            if starts.time() == midnight and ends_just_before_midnight:
                return starts.date(), ends.date()
    return None


def _warn_of_spare_times(row: Row, starts: datetime, ledger: Ledger) -> None:
    """Warn about date and time cells that have no effect on the booking's start and end."""
    written = parse(row.get("date"), row.get("created"))
    if row.get("date") and (written is None or starts.date() not in written.dates.values()):
        detail = f"the start has a date of its own, so {row.get('date')} has no effect"
        ledger.warn(row, "date", "date-ignored", detail)
    if not _lasts(row):
        ledger.ignore(row, "duration")
    for name in filter(row.get, ("end_date", "time", "timezone")):
        without = replace(row, cells={**row.cells, name: ""})
        with suppress(LineError):
            ends = end_of(row, starts)
            if (start_of(without), end_of(without, starts)) == (starts, ends) and row.get(name) != str(
                ends.date()
            ):
                ledger.ignore(row, name)


def _warn_if_live(state: State, row: Row, directory: Directory, ledger: Ledger) -> None:
    """Warn if a cancelled row matches a live booking, because an import never cancels bookings."""
    with suppress(LineError):
        space = directory.space(state, row)
        seat = seat_name(space.id, directory.seat_id(state, space, row, row.get("seat")) or "")
        for day in _timed_rows(state, row, directory):
            starts = start_of(day)
            cells = cell_of(space, day, "starts", starts), end_cell_of(space, day, starts)
            stored = stored_booking(state, seat, *cells, owner_of(state, day, directory)[0], day)
            if stored is not None and row.metadata.get("id", stored.id) == stored.id:
                ledger.warn(
                    row,
                    "status",
                    "booking-not-cancelled",
                    "the booking exists, and an import does not cancel it",
                )
                return


def _word(row: Row, name: str) -> str | None:
    return meaning("booking", row.get(name)) if row.get(name) else "confirmed"


def _moment(row: Row, column: str, day: date | None, clock: Clock | None) -> datetime:
    if day is None or not FIRST_YEAR <= day.year <= LAST_YEAR:
        raise row.invalid_time(column)
    moment = (clock or _MIDNIGHT).on(day)
    if moment.tzinfo is not None or not row.get("timezone"):
        return moment
    moment = moment.replace(tzinfo=_zone(row))
    # A clock change skips or repeats this local time.
    if moment.utcoffset() != moment.replace(fold=1).utcoffset():
        raise row.invalid_time(column)
    return moment


def _zone(row: Row) -> tzinfo:
    name = row.get("timezone")[:100]
    written = parse(f"00:00 {name}")
    if written is not None and written.clock is not None and written.clock.zone is not None:
        return written.clock.zone
    try:
        return zone_of(name)
    except UnknownZoneError:
        raise row.error(
            "timezone", "unknown-zone", f"{name!r} is not a time zone such as Europe/Moscow or UTC+3"
        ) from None


def _has_begun(state: State, row: Row, directory: Directory, starts: datetime, now_ms: int) -> bool:
    if starts.tzinfo is None:
        if (starts.replace(tzinfo=UTC) + _DAY).timestamp() * 1000 <= now_ms:
            return True  # The start is in the past in every time zone, so the row's space need not exist.
        starts = starts.replace(tzinfo=zone_of(directory.space(state, row).timezone))
    return starts.timestamp() * 1000 <= now_ms


def _is_past_in_any_reading(row: Row, now_ms: int) -> bool:
    """Return whether the row's start date is before yesterday in every possible date order and time zone."""
    yesterday = datetime.fromtimestamp(now_ms / 1000, UTC).date() - _DAY
    for name in ("starts", "date"):
        if (written := parse(row.get(name), row.get("created"))) and written.dates:
            return _EARLIEST <= max(written.dates.values()) < yesterday
    return False


def _booking(
    state: State, row: Row, directory: Directory, starts: datetime, ledger: Ledger, now_ms: int
) -> tuple[BookFor, ImportedMeeting | None] | None:
    """Return the row's booking command and meeting, or None if the booking exists or has existed.

    Such a booking may be off the current slot grid or on a retired seat.
    """
    space = directory.space(state, row)
    start_cell = cell_of(space, row, "starts", starts)
    end_cell = end_cell_of(space, row, starts)
    seat_id = directory.seat_id(state, space, row, row.get("seat"))
    if seat_id is None:
        raise row.error("seat", "unknown-seat", f"{space.id} has no seat {row.get('seat')[:100]}")
    user, guest = owner_of(state, row, directory)
    check_names(state, row, directory, ledger, user, guest)
    note = note_of(row, ledger)
    values = {
        "space": space.id, "seat": seat_id, "starts": local_text(space, start_cell), "ends": local_text(space, end_cell),
        "login": user.login if user else "", "guest": guest, "note": note,
    }  # fmt: skip
    values = {name: text for name, text in values.items() if text}
    if stored := stored_booking(state, seat_name(space.id, seat_id), start_cell, end_cell, user, row):
        check_corrections(state, row, directory, ledger, stored, note)
        ledger.second_desks.listed.add(stored.id)
        ledger.settled.append(RowView(row.line, UNCHANGED, values))
        ledger.as_guests += bool(guest)
        return None
    place = space.id, seat_id, start_cell, end_cell
    if is_skipped_as_changed(state, row, directory, ledger, place, user):
        return None
    if user is None and not row.get("guest"):
        refuse_shared_name(state, row, "who", guest)
    # The `created` cell is used only if the start date has no year.
    if parse(row.get("starts") or row.get("date")):
        ledger.ignore(row, "created")
    ledger.match_metadata(checked_in="no")
    slots = _slots(space, row, start_cell, end_cell)
    booking_id = uuid7(now_ms)
    user_id = user.id if user else ""
    stored_places.check_booking(state, row, place, now_ms)
    for other in stored_places.doubled_bookings(
        state, directory.stored_bookings, user_id, _name_without_login(row), place
    ):
        ledger.second_desks.add(row, other.id, stored_places.booking_text(state, other))
    is_room = state.spaces.is_room(space.id, seat_id)
    meeting = attendees.read(state, row, directory, ledger, booking_id, user_id, is_room=is_room)
    if meeting is not None:
        values[attendees.COLUMN] = shortened(row.get(attendees.COLUMN))
    ledger.sent.append(RowView(row.line, "", values))
    ledger.as_guests += bool(guest)
    grid = grid_for(space, start_cell, slots, state.spaces.rules.get(space.id))
    want = BookSeat(booking_id, space.id, seat_id, start_cell, slots, grid)
    return BookFor(user_id, guest, note, want), meeting


def _slots(space: Space, row: Row, start_cell: int, end_cell: int) -> int:
    column = "duration" if _lasts(row) else "ends"
    if end_cell <= start_cell:
        raise row.error(column, "ends-before-start", "the end must be after the start")
    slots, rest = divmod(end_cell - start_cell, space.slot_cells)
    if rest or slots > MAX_BOOKING_SLOTS:
        detail = f"it must last 1 to {MAX_BOOKING_SLOTS} whole slots of {space.slot_minutes} minutes"
        raise LineError(row.line, "off-grid", detail, "", row.table.heading(column))
    return slots


def stored_booking(
    state: State, seat: str, start_cell: int, end_cell: int, user: User | None, row: Row
) -> Booking | None:
    """Return the live booking with exactly this seat and time that belongs to the row's person, matched by account or by name."""
    for booking_id in state.bookings.live_by_seat.get(seat, {}).get(start_cell // CELLS_PER_DAY, ()):
        booking = state.bookings.by_id[booking_id]
        if (booking.start_cell, booking.end_cell) == (start_cell, end_cell):
            return booking if _names_owner(state, row, user, booking) else None
    return None


def is_skipped_as_changed(
    state: State, row: Row, directory: Directory, ledger: Ledger, place: Place, user: User | None
) -> bool:
    """Skip the row if its person's booking of this place was cancelled, moved or ended.

    Return whether the row is skipped.
    """
    booking = _former_booking(state, row, directory, place, user)
    if booking is None:
        return False
    ledger.second_desks.listed.add(booking.id)
    return ledger.skip_changed(row)


def _former_booking(
    state: State, row: Row, directory: Directory, place: Place, user: User | None
) -> Booking | None:
    for booking in directory.stored_bookings.formerly_at(place):
        # The name of a guest or of a deleted member is no longer stored.
        if _names_owner(state, row, user, booking) or (user is None and booking.user_id == ERASED):
            return booking
    return None


def _names_owner(state: State, row: Row, user: User | None, booking: Booking) -> bool:
    if user is not None and booking.user_id == user.id:
        return True
    details = state.bookings.details_of(booking)
    owner = state.accounts.users.get(booking.user_id)
    known_as = (details and details.guest) or (owner and not row.get("guest") and owner.display_name) or ""
    return not row.get("login") and tidy(known_as).split() == _name_without_login(row).split()


def _name_without_login(row: Row) -> str:
    """Return the name under which the row's person would be a guest, or "" if the row has a login."""
    name = row.get("guest") or row.get("who") or row.get("email") or row.get("creator")
    return "" if row.get("login") else name[:MAX_GUEST_CHARS]
