"""The base class of the state machine test: runs an API call and passes each booking change to the features' checks.

The model predicts whether a call is accepted. The changed bookings are then read from the cluster, and each change must be
explained by the call, a timer or the waitlist. So the model never drifts from the cluster, and a run can continue after a
violation.
"""

from dataclasses import dataclass
from datetime import timedelta
from enum import Enum

from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine

from deskraft.statemachine import gates
from deskraft.statemachine.booking.deadlines import check_in_due_ms
from tests.api.invariants import manual
from tests.api.invariants.cluster import Cluster
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import (
    ADMIN,
    GROUP,
    GUEST,
    MEMBERS,
    STAFF,
    Booking,
    Model,
    Place,
    Space,
    instant,
    is_staff,
    minute_of,
)

# A Sunday. A new week starts the next day, and a new month the day after.
START = "2026-11-29T08:05:00+03:00"
SEATS = {"office": {"A1": "", "A2": "", "R1": "rooms", "T1": "team"}, "night": {"N1": "", "N2": ""}}
HOURS = {"office": (8 * 60, 18 * 60), "night": (0, 24 * 60)}
# Generated bookings start near these hours, so that they collide and cross midnight.
FIRST_HOUR = {"office": 9, "night": 22}


class Invariant(Enum):
    DIRECT = "No sequence of a member's own calls reaches what a direct call is refused"
    QUOTA = "No member gains time beyond a quota, counting what was used and everything they hold"
    GIVE_BACK = "Giving time back is refused only by the cancellation cutoff"
    OFFER = "What is offered can be booked, if nothing changed meanwhile"
    CHECK_IN = "Who must check in and does not is released; who did is not"
    UNCHANGED = "A refused or declined change leaves the booking as it was"
    WAITLIST = "No seat stays free while somebody who may have it waits for it"
    ADMINISTRATOR = "No member's bookings can prevent an administrator's change"
    PASSES = "granted + corrected = spent + expired + balance, what is spent is what bookings owe, and no balance is negative"
    MANUAL = "A call does what the manual says"


class ViolationError(AssertionError):
    def __init__(self, invariant, kind, detail, log):
        super().__init__("\n".join([f"{invariant.value}. {kind}: {detail}", *log]))
        self.name = f"{invariant.name} {kind}"


@dataclass(frozen=True)
class Cause:
    """The API call that changed a booking. An empty `actor` means that a timer or a waitlist promotion made the change."""

    action: str = ""
    actor: str = ""
    here: bool = False


@dataclass(frozen=True)
class Change:
    old: Booking | None
    new: Booking
    cause: Cause

    @property
    def wish(self):
        owner = self.new.owner
        return Wish(self.cause.actor or owner, owner, self.new.place, self.old, self.cause.here)

    @property
    def places(self):
        """Return whether the change created a live booking or moved one to a requested seat or time."""
        asked = self.old is None or (self.cause.action == "move" and self.old.place != self.new.place)
        return self.new.live and asked

    def became(self, status):
        return self.new.status == status and (self.old is None or self.old.status != status)


members = st.sampled_from(("ann", "ann", "bob", "ann", "bob", "cat"))
roles = st.sampled_from(("owner", "owner", "owner", "deputy", "owner", STAFF, "owner", ADMIN))
picks = st.sampled_from((0, 1, 0, 2, 3, 4, 5, 7))
spaces = st.sampled_from(("office", "office", "night", "office"))
seats = st.sampled_from([(space, seat) for space in ("office", "night", "office") for seat in SEATS[space]])
# Each value is (days from today, start offset in slots, length in slots). The offset counts from the current slot today, and
# from FIRST_HOUR on later days.
times = st.tuples(
    st.sampled_from((0, 0, 1, 0, 2)), st.sampled_from((1, 2, 0, 1, 3, 5)), st.sampled_from((1, 2, 4, 1, 3))
)


def pick_from(items, pick):
    return items[pick % len(items)]


def has_bookings(machine):
    return bool(machine.model.current())


