"""Check-in, and the release of no-shows."""

from typing import NamedTuple

from hypothesis.stateful import precondition, rule

from deskraft.statemachine import gates
from tests.api.invariants.machine import Cause, Invariant, Machine, pick_from, picks, roles
from tests.api.invariants.model import DAY, GUEST

EARLY = 15  # Check-in opens this many minutes before the start.
USUAL_GRACE = 15
GUEST_KEPT = 30 * DAY


class Deadline(NamedTuple):
    minute: float
    restarted: bool = False


EXEMPT = Deadline(float("inf"))


def due(machine):
    now = machine.model.now
    return [
        each for each in machine.model.current() if each.place.start - EARLY <= now and not each.checked_in
    ]


class CheckIn(Machine):
    def prepare(self):
        super().prepare()
        # Maps the id of each booking that awaits check-in to its possible deadlines. There can be several: if the grace period
        # changes before a move that keeps the start, the manual does not specify which deadline applies.
        self.deadlines = {}
        self.arrived = {}  # Maps a booking id to the start time for which the owner checked in.

    def check_in(self, actor, booking_id):
        answer = self.call(actor, "POST", f"bookings/{booking_id}/checkin")
        self.require(
            answer.ok == (booking_id in self.deadlines), Invariant.CHECK_IN, f"check-in-{answer.code}"
        )
        self.reach("checked in", answer.ok)
        self.conclude(answer, Cause("checkin", actor), [booking_id])

    def check_change(self, change):
        super().check_change(change)
        old, new = change.old, change.new
        same_start = old is not None and old.place.start == new.place.start
        earlier = self.deadlines.pop(new.id, [])
        if change.became("released") and new.id in self.model.stays:
            stay = next(each for each in self.cluster.bookings() if each.id == self.model.stays[new.id])
            self.require(stay.status == "released", Invariant.CHECK_IN, "past-released-alone", change)
        elif change.became("released"):
            self._check_release(change, earlier)
        if not new.live:
            return
        self._check_arrival(change, same_start)
        # If a change awaits approval but keeps the start time, the owner must still check in for the original booking.
        approved = new.place if new.status == "confirmed" else old and self.model.approved_place(old)
        if approved and approved.start == new.place.start and not new.checked_in:
            kept = earlier if same_start else []
            approved_late = (
                not kept and new.place.start <= self.model.now and change.cause.action in ("approve", "move")
            )
            self.deadlines[new.id] = [*kept, self._deadline(new.place, missed=approved_late)]
            is_approved_promotion = change.cause.action == "approve" and new.id in self.model.promoted_late
            is_promotion = (old is None and not change.cause.actor) or is_approved_promotion
            if is_promotion and self.deadlines[new.id][-1].minute >= new.place.end:
                # A late promotion needs a check-in even if it is shorter than the grace period.
                self.deadlines[new.id].append(Deadline(new.place.end - 1))

    def lose_approved_place(self, booking):
        super().lose_approved_place(booking)
        self.deadlines.pop(booking.id, None)

    def note_split(self, earlier, booking):
        super().note_split(earlier, booking)
        if self.arrived.get(booking.id) == earlier.place.start:
            self.arrived |= {earlier.id: earlier.place.start, booking.id: booking.place.start}

    def _grace(self, place, booking_id=""):
        """Return the grace period in minutes. A late promotion keeps its deadline when the space's is removed."""
        return self.model.spaces[place.space].grace or USUAL_GRACE * (booking_id in self.model.awaited)

    def _deadline(self, place, missed=False, booking_id=""):
        """Return the check-in deadline. The grace period starts now if the deadline was missed or would already have passed."""
        now, grace = self.model.now, self._grace(place, booking_id)
        if not grace:
            return EXEMPT
        return Deadline((now if missed or place.start + grace <= now else place.start) + grace, missed)

    def _check_arrival(self, change, same_start):
        old, new = change.old, change.new
        walks_in = old is None and new.place.start <= self.model.now
        is_carried = same_start and new.checked_in and not old.checked_in and self._sits_there(old)
        self.reach("check-in carried over", is_carried and not change.cause.actor)
        if walks_in or is_carried or change.cause.action == "checkin":
            self.arrived[new.id] = new.place.start
        elif change.cause.action in ("move", "approve"):
            # Moving a booking to a new start time discards its check-in. A move that staff decline keeps the check-in.
            is_back = self.arrived.get(new.id) == new.place.start
            if (is_back and not same_start) or (not is_back and new.status == "confirmed"):
                self.arrived.pop(new.id, None)
        if new.owner == GUEST and self.model.now >= new.place.start + GUEST_KEPT and not new.checked_in:
            return  # The check-in is part of the guest's history, which has been deleted.
        came = self.arrived.get(new.id) == new.place.start
        self.require(came or not new.checked_in, Invariant.CHECK_IN, "checked-in-without-coming", change)
        if (same_start and old.checked_in) or (came and new.status == "confirmed"):
            self.require(new.checked_in, Invariant.CHECK_IN, "came-but-not-checked-in", change)

    def _sits_there(self, booking):
        """Return whether the owner has checked in to an earlier booking of the seat, with no gap in between."""
        place = self.model.approved_place(booking)
        if not place or booking.owner == GUEST or self.cluster.state.version < gates.CHECK_IN_CARRIES_OVER:
            return False
        own = [each for each in self.model.bookings.values() if each.live and each.owner == booking.owner]
        return any(
            (earlier.space, earlier.seat, earlier.end) == (place.space, place.seat, place.start)
            and (each.checked_in or self._sits_there(each))
            for each in own
            if (earlier := self.model.approved_place(each))
        )

    def _check_release(self, change, deadlines):
        self.reach("released")
        self.require(not self._sits_there(change.old), Invariant.CHECK_IN, "released-while-seated", change)
        self.require(not change.old.checked_in, Invariant.CHECK_IN, "released-after-check-in", change)
        lost = self.model.lost(self.model.approved_place(change.old))
        self.require(not lost, Invariant.CHECK_IN, "released-although-disrupted", change)
        first = min(deadlines, default=EXEMPT)
        is_due = self._grace(change.old.place, change.old.id) and first.minute <= self.model.now
        self.require(
            is_due, Invariant.CHECK_IN, "released-at-restart" if first.restarted else "released-early", change
        )

    def check_settled(self):
        super().check_settled()
        now = self.model.now
        for name, deadlines in self.deadlines.items():
            booking = self.model.bookings[name]
            if min(deadlines).minute <= now < booking.place.end:
                if not self._grace(booking.place, name):
                    deadlines.append(EXEMPT)  # A grace period of 0 disables no-show releases.
                elif self.model.lost(self.model.approved_place(booking)):
                    # The closure or seat outage has postponed these deadlines, so `after_outage` must not restart them.
                    deadlines[:] = [*(each._replace(restarted=True) for each in deadlines), EXEMPT]
                self.require(now < max(deadlines).minute, Invariant.CHECK_IN, "no-show-stays", booking)

    def after_outage(self):
        """Restart, at most once, each check-in deadline that passed over a minute before the cluster came back up."""
        super().after_outage()
        for name, deadlines in self.deadlines.items():
            place = self.model.bookings[name].place
            for number, each in enumerate(deadlines):
                if each.minute + 1 < self.model.now < place.end and not each.restarted:
                    self.reach("check-in deadline missed in an outage")
                    deadlines[number] = self._deadline(place, missed=True, booking_id=name)

    @precondition(due)
    @rule(pick=picks, role=roles)
    def somebody_checks_in(self, pick, role):
        booking = pick_from(due(self), pick)
        self.check_in(self.actor_for(booking.owner, role), booking.id)
