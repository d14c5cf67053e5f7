"""Erases an account, so that no personal data remains.

The user record is emptied; its id stays, so that the id is never reused. The login becomes available,
sessions and cached outcomes are deleted, and bookings remain for statistics, owned by `ERASED`. Live bookings
are cancelled, with events. Each entry processes at most ERASE_STEP bookings: the account itself is erased at
once, and later entries process the remaining bookings, newest first. The audit log has ids but no names, and
is not changed.
"""

from msgspec.structs import replace

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.hooks import erased
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.users import authorship
from deskraft.statemachine.accounts.users.model import ERASED, AccountErased, BookingsErased, User
from deskraft.statemachine.booking.bookings.cancellation import cancel_and_free
from deskraft.statemachine.booking.bookings.model import LIVE, Booking
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.store.tables import ApplyContext, Tables

ERASE_STEP = 500  # Bookings of erased users that one entry cancels or anonymises.


def erase(
    tables: Tables, context: ApplyContext, user: User, actor_id: str, what: str, cause: Cause = Cause.ERASURE
) -> Outcome:
    """Erase an account. The caller has checked that this is allowed.

    `what` is the action's name in the audit log.
    """
    scopes = [user.id, f"login:{user.login_key}"]
    scopes += [f"session:{session_id}" for session_id in tables.accounts.sessions_by_user.get(user.id, ())]
    erased.before_erasing(tables, context, user.id, cause)
    tables.accounts.drop_account_status(user.id)
    tables.idempotency.purge(scopes)
    erased.delete_records(tables, context, user.id)
    tables.erase_from_events(context, user.id)
    tables.registration.note_use(user.id)
    tables.accounts.put_user(_emptied(user, context))
    authorship.mark_erased(tables, user.id)
    if user.id in tables.bookings.by_user or erased.is_listed(tables, user.id):
        tables.accounts.erasing[user.id] = None
    position = context.record(AccountErased(user.id, context.now_ms))
    audit.record(tables, context.index, position, actor_id, what, user.id)
    erase_bookings(tables, context)
    authorship.anonymise_next(tables)
    return Outcome("ok", context.index, position)


def erase_bookings(tables: Tables, context: ApplyContext) -> None:
    """Process the next bookings of erased accounts: cancel live bookings and anonymise all."""
    remaining = ERASE_STEP
    while remaining and tables.accounts.erasing:
        user_id = next(iter(tables.accounts.erasing))
        if not erased.leave_lists(tables, context, user_id):
            return
        ids = tables.bookings.take(user_id, remaining) if user_id in tables.bookings.by_user else []
        remaining -= len(ids)
        _anonymise_bookings(tables, context, ids)
        if user_id not in tables.bookings.by_user:
            del tables.accounts.erasing[user_id]
            erased_at_index, _, _ = tables.accounts.users[user_id].revision.partition(".")
            if erased_at_index != str(context.index):
                # Also anonymise the events emitted for the user's bookings since the erasure began.
                tables.erase_from_events(context, user_id)


def _anonymise_bookings(tables: Tables, context: ApplyContext, booking_ids: list[str]) -> None:
    past_bookings = []
    for booking_id in booking_ids:
        booking = tables.bookings.by_id[booking_id]
        if booking.status in LIVE and booking.end_cell * CELL_MS > context.now_ms:
            tables.bookings.erase(_anonymised(booking, context.revision))
            cancel_and_free(tables, context, tables.bookings.by_id[booking_id], ERASED, reason="")
        else:
            past_bookings.append(booking)
    for booking in past_bookings:
        tables.bookings.erase(_anonymised(booking, context.revision))
    erased.after_anonymising(tables, booking_ids)
    if past_bookings:
        context.record(BookingsErased(tuple(booking.id for booking in past_bookings), context.now_ms))


def _emptied(user: User, context: ApplyContext) -> User:
    return replace(
        user,
        login="",
        login_key="",
        display_name="",
        password_hash="",
        role="user",
        created_at_ms=context.now_ms,
        revision=context.revision,
    )


def _anonymised(booking: Booking, revision: str) -> Booking:
    return replace(booking, user_id=ERASED, revision=revision)
