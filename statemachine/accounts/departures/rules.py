"""The rules for the end of a membership.

An administrator or a staff list sets a *last day*. Nobody who may know it can book after it (`secrecy.py`),
and no plan renews after it. When the day ends, the account is blocked; after a list's date, a day later. A
list that says that somebody has left blocks at once, and makes today the last day.

The leaver's desks are held for DESKS_HELD_MS after either block, because an outdated list can name the wrong
people, and are then freed (`desks.py`). Unblocking clears the last day, which stops the timer, and gives
back the staff roles. A later day that an administrator had set then holds again. The timer pauses while a row
of a staff list about the leaver waits for an answer.
"""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine import gates
from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.departures import dates, desks
from deskraft.statemachine.accounts.departures.model import Departure, LastDaySet, Leaving, SetLastDay
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import AccountStatus, Listing
from deskraft.statemachine.booking.passes.plans import resume_plans
from deskraft.statemachine.booking.repricing import marks
from deskraft.statemachine.booking.waitlist.rules import serve_again
from deskraft.statemachine.limits import DESKS_HELD_MS, LEAVERS_BURST_MS, MAX_LAST_DAY
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule, timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import DEPARTURE_DUE

DEPARTURE_WORK = 6  # Work units for rewriting one departure.


@rule(SetLastDay, admin=True, by_token=True, step_up=False, grows=False, waits_for_upgrade=True)
def set_last_day(tables: Tables, context: ApplyContext, envelope: Envelope, command: SetLastDay) -> Outcome:
    """Set, move or clear a user's last day.

    A past date is refused, because it would change finished periods.
    """
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if not is_last_day_valid(command.last_day):
        return context.refuse("malformed")
    user = tables.accounts.users.get(command.user_id)
    if user is None or users.is_erased(user):
        return context.refuse("user-not-found")
    position = len(context.events)
    before = tables.departures.by_user.get(user.id)
    if command.last_day == tables.departures.last_day_of(user.id) and not _can_adopt(tables, context, before):
        return Outcome("ok", context.index, position)
    if before is not None and before.has_ended:
        return context.refuse("person-blocked")
    if 0 < command.last_day < dates.today(tables, context):
        return context.refuse("past")
    _move(tables, context, actor_id, user.id, command.last_day, by_list=False)
    if tables.version >= gates.LIST_KEEPS_LAST_DAYS:
        _note_overruled_day(tables, context, user.id, command.last_day, before)
    return Outcome("ok", context.index, position)


def _can_adopt(tables: Tables, context: ApplyContext, departure: Departure | None) -> bool:
    """Return whether a list's date becomes an administrator's who sets it again, which tells the member."""
    if tables.version < gates.LAST_DAY_TOLD or departure is None or departure.has_ended:
        return False
    return departure.by_list and departure.last_day >= dates.today(tables, context)


def _note_overruled_day(
    tables: Tables, context: ApplyContext, user_id: str, last_day: int, before: Departure | None
) -> None:
    """Record whether an administrator's new last day, or 0, prolongs the membership beyond the list's date.

    Clearing an earlier date says nothing about the list's, which it has hidden. The next list sets that
    again.
    """
    status = tables.accounts.statuses.get(user_id)
    if status is None or (listing := status.listing) is None:
        return
    listed_day = listing.last_day or listing.overruled_day
    if not last_day and before is not None and before.last_day < listed_day:
        listing = replace(listing, last_day=0, overruled_day=0)
    else:
        listing = replace(listing, overruled_day=0 if 0 < last_day <= listed_day else listed_day)
    users.put_listing(tables, context, user_id, listing)


def is_last_day_valid(last_day: int) -> bool:
    """Return whether a value is 0 or a date that can be stored."""
    return 0 <= last_day <= MAX_LAST_DAY


def _move(
    tables: Tables, context: ApplyContext, actor_id: str, user_id: str, last_day: int, *, by_list: bool
) -> None:
    """Store or clear a last day that has not ended, and retry what the earlier one prevented."""
    before = tables.departures.by_user.get(user_id)
    if last_day:
        position = dates.put_coming(tables, context, actor_id, user_id, last_day, by_list=by_list)
        audit.record(tables, context.index, position, actor_id, "last-day-set", user_id)
    else:
        audit.record(tables, context.index, len(context.events), actor_id, "last-day-cleared", user_id)
        dates.clear(tables, context, actor_id, user_id)
    if not users.is_blocked(tables, user_id):
        resume_plans(tables, user_id)
        # A hidden date has held no payment back, unless it has passed.
        if (
            before
            and tables.version >= gates.PRICE_SETTLED_EARLY
            and (not before.by_list or before.last_day <= dates.today(tables, context))
        ):
            marks.start_round(tables, user_id)
        serve_again(tables, context, user_id)


# --- Staff lists --------------------------------------------------------------------------------------------


