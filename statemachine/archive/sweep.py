"""Moves old bookings from the state to the archive, and anonymises archived bookings after their retention period.

Once per day of log time, a *sweep* scans the bookings in creation order, a bounded number per entry, and archives the *settled*
bookings: those that ended or were cancelled at least ARCHIVE_AFTER_MS ago. The sweep runs only within entries that are written
anyway, so an idle cluster stays idle. Only a retention period causes extra entries, because it sets a deadline.
"""

from hashlib import blake2s

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures.dates import is_leavers_later_desk
from deskraft.statemachine.accounts.users.model import GUEST, NOBODY
from deskraft.statemachine.archive.rows import Facts, Personal, Row
from deskraft.statemachine.archive.store import USAGE_KEPT_CELLS, rooms_key
from deskraft.statemachine.booking.assignments import withdrawals
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingDetails
from deskraft.statemachine.booking.bookings.usage import used_cells
from deskraft.statemachine.booking.passes.retention import purge_places
from deskraft.statemachine.booking.past.recording import purge_users
from deskraft.statemachine.booking.policies import MINUTE_MS, policy_for
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.limits import ARCHIVE_AFTER_MS, ARCHIVE_STEP
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.store.last_changes import SPACES
from deskraft.statemachine.store.tables import Tables
from deskraft.statemachine.versions import encode

SWEEPS = 7  # The number of sweeps per ARCHIVE_AFTER_MS.
# A sweep step may examine this many bookings per booking that it may archive, since examining is cheaper.
EXAMINED_PER_SETTLED = 8
# The state machine has no calendar, so a month counts as 31 days and nothing is anonymised early.
MONTH_DAYS = 31
SALT_BYTES = 16


def sweep(tables: Tables, payload: bytes, commands: int) -> None:
    """Run the next step of a due archive sweep. The step grows with the entry's commands, so it keeps up with any booking rate."""
    archive, bookings = tables.archive, tables.bookings
    before_ms = tables.now_ms - ARCHIVE_AFTER_MS
    if tables.version < gates.ARCHIVE or tables.is_erasing:
        return
    if not (archive.mark.sweep_at_ms or archive.mark.timed):
        oldest = next(iter(bookings.by_id.values()), None)
        if oldest is None or oldest.created_at_ms > before_ms:
            return
    # The payload is a safe source of salts: it holds random request ids, is never published, and is deleted with the journal.
    secret = blake2s(archive.mark.seed + payload).digest()
    most, swept = ARCHIVE_STEP + 2 * commands, archive.mark.swept
    unarchived_ids: list[str] = []
    archived = 0
    reached: dict[str, int] = {}
    for booking_id in bookings.ids.slice(swept, most * EXAMINED_PER_SETTLED):
        booking = bookings.by_id[booking_id]
        if (booking.cancelled_at_ms or booking.end_cell * CELL_MS) > before_ms or is_needed(tables, booking):
            unarchived_ids.append(booking_id)
            continue
        _archive_booking(tables, booking, secret, reached)
        archived += 1
        if archived == most:
            break
    if archived:
        bookings.ids.splice(swept, archived + len(unarchived_ids), unarchived_ids)
    archive.mark = replace(
        archive.mark,
        seed=blake2s(secret).digest(),
        swept=swept + len(unarchived_ids),
        sweep_at_ms=tables.now_ms,
    )
    if archive.mark.swept == len(bookings.ids):
        _finish(tables)


def is_needed(tables: Tables, booking: Booking) -> bool:
    """Return whether a past booking must stay in the state.

    It must while a timer refers to it, or while the minimum gap between bookings or the rest of its series may depend on it.
    """
    policy = (
        policy_for(tables, booking.user_id, booking.space_id, booking.seat_id)
        if booking.status in LIVE
        else None
    )
    if policy is not None and booking.end_cell * CELL_MS + policy.gap_minutes * MINUTE_MS > tables.now_ms:
        return True
    return (
        booking.user_id == GUEST
        or is_leavers_later_desk(tables, booking)
        or booking.user_id in tables.departures.lockouts
        or booking.id in tables.meetings.by_booking
        or booking.id in tables.requests.open
        or (booking.id in tables.price_marks.to_reprice and booking.status in LIVE)
        or booking.id in tables.check_ins.expected
        or booking.id in tables.notifications.reminders
        or (booking.start_cell * CELL_MS > tables.now_ms and tables.series.of(booking) is not None)
    )


def _has_bookings(tables: Tables, series: Series) -> bool:
    """Return whether any booking of the series is still in the state.

    Owner and creation time are compared too, because the id of an archived booking may have been reused.
    """
    bookings = filter(None, map(tables.bookings.by_id.get, series.booking_ids))
    return any(
        (booking.user_id, booking.created_at_ms) == (series.user_id, series.date_of(booking.id).created_at_ms)
        for booking in bookings
    )


