"""Invariants of pass charging for desks and rooms, checked together with all other features.

The checks compute no prices, so they cannot share a pricing bug with the product.
"""

from collections import Counter
from datetime import timedelta

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants import manual
from tests.api.invariants.features.rooms import AmongDesks
from tests.api.invariants.machine import Invariant, members, pick_from, picks
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import MEMBERS, STAFF, Place

days = st.sampled_from((None, 0, 1, 2))


def given_back(machine):
    """Return the owner and original seat and time of each released or early-ended room booking whose original end is over an hour away."""
    now = machine.model.now
    return [(owner, place) for owner, place in machine.abandoned if place.end > now + 60]


class Charging(AmongDesks):
    """A state machine in which every office seat requires passes. Members have ample passes, plus a few that expire soon.

    This class must be listed first among the features.
    """

    def prepare(self):
        # Maps a booking id to the five-minute steps that were paid for after the last API call.
        self.paid = {}
        # Maps (member, five-minute step) to the most rooms that the member has held at once.
        self.peak = Counter()
        self.abandoned, self.lines_seen, self.placed = [], 0, set()
        super().prepare()
        for member in MEMBERS:
            for unit in "day", "room_hour":
                self.grant(member, unit, 1000, None, None)
                self.grant(member, unit, 2, None, 1)
        self.change_space("office", "/seats/A1", {"zone": "paid"}, zone_of_seat=self._zoned("A1"))
        self.change_space("office", "/seats/A2", {"zone": "paid"}, zone_of_seat=self._zoned("A2"))

    def _zoned(self, seat):
        return self.model.spaces["office"].zone_of_seat | {seat: "paid"}

    def change_space(self, space_id, path, body, if_affected="keep", **changes):
        if space_id == "office" and "zone_rules" in body:
            zones = [*body["zone_rules"], {"zone": "paid", "groups": []}]
            body = {"zone_rules": [zone | {"passes_required": True} for zone in zones]}
        super().change_space(space_id, path, body, if_affected, **changes)

    @rule(
        member=members,
        unit=st.sampled_from(("room_hour", "day")),
        amount=st.integers(1, 3),
        expires=days,
        valid=days,
    )
    def grant(self, member, unit, amount, expires, valid):
        today = max(space.date_of(self.model.now) for space in self.model.spaces.values())
        dates = {"expires_on": expires, "valid_until": valid}
        body = {name: str(today + timedelta(ahead)) for name, ahead in dates.items() if ahead is not None}
        body |= {"user_id": self.cluster.ids[member], "unit": unit, "amount": amount}
        assert self.call(STAFF, "POST", "admin/passes", body).ok

    @precondition(given_back)
    @rule(pick=picks)
    def book_abandoned_time_again(self, pick):
        owner, place = pick_from(given_back(self), pick)
        start = max(place.start, self.model.now - self.model.now % 60 + 60)
        self.book(Wish(STAFF, owner, self.in_whole_slots(Place(place.space, place.seat, start, place.end))))

    def _steps(self, booking_id):
        payment = self.cluster.state.passes.payments.get(booking_id)
        dues = () if payment is None else payment.dues + payment.approved_dues
        return {5 * cell for due in dues for cell in range(due.start_cell, due.end_cell)}

    def check_change(self, change):
        old, new, before = change.old, change.new, self.paid.get(change.new.id, set())
        if change.places:
            self.placed.add(new.id)
        if old and self.model.is_room(old.place) and before:
            if new.status == "released" or change.cause.action == "end":
                self.abandoned.append((old.owner, old.place))
            self._check_cutoff(change, before - self._steps(new.id))
        if change.places and new.owner in MEMBERS and new.place.space == "office" and self._is_selling:
            added = new.place.time.difference(
                *(place.time for place in (self.model.held(old) if old else ()))
            )
            # A changed desk booking is exempt from this check, because it may have been made before the space required passes.
            is_old_desk = old and not self.model.is_room(new.place)
            self.require(
                is_old_desk or added <= self._steps(new.id), Invariant.PASSES, "free-by-accident", change
            )
            self.require(
                self._steps(new.id) <= before | added or not self.model.is_room(new.place),
                Invariant.PASSES,
                "pays-for-more-than-it-adds",
                change,
            )
        super().check_change(change)

    @property
    def _is_selling(self):
        return bool(self.model.spaces["office"].zones)

    def _check_cutoff(self, change, refunded):
        old, actor = change.old, change.cause.actor
        approved = self.model.approved_place(old)
        if actor and any(manual.cutoff(self.model, actor, old)) and not self.model.lost(approved):
            until = (
                self.model.now
                + self.model.policy(old.owner, old.place.space, old.place.seat)["cancel_cutoff_minutes"]
            )
            late = {step for step in refunded & approved.time if step < until}
            self.reach("changed inside the cutoff")
            self.require(not late, Invariant.PASSES, "cutoff-evaded", change)

    def check_settled(self):
        state, model = self.cluster.state, self.model
        self.require(not (wrong := violations(state)), Invariant.PASSES, "unbalanced", wrong)
        self.paid = {name: self._steps(name) for name in state.passes.payments}
        rooms = [booking for booking in model.bookings.values() if model.is_room(booking.place)]
        self.peak |= Counter(
            (room.owner, step) for room in rooms for place in model.held(room) for step in place.time
        )
        charged = Counter((room.owner, step) for room in rooms for step in self.paid.get(room.id, ()))
        self.require(not charged - self.peak, Invariant.PASSES, "paid-twice", charged - self.peak)
        self._check_ledger(state)
        super().check_settled()

    def _check_ledger(self, state):
        """Check that only new or changed bookings are charged, and that each date's ledger lines add up to its bookings' payments."""
        lines = list(state.passes.ledger.values())
        for line in lines[self.lines_seen :]:
            is_charge = line.kind == "spent" and line.cause != "moved"
            self.require(
                not is_charge or line.booking_id in self.placed, Invariant.PASSES, "charged-unasked", line
            )
            self.reach(f"{line.kind} {line.key.unit} {line.cause}".strip())
        self.lines_seen, self.placed = len(lines), set()
        if state.archive.mark.rows:
            return
        booked, held = Counter(), Counter()
        for line in lines:
            booked[line.key, line.space_id, line.day] -= line.amount * (line.kind in ("spent", "refunded"))
        for payment in state.passes.payments.values():
            for paid in payment.paid:
                item = paid.key, paid.space_id, paid.day
                held[item] = 1 if paid.key.unit == "day" else held[item] + paid.lot.amount
        self.require(booked == held, Invariant.PASSES, "ledger-differs", (booked - held, held - booked))
