"""Shared helpers for the tests of spaces."""

from __future__ import annotations

from typing import Any

import msgspec

from deskraft.statemachine.booking.bookings.model import (
    BookingAffected,
)
from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.spaces.spaces.model import (
    Affected,
    ChangeConsent,
    NewSpace,
    PutSeat,
    ReviseSpace,
    Seat,
    SeatDetails,
    SpaceRules,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from scripts.tools.model.builders import World

NOTHING = ChangeConsent("", "keep", "")
ATTIC = NewSpace("attic", "Attic", "Europe/Berlin", 0, 1440, 30, (Seat("T1", "T1"),))


class Premises(World):
    """A `World` with helpers for the administrator's commands on spaces and seats."""

    def admin(self, command: Command, *, user: str = "root") -> Outcome:
        return self.do(command, scope=user, session=f"s-{user}")

    def revise(self, *, user: str = "root", **change: Any) -> Outcome:
        return self.admin(self.revision(**change), user=user)

    def revision(self, space_id: str = "hq", **change: Any) -> ReviseSpace:
        space = self.state.spaces.by_id[space_id]
        rules = rules_of(self.state, space_id)
        names = set(SpaceRules.__struct_fields__)
        rules = msgspec.structs.replace(rules, **{n: v for n, v in change.items() if n in names})
        command = ReviseSpace(
            space_id, space.revision, space.name, space.timezone, space.slot_minutes, rules, (), MAX_CELL, NOTHING
        )  # fmt: skip
        return msgspec.structs.replace(command, **{n: v for n, v in change.items() if n not in names})

    def seat(
        self, seat_id: str = "A1", consent: ChangeConsent = NOTHING, *, new: bool = False, **change: object
    ) -> Outcome:
        known = self.state.spaces.details_of("hq", seat_id) or SeatDetails("hq", seat_id, seat_id)
        details = msgspec.structs.replace(known, **change)
        return self.admin(PutSeat(self.state.spaces.by_id["hq"].revision, new, details, consent))

    def affected_ids(self, kind: type[BookingAffected]) -> list[str]:
        """Return the ids of the bookings for which the last entry emitted an event of type `kind`."""
        return [event.booking.id for _, event in self.applied.events if isinstance(event, kind)]


def affected(outcome: Outcome) -> Affected:
    assert outcome.code == "affected-changed", outcome
    assert isinstance(outcome.result, Affected)
    return outcome.result
