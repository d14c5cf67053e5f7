"""Storage for the held rows of a staff list. Contains no business rules."""

from collections.abc import Iterable

from msgspec.structs import replace

from deskraft.statemachine.imports.model import HeldRow
from deskraft.statemachine.store.scan_meter import ScanMeter


class HeldRowStore:
    """The rows that wait for an administrator."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.by_key: dict[str, HeldRow] = {}
        # The remaining attributes are derived.
        self.by_address: dict[str, HeldRow] = {}  # Keyed by lower-case address.
        self.doubted_ids: set[str] = set()
        self.meant_ids: set[str] = set()  # The accounts that a row may mean.
        self._named_ids: set[str] = set()

    def put(self, row: HeldRow) -> None:
        """Add a row."""
        self._meter.charge(1 + len(row.user_ids) + len(row.doubted_ids))
        self.by_key[row.key] = row
        if row.address:
            self.by_address[row.address.lower()] = row
        self.doubted_ids.update(row.doubted_ids)
        self.meant_ids.update(row.user_ids)
        self._named_ids.update(row.user_ids, row.doubted_ids)

    def replace_all(self, rows: Iterable[HeldRow]) -> None:
        """Store these rows in place of the present ones."""
        self.by_key = {}
        self.by_address = {}
        self.doubted_ids = set()
        self.meant_ids = set()
        self._named_ids = set()
        for row in rows:
            self.put(row)

    def purge_user(self, user_id: str) -> None:
        """Remove an erased user from the rows that name the user, together with the rows' addresses."""
        if user_id in self._named_ids:
            self.replace_all([_without(row, user_id) for row in self.by_key.values()])


def _without(row: HeldRow, user_id: str) -> HeldRow:
    if user_id not in (*row.user_ids, *row.doubted_ids):
        return row
    return replace(
        row,
        address="",
        user_ids=tuple(other_id for other_id in row.user_ids if other_id != user_id),
        doubted_ids=tuple(other_id for other_id in row.doubted_ids if other_id != user_id),
        passed_on_ids=tuple(other_id for other_id in row.passed_on_ids if other_id != user_id),
    )
