"""The snapshot tables of the audit log, the security log, the event feed and the cached outcomes."""

from itertools import chain
from typing import Any

from msgspec.structs import force_setattr, replace

from deskraft.statemachine.accounts.audit.store import AuditRecord
from deskraft.statemachine.accounts.security_log.model import ChainHead, SecurityRecord
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.booking.bookings.store import intern_fields
from deskraft.statemachine.event_log import FeedRow
from deskraft.statemachine.outcomes import Outcome, Remembered
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import (
    ACTS_ON_OTHERS,
    DERIVED,
    NOT_PERSONAL,
    Erasure,
    PersonalData,
)
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import FrozenTable, listed, paged
from deskraft.statemachine.store.pre_images import PreImages
from deskraft.statemachine.store.tables import Tables, key_name


def _frozen_outcomes(tables: Tables, _: PreImages) -> FrozenTable[Remembered]:
    """Freeze the cached outcomes: first those of node keys, then those of client keys, each in order of expiry."""
    node_keys, client_keys = tables.idempotency.node_keys.view(), tables.idempotency.client_keys.view()
    return FrozenTable(len(node_keys) + len(client_keys), lambda: chain(node_keys.runs(), client_keys.runs()))


@table(
    "outcomes",
    Remembered,
    _frozen_outcomes,
    PersonalData("responses; those to other users stay for up to 24 hours", Erasure.EXPIRES, DERIVED),
)
def _load_outcome(tables: Tables, remembered: Remembered) -> None:
    """Load a cached outcome. If its booking equals the stored booking, share that object, as a state that applied the log does.

    Sharing saves a third of the memory of a restored state.
    """
    name = key_name(remembered.scope, remembered.key)
    require(name not in tables.idempotency.outcomes, "duplicate idempotency key")
    outcome = remembered.outcome
    booking = outcome.result
    if isinstance(booking, Booking) and (stored_booking := tables.bookings.by_id.get(booking.id)) == booking:
        shared = Outcome(outcome.code, outcome.index, outcome.position, stored_booking, outcome.alternatives)
        terms = (remembered.scope, remembered.key, remembered.fingerprint, remembered.lasting)
        remembered = Remembered(*terms, remembered.expires_at_ms, shared)
    tables.idempotency.remember(name, remembered)


@table(
    "audit",
    AuditRecord,
    lambda tables, _: listed(tables.audit),
    PersonalData("who did what to whom, by id", Erasure.KEEPS_ID, ACTS_ON_OTHERS),
)
def _load_audit_record(tables: Tables, record: AuditRecord) -> None:
    require(record.number > tables.audit.count, "audit log out of order")
    tables.audit.add(record)


@table("security_heads", ChainHead, lambda tables, _: listed(tables.security.heads.values()), NOT_PERSONAL)
def _load_chain_head(tables: Tables, head: ChainHead) -> None:
    require(head.chain not in tables.security.heads, "duplicate security log chain")
    tables.security.heads[head.chain] = head


@table(
    "security_log",
    SecurityRecord,
    lambda tables, _: listed(tables.security.records.values()),
    PersonalData("log-ins and changes, with address and device", Erasure.KEEPS_ID, "security_log"),
)
def _load_security_record(tables: Tables, record: SecurityRecord) -> None:
    require(record.number > next(reversed(tables.security.records), 0), "security log out of order")
    tables.security.add(record)


@table(
    "feed",
    FeedRow,  # type: ignore[arg-type]  # A tuple alias is not a class.
    lambda tables, _: paged(tables.feed.view()),
    PersonalData("recent events; that of the erasure names the id", Erasure.KEEPS_ID, DERIVED),
)
def _load_event(tables: Tables, row: FeedRow) -> None:
    """Load a feed event. If its booking equals the stored booking, share that object to save memory."""
    index, position, event = row
    booking = getattr(event, "booking", None)
    if (
        event is not None
        and booking is not None
        and (stored_booking := tables.bookings.by_id.get(booking.id)) == booking
    ):
        event = replace(event, booking=stored_booking)
    elif booking is not None:  # The booking was changed or archived after the event.
        intern_fields(booking)
    if event is not None and booking is not None:
        _share_values(event)
    require(tables.feed.load((index, position, event)), "event feed out of order")


def _share_values(event: Any) -> None:
    """Make a booking event share its timestamp and actor objects with the booking, as it did when applied, to save memory."""
    booking = event.booking
    at_ms = booking.cancelled_at_ms or booking.created_at_ms
    if event.at_ms == at_ms:
        force_setattr(event, "at_ms", at_ms)
    if getattr(event, "by_user_id", None) == booking.user_id:
        force_setattr(event, "by_user_id", booking.user_id)
