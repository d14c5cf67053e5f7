"""Writes the generated past bookings directly into archive files and indexes them, using the production code."""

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
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.limits import ARCHIVE_SEGMENT_ROWS
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.state import State
from scripts.tools.benchmarks.history.chain import PER_DAY, bookings, today

USAGE_DAYS = 36  # Average number of archived days for which the state keeps quota usage.

_facts_of = attrgetter(*(name for name in Facts.__struct_fields__ if name in Booking.__struct_fields__))


class Past(Struct):
    """The metadata that a state needs in order to use the generated archive files."""

    rows: int
    end_day: int
    hashes: list[bytes]
    counts: dict[str, int]  # Number of archived bookings per user id.

    def view(self) -> ArchiveView:
        """Return an archive view that covers all rows."""
        return ArchiveView(self.rows, tuple(self.hashes), self.rows, (), Redaction(0, frozenset(), {}))


def written(folder: Path, number: int) -> Past:
    """Generate an archive of `number` bookings in `folder`."""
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
    return past


def index(folder: Path, past: Past) -> None:
    """Bring the archive index in `folder` up to date."""
    with closing(RealDisk(folder)) as disk, closing(Indexer(disk, folder)) as indexer:
        while not indexer.covers(past.view()):
            indexer.step(past.view(), False)


def give_files(folder: Path, directory: Path) -> None:
    """Put the archive files into a member's data directory. Segments are immutable, so hard links suffice."""
    for path in folder.glob("*.arc"):
        (directory / path.name).hardlink_to(path)
    shutil.copy(folder / INDEX_NAME, directory)


def adopt(state: State, past: Past) -> None:
    """Update `state` as if it had archived the rows of `past` itself."""
    archive, until_cell = state.archive, past.end_day * CELLS_PER_DAY
    archive.mark = ArchiveMark(past.rows, past.rows, until_cell, past.hashes[-1])
    archive.starts = tuple(past.hashes[:-1])
    for user_id, number in past.counts.items():
        state.booking_positions.counts[user_id] = ArchivedCount(user_id, number, until_cell)


def add_usage(state: State, past: Past) -> None:
    """Add the quota usage that the last weeks of archived bookings would have left in `state`."""
    for each in bookings(min(past.rows, USAGE_DAYS * PER_DAY), past.end_day):
        if each.status == "confirmed":
            state.archive.add_usage(each)
