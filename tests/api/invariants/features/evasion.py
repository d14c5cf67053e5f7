"""A step in which a member tries to evade a limit through several changes in a row.

Independent random steps rarely hit the same booking while that booking is at a limit.
"""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import rule

from tests.api.invariants.machine import Machine, members, pick_from, seats
from tests.api.invariants.manual import QUOTAS, Wish
from tests.api.invariants.model import ADMIN, DAY

LIMITS = (
    "weekly_minutes",
    "cancel_cutoff_minutes",
    "notice_minutes",
    "daily_minutes",
    "horizon_days",
    "monthly_minutes",
)
CHANGES = ("extend", "start later", "change seat")
ENDINGS = ("cancel", "use and cancel", "stay away", "use and end")


class Evasion(Machine):
    @rule(
        owner=members,
        seat=seats,
        time=st.tuples(st.sampled_from((0, 2, 1)), st.sampled_from((1, 3)), st.sampled_from((1, 3))),
        limit=st.sampled_from(LIMITS),
        approval=st.sampled_from((0, DAY)),
        changes=st.lists(st.sampled_from(CHANGES), min_size=1, max_size=2),
        ending=st.sampled_from(ENDINGS),
    )
    def member_tries_to_evade_a_limit(self, owner, seat, time, limit, approval, changes, ending):
        name = self.book(Wish(ADMIN, owner, self.place_at(seat, time)))
        if name is None:
            return
        value = self._binding_value(limit, self.model.bookings[name])
        self.set_policy(seat[0], {limit: value, "approval_minutes": approval})
        for each in (*changes, ending, "book again"):
            self._try(each, self.model.bookings[name])

    def _binding_value(self, limit, booking):
        """Return a value for the policy setting `limit` that puts the booking at or past that limit.

        A quota is set to exactly the time booked. The booking horizon is set to one day. A minimum notice or cancellation
        cutoff is set to two hours more than the time left until the start.
        """
        place, space = booking.place, self.model.spaces[booking.place.space]
        if limit not in QUOTAS:
            return 1 if limit == "horizon_days" else place.start - self.model.now + 120
        period_of = QUOTAS[limit][1]
        return sum(
            each.place.end - each.place.start
            for each in self.model.bookings.values()
            if each.live
            and (each.owner, each.place.space) == (booking.owner, place.space)
            and period_of(space.date_of(each.place.start)) == period_of(space.date_of(place.start))
        )

    def _try(self, what, booking):
        owner, place, space = booking.owner, booking.place, self.model.spaces[booking.place.space]
        if what == "book again":
            again = replace(place, start=place.end, end=2 * place.end - place.start)
            self.book(Wish(owner, owner, self.in_whole_slots(again)))
        elif booking not in self.model.current():
            return
        elif what == "extend":
            self.move(owner, booking.id, replace(place, end=place.end + space.slot))
        elif what == "start later" and place.start + space.slot < place.end:
            self.move(owner, booking.id, replace(place, start=place.start + space.slot))
        elif what == "change seat":
            seats = list(space.zone_of_seat)
            self.move(owner, booking.id, replace(place, seat=pick_from(seats, seats.index(place.seat) + 1)))
        elif what == "cancel":
            self.cancel(owner, booking.id)
        elif what == "stay away":
            self.go_to(place.end - 5)
        elif what.startswith("use"):
            self._use(booking)
            used = self.model.bookings[booking.id]
            if used.live and used.place.start <= self.model.now < used.place.end:
                (self.end if what == "use and end" else self.cancel)(owner, booking.id)

    def _use(self, booking):
        self.go_to(booking.place.start)
        if booking.id in self.deadlines and self.model.bookings[booking.id].place == booking.place:
            self.check_in(booking.owner, booking.id)
        self.go_to(min(self.model.now + 25, booking.place.end - 5))
