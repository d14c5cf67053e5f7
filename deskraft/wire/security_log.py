"""Answers about the security log."""

from __future__ import annotations

from typing import Annotated

from msgspec import Struct

from deskraft.wire.fields import Instant, known

Chain = Annotated[str, known("admin", "account", "overflow", "anonymous")]


class SecurityRecordView(Struct, frozen=True):
    """`what` happened to `subject`, by `actor`, `count` times. Empty texts: there is none, or it is erased or not yours to see.

    `id` is that of its event. Logins and names are looked up when it is read, and no hash covers them. `token`: the access token that was used.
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
    """The newest record of a chain."""

    chain: Chain
    number: int
    at: Instant
    hash: str


class SecurityReceiptView(Struct, frozen=True):
    """The head of each chain at one time. Keep it to prove later that no earlier record was changed."""

    at: Instant
    heads: list[ChainHeadView]
