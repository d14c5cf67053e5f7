"""Runs the booking state machine with random steps from Hypothesis, or with steps scripted by a test."""

from collections import Counter
from contextlib import contextmanager

from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis.stateful import run_state_machine_as_test

from tests.api.invariants.features import BookingMachine
from tests.api.invariants.features.room_hours import RoomHours
from tests.api.invariants.machine import START
from tests.api.invariants.manual import Wish
from tests.api.invariants.model import Place, minute_of

STEPS = 80
# After its first ten examples, Hypothesis mostly varies earlier ones. Batches of ten reach more situations in the same time.
BATCH = 10


def search(first_seed, batches, *, version=None, found=None, until=lambda: False, shrink=False, features=()):
    """Run random step sequences and return how often each situation was reached.

    Raises the first invariant violation, unless `found` is a dict, which then collects the violations.
    """
    traits = {"version": version, "found": found, "reached": Counter()}
    options = settings(
        max_examples=BATCH,
        stateful_step_count=STEPS,
        phases=[Phase.generate, Phase.shrink] if shrink else [Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    for batch in range(batches):
        machine = type("BookingMachine", (*features, BookingMachine), traits)
        run_state_machine_as_test(seed(first_seed * 1_000 + batch)(machine), settings=options)
        if until():
            break
    return traits["reached"]


def search_until_reached(first_seed, situations, *, least, most, features):
    """Run at least `least` batches, and go on until each situation was reached three times. Fail if `most` are too few."""
    reached = Counter()
    for batch in range(1, most + 1):
        reached += search(first_seed * most + batch, batches=1, shrink=True, features=features)
        missing = [situation for situation in situations if reached[situation] < 3]
        if batch >= least and not missing:
            return
    raise AssertionError(f"{most} batches reached these situations too rarely: {missing}")


class Script(BookingMachine):
    """The booking state machine with all its checks, driven by scripted steps.

    The clock starts on a Sunday at 08:05. Times are given in hours since the start of that Sunday.
    """

    def at(self, hour):
        return self.midnight + round(hour * 60)

    def prepare(self):
        super().prepare()
        self.midnight = minute_of(START[:11] + "00:00:00" + START[19:])

    def place(self, seat, start, end):
        return Place("night" if seat.startswith("N") else "office", seat, self.at(start), self.at(end))

    def take(self, owner, seat, start, end, by=None):
        """Request a booking and return its id, or None if the request is refused."""
        return self.book(Wish(by or owner, owner, self.place(seat, start, end)))

    def change(self, booking_id, seat, start, end, by=None):
        self.move(by or self.model.bookings[booking_id].owner, booking_id, self.place(seat, start, end))

    def newest(self):
        return list(self.model.bookings.values())[-1]


@contextmanager
def scripted(version=None):
    machine = type("Script", (Script,), {"version": version, "reached": Counter()})()
    try:
        yield machine
    finally:
        machine.teardown()


def search_room_hours(first_seed, examples, feature=RoomHours):
    machine = type("RoomHours", (feature,), {"reached": Counter()})
    options = settings(
        max_examples=examples,
        stateful_step_count=30,
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
    )
    run_state_machine_as_test(seed(first_seed)(machine), settings=options)
    return machine.reached
