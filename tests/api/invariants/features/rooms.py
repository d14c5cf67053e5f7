"""Meeting room checks: rooms combined with all other features, and a small model that predicts which meetings each user's
booking list shows.
"""

from dataclasses import dataclass, replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from scripts.tools.model.rooms import violations
from tests.api.invariants.features.settings import NO_LIMITS, personal_policies, policies
from tests.api.invariants.machine import Invariant, Machine, members, pick_from, picks, spaces, times
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import GUEST, MEMBERS, STAFF

CAPACITIES = {"A1": 0, "A2": 2, "R1": 3}  # A capacity of 0 marks a desk.
ROOM_HOURS_A_DAY = 2
ROOMS = frozenset(("R1", "T1"))  # The seats that `AmongDesks` turns into rooms.
seats = st.sampled_from(("R1", "A2", "R1", "A1"))
hours = st.integers(9, 15)
lists = st.sets(st.sampled_from((*MEMBERS, "Guest")), max_size=3)


@dataclass(frozen=True)
class Meeting:
    owner: str
    seat: str
    hour: int
    invited: frozenset = frozenset()
    declined: frozenset = frozenset()


class AmongDesks(Machine):
    """Turns two office seats into rooms, so that all other features exercise rooms. One needs approval; the other is reserved for a group."""

    def prepare(self):
        super().prepare()
        for seat in ROOMS:
            self.change_space("office", f"/seats/{seat}", {"kind": "room", "capacity": 4}, rooms=ROOMS)
        self.set_room_rules({"daily_minutes": 240}, 15)

    @rule(space=spaces, policy=policies)
    def set_policy(self, space, policy):
        """Set the space's policy and copy the office's to its rooms, so that steps that target a limit also hit the room limits."""
        super().set_policy(space, policy)
        if space == "office" and "approval_minutes" in policy:
            self.set_room_rules(policy, self.model.spaces[space].room_gap)

    @rule(policy=personal_policies, gap=st.sampled_from((15, 0, 90)))
    def set_room_rules(self, policy, gap):
        policy = {name: value for name, value in policy.items() if name != "one_seat_everywhere"}
        body = {"room_policy": NO_LIMITS | policy, "room_gap_minutes": gap}
        self.change_space("office", "", body, room_policy=policy, room_gap=gap)

    @rule(owner=members, seat=st.sampled_from(sorted(ROOMS)), time=times, shift=st.sampled_from((1, 0, -1)))
    def wait_at_or_beside_a_meeting(self, owner, seat, time, shift):
        place = self.place_at(("office", seat), time)
        name, minutes = self.book(Wish(STAFF, GUEST, place)), shift * (place.end - place.start)
        self.wait(owner, owner, replace(place, start=place.start + minutes, end=place.end + minutes))
        if name is not None:
            self.cancel(STAFF, name)

    def check_change(self, change):
        super().check_change(change)
        if self.model.is_room(change.new.place):
            how = change.cause.action or ("promotion" if change.old is None else change.new.status)
            self.reach(f"room: {how}")


