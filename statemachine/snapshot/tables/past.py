"""The snapshot tables of the earlier settings that reports need."""

from deskraft.statemachine.accounts.users.model import ERASED
from deskraft.statemachine.booking.past.model import (
    PastOpening,
    PastPricing,
    PastSeat,
    PastTerms,
    PastZone,
    WithdrawnDesk,
)
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import (
    ACTS_ON_OTHERS,
    NOT_PERSONAL,
    Erasure,
    NotExported,
    PersonalData,
)
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed, one_by_one, pairs
from deskraft.statemachine.store.tables import Tables

_FOR_INVOICES = NotExported("the organisation's record for its invoices")


@table(
    "past_terms",
    PastTerms,
    lambda tables, _: listed(tables.past.terms.rows.values()),
    PersonalData("earlier flat rates, and the groups that gave them", Erasure.ANONYMISED, _FOR_INVOICES),
)
def _load_terms(tables: Tables, row: PastTerms) -> None:
    require(row.number >= tables.past.terms.next_number, "earlier terms out of order")
    require(row.user_id in tables.accounts.users or row.user_id == ERASED, "terms of an unknown user")
    tables.past.terms.add(row)


@table(
    "terms_since",
    tuple[str, int],
    lambda tables, _: pairs(tables.past.terms_since),
    PersonalData("when a flat rate last changed", Erasure.DELETED, _FOR_INVOICES),
)
def _load_terms_since(tables: Tables, row: tuple[str, int]) -> None:
    user_id, cell = row
    require(user_id in tables.accounts.users, "terms of an unknown user")
    tables.past.terms_since[user_id] = cell


@table("past_terms_swept", int, lambda tables, _: listed(filter(None, [tables.past.swept])), NOT_PERSONAL)
def _load_swept(tables: Tables, number: int) -> None:
    require(number > 0, "position of the sweep of earlier terms out of range")
    tables.past.swept = number


@table(
    "past_pricings",
    PastPricing,
    lambda tables, _: one_by_one(tables.past.pricings.rows.values()),
    NOT_PERSONAL,
)
def _load_pricing(tables: Tables, row: PastPricing) -> None:
    require(row.number >= tables.past.pricings.next_number, "earlier pricing out of order")
    require(row.space_id in tables.spaces.by_id, "earlier pricing of an unknown space")
    tables.past.add_pricing(row)


@table(
    "past_openings",
    PastOpening,
    lambda tables, _: one_by_one(tables.past.openings.rows.values()),
    NOT_PERSONAL,
)
def _load_opening(tables: Tables, row: PastOpening) -> None:
    require(row.number >= tables.past.openings.next_number, "earlier opening times out of order")
    tables.past.openings.add(row)


@table("past_seats", PastSeat, lambda tables, _: listed(tables.past.seats.rows.values()), NOT_PERSONAL)
def _load_seat(tables: Tables, row: PastSeat) -> None:
    require(row.number >= tables.past.seats.next_number, "earlier seats out of order")
    tables.past.add_seat(row)


@table("spaces_created", tuple[str, int], lambda tables, _: pairs(tables.past.created), NOT_PERSONAL)
def _load_creation(tables: Tables, row: tuple[str, int]) -> None:
    space_id, cell = row
    require(space_id in tables.spaces.by_id, "creation of an unknown space")
    tables.past.created[space_id] = cell


@table("past_zones", PastZone, lambda tables, _: listed(tables.past.zones.rows.values()), NOT_PERSONAL)
def _load_zone(tables: Tables, row: PastZone) -> None:
    require(row.number >= tables.past.zones.next_number, "earlier time zones out of order")
    tables.past.zones.add(row)


@table(
    "replaced_openings",
    PastOpening,
    lambda tables, _: one_by_one(tables.past.replaced_openings.rows.values()),
    NOT_PERSONAL,
)
def _load_replaced_opening(tables: Tables, row: PastOpening) -> None:
    require(row.number >= tables.past.replaced_openings.next_number, "replaced opening times out of order")
    tables.past.replaced_openings.add(row)


@table(
    "withdrawn_desks",
    WithdrawnDesk,
    lambda tables, _: listed(tables.past.withdrawn_desks.rows.values()),
    PersonalData("fixed desks that were ended before they began", Erasure.DELETED, ACTS_ON_OTHERS),
)
def _load_withdrawn_desk(tables: Tables, row: WithdrawnDesk) -> None:
    require(row.number >= tables.past.withdrawn_desks.next_number, "withdrawn fixed desks out of order")
    require(row.user_id in tables.accounts.users, "withdrawn fixed desk of an unknown user")
    tables.past.withdrawn_desks.add(row)
