"""Browser test of HTTPS served by the nodes themselves: the secure session cookie and failover."""

from pathlib import Path

from deskraft.node.config.authority import Authority
from scripts.tools.cluster.cluster import running_cluster
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.pages import log_in
from tests.browser.people import PASSWORD, Person

HERE = "127.0.0.1"


async def test_page_works_over_https_with_failover(tmp_path: Path, open_page: OpenPage) -> None:
    """After the serving node is killed, the page reaches the other nodes over HTTPS too."""
    authority = Authority.create(tmp_path / "certs", "test")
    authority.issue("node", [HERE], 9)
    files = {"cert_file": "certs/node.pem", "key_file": "certs/node.key", "mode": "accept"}
    async with running_cluster(tmp_path, extra={"tls": files}) as cluster:
        first, second, _ = cluster
        await cluster.wait_for_leader()
        await Person.registered(cluster, "ada", second)
        # The browser does not trust the test's certificate authority.
        page = await open_page(f"https://{first.api}", ignore_https_errors=True)
        await log_in(page, "ada", PASSWORD)
        cookies = {each["name"]: each for each in await page.context.cookies()}
        assert cookies["__Host-deskraft-test"]["secure"]
        await expect(page.locator("[data-view=history]")).to_be_visible()
        first.kill()
        await page.locator("[data-view=history]").click()
        await expect(page.locator("main h1")).to_have_text("History")
        await expect(page.locator("#connection")).to_have_attribute("data-state", "live")
        cluster.assert_no_traceback()
