"""Waitlist checks: no entry is dropped without a reason, and no member keeps waiting for a seat that the member could book."""

from dataclasses import dataclass, field, replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from deskraft.statemachine import gates
from tests.api.invariants import manual
from tests.api.invariants.machine import (
    Cause,
    Invariant,
    Machine,
    has_bookings,
    members,
    pick_from,
    picks,
    roles,
    spaces,
    times,
)
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import GUEST, STAFF, Place

MAX_DECLINES = 3
MAX_ENTRIES = 20  # Per member.
# A waitlist promotion counts as late if it comes less than this many minutes before the booking's cancellation cutoff.
PROMOTION_NOTICE = 60


@dataclass
class Wait:
    owner: str
    place: Place
    rooms: frozenset[str]  # The space's rooms, which an entry for "any seat" never matches.
    # The id of the pending booking that a promotion created, until staff approve or decline it.
    request_id: str = ""
    # Seats for which staff declined this entry's promotion.
    declined: list[str] = field(default_factory=list)
    is_late: bool = False  # The entry has outlasted its start, and `place` has only the later slots.
    joined_at: int = 0
    placed_ids: set[str] = field(default_factory=set)  # The bookings made, moved or restored since joining.

    def takes(self, place):
        return (
            place.space == self.place.space
            and (self.place.seat == place.seat or not (self.place.seat or place.seat in self.rooms))
            and place.covers(self.place)
        )


