"""Room hour checks: a separate small model predicts the cost of each room booking and each member's balance."""

from dataclasses import dataclass, replace

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants.machine import Invariant, Machine, pick_from, picks
from tests.api.invariants.model import STAFF, instant

HOUR, GRACE = 60, 15
ROOMS = {"ann": "N1", "bob": "N2"}  # Each member has a dedicated room, in a space that never closes.
owners = st.sampled_from(list(ROOMS))
offsets, lengths = st.sampled_from((1, 1, 2, 4)), st.sampled_from((3, 2, 1))


@dataclass(frozen=True)
class Use:
    owner: str
    start: int
    end: int
    live: bool = True
    forfeited: frozenset = frozenset()  # Hours that stay charged even if the booking is changed or cancelled.

    @property
    def held(self):
        return frozenset(range(self.start, self.end, HOUR) if self.live else ())

    @property
    def paid_minutes(self):
        return HOUR * len(self.held | self.forfeited)

    def given_up(self):
        return replace(self, live=False, forfeited=self.held | self.forfeited)


def _paid_minutes(uses, owner):
    return sum(each.paid_minutes for each in uses.values() if each.owner == owner)


def charge_in(machine, unit):
    """Make the members' seats cost room hours or desk hours."""
    for seat in ROOMS.values() if unit == "room_hour" else ():
        machine.configure("PATCH", f"spaces/night/seats/{seat}", {"kind": "room", "capacity": 2})
    policy = {"passes_required": True, "desks_by_hour": unit == "desk_hour", "one_seat_at_a_time": False}
    machine.configure("PATCH", "spaces/night", {"policy": policy})


class RoomHours(Machine):
    """A state machine for room hour passes. It runs alone, because the other features' model of charging covers only desk days."""

    unit = "room_hour"

    def prepare(self):
        super().prepare()
        self.uses, self.granted = {}, dict.fromkeys(ROOMS, 0)
        for owner in ROOMS:
            self.grant(owner, 3.5)
        charge_in(self, self.unit)
        self.configure("POST", "spaces/night/checkin", {"grace_minutes": GRACE})

    def _left(self, owner):
        return self.granted[owner] - _paid_minutes(self.uses, owner)

    def _current(self):
        return [(name, each) for name, each in self.uses.items() if each.live and each.end > self.model.now]

    def _check(self):
        for owner in ROOMS:
            (found,) = self.call(owner, "GET", "me/passes").body["balances"]
            expected = self._left(owner) / HOUR
            self.require(found["balance"] == expected, Invariant.PASSES, "hours-differ", (found, expected))
        self.require(not (wrong := violations(self.cluster.state)), Invariant.PASSES, "unbalanced", wrong)

    def _request(self, wanted, name=""):
        """Create a booking, or move the booking with id `name`. Check the quoted cost beforehand and the balances afterwards."""
        after = self._with(wanted, name)
        more = _paid_minutes(after, wanted.owner) - _paid_minutes(self.uses, wanted.owner)
        others = [each for other, each in self._current() if other != name and each.owner == wanted.owner]
        reasons = {
            "no-pass": more > self._left(wanted.owner),
            "seat-taken": any(each.start < wanted.end and wanted.start < each.end for each in others),
        }
        seat, start, slots = ROOMS[wanted.owner], instant(wanted.start), (wanted.end - wanted.start) // HOUR
        query = f"seat_id={seat}&starts_at={start.replace('+', '%2B')}&slots={slots}"
        cost = self.call(
            wanted.owner, "GET", f"spaces/night/cost?{query}" + (name and f"&booking_id={name}")
        ).body
        shown = cost["amount"] * HOUR, cost["affordable"]
        self.require(shown == (more, not reasons["no-pass"]), Invariant.PASSES, "cost-differs", (cost, more))
        body = {"seat_id": seat, "starts_at": start, "slots": slots} | ({} if name else {"space_id": "night"})
        answer = self.call(wanted.owner, "POST", f"bookings/{name}/move" if name else "bookings", body)
        is_right = reasons.get(answer.code) if any(reasons.values()) else answer.ok
        self.require(is_right, Invariant.PASSES, f"room-{answer.code}", reasons)
        self.reach(("moved" if name else "booked") if answer.ok else answer.code)
        if answer.ok:
            self.uses = {other or answer.body["id"]: each for other, each in after.items()}
        self._check()

    def _with(self, wanted, name):
        """Return the model's room bookings, keyed by id, after storing `wanted` under the id `name`.

        Hours that the owner paid for but gave up without a refund are credited to an overlapping new booking, so they are not paid twice.
        """
        uses = dict(self.uses)
        added = wanted.held - wanted.forfeited - (uses[name].held if name else set())
        for other, each in self.uses.items():
            if other != name and each.owner == wanted.owner:
                reused = added & (each.forfeited - each.held)
                uses[other] = replace(each, forfeited=each.forfeited - reused)
                wanted, added = replace(wanted, forfeited=wanted.forfeited | reused), added - reused
        return uses | {name: wanted}

    def _slot(self, offset):
        return (self.model.now // HOUR + offset) * HOUR

    @rule(owner=owners, hours=st.sampled_from((2, 0.5, 4)))
    def grant(self, owner, hours):
        body = {"user_id": self.cluster.ids[owner], "unit": self.unit, "amount": hours}
        assert self.call(STAFF, "POST", "admin/passes", body).ok
        self.granted[owner] += hours * HOUR

    @rule(owner=owners, offset=offsets, slots=lengths)
    def book_room(self, owner, offset, slots):
        self._request(Use(owner, self._slot(offset), self._slot(offset + slots)))

    @precondition(_current)
    @rule(pick=picks, offset=offsets, slots=lengths)
    def move_or_extend(self, pick, offset, slots):
        name, use = pick_from(self._current(), pick)
        if use.start > self.model.now:
            self._request(replace(use, start=self._slot(offset), end=self._slot(offset + slots)), name)
        else:
            self._request(replace(use, end=self._slot(slots)), name)

    @precondition(_current)
    @rule(pick=picks, action=st.sampled_from(("cancel", "end")))
    def cancel_booking(self, pick, action):
        """Cancel or end a booking. A booking that has started is charged to the end of the current slot."""
        name, use = pick_from(self._current(), pick)
        has_begun = use.start < self.model.now
        action = action if has_begun else "cancel"
        assert self.call(use.owner, "POST", f"bookings/{name}/{action}").ok
        rest = replace(use, end=self._slot(1) if has_begun else use.start)
        self.uses[name] = rest if action == "end" else rest.given_up()
        self.reach("left early" if has_begun else "refunded", self.uses[name].end < use.end)
        self._check()

    @rule(comes=st.sampled_from((True, True, False)), then=st.sampled_from(("end", "", "cancel")))
    def next_hour(self, comes, then):
        """Advance to the next hour plus the grace period. Bookings without a check-in are released and charged in full."""
        hour = self._slot(1)
        self.cluster.set_clock(hour)
        for name, use in self._current():
            if use.start == hour:
                assert not comes or self.call(use.owner, "POST", f"bookings/{name}/checkin").ok
                self.uses[name] = use if comes else use.given_up()
                self.reach("no-show", not comes)
        self.model.now = hour + GRACE
        self.cluster.set_clock(self.model.now)
        self._check()
        if then and (running := [at for at, (_, use) in enumerate(self._current()) if use.start <= hour]):
            self.cancel_booking(running[0], then)
