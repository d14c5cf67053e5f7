"""Steps that create single bookings, and the check that every seat and time granted by any operation obeys the rules."""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from tests.api.invariants.machine import (
    Cause,
    Invariant,
    Machine,
    has_bookings,
    members,
    pick_from,
    picks,
    place_in,
    roles,
    seats,
    times,
)
from tests.api.invariants.manual import QUOTA_CODES, Wish
from tests.api.invariants.model import GUEST, STAFF, Place


class Bookings(Machine):
    def book(self, wish, invariant=Invariant.MANUAL):
        """Request a booking and return its id, or None if refused. A refusal that the model does not predict violates `invariant`."""
        reasons = self.refusals(wish)
        answer = self.call(wish.actor, "POST", "bookings", self.body_of(wish.place) | self._for_whom(wish))
        return self._booked(wish, reasons, answer, invariant)

    def _for_whom(self, wish):
        return self.for_whom(wish.actor, wish.owner) | ({"here": True} if wish.here else {})

    def _booked(self, wish, reasons, answer, invariant):
        self.require(answer.ok or reasons, invariant, f"book-{answer.code}", wish)
        self.reach(answer.code)
        self.conclude(answer, Cause("book", wish.actor, wish.here), [answer.body.get("id")])
        self.check_alternatives(wish, answer.body.get("alternatives", ()))
        return answer.body.get("id")

    def book_day(self, actor, owner, seat, here):
        """Book the rest of today with `part: day`. For a user who is already at the seat, the booking includes the current slot."""
        space, now = self.model.spaces[seat[0]], self.model.now
        wish = Wish(actor, owner, Place(*seat, now, now), here=here)
        day = space.date_of(now)
        starts = [each for each in space.slots_on(day) if each + space.slot * wish.at_the_seat > now]
        if not starts:
            return
        wish = replace(wish, place=Place(*seat, starts[0], starts[-1] + space.slot))
        reasons = self.refusals(wish)
        body = {"space": space.id, "seat": seat[1], "date": day.isoformat(), "part": "day"}
        answer = self.call(actor, "POST", "/book", body | self._for_whom(wish))
        if answer.ok:
            self.reach("day booked at the seat", wish.place.start <= now)
            self.require(place_in(answer.body) == wish.place, Invariant.CHECK_IN, "day-starts-late", wish)
        self._booked(wish, reasons, answer, Invariant.MANUAL)

    def check_change(self, change):
        super().check_change(change)
        if change.places:
            for code in self.refusals(change.wish):
                invariant = Invariant.QUOTA if code in QUOTA_CODES else Invariant.DIRECT
                self.require(False, invariant, f"{change.cause.action or 'promotion'}-despite-{code}", change)
        elif change.new.live and change.old.place != change.new.place:
            expected = change.cause.action == "end" or change.old.id in self.model.approved
            self.require(expected, Invariant.MANUAL, "moved-by-itself", change)

    @rule(owner=members, seat=seats, time=times)
    def member_books(self, owner, seat, time):
        self.book(Wish(owner, owner, self.place_at(seat, time)))

    @rule(owner=st.one_of(members, st.just(GUEST)), role=roles, seat=seats, time=times)
    def somebody_books(self, owner, role, seat, time):
        self.book(Wish(self.actor_for(owner, role), owner, self.place_at(seat, time)))

    @rule(owner=members, seat=seats, slots=st.sampled_from((2, 1, 4)))
    def member_sits_down(self, owner, seat, slots):
        self.book(Wish(owner, owner, self.place_at(seat, (0, 0, slots)), here=True))

    @precondition(has_bookings)
    @rule(pick=picks, seat=picks, shift=st.sampled_from((1, 0, -1, 2)))
    def member_books_beside_own_booking(self, pick, seat, shift):
        booking = pick_from(list(self.model.bookings.values())[::-1], pick)
        space = self.model.spaces[booking.place.space]
        place = self.in_whole_slots(replace(booking.place, seat=pick_from(list(space.zone_of_seat), seat)))
        shift *= place.end - place.start
        place = replace(place, start=place.start + shift, end=place.end + shift)
        self.book(Wish(self.actor_for(booking.owner, "owner"), booking.owner, place))

    @rule(owner=st.sampled_from(("ann", GUEST, "bob")), seat=seats, here=st.sampled_from((True, False)))
    def somebody_books_the_day(self, owner, seat, here):
        self.book_day(STAFF if owner == GUEST else owner, owner, seat, here and owner != GUEST)