class Waitlist(Machine):
    def prepare(self):
        super().prepare()
        self.waits = {}
        self.promoted_ids = set()
        self.is_joining = False

    def wait(self, actor, owner, place):
        rooms = self.model.spaces[place.space].rooms
        answer = self.call(actor, "POST", "waitlist", self.body_of(place) | self.for_whom(actor, owner))
        if answer.ok:
            self.waits.setdefault(answer.body["id"], Wait(owner, place, rooms, joined_at=self.model.now))
        elif answer.code == "too-many-waiting":
            entries = [wait for wait in self.waits.values() if wait.owner == owner]
            self.require(len(entries) >= MAX_ENTRIES, Invariant.WAITLIST, "join-too-many-waiting", place)
            self.reach("too-many-waiting")
        elif not (
            self.has_fixed_desk(owner, place)
            or any(map(Wait(owner, place, rooms).takes, self._held_by(owner)))
        ):
            self.require(
                not self._seats_for(Wait(owner, place, rooms)),
                Invariant.WAITLIST,
                f"join-{answer.code}",
                place,
            )
        # If joining the waitlist books a seat at once, the response shows that booking, so it does not count as unseen by the owner.
        self.is_joining = True
        self.conclude(answer, Cause("wait", actor), ())
        self.is_joining = False

    def has_fixed_desk(self, _owner, _place):
        return False

    def has_new_fixed_desk(self, _wait):
        return False

    def stop_waiting(self, matches):
        self.waits = {name: wait for name, wait in self.waits.items() if not matches(wait)}

    def _held_by(self, owner):
        return [
            place for each in self.model.current() if each.owner == owner for place in self.model.held(each)
        ]

    def _is_seated(self, wait):
        """Return whether the owner has a seat at that time that may keep the entry from a promotion."""
        is_room = wait.place.seat in wait.rooms
        if self.cluster.state.version >= gates.BOOKING_PAUSES_WAIT:
            return (not is_room and self.has_new_fixed_desk(wait)) or any(
                place.overlaps(wait.place)
                and self.model.is_room(place) == is_room
                and self.model.lost(place).isdisjoint(wait.place.time)
                for each in self.model.current()
                if each.owner == wait.owner
                and (wait.is_late or each.id in self.promoted_ids | wait.placed_ids)
                for place in self.model.held(each)
            )
        return self.cluster.state.version >= gates.ONE_PROMOTION_AT_A_TIME and any(
            each.owner == wait.owner
            and each.place.overlaps(wait.place)
            and self.model.is_room(each.place) == is_room
            and (wait.is_late or each.id in self.promoted_ids)
            for each in self.model.current()
        )

    def _is_alternative(self, wait, booking):
        return (
            self.cluster.state.version >= gates.ONE_PROMOTION_AT_A_TIME
            and booking.status == "confirmed"
            and booking.place.covers(wait.place)
            and self.model.is_room(booking.place) == (wait.place.seat in wait.rooms)
        )

    def _is_served_elsewhere(self, wait, change):
        """Return whether the owner of an entry for any desk has just got a confirmed one in another space."""
        old, new = change.old, change.new
        had = old and old.live and self.model.approved_place(old)
        return (
            gates.DESK_ENDS_WAITS_ELSEWHERE <= self.cluster.state.version < gates.BOOKING_PAUSES_WAIT
            and (new.owner, new.status, wait.place.seat) == (wait.owner, "confirmed", "")
            and new.place.space != wait.place.space
            and new.place.covers(wait.place)
            and not self.model.is_room(new.place)
            and not (had and had.covers(wait.place))
        )

    def _seats_for(self, wait):
        if self._is_seated(wait):
            return []
        space = self.model.spaces[wait.place.space]
        seats = (
            [wait.place.seat]
            if wait.place.seat
            else [each for each in space.zone_of_seat if each not in space.rooms]
        )
        wishes = [Wish(wait.owner, wait.owner, replace(wait.place, seat=each)) for each in seats]
        return [
            each.place.seat for each in wishes if not (self.refusals(each) or self._was_declined(wait, each))
        ]

    def _was_declined(self, wait, wish):
        excluded = wish.place.seat in wait.declined or len(wait.declined) >= MAX_DECLINES
        return excluded and manual.approval_minutes(self.model, wish)

    def check_change(self, change):
        super().check_change(change)
        new = change.new
        is_promotion = change.old is None and not change.cause.actor
        promoted = self._promoted_entry(new) if is_promotion else None
        if is_promotion and not self.is_joining:
            minutes = self.model.policy(new.owner, new.place.space, new.place.seat).get(
                "cancel_cutoff_minutes", 0
            )
            if (
                new.id in self.model.promoted_late
                or self.model.now > new.place.start - minutes - PROMOTION_NOTICE
            ):
                self.model.unseen.add(new.id)
        for name, wait in list(self.waits.items()):
            if change.places or (new.live and not change.old.live):
                wait.placed_ids.add(new.id)
            if name == promoted and new.status == "requested" and not wait.place.seat:
                wait.request_id = new.id
            elif wait.request_id == new.id and new.status != "requested":
                self._request_decided(name, wait, new)
            elif not wait.request_id and self._is_served_elsewhere(wait, change):
                self.reach("wait ended by a desk in another space")
                del self.waits[name]
            elif not wait.request_id and change.places and wait.owner == new.owner:
                is_served = wait.takes(new.place) or (is_promotion and self._is_alternative(wait, new))
                if is_served:
                    del self.waits[name]

    def _request_decided(self, name, wait, booking):
        others = [each for each in self.model.current() if each.owner == wait.owner and each.id != booking.id]
        has_a_seat = any(wait.takes(each.place) for each in others) or self.has_fixed_desk(
            wait.owner, wait.place
        )
        if booking.status == "declined" and wait.takes(booking.place) and not has_a_seat:
            self.reach("promotion declined")
            wait.request_id = ""
            wait.declined.append(booking.place.seat)
        else:
            del self.waits[name]

    def _promoted_entry(self, booking):
        entries = self.cluster.waitlist()
        self.promoted_ids.add(booking.id)
        for wait in self.waits.values():
            is_rest = wait.place.start < booking.place.start and wait.place.end == booking.place.end
            if wait.owner == booking.owner and is_rest and self._may_wait_on(wait):
                wait.place, wait.is_late = replace(wait.place, start=booking.place.start), True
        fitting = [
            name
            for name, wait in self.waits.items()
            if wait.owner == booking.owner and wait.takes(booking.place)
        ]
        self.require(fitting, Invariant.MANUAL, "booked-by-itself", booking)
        self.reach("promoted")
        if all(self.waits[name].is_late for name in fitting):
            self.reach("promoted late")
            self.model.promoted_late.add(booking.id)
        return next((name for name in fitting if entries.get(name) == ("promoted", booking.id)), None)

    def check_settled(self):
        super().check_settled()
        entries = self.cluster.waitlist()
        for name, wait in list(self.waits.items()):
            if wait.place.start <= self.model.now or (wait.is_late and not wait.request_id):
                self._follow_late_entry(name, wait, is_waiting=entries.get(name, ("",))[0] == "waiting")
        for name, wait in list(self.waits.items()):
            if wait.request_id:
                continue
            if self.has_fixed_desk(wait.owner, wait.place):
                del self.waits[name]
                self.require(name not in entries, Invariant.WAITLIST, "waits-for-own-desk", wait)
            elif entries.get(name, ("",))[0] != "waiting":
                del self.waits[name]
                self.require(
                    False,
                    Invariant.WAITLIST,
                    "place-lost-by-decline" if wait.declined else "place-lost",
                    wait,
                )
            elif not wait.is_late:
                self.require(not self._seats_for(wait), Invariant.WAITLIST, "seat-stays-free", wait)

    def _may_wait_on(self, wait):
        return (
            wait.place.start <= self.model.now
            and self.cluster.state.version >= gates.WAITLIST_AWAITS_NO_SHOWS
        )

    def _follow_late_entry(self, name, wait, *, is_waiting):
        """Check that an entry whose time has begun has ended, or waits only for its slots that have not begun."""
        if not is_waiting:
            del self.waits[name]
            return
        rest = self.cluster.waited_place(name)
        is_rest = rest.start > self.model.now and rest == replace(wait.place, start=rest.start)
        may_wait = wait.is_late or (self._may_wait_on(wait) and self.model.spaces[rest.space].grace)
        self.require(is_rest and may_wait, Invariant.WAITLIST, "waits-after-its-start", wait)
        wait.place, wait.is_late = rest, True

    @precondition(has_bookings)
    @rule(owner=members, role=roles, pick=picks, any_seat=st.booleans())
    def wait_for_a_booked_place(self, owner, role, pick, any_seat):
        place = self.in_whole_slots(pick_from(self.model.current(), pick).place)
        self.wait(self.actor_for(owner, role), owner, replace(place, seat="") if any_seat else place)

    @rule(owners=st.lists(members, min_size=1, max_size=3), space=spaces, time=times)
    def wait_for_a_full_house(self, owners, space, time):
        """Fill every seat outside a zone with a guest booking, then put the members on the waitlist for any seat."""
        for seat, zone in self.model.spaces[space].zone_of_seat.items():
            if not zone:
                self.book(Wish(STAFF, GUEST, self.place_at((space, seat), time)))
        for owner in owners:
            self.wait(owner, owner, self.place_at((space, ""), time))

    @precondition(lambda machine: machine.waits)
    @rule(pick=picks, how=st.sampled_from(("free", "free", "leave", "free")))
    def end_a_wait(self, pick, how):
        """Remove a member from the waitlist, or cancel a booking that overlaps the time that the member is waiting for."""
        name, wait = pick_from(list(self.waits.items()), pick)
        if how == "leave":
            del self.waits[name]
            answer = self.call(wait.owner, "POST", f"waitlist/{name}/leave")
            self.require(answer.ok, Invariant.GIVE_BACK, f"leave-{answer.code}")
            self.observe()
        elif rivals := [each for each in self.model.current() if each.place.overlaps(wait.place)]:
            booking = pick_from(rivals, pick)
            self.cancel(self.actor_for(booking.owner, "owner"), booking.id)
