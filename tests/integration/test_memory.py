"""A real node's memory levels off when large work is repeated.

The largest sizes print their measurements: `python -m pytest tests/integration/test_memory.py -m nightly -s`.
"""

import asyncio
import os
import signal
import time
from contextlib import asynccontextmanager, suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

import aiohttp
import pytest

from deskraft.api.core.xlsx import MAX_ROWS_IN_MEMORY
from deskraft.api.imports.exports import MAX_EXPORTED
from deskraft.client._async_client import Client
from deskraft.node.config.cluster_file import load_config
from deskraft.statemachine.booking.passes.model import AccountKey, LedgerLine, Lot, PassAccount
from deskraft.statemachine.limits import MAX_LEDGER_LINES
from scripts.tools.benchmarks.history import chain
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, patched, running_cluster
from scripts.tools.cluster.raw import Raw
from tests.integration.support.large_work import (
    OFFICES,
    bookings,
    day,
    file_of,
    keep_booking,
    megabytes,
    people,
    stay_with_the_given_node,
)

pytestmark = pytest.mark.skipif(not Path("/proc/self/status").exists(), reason="memory is read from /proc")

WARM_UP, REPEATS = 3, 7
KEPT_MEGABYTES = 20
LEDGER = "/api/v1/admin/passes/ledger"

# The node freezes after every collection, as it does when they are slow, and counts its objects at a signal.
# A busy machine may take any time for an export or a report.
NODE = """
import gc, signal, sys
from pathlib import Path
from deskraft.api.core import spreadsheet, xlsx
from deskraft.api.core.transport.deadlines import Deadlines
from deskraft.node.runtime import garbage_collector
garbage_collector.FREEZE_ABOVE_SECONDS = -1
spreadsheet.MAX_EXPORT_SECONDS = 600
Deadlines.__init__ = lambda self, _, create=Deadlines.__init__: create(self, 600)
xlsx.MAX_ROWS_IN_MEMORY = {in_memory}
def count_blocks(*_):
    gc.collect()
    Path({file!r} + ".new").write_text(str(sys.getallocatedblocks()))
    Path({file!r} + ".new").rename({file!r})
signal.signal(signal.SIGWINCH, count_blocks)
"""


class Size(NamedTuple):
    rows: int  # People, and bookings.
    ledger_lines: int
    in_memory: int


SMALL = Size(900, 2_000, 1_000)
LARGEST = Size(MAX_EXPORTED - 1, MAX_LEDGER_LINES, MAX_ROWS_IN_MEMORY)


@pytest.fixture(autouse=True)
def one_node_serves(monkeypatch):
    stay_with_the_given_node(monkeypatch)


def fill_ledger(lines, state):
    keys = [AccountKey(user_id, "", "day") for user_id in state.accounts.users]
    for number, key in enumerate(keys, 1):
        state.passes.put_account(PassAccount(key, number, granted=1, lots=(Lot(1),)))
    for number in range(1, lines + 1):
        key, booking_id = keys[number % len(keys)], f"{number:036}"
        spent = (key.user_id, booking_id, "hq", day(-1).toordinal(), key.user_id)
        state.passes.add_line(LedgerLine(number, state.now_ms, key, "spent", -1, 1, 0, *spent))


@asynccontextmanager
async def filled_node(folder, size, people_file):
    """Run a cluster that has these people and a ledger. Yield a node and two clients of it."""
    program = (*patched(NODE.format(in_memory=size.in_memory, file=str(folder / "blocks"))), "node")
    async with running_cluster(folder, spaces=OFFICES, program=program) as cluster:
        node = cluster["n1"]
        async with Client(node.url) as admin:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await admin.import_table("people", people_file)
            await cluster.wait_until_equal(200)
            cluster.kill_all()
            chain.age(load_config(folder / "cluster.yml"), partial(fill_ledger, size.ledger_lines))
            leftover = node.data_dir / "workbook-of-a-killed-process"
            leftover.mkdir()
            (leftover / "rows").touch()
            for member in cluster:
                member.start()
            await cluster.wait_until_ready(cluster, 200)
            assert not leftover.exists()
            yield node, admin, Raw(cluster.session, admin.session.access_token)
        assert not list(node.data_dir.glob("workbook-*"))
        cluster.assert_no_traceback()


async def download(admin, node, path):
    headers = {"Authorization": f"Bearer {admin.session.access_token}"}
    async with aiohttp.ClientSession(
        node.url, headers=headers, timeout=aiohttp.ClientTimeout(600)
    ) as session:
        for _ in range(20):  # On a busy machine, a long report may time out.
            async with session.get(path) as response:
                body = await response.read()
            if response.status not in (429, 503):
                break
            await asyncio.sleep(int(response.headers.get("Retry-After", 1)))
    assert response.status == 200, (path, body)


