"""Tests that Raft scenarios pass on the real core, are deterministic, and fail when the safeguard that they cover is removed."""

import re
from pathlib import Path

import pytest

from deskraft.node.raft import proposer
from scripts.tools.scenarios import clients, expectations, operators, steps
from scripts.tools.scenarios.controls import CONTROLS, Tamper
from scripts.tools.scenarios.scenario import (
    EXPECTATIONS,
    FOLDER,
    STEPS,
    Play,
    Scenario,
    ScenarioError,
    all_scenarios,
    reference,
)
from scripts.tools.scenarios.world import World

__all__ = ["clients", "expectations", "operators", "steps"]

ROOT = FOLDER.parents[2]
LEAST_SCENARIOS = 25
MAX_HEADING_WIDTH = 120


@pytest.mark.parametrize("path", all_scenarios(), ids=lambda path: path.stem)
def test_scenario_passes(path: Path) -> None:
    Scenario(path).play()


@pytest.mark.parametrize("path", all_scenarios(), ids=lambda path: path.stem)
def test_scenario_has_header_and_expectation(path: Path) -> None:
    """Each scenario file has a title, an explanation that ends with a reference, and at least one `expect` line."""
    lines = path.read_text(encoding="utf-8").splitlines()
    heading = lines[: next(number for number, line in enumerate(lines) if not line.startswith("#"))]
    assert len(heading) >= 4
    assert heading[1] == "#"
    assert re.search(r"paper|thesis|docs/|node/|invariant", heading[-1]), "where to read on"
    assert any(line.startswith("expect ") for line in lines)
    assert max(map(len, heading)) <= MAX_HEADING_WIDTH


def test_scenario_count_meets_minimum() -> None:
    assert len(all_scenarios()) >= LEAST_SCENARIOS


@pytest.mark.slow
@pytest.mark.parametrize("name", ["exactly_once", "snapshot_resume", "figure_8_replaced"])
def test_scenario_is_deterministic(name: str) -> None:
    """Two runs produce the same messages at the same simulated times."""
    narratives: list[list[str]] = [[], []]
    for narrative in narratives:
        Scenario(FOLDER / f"{name}.txt").play(emit=narrative.append)
    assert narratives[0] == narratives[1]


# Scenarios must fail when a safeguard is removed.


@pytest.mark.slow
@pytest.mark.parametrize(("name", "tamper"), CONTROLS, ids=lambda value: getattr(value, "__name__", value))
def test_scenario_fails_without_its_safeguard(name: str, tamper: Tamper) -> None:
    with pytest.raises(ScenarioError):
        Scenario(FOLDER / f"{name}.txt").play(tamper=tamper)


@pytest.mark.parametrize("name", ["commit_needs_disks", "leader_disk_slow"])
def test_scenario_fails_when_effects_do_not_wait_for_disk_sync(name: str) -> None:
    """The scenario detects messages sent before the data that they depend on is durable (G7 in docs/internals/consensus.md)."""

    def ungated(world: World) -> None:
        world.ungated = True

    with pytest.raises(ScenarioError):
        Scenario(FOLDER / f"{name}.txt").play(prepare=ungated)


# Tests of the scenario interpreter.


def _scenario(folder: Path, *lines: str) -> Scenario:
    path = folder / "example.txt"
    path.write_text("\n".join(["# Example", *lines]) + "\n", encoding="utf-8")
    return Scenario(path)


def test_failure_shows_expected_actual_and_cluster_state(tmp_path: Path) -> None:
    """The error shows the file and line, the expected and actual values, and a table of all members."""
    with pytest.raises(ScenarioError) as caught:
        _scenario(tmp_path, "three members", "expect n1 leads term 2").play()
    text = str(caught.value)
    assert "example.txt:3: expect n1 leads term 2" in text
    assert re.search(r"> n1 leads term 2 +n1 is a follower in term 0, leader: unknown", text)
    assert re.search(r"n3 +\| follower \| 0 ", text)


def test_update_rewrites_mismatched_table(tmp_path: Path) -> None:
    """A table that differs fails the scenario. `update=True` writes the actual table into the file, which then passes."""
    scenario = _scenario(
        tmp_path, "three members", "n2 campaigns", "expect members", "  member | term | vote", "  n2 | 7 | n1"
    )
    with pytest.raises(ScenarioError, match=r"example\.txt:4: expect members"):
        scenario.play()
    scenario.play(update=True)
    assert scenario.path.read_text(encoding="utf-8").splitlines()[-1] == "  n2     | 1    | n2"
    Scenario(scenario.path).play()


def test_update_rewrites_log_expectations_but_not_assertions(tmp_path: Path) -> None:
    """`update=True` rewrites expected logs and tables only. Other expectations state the scenario's purpose, so they still fail."""
    scenario = _scenario(tmp_path, "three members", "expect n1 log 1:0 2:1")
    with pytest.raises(ScenarioError, match=r"n1 log 1:0 2:1 +n1 log 1:0"):
        scenario.play()
    scenario.play(update=True)
    assert scenario.path.read_text(encoding="utf-8").splitlines()[-1] == "expect n1 log 1:0"
    with pytest.raises(ScenarioError):
        _scenario(tmp_path, "three members", "expect n1 leads").play(update=True)


@pytest.mark.parametrize(
    "line",
    [
        "n1 dances",
        "expect n1 dances",
        "deliver votes",
        "drop entries from n1",
        "expect members\n  name | role\n  n1 | leader",
        "run until n9 leads",
    ],
)
def test_invalid_scenario_line_is_reported(tmp_path: Path, line: str) -> None:
    """An unknown step, or a step that matches nothing, is an error, so that a typo cannot pass silently."""
    with pytest.raises(ScenarioError, match=r"example\.txt:3"):
        _scenario(tmp_path, "three members", line).play()


def test_scenario_restores_changed_limits() -> None:
    """A Raft core limit that a scenario overrides has its original value after the scenario."""
    before = proposer.MAX_ENTRIES_IN_FLIGHT
    Scenario(FOLDER / "walk_back.txt").play()
    assert before == proposer.MAX_ENTRIES_IN_FLIGHT
    play = Play()
    play.world.close()


def test_step_templates_are_unique_and_documented() -> None:
    """Each step and expectation template is defined once, and README.md lists all of them."""
    templates = [one.template for language in (STEPS, EXPECTATIONS) for one in language.sentences]
    assert len(set(templates)) == len(templates)
    readme = (FOLDER / "README.md").read_text(encoding="utf-8")
    assert readme.endswith("\n".join(reference()) + "\n"), "run python -m scripts.tools.scenarios --sentences"


def test_index_lists_every_scenario() -> None:
    """docs/reference/scenarios.md links to each scenario file exactly once, and to no missing file."""
    index = (ROOT / "docs" / "reference" / "scenarios.md").read_text(encoding="utf-8")
    named = re.findall(r"\(\.\./\.\./scripts/tools/scenarios/(\w+)\.txt\)", index)
    assert sorted(named) == [path.stem for path in all_scenarios()]
