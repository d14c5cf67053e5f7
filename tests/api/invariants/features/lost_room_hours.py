"""Checks of room hours that the office takes: a small model predicts, to five minutes, what each disrupted meeting costs."""

from dataclasses import dataclass, field

from hypothesis import strategies as st
from hypothesis.stateful import initialize, precondition, rule

from scripts.tools.model.passes import violations
from tests.api.invariants.features.room_hours import HOUR, ROOMS, charge_in, owners
from tests.api.invariants.machine import Invariant, Machine, clock, pick_from, picks
from tests.api.invariants.model import ADMIN, DAY, STAFF, instant

GRANTED_HOURS = 1000
consents = st.sampled_from(("keep", "keep", "keep", "cancel"))


def steps(start, end):
    return set(range(start, end, 5))


@dataclass
class Meeting:
    """A room booking. Each set holds the start minutes of five-minute steps."""

    owner: str
    start: int
    end: int
    paid: set
    lost: set = field(default_factory=set)
    live: bool = True


class LostRoomHours(Machine):
    """A state machine for outages, closures and later edits under paid meetings. It runs alone, and without check-in."""

    unit = "room_hour"

    def prepare(self):
        super().prepare()
        self.meetings, self.closed = {}, set()
        self.outages = {owner: set() for owner in ROOMS}
        for owner in ROOMS:
            grant = {"user_id": self.cluster.ids[owner], "unit": self.unit, "amount": GRANTED_HOURS}
            assert self.call(STAFF, "POST", "admin/passes", grant).ok
        charge_in(self, self.unit)

    def _slot(self, offset):
        return (self.model.now // HOUR + offset) * HOUR

    def _current(self):
        return [(name, it) for name, it in self.meetings.items() if it.live and it.end > self.model.now]

    def _passed(self, minutes):
        return {minute for minute in minutes if minute < self.model.now}

    def _settle(self):
        """Note what each meeting has lost, refund the meetings that are over, and compare the balances.

        Past time stays refundable even if its outage or closure is removed.
        An outage can be entered after the fact, but a closure begins with the running slot.
        """
        self.cluster.finish_deferred_work()
        for _, meeting in self._current():
            unusable = self.outages[meeting.owner] | {step for step in self.closed if step >= self._slot(0)}
            self.reach("loss outlasted its cause", self._passed(meeting.lost) - unusable)
            meeting.lost = (self._passed(meeting.lost) | unusable) & steps(meeting.start, meeting.end)
        for meeting in self.meetings.values():
            if meeting.live and max(meeting.paid, default=0) < self.model.now:
                self.reach("refunded at the end", meeting.paid & meeting.lost)
                meeting.paid -= meeting.lost
        for owner in ROOMS:
            (found,) = self.call(owner, "GET", "me/passes").body["balances"]
            expected = 5 * sum(len(it.paid) for it in self.meetings.values() if it.owner == owner)
            spent = round((GRANTED_HOURS - found["balance"]) * HOUR)
            self.require(spent == expected, Invariant.PASSES, "hours-differ", (owner, spent, expected))
        self.require(not (wrong := violations(self.cluster.state)), Invariant.PASSES, "unbalanced", wrong)

    def _administer(self, method, path, body, if_affected="keep"):
        answer = self.call(ADMIN, method, f"admin/spaces/night{path}", body)
        if answer.code == "affected-changed":
            affected = answer.body["affected"]
            consent = {"affected_token": affected["token"], "if_affected": if_affected}
            answer = self.call(ADMIN, method, f"admin/spaces/night{path}", body | consent)
            for booking in affected["bookings"] if if_affected == "cancel" else ():
                meeting = self.meetings[booking["id"]]
                lost = self._passed(meeting.lost) | self.outages[meeting.owner]
                meeting.paid = (meeting.paid & steps(meeting.start, self._slot(0))) - lost
                meeting.live = False
                self.reach("revoked while running", meeting.start < self.model.now)
        assert answer.ok, answer.body
        self._settle()

    def _request(self, owner, start, end, path):
        """Ask for a time in the owner's room. Return the booking's id, or None if the time is unavailable."""
        body = {"seat_id": ROOMS[owner], "starts_at": instant(start), "slots": (end - start) // HOUR}
        answer = self.call(owner, "POST", path, body | ({"space_id": "night"} if path == "bookings" else {}))
        assert answer.code in ("ok", "seat-taken", "out-of-service", "closed", "off-grid"), answer.body
        return answer.body["id"] if answer.ok else None

    @initialize()
    def book_first_meetings(self):
        for owner in ROOMS:
            self.book_room(owner, 1, 4)

    @rule(owner=owners, offset=st.sampled_from((1, 2)), slots=st.sampled_from((4, 2, 3)))
    def book_room(self, owner, offset, slots):
        start, end = self._slot(offset), self._slot(offset + slots)
        if name := self._request(owner, start, end, "bookings"):
            self.meetings[name] = Meeting(owner, start, end, steps(start, end))
        self._settle()

    @precondition(_current)
    @rule(pick=picks, offset=st.sampled_from((1, 3, 2)), slots=st.sampled_from((4, 2, 1)))
    def move_or_change_end(self, pick, offset, slots):
        """A change pays for the time that it adds, and refunds the time that it gives up or that was lost before."""
        name, meeting = pick_from(self._current(), pick)
        start = meeting.start if meeting.start <= self.model.now else self._slot(offset)
        end = max(start, self._slot(0)) + slots * HOUR
        is_change = (start, end) != (meeting.start, meeting.end)
        if is_change and self._request(meeting.owner, start, end, f"bookings/{name}/move"):
            added = steps(start, end) - steps(meeting.start, meeting.end)
            meeting.paid = (meeting.paid & steps(start, end) | added) - self._passed(meeting.lost)
            meeting.start, meeting.end = start, end
            self.reach("changed after a loss", meeting.lost)
        self._settle()

    @precondition(_current)
    @rule(pick=picks, action=st.sampled_from(("end", "cancel")))
    def leave(self, pick, action):
        """A meeting that is ended or cancelled pays for its usable time up to the end of the running slot."""
        name, meeting = pick_from(self._current(), pick)
        has_begun = meeting.start < self.model.now
        action, until = (action, self._slot(int(self.model.now % HOUR > 0))) if has_begun else ("cancel", 0)
        assert self.call(meeting.owner, "POST", f"bookings/{name}/{action}").ok
        if action == "cancel" or until < meeting.end:
            self.reach("left after a loss", has_begun and meeting.lost)
            meeting.paid = (meeting.paid & steps(meeting.start, until)) - meeting.lost
            meeting.end, meeting.live = until, action == "end"
        self._settle()

    @rule(
        owner=owners,
        ahead=st.sampled_from((0, 45, -30, 90, -100)),
        minutes=st.sampled_from((60, 25, 200)),
        if_affected=consents,
    )
    def break_room(self, owner, ahead, minutes, if_affected):
        start = self.model.now + ahead
        self.outages[owner] = steps(start, start + minutes)
        outage = {"starts_at": instant(start), "ends_at": instant(start + minutes)}
        self._administer("PATCH", f"/seats/{ROOMS[owner]}", {"outages": [outage]}, if_affected)

    @rule(owner=owners)
    def repair_room(self, owner):
        self.outages[owner] = set()
        self._administer("PATCH", f"/seats/{ROOMS[owner]}", {"outages": []})

    @rule(owner=owners)
    def rename_room(self, owner):
        """Saving a seat deletes its outages that are over."""
        self._administer("PATCH", f"/seats/{ROOMS[owner]}", {"label": f"Room {len(self.log)}"})

    @rule(offset=st.sampled_from((2, None, 0, None, 1)), if_affected=consents)
    def change_closing_time(self, offset, if_affected):
        """Close the space today at the start of a slot, or reopen it if `offset` is None."""
        space = self.model.spaces["night"]
        day = space.date_of(self.model.now)
        midnight, closes = space.minute_at(day, 0), self._slot(offset or 0)
        self.closed -= steps(midnight, midnight + DAY)
        body = {"usual": True}
        if offset is not None and midnight < closes < midnight + DAY:
            self.closed |= steps(closes, midnight + DAY)
            body = {"opens": "00:00", "closes": clock(closes - midnight)}
        self._administer("POST", "/days", body | {"first": str(day)}, if_affected)

    @rule(minutes=st.sampled_from((70, 35, 130, 20)))
    def time_passes(self, minutes):
        self.model.now += minutes
        self.cluster.set_clock(self.model.now)
        self._settle()

    @precondition(_current)
    @rule(pick=picks, minutes=st.sampled_from((40, 75)))
    def meeting_goes_on(self, pick, minutes):
        self.time_passes(max(0, pick_from(self._current(), pick)[1].start - self.model.now) + minutes)

    @precondition(_current)
    @rule(
        pick=picks,
        minutes=st.sampled_from((25, 60)),
        edit=st.sampled_from(("repair_room", "rename_room")),
        then=st.sampled_from(("", "end", "extend", "cancel", "revoke")),
    )
    def room_breaks_during_meeting_and_is_edited(self, pick, minutes, edit, then):
        name, meeting = pick_from(self._current(), pick)
        self.meeting_goes_on(pick, 10)
        self.break_room(meeting.owner, 0, minutes, "keep")
        self.time_passes(40)
        getattr(self, edit)(meeting.owner)
        if (name, meeting) in (current := self._current()):
            if then == "extend":
                self.move_or_change_end(current.index((name, meeting)), 0, 5)
            elif then == "revoke":
                self.change_closing_time(1, "cancel")
            elif then:
                self.leave(current.index((name, meeting)), then)
        self.time_passes(max(5, meeting.end - self.model.now))
