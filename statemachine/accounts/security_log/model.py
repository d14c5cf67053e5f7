"""Records, commands (200, 201) and the event of the security log."""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta

from deskraft.statemachine.limits import MAX_FAILURES_NOTED, MAX_ID_CHARS
from deskraft.statemachine.record import Record

Chain = Literal["admin", "account", "overflow", "anonymous"]
Short = Annotated[str, Meta(max_length=MAX_ID_CHARS)]


class Origin(Record, frozen=True):
    """Where a request came from. The random `salt` keeps the rest from being guessed from its hash once it is erased."""

    address: Short
    device: Short
    salt: Short


class ChainHead(Record, frozen=True):
    """The newest record of a chain. It outlasts the record, so that the chain continues."""

    chain: Chain
    number: int = 0
    at_ms: int = 0
    hash: bytes = b""


class SecurityRecord(Record, frozen=True):
    """`what` happened to `subject`, by `actor` (empty: unauthenticated), `count` times.

    `index.position` is the event that it belongs to. `hash` covers all preceding fields except `origin`, which can be erased, and
    `session_id`, which is never shown.
    """

    number: int
    chain: Chain
    index: int
    position: int
    at_ms: int
    what: str
    actor: str
    subject: str
    detail: str
    provider: str
    token: str
    count: int
    session_id: str
    origin: Origin | None
    origin_hash: bytes
    previous_hash: bytes
    previous_at_ms: int
    hash: bytes = b""

    @property
    def origin_owner(self) -> str:
        """Who sees the origin besides administrators, and with whose account it is erased."""
        return self.actor or self.subject


class Failure(Record, frozen=True):
    """Attempts that a node has refused. `user_id` is empty for a login that nobody has."""

    what: Short
    user_id: Short
    detail: Short
    provider: Short
    count: Annotated[int, Meta(ge=1, le=1 << 31)]
    origin: Origin | None


class NoteFailures(Record, frozen=True, tag=200):
    """Record what a node has refused since its last such command."""

    failures: Annotated[tuple[Failure, ...], Meta(max_length=MAX_FAILURES_NOTED)]


class DisownRecord(Record, frozen=True, tag=201):
    """The session's user reports that one of their records was not their own action."""

    number: int


class SecurityNoted(Record, frozen=True, tag="security-noted"):
    """The security log has a record of something that has no event of its own, such as a failed log-in."""

    what: str
    at_ms: int


SecurityLogCommand = NoteFailures | DisownRecord
SecurityLogEvent = SecurityNoted
