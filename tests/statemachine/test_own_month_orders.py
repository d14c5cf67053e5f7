"""Random orders of commands on own-month plans, with what the API's model leaves out: groups, approval, nights and overlapping months."""

import random
from collections import Counter
from datetime import date

import pytest

from deskraft.statemachine.accounts.groups.model import ChangeGroup, PutGroup, RemoveGroup
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.approval.model import AnswerRequest
from deskraft.statemachine.booking.bookings.model import LIVE, CancelBooking
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.passes import charging
from deskraft.statemachine.booking.passes.debts import debts_of
from deskraft.statemachine.booking.passes.model import (
    AccountKey,
    Adjustment,
    AdjustPasses,
    Lot,
    StartPlan,
    StopPlan,
)
from deskraft.statemachine.booking.passes.units import UNITS
from deskraft.statemachine.booking.undo.model import RestoreBooking
from deskraft.statemachine.record import CELL_MS, CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.closing import EPOCH_DAY
from deskraft.statemachine.spaces.spaces.model import Policy
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.versions import VERSION
from scripts.tools.model.builders import DAY_MS, HOUR
from scripts.tools.model.passes import violations
from scripts.tools.model.snapshot_roundtrip import differences
from tests.statemachine.support.spaces import premises_at


class RandomPlanHolder:
    def __init__(self, seed):
        self.rng = random.Random(seed)
        self.unit = "desk_hour" if seed % 3 else "day"
        self.world = world = premises_at(VERSION)
        assert world.do(NoteZoneData(world.state.spaces.by_id["hq"].timezone, ((0, 0),)), scope="zones:").ok
        self._create_team()
        self.first_day = self.today
        self.set_policy()
        self.sell_plan()

    @property
    def today(self):
        return EPOCH_DAY + self.world.now_ms // DAY_MS

    def _create_team(self):
        assert self.world.admin(PutGroup("team", "Team", new=True)).ok
        assert self.world.admin(ChangeGroup("team", ("ann",), ())).ok

    def _key(self):
        return AccountKey(*self.rng.choice((("ann", ""), ("ann", ""), ("", "team"))), self.unit)

    def _amount(self):
        return self.rng.randint(1, 5) * UNITS[self.unit].scale

    def _want(self, booking_id, start=0, slots=0):
        day = self.first_day + self.rng.choice((2, 3, 4, 5, 6, 33, 34)) - EPOCH_DAY
        start = start or day * CELLS_PER_DAY + self.rng.choice((9, 14, 23)) * HOUR
        midnight = start - start % CELLS_PER_DAY
        grid = self.world.grid((midnight, 24), (midnight + CELLS_PER_DAY, 24))
        return self.world.booking(booking_id, "A1", start, slots=slots or self.rng.randint(1, 3), grid=grid)

    def _some(self, *statuses):
        bookings = [
            booking for booking in self.world.state.bookings.by_id.values() if booking.status in statuses
        ]
        return self.rng.sample(bookings, min(len(bookings), self.rng.randint(1, 2)))

    def _send(self, command):
        self.world.do(command, scope="ann", session="s-ann")

    def set_policy(self):
        minutes = self.rng.choice((0, 0, 2880))
        assert self.world.revise(
            policy=Policy(passes_required=True, desks_by_hour=self.unit != "day", approval_minutes=minutes)
        ).ok

    def sell_plan(self):
        renews_on = self.today + self.rng.randint(1, 5)
        lot = Lot(self._amount(), renews_on - 1, (renews_on - EPOCH_DAY) * DAY_MS)
        kind = self.rng.choice(("own-month", "own-month", "own-month", "any-date"))
        starts_on = self.rng.choice((0, renews_on)) if kind == "own-month" else 0
        command = StartPlan(self._key(), lot, date.fromordinal(renews_on).day, 0, "", kind, starts_on)
        assert self.world.admin(command).code in ("ok", "has-plan")

    def correct(self):
        lot = Lot(self.rng.choice((-1, 1)) * UNITS[self.unit].scale)
        correction = Adjustment(
            "correct", self._key(), lot, "A mistake", self.rng.choice(("", "pack", "month"))
        )
        self.world.admin(AdjustPasses((correction,)))

    def replace_team(self):
        """Delete the team with whatever it owes, and create another with the same id."""
        key = AccountKey("", "team", self.unit)
        account = self.world.state.passes.accounts.get(key)
        if account is not None and account.balance:
            self.world.admin(
                AdjustPasses((Adjustment("correct", key, Lot(-account.balance), "They have left"),))
            )
        if self.world.admin(RemoveGroup("team")).ok:
            self._create_team()

    def stop_plan(self):
        self.world.admin(StopPlan(self._key()))

    def sell_pack(self):
        last_day = self.today + self.rng.choice((3, 50))
        dated = Lot(self._amount(), 0, (last_day + 1 - EPOCH_DAY) * DAY_MS, last_day)
        lot = self.rng.choice((dated, Lot(dated.amount)))
        assert self.world.admin(AdjustPasses((Adjustment("grant", self._key(), lot),))).ok

    def wait(self):
        self.world.now_ms += self.rng.randint(13, 30) * HOUR * CELL_MS  # The administrator's session ends.
        self.world.batch()
        assert self.world.do(OpenSession("s-root", "root", "hash-root", "", DAY_MS), scope="login:root").ok

    def book(self):
        self._send(self._want(f"b{self.world.state.index}"))

    def move(self):
        for booking in self._some(*LIVE):
            self._send(
                MoveBooking(
                    booking.revision, self._want(booking.id, self.rng.choice((0, 0, booking.start_cell)))
                )
            )

    def cancel(self):
        for booking in self._some(*LIVE):
            self.rng.choice((self._send, self.world.admin))(CancelBooking(booking.id))

    def undo(self):
        for booking in self._some("cancelled"):
            slots = (booking.end_cell - booking.start_cell) // HOUR
            self.world.admin(RestoreBooking(self._want(booking.id, booking.start_cell, slots)))

    def answer(self):
        for booking in self._some("requested"):
            assert self.world.admin(AnswerRequest(booking.id, self.rng.random() < 0.8)).ok

    def not_covered(self):
        state = self.world.state
        return sum(debts_of(state, account).not_covered.total() for account in state.passes.accounts.values())