class Machine(RuleBasedStateMachine):
    version = None  # The rules version to test; None means the newest.
    start, timezone = START, "Europe/Moscow"
    reached = None  # A Counter of how often each situation of interest occurred, for coverage checks.
    # If set to a dict, violations are collected in it (the shortest per name) instead of being raised.
    found = None

    def __init__(self):
        super().__init__()
        self.model = Model(
            minute_of(self.start),
            {name: Space(name, dict(SEATS[name]), [HOURS[name]] * 7, self.timezone) for name in SEATS},
        )
        self.log = []
        self.cluster = Cluster(self.model.now, self.version)
        self.prepare()
        self.log.clear()

    def teardown(self):
        self.cluster.close()

    # --- Hooks that features override.

    def prepare(self):
        """Create the users, group and spaces that every run starts with."""
        for login in (*MEMBERS, STAFF):
            self.cluster.register(login)
        self.configure("POST", "groups", {"id": GROUP, "name": GROUP})
        for name, zones in SEATS.items():
            opens, closes = map(clock, HOURS[name])
            body = {"id": name, "name": name, "timezone": self.timezone, "opens": opens, "closes": closes}
            self.configure(
                "POST", "spaces", body | {"slot_minutes": 60, "seats": [{"id": id_} for id_ in zones]}
            )
            for seat in filter(zones.get, zones):
                self.configure("PATCH", f"spaces/{name}/seats/{seat}", {"zone": zones[seat]})
        self.configure("POST", f"users/{self.cluster.ids[STAFF]}/staff", {"staff_of": list(SEATS)})

    def refusals(self, wish):
        """Return the error codes of all reasons to refuse the booking request. An empty set means that the request must be granted."""
        return manual.refusals(self.model, wish)

    def check_change(self, change):
        """Check a booking change against the model's state before the change, and update the feature's own records."""

    def note_split(self, earlier, booking):
        """Update the feature's own records: a running booking has left its past time on its old seat, as `earlier`."""

    def check_settled(self):
        """Check the state after a call or a timer, once deferred work is done."""

    def after_outage(self):
        """Update the feature's deadlines after a simulated cluster outage. Called after the clock jumps and before any timer fires."""

    # --- Running API calls and checking their results.

    def call(self, actor, method, path, body=None):
        answer = self.cluster.request(actor, method, path if path == "/book" else f"/api/v1/{path}", body)
        self.note(f"{actor}: {method} {path} {body or ''} -> {answer.code}")
        return answer

    def configure(self, method, path, body):
        answer = self.call(ADMIN, method, f"admin/{path}", body)
        assert answer.ok, answer.body

    def observe(self, cause=Cause(), ids=()):
        """Check every booking change and copy it into the model. Changes to the bookings in `ids` are attributed to `cause`."""
        self.cluster.finish_deferred_work()
        state = self.cluster.state
        is_free_until_check_in = state.version >= gates.PROMOTION_FREE_UNTIL_CHECK_IN
        for booking_id in ids if cause.action == "revoke" else ():
            if state.bookings.by_id[booking_id].status == "requested":
                self.lose_approved_place(self.model.bookings[booking_id])
        for new in self.cluster.bookings():
            old = self.model.bookings.get(new.id)
            if new != old:
                self.note(
                    f"    {new.id[-4:]} of {new.owner}: {new.place} {new.status}{' in' * new.checked_in}"
                )
                self.check_change(Change(old, new, cause if new.id in ids else Cause()))
                self.model.bookings[new.id] = new
                is_changed = old and new.id in ids and cause.action in ("move", "end")
                is_reseated = (
                    is_changed
                    and is_free_until_check_in
                    and is_staff(cause.actor)
                    and cause.actor != new.owner
                    and (new.place.seat != old.place.seat and new.place.end == old.place.end)
                )
                if new.checked_in or (is_changed and not is_reseated):
                    self.model.unseen.discard(new.id)
        unseen = filter(
            None, map(state.bookings.by_id.get, self.model.unseen if is_free_until_check_in else ())
        )
        self.model.awaited = {booking.id for booking in unseen if check_in_due_ms(state, booking)}
        self.check_settled()

    def lose_approved_place(self, booking):
        """Note that a change of the space has turned a pending change into a plain request."""
        self.reach("approved place taken away")
        del self.model.approved[booking.id]

    def conclude(self, answer, cause, ids):
        """Check that a refused API call changed no booking, then call `observe`."""
        if not answer.ok:
            changed = [each for each in self.cluster.bookings() if self.model.bookings.get(each.id) != each]
            self.require(not changed, Invariant.UNCHANGED, f"refused-{cause.action}", changed)
        self.observe(cause, ids if answer.ok else ())

    def require(self, holds, invariant, kind, detail=""):
        if not holds:
            violation = ViolationError(invariant, kind, detail, self.log)
            if self.found is None:
                raise violation
            known = self.found.get(violation.name)
            if known is None or len(str(violation)) < len(str(known)):
                self.found[violation.name] = violation

    def reach(self, situation, condition=True):
        self.reached[situation] += bool(condition)

    def note(self, line):
        self.log.append(f"{instant(self.model.now)[8:16]} {line}")

    # --- Converting generated values into users, seats and times.

    def actor_for(self, owner, role):
        if role == "deputy" and owner in self.model.deputies:
            return self.model.deputies[owner]
        if role in (STAFF, ADMIN):
            return role
        return owner if owner in MEMBERS else STAFF

    def for_whom(self, actor, owner):
        if owner == GUEST:
            return {"guest": {"name": "Guest"}}
        return {} if actor == owner else {"user_id": self.cluster.ids[owner]}

    def place_at(self, seat, time):
        space, (days, offset, slots) = self.model.spaces[seat[0]], time
        day = space.date_of(self.model.now) + timedelta(days)
        first = space.minute_at(day, FIRST_HOUR[space.id] * 60)
        if days == 0:
            first = max(
                self.model.now - self.model.now % space.slot, space.minute_at(day, HOURS[space.id][0])
            )
        start = first + offset * space.slot
        return Place(*seat, start, start + slots * space.slot)

    def body_of(self, place):
        slots = max(1, (place.end - place.start) // self.model.spaces[place.space].slot)
        body = {"space_id": place.space, "starts_at": instant(place.start), "slots": slots}
        return body | ({"seat_id": place.seat} if place.seat else {})

    def in_whole_slots(self, place):
        """Return the seat and time that `body_of` would request. The end differs from `place.end` if the slot length has changed."""
        end = place.start + self.body_of(place)["slots"] * self.model.spaces[place.space].slot
        return Place(place.space, place.seat, place.start, end)


def clock(minutes):
    return f"{minutes // 60:02}:{minutes % 60:02}"


def place_in(view):
    return Place(view["space_id"], view["seat_id"], minute_of(view["starts_at"]), minute_of(view["ends_at"]))
