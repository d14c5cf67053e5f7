"""Single sign-on: logging in by a browser on this machine, one's links, and the administrators' settings. Calls of `AsyncClient`."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import hashlib
import secrets
from collections.abc import Callable, Sequence
from typing import Any
from urllib.parse import quote

from deskraft.client._session import BaseClient, decoded
from deskraft.client._transport import Call
from deskraft.client.errors import NoNodeAnswers, Refused
from deskraft.client.models import AuthOptions, Problem, Session
from deskraft.wire.sso import IdentitiesView, ProviderView, SsoView

BROWSER_SECONDS = 600.0
RETRY_SECONDS = (1.0, 3.0, 3.0)  # before each new beginning, while the cluster or the provider is away

_OIDC, _ADMIN, _MINE = "/api/v1/auth/oidc", "/api/v1/admin/sso", "/api/v1/me/identities"


class SingleSignOn(BaseClient):
    """Identity providers. The settings are for administrators who have logged in, not for access tokens."""

    async def login_sso(
        self, open_url: Callable[[str], object], provider: str = "", *, wait_seconds: float = BROWSER_SECONDS
    ) -> Session:
        """Log in by a provider, which may be left out where there is one. `open_url` shows an address in a browser on this machine, and returns at
        once. Raises Refused: "provider-not-found", "provider-unavailable", and as `finish_sso`.
        """
        from aiohttp import web

        answer = await self._decided(Call("GET", "/api/v1/auth/options"), signed=False)
        known = [each.id for each in decoded(answer, AuthOptions).providers]
        provider = provider or (known[0] if len(known) == 1 else "")
        if provider not in known:
            raise _refused(
                "provider-not-found",
                404,
                f"Name one of the providers: {', '.join(known)}"
                if known
                else "This cluster has no identity provider",
            )
        verifier = secrets.token_urlsafe(32)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).rstrip(b"=").decode()
        brought: asyncio.Future[dict[str, str]] = asyncio.get_running_loop().create_future()

        pauses = list(RETRY_SECONDS)

        def start_at(server: str) -> str:
            return (
                f"{server}{_OIDC}/{_part(provider)}/start?port={runner.addresses[0][1]}&challenge={challenge}"
            )

        async def take(request: web.BaseRequest) -> web.Response:
            if request.query.get("state") != challenge or brought.done():
                return web.Response(status=404)
            if pauses and request.query.get("error") in ("unavailable", "provider-unavailable"):
                await asyncio.sleep(pauses.pop(0))
                with contextlib.suppress(NoNodeAnswers):  # then the first error is reported
                    alive = await self._decided(Call("GET", "/api/v1/auth/options"), signed=False)
                    return web.Response(status=302, headers={"Location": start_at(alive.server)})
            if not brought.done():
                brought.set_result(dict(request.query))
            return web.Response(
                text="Deskraft: close this tab and return to the terminal.\nЗакройте вкладку и вернитесь в терминал.\n"
            )

        runner = web.ServerRunner(web.Server(take, access_log=None), shutdown_timeout=1.0)
        await runner.setup()
        try:
            await web.TCPSite(runner, "127.0.0.1", 0).start()
            open_url(start_at(answer.server))
            result = await asyncio.wait_for(brought, wait_seconds)
        except TimeoutError:
            raise _refused(
                "sso-failed", 403, "No browser has come back. It has to run on this machine"
            ) from None
        finally:
            await runner.cleanup()
        if "code" not in result:
            code = result.get("error", "sso-failed")
            raise _refused(
                code, 403, f"Single sign-on has failed ({code}). Try again, or ask an administrator"
            )
        return await self.finish_sso(result["code"], verifier)

    async def finish_sso(self, code: str, verifier: str) -> Session:
        """The last step of `login_sso`. Raises Refused: "sso-failed", "sso-approval-needed", "sso-not-allowed", "user-blocked"."""
        return await self._keep_unnamed(
            await self._log_in(f"{_OIDC}/token", {"code": code, "verifier": verifier})
        )

    async def identities(self) -> IdentitiesView:
        """One's links to providers. They are made on the page."""
        return await self._read(_MINE, IdentitiesView, signed=True)

    async def unlink(self, provider: str, user_id: str = "") -> None:
        """Unlink the caller's identity or, as an administrator, another user's. Raises Refused: "last-way-in", "forbidden"."""
        path = (
            f"{_ADMIN}/providers/{_part(provider)}/users/{_part(user_id)}"
            if user_id
            else f"{_MINE}/{_part(provider)}"
        )
        await self.send_no_content("DELETE", path, None)

    async def sso_settings(self) -> SsoView:
        """The providers, who keeps a password, and who waits for approval."""
        return await self._read(_ADMIN, SsoView, signed=True)

    async def put_provider(
        self, /, provider: str, name: str, issuer: str, client_id: str, **settings: Any
    ) -> ProviderView:
        """Add a provider, or replace all its settings, named as in the API; without `client_secret` that stays. Raises Refused: "issuer-changed"."""
        body = {"name": name, "issuer": issuer, "client_id": client_id, **settings}
        return await self.send("PUT", f"{_ADMIN}/providers/{_part(provider)}", body, ProviderView)

    async def remove_provider(self, provider: str) -> None:
        """Remove a provider with its links and sessions. Raises Refused: "provider-not-found", "last-way-in"."""
        await self.send_no_content("DELETE", f"{_ADMIN}/providers/{_part(provider)}", None)

    async def set_break_glass(self, logins: Sequence[str]) -> None:
        """Switch passwords off for all but these administrators; none: on again. Raises Refused: "last-way-in"."""
        await self.send_no_content("PUT", f"{_ADMIN}/break-glass", {"logins": list(logins)})

    async def approve_applicant(self, applicant_id: str, login: str, *, existing: bool = False) -> None:
        """Give an applicant a new account, or the `existing` one of that login. Raises Refused: "login-taken", "identity-taken"."""
        await self.send_no_content(
            "POST",
            f"{_ADMIN}/applicants/{_part(applicant_id)}/approve",
            {"login": login, "existing": existing},
        )

    async def decline_applicant(self, applicant_id: str) -> None:
        """Delete a pending applicant."""
        await self.send_no_content("DELETE", f"{_ADMIN}/applicants/{_part(applicant_id)}", None)


def _part(text: str) -> str:
    return quote(text, safe="")


def _refused(code: str, status: int, title: str) -> Refused:
    return Refused(Problem(type=f"urn:deskraft:problem:{code}", status=status, title=title, detail=title))
