"""Browser tests of a cluster that nginx serves under a path, with the shipped configuration. Other paths get 404."""

import asyncio
import base64
import re
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from ipaddress import ip_network
from pathlib import Path
from urllib.parse import urljoin

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.core.transport.cors import Origins
from deskraft.node.config.web import WebConfig
from scripts.tools.cluster.cluster import ROOT
from scripts.tools.ports import free_ports
from scripts.tools.servers.proxies import certificates, started
from tests.api.conftest import PASSWORD, Node
from tests.api.identity_provider import identity_provider
from tests.api.support.files import large_png
from tests.browser.assertions import expect
from tests.browser.conftest import OpenPage
from tests.browser.owners import MONDAY, booked, set_clock
from tests.browser.pages import log_in
from tests.browser.support.offices import create_plan_space
from tests.integration.support.proxies import installed

PICTURE_WIDTH = "async (src) => { const image = Object.assign(new Image(), { src }); await image.decode(); return image.width; }"
# Delivers a push message to the service worker and clicks its notification. Returns the icon's URL and the opened URL.
PUSH_AND_CLICK = """() => {
  const urls = [];
  registration.showNotification = async (_, { icon }) => urls.push(icon);
  clients.openWindow = async (url) => urls.push(url);
  const send = (type, fields) => dispatchEvent(Object.assign(new Event(type), { waitUntil() {}, ...fields }));
  send("push", { data: { json: () => ({ title: "Reminder" }) } });
  send("notificationclick", { notification: { close() {} } });
  return urls;
}"""


@asynccontextmanager
async def behind_nginx(node: Node, folder: Path, scheme: str, *, strips: bool) -> AsyncIterator[str]:
    """Serve the node under /desks/ and yield that URL. Fail if the browser requests any other path."""
    (port,) = free_ports(1)
    services, site = node.client.app[SERVICES], f"{scheme}://localhost:{port}/desks"
    services.config = replace(services.config, web=WebConfig(site, (ip_network("127.0.0.1"),)))
    services.origins = Origins(services.replica, services.config)
    certificates(folder)
    strays = folder / "strays.log"
    text = (ROOT / "deploy/proxy/nginx.conf").read_text(encoding="utf-8")
    for shipped, own in {
        r"10\.0\.0\.\d:8001": f"127.0.0.1:{node.client.port}",
        "listen 443 ssl": f"listen 127.0.0.1:{port}{' ssl' * (scheme == 'https')}",
        "/etc/ssl/deskraft": str(folder / "certs"),
        "https://deskraft_": "http://deskraft_",
        r"(location / {\s+proxy_pass http://deskraft_ready)": r"\1" + "/" * strips,
        "location / {": f"location / {{ access_log {strays}; return 404; }} location /desks/ {{",
    }.items():
        text = re.sub(shipped, own, text)
    installed("nginx")
    process = started("nginx", text, port, folder)
    try:
        while not (folder / "pid").exists():  # nginx writes this file once it listens.
            assert process.poll() is None, "nginx has ended"
            await asyncio.sleep(0.02)
        yield f"{site}/"
    finally:
        process.kill()
        process.wait()
    assert strays.read_text() == ""


async def test_page_works_under_path_and_offline(node: Node, open_page: OpenPage, tmp_path: Path) -> None:
    token = await node.user("alice")
    async with behind_nginx(node, tmp_path, "http", strips=False) as site:
        page = await open_page("about:blank", service_workers="allow")
        await set_clock(page, node)
        # Another application on this origin uses one of the page's storage keys.
        await page.add_init_script("try { localStorage.setItem('who', 'not JSON') } catch {}")
        await page.goto(site)
        await expect(page.locator("[data-state=free]").first).to_be_visible()
        await log_in(page, "alice", PASSWORD)
        await page.goto(f"{site}#/mine")
        await expect(page.locator(".skeleton")).to_have_count(0)
        row = page.locator(f"[data-booking='{(await booked(node, token, 'A1', MONDAY, 10))['id']}']")
        await expect(row).to_be_visible()  # The event stream brings it.
        assert await page.evaluate("navigator.serviceWorker.ready.then((each) => each.scope)") == site
        assert {cookie["path"] for cookie in await page.context.cookies()} == {"/desks/"}
        await page.evaluate("sessionStorage.setItem('a', 'b')")
        assert "a" in await page.evaluate("Object.keys(sessionStorage)")

        await page.context.set_offline(True)
        await page.goto(site)
        await expect(row).to_contain_text("10:00–11:00")
        await expect(page.locator("main")).to_contain_text("Last updated")


async def test_floor_picture_and_push_notification_work_under_path(
    node: Node, open_page: OpenPage, tmp_path: Path
) -> None:
    admin = await create_plan_space(node, ["A"], [{"x": 0, "y": 0}])
    picture = {"content": base64.b64encode(large_png()).decode(), "units": 10}
    assert (await node.put("/api/v1/admin/spaces/plan/picture", picture, admin)).ok
    async with behind_nginx(node, tmp_path, "http", strips=False) as site:
        page = await open_page("about:blank", service_workers="allow", permissions=["notifications"])
        await set_clock(page, node)
        await page.goto(f"{site}#/book?space=plan&date={MONDAY}")
        href = await page.locator(".plan-view image").get_attribute("href")
        assert href is not None and href.startswith("/desks/api/")
        assert await page.evaluate(PICTURE_WIDTH, href) > 0

        await node.register("alice")
        await log_in(page, "alice", PASSWORD)
        await page.evaluate("navigator.serviceWorker.ready.then(() => null)")
        (worker,) = page.context.service_workers
        icon, opened = await worker.evaluate(PUSH_AND_CLICK)
        assert (await page.request.get(urljoin(site, icon))).ok
        assert urljoin(site, opened) == f"{site}#/mine"


@pytest.mark.nightly
async def test_single_sign_on_works_when_proxy_strips_path(
    node: Node, open_page: OpenPage, tmp_path: Path
) -> None:
    async with behind_nginx(node, tmp_path, "https", strips=True) as site, identity_provider(node):
        page = await open_page("about:blank", ignore_https_errors=True)
        await set_clock(page, node)
        await page.goto(site.removesuffix("/"))
        await page.locator("#login").click()
        await page.get_by_role("link", name="Continue with Corp").click()
        await expect(page.locator("#who")).to_have_text("ada")
        assert page.url.startswith(f"{site}#/")
        await page.goto(f"{site}docs")
        await expect(page.get_by_text("POST /book", exact=True)).to_be_visible()


@pytest.mark.nightly
async def test_page_at_root_of_node_moves_under_path(node: Node, open_page: OpenPage, tmp_path: Path) -> None:
    await node.register("alice")
    async with behind_nginx(node, tmp_path, "http", strips=False):
        page = await open_page("about:blank")
        await set_clock(page, node)
        await page.goto(str(node.client.make_url("/#/book")), wait_until="commit")
        await page.wait_for_url("**/desks/#/book*")
        await log_in(page, "alice", PASSWORD)
        await page.reload()
        await expect(page.locator("#who")).to_have_text("alice")
