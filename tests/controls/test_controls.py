"""Every guard can be taken away, and is then missed; with it in place the same world (at night), scenario or log is clean.

A pinned seed is tried first. Seeds name other worlds when the code changes that draws from them. Then a few others are tried here, and when none
shows the defect the test is skipped and says which seed has moved: a search may take minutes, and is no fault of the work at hand.
`./scripts/nightly` goes through the whole budget of every control, and there each must be found.
`python -m scripts.tools.planted_defects.search --all --pin` brings seeds and table up to date.
"""

from __future__ import annotations

import importlib
import re

import pytest
from hypothesis import Phase, find, settings

from scripts.tools.members.harness import real_clock_afterwards
from scripts.tools.model.logs import Batch, logs
from scripts.tools.planted_defects.planted import CONTROLS
from scripts.tools.planted_defects.registry import CAUGHT, Directed, Elsewhere, InLogs, InWorld, pinned_seeds
from scripts.tools.planted_defects.search import complaint, search
from tests.simulation.conftest import rare_garbage_collection

__all__ = ["rare_garbage_collection", "real_clock_afterwards"]

OTHER_SEEDS = 4  # tried when the pinned one no longer shows its defect
# Only the nightly plants these: few seeds show them, so most changes of the product move theirs.
RARE = (
    "any-pair-commits",
    "failed-sync-in-clusters",
    "fetched-snapshots-stay",
    "fresh-leader-reads",
    "last-segment-missing",
    "no-checksums",
    "vote-not-kept",
)
NEEDED_ROWS = [f"H{number}" for number in (1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 15, 16, 17, 18, 21)]
NEEDED_ROWS += [f"invariant {number}" for number in range(1, 8)]


def names(kind: type) -> list[str]:
    """Controls that are caught in one of the ways."""
    return [name for name, control in CONTROLS.items() if isinstance(control.by, kind)]


@pytest.mark.parametrize("name", [name for name in names(InWorld) if name not in RARE])
def test_a_world_shows_it(name: str) -> None:
    """The pinned seed breaks the promise that the guard is for, or one of the next few does."""
    control = CONTROLS[name]
    assert isinstance(control.by, InWorld)
    pinned = pinned_seeds().get(name, 0)
    others = [seed for seed in range(min(control.by.budget, OTHER_SEEDS + 1)) if seed != pinned]
    for seed in (pinned, *others[:OTHER_SEEDS]):
        found = complaint(control.by, seed, guarded=False)
        if found is not None and re.search(control.expected_text, found):
            print(f"{name}: seed {seed}: {found}")
            return
        print(f"{name}: seed {seed} says {found!r}")
    pytest.skip(
        f"the seed of {name} has moved: run python -m scripts.tools.planted_defects.search {name} --pin"
    )


@pytest.mark.nightly
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("name", names(InWorld))
def test_the_whole_budget_shows_it(name: str) -> None:
    """However far its seed has moved; and with the guard in place, the same world is clean."""
    control = CONTROLS[name]
    assert isinstance(control.by, InWorld)
    found = search(control, control.by, control.by.budget)
    assert found is not None, f"{control.by.budget} seeds do not show it"
    assert complaint(control.by, found[0], guarded=True) is None


@pytest.mark.parametrize("name", names(Directed))
def test_a_scenario_shows_it(name: str) -> None:
    """Quiet with the guard; without it the scenario complains, and of the right thing."""
    control = CONTROLS[name]
    assert isinstance(control.by, Directed)
    control.by.run(guarded=True)
    with pytest.raises(CAUGHT, match=control.expected_text):
        control.by.run(guarded=False)


@pytest.mark.parametrize("name", names(InLogs))
def test_a_log_shows_it(name: str) -> None:
    """Among the first logs of the budget there is one that the checker complains of, and it is clean with the rules as they are."""
    control = CONTROLS[name]
    by = control.by
    assert isinstance(by, InLogs)

    def shows(batches: list[Batch]) -> bool:
        return any(re.search(control.expected_text, found) for found in by.complaints(batches, guarded=False))

    drawn = settings(
        max_examples=by.budget, deadline=None, phases=[Phase.generate], database=None, derandomize=True
    )
    batches = find(logs(), shows, settings=drawn)
    assert by.complaints(batches, guarded=True) == []


@pytest.mark.parametrize("name", names(Elsewhere))
def test_another_test_takes_it_away(name: str) -> None:
    """The test that the table names exists, and runs without the guard as well."""
    by = CONTROLS[name].by
    assert isinstance(by, Elsewhere)
    path, function = by.test.split("::")
    module = importlib.import_module(path.removesuffix(".py").replace("/", "."))
    marks = [mark for mark in getattr(module, function).pytestmark if mark.name == "parametrize"]
    values = [value for mark in marks if mark.args[0] == by.parameter for value in mark.args[1]]
    assert sorted(values) == [False, True]


def test_every_row_has_a_control() -> None:
    """Each defect that a guard mends, and each invariant."""
    rows = {row.split(" (")[0] for control in CONTROLS.values() for row in control.row.split(", ")}
    assert [row for row in NEEDED_ROWS if row not in rows] == []


def test_pinned_seeds_belong_to_controls() -> None:
    assert sorted(pinned_seeds()) == sorted(names(InWorld))
    assert set(RARE) <= set(names(InWorld))
