"""The snapshot tables of the archive's metadata."""

from collections.abc import Callable

from deskraft.statemachine.archive.store import ArchivedCount, ArchivedUsage, ArchiveMark, Positions
from deskraft.statemachine.cluster.lost_segments.model import LostRows
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import DERIVED, NOT_PERSONAL, Erasure, PersonalData
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import joined, listed, pairs
from deskraft.statemachine.store.tables import Tables


@table(
    "archive", ArchiveMark, lambda tables, _: listed({tables.archive.mark} - {ArchiveMark()}), NOT_PERSONAL
)
def _load_archive_mark(tables: Tables, mark: ArchiveMark) -> None:
    require(0 <= mark.swept <= len(tables.bookings.by_id), "archive sweep position out of range")
    tables.archive.mark = mark


_TOTALS = PersonalData("totals of archived bookings", Erasure.DELETED, DERIVED)


@table("archive_segments", bytes, lambda tables, _: listed(tables.archive.starts), NOT_PERSONAL)
def _load_start(tables: Tables, start: bytes) -> None:
    tables.archive.starts += (start,)


@table(
    "archive_erased",
    str,
    lambda tables, _: listed(tables.archive.erased),
    PersonalData("erased users who had archived bookings, by id", Erasure.KEEPS_ID, DERIVED),
)
def _load_erased(tables: Tables, user_id: str) -> None:
    require(user_id in tables.accounts.users, "archived rows for an unknown user")
    tables.archive.erased.append(user_id)


@table("archive_usage", ArchivedUsage, lambda tables, _: joined(tables.archive.frozen_usage()), _TOTALS)
def _load_usage(tables: Tables, usage: ArchivedUsage) -> None:
    require(0 < len(usage.starts) == len(usage.cells), "usage record with an invalid time")
    tables.archive.put_usage(usage)


@table("archive_lost", LostRows, lambda tables, _: listed(tables.archive.lost.values()), NOT_PERSONAL)
def _load_lost(tables: Tables, lost: LostRows) -> None:
    require(0 <= lost.segment < len(tables.archive.starts), "lost rows for an unknown segment")
    tables.archive.put_lost(lost)


def _declare_counts(name: str, of: Callable[[Tables], Positions]) -> None:
    @table(name, ArchivedCount, lambda tables, _: listed(of(tables).counts.values()), _TOTALS)
    def load(tables: Tables, count: ArchivedCount) -> None:
        require(count.user_id in tables.accounts.users, "archived rows for an unknown user")
        of(tables).counts[count.user_id] = count


def _declare_numbers(name: str, of: Callable[[Tables], dict[str, int]]) -> None:
    @table(name, tuple[str, int], lambda tables, _: pairs(of(tables)), NOT_PERSONAL)
    def load(tables: Tables, row: tuple[str, int]) -> None:
        of(tables).update([row])


_declare_counts("archived_bookings", lambda tables: tables.booking_positions)
_declare_counts("archived_series", lambda tables: tables.series_positions)
_declare_numbers("archive_cutoffs", lambda tables: tables.archive.cutoffs)
_declare_numbers("booking_positions", lambda tables: tables.booking_positions.pinned)
_declare_numbers("series_positions", lambda tables: tables.series_positions.pinned)
