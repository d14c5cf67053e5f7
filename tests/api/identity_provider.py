"""A scriptable OIDC identity provider that can send invalid responses, and a fake browser that does not follow redirects.

Tests against real providers are in tests/integration/test_sso.py.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any

import aiohttp
from yarl import URL

from deskraft.api.accounts.sso.relying_party import RelyingParty
from deskraft.api.app import SERVICES
from scripts.tools.servers.identity_provider import CLIENT_SECRET, ScriptedProvider
from tests.api.conftest import PASSWORD, Node

__all__ = ["CLIENT_SECRET", "LINKS", "OIDC", "SSO", "Idp", "Visitor", "identity_provider"]

OIDC, SSO, LINKS = "/api/v1/auth/oidc", "/api/v1/admin/sso", "/api/v1/me/identities"


class Idp(ScriptedProvider):
    """A scripted identity provider that uses the clock of the node under test."""

    def __init__(self, node: Node) -> None:
        super().__init__(node.replica.now_ms)
        self.node = node

    async def configure(self, provider: str = "corp", **settings: Any) -> None:
        body = {"name": "Corp", "issuer": self.issuer, "client_id": "desks", "client_secret": CLIENT_SECRET}
        answer = await self.node.put(f"{SSO}/providers/{provider}", body | settings, await self.node.admin())
        assert answer.status == 200, await answer.text()


@asynccontextmanager
async def identity_provider(node: Node, provider: str = "corp") -> AsyncIterator[Idp]:
    """Start an identity provider on its own origin and register it with the node under the id `provider`, unless that id is empty."""
    idp = Idp(node)
    # A long timeout avoids failures on a busy machine.
    node.client.app[SERVICES].features[RelyingParty].seconds = 30.0
    async with idp.serving():
        if provider:
            await idp.configure(provider)
        yield idp


class Visitor:
    """A fake browser that stores cookies and follows redirects only on request."""

    def __init__(self, at: Node | str) -> None:
        self.origin = URL(at) if isinstance(at, str) else at.client.make_url("/").origin()
        self.cookies: dict[str, str] = {}

    async def request(self, method: str, url: str | URL, **more: Any) -> aiohttp.ClientResponse:
        headers = {"Origin": str(self.origin), "Deskraft-Page": "1"} if "json" in more else {}
        headers["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items() if value)
        async with aiohttp.request(
            method, self.origin.join(URL(url)), headers=headers, allow_redirects=False, **more
        ) as answer:
            await answer.read()
        self.cookies |= {name: each.value for name, each in answer.cookies.items()}
        return answer

    async def go(self, url: str | URL) -> str:
        """GET the URL, assert that the response is a redirect and return its `Location`."""
        answer = await self.request("GET", url)
        assert answer.status in (302, 303), await answer.text()
        return answer.headers["Location"]

    async def begin(self, start: str = f"{OIDC}/corp/start") -> URL:
        """Start an SSO login and return the callback URL without requesting it."""
        return URL(await self.go(await self.go(start)))

    async def finish(self, url: str | URL) -> str:
        """Request the callback URL and return the problem code in the redirect, or "ok"."""
        return URL((await self.go(url)).removeprefix("/#")).query.get("problem", "ok")

    async def log_in(self) -> str:
        return await self.finish(await self.begin())

    async def by_password(self, login: str) -> None:
        assert (
            await self.request("POST", "/api/v1/auth/browser", json={"login": login, "password": PASSWORD})
        ).ok

    async def me(self) -> dict[str, Any]:
        """Return the logged-in user with an added `token` field, or an empty dict if there is no session."""
        answer = await self.request("POST", "/api/v1/auth/browser/token", json={})
        assert answer.ok, await answer.text()
        if answer.status == 204:
            return {}
        body = await answer.json()
        return {**body["user"], "token": body["access_token"]}

    async def link_path(self, node: Node) -> str:
        answer = await node.post(f"{LINKS}/corp", {"password": PASSWORD}, (await self.me())["token"])
        return str((await answer.json())["path"])
