"""Steps that advance the clock, either firing each timer when it is due or simulating a cluster outage."""

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from tests.api.invariants.machine import Machine, pick_from, picks
from tests.api.invariants.model import DAY

outages = st.sampled_from((False, False, True, False))


def soon(machine):
    now = machine.model.now
    return sorted(each.place.start for each in machine.model.current() if now < each.place.start < now + DAY)


class Clock(Machine):
    def go_to(self, minute, down=False):
        while not down and (due := self.cluster.next_timer()) is not None and due < minute:
            self._tick(due)
        if minute > self.model.now:
            self._tick(minute, down)

    def _tick(self, minute, down=False):
        self.model.now = minute
        self.note("the cluster is up again" if down else "time passes")
        if down:
            self.after_outage()
        self.cluster.set_clock(minute)
        self.observe()

    @rule(minutes=st.sampled_from((20, 55, 5, 60, 120, 10, DAY, 30, 8 * DAY)), down=outages)
    def time_passes(self, minutes, down):
        # Outages last at most a day; otherwise bookings could be archived before the test sees their changes.
        self.go_to(self.model.now + minutes, down and minutes <= DAY)

    @precondition(lambda machine: machine.deadlines or machine.lapses)
    @rule(minutes=st.sampled_from((5, 20, 65)))
    def cluster_is_down_at_a_deadline(self, minutes):
        deadlines = [min(each).minute for each in self.deadlines.values()] + [
            first for first, _ in self.lapses.values()
        ]
        if ahead := [each for each in deadlines if 0 < each - self.model.now < DAY]:
            self.go_to(min(ahead) - 5)
            self.go_to(min(ahead) + minutes, down=True)

    @precondition(soon)
    @rule(pick=picks, offset=st.sampled_from((5, -10, 20, -45, 0, 65)), down=outages)
    def a_booking_begins(self, pick, offset, down):
        self.go_to(pick_from(soon(self)[:2], pick) + offset, down)
