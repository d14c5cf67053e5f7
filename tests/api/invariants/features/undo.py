"""Undoing a cancellation before the booking's start.

An immediate undo must leave the model as it was. After five minutes, the other features check the booking as they check a new one.
"""

from hypothesis.stateful import precondition, rule

from tests.api.invariants.machine import Cause, Invariant, Machine, has_bookings, pick_from, picks, roles
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import is_staff


def restorable(machine):
    bookings = machine.model.bookings.values()
    return [each for each in bookings if each.status == "cancelled" and each.place.start > machine.model.now]


class Undo(Machine):
    def prepare(self):
        super().prepare()
        self.cancelled_by = {}

    def check_change(self, change):
        super().check_change(change)
        if change.became("cancelled"):
            self.cancelled_by[change.new.id] = change.cause.actor

    def restore(self, actor, booking):
        self.go_to(self.model.now + 5)
        if booking not in restorable(self):
            return
        reasons = self.refusals(Wish(actor, booking.owner, booking.place))
        by = self.cancelled_by[booking.id]
        may_undo = is_staff(actor) or (by and by in (booking.owner, self.model.deputies.get(booking.owner)))
        answer = self.call(actor, "POST", f"bookings/{booking.id}/restore")
        self.require(may_undo or not answer.ok, Invariant.DIRECT, "restore-despite-staff", booking)
        is_explained = reasons or not may_undo or answer.code in ("series-day-taken", "off-grid")
        if booking.id not in self.cluster.state.bookings.by_id:  # The booking has been archived.
            is_explained = answer.code == "booking-cancelled"
        self.require(answer.ok or is_explained, Invariant.MANUAL, f"restore-{answer.code}", booking)
        self.reach(f"restore: {answer.code}")
        if answer.ok:
            del self.model.bookings[booking.id]
            self.model.unseen.discard(booking.id)
        self.conclude(answer, Cause("book", actor), [booking.id])

    @precondition(restorable)
    @rule(pick=picks, role=roles)
    def restore_one(self, pick, role):
        booking = pick_from(restorable(self), pick)
        self.restore(self.actor_for(booking.owner, role), booking)

    @precondition(has_bookings)
    @rule(pick=picks, first=roles, second=roles)
    def cancel_and_undo(self, pick, first, second):
        booking = pick_from(self.model.current(), pick)
        self.cancel(self.actor_for(booking.owner, first), booking.id)
        if self.model.bookings[booking.id] in restorable(self):
            self.restore(self.actor_for(booking.owner, second), self.model.bookings[booking.id])

    @precondition(lambda machine: has_bookings(machine) and not machine.cluster.state.waitlist.by_id)
    @rule(pick=picks, role=roles)
    def cancel_and_undo_at_once(self, pick, role):
        booking = pick_from(self.model.current(), pick)
        actor = self.actor_for(booking.owner, role)
        if not self.call(actor, "POST", f"bookings/{booking.id}/cancel").ok:
            return
        answer = self.call(actor, "POST", f"bookings/{booking.id}/restore")
        self.require(answer.ok, Invariant.MANUAL, f"undo-{answer.code}", booking)
        self.require(booking in self.cluster.bookings(), Invariant.MANUAL, "undo-changed-booking", booking)
        self.reach("undone at once")
        self.observe()
