"""The past of the chain, written straight into archive files and indexed, by the shipped code."""

from __future__ import annotations

import random
import shutil
from contextlib import closing
from itertools import islice
from operator import attrgetter
from pathlib import Path

from msgspec import Struct, msgpack

from deskraft.node.archive import segments
from deskraft.node.archive.indexer import INDEX_NAME, Indexer
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.archive.rows import ArchiveView, Facts, Personal, Redaction, Row, chained
from deskraft.statemachine.archive.store import ArchivedCount, ArchiveMark
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from scripts.tools.benchmarks.history.chain import PER_DAY, bookings, today

USAGE_DAYS = 36  # of the archive, on average, for which the state keeps what quotas count

_facts_of = attrgetter(*Facts.__struct_fields__)


class Past(Struct):
    """What a state has to know of the files."""

    rows: int
    end_day: int
    hashes: list[bytes]
    counts: dict[str, int]  # by user

    def view(self) -> ArchiveView:
        """Of all rows."""
        return ArchiveView(self.rows, tuple(self.hashes), self.rows, (), Redaction(0, frozenset(), {}))


def written(folder: Path, number: int) -> Past:
    """The archive in that folder, which is made unless it is there."""
    path = folder / "past.msgpack"
    if path.exists():
        return msgpack.decode(path.read_bytes(), type=Past)
    past = Past(0, today() - 8, [random.randbytes(32)], {})
    source, encode = bookings(number, past.end_day), msgpack.Encoder().encode
    with closing(RealDisk(folder)) as disk:
        for segment in range(-(number // -ARCHIVE_SEGMENT_ROWS)):
            rows = []
            for each in islice(source, ARCHIVE_SEGMENT_ROWS):
                owner, facts = each.user_id, Facts(*_facts_of(each))
                position = past.counts.get(owner, 0)
                past.counts[owner] = position + 1
                past.rows += 1
                personal = Personal(random.randbytes(16), position, f"{past.rows}.0")
                rows.append(Row(encode(facts), owner, encode(personal)))
            past.hashes.append(chained(past.hashes[-1], rows))
            segments.write(disk, segment, segments.pack(past.view(), segment, rows))
    path.write_bytes(msgpack.encode(past))
    return past


def index(folder: Path, past: Past) -> None:
    """Bring the index in that folder up to date."""
    with closing(RealDisk(folder)) as disk, closing(Indexer(disk, folder)) as indexer:
        while not indexer.covers(past.view()):
            indexer.step(past.view(), False)


def give_files(folder: Path, directory: Path) -> None:
    """To a member. Segments are never changed in place, so links do."""
    for path in folder.glob("*.arc"):
        (directory / path.name).hardlink_to(path)
    shutil.copy(folder / INDEX_NAME, directory)


def adopt(state: State, past: Past) -> None:
    """Enter what settling these rows would have left in the state."""
    archive, until_cell = state.archive, past.end_day * CELLS_PER_DAY
    archive.mark = ArchiveMark(past.rows, past.rows, until_cell, past.hashes[-1])
    archive.starts = tuple(past.hashes[:-1])
    for user_id, number in past.counts.items():
        state.booking_positions.counts[user_id] = ArchivedCount(user_id, number, until_cell)


def add_usage(state: State, past: Past) -> None:
    """As much as the last weeks would have left for quotas."""
    for each in bookings(min(past.rows, USAGE_DAYS * PER_DAY), past.end_day):
        if each.status == "confirmed":
            state.archive.add_usage(each)
