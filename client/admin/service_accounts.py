"""The `AsyncClient` methods for service accounts."""

from collections.abc import Sequence
from urllib.parse import quote

from deskraft.client._session import BaseClient
from deskraft.wire.accounts import NewAccessTokenView, ServiceAccountsView, ServiceAccountView, UserView

_PATH = "/api/v1/admin/service-accounts"


class ServiceAccounts(BaseClient):
    """Client methods for service accounts. They require an administrator's log-in session."""

    async def service_accounts(self) -> list[ServiceAccountView]:
        """Return all service accounts with their tokens, oldest first."""
        return (await self._read(_PATH, ServiceAccountsView, signed=True)).items

    async def add_service_account(
        self,
        login: str,
        *,
        description: str = "",
        role: str = "user",
        as_deputy: bool = False,
        key: str | None = None,
    ) -> UserView:
        """Create a service account, which authenticates only with access tokens.

        With `as_deputy`, a staff role makes the account every member's deputy in that space, without staff's
        exemptions. Raises Refused: "login-taken", "invalid-login".
        """
        body: dict[str, object] = {"login": login, "description": description, "role": role}
        if as_deputy:
            body["as_deputy"] = True
        return await self.send("POST", _PATH, body, UserView, key=key)

    async def remove_service_account(self, user_id: str, *, key: str | None = None) -> None:
        """Erase a service account, revoke its tokens and cancel its own bookings. Raises Refused: "user-not-found"."""
        await self.send_no_content("DELETE", _path(user_id), None, key=key)

    async def make_service_token(
        self,
        user_id: str,
        name: str,
        scopes: Sequence[str],
        *,
        expires_in_days: int = 90,
        space_ids: Sequence[str] = (),
        key: str | None = None,
    ) -> NewAccessTokenView:
        """Create an access token for a service account; it is returned only once. `space_ids` restricts it to those spaces. Raises
        Refused: "too-many-tokens".
        """
        body = {
            "name": name,
            "scopes": list(scopes),
            "expires_in_days": expires_in_days,
            "space_ids": list(space_ids),
        }
        return await self.send("POST", _path(user_id, "tokens"), body, NewAccessTokenView, key=key)

    async def revoke_service_token(self, user_id: str, token_id: str, *, key: str | None = None) -> None:
        """Revoke a service account's token on all nodes. Raises Refused: "token-not-found"."""
        await self.send_no_content("DELETE", _path(user_id, "tokens", token_id), None, key=key)


def _path(*parts: str) -> str:
    return "/".join((_PATH, *(quote(part, safe="") for part in parts)))