async def blocks_of(node, file):
    file.unlink(missing_ok=True)
    os.kill(node.pid, signal.SIGWINCH)
    while not file.exists():  # noqa: ASYNC110 - another process writes the file
        await asyncio.sleep(0.01)
    return int(file.read_text())


def paths_of_large_reads():
    period = f"space_id=hq&from={day(-30)}&to={day(60)}"
    tables = [
        f"{LEDGER}?",
        "/api/v1/admin/passes?",
        *(f"/api/v1/admin/export?what={what}&" for what in ("people", "bookings", "seats")),
        *(f"/api/v1/admin/reports/{what}?{period}&" for what in ("bookings", "occupancy", "people")),
        f"/api/v1/spaces/hq/day?date={day(2)}&",
    ]
    return [
        *(f"{table}format={kind}" for table in tables for kind in ("csv", "xlsx")),
        f"/api/v1/admin/reports/people?{period}",
        "/api/v1/admin/audit/export",
        "/api/v1/admin/security-log/export",
        "/api/v1/me/export",
        "/api/v1/cluster/backup",
    ]


@pytest.mark.timeout(3_600)
@pytest.mark.parametrize(
    "size", [pytest.param(SMALL, id="small"), pytest.param(LARGEST, id="largest", marks=pytest.mark.nightly)]
)
async def test_memory_levels_off_when_large_work_is_repeated(tmp_path, size):
    past = size.rows // 2
    files = {
        "people": file_of(people(size.rows)),
        "bookings": file_of(bookings(past, size.rows - past, size.rows), "xlsx"),
    }
    balances = "login,unit,amount\n" + "".join(f"user{number},day,1\n" for number in range(SMALL.rows))
    async with filled_node(tmp_path, size, files["people"]) as (node, admin, raw):
        feed = await raw.post(node, "/api/v1/me/calendars", {"space_id": "hq"})
        paths = [*paths_of_large_reads(), feed.body["url"].removeprefix(node.url)]
        import_table = partial(admin.import_table, space_id="hq", history=True)
        works = {f"import of {what}": partial(import_table, what, data) for what, data in files.items()}
        works |= {path: partial(download, admin, node, path) for path in paths}
        works["import of balances"] = partial(admin.passes.import_table, balances)
        grown = {}
        for name, work in works.items():
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)  # A token lasts for 15 minutes.
            blocks, resident = [], []
            for _ in range(WARM_UP + REPEATS):
                await work()
                blocks.append(await blocks_of(node, tmp_path / "blocks"))
                resident.append(megabytes(node.pid, "VmRSS"))
            # The heap is trimmed only every few seconds, so one low reading shows that nothing was kept.
            kept = [min(values[-WARM_UP:]) - max(values[1:WARM_UP]) for values in (blocks, resident)]
            print(f"{kept[0]:+8,} blocks, {kept[1]:+4} MiB to {resident[-1]}: {name}", flush=True)
            # Each repeat may keep its audit record and the outcomes of its keys, but not an object a row.
            if kept[0] > size.rows or kept[1] > KEPT_MEGABYTES:
                grown[name] = kept
        assert not grown


@pytest.mark.nightly
@pytest.mark.timeout(900)
async def test_workbook_of_a_full_ledger_needs_under_100_megabytes(tmp_path):
    async with filled_node(tmp_path, LARGEST, file_of(people(SMALL.rows))) as (node, admin, _):
        numbers, before, during = count(), [], []
        await keep_booking(admin, (next(numbers) for _ in range(100)), before)
        Path(f"/proc/{node.pid}/clear_refs").write_text("5")  # noqa: ASYNC240 - resets VmHWM, see proc(5)
        resident, began, folder_bytes = megabytes(node.pid, "VmRSS"), time.perf_counter(), 0
        booking = asyncio.create_task(keep_booking(admin, numbers, during))
        saving = asyncio.create_task(download(admin, node, f"{LEDGER}?format=xlsx"))
        while not (await asyncio.wait([saving], timeout=0.05))[0]:
            with suppress(FileNotFoundError):
                files = node.data_dir.glob("workbook-*/*")
                folder_bytes = max(folder_bytes, sum(file.stat().st_size for file in files))
        await saving
        assert not booking.done(), booking.exception()
        booking.cancel()
        needed = megabytes(node.pid, "VmHWM") - resident
        print(
            f"\n{time.perf_counter() - began:.1f} s, {needed} MiB of memory, {folder_bytes >> 20} MiB of disk"
        )
        print(f"longest booking: {max(before[1:]) * 1e3:.0f} ms before, {max(during) * 1e3:.0f} ms meanwhile")
        assert needed < 100