WEIGHTS = {
    RandomPlanHolder.book: 7,
    RandomPlanHolder.move: 5,
    RandomPlanHolder.cancel: 3,
    RandomPlanHolder.undo: 3,
    RandomPlanHolder.answer: 3,
    RandomPlanHolder.sell_plan: 2,
    RandomPlanHolder.stop_plan: 1,
    RandomPlanHolder.sell_pack: 1,
    RandomPlanHolder.set_policy: 1,
    RandomPlanHolder.wait: 1,
    RandomPlanHolder.correct: 1,
    RandomPlanHolder.replace_team: 1,
}


def run(seed):
    """Check the invariants after each of 100 steps. Return whether any passes were ever not covered."""
    office = RandomPlanHolder(seed)
    state = office.world.state
    was_not_covered = False
    for step in office.rng.choices(list(WEIGHTS), list(WEIGHTS.values()), k=100):
        before = office.not_covered()
        was_not_covered |= before > 0
        step(office)
        assert violations(state) == [], (seed, step)
        assert (
            step not in (RandomPlanHolder.book, RandomPlanHolder.cancel) or office.not_covered() <= before
        ), (seed, step)
    in_ledger = Counter()
    for line in state.passes.ledger.values():
        in_ledger[line.group_name or line.key, line.day] += line.amount if line.kind == "advanced" else 0
    in_accounts = Counter()
    for account in state.passes.accounts.values():
        holder = account.former_group.name if account.former_group else account.key
        in_accounts.update({(holder, advance.day): advance.amount for advance in account.advances})
    assert in_ledger == in_accounts
    assert differences(state) == []
    return was_not_covered


@pytest.mark.parametrize(
    "seeds", [6, pytest.param(1_000, marks=[pytest.mark.nightly, pytest.mark.timeout(900)])]
)
def test_every_booked_hour_is_charged_once_in_any_order(monkeypatch, seeds):
    monkeypatch.setattr(charging, "_keep_payment", lambda *_: pytest.fail("a booking could not pay"))
    assert sum(map(run, range(seeds)))
