"""Relates last days to instants, for the rules of other features and for the API.

A booking is after the last day by the date in its own space. The account is valid in every space, so the
membership as a whole ends when its last day has ended in all of them.
"""

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.departures.model import Departure, LastDaySet
from deskraft.statemachine.booking.assignments.model import Assignment
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.passes.plans import date_at, westernmost_zone
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.closing import day_start
from deskraft.statemachine.spaces.spaces.model import Offsets
from deskraft.statemachine.store.tables import ApplyContext, Tables

_UTC = ((0, 0),)


def today(tables: Tables, context: ApplyContext) -> int:
    """Return the earliest date that has not ended in every space."""
    return date_at(westernmost_zone(tables, context) or _UTC, context.now_ms)


def has_listed_day_ended(tables: Tables, user_id: str, now_ms: int) -> bool:
    """Return whether a list's last day has ended in every space, but has caused no block yet."""
    departure = tables.departures.by_user.get(user_id)
    if departure is None or not departure.by_list or departure.has_ended:
        return False
    context = ApplyContext(0, now_ms)
    has_ended = departure.last_day < today(tables, context)
    tables.meter.charge(context.work)
    return has_ended


def block_ms(tables: Tables, context: ApplyContext, day: int, *, by_list: bool) -> int:
    """Return the time at which a last day blocks the account: when it has ended in every space.

    A list's date blocks a day later, because a contract that is renewed on its last day reaches the list only
    on the next morning.
    """
    if by_list and tables.version >= gates.LISTED_DAY_BLOCKS_LATER:
        day += 1
    return day_start(westernmost_zone(tables, context) or _UTC, day + 1) * CELL_MS


def end_cell(tables: Tables, space_id: str, day: int) -> int:
    """Return the first cell after a date in a space."""
    return day_start(_offsets_of(tables, space_id), day + 1)


def today_in(tables: Tables, space_id: str, now_ms: int) -> int:
    """Return the present date in a space."""
    return date_at(_offsets_of(tables, space_id), now_ms)


def _offsets_of(tables: Tables, space_id: str) -> Offsets:
    history = tables.zone_data.get(tables.spaces.by_id[space_id].timezone)
    return history[-1].offsets if history else _UTC


def is_desk_after(tables: Tables, booking: Booking, last_day: int) -> bool:
    """Return whether a booking is for a desk, and begins after a date."""
    is_later = booking.start_cell >= end_cell(tables, booking.space_id, last_day)
    return is_later and not tables.spaces.is_room(booking.space_id, booking.seat_id)


def stays_charged(tables: Tables, booking: Booking) -> bool:
    """Return whether a last day spares a later desk booking, because the leaver checked in."""
    return tables.version >= gates.LEAVERS_USED_DESK_STAYS and is_checked_in(tables, booking)


def is_day_used(tables: Tables, user_id: str, space_id: str, day: int) -> bool:
    """Return whether a desk day, which several bookings may share, pays for one that stays charged."""
    booking_ids = tables.passes.paid_days.get((user_id, space_id, day), ())
    return any(stays_charged(tables, tables.bookings.by_id[booking_id]) for booking_id in booking_ids)


def is_held(tables: Tables, booking: Booking) -> bool:
    """Return whether a booking is a blocked leaver's, and is cancelled unless an unblock comes first."""
    return is_leavers_later_desk(tables, booking) and not stays_charged(tables, booking)


def is_leavers_later_desk(tables: Tables, booking: Booking) -> bool:
    """Return whether a booking is for a desk after the last day of a leaver whose desks are not freed yet."""
    departures = tables.departures
    if booking.user_id not in departures.holding:
        return False
    return is_desk_after(tables, booking, departures.last_day_of(booking.user_id))


def counted_desk(tables: Tables, desk: Assignment) -> Assignment:
    """Return a fixed desk without its dates after the holder's last day. It may then have no date."""
    is_cut = tables.departures.is_gone_on(desk.user_id, desk.last_day)
    return replace(desk, last_day=tables.departures.last_day_of(desk.user_id)) if is_cut else desk


def put_coming(
    tables: Tables, context: ApplyContext, actor_id: str, user_id: str, last_day: int, *, by_list: bool
) -> int:
    """Store a last day that has caused no block, and return the position of the event."""
    due_ms = max(block_ms(tables, context, last_day, by_list=by_list), context.now_ms)
    tables.departures.put(Departure(user_id, last_day, by_list, "coming", due_ms))
    is_told = not by_list and tables.version >= gates.LAST_DAY_TOLD
    return context.record(LastDaySet(user_id, last_day, actor_id, context.now_ms, is_told))


def day_to_restore(tables: Tables, user_id: str, today: int, *, by_list: bool) -> int:
    """Return the administrator's last day that holds again after a wrong list is undone, or 0.

    Only an administrator clears such a day that has come. Once the desks are freed, a return begins a new
    membership.
    """
    departure = tables.departures.by_user.get(user_id)
    if departure is None or departure.stage != "desks-held":
        return 0
    if tables.version < gates.LIST_KEEPS_LAST_DAYS:
        return departure.replaced_day if departure.replaced_day >= today else 0
    return departure.replaced_day if by_list or departure.replaced_day > today else 0


def clear(tables: Tables, context: ApplyContext, actor_id: str, user_id: str) -> None:
    """Delete a user's last day, which stops its timer."""
    is_told = bool(tables.departures.told_day_of(user_id)) and tables.version >= gates.LAST_DAY_TOLD
    tables.departures.drop(user_id)
    context.record(LastDaySet(user_id, 0, actor_id, context.now_ms, is_told))


def clear_if_reached(
    tables: Tables, context: ApplyContext, actor_id: str, user_id: str, *, by_list: bool
) -> None:
    """Delete an unblocked user's last day if it is today or past, and restore a day that it replaced.

    A list that only lifts a suspension leaves the last day alone.
    """
    departure = tables.departures.by_user.get(user_id)
    if departure is None:
        return
    day = today(tables, context)
    is_kept = by_list and tables.version >= gates.LIST_KEEPS_LAST_DAYS
    if restored_day := day_to_restore(tables, user_id, day, by_list=by_list):
        put_coming(tables, context, actor_id, user_id, restored_day, by_list=False)
    elif departure.has_ended or (departure.last_day <= day and not is_kept):
        clear(tables, context, actor_id, user_id)
