"""Tests of single sign-on on three real nodes, against third-party OpenID Connect providers."""

import asyncio
import re
import subprocess
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from pathlib import Path

import aiohttp
import pytest
from yarl import URL

from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    SPACES,
    ProcessCluster,
    die_with_parent,
    running_cluster,
)
from scripts.tools.ports import free_ports
from tests.api.identity_provider import OIDC, Visitor
from tests.integration.support.clusters import NEW_SECRET_LINE, reload_by_signal

SECRET = "a secret: with + and %"
PATIENCE_SECONDS = 90
CERTIFIED = """
import Provider from "oidc-provider";
const [issuer, base, secret] = process.argv.slice(2);
new Provider(issuer, {
  clients: [{
    client_id: "desks", client_secret: secret, redirect_uris: [`${base}/callback`],
    backchannel_logout_uri: `${base}/backchannel-logout`, backchannel_logout_session_required: true,
  }],
  pkce: { required: () => true },
  features: { backchannelLogout: { enabled: true } },
  claims: { profile: ["preferred_username"], email: ["email"] },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub, preferred_username: "ada" }) }),
  fetch: (url, { dispatcher, ...options }) => fetch(url, options), // its own refuses loopback
}).listen(new URL(issuer).port, "127.0.0.1");
"""


def cluster_with(folder: Path, issuer: str) -> AbstractAsyncContextManager[ProcessCluster]:
    provider = {
        "id": "corp",
        "name": "Corp",
        "issuer": issuer,
        "client_id": "desks",
        "client_secret_env": "DESKRAFT_OIDC_SECRET",
    }
    admin = {"login": ADMIN_LOGIN, "password_env": "DESKRAFT_ADMIN_PASSWORD"}
    extra = {"bootstrap": {"admin": admin, "spaces": SPACES, "oidc": [provider]}}
    return running_cluster(folder, extra=extra, environment_of=lambda _: {"DESKRAFT_OIDC_SECRET": SECRET})


@asynccontextmanager
async def serving(cluster: ProcessCluster, issuer: str, *command: str) -> AsyncIterator[None]:
    async def is_reached() -> bool:
        answer = await Visitor(cluster.urls[0]).request("GET", f"{OIDC}/corp/start")
        return answer.headers.get("Location", "").startswith(issuer)

    process = await asyncio.create_subprocess_exec(*command, preexec_fn=die_with_parent)
    try:
        await cluster.wait_until(is_reached, PATIENCE_SECONDS, "the provider is not reached")
        yield
    finally:
        process.kill()
        await process.wait()


async def logged_in(
    cluster: ProcessCluster, begin_at: str, end_at: str, at_provider: Callable[[Visitor, str], Awaitable[str]]
) -> Visitor:
    """Log Ada in through the provider and return her visitor. Retry, as the web app does, if the cluster or provider is slow."""
    visitor = Visitor(end_at)

    async def is_in() -> bool:
        request = await visitor.go(f"{begin_at}{OIDC}/corp/start")
        if "unavailable" in request:
            return False
        result = await visitor.finish(URL(await at_provider(visitor, request)).relative())
        assert result in ("ok", "unavailable", "provider-unavailable")
        answer = await visitor.request("POST", "/api/v1/auth/browser/token", json={})
        return answer.status == 200 and (await answer.json())["user"]["login"] == "ada"

    await cluster.wait_until(is_in, PATIENCE_SECONDS, "nobody is logged in")
    return visitor


async def test_sso_login_completes_on_another_node_after_key_rotation_and_failover(tmp_path: Path) -> None:
    (port,) = free_ports(1)
    issuer = f"http://127.0.0.1:{port}"

    async def at_provider(visitor: Visitor, request: str) -> str:
        return (await visitor.request("POST", request, data={"sub": "ada"})).headers["Location"]

    async with (
        cluster_with(tmp_path, issuer) as cluster,
        serving(cluster, issuer, sys.executable, "-m", "oidc_provider_mock", "--port", str(port)),
    ):
        secret = tmp_path / "secret"
        old = secret.read_text(encoding="utf-8").strip()
        await logged_in(cluster, cluster.urls[0], cluster.urls[1], at_provider)
        secret.write_text(f"{old}\n{NEW_SECRET_LINE}\n", encoding="utf-8")
        await reload_by_signal(cluster, "secret")

        async def is_resealed() -> bool:
            return any("event=secret-resealed" in line for node in cluster for line in node.last_run())

        await cluster.wait_until(is_resealed, PATIENCE_SECONDS, "the client secret is not sealed anew")
        secret.write_text(f"{NEW_SECRET_LINE}\n", encoding="utf-8")
        await reload_by_signal(cluster, "secret")
        (await cluster.wait_for_leader()).kill()
        one, other = (node.url for node in cluster if node.alive)
        await logged_in(cluster, one, other, at_provider)
        cluster.assert_no_traceback()
    assert not any(SECRET.encode() in each.read_bytes() for each in (tmp_path / "data").rglob("*.seg"))


@pytest.mark.nightly
async def test_login_and_logout_work_with_certified_oidc_provider(tmp_path: Path) -> None:
    """This provider verifies PKCE and the client secret, and returns the user name only from its userinfo endpoint."""
    issuer, script = f"http://127.0.0.1:{free_ports(1)[0]}", tmp_path / "provider.mjs"
    install = ["install", "--prefix", str(tmp_path), "--ignore-scripts", "--no-audit", "oidc-provider@9.17.0"]
    await asyncio.to_thread(subprocess.run, ["npm", *install], check=True)
    script.write_text(CERTIFIED, encoding="utf-8")

    async def at_provider(visitor: Visitor, url: str) -> str:
        while url.startswith(issuer):
            answer = await visitor.request("GET", url)
            if answer.status == 200:
                answer = await visitor.request(
                    "POST", url, data=await hidden(answer) | {"login": "s-1", "password": "x"}
                )
            url = str(URL(issuer).join(URL(answer.headers["Location"])))
        return url

    async with (
        cluster_with(tmp_path, issuer) as cluster,
        serving(cluster, issuer, "node", str(script), issuer, f"{cluster.urls[0]}{OIDC}/corp", SECRET),
    ):
        visitor = await logged_in(cluster, cluster.urls[0], cluster.urls[1], at_provider)
        form = await hidden(await visitor.request("GET", f"{issuer}/session/end"))
        await visitor.request("POST", f"{issuer}/session/end/confirm", data=form | {"logout": "yes"})
        assert not await visitor.me()


async def hidden(page: aiohttp.ClientResponse) -> dict[str, str]:
    return dict(re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', await page.text()))
