"""Shared helpers for the tests of assignments."""

from msgspec.structs import replace

from deskraft.statemachine.booking.assignments.model import EVERY_WEEKDAY, NO_END, AssignSeat, NewAssignment
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from scripts.tools.model.builders import TODAY
from tests.statemachine.support.inventory import Inventory
from tests.statemachine.support.spaces import NOTHING

UTC = ((0, 0),)
DATE = TODAY + EPOCH_DAY
DESK = NewAssignment("f1", "hq", "A1", "ann", DATE, NO_END, EVERY_WEEKDAY)


class Office(Inventory):
    def assign(self, **changes):
        revision = self.state.spaces.by_id["hq"].revision
        return self.admin(AssignSeat(replace(DESK, **changes), revision, UTC, NOTHING)).code

    def holds(self, cell):
        return bool(self.state.assignments.held_cells("hq", "A1", cell, cell + 1))
