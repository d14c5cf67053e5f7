"""CLI tests of single sign-on presets, the test login and the test email, against an in-memory node."""

import asyncio
import os
import urllib.request

import pytest
from click.testing import CliRunner

from deskraft.console import main
from tests.api.conftest import PASSWORD, bootstrap_cluster, serving
from tests.api.fake_replica import FakeReplica
from tests.api.identity_provider import CLIENT_SECRET, identity_provider
from tests.api.support.delivery import with_mail_server


@pytest.fixture
async def api_node():
    replica = FakeReplica()
    await bootstrap_cluster(replica)
    async with serving(replica, 30.0) as node:
        alice = await node.register("alice")
        assert (await node.post(f"/api/v1/admin/users/{alice}/promote", {}, await node.admin())).ok
        yield node


@pytest.mark.system
async def test_admin_tests_sso_provider_and_email_delivery(api_node, tmp_path, monkeypatch):
    browser = urllib.request.build_opener(
        urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor()
    )
    monkeypatch.setattr("webbrowser.open", lambda url: browser.open(url).close())
    env = {
        "XDG_CONFIG_HOME": os.fspath(tmp_path),
        "DESKRAFT_SERVER": str(api_node.client.make_url("/").origin()),
        "DESKRAFT_PASSWORD": PASSWORD,
        "SECRET": CLIENT_SECRET,
    }

    async def run(line, status=0):
        result = await asyncio.to_thread(CliRunner().invoke, main, line.split(), env=env)
        assert result.exit_code == status, result.output
        return result.output

    await run("login alice")
    async with identity_provider(api_node, "") as idp, with_mail_server(api_node) as server:
        idp.claims |= {"email": "ada@example.org", "xms_edov": True}
        await run(f"sso set corp --preset entra --issuer {idp.issuer} --client-id desks --secret-env SECRET")
        await run("sso set corp --trusted-domain example.com")
        saved = api_node.replica.state.sso.providers["corp"]
        assert (saved.verified_claim, saved.trusted_domains) == ("xms_edov", ("example.com",))
        shown = await run("sso test corp")
        assert "would get a new account" in shown and "verified address  ada@example.org" in shown

        assert "Accepted: 250" in await run("sink test-mail ada@example.org")
        server.refusals = {"RCPT": "550 5.1.1 No such user"}
        assert "550 5.1.1 No such user" in await run("sink test-mail ada@example.org", 1)
