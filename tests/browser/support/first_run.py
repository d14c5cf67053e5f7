"""Starts a node as a new cluster starts, and opens its page for the first time."""

from contextlib import asynccontextmanager

from deskraft.api.auth.password_hashing import PasswordHasher
from deskraft.api.server.bootstrap import bootstrap_cluster
from deskraft.node.config.cluster_file import load_config
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.versions import VERSIONS
from tests.api.conftest import CHEAP, CONFIG, PASSWORD
from tests.browser.assertions import expect
from tests.browser.conftest import serving
from tests.browser.owners import set_clock
from tests.browser.pages import goto_as


@asynccontextmanager
async def new_cluster(replica, config_path, port):
    """Yield an in-memory node bootstrapped like a new cluster: from the config file at rules version 1, then upgraded."""
    replica.state.version = VERSIONS[0]
    await bootstrap_cluster(replica, load_config(config_path).bootstrap, PasswordHasher(CHEAP), PASSWORD)
    for version in VERSIONS[1:]:
        await replica.execute(
            RaiseVersion(version),
            scope="up",
            key=str(version),
            fingerprint=b"",
            session_id="",
            timeout_seconds=1.0,
        )
    async with serving(replica, CONFIG, port) as node:
        yield node


async def visit(node, open_page, url="/", **options):
    page = await open_page("about:blank", timezone="Europe/Berlin", **options)
    await set_clock(page, node)
    await page.goto(str(node.client.make_url("/")) + url.removeprefix("/"))
    return page


async def visit_as_admin(node, open_page, route="", **options):
    page = await open_page("about:blank", timezone="Europe/Berlin", **options)
    await set_clock(page, node)
    await goto_as(page, str(node.client.make_url("/")) + route, "admin", PASSWORD)
    return page


async def expect_step(page, name):
    await expect(page.locator(f"[data-step={name}]")).to_be_visible()


async def managed_spaces(node):
    items = (await (await node.get("/api/v1/admin/spaces", await node.admin())).json())["items"]
    return [each["space"] for each in items]
