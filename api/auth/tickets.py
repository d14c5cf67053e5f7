"""The state that clients carry between the steps of a log-in. It is encrypted, so any node can continue and none keeps anything."""

from __future__ import annotations

import base64
import hashlib
from typing import TypeVar

from msgspec import Struct, msgpack

from deskraft.api.auth.services import Services
from deskraft.node.config.sealing import decrypt, encrypt
from deskraft.statemachine.accounts.sso.model import Claims

FLOW_MS = 10 * 60 * 1000  # at the provider; with TICKET_MS less than the state remembers a used flow
TICKET_MS = 60 * 1000

_PURPOSE = b"single sign-on ticket"


class Ticket(Struct, frozen=True, array_like=True):
    """Good until then."""

    ends_at_ms: int


class Flow(Ticket, frozen=True):
    """In a cookie, from the start to the callback. With `port` it logs in a program; with `session_id` it links an account."""

    provider_id: str
    issuer: str
    state: str
    nonce: str
    verifier: str
    redirect_uri: str
    route: str
    port: int
    challenge: str
    session_id: str
    max_age: int = 0  # seconds, as asked of the provider; 0: not asked


class LinkTicket(Ticket, frozen=True):
    """The user of this session has just proved who they are."""

    provider_id: str
    session_id: str


class ProgramTicket(Ticket, frozen=True):
    """Logs in the holder of the verifier of `challenge`."""

    flow_id: str
    challenge: str
    claims: Claims


class TrialTicket(Ticket, frozen=True):
    """Begins a test log-in for this administrator. With `port` its result goes to a program, beside `state`."""

    provider_id: str
    user_id: str
    port: int
    state: str


class TrialFlow(Ticket, frozen=True):
    """In the cookie of a test log-in. A type of its own, so that no node can take it for a real one."""

    flow: Flow
    trial: TrialTicket


class TrialResult(Ticket, frozen=True):
    """The end of a test log-in in the browser: its flow with the provider's `answer`, or an `error`."""

    provider_id: str
    user_id: str
    flow: Flow | None = None
    answer: dict[str, str] = {}
    error: str = ""


T = TypeVar("T", bound=Ticket)


def write(services: Services, ticket: Ticket) -> str:
    """As text for a cookie or an address."""
    return _text(
        encrypt(services.secret.keys(_PURPOSE).active, msgpack.encode(ticket), type(ticket).__name__)
    )


def read(services: Services, text: str, kind: type[T]) -> T | None:
    """None for what is forged, of another kind, or too old."""
    try:
        plain = decrypt(
            services.secret.keys(_PURPOSE).values(), base64.urlsafe_b64decode(text + "=="), kind.__name__
        )
        ticket = None if plain is None else msgpack.decode(plain, type=kind)
    except ValueError:
        return None
    return ticket if ticket is not None and ticket.ends_at_ms > services.replica.now_ms() else None


def s256(text: str) -> str:
    """The challenge of a verifier (RFC 7636, 4.2)."""
    return _text(hashlib.sha256(text.encode("utf-8", "replace")).digest())


def _text(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
