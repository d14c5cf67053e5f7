"""The command and the event of the audit log."""

from deskraft.statemachine.record import Record


class NoteAct(Record, frozen=True, tag=28):
    """Record an administrative action that is not a state machine command, such as a change of members."""

    what: str
    subject: str
    detail: str


class ActNoted(Record, frozen=True, tag="act-noted"):
    """An administrative action outside the state machine, such as a membership change, was recorded in the audit log."""

    what: str
    at_ms: int


AuditCommand = NoteAct
AuditEvent = ActNoted
