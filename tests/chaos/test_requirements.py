"""Tests that each row of `./scripts/chaos --requirements` can pass and can fail.

The limits are tested on constructed records. On real nodes, the gate only expects results that no slow machine can change.
"""

import asyncio
import json
import math
import sys
from collections import Counter
from pathlib import Path

import pytest

from scripts.tools import machine_speed
from scripts.tools.chaos import recorded, runner
from scripts.tools.chaos.faults import InjectedFault
from scripts.tools.chaos.requirements import command, table
from scripts.tools.chaos.requirements.run import Outcome, Plan, run
from scripts.tools.chaos.requirements.table import FAILED, HANG, KILL, NOT_JUDGED, PASSED
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import Call
from scripts.tools.checkers.history import Book, Operation
from scripts.tools.cluster import cluster
from scripts.tools.machine_speed import SLOW_CORE_MS

pytestmark = pytest.mark.timeout(400)

LOOK = Call(began=0.0, seconds=0.01, kind="look", node="", status=200, code="", final=True, write=False)
CALLS = [LOOK._replace(began=number / 100) for number in range(10_000)]
INJECTED = [
    InjectedFault(KILL, ("n1",), began=10, ended=18, led=True),
    InjectedFault(HANG, ("n2",), began=50, ended=56, led=True),
    InjectedFault(HANG, ("n3",), began=70, ended=76),
]
SMALL = Plan(seconds=6.0, people=6, calls_per_second=30.0, outage_seconds=0.3)
ROW_OF_DEFECT = {
    "double-booking": "Consistent",
    "overloaded-reads": "Available",
    "unavailable-reads": "Available",
    "slow-history": "Fast",
    "slow-election": "A hung node",
}


@pytest.mark.parametrize(
    ("answers", "result"),
    [
        (["ok", "seat-taken", None], PASSED),
        (["ok", "ok"], FAILED),
        (["seat-taken", "seat-taken"], FAILED),
        ([None, "overloaded"], NOT_JUDGED),
    ],
)
def test_race_needs_exactly_one_winner(answers: list[str | None], result: str) -> None:
    operations = [
        Operation(
            number, f"p{number}", 0.0, 1.0 if answer else math.inf, Book(f"u{number}", "A1", 0, 12), answer
        )
        for number, answer in enumerate(answers)
    ]
    verdict = RunFindings()
    assert table.consistent(operations, [("A1", 0)], verdict).result == result
    assert verdict.ok == (result == PASSED)


@pytest.mark.parametrize(("refusals", "result"), [(10, PASSED), (11, FAILED)])
def test_429_is_no_answer(refusals: int, result: str) -> None:
    verdict = RunFindings()
    assert table.available(CALLS + [LOOK._replace(status=429)] * refusals, verdict).result == result
    assert verdict.ok == (result == PASSED)


@pytest.mark.parametrize(
    ("due", "count", "seconds", "result"),
    [
        pytest.param(30, 20, 0.201, PASSED, id="few"),
        pytest.param(30, 100, 0.201, FAILED, id="many"),
        pytest.param(30, 100, 0.2, PASSED, id="many-at-the-limit"),
        pytest.param(10, 6, 0.201, FAILED, id="few-at-a-kill"),
        pytest.param(17, 20, 0.201, FAILED, id="few-at-a-return"),
        pytest.param(50, 200, 1.0, PASSED, id="many-at-a-hang"),
    ],
)
def test_p99_is_judged_overall_and_around_each_kill(
    due: float, count: int, seconds: float, result: str
) -> None:
    verdict = RunFindings()
    calls = CALLS + [LOOK._replace(began=due, seconds=seconds)] * count
    assert table.fast(calls, INJECTED, verdict).result == result
    assert verdict.ok == (result == PASSED)


@pytest.mark.parametrize("due", [49.99, 57, 70])
@pytest.mark.parametrize(("seconds", "result"), [(1.5, PASSED), (1.51, FAILED)])
def test_one_long_call_fails_a_hang(due: float, seconds: float, result: str) -> None:
    verdict = RunFindings()
    calls = [*CALLS, LOOK._replace(began=due, seconds=seconds)]
    assert table.hung_node(calls, INJECTED, verdict).result == result
    assert verdict.ok == (result == PASSED)


def test_row_without_measurements_is_not_judged_and_fails_the_run() -> None:
    verdict = RunFindings()
    rows = [
        table.consistent([], [], verdict),
        table.available([], verdict),
        table.fast(CALLS, INJECTED[1:], verdict),
        table.hung_node(CALLS, INJECTED[:2], verdict),
    ]
    assert [row.result for row in rows] == [NOT_JUDGED] * 4
    assert len(verdict.errors) == 4
    assert max(map(len, table.as_text(rows, columns=80).splitlines())) <= 80


