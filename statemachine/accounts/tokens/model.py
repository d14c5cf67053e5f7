"""Access tokens and service accounts: the records, their events, and the commands."""

from __future__ import annotations

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.record import Record


class AccessToken(Record, frozen=True, tag="token"):
    """A program that has the secret acts for the user, as far as `scopes` go. The state holds a SHA-256 of the secret.

    `used_at_ms` is when it was used last, to the day; 0: never. With `space_ids` it is for those spaces only.
    """

    id: str
    user_id: str
    name: str
    secret_hash: bytes
    scopes: tuple[str, ...]
    created_at_ms: int
    expires_at_ms: int
    used_at_ms: int
    revision: str
    space_ids: tuple[str, ...] = ()

    @property
    def has_role(self) -> bool:
        """Whether it acts with its user's role. Without an `admin:` scope an administrator's token is that of an ordinary user."""
        return any(scope.startswith("admin:") for scope in self.scopes)

    @property
    def session(self) -> Session:
        """The token as a session, for rules that need a command's user."""
        return Session(
            self.id,
            self.user_id,
            0,
            self.created_at_ms,
            self.created_at_ms,
            self.expires_at_ms,
            self.revision,
        )


class MakeToken(Record, frozen=True, tag=110):
    """Let a program act for the session's user, or as a service account."""

    token_id: str
    name: str
    secret_hash: bytes
    scopes: tuple[str, ...]
    lifetime_ms: int
    space_ids: tuple[str, ...] = ()
    service_id: str = ""


class RevokeToken(Record, frozen=True, tag=111):
    """End one of the tokens of the session's user, or of a service account."""

    token_id: str
    service_id: str = ""


class NoteTokenUse(Record, frozen=True, tag=112):
    """A token is in use. A node says so once a day at most, so that reading costs no entries."""

    token_id: str


class TokenActed(Record, frozen=True, tag="token-acted"):
    """A request with this access token caused the preceding events, from the first to the last that this one names."""

    user_id: str
    token_id: str
    index: int
    first: int
    last: int
    at_ms: int


class TokenMade(Record, frozen=True, tag="token-made"):
    """An access token was created."""

    user_id: str
    token_id: str
    at_ms: int


class TokenRevoked(Record, frozen=True, tag="token-revoked"):
    """An access token was revoked."""

    user_id: str
    token_id: str
    at_ms: int


TokenCommand = MakeToken | RevokeToken | NoteTokenUse
TokenEvent = TokenActed | TokenMade | TokenRevoked
