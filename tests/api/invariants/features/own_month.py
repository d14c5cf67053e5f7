"""Own-month plan checks: no order of bookings, moves, renewals and stops gets an hour free unreported, or charges one twice."""

from calendar import monthrange
from collections import Counter
from dataclasses import dataclass
from datetime import date, timedelta
from typing import NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants.features.desk_hours import place
from tests.api.invariants.features.room_hours import HOUR, charge_in, lengths
from tests.api.invariants.machine import Invariant, Machine, pick_from, picks
from tests.api.invariants.model import STAFF

ONE_DAY = timedelta(1)
distances = st.sampled_from((33, 40, 2, 20, 62))


class Month(NamedTuple):
    first: date
    last: date
    amount: int


@dataclass
class Visit:
    day: date
    cost: int
    from_pack: int = 0


class OwnMonthPlans(Machine):
    """Predicts one member's balance from the months bought and the dates booked.

    The model has no lots and no advances. It reads from the state only how much of each booking a pack has paid for.
    """

    start, timezone = "2027-01-31T08:05:00-05:00", "America/New_York"
    unit, scale = "desk_hour", HOUR

    def prepare(self):
        super().prepare()
        charge_in(self, self.unit)
        self.holder = {"user_id": self.cluster.ids["ann"], "unit": self.unit}
        self.visits, self.months = {}, []
        self.amount = self.packs = 0
        self.is_blocked = False
        self.starts_on = self._today()
        self.sell_plan(2, 0)

    def _cost(self, slots):
        return slots

    def _today(self):
        return self.model.spaces["night"].date_of(self.model.now)

    def _is_renewal(self, day):
        return day.day == min(self.day_of_month, monthrange(day.year, day.month)[1])

    def _sold_until(self):
        """Return the day before the plan's next month, which is its first if it has not started."""
        return max(self.months[-1].last, self.starts_on - ONE_DAY)

    def _month_of(self, day):
        """Return the month that was sold for a date, or the one that the plan will sell, or None."""
        if day <= self._sold_until():
            return next((month for month in self.months if month.first <= day <= month.last), None)
        return self._planned_month(day) if self.amount and not self.is_blocked else None

    def _planned_month(self, day):
        first = last = day
        while not self._is_renewal(first):
            first -= ONE_DAY
        while not self._is_renewal(last + ONE_DAY):
            last += ONE_DAY
        return Month(first, last, self.amount)

    def _used(self):
        used = Counter()
        for visit in self.visits.values():
            used[self._month_of(visit.day)] += visit.cost - visit.from_pack
        return used

    def _left_of_month(self, day):
        month = self._month_of(day)
        return max(0, month.amount - self._used()[month]) if month else 0

    def _left_of_packs(self):
        return self.packs - sum(visit.from_pack for visit in self.visits.values())

    def _not_covered(self):
        return sum(max(0, used - (month.amount if month else 0)) for month, used in self._used().items())

    def _coming(self):
        return [name for name, visit in self.visits.items() if visit.day > self._today()]

    def _expect(self, actual, expected, violation):
        self.require(actual == expected, Invariant.PASSES, violation, (actual, expected))

    def _check(self):
        month = self._month_of(self._today())
        if month and month not in self.months:
            self.months.append(month)
            self.reach("renewal paid for an advance", self._used()[month])
        self.cluster.finish_deferred_work()
        passes = self.cluster.state.passes
        for name in self.visits.keys() & passes.payments.keys():
            lots = [paid.lot for paid in passes.payments[name].paid]
            self.visits[name].from_pack = sum(lot.amount for lot in lots if not lot.valid_until) // self.scale
        ledger = Counter()
        for line in passes.ledger.values():
            ledger[line.kind] += line.amount // self.scale
        (shown,) = self.call(STAFF, "GET", "admin/passes").body["items"]
        balance = self._left_of_month(self._today()) + self._left_of_packs()
        self._expect(shown["spent"], sum(visit.cost for visit in self.visits.values()), "charge-differs")
        self._expect((shown["balance"], ledger.total()), (balance, balance), "balance-differs")
        self._expect(
            ledger["granted"] + ledger["corrected"],
            self.packs + sum(month.amount for month in self.months),
            "sale-differs",
        )
        self._expect(ledger["advanced"] - shown["drawn_ahead"], self._not_covered(), "unreported")
        self._expect(violations(self.cluster.state), [], "unbalanced")

    def _check_members_change(self, not_covered_before):
        self._check()
        self.require(self._not_covered() <= not_covered_before, Invariant.PASSES, "overdrawn")
        self.reach("refund reduced what is not covered", self._not_covered() < not_covered_before)

    # A stopped plan's month runs out first, because the model gives each date one month.
    @precondition(lambda self: self.amount or self.months[-1].last < self._today())
    @rule(
        size=st.sampled_from((1, 3)),
        first_period=st.sampled_from((0, 9)),
        wait=st.sampled_from((0, 0, 5, 45)),
    )
    def sell_plan(self, size, first_period, wait=0):
        is_first, self.amount = not self.amount, size * self._cost(2)
        body = self.holder | {"amount": self.amount, "repeat": "monthly"}
        if is_first and wait:
            self.starts_on = self._today() + timedelta(wait)
            body["starts_on"] = str(self.starts_on)
            self.day_of_month = self.starts_on.day
        elif is_first:
            self.starts_on = self._today()
            renews_on = self._today() + timedelta(first_period)
            body |= {"pays_for": "own-month"} | ({"renews_on": str(renews_on)} if first_period else {})
            self.day_of_month = renews_on.day
            self.months.append(self._planned_month(self._today())._replace(first=self._today()))
        self.reach("restarted", is_first and self._coming())
        assert self.call(STAFF, "POST", "admin/passes", body).ok
        self._check()

    @rule(slots=lengths)
    def sell_pack(self, slots):
        """Sell one pass too many, and take it back."""
        assert self.call(STAFF, "POST", "admin/passes", self.holder | {"amount": self._cost(slots) + 1}).ok
        correction = self.holder | {"amount": -1, "reason": "A mistake", "applies_to": "pack"}
        assert self.call(STAFF, "POST", "admin/passes/corrections", correction).ok
        self.packs += self._cost(slots)
        self._check()

    @precondition(lambda self: self.amount and self._coming())
    @rule(resumes=st.booleans())
    def stop_plan(self, resumes=False):
        query = f"user_id={self.holder['user_id']}&unit={self.unit}"
        preview = self.call(STAFF, "GET", f"admin/passes/plan-change?{query}").body
        drawn = {
            name: visit.cost - visit.from_pack
            for name, visit in self.visits.items()
            if visit.day > self._sold_until() and visit.cost > visit.from_pack
        }
        listed = {item["booking_id"]: item["amount"] for item in preview["items"]}
        self._expect((listed, preview["not_covered"]), (drawn, sum(drawn.values())), "preview-differs")
        assert self.call(STAFF, "POST", "admin/passes/stop-plan", self.holder).ok
        self.amount = 0
        self._check()
        if resumes:
            self.sell_plan(2, 0, wait=(self._sold_until() - self._today()).days + 1)

    @rule(days_late=st.sampled_from((0, -1, 0, 4, 35)), blocked=st.sampled_from((False, False, True)))
    def reach_the_renewal(self, days_late, blocked):
        if blocked:
            self._set_blocked(True)
        day = self._sold_until() + timedelta(1 + days_late)
        self.model.now = max(self.model.now, self.model.spaces["night"].minute_at(day, 0))
        self.cluster.set_clock(self.model.now)
        self._check()
        if blocked:
            self._set_blocked(False)

    def _set_blocked(self, is_blocked):
        self.configure("POST", f"users/{self.holder['user_id']}/{'block' if is_blocked else 'unblock'}", {})
        self.cluster.drop_session("ann")
        self.is_blocked = is_blocked
        month = self._month_of(self._today())
        if month and month not in self.months:
            self.months.append(
                Month(max(month.first, self._today().replace(day=1)), month.last, month.amount)
            )
        self._check()

    def _free_place(self, distance, slots):
        day = self._today() + timedelta(distance)
        while any(visit.day == day for visit in self.visits.values()):
            day += ONE_DAY
        return day, place("ann", self.model.spaces["night"].minute_at(day, 10 * HOUR), slots)

    @initialize(slots=lengths)
    def book_ahead(self, slots):
        """Begin with an advance, which most rules need in order to show anything."""
        self.book(33, slots)

    @rule(distance=distances, slots=lengths, count=lengths)
    def book(self, distance, slots, count=1):
        for _ in range(count):
            day, body = self._free_place(distance, slots)
            cost = self._cost(slots)
            of_month = self._left_of_month(day)
            left = of_month + self._left_of_packs()
            (shown,) = self.call("ann", "GET", f"me/passes?limit=1&date={day}").body["balances"]
            self._expect(shown["left"], left, "left-differs")
            answer = self.call("ann", "POST", "bookings", body)
            self._expect(answer.code, "ok" if cost <= left else "no-pass", "answer-differs")
            if answer.ok:
                visit = self.visits[answer.body["id"]] = Visit(day, cost)
                self._check()
                self._expect(visit.from_pack, max(0, cost - of_month), "pack-paid-first")

    @precondition(_coming)
    @rule(pick=picks, distance=distances, slots=lengths)
    def move(self, pick, distance, slots):
        name = pick_from(self._coming(), pick)
        old = self.visits[name]
        day, body = self._free_place(distance, slots)
        del body["space_id"]
        cost = self._cost(slots)
        not_covered = self._not_covered()
        is_same_month = self._month_of(day) == self._month_of(old.day)
        of_month = self._left_of_month(day)
        left = of_month + self._left_of_packs() + (old.cost if is_same_month else old.from_pack)
        answer = self.call("ann", "POST", f"bookings/{name}/move", body)
        if self._month_of(old.day):  # The model does not keep the calendar of a stopped plan.
            self._expect(answer.code, "ok" if cost <= left else "no-pass", "answer-differs")
        if answer.ok:
            self.visits[name] = Visit(day, cost)
        self._check_members_change(not_covered)
        if answer.ok and not is_same_month:
            self.reach("moved to another month")
            self._expect(self.visits[name].from_pack, max(0, cost - of_month), "pack-paid-first")

    @precondition(_coming)
    @rule(pick=picks)
    def cancel(self, pick):
        name = pick_from(self._coming(), pick)
        not_covered = self._not_covered()
        assert self.call("ann", "POST", f"bookings/{name}/cancel").ok
        del self.visits[name]
        self._check_members_change(not_covered)

    @precondition(_coming)
    @rule(pick=picks, count=lengths, step=st.sampled_from((1, -1)))
    def cancel_and_undo(self, pick, count, step):
        coming = self._coming()
        names = coming[coming.index(pick_from(coming, pick)) :][:count]
        before = [visit.from_pack for visit in self.visits.values()]
        for name in names:
            assert self.call("ann", "POST", f"bookings/{name}/cancel").ok
        self.reach("switch undone", any(self.cluster.state.undo.records[name].switches for name in names))
        for name in names[::step]:
            self._expect(self.call("ann", "POST", f"bookings/{name}/restore").code, "ok", "undo-refused")
        self._check()
        self._expect([visit.from_pack for visit in self.visits.values()], before, "undo-swapped")


class OwnMonthDays(OwnMonthPlans):
    unit, scale = "day", 1

    def _cost(self, slots):
        return 1
