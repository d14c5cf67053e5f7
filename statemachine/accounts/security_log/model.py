"""The records, commands (tags 200 and 201) and event of the security log."""

from typing import Annotated, Literal

from msgspec import Meta

from deskraft.statemachine.limits import MAX_FAILURES_NOTED, MAX_ID_CHARS
from deskraft.statemachine.record import Record

Chain = Literal["admin", "account", "overflow", "anonymous"]
Short = Annotated[str, Meta(max_length=MAX_ID_CHARS)]


class Origin(Record, frozen=True):
    """The client address and device of a request. The random `salt` prevents guessing them from their hash after they are erased."""

    address: Short
    device: Short
    salt: Short


class ChainHead(Record, frozen=True):
    """The number, time and hash of a hash chain's newest record. The head outlives the record, so that the chain can continue."""

    chain: Chain
    number: int = 0
    at_ms: int = 0
    hash: bytes = b""


class SecurityRecord(Record, frozen=True):
    """One record of the security log: the action `what` was done to `subject` by `actor` (empty if unauthenticated), `count` times.

    `index.position` identifies the record's event. `hash` covers all preceding fields except `origin`, which can be erased, and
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
        """Return the user who may see `origin`, besides administrators. Erasing that user's account erases the origin."""
        return self.actor or self.subject


class Failure(Record, frozen=True):
    """Failed attempts that a node has rejected. `user_id` is empty if the login does not exist."""

    what: Short
    user_id: Short
    detail: Short
    provider: Short
    count: Annotated[int, Meta(ge=1, le=1 << 31)]
    origin: Origin | None


class NoteFailures(Record, frozen=True, tag=200):
    """Record the failed attempts that a node has rejected since its previous `NoteFailures`."""

    failures: Annotated[tuple[Failure, ...], Meta(max_length=MAX_FAILURES_NOTED)]


class DisownRecord(Record, frozen=True, tag=201):
    """Report that a record in the security log of the session's user was not that user's own action."""

    number: int


class SecurityNoted(Record, frozen=True, tag="security-noted"):
    """A security log record was added for an action that has no event of its own, such as a failed log-in."""

    what: str
    at_ms: int


SecurityLogCommand = NoteFailures | DisownRecord
SecurityLogEvent = SecurityNoted
