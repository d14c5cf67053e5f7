"""Faults that damage a stopped member's files: unfinished writes, and data that was already synced.

A **torn** write lies after all synced data; the member erases it and continues. **Damage** to synced data must make the member
log one error line and refuse to start, because continuing could lose acknowledged writes or serve corrupt data. The operator
then replaces the member's disk under load (docs/operating/runbook.md, "Damaged files"). These faults never start while another
is active, because no guarantee covers the loss of two disks out of three.

Rolling files back to an earlier version is not tested, because a member cannot detect that on its own.
"""

import asyncio
import os
import random
import re
from pathlib import Path

from deskraft.node.storage.wal import SECTOR_BYTES, encode_frame, frame_size_bytes, scan_segment
from scripts.tools.chaos.faults.fail_stops import check_end
from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis, ensure_running
from scripts.tools.chaos.faults.operators import fetch_anew, request_snapshot
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.cluster.cluster import NodeProcess

JOURNAL = re.compile(r"journal-\d+\.seg: (the frame at byte \d+ is damaged|\d+ bytes of \d+ are left of it)")
SNAPSHOT = re.compile(r"snapshot-\d+\.dsk is damaged")
ERASED = "of an unfinished write at the journal's end"
TORN_PAYLOAD_BYTES = (0, 700, 5000, 70_000)


def frames(data: bytes) -> list[int]:
    """Return the start offset of each frame in a journal segment, followed by the end offset of the last frame."""
    begins = [0]
    for payload in scan_segment("", data, None, is_last=True).payloads:
        begins.append(begins[-1] + frame_size_bytes(len(payload)))
    return begins


def _overwrite(path: Path, offset: int, data: bytes) -> None:
    with path.open("r+b") as file:
        file.seek(offset)
        file.write(data)
        file.flush()
        os.fsync(file.fileno())


def flip(path: Path, offset: int, rng: random.Random) -> None:
    """Flip one random bit of the byte at `offset`."""
    with path.open("rb") as file:
        file.seek(offset)
        old = file.read(1)[0]
    _overwrite(path, offset, bytes([old ^ (1 << rng.randrange(8))]))


def last_segment(folder: Path) -> Path:
    """Return the path of the active journal segment."""
    return max(folder.glob("journal-*.seg"))


def tear(folder: Path, rng: random.Random) -> bool:
    """Append a torn frame, with random sectors left unwritten, to the journal. Return False if the active segment is empty or too full."""
    path = last_segment(folder)
    data = path.read_bytes()
    scanned = scan_segment(path.name, data, None, is_last=True)
    frame = encode_frame(scanned.next_sequence, rng.randbytes(rng.choice(TORN_PAYLOAD_BYTES) + 600))
    if scanned.end_bytes + len(frame) > len(data) or not scanned.payloads:
        return False
    torn = bytearray(frame)
    sectors = range(0, len(frame), SECTOR_BYTES)
    # Devices may write sectors in any order.
    for begin in rng.sample(sectors, rng.randint(1, len(sectors) - 1)):
        torn[begin : begin + SECTOR_BYTES] = bytes(SECTOR_BYTES)
    _overwrite(path, scanned.end_bytes, bytes(torn))
    return True


def damage_journal(folder: Path, rng: random.Random) -> str:
    """Flip a bit in a journal frame, or truncate the segment within its last frame. Return a description of the damage."""
    path = last_segment(folder)
    begins = frames(path.read_bytes())
    way = rng.choice(("a bit of the last frame", "a bit of an older frame", "cut"))
    if way == "cut":
        offset = rng.randrange(begins[-2], begins[-1] + 1)  # The cut may fall exactly on a frame boundary.
        os.truncate(path, offset)
        return f"{path.name} cut at byte {offset}"
    which = len(begins) - 2 if way == "a bit of the last frame" else rng.randrange(max(1, len(begins) - 2))
    offset = rng.randrange(begins[which], begins[which + 1])
    flip(path, offset, rng)
    return f"{way} of {path.name}, byte {offset}"


def damage_snapshot(folder: Path, rng: random.Random) -> str:
    """Flip a bit in the newest snapshot or truncate it, and return a description of the damage."""
    path = max(folder.glob("snapshot-*.dsk"))
    offset = rng.randrange(path.stat().st_size)
    if rng.random() < 0.5:
        os.truncate(path, offset)
        return f"{path.name} cut at byte {offset}"
    flip(path, offset, rng)
    return f"a bit of {path.name}, byte {offset}"


async def torn_tail(nemesis: Nemesis, seconds: float) -> None:
    """Simulate a crash during a journal write. The member must erase the torn frame, log that, and serve again."""
    node = nemesis.victim()
    with nemesis.injecting("torn-tail", node.id) as injected:
        node.kill()
        torn = tear(node.data_dir, nemesis.rng)
        if not torn:
            injected.kind = "kill"  # The report must not count a torn write that did not happen.
        await asyncio.sleep(min(seconds, 1.0))
        await ensure_running(nemesis, [node])
        if torn and not any(ERASED in line for line in node.last_run()):
            nemesis.verdict.behaviour.append(
                f"torn-tail: {node.id} does not say that it erased a torn write: {node.tail(8)}"
            )


async def damaged_journal(nemesis: Nemesis, _seconds: float) -> None:
    """Damage a synced journal frame. The member must refuse to start, and its disk is then replaced."""
    node = nemesis.victim()
    with nemesis.injecting("damaged-journal", node.id):
        node.kill()
        done = damage_journal(node.data_dir, nemesis.rng)
        await _refused_and_fetched(nemesis, node, f"damaged-journal ({done})", JOURNAL)


async def damaged_snapshot(nemesis: Nemesis, _seconds: float) -> None:
    """Damage the newest snapshot. The member must refuse to start, and its disk is then replaced."""
    node = nemesis.victim()
    with nemesis.injecting("damaged-snapshot", node.id):
        await request_snapshot(nemesis, node)
        node.kill()
        if not list(node.data_dir.glob("snapshot-*.dsk")):
            await ensure_running(nemesis, [node])
            raise FaultSetupError(f"{node.id} wrote no snapshot")
        done = damage_snapshot(node.data_dir, nemesis.rng)
        await _refused_and_fetched(nemesis, node, f"damaged-snapshot ({done})", SNAPSHOT)


async def _refused_and_fetched(
    nemesis: Nemesis, node: NodeProcess, kind: str, expected: re.Pattern[str]
) -> None:
    node.start()
    try:
        await node.wait_for_exit(READY_SECONDS)
    except TimeoutError:
        nemesis.verdict.safety.append(f"{kind}: {node.id} runs over damaged files: {node.tail(8)}")
        node.kill()
    else:
        check_end(nemesis, node, kind, expected)
    await fetch_anew(nemesis, node)
