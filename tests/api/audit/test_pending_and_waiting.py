"""Weeks full of pending changes and waiting violate no property, and the audit finds a defect of each."""

from collections import Counter
from random import Random

import pytest

from deskraft.api.core.routing.http_context import HttpContext
from deskraft.statemachine import gates
from deskraft.statemachine.versions import VERSION
from tests.api.audit.office import FIRST_DAY, HOUR, at
from tests.api.audit.runs import OPENING, Step, play

pytestmark = [pytest.mark.system, pytest.mark.timeout(600)]

SEEDS = (1, 2)
WAITING = ("book", "wait", "wait", "book_while_waiting", "free_awaited_seat")
CHANGING = ("book", "book", "take_away_one_place", "take_away_one_place", "approve_from_earlier_read")


def play_often(seed, actions, **options):
    random = Random(seed)
    names = [*OPENING, *random.choices((*actions, *actions, "break_or_repair_seat", "decide"), k=60)]
    start = at(FIRST_DAY, 9)
    steps = [Step(start + number * HOUR, name, random.getrandbits(32)) for number, name in enumerate(names)]
    return play(seed, steps, **options)


@pytest.mark.parametrize(
    ("actions", "situations"),
    [
        (WAITING, {"promoted from the waitlist", "a seat is booked after joining"}),
        (CHANGING, {"a pending change loses one place", "a request changed while staff looked"}),
    ],
    ids=["waiting", "changing"],
)
def test_frequent_actions_violate_no_property(actions, situations):
    offices = [play_often(seed, actions) for seed in SEEDS]
    assert [office.violations for office in offices] == [{}] * len(SEEDS)
    assert situations <= sum((office.reached for office in offices), Counter()).keys()


NO_PAUSE = gates, "BOOKING_PAUSES_WAIT", VERSION + 1
ONE_PLACE = gates, "CHANGE_TAKES_ONE_PLACE", VERSION + 1


@pytest.mark.parametrize(
    ("check", "actions", "defect"),
    [
        ("no promotion doubles a seat", WAITING, NO_PAUSE),
        ("an entry ends for a documented reason", WAITING, NO_PAUSE),
        ("a change takes only its own place", CHANGING, ONE_PLACE),
        ("a change lists each place that it touches", CHANGING, ONE_PLACE),
        ("staff approve what they saw", CHANGING, (HttpContext, "if_match", lambda _: None)),
    ],
)
def test_planted_defect_is_found(monkeypatch, check, actions, defect):
    def is_found(office):
        return check in office.violations

    monkeypatch.setattr(*defect)
    assert any(is_found(play_often(seed, actions, until=is_found)) for seed in range(1, 11))
