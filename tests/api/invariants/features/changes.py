"""Moving, extending, shortening, ending and cancelling a booking."""

from dataclasses import replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from tests.api.invariants import manual
from tests.api.invariants.machine import (
    Cause,
    Invariant,
    Machine,
    has_bookings,
    pick_from,
    picks,
    place_in,
    roles,
)
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import DAY, STAFF, instant

SHORT_VISIT = 15  # A booking cancelled after at most this many minutes of use does not count as a visit.


def running(machine):
    return [each for each in machine.model.current() if each.place.start <= machine.model.now]


class Changes(Machine):
    def prepare(self):
        super().prepare()
        self.made = {}  # Maps a booking id to the minute of its creation.

    def move(self, actor, booking_id, place):
        old = self.model.bookings[booking_id]
        body = {"seat_id": place.seat}
        if (place.start, place.end) != (old.place.start, old.place.end):
            place = self.in_whole_slots(place)
            body |= {"starts_at": instant(place.start), "slots": self.body_of(place)["slots"]}
        if place == old.place:
            return
        wish = Wish(actor, old.owner, place, old)
        reasons = self.refusals(wish)
        answer = self.call(actor, "POST", f"bookings/{booking_id}/move", body)
        self.check_refused_move(wish, reasons, answer.code)
        if answer.ok and wish.reseats(self.model.now):
            place = self.split_stay(old, place, place_in(answer.body).start)
        self.conclude(answer, Cause("move", actor), [booking_id])
        if answer.ok:
            self.require(self.model.bookings[booking_id].place == place, Invariant.MANUAL, "not-moved", wish)
        self.check_alternatives(wish, answer.body.get("alternatives", ()))

    def split_stay(self, old, place, start):
        """Check that the time before `start` has stayed on the old seat, note that in the model, and return the rest of `place`."""
        model = self.model
        is_now = max(old.place.start, model.now - model.spaces[place.space].slot + 1) <= start <= model.now
        self.require(is_now, Invariant.MANUAL, "moved-at-another-time", start)
        if start > old.place.start:
            past = replace(old, place=replace(old.place, end=start), status="confirmed")
            added = [each for each in self.cluster.bookings() if each.id not in model.bookings]
            earlier = [each for each in added if replace(each, id=old.id) == past]
            self.require(len(earlier) == 1, Invariant.MANUAL, "past-not-kept", added)
            model.began.setdefault(old.id, old.place.start)
            model.bookings[old.id] = replace(old, place=replace(old.place, start=start))
            for each in earlier:
                model.bookings[each.id], self.made[each.id] = each, self.made[old.id]
                model.stays[each.id] = old.id
                self.note_split(each, model.bookings[old.id])
            if approved := model.approved.get(old.id):
                model.approved[old.id] = replace(approved, start=max(approved.start, start))
            self.reach("moved while seated")
        return replace(place, start=start)

    def check_refused_move(self, wish, reasons, code):
        invariant = Invariant.GIVE_BACK if wish.gives_back else Invariant.MANUAL
        self.require(code == "ok" or reasons, invariant, f"move-{code}", wish)
        self.reach(code)
        self.reach("shortened", code == "ok" and wish.gives_back)
        self.reach(
            "extended while running", code == "ok" and wish.added and wish.place.start <= self.model.now
        )

    def cancel(self, actor, booking_id):
        reasons = [*manual.cutoff(self.model, actor, self.model.bookings[booking_id])]
        answer = self.call(actor, "POST", f"bookings/{booking_id}/cancel")
        self.require(answer.ok or reasons, Invariant.GIVE_BACK, f"cancel-{answer.code}")
        self.reach(answer.code)
        self.conclude(answer, Cause("cancel", actor), [booking_id])

    def end(self, actor, booking_id):
        old, now = self.model.bookings[booking_id], self.model.now
        answer = self.call(actor, "POST", f"bookings/{booking_id}/end")
        self.require(answer.ok, Invariant.GIVE_BACK, f"end-{answer.code}")
        if answer.ok:
            left = place_in(answer.body)
            is_right = left == replace(old.place, end=left.end) and now <= left.end <= min(
                now + 60, old.place.end
            )
            self.require(is_right, Invariant.MANUAL, "end-at-another-time", left)
            self.reach("ended early", left.end < old.place.end)
        self.conclude(answer, Cause("end", actor), [booking_id])

    def check_change(self, change):
        super().check_change(change)
        old, now = change.old, self.model.now
        if old is None:
            self.made[change.new.id] = now
        if not change.became("cancelled"):
            return
        is_excused = not old.checked_in and self.model.lost(self.model.approved_place(old) or old.place)
        self.require(change.cause.actor or is_excused, Invariant.MANUAL, "cancelled-by-itself", change)
        for code in manual.cutoff(self.model, change.cause.actor, old) if change.cause.actor else ():
            self.require(False, Invariant.DIRECT, f"cancel-despite-{code}", change)
        if (minutes := now - max(old.place.start, self.made[old.id])) > 0:
            self.reach("cancelled after use")
            self.model.used[old.id] = minutes
            if minutes > SHORT_VISIT:
                self.model.visits[old.id] = replace(old.place, end=now)

    def _pick(self, pick, role):
        booking = pick_from(self.model.current(), pick)
        return self.actor_for(booking.owner, role), booking, self.model.spaces[booking.place.space]

    @precondition(has_bookings)
    @rule(pick=picks, role=roles, seat=picks)
    def change_seat(self, pick, role, seat):
        actor, booking, space = self._pick(pick, role)
        others = [each for each in space.zone_of_seat if each != booking.place.seat]
        self.move(actor, booking.id, replace(booking.place, seat=pick_from(others, seat)))

    @precondition(has_bookings)
    @rule(pick=picks, role=roles, minutes=st.sampled_from((60, -60, 120, DAY, -DAY, 240)), seat=picks)
    def change_time(self, pick, role, minutes, seat):
        actor, booking, space = self._pick(pick, role)
        place = booking.place
        seat = pick_from([place.seat, *space.zone_of_seat], seat)
        self.move(
            actor, booking.id, replace(place, seat=seat, start=place.start + minutes, end=place.end + minutes)
        )

    @precondition(has_bookings)
    @rule(pick=picks, role=roles, slots=st.sampled_from(((0, 1), (0, 3), (1, 0), (0, 2))))
    def extend(self, pick, role, slots):
        actor, booking, space = self._pick(pick, role)
        start, end = booking.place.start - slots[0] * space.slot, booking.place.end + slots[1] * space.slot
        self.move(actor, booking.id, replace(booking.place, start=start, end=end))

    @precondition(has_bookings)
    @rule(pick=picks, role=roles, slots=st.sampled_from(((1, 0), (0, 1), (2, 0), (1, 1))))
    def shorten(self, pick, role, slots):
        actor, booking, space = self._pick(pick, role)
        start, end = booking.place.start + slots[0] * space.slot, booking.place.end - slots[1] * space.slot
        if start < end:
            self.move(actor, booking.id, replace(booking.place, start=start, end=end))

    @precondition(has_bookings)
    @rule(pick=picks, role=roles)
    def cancel_one(self, pick, role):
        actor, booking, _ = self._pick(pick, role)
        self.cancel(actor, booking.id)

    @precondition(running)
    @rule(
        pick=picks, role=roles, how=st.sampled_from(("cancel", "end")), minutes=st.sampled_from((30, 0, 10))
    )
    def leave_early(self, pick, role, how, minutes):
        booking = pick_from(running(self), pick)
        self.go_to(min(self.model.now + minutes, booking.place.end - 5))
        if self.model.bookings[booking.id] in running(self):
            getattr(self, how)(self.actor_for(booking.owner, role), booking.id)

    @precondition(running)
    @rule(pick=picks, seat=picks, minutes=st.sampled_from((60, 80)))
    def move_a_seated_person(self, pick, seat, minutes):
        booking = pick_from(running(self), pick)
        self.go_to(min(self.model.now + minutes, booking.place.end - 5))
        if (booking := self.model.bookings[booking.id]) in running(self):
            seats = list(self.model.spaces[booking.place.space].zone_of_seat)
            self.move(STAFF, booking.id, replace(booking.place, seat=pick_from(seats, seat)))

    @precondition(running)
    @rule(pick=picks, role=roles, minutes=st.sampled_from((60, 180, -60)))
    def change_the_end_while_running(self, pick, role, minutes):
        booking = pick_from(running(self), pick)
        if booking.place.start < (end := booking.place.end + minutes):
            self.move(self.actor_for(booking.owner, role), booking.id, replace(booking.place, end=end))
