"""The keys of the cluster. Calls of `AsyncClient`."""

from __future__ import annotations

from deskraft.client._session import BaseClient
from deskraft.wire.keys import JwksView, KeysView

_PATH = "/api/v1/admin/keys"


class Keys(BaseClient):
    """Signing keys and data keys."""

    async def jwks(self) -> JwksView:
        """The public keys that verify access tokens. Needs no log-in."""
        return await self._read("/.well-known/jwks.json", JwksView)

    async def cluster_keys(self) -> KeysView:
        """Signing keys and data keys, without their secrets. For administrators."""
        return await self._read(_PATH, KeysView, signed=True)

    async def rotate_signing_key(
        self,
        *,
        algorithm: str | None = None,
        max_age_days: int | None = None,
        revoke: bool = False,
        key: str | None = None,
    ) -> None:
        """Sign access tokens with a new key; nobody is logged out. None leaves a setting unchanged. `revoke`: earlier keys stop verifying."""
        body = {"algorithm": algorithm, "max_age_days": max_age_days, "revoke": revoke}
        await self.send_no_content("POST", f"{_PATH}/rotate", body, key=key)
