"""The keys of a cluster, without their secrets."""

from typing import Annotated

from msgspec import Struct

from deskraft.wire.fields import Instant, known


class SigningKeyView(Struct, frozen=True):
    """A key that signs access tokens; `id` is the tokens' `kid`.

    The status `lost` means that this node's secret file cannot decrypt the key. A `max_age_days` of 0 disables rotation by age.
    """

    id: str
    algorithm: Annotated[str, known("EdDSA", "HS256")]
    status: Annotated[str, known("next", "signing", "retiring", "lost")]
    signs_from: Instant
    max_age_days: int


class DataKeyView(Struct, frozen=True):
    """A data encryption key.

    `stale`: it is not yet wrapped with exactly the secrets in this node's secret file. `lost`: none of those secrets can unwrap
    it. `recoverable`: a recovery key can unwrap it.
    """

    id: str
    status: Annotated[str, known("current", "stale", "lost")]
    recoverable: bool


class KeysView(Struct, frozen=True):
    """The cluster's signing and data keys, oldest first. Without signing keys, tokens are signed with the secret file, using HS256."""

    signing_keys: list[SigningKeyView]
    data_keys: list[DataKeyView]


class JwkView(Struct, frozen=True):
    """A public Ed25519 key (RFC 8037)."""

    kty: str
    crv: str
    alg: str
    use: str
    kid: str
    x: str


class JwksView(Struct, frozen=True):
    """A JSON Web Key Set (RFC 7517)."""

    keys: list[JwkView]
