"""The audit log, in the replicated state: one record per command by an administrator, or by staff on a user's behalf.

**Replicated.** A log file on one node is lost with that node's disk. An audit record is written by the command that it
describes, so there is no action without a record and no record without an action, on every member and in every snapshot.

**Order.** Records are in log order, by the `index.position` of their change. Each also has a `number`, counted from 1 since
bootstrap and never reused. The number is the paging cursor, and gaps show which records were evicted.

**Fair eviction.** MAX_AUDIT_RECORDS are kept. A new record evicts the oldest record of *the actor with the most records*, so an
actor who floods the log evicts only their own. Overlong texts are truncated: an action must never fail because of its record.

**No names.** Actors and subjects are ids; names are looked up when the record is read. So after an account is erased, the log
still shows the action but not the name. Callers must keep names out of `detail`, too.
"""

from deskraft.statemachine.accounts.audit.model import ActNoted, NoteAct
from deskraft.statemachine.accounts.audit.store import AuditRecord
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import MAX_AUDIT_DETAIL_CHARS, MAX_AUDIT_RECORDS, MAX_ID_CHARS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables


def record(
    state: Tables,
    index: int,
    position: int,
    actor: str,
    what: str,
    subject: str,
    detail: str = "",
    at_ms: int | None = None,
) -> None:
    """Append an audit record for an action that was just applied; `index` and `position` are those of the action's outcome.

    The timestamp is the current log time, unless `at_ms` is given.
    """
    if len(state.audit) >= MAX_AUDIT_RECORDS:
        state.audit.evict_one()
    state.audit.add(
        AuditRecord(
            state.audit.count + 1,
            index,
            position,
            state.now_ms if at_ms is None else at_ms,
            actor[:MAX_ID_CHARS],
            what[:MAX_ID_CHARS],
            subject[:MAX_ID_CHARS],
            detail[:MAX_AUDIT_DETAIL_CHARS],
            state.audit.token,
        )
    )


def record_for_another(
    state: Tables, context: ApplyContext, position: int, actor: str, what: str, booking: Booking
) -> None:
    """Audit an action on a booking, unless the actor owns the booking."""
    if booking.user_id != actor:
        record(state, context.index, position, actor, what, booking.user_id, booking.id)


@rule(NoteAct, by_token=True, step_up=False, grows=False, waits_for_upgrade=True)
def note_act(tables: Tables, context: ApplyContext, envelope: Envelope, command: NoteAct) -> Outcome:
    """Audit an administrator's action that happened outside the state machine."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if tables.accounts.users[actor_id].role != "admin":
        return context.refuse("forbidden")
    position = context.record(ActNoted(command.what, context.now_ms))
    record(tables, context.index, position, actor_id, command.what, command.subject, command.detail)
    return Outcome("ok", context.index, position)
