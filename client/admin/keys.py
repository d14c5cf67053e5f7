"""The `AsyncClient` methods for the cluster's cryptographic keys."""

from deskraft.client._session import BaseClient
from deskraft.wire.keys import JwksView, KeysView

_PATH = "/api/v1/admin/keys"


class Keys(BaseClient):
    """Client methods for signing keys and data keys."""

    async def jwks(self) -> JwksView:
        """Return the public keys that verify access tokens. No log-in is required."""
        return await self._read("/.well-known/jwks.json", JwksView)

    async def cluster_keys(self) -> KeysView:
        """Return the signing keys and data keys, without their secrets; for administrators."""
        return await self._read(_PATH, KeysView, signed=True)

    async def rotate_signing_key(
        self,
        *,
        algorithm: str | None = None,
        max_age_days: int | None = None,
        revoke: bool = False,
        key: str | None = None,
    ) -> None:
        """Start signing access tokens with a new key, without logging any user out.

        None leaves a setting unchanged. With `revoke`, tokens signed by earlier keys are no longer accepted.
        """
        body = {"algorithm": algorithm, "max_age_days": max_age_days, "revoke": revoke}
        await self.send_no_content("POST", f"{_PATH}/rotate", body, key=key)
