"""Suggestions, alternatives and free slots: check every offer against the model, then book one offer."""

from dataclasses import replace

from hypothesis.stateful import precondition, rule

from tests.api.invariants.machine import (
    Invariant,
    Machine,
    has_bookings,
    members,
    pick_from,
    picks,
    place_in,
    roles,
    spaces,
    times,
)
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import Place, minute_of


class Offers(Machine):
    def _check_offers(self, kind, wishes):
        self.offered = wishes
        for wish in wishes:
            self.reach(f"{kind} offered")
            for code in self.refusals(wish):
                self.require(False, Invariant.OFFER, f"{kind}-{code}", wish)

    def _take_offer(self, pick):
        if self.offered:
            self.book(pick_from(self.offered, pick), Invariant.OFFER)

    def check_alternatives(self, wish, alternatives):
        self._check_offers("alternative", [replace(wish, place=place_in(each)) for each in alternatives])

    @precondition(has_bookings)
    @rule(owner=members, role=roles, pick=picks, choice=picks)
    def book_an_alternative(self, owner, role, pick, choice):
        taken = self.in_whole_slots(pick_from(self.model.current(), pick).place)
        self.book(Wish(self.actor_for(owner, role), owner, taken))
        self._take_offer(choice)

    @rule(owner=members, space=spaces, time=times, choice=picks)
    def book_a_suggestion(self, owner, space, time, choice):
        start = self.place_at((space, ""), time).start
        local, here = self.model.spaces[space].local(start), start <= self.model.now
        query = (
            f"space_id={space}&date={local:%Y-%m-%d}&time={local:%H:%M}&slots={time[2]}" + "&here=true" * here
        )
        items = self.call(owner, "GET", f"suggestions?{query}").body.get("items", ())
        self._check_offers("suggestion", [Wish(owner, owner, place_in(each), here=here) for each in items])
        self._take_offer(choice)

    @rule(owner=members, space=spaces, time=times, choice=picks)
    def book_a_free_slot(self, owner, space, time, choice):
        """Check the slots that the web page would offer, then book one. The page offers free slots, including the current one,
        that have no entry in `refusals`.
        """
        day = self.model.spaces[space].date_of(self.place_at((space, ""), time).start)
        view = self.call(owner, "GET", f"spaces/{space}/availability?date={day}").body
        running, offers = view.get("running") or {}, []
        for number, slot in enumerate(view["slots"]):
            here = number == running.get("slot")
            start, end = minute_of(slot["starts_at"]), minute_of(slot["ends_at"])
            for seat in view["seats"]:
                wish = Wish(owner, owner, Place(space, seat["id"], start, end), here=here)
                refusals = view.get("room_refusals" if self.model.is_room(wish.place) else "refusals")
                refusal = refusals and refusals[number]
                is_free = seat["id"] in running["free"] if here else seat["slots"][number] == "free"
                if is_free and not refusal and seat["id"] not in view.get("no_pass_seats", ()):
                    offers.append(wish)
                else:
                    self.require(self.refusals(wish), Invariant.MANUAL, "slot-withheld", wish)
        self._check_offers("slot", offers)
        self._take_offer(choice)
