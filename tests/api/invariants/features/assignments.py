"""Fixed desk checks: no operation can book an assigned desk, and released days and ended assignments go to the waitlist."""

import math
from dataclasses import dataclass, field, replace
from datetime import date, timedelta

from hypothesis import strategies as st
from hypothesis.stateful import rule

from deskraft.statemachine.versions import SINCE
from tests.api.invariants.machine import Cause, Invariant, Machine, members, pick_from, picks, seats
from tests.api.invariants.manual import gained_time
from tests.api.invariants.model import ADMIN, STAFF

WEEKDAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")


@dataclass
class FixedDesk:
    holder: str
    seat: tuple[str, str]
    first: date
    last: date
    weekdays: tuple[str, ...]
    since: int
    until: float = math.inf
    released: set[date] = field(default_factory=set)

    def has(self, day):
        return self.first <= day <= self.last and WEEKDAYS[day.weekday()] in self.weekdays


class Assignments(Machine):
    def prepare(self):
        super().prepare()
        self.fixed = {}

    def _today(self, space):
        return self.model.spaces[space].date_of(self.model.now)

    def _cell_start(self):
        return self.model.now - self.model.now % 5

    def _current(self):
        return {name: desk for name, desk in self.fixed.items() if desk.until == math.inf}

    def _holds(self, desk, seat, minutes):
        days = {
            self.model.spaces[seat[0]].date_of(each) for each in minutes if desk.since <= each < desk.until
        }
        return desk.seat == seat and any(desk.has(day) and day not in desk.released for day in days)

    def _usable(self, desk, minutes):
        """Return the subset of `minutes` in which the holder can use the desk: assigned, in service and not occupied by a booking."""
        space = self.model.spaces[desk.seat[0]]
        places = [place for each in self.model.bookings.values() for place in self.model.held(each)]
        lost = [each for each in places if (each.space, each.seat) == desk.seat]
        lost += [space.outages[desk.seat[1]]] if desk.seat[1] in space.outages else []
        free = set(minutes).difference(*(each.time for each in lost))
        return {each for each in free if self._holds(desk, desk.seat, [each])}

    def _second_seat(self, desk, space_id, minutes):
        """Return a set with the refusal code if the fixed desk's holder may not book a second desk in these minutes, else an empty set."""
        home, both = self.model.spaces[desk.seat[0]], self._usable(desk, minutes)
        if space_id == home.id:
            only_one = self.model.policy(desk.holder, home.id).get("one_seat_at_a_time")
            return {"seated-elsewhere"} if both and only_one else set()
        exclusive = any(
            each.policy.get("one_seat_everywhere") for each in (home, self.model.spaces[space_id])
        )
        return {"seated-in-another-space"} if exclusive and any(map(home.is_open, both)) else set()

    def has_fixed_desk(self, owner, place):
        return any(
            desk.holder == owner
            and desk.seat[0] == place.space
            and place.seat in ("", desk.seat[1])
            and self._usable(desk, place.time) == place.time
            for desk in self.fixed.values()
        )

    def has_new_fixed_desk(self, wait):
        return any(
            desk.holder == wait.owner
            and desk.since + 5 > wait.joined_at
            and self._usable(desk, wait.place.time)
            for desk in self.fixed.values()
        )

    def refusals(self, wish):
        found, place = super().refusals(wish), wish.place
        for desk in self.fixed.values():
            if desk.holder == wish.owner and wish.actor != ADMIN and not self.model.is_room(place):
                found |= (second := self._second_seat(desk, place.space, gained_time(self.model, wish)))
                self.reach("second seat refused", second)
        kept = self.model.held(self.model.bookings[wish.old.id]) if wish.old else []
        gained = wish.needed(self.model.now).time.difference(
            *(each.time for each in kept if each.seat == place.seat)
        )
        if any(self._holds(each, (place.space, place.seat), gained) for each in self.fixed.values()):
            self.reach("fixed desk refused")
            return found | {"seat-taken"}
        return found

    def check_settled(self):
        for desk in self._current().values():
            if desk.seat[1] in self.model.spaces[desk.seat[0]].retired_seats:
                desk.until = self._cell_start()
        super().check_settled()

    def assign(self, holder, seat, days, weekdays, if_affected):
        today = self._today(seat[0])
        first = today + timedelta(days)
        desk = FixedDesk(holder, seat, first, first + timedelta(7), weekdays, self._cell_start())
        body = {"seat_id": seat[1], "user_id": self.cluster.ids[holder], "weekdays": weekdays}
        body |= {"from": str(desk.first), "until": str(desk.last)}
        path, listed = f"spaces/{seat[0]}/assignments", []
        answer = self.call(STAFF, "POST", path, body)
        if answer.code == "affected-changed":
            affected = answer.body["affected"]
            listed = [each["id"] for each in affected["bookings"]]
            consent = {"affected_token": affected["token"], "if_affected": if_affected}
            answer = self.call(STAFF, "POST", path, body | consent)
        dates = [first + timedelta(each) for each in range(8) if desk.has(first + timedelta(each))]
        clashes = any(each.seat == seat and any(map(each.has, dates)) for each in self._current().values())
        retired = seat[1] in self.model.spaces[seat[0]].retired_seats
        is_room = seat[1] in self.model.spaces[seat[0]].rooms
        self.require(
            answer.ok != (clashes or retired or is_room), Invariant.MANUAL, f"assign-{answer.code}", desk
        )
        if answer.ok:
            in_the_way = {
                each.id
                for each in self.model.current()
                for at in self.model.held(each)
                if at.end > self.model.now and self._holds(desk, (at.space, at.seat), at.time)
            }
            self.require(set(listed) == in_the_way, Invariant.MANUAL, "assign-lists-others", listed)
            self.fixed[answer.body["id"]] = desk
        self.observe(Cause("revoke", STAFF), listed if if_affected == "cancel" else [])

    def change_days(self, name, action, day):
        desk = self.fixed[name]
        space = self.model.spaces[desk.seat[0]]
        is_booked = day in desk.released and any(
            space.date_of(minute) == day
            for booking in self.model.bookings.values()
            for place in self.model.held(booking)
            if (place.space, place.seat) == desk.seat
            for minute in place.time
            if minute + 5 > self.model.now
        )
        regained = replace(desk, first=day, last=day, released=set())
        is_seated = day in desk.released and any(
            self._second_seat(
                regained, place.space, {each for each in place.time if each + 5 > self.model.now}
            )
            for booking in self.model.bookings.values()
            for place in self.model.held(booking)
            if booking.owner == desk.holder and not self.model.is_room(place)
        )
        answer = self.call(
            desk.holder, "POST", f"spaces/{space.id}/assignments/{name}/{action}", {"first": str(day)}
        )
        allowed = desk.has(day) and not (action == "reclaim" and (is_booked or is_seated))
        self.require(answer.ok == allowed, Invariant.MANUAL, f"{action}-{answer.code}", desk)
        if answer.ok:
            (desk.released.add if action == "release" else desk.released.discard)(day)
        self.conclude(answer, Cause(action, desk.holder), ())

    def end_assignment(self, name):
        answer = self.call(STAFF, "DELETE", f"spaces/{self.fixed[name].seat[0]}/assignments/{name}")
        self.require(answer.ok, Invariant.MANUAL, f"unassign-{answer.code}")
        self.fixed[name].until = self._cell_start()
        self.observe()

    @rule(
        holder=members,
        seat=seats,
        days=st.sampled_from((1, 0, 2)),
        weekdays=st.sampled_from((WEEKDAYS, ("mon", "wed"), ("sun", "tue"))),
        if_affected=st.sampled_from(("keep", "cancel")),
        action=st.sampled_from(("release", "assign", "reclaim", "release", "reclaim", "end")),
        pick=picks,
    )
    def change_a_fixed_desk(self, holder, seat, days, weekdays, if_affected, action, pick):
        if self.cluster.state.version < SINCE["AssignSeat"]:
            return
        current = list(self._current())
        if action == "assign" or not current:
            self.assign(holder, seat, days, weekdays, if_affected)
        elif action == "end":
            self.end_assignment(pick_from(current, pick))
        else:
            name = pick_from(current, pick)
            self.change_days(name, action, self._today(self.fixed[name].seat[0]) + timedelta(days))
