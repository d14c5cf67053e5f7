"""Smoke test of the main user journeys in Firefox."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path

import pytest

from tests.api.conftest import PASSWORD, Node
from tests.browser.booking import date_of, day_after
from tests.browser.firefox import ENTER, FIREFOX, Firefox

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(FIREFOX is None, reason="no Firefox on this machine (apt-get install firefox-esr)"),
]


async def test_book_cancel_and_view_history_in_firefox(node: Node, tmp_path: Path) -> None:
    node.replica.set_clock(datetime.now(UTC).isoformat())
    await node.register("alice")
    async with Firefox.started(tmp_path) as firefox:
        await firefox.go(str(node.client.make_url(f"/#/book?space=hq&date={date_of(day_after(3))}")))
        await firefox.click("[aria-label^='Desk A1, 10:00'][aria-label$=free]")
        await firefox.click(".book-bar .main")
        await firefox.click("dialog [name=username]")
        await firefox.type("alice")
        await firefox.click("dialog [name=password]")
        await firefox.type(PASSWORD + ENTER)
        await firefox.see("[aria-label^='Desk A1, 10:00'][aria-label$=yours]")
        await firefox.click("[data-view=mine]")
        await firefox.click("[data-act=cancel]")
        await firefox.see("[data-booking]", count=0)
        await firefox.click("[data-view=history]")
        await firefox.see("details[data-booking]")
    assert firefox.errors == []
