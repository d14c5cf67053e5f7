"""Records, commands and events for sessions: log-in, refresh and log-out."""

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
    """Proof of a second factor, already verified by a node.

    `counter` prevents replays. It is the time step of a TOTP code, the log index at which a passkey challenge
    was created, or the creation time of an operator-issued code in milliseconds.
    """

    method: Literal["totp", "passkey", "recovery-code", "operator-code"]
    factor_id: str = ""
    counter: int = 0
    sign_count: int = 0
    code_hash: bytes = b""


class Session(Record, frozen=True, tag="session"):
    """A log-in session. `generation` counts refresh token rotations; presenting a token of an older
    generation counts as reuse.
    """

    id: str
    user_id: str
    generation: int
    created_at_ms: int
    rotated_at_ms: int
    expires_at_ms: int
    revision: str


class OpenSession(Record, frozen=True, tag=3):
    """Log in with a password that a node has verified against `verified_hash`.

    Refused with `credentials-changed` if that is no longer the user's hash. A non-empty `new_hash` replaces
    the hash (a rehash with newer parameters). `forget` lists the throttle keys whose failure counts are
    cleared.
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
    """Log out the session that sends this command."""


class PasswordRehashed(Record, frozen=True, tag="password-rehashed"):
    """A user's password was rehashed with newer parameters at log-in. The password itself is unchanged."""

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
