"""Approval checks: which bookings and changes need approval, and the effect of approving, declining or letting a request expire."""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from tests.api.invariants import manual
from tests.api.invariants.machine import Cause, Invariant, Machine, pick_from, picks
from tests.api.invariants.model import STAFF


def requests(machine):
    return [each for each in machine.model.current() if each.status == "requested"]


class Approval(Machine):
    def prepare(self):
        super().prepare()
        # Maps a pending booking's id to the earliest and latest minute at which its approval request may expire.
        self.lapses = {}

    def respond(self, booking_id, verdict):
        answer = self.call(STAFF, "POST", f"bookings/{booking_id}/{verdict}")
        self.require(answer.ok, Invariant.MANUAL, f"{verdict}-{answer.code}")
        self.conclude(answer, Cause(verdict, STAFF), [booking_id])

    def check_change(self, change):
        super().check_change(change)
        old, new, approved = change.old, change.new, self.model.approved
        if change.places:
            self._check_status(change)
        elif old.status == "requested" and new.status not in ("requested", "released", "cancelled"):
            self._check_decision(change)
        if new.status != "requested":
            approved.pop(new.id, None)
            self.lapses.pop(new.id, None)
        elif change.cause.action == "end":
            self.lapses[new.id] = tuple(min(each, new.place.end) for each in self.lapses[new.id])

    def lose_approved_place(self, booking):
        super().lose_approved_place(booking)
        first, last = self.lapses[booking.id]
        self.lapses[booking.id] = first, max(last, booking.place.start)

    def _check_status(self, change):
        old, new, now = change.old, change.new, self.model.now
        minutes = manual.approval_minutes(self.model, change.wish)
        if new.status == "confirmed":
            self.require(not minutes, Invariant.DIRECT, "confirmed-without-approval", change)
            return
        self.require(minutes, Invariant.MANUAL, "needless-request", change)
        if old and old.status == "confirmed":
            self.model.approved[new.id] = old.place
        edges = [each.start if each.start > now else each.end for each in self.model.held(new)]
        due = min(now + minutes, *(each for each in edges if each > now))
        earlier = (
            self.lapses[new.id] if old and old.status == "requested" and change.wish.gives_back else [due]
        )
        self.lapses[new.id] = min(due, *earlier), due

    def _check_decision(self, change):
        old, new, action = change.old, change.new, change.cause.action
        earlier = self.model.approved.get(new.id)
        if not action:
            self.require(self.lapses[new.id][0] <= self.model.now, Invariant.MANUAL, "lapsed-early", change)
        if action == "approve":
            self.reach("change approved" if earlier else "request approved")
            is_approved = (new.status, new.place) == ("confirmed", old.place)
            self.require(is_approved, Invariant.MANUAL, "not-approved", change)
        elif action in ("decline", "revoke", "") and earlier:
            self.reach("change declined")
            stays = (new.status, new.place) == ("confirmed", earlier)
            self.require(stays, Invariant.UNCHANGED, "approved-time-lost", change)
        elif action in ("decline", ""):
            self.reach("request declined")
            self.require(new.status == "declined", Invariant.DIRECT, "not-declined", change)

    def check_settled(self):
        super().check_settled()
        for name, (_, last) in self.lapses.items():
            self.require(self.model.now < last, Invariant.MANUAL, "request-stays", self.model.bookings[name])

    def after_outage(self):
        """Restart, at most once, each approval deadline that passed over a minute before the cluster came back up.

        The exact new deadline is not predicted: `self.lapses` stores the earliest and latest minute allowed.
        """
        super().after_outage()
        now = self.model.now
        for name, (first, last) in self.lapses.items():
            end = self.model.bookings[name].place.end
            approved = self.model.approved.get(name)
            if approved and approved.start != self.model.bookings[name].place.start:
                # A pending change of the start time blocks check-in, so the request must expire by the booking's original start.
                end = min(end, approved.start)
            if first < now - 1 and now < end:
                self.reach("approval deadline missed in an outage")
                self.lapses[name] = (now + 5 if first == last else now), end

    @precondition(requests)
    @rule(pick=picks, verdict=st.sampled_from(("approve", "decline", "approve")))
    def staff_decides(self, pick, verdict):
        self.respond(pick_from(requests(self), pick).id, verdict)

    @precondition(requests)
    @rule(
        pick=picks,
        seat=picks,
        end=st.sampled_from((60, 0, 120)),
        then=st.sampled_from(("", "decline", "approve")),
    )
    def member_changes_an_approved_booking(self, pick, seat, end, then):
        booking = pick_from(requests(self), pick)
        self.respond(booking.id, "approve")
        place = booking.place
        seat = place.seat if end else pick_from(list(self.model.spaces[place.space].zone_of_seat), seat)
        if self.model.bookings[booking.id].live:
            self.move(booking.owner, booking.id, replace(place, seat=seat, end=place.end + end))
        if then and self.model.bookings[booking.id].status == "requested":
            self.respond(booking.id, then)