def _archive_booking(tables: Tables, booking: Booking, secret: bytes, reached: dict[str, int]) -> None:
    """Move a booking to the archive, and its series too if this was the series' last booking in the state.

    `reached` maps each user to the index that this sweep step has reached in the user's booking list.
    """
    bookings, user_id = tables.bookings, booking.user_id
    position = at = 0
    if user_id not in NOBODY:
        ids = bookings.by_user[user_id]
        at = reached[user_id] = ids.index(booking.id, reached.get(user_id, 0))
        position = tables.booking_positions.leave(user_id, ids, at, booking.end_cell)
    if booking.status in LIVE:
        tables.occupancy.drop_archived(booking)
    _keep_usage(tables, booking)
    facts = _facts(booking)
    if booking.id in bookings.continuations:
        facts = replace(facts, began_cell=bookings.stay_start(booking))
    personal = Personal(
        _salt(tables, secret),
        position,
        booking.revision,
        bookings.details_of(booking),
        bookings.history_of(booking),
    )
    _append(tables, facts, user_id, personal)
    bookings.remove(booking, at)
    tables.passes.drop_payment(booking.id)
    tables.undo.drop(booking.id)
    series = tables.series.of(booking)
    if series is not None and not _has_bookings(tables, series):
        ids = [user_series.id for user_series in tables.series.by_user[user_id]]
        position = tables.series_positions.leave(user_id, ids, ids.index(series.id), booking.end_cell)
        personal = Personal(_salt(tables, secret), position, series.revision, series=series)
        _append(tables, replace(facts, id=series.id, status="series"), user_id, personal)
        tables.series.remove(series)


def archive_directly(tables: Tables, booking: Booking, details: BookingDetails | None, secret: bytes) -> None:
    """Append an imported past booking directly to the archive, without adding it to the state."""
    user_id, position = booking.user_id, 0
    if user_id not in NOBODY:
        ids = tables.bookings.by_user.get(user_id, ())
        position = tables.booking_positions.append_archived(user_id, ids, booking.end_cell)
    tables.bookings.note_archived(booking)
    _keep_usage(tables, booking)
    _append(
        tables, _facts(booking), user_id, Personal(_salt(tables, secret), position, booking.revision, details)
    )


def _keep_usage(tables: Tables, booking: Booking) -> None:
    counts = booking.status in LIVE or (
        tables.version >= gates.ARCHIVE_KEEPS_USED_TIME and used_cells(booking) > 0
    )
    if (
        counts
        and booking.user_id not in NOBODY
        and booking.start_cell >= tables.now_ms // CELL_MS - USAGE_KEPT_CELLS
    ):
        is_room = tables.spaces.is_room(booking.space_id, booking.seat_id)
        tables.archive.add_usage(
            replace(booking, space_id=rooms_key(booking.space_id)) if is_room else booking,
            tables.bookings.stay_start(booking),
        )


def _facts(booking: Booking) -> Facts:
    return Facts(
        booking.id,
        booking.space_id,
        booking.seat_id,
        booking.start_cell,
        booking.end_cell,
        booking.status,
        booking.created_at_ms,
        booking.cancelled_at_ms,
    )


def _salt(tables: Tables, secret: bytes) -> bytes:
    return blake2s(secret + tables.archive.mark.rows.to_bytes(8, "big")).digest()[:SALT_BYTES]


def _append(tables: Tables, facts: Facts, owner: str, personal: Personal) -> None:
    row = Row(encode(facts, tables.version), owner, encode(personal, tables.version))
    tables.archive.append(row, facts)


def _finish(tables: Tables) -> None:
    """Finish a sweep and apply the retention periods.

    Later entries process the rest of a long ledger or of many earlier flat rates.
    """
    archive, now_ms = tables.archive, tables.now_ms
    cutoffs = {
        rules.space_id: cutoff_cell(now_ms, rules.keep_history_months)
        for rules in tables.spaces.rules.values()
        if rules.keep_history_months
    }
    is_ledger_done = tables.past.swept or purge_places(tables, cutoffs)
    if not (is_ledger_done and purge_users(tables, cutoffs)):
        return
    tables.bookings.steps.compact()
    archive.expire_usage(now_ms // CELL_MS)
    archive.mark = replace(
        archive.mark, swept=0, sweep_at_ms=now_ms + max(1, ARCHIVE_AFTER_MS // SWEEPS), timed=bool(cutoffs)
    )
    for space_id, cell in cutoffs.items():
        tables.assignments.purge_holders_before(space_id, cell)
    withdrawals.purge_before(tables, cutoffs)
    risen = {space_id: cell for space_id, cell in cutoffs.items() if cell > archive.cutoffs.get(space_id, 0)}
    if risen and archive.mark.rows:
        archive.cutoffs.update(risen)
        archive.note_redaction(now_ms)
        tables.feed.purge_before(risen)
        # Makes the nodes purge the anonymised data from disk, as they do for guest names.
        tables.accounts.note_forgotten_guests(now_ms)
        tables.changes.note(SPACES)


def cutoff_cell(now_ms: int, months: int) -> int:
    """Return the cutoff cell for a retention period of `months`. Bookings that ended before the cutoff are anonymised."""
    return (now_ms // CELL_MS // CELLS_PER_DAY - months * MONTH_DAYS) * CELLS_PER_DAY


def start_retention(tables: Tables) -> None:
    """Make future sweeps run on schedule even in an idle cluster. Call when a space gets a retention period."""
    mark = tables.archive.mark
    tables.archive.mark = replace(
        mark, timed=True, sweep_at_ms=mark.sweep_at_ms or tables.now_ms + ARCHIVE_AFTER_MS // SWEEPS
    )


def erase_archived(tables: Tables, user_id: str) -> None:
    """Anonymise a user's archived rows. Call while the user's other bookings and series are still in the state."""
    if not tables.booking_positions.archived(user_id):
        return
    tables.booking_positions.purge(user_id, tables.bookings.by_user.get(user_id, ()))
    tables.series_positions.purge(user_id, (series.id for series in tables.series.by_user.get(user_id, ())))
    tables.archive.purge_usage(user_id, [*tables.spaces.by_id, *map(rooms_key, tables.spaces.by_id)])
    tables.archive.erased.append(user_id)
    tables.archive.note_redaction(tables.now_ms)
