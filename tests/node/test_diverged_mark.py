"""A node whose state differed from a majority's does not start on that data again."""

import errno
import re
from pathlib import Path

import pytest

from deskraft.api.server.preflight import check_start
from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.errors import DivergedDataError, FailStopError
from deskraft.node.raft import consistency_check
from deskraft.node.storage import diverged_mark
from tests.node.support.stepped_clusters import corrupt_row
from tests.node.support.trio import Trio, wait_until

pytestmark = pytest.mark.system


@pytest.fixture
async def running(trio: Trio, monkeypatch: pytest.MonkeyPatch) -> Trio:
    monkeypatch.setattr(consistency_check, "CHECK_AT_REST_SECONDS", 0.5)
    await trio.start()
    await trio.bootstrapped()
    await trio.final_digest()
    return trio


def marks(trio: Trio) -> list[Path]:
    return list(trio.folder.glob(f"*/{diverged_mark.NAME}"))


async def diverge(trio: Trio, node_id: str) -> str:
    """Corrupt a row, and return the message with which the member stops."""
    member = trio.members[node_id]
    corrupt_row(member._driver.core)
    await wait_until(member.failed.done, "the member stops")
    await trio.stop(node_id)
    return member.failed.result()


async def test_diverged_node_starts_only_after_its_mark_is_deleted(running: Trio) -> None:
    (entry,) = re.findall(r"entry \d+", await diverge(running, "n2"))
    mark = running.folder / "n2" / diverged_mark.NAME
    assert marks(running) == [mark]
    details = mark.read_text().strip()
    assert re.fullmatch(rf"release {re.escape(PROGRAM.name)}, {entry}, [\d-]{{10}} [\d:]{{8}} UTC", details)
    with pytest.raises(DivergedDataError) as refusal:
        await running.start("n2")
    for part in (details, "deskraft cluster replace n2", "remove the node's volume", f"Do not delete {mark}"):
        assert part in str(refusal.value)
    assert check_start(running.config, "n2", mark.parent) == str(refusal.value)
    mark.unlink()
    await running.start("n2")
    await running.equal()


@pytest.mark.parametrize("content", [b"", b"\xff\n\xfe"])
async def test_damaged_mark_still_prevents_the_start(trio: Trio, content: bytes) -> None:
    (trio.folder / "n1").mkdir()
    (trio.folder / "n1" / diverged_mark.NAME).write_bytes(content)
    with pytest.raises(DivergedDataError, match=r"^[^\n]*$"):
        await trio.start("n1")


async def test_node_that_cannot_write_the_mark_stops_and_logs_that(
    running: Trio, monkeypatch, caplog
) -> None:
    def fail(*_: object) -> None:
        raise OSError(errno.EROFS, "Read-only file system")

    monkeypatch.setattr(diverged_mark, "add", fail)
    assert "differs from a majority's" in await diverge(running, "n2")
    assert "diverged.mark (Read-only file system): keep this node from starting" in caplog.text


async def test_tie_and_other_stops_leave_no_mark(running: Trio) -> None:
    cores = [member._driver.core for member in running.members.values()]
    for core in cores:
        corrupt_row(core, f"changed on {core.node_id}")
    await wait_until(lambda: all(core.disagreement for core in cores), "the alarm")
    running.members["n1"].fail(FailStopError("two leaders in term 3"))
    running.members["n2"].fail(OSError(errno.EIO, "Input/output error"))
    await running.stop()
    assert marks(running) == []
