"""Sessions: log-in, refresh and log-out: records, commands and events."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

SessionEnd = Literal[
    "logged-out",
    "refresh-reused",
    "displaced",
    "logged-out-everywhere",
    "ended-by-user",
    "password-changed",
    "password-reset",
    "blocked",
    "ended-by-administrator",
    "ended-by-provider",
    "factors-changed",
    "erased",
]


class FactorProof(Record, frozen=True):
    """A second factor, as verified by a node.

    `counter` is the time step of an app's code, the log index at which a challenge was made, or when an operator made a code, in ms.
    """

    method: Literal["totp", "passkey", "recovery-code", "operator-code"]
    factor_id: str = ""
    counter: int = 0
    sign_count: int = 0
    code_hash: bytes = b""


class Session(Record, frozen=True, tag="session"):
    """One log-in. `generation` counts rotations of the refresh token; a token of an older one is a reuse."""

    id: str
    user_id: str
    generation: int
    created_at_ms: int
    rotated_at_ms: int
    expires_at_ms: int
    revision: str


class OpenSession(Record, frozen=True, tag=3):
    """Log in. The password was verified outside against `verified_hash`; refused with `credentials-changed`
    when that is no longer the user's hash. A non-empty `new_hash` replaces it (rehash with newer parameters).
    The failed log-ins under the keys of `forget` are forgotten.
    """

    session_id: str
    user_id: str
    verified_hash: str
    new_hash: str
    lifetime_ms: int
    forget: tuple[str, ...] = ()
    proof: FactorProof | None = None


class RotateSession(Record, frozen=True, tag=4):
    """Exchange a refresh token. A generation older than the session's ends the session (`refresh-reused`)."""

    target_session_id: str
    generation: int
    lifetime_ms: int


class CloseSession(Record, frozen=True, tag=5):
    """Log out the envelope's own session."""


class PasswordRehashed(Record, frozen=True, tag="password-rehashed"):
    """The same password, hashed with newer parameters at log-in."""

    user_id: str
    at_ms: int


class SessionOpened(Record, frozen=True, tag="session-opened"):
    """A user logged in."""

    session: Session
    at_ms: int


class SessionRotated(Record, frozen=True, tag="session-rotated"):
    """A session was refreshed, which replaces its tokens."""

    session: Session
    at_ms: int


class SessionEnded(Record, frozen=True, tag="session-ended"):
    """A session ended before it expired."""

    session_id: str
    user_id: str
    reason: SessionEnd
    at_ms: int


SessionCommand = OpenSession | RotateSession | CloseSession
SessionEvent = PasswordRehashed | SessionOpened | SessionRotated | SessionEnded
