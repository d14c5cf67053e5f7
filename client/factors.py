"""The `AsyncClient` methods for second factors: authenticator apps, recovery codes and the policy. Passkeys need a browser."""

from urllib.parse import quote

from deskraft.client._session import BaseClient
from deskraft.client.models import Session, Tokens
from deskraft.wire.factors import FactorPolicyView, FactorSetupView, FactorsView, RecoveryCodesView

_ME, _POLICY = "/api/v1/me", "/api/v1/admin/factor-policy"


class SecondFactors(BaseClient):
    """Client methods for second factors. They work with a log-in session, not with an access token."""

    async def finish_login(self, ticket: str, code: str, *, key: str | None = None) -> Session:
        """Complete a log-in after the refusal "factor-needed", with its `problem.ticket`. Raises Refused: "wrong-factor",
        "ticket-ended".
        """
        return await self._keep_unnamed(
            await self._write(
                "/api/v1/auth/factor", {"ticket": ticket, "code": code}, Tokens, signed=False, key=key
            )
        )

    async def factors(self) -> FactorsView:
        """Return the caller's second factors."""
        return await self._read(f"{_ME}/factors", FactorsView, signed=True)

    async def begin_totp(self, password: str = "", *, key: str | None = None) -> FactorSetupView:
        """Start adding an authenticator app, and return its secret and a ticket for `add_totp`. The user's first factor needs `password`.

        Raises Refused: "wrong-password".
        """
        return await self.send(
            "POST", f"{_ME}/factor-setup", {"kind": "totp", "password": password}, FactorSetupView, key=key
        )

    async def add_totp(self, ticket: str, name: str, code: str, *, key: str | None = None) -> list[str]:
        """Enrol an authenticator app, with the `ticket` from `begin_totp` and the app's first code. Adding the user's first
        factor returns recovery codes, ends their other sessions and revokes all their access tokens.
        """
        body = {"ticket": ticket, "name": name, "code": code}
        return (await self.send("POST", f"{_ME}/factors", body, RecoveryCodesView, key=key)).recovery_codes

    async def remove_factor(self, factor_id: str, *, key: str | None = None) -> None:
        """Remove an authenticator app or a passkey. Raises Refused: "factor-not-found", "last-factor"."""
        await self.send_no_content("DELETE", f"{_ME}/factors/{quote(factor_id, safe='')}", None, key=key)

    async def keep_factor(self, factor_id: str, *, key: str | None = None) -> None:
        """Confirm that a factor with `needs_review` is the caller's own. Raises Refused: "factor-not-found"."""
        await self.send_no_content("POST", f"{_ME}/factors/{quote(factor_id, safe='')}/keep", None, key=key)

    async def renew_recovery_codes(self, *, key: str | None = None) -> list[str]:
        """Create new recovery codes, which replace the old ones."""
        return (
            await self.send("POST", f"{_ME}/recovery-codes", {}, RecoveryCodesView, key=key)
        ).recovery_codes

    async def factor_policy(self) -> str:
        """Return who must have a second factor: "nobody", "admins", "staff" (and administrators) or "everybody". For administrators."""
        return (await self._read(_POLICY, FactorPolicyView, signed=True)).required_of

    async def require_factors(self, required_of: str, *, key: str | None = None) -> None:
        """Set who needs a second factor; see `factor_policy`. Raises Refused: "factor-setup-needed" if the caller has none yet."""
        await self.send_no_content("PUT", _POLICY, {"required_of": required_of}, key=key)

    async def reset_factors(self, user_id: str, *, key: str | None = None) -> None:
        """Remove all factors of another user, and log them out. For administrators."""
        await self.send_no_content(
            "POST", f"/api/v1/admin/users/{quote(user_id, safe='')}/reset-factors", None, key=key
        )
