"""The audit log, in the replicated state: one record per command by an administrator, or by staff on someone's behalf.

**Why in the state.** A line in one node's log is on one disk, and is lost with it. A record in the state is written by the very
command that it describes: there is no action without a record and no record without an action, on every member and in every snapshot.

**Order.** Records are in log order, by the `index.position` of their change. Each also has a `number`, counted from 1 since bootstrap and
never reused: it is the paging cursor, and gaps show what was evicted.

**Bounded, in fair shares.** MAX_AUDIT_RECORDS are kept; a new one evicts the oldest of *the actor with the most*. So nobody can flush the
records of others: a flood evicts only its author's. Overlong texts are truncated: an action must never fail because of its record.

**No names.** Actors and subjects are ids; names are looked up when the record is read. So a person who
erases their account leaves the fact and not the name. Callers must keep names out of `detail`, too.
"""

from __future__ import annotations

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
    """Note an act that was just carried out; `index` and `position` are those of its outcome.

    It happened now, by the log, unless `at_ms` says when.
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
    """Audit an action on a booking, unless the actor owns it."""
    if booking.user_id != actor:
        record(state, context.index, position, actor, what, booking.user_id, booking.id)


@rule(NoteAct, by_token=True, step_up=False, grows=False)
def note_act(tables: Tables, context: ApplyContext, envelope: Envelope, command: NoteAct) -> Outcome:
    """Record what an administrator did elsewhere than in the state."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if tables.accounts.users[actor_id].role != "admin":
        return context.refuse("forbidden")
    position = context.record(ActNoted(command.what, context.now_ms))
    record(tables, context.index, position, actor_id, command.what, command.subject, command.detail)
    return Outcome("ok", context.index, position)
