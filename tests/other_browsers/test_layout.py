"""The layout check of every screen (tests/browser/layout.py), in WebKit and Firefox."""

from dataclasses import asdict
from pathlib import Path

import pytest
from msgspec.structs import replace

from tests.api.conftest import PASSWORD, Node
from tests.api.fake_replica import FakeReplica
from tests.browser import layout
from tests.browser.conftest import node, node_port
from tests.other_browsers.steps import log_in, script_errors, visit
from tests.other_browsers.window import Window

__all__ = ["node", "node_port"]

pytestmark = [pytest.mark.asyncio(loop_scope="session"), pytest.mark.timeout(900)]

# A screen that does not open counts as a fault, so that it gets its screenshot too.
FAULTS_OF = f"(screen) => ({layout.SCRIPT})(screen).catch((error) => [String(error)])"


@pytest.fixture
def replica(node_port: int) -> FakeReplica:
    """Give every node the test's own address, so that the page cannot reach a demo on the usual ports."""
    fake = FakeReplica()
    members = tuple(replace(member, api=f"127.0.0.1:{node_port}") for member in fake.configuration.members)
    fake.configuration = replace(fake.configuration, members=members)
    return fake


@pytest.mark.parametrize(("language", "width", "height"), layout.cases(layout.TIGHTEST))
async def test_every_screen_fits(
    window: Window, node: Node, tmp_path: Path, language: str, width: int, height: int
) -> None:
    """A screenshot of each screen with a fault is left in the test's temporary folder."""
    url = str(node.client.make_url("/").origin())
    report = []
    await window.resize(width, height)
    for login, screens in (await layout.furnish(node, language)).items():
        await visit(window, url, language)
        if login != layout.VISITOR:
            await log_in(window, login, PASSWORD)
        for number, screen in enumerate(screens):
            if faults := await window.call(FAULTS_OF, asdict(screen)):
                picture = tmp_path / f"{login or 'visitor'}-{number}.png"
                picture.write_bytes(await window.screenshot())
                report += [f"{screen}, {picture}:", *faults]
        report += await script_errors(window)
    await window.go("about:blank")
    assert not report, "\n".join(report)