def is_changed_by(tables: Tables, user_id: str, leaving: Leaving) -> bool:
    """Return whether a list's word changes the user's departure.

    A list cannot move an administrator's date.
    """
    before = tables.departures.by_user.get(user_id)
    if leaving.has_ended:
        return before is None or not before.has_ended
    if before is None:
        return bool(leaving.last_day)
    return before.by_list and before.last_day != leaving.last_day


def follow_list(tables: Tables, context: ApplyContext, actor_id: str, user_id: str, leaving: Leaving) -> None:
    """Apply a list's word to a user whom the same row has already blocked or unblocked."""
    if not is_changed_by(tables, user_id, leaving):
        return
    today = dates.today(tables, context)
    if not leaving.has_ended:
        restored_day = dates.day_to_restore(tables, user_id, today, by_list=True)
        _move(tables, context, actor_id, user_id, restored_day or leaving.last_day, by_list=not restored_day)
        return
    departure = tables.departures.by_user.get(user_id)
    replaced_day = tables.departures.told_day_of(user_id)
    listed_day = 0 if replaced_day else tables.departures.last_day_of(user_id)
    if departure is None or departure.last_day > today:
        context.record(LastDaySet(user_id, today, actor_id, context.now_ms))
        departure = Departure(user_id, today, True, "coming", due_ms=0, replaced_day=replaced_day)
    if tables.version >= gates.LIST_KEEPS_LAST_DAYS:
        departure = replace(departure, by_list=True, is_missing=leaving.is_missing)
        departure = replace(departure, replaced_day=replaced_day, listed_day=listed_day)
    _hold_desks(tables, context, departure)


def follow_held_rows(tables: Tables, context: ApplyContext, user_ids: Iterable[str]) -> None:
    """Pause or resume the timers of these users, after rows about them began or ceased to wait."""
    for user_id in user_ids:
        departure = tables.departures.by_user.get(user_id)
        if departure is not None and departure.stage == "desks-held":
            left_ms = departure.paused_ms or max(1, departure.due_ms - context.now_ms)
            _count_down(tables, context, departure, left_ms)


# --- The timer ----------------------------------------------------------------------------------------------


@timer_handler(DEPARTURE_DUE)
def advance(tables: Tables, context: ApplyContext, user_id: str) -> None:
    """Block a user whose last day has ended, or free the desks that have been held since the block."""
    departure = tables.departures.by_user[user_id]
    if departure.has_ended:
        desks.free(tables, context, departure)
        return
    block_ms = dates.block_ms(tables, context, departure.last_day, by_list=departure.by_list)
    context.work += DEPARTURE_WORK + len(tables.accounts.administrators) // 4
    if block_ms > context.now_ms:  # A space farther west was added, or a time zone changed.
        tables.departures.put(replace(departure, due_ms=block_ms))
    elif users.is_last_administrator(tables, tables.accounts.users[user_id]):
        tables.departures.put(replace(departure, due_ms=0))
    else:
        status = tables.accounts.statuses.get(user_id)
        if tables.version >= gates.LEAVER_REGAINS_STAFF_ROLE and status is not None and not departure.by_list:
            departure = replace(departure, staff_of=status.staff_of)
        _block(tables, context, departure)
        _hold_desks(tables, context, departure)


def _block(tables: Tables, context: ApplyContext, departure: Departure) -> None:
    """Block a leaver in the name of whoever set the date. A list can lift only a list's block."""
    user_id = departure.user_id
    status = tables.accounts.statuses.get(user_id) or AccountStatus(user_id)
    listing = status.listing
    if departure.by_list:
        listing = replace(listing or Listing(), has_left=True, is_unblocked=False, last_day=0)
        if not status.blocked_at_ms:
            listing = replace(listing, blocked_at_ms=context.now_ms, staff_of=status.staff_of)
    elif listing is not None:
        listing = replace(listing, blocked_at_ms=0)
    if not status.blocked_at_ms:
        cause = Cause.LIST_BLOCK if departure.by_list else Cause.BLOCK
        users.change_block(tables, context, "", user_id, blocked=True, cause=cause)
    if listing is not None:
        users.put_listing(tables, context, user_id, listing)


def _hold_desks(tables: Tables, context: ApplyContext, departure: Departure) -> None:
    _count_down(tables, context, replace(departure, stage="desks-held"), DESKS_HELD_MS)
    tables.notifications.gather("leavers", "", context.index, context.now_ms, LEAVERS_BURST_MS)


def _count_down(tables: Tables, context: ApplyContext, departure: Departure, left_ms: int) -> None:
    context.work += DEPARTURE_WORK
    if departure.user_id in tables.held_rows.meant_ids:
        tables.departures.put(replace(departure, due_ms=0, paused_ms=left_ms))
    else:
        tables.departures.put(replace(departure, due_ms=context.now_ms + left_ms, paused_ms=0))
