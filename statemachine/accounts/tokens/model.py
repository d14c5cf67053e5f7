"""The record, commands and events of access tokens."""

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.record import Record


class AccessToken(Record, frozen=True, tag="token"):
    """An API access token. A client with the secret acts as the user, limited to `scopes`. Only the secret's SHA-256 is stored.

    `used_at_ms` is the time of last use, accurate to a day; 0 if never used. A non-empty `space_ids` restricts the token to those spaces.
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
    by_user_id: str = ""  # The administrator who made a service account's token; empty if not known.

    @property
    def manages_people(self) -> bool:
        """Return whether the token can unblock users, and change their roles and passwords."""
        return "admin:people" in self.scopes

    @property
    def has_role(self) -> bool:
        """Return whether the token carries its user's role. Without an `admin:` scope, an administrator's token has ordinary rights."""
        return any(scope.startswith("admin:") for scope in self.scopes)

    @property
    def session(self) -> Session:
        """Return the token as a `Session`, for rules that look up a command's user."""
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
    """Create an access token for the session's user or, if `service_id` is set, for that service account."""

    token_id: str
    name: str
    secret_hash: bytes
    scopes: tuple[str, ...]
    lifetime_ms: int
    space_ids: tuple[str, ...] = ()
    service_id: str = ""


class RevokeToken(Record, frozen=True, tag=111):
    """Revoke an access token of the session's user or, if `service_id` is set, of that service account."""

    token_id: str
    service_id: str = ""


class NoteTokenUse(Record, frozen=True, tag=112):
    """Record that a token was used. Nodes send this at most once a day per token, so that reads rarely add log entries."""

    token_id: str


class TokenActed(Record, frozen=True, tag="token-acted"):
    """A request with this access token caused the preceding events, at positions `first` to `last` of log entry `index`."""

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
