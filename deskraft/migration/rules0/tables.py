from __future__ import annotations

from weakref import ref

from deskraft.migration.rules0 import throttle
from deskraft.migration.rules0.audit import AuditRecord
from deskraft.migration.rules0.entry import Entry
from deskraft.migration.rules0.feed import Feed
from deskraft.migration.rules0.frozen import FrozenTables
from deskraft.migration.rules0.names import day_name, keep_class, key_name
from deskraft.migration.rules0.pages import Pages
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules, seat_name
from deskraft.migration.rules0.records import Space
from deskraft.migration.rules0.table_base import DIGEST_BYTES
from deskraft.migration.rules0.table_bookings import BookingTables
from deskraft.migration.rules0.table_outbox import OutboxTables
from deskraft.migration.rules0.table_outcomes import OutcomeTables
from deskraft.migration.rules0.table_people import PeopleTables

__all__ = ["DIGEST_BYTES", "Entry", "Tables", "day_name", "keep_class", "key_name"]


class Tables(PeopleTables, BookingTables, OutcomeTables, OutboxTables):
    def __init__(self) -> None:
        super().__init__()
        self.spaces: dict[str, Space] = {}
        self.space_rules: dict[str, SpaceRules] = {}
        self.seat_details: dict[str, SeatDetails] = {}
        self.audit: Pages[AuditRecord] = Pages()
        self.feed = Feed()
        self.audit_count = 0

    def frozen_tables(self) -> FrozenTables:
        view = FrozenTables(self)
        self._views.append(ref(view, self._views.remove))
        return view

    def put_space(self, space: Space) -> None:
        self.spaces[space.id] = space
        self.occupancy.put_space(space)

    def put_space_rules(self, rules: SpaceRules) -> None:
        self.space_rules[rules.space_id] = rules

    def put_seat_details(self, details: SeatDetails) -> None:
        self.seat_details[seat_name(details.space_id, details.seat_id)] = details
        self.occupancy.put_outages(details.space_id, details.seat_id, details.outages)

    def details_of(self, space_id: str, seat_id: str) -> SeatDetails | None:
        return self.seat_details.get(seat_name(space_id, seat_id))

    def forget_told(self, user_id: str) -> None:
        self.feed.forget(user_id)
        self.forget_undelivered(user_id)

    def add_audit(self, record: AuditRecord) -> None:
        self.audit.append(record)
        self.audit_count = record.number

    def expire(self) -> None:
        self.expire_outcomes()
        self.expire_sessions()
        throttle.expire(self)
