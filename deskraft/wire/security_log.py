"""Response types of the security log."""

from typing import Annotated

from msgspec import Struct

from deskraft.wire.fields import Instant, known

Chain = Annotated[str, known("admin", "account", "overflow", "anonymous")]


class SecurityRecordView(Struct, frozen=True):
    """A security log record: `actor` performed the action `what` on `subject`, `count` times.

    An empty string means that there is no value, or that it was erased or is hidden from the caller. `id` is the id of the
    record's event. `token` identifies the access token that was used. Logins and display names are looked up at read time and
    are not covered by any hash.
    """

    number: int
    chain: Chain
    id: str
    at: Instant
    what: str
    actor: str
    actor_login: str
    subject: str
    subject_login: str
    detail: str
    provider: str
    token: str
    count: int
    address: str
    device: str
    salt: str
    origin_hash: str
    previous_hash: str
    previous_at: Instant | None
    hash: str
    actor_display_name: str = ""
    subject_display_name: str = ""


class SecurityLogView(Struct, frozen=True):
    """A page of the security log, newest first."""

    items: list[SecurityRecordView]
    retention_days: int
    next: str | None


class ChainHeadView(Struct, frozen=True):
    """The newest record of one hash chain of the security log."""

    chain: Chain
    number: int
    at: Instant
    hash: str


class SecurityReceiptView(Struct, frozen=True):
    """The head of each hash chain at one point in time. Keep it to prove later that no earlier record was changed."""

    at: Instant
    heads: list[ChainHeadView]
