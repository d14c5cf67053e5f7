"""Tests that removing each safeguard is detected, and that the same simulation, scenario or log passes with the safeguard.

Simulations are rerun with the safeguard only in the nightly suite.

A pinned seed is tried first. A seed produces a different simulation when code that draws random numbers changes, so the other
seeds of the defect's budget are tried next. If none exposes the defect, the test fails, because a checker may have gone blind.

`python -m scripts.tools.planted_defects.search` updates the pinned seeds, which keeps these tests fast.
"""

import importlib
import re
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace

import pytest
from hypothesis import Phase, find, settings

from scripts.tools.model.logs import Batch, logs
from scripts.tools.planted_defects.planted import CONTROLS
from scripts.tools.planted_defects.registry import CAUGHT, Directed, Elsewhere, InLogs, InWorld, pinned_seeds
from scripts.tools.planted_defects.search import complaint, main, search
from tests.simulation.conftest import rare_garbage_collection

__all__ = ["rare_garbage_collection"]

# Defects planted only in the nightly suite. Few seeds expose them, so most product changes invalidate their pinned seeds.
RARE = (
    "any-pair-commits",
    "failed-sync-in-clusters",
    "fetched-snapshots-stay",
    "fresh-leader-reads",
    "last-segment-missing",
    "no-checksums",
    "vote-not-kept",
)
NEEDED_ROWS = [
    "unsynced journal", "compaction in place", "acknowledgements without a term", "needless truncation",
    "early acknowledgements", "stale reads", "commands that raise", "forwarding", "pickle", "disruptive elections",
    "snapshot recovery", "large entries", "membership changes", "unverified commits", "stale rejections", "busy loop",
    "missing snapshot", "duplicate votes",
]  # fmt: skip
NEEDED_ROWS += [f"invariant {number}" for number in range(1, 8)]


def names(kind: type) -> list[str]:
    """Return the names of the planted defects whose detection method is an instance of `kind`."""
    return [name for name, control in CONTROLS.items() if isinstance(control.by, kind)]


@pytest.mark.system
@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", [name for name in names(InWorld) if name not in RARE])
def test_simulation_detects_planted_defect(name: str) -> None:
    """The pinned seed, or another seed of the budget, violates the invariant that the removed safeguard protects."""
    control = CONTROLS[name]
    assert isinstance(control.by, InWorld)
    assert search(control, control.by, control.by.budget) is not None, (
        f"no seed exposes {name}. Either its checker is blind, or more seeds are needed: "
        "python -m scripts.tools.planted_defects.search"
    )


def test_blind_simulator_fails_the_test_of_a_planted_defect(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(InWorld, "run", lambda *_, **__: None)
    # A skip is caught too, so that it fails this test instead of skipping it.
    with pytest.raises((AssertionError, pytest.skip.Exception)) as raised:
        test_simulation_detects_planted_defect("no-overlap-check-in-clusters")
    assert raised.type is AssertionError


@pytest.mark.nightly
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("name", names(InWorld))
def test_full_seed_search_detects_planted_defect(name: str) -> None:
    """Some seed within the budget exposes the defect, and the same seed passes with the safeguard in place."""
    control = CONTROLS[name]
    assert isinstance(control.by, InWorld)
    found = search(control, control.by, control.by.budget)
    assert found is not None, f"{control.by.budget} seeds do not show it"
    assert complaint(control.by, found[0], guarded=True) is None


@pytest.mark.system
@pytest.mark.parametrize("name", names(Directed))
def test_scenario_detects_planted_defect(name: str) -> None:
    """The scenario passes with the safeguard, and fails with the expected message without it."""
    control = CONTROLS[name]
    assert isinstance(control.by, Directed)
    control.by.run(guarded=True)
    with pytest.raises(CAUGHT, match=control.expected_text):
        control.by.run(guarded=False)


@pytest.mark.system
@pytest.mark.parametrize("name", names(InLogs))
def test_random_log_detects_planted_defect(name: str) -> None:
    """Some random command log within the budget exposes the defect, and the same log passes on the unmodified state machine."""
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
def test_referenced_test_runs_with_and_without_safeguard(name: str) -> None:
    """The test named in the table of planted defects exists and is parametrized to run with and without the safeguard."""
    by = CONTROLS[name].by
    assert isinstance(by, Elsewhere)
    path, function = by.test.split("::")
    module = importlib.import_module(path.removesuffix(".py").replace("/", "."))
    marks = [mark for mark in getattr(module, function).pytestmark if mark.name == "parametrize"]
    values = [value for mark in marks if mark.args[0] == by.parameter for value in mark.args[1]]
    assert sorted(values) == [False, True]


def test_every_required_row_has_planted_defect() -> None:
    """Every hazard and invariant in `NEEDED_ROWS` is covered by at least one planted defect."""
    rows = {row.split(" (")[0] for control in CONTROLS.values() for row in control.row.split(", ")}
    assert [row for row in NEEDED_ROWS if row not in rows] == []


def test_pinned_seeds_match_simulated_defects() -> None:
    assert sorted(pinned_seeds()) == sorted(names(InWorld))
    assert set(RARE) <= set(names(InWorld))


@pytest.mark.parametrize(
    ("fails_with_guard", "status", "pins"), [(False, 0, {"rule-raises": 150}), (True, 1, {})]
)
def test_search_pins_a_seed_beyond_the_budget_unless_the_product_fails_too(
    fails_with_guard, status, pins, monkeypatch, tmp_path
) -> None:
    def run(_self, seed, *, guarded):
        if seed == 150 and (fails_with_guard or not guarded):
            raise AssertionError("exposed")

    control = replace(CONTROLS["rule-raises"], expected_text="exposed")
    monkeypatch.setattr(InWorld, "run", run)
    monkeypatch.setattr("scripts.tools.planted_defects.registry.SEEDS", tmp_path / "seeds.json")
    monkeypatch.setattr("scripts.tools.planted_defects.search.CONTROLS", {control.name: control})
    monkeypatch.setattr("scripts.tools.planted_defects.search.ProcessPoolExecutor", ThreadPoolExecutor)
    assert main([]) == status
    assert pinned_seeds() == pins
