"""Shared helpers for the tests of inventory."""

from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.spaces.inventory.model import ChangeSeats, DeleteSpace
from deskraft.statemachine.spaces.spaces.model import SeatDetails
from deskraft.statemachine.state import restore
from tests.statemachine.support.spaces import NOTHING, Premises


class Inventory(Premises):
    def upgrade(self):
        for version in (2, 3):
            assert self.do(RaiseVersion(version)).ok
        return self

    def seats(self, added=(), deleted=(), space_id="hq"):
        new = tuple(SeatDetails(space_id, each, each) for each in added)
        revision = self.state.spaces.by_id[space_id].revision
        return self.admin(ChangeSeats(space_id, revision, new, (), tuple(deleted), NOTHING)).code

    def delete(self, space_id):
        return self.admin(DeleteSpace(space_id, self.state.spaces.by_id[space_id].revision)).code

    def restart(self):
        before = self.state.checksum()
        self.state = restore(self.state.freeze().chunks())
        assert before == self.state.checksum()
