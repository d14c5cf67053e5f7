"""A workbook leaves nothing behind, in memory or on the disk, however it ends."""

import asyncio
import errno
import gc
import io
import stat
from itertools import count

import openpyxl
import pytest
from xlsxwriter.packager import Packager

from deskraft.api.core import spreadsheet, xlsx
from tests.api.support.paths import EXPORT, PASSES

TEXTS = ["=1+1", "<r>a</r>", "a & <b>", " spaces ", "Анна\nИванова", "https://example.org", "007"]
TABLE = [("text", "number", "empty"), *((text, line / 2, None) for line, text in enumerate(TEXTS * 70))]


def cells_of(data):
    sheet = openpyxl.load_workbook(io.BytesIO(data)).active
    cells = [(cell.value, cell.data_type, cell.number_format) for row in sheet.rows for cell in row]
    return cells, sheet.freeze_panes, sheet.column_dimensions["A"].width


async def cleaned_up():
    await asyncio.wrap_future(xlsx._DISK_THREAD.submit(lambda: None))


@pytest.fixture
def full_disk(monkeypatch):
    def fail(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr(Packager, "_write_styles_file", fail)


async def test_long_workbook_has_the_cells_of_a_short_one_and_the_same_bytes_each_time(tmp_path):
    first, second = [await xlsx.long_workbook_of(iter(TABLE), tmp_path, 0) for _ in range(2)]
    assert cells_of(first) == cells_of(xlsx.workbook_of(TABLE))
    assert first == second
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
async def test_workbook_is_freed_without_the_garbage_collector(tmp_path):
    xlsx.workbook_of(TABLE)  # The imports leave garbage.
    gc.collect()
    gc.set_debug(gc.DEBUG_SAVEALL)
    try:
        xlsx.workbook_of(TABLE)
        await xlsx.long_workbook_of(iter(TABLE), tmp_path, 0)
        await cleaned_up()
        gc.collect()
        assert not [item for item in gc.garbage if type(item).__module__.startswith("xlsxwriter")]
    finally:
        gc.set_debug(0)
        gc.garbage.clear()


async def test_folder_is_private_and_is_removed_when_the_request_is_cancelled(tmp_path):
    modes = []

    def rows():
        for line in count():
            if line == 1_000:
                modes.extend(stat.S_IMODE(folder.stat().st_mode) for folder in tmp_path.iterdir())
                writing.cancel()
            yield (line,)

    writing = asyncio.create_task(xlsx.long_workbook_of(rows(), tmp_path, 0))
    await asyncio.wait([writing])
    await cleaned_up()
    assert modes == [0o700]
    assert not list(tmp_path.iterdir())


async def test_long_workbook_leaves_the_disks_reserve_alone(tmp_path):
    with pytest.raises(OSError, match="reserve"):
        await xlsx.long_workbook_of(iter(TABLE), tmp_path, 1 << 60)
    await cleaned_up()
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("cause", ["full_disk", "slow node"])
async def test_long_workbook_that_fails_offers_csv(node, cause, request, monkeypatch):
    admin = await node.admin()
    me = await (await node.get("/api/v1/me", admin)).json()
    assert (await node.post(PASSES, {"user_id": me["id"], "unit": "day", "amount": 1}, admin)).status == 201
    monkeypatch.setattr(xlsx, "MAX_ROWS_IN_MEMORY", 0)
    assert (await node.get(f"{PASSES}/ledger?format=xlsx", admin)).status == 200
    if cause == "full_disk":
        request.getfixturevalue(cause)
    else:
        monkeypatch.setattr(spreadsheet, "MAX_EXPORT_SECONDS", 0)
    problem = await (await node.get(f"{PASSES}/ledger?format=xlsx", admin)).json()
    assert problem["type"].endswith("workbook-failed")
    assert "CSV" in problem["detail"]
    assert (await node.get(f"{PASSES}/ledger?format=csv", admin)).status == 200


async def test_longest_export_needs_no_disk(node, monkeypatch):
    monkeypatch.setattr(xlsx, "MAX_ROWS_IN_MEMORY", 1)
    monkeypatch.delattr(xlsx, "long_workbook_of")
    assert (await node.get(f"{EXPORT}?what=people&format=xlsx", await node.admin())).status == 200
