"""The audit log: command and event."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class NoteAct(Record, frozen=True, tag=28):
    """Record an administrative action that is not a state machine command, such as a change of members."""

    what: str
    subject: str
    detail: str


class ActNoted(Record, frozen=True, tag="act-noted"):
    """An administrative act that is no command of the state was recorded in the audit."""

    what: str
    at_ms: int


AuditCommand = NoteAct
AuditEvent = ActNoted
