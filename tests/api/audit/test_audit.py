"""Three months of a coworking violate no property, and the audit finds a planted defect of each."""

from collections import Counter

import pytest

from deskraft.api.booking import front_desk
from deskraft.api.booking.passes import imports as passes_imports
from deskraft.api.delivery.calendars import fixed_desks
from deskraft.api.imports.plans import Ledger
from deskraft.statemachine.booking.passes import replacements
from deskraft.statemachine.booking.past import recording
from deskraft.statemachine.booking.repricing import marks, reviews
from deskraft.statemachine.booking.repricing import rules as repricing
from scripts.tools.seeds import seed_of_run
from tests.api.audit.actions import ACTIONS
from tests.api.audit.runs import play

pytestmark = [pytest.mark.system, pytest.mark.timeout(600)]

SEEDS = (1, 6, 7, 8, 11)  # Together they reach SITUATIONS.
NIGHTLY_SEEDS = 200
SITUATIONS = (
    *("used time is charged", "used time lies in a flat rate", "not covered"),
    *("a booking is unpaid", "a fixed desk pays for a booking"),
    *("a change awaits approval", "a booking kept on a fixed desk"),
    *("balances imported again", "bookings imported again", "people imported again"),
)
RARE_SITUATIONS = (
    *("plan stopped under a flat rate", "leaver's meeting given to somebody without hours"),
    *("fixed desks imported again", "closed days imported again"),
)


def audit(seeds, situations):
    reached, failures = Counter(), []
    for seed in seeds:
        office = play(seed)
        reached += office.reached
        failures += [
            f'{details}\n  python -m tests.api.audit --first {seed} --shrink "{check}"'
            for check, details in office.violations.items()
        ]
    assert not failures, "\n".join(failures)
    assert not [each for each in situations if not reached[each]]


def test_books_and_screens_agree():
    audit(SEEDS, SITUATIONS)


@pytest.mark.nightly
@pytest.mark.timeout(3600)
def test_books_and_screens_agree_under_fresh_seeds():
    first = seed_of_run() * NIGHTLY_SEEDS
    audit(range(first, first + NIGHTLY_SEEDS), (*SITUATIONS, *RARE_SITUATIONS, *ACTIONS))


def planted(check, owner, name, defect, *, seed, is_nightly=False):
    """`seed` is one that finds the defect early. After a change of the actions, later seeds are tried."""
    marks = [pytest.mark.nightly] if is_nightly else []
    return pytest.param(check, (owner, name, defect), seed, id=f"{check}: {name}", marks=marks)


@pytest.mark.parametrize(
    ("check", "defect", "first_seed"),
    [
        planted("time is paid twice, or for nothing", reviews, "_has_changed", lambda *_: False, seed=2),
        planted("what is left pays for earlier bookings", marks, "follow_line", lambda *_: None, seed=3),
        planted("time is paid twice, or for nothing", replacements, "own_cells", lambda *_: 0, seed=4),
        planted(
            "time is paid twice, or for nothing",
            repricing,
            "_is_locked_out",
            lambda *_: False,
            seed=3,
            is_nightly=True,
        ),
        planted("the front desk", front_desk, "with_pending_changes", lambda *given: given[-1], seed=11),
        planted("a second import of bookings", Ledger, "skip_changed", lambda *_: False, seed=27),
        planted("used time is not paid", repricing, "coming_bill", lambda *_: None, seed=3, is_nightly=True),
        planted(
            "a finished month stays",
            recording,
            "_record_terms",
            lambda *_: None,
            seed=1,
            is_nightly=True,
        ),
        planted(
            "the space's feed", fixed_desks, "left_to_holder", lambda _, day: [day], seed=1, is_nightly=True
        ),
        planted(
            "a second import of balances",
            passes_imports,
            "_keeps_balance",
            lambda *_: False,
            seed=9,
            is_nightly=True,
        ),
    ],
)
def test_planted_defect_is_found(monkeypatch, check, defect, first_seed):
    def is_found(office):
        return check in office.violations

    monkeypatch.setattr(*defect)
    assert any(is_found(play(seed, until=is_found)) for seed in range(first_seed, first_seed + 20))
