"""Records and commands for data keys and token signing keys. The state never holds a key in plaintext."""

from typing import Literal

from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.record import Record

Algorithm = Literal["EdDSA", "HS256"]


class DataKey(Record, frozen=True):
    """A wrapped encryption key that survives rotations of the secret file. `id` is `purpose.kid`; see `node.config.data_keys`."""

    id: str
    wrapped: Sealed


class SigningKey(Record, frozen=True):
    """A key that signs access tokens from `signs_from_ms` until the next key takes over. It is rotated after `max_age_ms` (0: never).

    `secret` is encrypted with a data key. In a command, `signs_from_ms` is 0, and the rule sets it.
    """

    id: str
    algorithm: Algorithm
    secret: bytes
    max_age_ms: int
    signs_from_ms: int = 0


class AddDataKey(Record, frozen=True, tag=180):
    """Add a data key. Does nothing if a key with this id exists."""

    key: DataKey


class RewrapDataKey(Record, frozen=True, tag=181):
    """Store a data key wrapped for other keys of the secret file. Does nothing unless the stored key still equals `before`."""

    before: DataKey
    wrapped: Sealed


class RotateSigningKey(Record, frozen=True, tag=182):
    """Sign access tokens with this key from now on. With `revoke`, tokens signed by earlier keys become invalid."""

    key: SigningKey
    revoke: bool


class RenewSigningKey(Record, frozen=True, tag=183):
    """Rotate a signing key that is too old or `lost`. Proposed by the leader; does nothing unless `after_id` is still the newest key."""

    key: SigningKey
    after_id: str
    lost: bool


KeyCommand = AddDataKey | RewrapDataKey | RotateSigningKey | RenewSigningKey
