"""The keys of a cluster, without their secrets."""

from __future__ import annotations

from typing import Annotated

from msgspec import Struct

from deskraft.wire.fields import Instant, known


class SigningKeyView(Struct, frozen=True):
    """A key of access tokens; `id` is their `kid`. `lost`: this node's secret file does not open it. `max_age_days` 0: no rotation by age."""

    id: str
    algorithm: Annotated[str, known("EdDSA", "HS256")]
    status: Annotated[str, known("next", "signing", "retiring", "lost")]
    signs_from: Instant
    max_age_days: int


class DataKeyView(Struct, frozen=True):
    """A data key. `stale`: it is not yet wrapped for exactly the lines of this node's secret file. `lost`: none of them opens it.

    `recoverable`: a recovery key opens it.
    """

    id: str
    status: Annotated[str, known("current", "stale", "lost")]
    recoverable: bool


class KeysView(Struct, frozen=True):
    """Oldest first. Without signing keys the secret file signs, by HS256."""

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
