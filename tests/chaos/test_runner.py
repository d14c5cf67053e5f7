"""End-to-end runs of `./scripts/chaos`: a mild run that tests the tool itself, and harsher runs in the nightly suite."""

import asyncio
from pathlib import Path

import pytest

from scripts.tools.chaos import records
from scripts.tools.chaos.faults import FAULTS
from scripts.tools.chaos.report import write_report
from scripts.tools.chaos.runner import Outcome, Plan, line, main, run
from scripts.tools.seeds import seed_of_run

pytestmark = pytest.mark.timeout(400)


@pytest.mark.nightly
@pytest.mark.usefixtures("real_hashing")
def test_short_chaos_run_finds_no_violation(tmp_path: Path) -> None:
    """Any kind of fault may be injected. The seed is printed."""
    _run_and_check(
        Plan(seconds=45.0, seed=seed_of_run(), every_seconds=4.0, operations_per_second=150.0), tmp_path
    )


def test_chaos_run_with_only_leadership_transfer_is_checked_and_writes_report(tmp_path: Path) -> None:
    """With only a leadership transfer as the fault, the client history is checked, plotted, saved and read back."""
    plan = Plan(
        seconds=1.0,
        faults=("hand-over", "loss"),
        every_seconds=2.0,
        overlapping=False,
        operations_per_second=100.0,
        warm_seconds=0.5,
    )
    outcome = _run_and_report(plan, tmp_path)
    # Availability depends on the machine's other work, so only the nightly runs must reach it.
    assert outcome.verdict.failures == outcome.verdict.availability
    assert outcome.figures["healthy"]["asked"]
    assert outcome.figures["latency_judged"] is False
    assert outcome.figures["not_injected"] == {"loss": "it needs --network namespaces"}
    assert "it needs --network namespaces</td><td>loss" in (tmp_path / "report.html").read_text(
        encoding="utf-8"
    )
    assert "loss" not in line(outcome)


@pytest.mark.parametrize(
    ("fault", "overlapping"),
    [
        ("stalled-log", False),
        ("dead-name", False),
        pytest.param("dead-name", True, marks=pytest.mark.nightly),
    ],
)
def test_nodes_survive_a_fault_of_their_host(tmp_path, fault, overlapping, speed):
    if reason := FAULTS[fault].missing():
        pytest.skip(reason)
    plan = Plan(
        seconds=0.1,
        faults=(fault,),
        every_seconds=3.0,
        overlapping=overlapping,
        people=4,
        operations_per_second=20.0,
        warm_seconds=0.5,
    )
    outcome = asyncio.run(run(plan, tmp_path))
    assert outcome.verdict.failures == ([] if speed.is_judged else outcome.verdict.timing)
    assert outcome.figures["faults"] == {fault: 1 + overlapping}


@pytest.mark.nightly
@pytest.mark.usefixtures("real_hashing")
def test_chaos_run_passes_with_faulty_identity_provider(tmp_path: Path) -> None:
    _run_and_check(
        Plan(
            seconds=1.0,
            faults=("provider",),
            every_seconds=2.0,
            overlapping=False,
            operations_per_second=100.0,
        ),
        tmp_path,
    )


@pytest.mark.nightly
@pytest.mark.usefixtures("real_hashing")
def test_chaos_run_passes_when_archiving_to_damaged_archive(tmp_path: Path) -> None:
    faults = ("damaged-archive", "damaged-index", "replace")
    plan = Plan(
        seconds=60.0,
        faults=faults,
        seed=seed_of_run(),
        overlapping=False,
        operations_per_second=60.0,
        settle_seconds=30.0,
    )
    _run_and_check(plan, tmp_path)


@pytest.mark.nightly
@pytest.mark.usefixtures("real_hashing")
@pytest.mark.parametrize("fault", ["heavy-member", "heavy-administrator"])
def test_heavy_user_chaos_fault_sends_waitlist_joins_and_mass_cancellations(tmp_path, fault):
    plan = Plan(seconds=1.0, faults=(fault,), seed=1, overlapping=False, operations_per_second=30.0)
    figures = _run_and_check(plan, tmp_path).figures
    assert figures["heavy_requests"]["POST /api/v1/waitlist"] == 20
    assert figures["heavy_cancellations"] >= 480
    assert figures["honest"][fault]["asked"]


def _run_and_check(plan: Plan, tmp_path: Path) -> Outcome:
    outcome = _run_and_report(plan, tmp_path)
    assert outcome.verdict.ok, outcome.verdict.failures
    return outcome


def _run_and_report(plan: Plan, tmp_path: Path) -> Outcome:
    outcome = asyncio.run(run(plan, tmp_path))
    print(line(outcome))
    assert outcome.timeline.faults
    assert {fault.kind for fault in outcome.timeline.faults} <= set(FAULTS)
    write_report(tmp_path, outcome, line(outcome))
    assert (tmp_path / "timeline.png").stat().st_size > 20_000
    assert outcome.verdict.headline in (tmp_path / "report.html").read_text(encoding="utf-8")
    path = tmp_path / "history.jsonl"
    records.write(path, outcome.history.operations)
    reread = records.read(path)
    assert reread == outcome.history.operations, "a history comes back from its file as it was"
    assert main(["--judge", str(path)]) == 0
    return outcome
