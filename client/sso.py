"""The `AsyncClient` methods for single sign-on: logging in through a local browser, linked identities, and provider settings."""

import asyncio
import base64
import contextlib
import hashlib
import secrets
from collections.abc import Callable, Mapping, Sequence
from typing import Any
from urllib.parse import quote

import msgspec

from deskraft.client._loopback import listening
from deskraft.client._session import BaseClient, decoded
from deskraft.client._transport import Call
from deskraft.client.errors import NoNodeAnswers, Refused
from deskraft.client.models import AuthOptions, Problem, Session
from deskraft.wire.sso import IdentitiesView, LinkView, SavedProviderView, SsoTestView, SsoView

BROWSER_SECONDS = 600.0
PROVIDER_SECONDS = 10.0  # How long a node waits for an identity provider to respond.
# The pause before each restart of the sign-on while the cluster or the provider is unavailable.
RETRY_SECONDS = (1.0, 3.0, 3.0)

_OIDC, _ADMIN, _MINE = "/api/v1/auth/oidc", "/api/v1/admin/sso", "/api/v1/me/identities"


class SingleSignOn(BaseClient):
    """Client methods for single sign-on. The provider settings require an administrator's log-in session, not an access token."""

    async def login_sso(
        self, open_url: Callable[[str], object], provider: str = "", *, wait_seconds: float = BROWSER_SECONDS
    ) -> Session:
        """Log in by single sign-on; `provider` may be omitted if there is only one. `open_url` must open a URL in a browser on
        this machine, and return immediately. Raises Refused: "provider-not-found", "provider-unavailable", and the errors of
        `finish_sso`.
        """
        answer = await self._decided(Call("GET", "/api/v1/auth/options"), signed=False)
        provider_ids = [entry.id for entry in decoded(answer, AuthOptions).providers]
        provider = provider or (provider_ids[0] if len(provider_ids) == 1 else "")
        if provider not in provider_ids:
            raise _refused(
                "provider-not-found",
                404,
                f"Name one of the providers: {', '.join(provider_ids)}"
                if provider_ids
                else "This cluster has no identity provider",
            )
        verifier = secrets.token_urlsafe(32)
        challenge = base64.urlsafe_b64encode(
            hashlib.sha256(verifier.encode()).digest(), padded=False
        ).decode()
        pauses = list(RETRY_SECONDS)

        def start_at(server: str) -> str:
            return f"{server}{_OIDC}/{_part(provider)}/start?port={port}&challenge={challenge}"

        async def retry(query: Mapping[str, str]) -> str | None:
            if pauses and query.get("error") in ("unavailable", "provider-unavailable"):
                await asyncio.sleep(pauses.pop(0))
                # If no node responds, do not retry; the original error is reported.
                with contextlib.suppress(NoNodeAnswers):
                    alive = await self._decided(Call("GET", "/api/v1/auth/options"), signed=False)
                    return start_at(alive.server)
            return None

        async with listening(challenge, retry) as (port, callback_query):
            open_url(start_at(answer.server))
            result = await _from_browser(callback_query, wait_seconds)
        if "code" not in result:
            code = result.get("error", "sso-failed")
            raise _refused(code, 403, f"Single sign-on failed ({code}). Try again, or ask an administrator")
        return await self.finish_sso(result["code"], verifier)

    async def finish_sso(self, code: str, verifier: str, *, key: str | None = None) -> Session:
        """Exchange the browser's code and the PKCE verifier for a session; this is the last step of `login_sso`. Raises
        Refused: "sso-failed", "sso-approval-needed", "sso-not-allowed", "user-blocked".
        """
        return await self._keep_unnamed(
            await self._log_in(f"{_OIDC}/token", {"code": code, "verifier": verifier}, key)
        )

    async def identities(self) -> IdentitiesView:
        """Return the caller's links to identity providers. Links are created in the web app."""
        return await self._read(_MINE, IdentitiesView, signed=True)

    async def unlink(self, provider: str, user_id: str = "", *, key: str | None = None) -> None:
        """Unlink the caller's identity or, as an administrator, another user's. Raises Refused: "last-way-in", "forbidden"."""
        path = (
            f"{_ADMIN}/providers/{_part(provider)}/users/{_part(user_id)}"
            if user_id
            else f"{_MINE}/{_part(provider)}"
        )
        await self.send_no_content("DELETE", path, None, key=key)

    async def sso_settings(self) -> SsoView:
        """Return the identity providers, the break-glass administrators, and the applicants who await approval."""
        return await self._read(_ADMIN, SsoView, signed=True)

    async def put_provider(
        self,
        /,
        provider: str,
        name: str,
        issuer: str,
        client_id: str,
        *,
        key: str | None = None,
        **settings: Any,
    ) -> SavedProviderView:
        """Add a provider, or replace all its settings, which have the same names as in the API. Only `client_secret`,
        `verified_claim` and `trusted_domains` are kept if omitted. `sso_preset` returns the usual settings. Raises Refused:
        "issuer-changed", or "invalid-body" for an invalid issuer.
        """
        body = {"name": name, "issuer": issuer, "client_id": client_id, **settings}
        return await self.send(
            "PUT", f"{_ADMIN}/providers/{_part(provider)}", body, SavedProviderView, key=key
        )

    async def sso_preset(self, preset: str) -> dict[str, Any]:
        """Return the scopes and claims to pass to `put_provider` for "entra", "google", "okta", "keycloak" or "authentik".
        Raises Refused for an unknown preset.
        """
        presets = {entry.id: msgspec.structs.asdict(entry) for entry in (await self.sso_settings()).presets}
        if preset not in presets:
            raise _refused("provider-not-found", 404, f"Name one of the presets: {', '.join(presets)}")
        return {
            name: value for name, value in presets[preset].items() if name not in ("id", "name", "issuer")
        }

    async def test_provider(
        self, provider: str, open_url: Callable[[str], object], *, wait_seconds: float = BROWSER_SECONDS
    ) -> SsoTestView:
        """Run a test log-in in a browser on this machine, as `login_sso` does. Return the claims and what a real log-in would
        do, without changing anything.
        """
        state = secrets.token_urlsafe(32)
        async with listening(state) as (port, callback_query):
            body = msgspec.json.encode({"port": port, "state": state})
            call = Call("POST", f"{_ADMIN}/providers/{_part(provider)}/test", body=body)
            answer = await self._decided(call, signed=True)
            open_url(answer.server + decoded(answer, LinkView).path)
            result = await _from_browser(callback_query, wait_seconds)
        return await self.finish_provider_test(result.get("code", ""))

    async def finish_provider_test(self, code: str) -> SsoTestView:
        """Exchange the browser's code for the test report; this is the last step of `test_provider`. Raises Refused: "sso-test-ended"."""
        body = msgspec.json.encode({"code": code})
        call = Call("POST", f"{_ADMIN}/test-result", body=body, outside_seconds=PROVIDER_SECONDS)
        return decoded(await self._decided(call, signed=True), SsoTestView)

    async def remove_provider(self, provider: str, *, key: str | None = None) -> None:
        """Remove an identity provider, its account links and the sessions started through it. Raises Refused:
        "provider-not-found", "last-way-in".
        """
        await self.send_no_content("DELETE", f"{_ADMIN}/providers/{_part(provider)}", None, key=key)

    async def set_break_glass(self, logins: Sequence[str], *, key: str | None = None) -> None:
        """Allow password log-in only for these administrators. An empty list allows it for all users again. Raises Refused:
        "last-way-in".
        """
        await self.send_no_content("PUT", f"{_ADMIN}/break-glass", {"logins": list(logins)}, key=key)

    async def approve_applicant(
        self,
        applicant_id: str,
        login: str | None = None,
        *,
        existing: bool | None = None,
        key: str | None = None,
    ) -> None:
        """Approve a single sign-on applicant: create an account with `login`, or link the `existing` account.

        Without `login`, link the preselected account, or the unused imported one that has the applicant's
        address. With `login`, `existing` is needed if an account was found for the applicant. Raises Refused:
        "login-taken", "identity-taken".
        """
        body: dict[str, object] = {} if existing is None else {"existing": existing}
        if login is not None:
            body["login"] = login
        await self.send_no_content(
            "POST", f"{_ADMIN}/applicants/{_part(applicant_id)}/approve", body, key=key
        )

    async def decline_applicant(self, applicant_id: str, *, key: str | None = None) -> None:
        """Delete a pending applicant."""
        await self.send_no_content("DELETE", f"{_ADMIN}/applicants/{_part(applicant_id)}", None, key=key)


async def _from_browser(brought: asyncio.Future[dict[str, str]], wait_seconds: float) -> dict[str, str]:
    try:
        return await asyncio.wait_for(brought, wait_seconds)
    except TimeoutError:
        raise _refused(
            "sso-failed", 403, "The browser did not complete the sign-on. It must run on this machine"
        ) from None


def _part(text: str) -> str:
    return quote(text, safe="")


def _refused(code: str, status: int, title: str) -> Refused:
    return Refused(Problem(type=f"urn:deskraft:problem:{code}", status=status, title=title, detail=title))