class Rooms(Machine):
    """A state machine for meeting attendees and room capacity. It runs without the other features."""

    def prepare(self):
        super().prepare()
        self.meetings = {}
        for seat in filter(CAPACITIES.get, CAPACITIES):
            self.configure(
                "PATCH", f"spaces/office/seats/{seat}", {"kind": "room", "capacity": CAPACITIES[seat]}
            )
        limits = {"room_policy": {"daily_minutes": 60 * ROOM_HOURS_A_DAY}, "room_gap_minutes": 15}
        self.configure("PATCH", "spaces/office", limits | {"policy": {"one_seat_at_a_time": True}})

    def _refusals(self, wanted, booking_id=None):
        capacity, coming = CAPACITIES[wanted.seat], len(wanted.invited - wanted.declined)
        others = [each for name, each in self.meetings.items() if name != booking_id]
        distances = {abs(each.hour - wanted.hour) for each in others if each.seat == wanted.seat}
        own_rooms = sum(each.owner == wanted.owner and CAPACITIES[each.seat] > 0 for each in others)
        before = self.meetings.get(booking_id, wanted)
        reasons = {
            "seat-taken": 0 in distances,
            "seated-elsewhere": not capacity and Meeting(wanted.owner, wanted.seat, wanted.hour) in others,
            "room-gap": capacity and 1 in distances,
            "too-much-that-day": capacity and own_rooms >= ROOM_HOURS_A_DAY,
            "not-a-room": coming and not capacity,
            "over-capacity": capacity and coming >= capacity,
            "other-kind": bool(capacity) != bool(CAPACITIES[before.seat]),
        }
        return {code for code, applies in reasons.items() if applies}

    def _expect(self, answer, wanted, booking_id=None):
        codes = self._refusals(wanted, booking_id)
        self.require(
            answer.code in codes if codes else answer.ok, Invariant.MANUAL, f"room-{answer.code}", codes
        )
        self.reach("granted" if answer.ok else answer.code)
        if answer.ok:
            self.meetings[answer.body["id"]] = wanted
        self.cluster.finish_deferred_work()
        self.require(not (found := violations(self.cluster.state)), Invariant.MANUAL, "rooms", found)

    def _attendees(self, names):
        return [
            {"user_id": self.cluster.ids[each]} if each in MEMBERS else {"name": each}
            for each in sorted(names)
        ]

    def _pick(self, pick):
        return pick_from(list(self.meetings.items()), pick)

    @rule(owner=members, seat=seats, hour=hours, names=lists)
    def book_room(self, owner, seat, hour, names):
        wanted = Meeting(owner, seat, hour, frozenset(names - {owner}))
        body = _place(wanted) | {"space_id": "office", "attendees": self._attendees(wanted.invited)}
        self._expect(self.call(owner, "POST", "bookings", body), wanted)

    @precondition(lambda self: self.meetings)
    @rule(pick=picks, seat=seats, hour=hours)
    def move_meeting(self, pick, seat, hour):
        name, before = self._pick(pick)
        wanted = replace(before, seat=seat, hour=hour)
        answer = self.call(before.owner, "POST", f"bookings/{name}/move", _place(wanted))
        self._expect(answer, wanted, name)
        if answer.ok and hour != before.hour:
            # Moving a meeting to a new time re-invites the attendees who declined, in list order, up to the room's capacity.
            free = max(0, CAPACITIES[seat] - 1 - len(before.invited - before.declined))
            self.meetings[name] = replace(wanted, declined=frozenset(sorted(before.declined)[free:]))

    @precondition(lambda self: self.meetings)
    @rule(pick=picks, names=lists)
    def invite(self, pick, names):
        name, before = self._pick(pick)
        invited = frozenset(names - {before.owner})
        answer = self.call(
            before.owner, "PUT", f"bookings/{name}/attendees", {"attendees": self._attendees(invited)}
        )
        self._expect(answer, replace(before, invited=invited, declined=before.declined & invited), name)

    @precondition(lambda self: self.meetings)
    @rule(pick=picks, who=members)
    def decline_or_cancel(self, pick, who):
        name, before = self._pick(pick)
        if who == before.owner:
            assert self.call(who, "POST", f"bookings/{name}/cancel").ok
            del self.meetings[name]
            return
        answer = self.call(who, "POST", f"bookings/{name}/attendees/decline")
        self.require(answer.ok == (who in before.invited), Invariant.MANUAL, f"decline-{answer.code}")
        self.reach("declined", answer.ok)
        self.meetings[name] = replace(before, declined=before.declined | ({who} & before.invited))

    @rule(who=members)
    def read_bookings(self, who):
        listed = {each["id"] for each in self.call(who, "GET", "bookings?status=confirmed").body["items"]}
        expected = {
            name
            for name, each in self.meetings.items()
            if who in {each.owner} | (each.invited - each.declined)
        }
        self.require(listed == expected, Invariant.MANUAL, "meetings-listed", (listed, expected))


def _place(meeting):
    return {"seat_id": meeting.seat, "starts_at": f"2026-11-30T{meeting.hour:02}:00:00+03:00"}
