"""Record the README's animation: a phone books two hours, the leader is killed, and the phone books again.

`scripts/screenshots` runs this against `deskraft demo`. The phone is served by the node that is killed.
"""

import asyncio
import os
import re
import signal
import sys
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import NamedTuple

import yaml
from playwright.async_api import Browser, Page, expect

from deskraft import AsyncClient
from deskraft.demo import READY_SECONDS, SAMPLE
from scripts.tools.cluster.cluster import ADMIN_PASSWORD
from scripts.tools.ports import free_port
from tests.browser import film
from tests.browser.booking import bar, date_of, day_after, stage, start_chip
from tests.browser.pages import goto_as
from tests.browser.people import PASSWORD

FILE = "demo.webp"
MAX_BYTES = 1_000_000
# Matches a node's line in the demo's output, such as "n1  http://127.0.0.1:8001/   (process 4711)".
_NODE_LINE = re.compile(r"(\w+)  (http://\S+)/ +\(process (\d+)\)")


class DemoNode(NamedTuple):
    """A running node of the demo."""

    url: str
    pid: int


@asynccontextmanager
async def running_demo(folder: Path) -> AsyncIterator[dict[str, DemoNode]]:
    """Run `deskraft demo` in `folder` on free ports, and yield its nodes by id."""
    config = yaml.safe_load(SAMPLE.read_text(encoding="utf-8"))
    for node_id in config["nodes"]:
        config["nodes"][node_id] = {kind: f"127.0.0.1:{free_port()}" for kind in ("raft", "api")}
    (folder / SAMPLE.name).write_text(yaml.safe_dump(config), encoding="utf-8")
    demo = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "deskraft.console", "demo"),
        cwd=folder,
        env={**os.environ, "DESKRAFT_ADMIN_PASSWORD": ADMIN_PASSWORD},
        stdout=asyncio.subprocess.PIPE,
    )
    try:
        assert demo.stdout is not None
        output = await asyncio.wait_for(demo.stdout.readuntil(b"Ctrl-C stops"), 3 * READY_SECONDS)
        yield {node_id: DemoNode(url, int(pid)) for node_id, url, pid in _NODE_LINE.findall(output.decode())}
    finally:
        if demo.returncode is None:
            demo.terminate()
        await demo.communicate()


async def open_phone(browser: Browser, url: str) -> Page:
    """Open Book on the phone of a new customer."""
    async with AsyncClient([url]) as client:
        await client.register("customer", PASSWORD)
    page = await browser.new_page(
        locale="en-GB", timezone_id="Europe/Moscow", viewport=film.PHONE, is_mobile=True, has_touch=True
    )
    await goto_as(page, url, "customer", PASSWORD)
    await expect(bar(page)).to_be_visible()
    return page


async def open_cluster(browser: Browser, url: str) -> Page:
    """Open the Cluster screen, and wait until it shows a leader."""
    page = await browser.new_page(locale="en-GB", viewport=film.DESKTOP, reduced_motion="reduce")
    await page.goto(f"{url}/#/cluster")
    await expect(page.locator(".ring [data-role=leader]")).to_be_visible()
    return page


async def book_two_hours(phone: Page, recording: film.Film, days_ahead: int, start: str) -> None:
    """Tap the day, the duration, the start and Book, and wait for the ticket."""
    date = date_of(day_after(days_ahead))
    await recording.tap(phone.locator(f".date-strip [value='{date}']"))
    await expect(stage(phone)).to_have_attribute("data-day", f"hq {date}")
    for chip in (phone.get_by_role("radio", name="2 h"), start_chip(phone, start)):
        if not await chip.is_checked():
            await recording.tap(chip)
            await asyncio.sleep(0.4)
    await recording.tap(bar(phone).locator(".main"))
    await expect(bar(phone).get_by_role("heading")).to_contain_text("Booked")
    await asyncio.sleep(2)


async def record(browser: Browser, folder: Path) -> int:
    """Write the animation to `folder`, and return its size in bytes."""
    with tempfile.TemporaryDirectory(prefix="animation-") as name:
        async with running_demo(Path(name)) as nodes:
            async with AsyncClient([node.url for node in nodes.values()]) as client:
                leader_id = (await client.cluster()).leader_id
            assert leader_id is not None
            leader = nodes[leader_id]
            phone = await open_phone(browser, leader.url)
            cluster = await open_cluster(browser, next(node.url for node in nodes.values() if node != leader))
            processes = "".join(
                f"{node_id}  {node.url}/  (process {node.pid})\n" for node_id, node in nodes.items()
            )
            recording = film.Film(
                await film.screencast(phone), await film.screencast(cluster), f"{processes}\n$ "
            )

            recording.caption("1. Four taps book a desk for two hours")
            await asyncio.sleep(1.5)
            await book_two_hours(phone, recording, 1, "14:00")

            recording.caption(f"2. Kill {leader_id}, the leader, which also serves this phone", film.ALARM)
            await recording.write(f"kill -9 {leader.pid}", 0.1)
            await asyncio.sleep(0.6)
            os.kill(leader.pid, signal.SIGKILL)
            await recording.write("\n$ ")
            await expect(cluster.locator("[data-health=worn]")).to_be_attached()
            await expect(cluster.locator(".ring [data-role=leader]")).to_be_visible()
            recording.caption(f"{leader_id} is dead, and another node leads", film.ALARM)
            await asyncio.sleep(2.5)

            recording.caption("3. Keep booking")
            await recording.tap(bar(phone).locator(".main"))
            await book_two_hours(phone, recording, 2, "10:00")
            await recording.tap(phone.locator("[data-view=mine]"))
            await expect(phone.locator("[data-booking]")).to_have_count(2)
            recording.caption("Both bookings are there, with one node down")
            await asyncio.sleep(3)
            recording.cut()
            await phone.close()
            await cluster.close()
    recording.save(folder / FILE)
    size = (folder / FILE).stat().st_size
    print(f"{size:>8,}  {FILE}, of {MAX_BYTES:,} at most", flush=True)
    return size
