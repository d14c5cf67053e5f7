"""Deletion of accounts, by an administrator or after long inactivity. Both erase the account as a user's own erasure request does.

While `lapse_days` is set, a daily sweep examines all users, a few each time its timer fires. Inactivity counts from the first
sweep that finds the account unused. An account is erased at least LAPSE_NOTICE_DAYS after its warning, so a shortened policy, a
long outage or an old backup never erases an account without warning.
"""

from deskraft.statemachine.accounts.deletion.model import (
    AccountLapsing,
    DeleteAccount,
    LapseSweep,
    UnusedAccount,
)
from deskraft.statemachine.accounts.departures.desks import free_before_erasure
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.security_log import rules as security_log
from deskraft.statemachine.accounts.users import erasure
from deskraft.statemachine.accounts.users import rules as users
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.assignments import ending as assignments
from deskraft.statemachine.booking.policies import is_administrator
from deskraft.statemachine.limits import LAPSE_NOTICE_DAYS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule, timer_handler
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import LAPSE_DUE

DAY_MS = 24 * 3600 * 1000
SWEEP_STEP = 10  # Users examined each time the sweep's timer fires.
# The sweep pauses this long after a warning, which sends an email, and after an erasure, which scans the outbox.
PAUSE_MS = 1_000


@rule(DeleteAccount, by_token=True, step_up=True, grows=False, bulk=True, waits_for_upgrade=True)
def delete_account(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: DeleteAccount
) -> Outcome:
    """Erase another user's account. Administrators cannot erase their own this way, because that requires the password."""
    if not is_administrator(tables, envelope.scope) or command.user_id == envelope.scope:
        return context.refuse("forbidden")
    user = tables.accounts.users.get(command.user_id)
    if user is None or users.is_erased(user):
        return context.refuse("user-not-found")
    if users.is_last_administrator(tables, user):
        return context.refuse("last-administrator")
    if not free_before_erasure(tables, context, user.id):
        return context.refuse("busy")
    return erasure.erase(tables, context, user, envelope.scope, "account-deleted")


@timer_handler(LAPSE_DUE)
def sweep(tables: Tables, context: ApplyContext, _subject_id: str) -> None:
    """Check the next SWEEP_STEP users for inactivity, and schedule the next step of the sweep."""
    store, position = tables.registration, tables.registration.sweeps[0].position
    user_ids = tables.accounts.user_ids.slice(position, SWEEP_STEP)
    for seen, user_id in enumerate(user_ids, 1):
        if _warn_or_erase(tables, context, tables.accounts.users[user_id]):
            store.put_sweep(LapseSweep(context.now_ms + PAUSE_MS, position + seen))
            return
    store.put_sweep(
        LapseSweep(context.now_ms, position + len(user_ids))
        if user_ids
        else LapseSweep(context.now_ms + DAY_MS, 0)
    )


def _warn_or_erase(tables: Tables, context: ApplyContext, user: User) -> bool:
    """Warn the user of an inactive account, or erase the account, if either is due. Return whether either happened."""
    store, now_ms, notice_ms = tables.registration, context.now_ms, LAPSE_NOTICE_DAYS * DAY_MS
    if _is_kept(tables, user):
        store.note_use(user.id)
        return False
    unused = store.unused.setdefault(user.id, UnusedAccount(user.id, now_ms, 0))
    ends_ms = unused.since_ms + store.rule.lapse_days * DAY_MS
    if now_ms < ends_ms - notice_ms:
        # If `lapse_days` was raised, an earlier warning is cleared.
        store.unused[user.id] = UnusedAccount(user.id, unused.since_ms, 0)
        return False
    if not unused.warned_at_ms:
        store.unused[user.id] = UnusedAccount(user.id, unused.since_ms, now_ms)
        context.record(AccountLapsing(user.id, now_ms))
        return True
    if now_ms < max(ends_ms, unused.warned_at_ms + notice_ms):
        return False
    erased = erasure.erase(tables, context, user, "", "account-lapsed", Cause.LAPSE)
    security_log.record(
        tables, context, security_log.Fact("account-lapsed", user.id), position=erased.position
    )
    return True


def _is_kept(tables: Tables, user: User) -> bool:
    """Return whether the account is in use or exempt from erasure for inactivity.

    Blocked users are exempt, because after an erasure they could get a new account by single sign-on.
    """
    accounts, account_status = tables.accounts, tables.accounts.statuses.get(user.id)
    return bool(
        users.is_erased(user)
        or user.role == "admin"
        or (account_status is not None and (account_status.staff_of or account_status.blocked_at_ms))
        or user.id in accounts.sessions_by_user
        or user.id in accounts.tokens_by_user
        or user.id in accounts.services
        or tables.bookings.upcoming_of(user.id, tables.now_ms)
        or assignments.has_current(tables, user.id)
        or tables.passes.has_balance(tables.now_ms, user.id)
        or _was_booked_for(tables, user.id)
    )


def _was_booked_for(tables: Tables, user_id: str) -> bool:
    """Return whether a booking was made for the user since the account was marked unused.

    A walk-in booking made at the front desk can begin and end between two sweeps.
    """
    unused, ids = tables.registration.unused.get(user_id), tables.bookings.by_user.get(user_id)
    return bool(unused and ids and tables.bookings.by_id[ids[-1]].created_at_ms >= unused.since_ms)
