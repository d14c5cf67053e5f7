"""Data keys and the keys that sign access tokens: their records, and the commands. The state never holds a key in clear."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.record import Record

Algorithm = Literal["EdDSA", "HS256"]


class DataKey(Record, frozen=True):
    """A key that outlives the line of the secret file under which it was made. `id` is `purpose.kid`: `node.config.data_keys`."""

    id: str
    wrapped: Sealed


class SigningKey(Record, frozen=True):
    """Signs access tokens from `signs_from_ms` until the next key does, which is due after `max_age_ms` (0: never).

    `secret` is encrypted with a data key. In a command `signs_from_ms` is 0: the rule sets it.
    """

    id: str
    algorithm: Algorithm
    secret: bytes
    max_age_ms: int
    signs_from_ms: int = 0


class AddDataKey(Record, frozen=True, tag=180):
    """Does nothing when there is a key with this id."""

    key: DataKey


class RewrapDataKey(Record, frozen=True, tag=181):
    """The same key, wrapped for other lines. Does nothing unless it is still `before`."""

    before: DataKey
    wrapped: Sealed


class RotateSigningKey(Record, frozen=True, tag=182):
    """Sign with this key from now on. With `revoke` the earlier ones verify no longer."""

    key: SigningKey
    revoke: bool


class RenewSigningKey(Record, frozen=True, tag=183):
    """The leader's rotation of a key that is old or `lost`. Does nothing unless `after_id` is still the newest."""

    key: SigningKey
    after_id: str
    lost: bool


KeyCommand = AddDataKey | RewrapDataKey | RotateSigningKey | RenewSigningKey
