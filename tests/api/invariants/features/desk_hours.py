"""Desk hour checks: the models of room hours applied to desks, with races, Undo, the waitlist, policy switches and monthly plans."""

from calendar import monthrange
from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants.features.lost_room_hours import LostRoomHours
from tests.api.invariants.features.room_hours import (
    HOUR,
    ROOMS,
    RoomHours,
    Use,
    charge_in,
    lengths,
    offsets,
    owners,
)
from tests.api.invariants.machine import Invariant, Machine, pick_from, picks
from tests.api.invariants.model import DAY, STAFF, instant


def place(owner, start, slots):
    return {"space_id": "night", "seat_id": ROOMS[owner], "starts_at": instant(start), "slots": slots}


class LostDeskHours(LostRoomHours):
    unit = "desk_hour"


class DeskHours(RoomHours):
    """Predicts each member's exact balance of desk hours."""

    unit = "desk_hour"

    def _unused_time(self, owner, slots):
        """Return a use after all time that any booking has held or paid for."""
        ends = [max([use.end, *use.forfeited]) + HOUR for use in self.uses.values()]
        start = max(
            [self._slot(3), *ends]
        )  # A promotion on shorter notice would be refunded after a no-show.
        return Use(owner, start, start + slots * HOUR)

    @rule(owner=owners, slots=lengths)
    def race_for_the_last_hours(self, owner, slots):
        first = self._unused_time(owner, slots)
        uses = first, first, Use(owner, first.end, first.end + slots * HOUR)
        affordable = min(2, self._left(owner) // (slots * HOUR))
        answers = self.cluster.race(
            *((owner, "POST", "/api/v1/bookings", place(owner, use.start, slots)) for use in uses)
        )
        won = {answer.body["id"]: use for answer, use in zip(answers, uses, strict=True) if answer.ok}
        self.require(len(won) == affordable, Invariant.PASSES, "race-differs", (won, affordable))
        self.reach("raced for the last hours", affordable == 1)
        self.uses |= won
        self._check()

    @precondition(RoomHours._current)
    @rule(pick=picks)
    def cancel_and_undo(self, pick):
        name, use = pick_from(self._current(), pick)
        self.cancel_booking(pick, "cancel")
        assert self.call(use.owner, "POST", f"bookings/{name}/restore").ok
        self.uses[name] = use
        self.reach("undone")
        self._check()

    @rule(owner=owners, slots=lengths)
    def wait_for_a_guests_desk(self, owner, slots):
        """Waiting is free. The freed desk is booked and charged as soon as the member can pay."""
        use = self._unused_time(owner, slots)
        body = place(owner, use.start, slots)
        guest = self.call(STAFF, "POST", "bookings", body | {"guest": {"name": "Guest"}}).body["id"]
        entry = self.call(owner, "POST", "waitlist", body).body["id"]
        self._check()
        assert self.call(STAFF, "POST", f"bookings/{guest}/cancel").ok
        name = self.cluster.state.waitlist.by_id[entry].want.booking_id
        if self._left(owner) < slots * HOUR:
            self.require(name not in self.cluster.state.bookings.by_id, Invariant.PASSES, "promoted-unpaid")
            self.grant(owner, slots)
        self.uses[name] = use
        self.reach("promoted")
        self._check()

    @precondition(RoomHours._current)
    @rule(pick=picks, offset=offsets, slots=lengths)
    def move_while_desks_cost_days(self, pick, offset, slots):
        self.configure(
            "PATCH", "spaces/night", {"policy": {"desks_by_hour": False, "one_seat_at_a_time": False}}
        )
        self.move_or_extend(pick, offset, slots)
        self.configure("PATCH", "spaces/night", {"policy": {"desks_by_hour": True}})
        self.reach("kept its unit")


class MonthlyPlans(Machine):
    """Predicts one member's hours under a plan. Each hour is represented by the date on which it is gone.

    All bookings lie years ahead, so that they outlive the hours that paid for them.
    """

    # A plan follows the westernmost space of the cluster, whose clocks change in March.
    start, timezone = "2027-01-31T08:05:00-05:00", "America/New_York"

    def prepare(self):
        super().prepare()
        charge_in(self, "desk_hour")
        self.holder = {"user_id": self.cluster.ids["ann"], "unit": "desk_hour"}
        self.hours, self.paid = [], {}
        self.amount = self.granted = 0
        self.is_blocked = False
        self.far_away = self.model.now // HOUR * HOUR + 3_000 * DAY
        self.sell_plan(4)

    def _today(self):
        return self.model.spaces["night"].date_of(self.model.now)

    def _grant_month(self):
        day = self._today() + timedelta(1)
        while day.day != min(self.day_of_month, monthrange(day.year, day.month)[1]):
            day += timedelta(1)
        self.renews_on = day
        self.hours += [day] * self.amount
        self.granted += self.amount

    def _check(self):
        self.hours = sorted(day for day in self.hours if day > self._today())
        if self.amount and self.renews_on <= self._today() and not self.is_blocked:
            self._grant_month()
            self.reach("renewed")
        self.cluster.finish_deferred_work()
        (account,) = self.cluster.state.passes.accounts.values()
        actual = account.balance / HOUR, account.granted / HOUR, account.spent / HOUR
        expected = len(self.hours), self.granted, sum(map(len, self.paid.values()))
        self.require(actual == expected, Invariant.PASSES, "plan-differs", (actual, expected))
        self.require(not (wrong := violations(self.cluster.state)), Invariant.PASSES, "unbalanced", wrong)

    # A stopped plan's hours run out first, because a refund beside a new plan may be exchanged for later hours.
    @precondition(lambda self: self.amount or self.renews_on <= self._today())
    @rule(amount=st.sampled_from((2, 6)))
    def sell_plan(self, amount):
        assert self.call(
            STAFF, "POST", "admin/passes", self.holder | {"amount": amount, "repeat": "monthly"}
        ).ok
        is_first, self.amount = not self.amount, amount
        if is_first:
            self.day_of_month = self._today().day
            self._grant_month()
        self._check()

    @precondition(lambda self: self.amount)
    @rule()
    def stop_plan(self):
        assert self.call(STAFF, "POST", "admin/passes/stop-plan", self.holder).ok
        self.amount = 0
        self._check()

    @rule(minutes=st.sampled_from((0, -5, 0, 70 * DAY)), blocked=st.sampled_from((False, False, True)))
    def reach_the_renewal(self, minutes, blocked):
        if blocked:
            self._set_blocked(True)
        midnight = self.model.spaces["night"].minute_at(self.renews_on, 0)
        self.model.now = max(self.model.now, midnight + minutes)
        self.cluster.set_clock(self.model.now)
        self._check()
        if blocked:
            self._set_blocked(False)

    def _set_blocked(self, is_blocked):
        self.configure("POST", f"users/{self.holder['user_id']}/{'block' if is_blocked else 'unblock'}", {})
        self.cluster.drop_session("ann")
        self.is_blocked = is_blocked
        self._check()

    @rule(slots=lengths)
    def book(self, slots):
        self._request("", slots)

    @precondition(lambda self: self.paid)
    @rule(pick=picks, slots=lengths)
    def move(self, pick, slots):
        self._request(pick_from(list(self.paid), pick), slots)

    def _request(self, name, slots):
        """Book or move. A booking keeps its oldest hours, even if they have expired."""
        self.far_away += DAY
        body = place("ann", self.far_away, slots)
        if name:
            del body["space_id"]
        answer = self.call("ann", "POST", f"bookings/{name}/move" if name else "bookings", body)
        hours = self.paid.get(name, []) + self.hours
        self.require(
            answer.code == ("ok" if slots <= len(hours) else "no-pass"), Invariant.PASSES, answer.code
        )
        if answer.ok:
            self.paid[answer.body["id"]], self.hours = hours[:slots], hours[slots:]
        self._check()

    @precondition(lambda self: self.paid)
    @rule(pick=picks, undo=st.booleans())
    def cancel(self, pick, undo):
        name = pick_from(list(self.paid), pick)
        lost = sum(day <= self._today() for day in self.paid[name])
        preview = self.call("ann", "GET", f"bookings/{name}/refund").body
        self.require(preview.get("expired", 0) == lost, Invariant.PASSES, "loss-not-shown", preview)
        self.reach("refund lost", lost)
        assert self.call("ann", "POST", f"bookings/{name}/cancel").ok
        if undo:
            assert self.call("ann", "POST", f"bookings/{name}/restore").ok
        else:
            self.hours += self.paid.pop(name)
        self._check()
