"""Turns a seed into the steps of three months, plays them, and shrinks a run that fails."""

from contextlib import closing
from datetime import datetime
from random import Random
from typing import NamedTuple

from tests.api.audit import (
    pending_changes,  # noqa: F401  # The module registers its actions.
    what_is_left,
)
from tests.api.audit.actions import ACTIONS
from tests.api.audit.office import DAY, FIRST_DAY, WEEKDAYS, Office, at
from tests.api.audit.one_truth import OneTruth
from tests.api.audit.paid_once import PaidOnce
from tests.api.audit.waiting import Waiting

DAYS = 92
STEPS = 130
OPENING = ("sell_plan",) * 7 + ("sell_pack",) * 4 + ("join_or_leave_group",) * 2
ALWAYS = ("book", "unblock")  # Without these, the office would soon be empty.
TIMES = ((0, 30), (9, 20), (10, 10), (11, 10), (11, 40), (12, 10), (13, 10), (23, 30))


class Step(NamedTuple):
    """An action with its own time and seed, so that deleting a step changes the others as little as possible."""

    moment: datetime
    action: str
    seed: int


def steps_of(seed):
    """Each seed omits some actions, so that the others meet more often."""
    random = Random(seed)
    share = random.choice((0.5, 0.8))
    names = [name for name in ACTIONS if name in ALWAYS or Random(f"{seed} {name}").random() < share]
    drawn = random.choices(names, [ACTIONS[name][1] for name in names], k=STEPS)
    days = [FIRST_DAY + ahead * DAY for ahead in range(1, DAYS)]
    weights = [4 if day.weekday() in WEEKDAYS else 1 for day in days]
    moments = sorted(at(day, *random.choice(TIMES)) for day in random.choices(days, weights, k=STEPS))
    timed = zip([at(FIRST_DAY, 9)] * len(OPENING) + moments, [*OPENING, *drawn], strict=True)
    return [Step(moment, name, random.getrandbits(32)) for moment, name in timed]


def play(seed, steps=None, until=lambda office: False):
    """Play a seed, or some of its steps, and return the office with its violations."""
    office = Office(Random(seed))
    with closing(office.cluster):
        books, screens = PaidOnce(office), OneTruth(office)
        waiting = Waiting(office)
        for step in steps_of(seed) if steps is None else steps:
            _pass_time(office, books, step.moment)
            waiting.check()
            writes = len(office.log)
            ACTIONS[step.action][0](office, Random(step.seed))
            if any(line.endswith("-> ok") for line in office.log[writes:]):
                office.reached[step.action] += 1
                books.observe()
                books.check()
                waiting.check()
                what_is_left.check(office)
                screens.check(Random(step.seed))
            if until(office):
                return office
        _pass_time(office, books, at(FIRST_DAY + (DAYS + 21) * DAY, 12))
        books.check()
        books.check_dates(FIRST_DAY)
    return office


def _pass_time(office, books, moment):
    first = office.today
    office.go_to(moment)
    books.observe()
    books.check_dates(first)
    what_is_left.check(office)


def shrink(seed, check):
    """Delete steps while the check still fails, and return the office of the shortest run."""

    def fails(office):
        return check in office.violations

    steps = steps_of(seed)
    shortest = play(seed, steps, fails)
    size = len(steps) // 2
    while size:
        steps = [step for step in steps if step.moment <= shortest.now]
        for end in range(len(steps), 0, -size):
            fewer = steps[: max(0, end - size)] + steps[end:]
            if fails(office := play(seed, fewer, fails)):
                steps, shortest = fewer, office
        size //= 2
    return shortest
