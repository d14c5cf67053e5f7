"""Tickets: encrypted state that clients carry between the steps of a log-in, so that any node can continue without storing anything."""

import base64
import hashlib

from msgspec import Struct, msgpack

from deskraft.api.auth.services import Services
from deskraft.node.config.sealing import decrypt, encrypt
from deskraft.statemachine.accounts.sso.model import Claims

# Time allowed for logging in at the identity provider. Added to TICKET_MS, it must be shorter than the time for which the state
# records a used flow.
FLOW_MS = 10 * 60 * 1000
TICKET_MS = 60 * 1000

_PURPOSE = b"single sign-on ticket"


class Ticket(Struct, frozen=True, array_like=True):
    """The base class of encrypted tickets. A ticket expires at `ends_at_ms`."""

    ends_at_ms: int


class Flow(Ticket, frozen=True):
    """The state of a single sign-on flow, kept in a cookie from the start until the callback.

    A flow with `port` logs in a native client. A flow with `session_id` links an account.
    """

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
    max_age: int = 0  # The `max_age` sent to the provider, in seconds; 0 if none was sent.


class LinkTicket(Ticket, frozen=True):
    """A ticket for linking an account to a provider, issued after the session's user has confirmed their identity."""

    provider_id: str
    session_id: str


class ProgramTicket(Ticket, frozen=True):
    """A ticket that logs in the native client that presents the PKCE verifier for `challenge`."""

    flow_id: str
    challenge: str
    claims: Claims


class TrialTicket(Ticket, frozen=True):
    """A ticket that starts a test log-in for an administrator. With `port`, the result and `state` go to a native client."""

    provider_id: str
    user_id: str
    port: int
    state: str


class TrialFlow(Ticket, frozen=True):
    """The flow cookie of a test log-in. It has its own type, so that no node can treat it as a real log-in."""

    flow: Flow
    trial: TrialTicket


class TrialResult(Ticket, frozen=True):
    """The result of a test log-in's browser step: the flow with the provider's response in `answer`, or an `error`."""

    provider_id: str
    user_id: str
    flow: Flow | None = None
    answer: dict[str, str] = {}
    error: str = ""


def write(services: Services, ticket: Ticket) -> str:
    """Encrypt the ticket and encode it as text for a cookie or a URL."""
    return _text(
        encrypt(services.secret.keys(_PURPOSE).active, msgpack.encode(ticket), type(ticket).__name__)
    )


def read[T: Ticket](services: Services, text: str, kind: type[T]) -> T | None:
    """Decrypt a ticket. Return None if it is forged, expired or not of the type `kind`. Raises `ApiError`."""
    try:
        plain = decrypt(
            services.secret.keys(_PURPOSE).values(), base64.urlsafe_b64decode(text), kind.__name__
        )
        ticket = None if plain is None else msgpack.decode(plain, type=kind)
    except ValueError:
        return None
    if ticket is not None and ticket.ends_at_ms <= services.replica.now_ms():
        services.require_cluster_time()
        return None
    return ticket


def s256(text: str) -> str:
    """Return the PKCE S256 challenge for a verifier (RFC 7636, 4.2)."""
    return _text(hashlib.sha256(text.encode("utf-8", "replace")).digest())


def _text(data: bytes) -> str:
    return base64.urlsafe_b64encode(data, padded=False).decode()