@pytest.mark.parametrize(("nodes", "minutes"), command.MIN_MINUTES.items())
def test_shortest_run_keeps_the_faults_apart(nodes: int, minutes: float) -> None:
    calm_seconds = Plan(nodes=nodes, seconds=minutes * 60).calm_seconds
    assert calm_seconds >= table.HEALED_SECONDS + table.BEFORE_FAULT_SECONDS


@pytest.mark.parametrize(
    ("nodes", "cores", "warns"), [(3, 1, True), (3, 2, False), (5, 2, True), (5, 4, False)]
)
def test_small_machine_gets_a_warning_first_and_then_the_same_load(
    nodes: int,
    cores: int,
    warns: bool,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    starts = []

    async def start(plan: Plan, _: Path) -> Outcome:
        starts.append((plan, "probably too small" in capsys.readouterr().out))
        raise RuntimeError("the test ends here")

    monkeypatch.setattr(command, "run", start)
    monkeypatch.setattr(command, "free_slow_cores", lambda **_: cores)
    monkeypatch.setattr(command.signal, "signal", lambda *_: None)
    command.main(["--nodes", str(nodes), "--report", str(tmp_path)])
    assert starts == [(Plan(nodes=nodes), warns)]


def test_free_cores_are_measured_in_other_processes() -> None:
    assert machine_speed.free_slow_cores(processes=1) > 0


@pytest.mark.parametrize("slow", ["python", "system-calls"])
def test_free_cores_are_those_of_the_slower_kind_of_work(slow: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(machine_speed, "_slow_cores_at", lambda kind, _: 2.0 if kind == slow else 8.0)
    assert machine_speed.free_slow_cores(processes=6) == 2.0


def test_small_run_injects_every_fault_stays_consistent_and_writes_its_results(tmp_path: Path) -> None:
    outcome = asyncio.run(run(SMALL, tmp_path))
    faults = outcome.timeline.faults
    assert not outcome.verdict.behaviour
    assert [fault.kind for fault in faults] == [KILL] * 3 + [HANG] * 2
    assert {fault.members for fault in faults[:3]} == {("n1",), ("n2",), ("n3",)}
    assert {call.kind for call in outcome.timeline.calls} == {"look", "book", "history", "cancel"}
    assert outcome.rows[0].result == PASSED, outcome.verdict.failures
    final_calls = outcome.history.calls[len(outcome.timeline.calls) :]
    final_reads = Counter(call.node for call in final_calls if (call.kind, call.status) == ("history", 200))
    assert final_reads == dict.fromkeys(outcome.timeline.nodes, SMALL.people)

    result = command.write_results(tmp_path, SMALL, outcome)
    assert json.loads((tmp_path / "result.json").read_bytes()) == result
    assert outcome.rows[0].measured in (tmp_path / "report.html").read_text(encoding="utf-8")
    assert runner.main(["--judge", str(tmp_path / "history.jsonl")]) == 0
    recorded.keep_requirements(result, tmp_path)
    page = recorded.requirements_table(recorded.requirement_runs(tmp_path))
    assert outcome.rows[0].measured in page
    conditions = recorded.conditions_table(recorded.requirement_runs(tmp_path))
    assert f"| 3 nodes | {result['python_work_ms']} ms |" in conditions


def test_conditions_define_a_slow_core_before_they_give_the_speed() -> None:
    run = recorded.requirement_runs()[5] | {"python_work_ms": SLOW_CORE_MS // 2}
    definition, table = recorded.conditions_table({5: run}).split("\n\n")
    assert definition.startswith(f"A *slow core* needs {SLOW_CORE_MS} ms")
    assert "| 5 nodes | 350 ms | 2.0 slow cores |" in table
    assert "slow core" not in recorded.requirements_table({5: run})


def run_with_defects(defects: str, folder: Path, monkeypatch: pytest.MonkeyPatch) -> Outcome:
    node_command = (sys.executable, "-m", "scripts.tools.chaos.sabotage", defects, "node")
    monkeypatch.setattr(cluster, "NODE_COMMAND", node_command)
    return asyncio.run(run(SMALL, folder))


def test_nodes_with_a_defect_against_each_row_fail_every_row(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    outcome = run_with_defects(
        "double-booking,overloaded-reads,slow-history,slow-election", tmp_path, monkeypatch
    )
    assert [row.result for row in outcome.rows] == [FAILED] * 4, outcome.verdict.failures
    assert outcome.verdict.headline.startswith("VIOLATED: DATA LOST, DOUBLED OR WRONG")


@pytest.mark.nightly
@pytest.mark.parametrize("defect", ROW_OF_DEFECT)
def test_defect_alone_fails_its_row(defect: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    outcome = run_with_defects(defect, tmp_path, monkeypatch)
    print(table.as_text(outcome.rows, columns=200))
    assert ROW_OF_DEFECT[defect] in [row.requirement for row in outcome.rows if row.result == FAILED]
    assert bool(outcome.verdict.safety) == (defect == "double-booking")
