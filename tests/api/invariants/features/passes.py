"""Desk days: the model knows which dates each booking owes, and what the cluster has spent must be exactly those."""

from __future__ import annotations

from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import initialize, rule

from scripts.tools.model.passes import violations
from tests.api.invariants import manual
from tests.api.invariants.machine import Invariant, Machine, members, spaces
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import GROUP, MEMBERS, STAFF

holders = st.one_of(members, st.just(GROUP))


class Passes(Machine):
    """It must come first among the features, to see the model as it was before a change.

    Only people's own passes expire here, so they are always spent before the group's.
    """

    def prepare(self):
        self.owed = {}  # by booking: the (date, minute) steps that it pays for
        self.fallback = {}  # the same of the approved place of a pending change
        self.given = 0
        self.is_checking = False
        super().prepare()

    def _is_required(self, owner, place):
        rules = self.model.policy(owner, place.space), self.model.spaces[place.space].zone_rule(place.seat)
        return owner in MEMBERS and any(each.get("passes_required") for each in rules)

    def _approved(self, booking):
        return (self.owed if booking.status == "confirmed" else self.fallback).get(booking.id, set())

    def _price(self, wish):
        place, old, is_required = wish.place, wish.old, self._is_required(wish.owner, wish.place)
        owed = self.owed[old.id] if old else set()
        for held, steps in (
            ((old.place, owed), (self.model.approved_place(old), self._approved(old))) if old else ()
        ):
            if held and held.covers(place) and self._is_required(wish.owner, held) == is_required:
                return _within(steps, place.start, place.end)
        dates = self.model.spaces[place.space].date_of
        steps = {(dates(each), each) for each in place.time} if is_required else set()
        return steps | _within(owed, 0, self.model.now)

    def _paid_days(self, without=None):
        return {
            (booking.owner, booking.place.space, date)
            for booking in self.model.bookings.values()
            if booking.id != without
            for date, _ in self.owed.get(booking.id, set()) | self.fallback.get(booking.id, set())
        }

    def _balance(self, holder):
        key = ("", GROUP, "day") if holder == GROUP else (self.cluster.ids[holder], "", "day")
        account = self.cluster.state.passes.accounts.get(key)
        return (
            sum(lot.amount for lot in account.lots if lot.expires_ms > self.model.now * 60_000)
            if account
            else 0
        )

    def _can_pay(self, wish):
        days, left = self._paid_days(), {each: self._balance(each) for each in (*MEMBERS, GROUP)}
        # Bookings without dues are the earlier items of a basket or series.
        planned = [each for each in self.model.bookings.values() if each.id not in self.owed]
        for each in (*(Wish(it.owner, it.owner, it.place) for it in planned), wish):
            steps = self._price(each)
            if each.old and manual.approval_minutes(self.model, each):
                steps |= self._approved(each.old)
            after = self._paid_days(each.old.id) if each.old else set(days)
            after |= {(each.owner, each.place.space, date) for date, _ in steps}
            for _ in range(len(after) - len(days)):
                payer = each.owner if left[each.owner] or each.owner not in self.model.group else GROUP
                left[payer] -= 1
            days = after
        return min(left.values()) >= 0

    def refusals(self, wish):
        """Afterwards the balances of before are not known; `check_settled` sees whether the booking was paid."""
        found = super().refusals(wish)
        return found if self.is_checking or self._can_pay(wish) else found | {"no-pass"}

    def check_change(self, change):
        old, new = change.old, change.new
        approved = self._approved(old) if old else set()
        if change.places:
            self.owed[new.id] = self._price(change.wish)
            self.fallback[new.id] = approved
            self.reach("paid for a move", old and self.owed[new.id])
        elif change.cause.action == "end":
            self.owed[new.id] = _within(self.owed[new.id], 0, new.place.end)
        elif change.became("confirmed") and change.cause.action != "approve":
            self.owed[new.id] = approved
        elif not new.live:
            self.owed[new.id] = approved if new.status == "released" else self._used(old, approved)
            self.reach(f"passes of a {new.status} booking", approved)
        if new.status != "requested":
            self.fallback.pop(new.id, None)
        self.is_checking = True
        super().check_change(change)
        self.is_checking = False

    def _used(self, booking, approved):
        """A cancelled booking pays through its running slot, unless it is undone within a minute."""
        place = booking and self.model.approved_place(booking)
        if not place or self.model.now - max(place.start, self.made[booking.id]) <= 1:
            return set()
        slot = self.model.spaces[place.space].slot
        return _within(approved, 0, self.model.now + (place.start - self.model.now) % slot)

    def check_settled(self):
        accounts = self.cluster.state.passes.accounts.values()
        spent, days = sum(each.spent for each in accounts), self._paid_days()
        self.require(spent == len(days), Invariant.PASSES, "spent-differs", (spent, sorted(days)))
        gone_or_left = sum(
            each.spent + each.expired + sum(lot.amount for lot in each.lots) for each in accounts
        )
        self.require(gone_or_left == self.given, Invariant.PASSES, "passes-lost", (gone_or_left, self.given))
        self.require(not (found := violations(self.cluster.state)), Invariant.PASSES, "unbalanced", found)
        self.reach("passes expired", any(each.expired for each in accounts))
        super().check_settled()

    def change_space(self, space_id, path, body, if_affected="keep", **changes):
        if "policy" in changes:  # the API keeps what a change leaves out
            kept = {"passes_required": self.model.spaces[space_id].policy.get("passes_required", False)}
            changes["policy"] = kept | changes["policy"]
        super().change_space(space_id, path, body, if_affected, **changes)

    def _adjust(self, path, holder, amount, **more):
        whose = {"group_id": GROUP} if holder == GROUP else {"user_id": self.cluster.ids[holder]}
        is_possible = self._balance(holder) + amount >= 0
        answer = self.call(STAFF, "POST", f"admin/{path}", whose | {"unit": "day", "amount": amount} | more)
        self.require(answer.ok == is_possible, Invariant.PASSES, f"adjust-{answer.code}")
        self.given += amount * answer.ok
        self.observe()

    @initialize()
    def sell_passes(self):
        for holder in (*MEMBERS, GROUP):
            self.grant(holder, 2, 1 if holder == "ann" else None)
        for space in self.model.spaces:
            self.require_passes(space, True)

    @rule(space=spaces, on=st.sampled_from((True, True, False)))
    def require_passes(self, space, on):
        """Where the office does not require them, its rooms do."""
        switch = {"passes_required": on}
        self.change_space(space, "", {"policy": switch}, policy=self.model.spaces[space].policy | switch)
        if space == "office":
            zones = dict(self.model.spaces[space].zones)
            zones["rooms"] = {"groups": [], **zones.get("rooms", {}), "passes_required": True}
            body = {"zone_rules": [{"zone": name, **each} for name, each in zones.items()]}
            self.change_space(space, "", body, zones=zones)

    @rule(holder=holders, amount=st.sampled_from((1, 3, 2)), days=st.sampled_from((None, 0, 1)))
    def grant(self, holder, amount, days):
        today = max(space.date_of(self.model.now) for space in self.model.spaces.values())
        expires = days is not None and holder != GROUP
        self._adjust("passes", holder, amount, expires_on=str(today + timedelta(days)) if expires else None)

    @rule(holder=holders, amount=st.sampled_from((-1, 1, -2)))
    def correct(self, holder, amount):
        self._adjust("passes/corrections", holder, amount, reason="A mistake")


def _within(steps, start, end):
    return {(date, minute) for date, minute in steps if start <= minute < end}
