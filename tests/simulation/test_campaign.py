"""Tests of the simulator's tooling: running and shrinking fault plans, reproducible violation reports, and campaign records."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from scripts.tools.simulator import campaign
from scripts.tools.simulator import record as records
from scripts.tools.simulator.campaign import main
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.minimise import Minimiser
from scripts.tools.simulator.nemesis.failpoints import UNREACHED, all_points, member_points, points
from scripts.tools.simulator.nemesis.plan import make_plan, theme_of
from scripts.tools.simulator.network import MAX_UNSENT_BYTES
from scripts.tools.simulator.report import describe, write_report
from scripts.tools.simulator.runs import Job, Result, kind_of, members_for, run_job
from scripts.tools.simulator.settings import FAULTS, Settings
from scripts.tools.simulator.world import World

ROOT = Path(__file__).resolve().parents[2]


def _leader_reads_unproven(node: SimNode) -> None:
    assert node.core is not None
    core = node.core
    core.leader_reads.request = lambda on_index, own_term_applied, now: on_index(  # type: ignore[method-assign]
        core.guard.commit_index if core.guard.leading else -1
    )


def _failing() -> Result:
    for seed in (*range(2, 13), 0, 1):  # The search begins with a seed that is known to show the defect.
        result = run_job(Job(seed, 3, 0.6, plant=_leader_reads_unproven))
        if result.violation:
            return result
    pytest.fail("13 seeds did not show the planted defect")


def test_violation_report_has_trace_rerun_command_and_diagram(tmp_path: Path) -> None:
    """The report of a violation contains the command that reproduces it and the trace, and an SVG diagram is written beside it."""
    failed = _failing()
    directory, lines = write_report(failed, tmp_path)
    assert failed.violation[:100] in lines[-1]  # The console cuts a long line.
    output = (directory / "report.txt").read_text(encoding="utf-8")
    assert failed.violation in output
    assert f"again: {failed.job.command}" in output
    assert " LEADS term " in output and " fault #" in output
    ElementTree.parse(directory / "run.svg")


@pytest.mark.parametrize("needed", [(), (7,), (3, 17), (0, 8, 9, 19)])
def test_failing_fault_plan_is_shrunk_to_faults_needed_to_reproduce_it(needed: tuple[int, ...]) -> None:
    """The fake runs show the original violation if all `needed` faults are injected; otherwise they fail differently or pass."""
    failed = Result(Job(1, 3), 30.0, 1.0, "", 1, 1, "two leaders", "two leaders")

    def run(job: Job) -> Result:
        assert job.only is not None
        whole = set(needed) <= set(job.only)
        return replace(failed, job=job, kind=failed.kind if whole else "stale" if len(job.only) % 2 else "")

    smallest = Minimiser(failed, lambda jobs: map(run, jobs), 2, print).minimise(list(range(20)))
    assert smallest.job.only == needed


@pytest.mark.nightly  # shrinking takes a minute
def test_real_violation_is_shrunk_to_minimal_fault_set() -> None:
    """Removing any single fault from the shrunk plan no longer reproduces the violation."""
    failed = _failing()
    plan = make_plan(failed.job.seed, failed.job.settings(), ["n1", "n2", "n3"])
    numbers = [fault.number for fault in plan if fault.at <= failed.simulated_seconds]
    minimiser = Minimiser(failed, lambda jobs: map(run_job, jobs), 1, print)
    smallest = minimiser.minimise(numbers)
    assert smallest.kind == failed.kind
    only = smallest.job.only
    assert only is not None and len(only) < len(numbers)
    assert run_job(smallest.job).trace_hash == smallest.trace_hash
    for left_out in only:
        rest = [number for number in only if number != left_out]
        assert run_job(failed.job.with_only(rest)).kind != failed.kind


def test_recording_a_run_does_not_change_its_trace() -> None:
    job = Job(3, 3, 0.6)
    result, lines, _ = describe(job)
    assert result.trace_hash == run_job(job).trace_hash
    assert len(lines) > 100


def test_omitting_a_fault_does_not_change_earlier_trace() -> None:
    """Two runs of one seed are identical up to the time of the first omitted fault."""
    settings = Settings(fault_seconds=8.0, calm_seconds=15.0, operation_every_seconds=0.1)
    whole = World(5, settings)
    whole.run()
    first, second, third = sorted(whole.plan, key=lambda fault: fault.at)[:3]
    only = frozenset({first.number, second.number})
    part = World(5, replace(settings, only=only))
    part.run()
    assert whole.plan == part.plan
    until = third.at
    before = [[line for line in world.trace.lines if line[0] < until] for world in (whole, part)]
    assert before[0] == before[1]
    assert part.faults.kinds.total() == 2


def test_longer_fault_plan_starts_with_shorter_plan() -> None:
    """Plans are generated in time order, so a fault number identifies the same fault for any run length."""
    short = make_plan(9, Settings(fault_seconds=10.0), ["n1", "n2", "n3"])
    long = make_plan(9, Settings(fault_seconds=60.0), ["n1", "n2", "n3"])
    assert long[: len(short)] == short


@pytest.mark.nightly  # In the regular test run, the corpus simulations cover all fault kinds together.
@pytest.mark.parametrize("kind", sorted(set(FAULTS)))
def test_invariants_hold_under_each_single_fault_kind(kind: str) -> None:
    """Each run injects only one kind of fault, repeatedly."""
    world = World(1, Settings(faults=(kind,), fault_seconds=12.0, calm_seconds=15.0, fault_every_seconds=0.8))
    world.run()
    assert world.faults.kinds[kind] > 3
    if kind == "install":
        assert world.installs > 0


def test_torn_connection_drops_later_messages_and_keeps_order() -> None:
    """Each simulated connection delivers a prefix of the messages that were sent on it."""
    world = World(2, Settings(faults=()))
    network = world.network
    for node in world.nodes.values():
        node.boot()
    world.timeline.run_until(1.0)
    received: list[bytes] = []
    world.nodes["n2"].receive = lambda peer_id, payload: received.append(payload) if peer_id == "n1" else None  # type: ignore[method-assign]
    link = network.links["n1", "n2"]

    def send(*numbers: int) -> None:
        for number in numbers:
            network.send("n1", "n2", b"%d" % number)

    world.nodes["n1"].paused_until = 100.0  # Pause n1 so that it sends no messages of its own.
    world.timeline.run_until(1.5)
    received.clear()
    send(1, 2)
    link.tear = True
    send(3, 4)
    world.timeline.run_until(2.0)
    assert received == [b"1", b"2"], "half a frame, and what comes behind it, is lost"
    assert link.incoming is None and link.outgoing is None, "both ends know by now"


def test_slow_link_is_closed_when_send_buffer_overflows() -> None:
    """A sender with too many unsent bytes closes the connection, as `node.transport.mesh` does. Earlier messages still arrive."""
    world = World(2, Settings(faults=()))
    for node in world.nodes.values():
        node.boot()
    world.timeline.run_until(1.0)
    received: list[bytes] = []
    world.nodes["n2"].receive = lambda peer_id, payload: received.append(payload) if peer_id == "n1" else None  # type: ignore[method-assign]
    link = world.network.links["n1", "n2"]
    link.slow_until, link.bytes_per_second = 100.0, 1_000_000.0
    assert link.outgoing is not None
    chunks = [bytes([number]) * 10_000 for number in range(20)]
    for chunk in chunks:
        world.network.send("n1", "n2", chunk)
    assert link.outgoing is None
    world.nodes["n1"].paused_until = 100.0  # Pause n1 so that it sends no messages of its own.
    world.timeline.run_until(2.0)
    arrived = [payload for payload in received if len(payload) == 10_000]
    assert arrived == chunks[: len(arrived)]
    assert 0 < len(arrived) <= MAX_UNSENT_BYTES // 10_000 + 2


def test_violation_kind_ignores_node_ids_and_numbers() -> None:
    """Shrinking must preserve the kind of a violation, but the numbers in its message may change."""
    assert kind_of("stale read on n3: entry 5 after entry 7 had been seen") == kind_of(
        "stale read on n1: entry 15 after entry 70 had been seen"
    )
    assert kind_of("two leaders in term 3: n1 and n2") != kind_of("n1 holds another committed entry 4")


def test_campaign_record_stores_seeds_as_compact_ranges(tmp_path: Path) -> None:
    """Seeds added in any order merge into ranges, and a record survives saving and loading."""
    record = records.Record()
    seeds = [*range(100, 120), *range(50), 75, *range(99, 75, -1), *range(74, 49, -1)]
    for seed in seeds:
        record.add(Result(Job(seed, members_for(seed)), 60.0, 2.0, "", 10, 5, faults={"crash": 1}), 0, "v1")
    assert record.seeds[0].ranges == [(0, 119)]
    assert record.has(75, 0, 1.0) and not record.has(75, 3, 1.0) and not record.has(120, 0, 1.0)
    path = tmp_path / "record.json"
    records.save(path, record)
    assert path.stat().st_size < 10_000, "beside the names of the failpoints there is little"
    assert records.load(path).failpoints_never_struck == member_points()
    again = records.load(path)
    assert again.simulated_hours == 2.0
    assert (again.seeds, again.faults, again.count) == (record.seeds, {"crash": len(seeds)}, 120)


def test_failed_seed_is_rerun_and_counted_once() -> None:
    record = records.Record()
    record.add(Result(Job(0, 3), 60.0, 2.0, "", 10, 5), 0, "v1")
    failed = Result(Job(1, 3), 60.0, 2.0, "", 10, 5, violation="broken")
    arguments = campaign._arguments(["--first", "0", "--seeds", "2"])
    for version in ("v1", "v2"):
        record.add(failed, 0, version)
        assert [each.version for each in record.violations] == [version]
        assert campaign._jobs(arguments, record) == [failed.job]
    record.add(replace(failed, violation=""), 0, "v3")
    assert campaign._jobs(arguments, record) == []
    assert (record.violations, record.operations, record.versions) == ([], 20, {"v1": 1, "v3": 1})


def test_saved_simulation_results_are_discarded_when_product_code_changes() -> None:
    record = records.Record(product="abc", operations=2)
    assert records.resumed(record, "abc") is record
    assert records.resumed(record, "def") == records.Record(product="def")


def test_simulation_campaign_does_not_overwrite_unrelated_file_with_its_results(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    """If `--record` names a file that is not a campaign record, no seed is run and the file is unchanged."""
    path = tmp_path / "other.json"
    path.write_text('{"seeds": {"3": [1, 2]}}')
    assert main(["--record", str(path)]) == 2
    assert "not a record" in capsys.readouterr().err
    assert path.read_text() == '{"seeds": {"3": [1, 2]}}'


def test_campaign_with_an_open_violation_or_without_requests_does_not_pass() -> None:
    arguments = campaign._arguments([])
    record = records.Record()
    record.add(Result(Job(7, 3), 60.0, 1.0, "", 10, 5, violation="lost"), 0, "v1")
    assert campaign.Campaign(arguments, record).failure() == "FAILED earlier, and not run again (seeds 7)"
    idle = campaign.Campaign(arguments, records.Record())
    idle.take(Result(Job(8, 3), 60.0, 1.0, "", operations=0, reads=0), jobs=1)
    assert idle.failure().startswith("NOT JUDGED")


@pytest.mark.parametrize(
    ("argv", "progress"),
    [
        ([], "  1/4 seeds, 0.50 simulated hours, 0 violations, 1:30 left\n"),
        (["--until-interrupted"], "  1 seeds, 0.50 simulated hours, 0 violations\n"),
    ],
)
def test_progress_estimates_the_time_left_only_if_every_seed_will_run(
    argv, progress, monkeypatch, capsys
) -> None:
    monkeypatch.setattr(campaign, "time", SimpleNamespace(monotonic=iter([0.0, 30.0]).__next__))
    running = campaign.Campaign(campaign._arguments(argv), records.Record())
    running.take(Result(Job(1, 3), 1800.0, 1.0, "", 10, 5), jobs=4)
    assert capsys.readouterr().out == progress


def test_interrupted_campaign_is_saved_and_resumed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Simulate Ctrl-C after two seeds, with fake results in place of worker processes."""

    def two_results(_run: object, jobs: list[Job]) -> Iterator[Result]:
        yield from (Result(job, 60.0, 1.0, "", 10, 5) for job in jobs[:2])
        if len(jobs) > 2:
            raise KeyboardInterrupt

    pool = SimpleNamespace(imap_unordered=two_results)
    monkeypatch.setattr(campaign.product, "digest", lambda _: "abc")
    monkeypatch.setattr(campaign, "_workers", lambda _number: nullcontext(pool))
    path = tmp_path / "record.json"
    assert main(["--record", str(path), "--seeds", "500"]) == 130
    assert "STOPPED before the end: 2 seeds" in capsys.readouterr().out
    assert main(["--record", str(path), "--seeds", "1"]) == 0
    assert records.load(path).seeds[0].ranges == [(0, 2)]
    assert main(["--record", str(path), "--first", "0", "--seeds", "3"]) == 0
    assert capsys.readouterr().out.splitlines()[-1].startswith("OK: 3 seeds, 0.05 simulated hours")


def test_fault_that_the_seed_lacks_is_refused(capsys: pytest.CaptureFixture[str]) -> None:
    one_seed = ["--first", "7", "--seeds", "1", "--only"]
    last = len(World(7, Job(7, 3).settings()).plan) - 1
    assert campaign._arguments([*one_seed, f"0,{last}"]).only == (0, last)
    with pytest.raises(SystemExit, match="2"):
        main([*one_seed, f"0,{last + 1}"])
    assert (
        f"seed 7 has no fault {last + 1}; its faults are numbered from 0 to {last}" in capsys.readouterr().err
    )


@pytest.mark.nightly  # Uses real processes and signals.
@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM])
def test_campaign_saves_record_on_signal_and_resumes(tmp_path: Path, how: signal.Signals) -> None:
    """SIGINT or SIGTERM saves the results so far, and the same command continues with the next seeds."""
    path = tmp_path / "record.json"
    command = [
        sys.executable,
        "-m",
        "scripts.tools.simulator.campaign",
        "--record",
        str(path),
        "--minutes",
        "0.5",
    ]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    running = subprocess.Popen(
        [*command, "--seeds", "500", "--jobs", "1"],
        cwd=ROOT,
        env=environment,
        stdout=subprocess.PIPE,
        text=True,
    )
    with running:
        assert running.stdout is not None
        while "/500 seeds" not in running.stdout.readline():
            assert running.poll() is None
        running.send_signal(how)
        rest = running.stdout.read()
    assert running.returncode == 130
    assert "topped before the end" in rest.splitlines()[-1].lower()
    done = records.load(path).count
    assert 0 < done < 500
    finished = subprocess.run(
        [*command, "--seeds", "1"], cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True, check=True
    )
    assert finished.stdout.splitlines()[-1].startswith(f"OK: {done + 1} seeds, ")
    assert records.load(path).seeds[0].ranges == [(0, done)]


def test_consecutive_seeds_together_cover_every_failpoint() -> None:
    """With N failpoints, N consecutive seeds each arm a different one first. Failpoints that no node reaches are listed in `UNREACHED`."""
    themes = {make_plan(seed, Settings(), ["n1", "n2", "n3"])[0].point for seed in range(len(points()))}
    assert themes == set(points())
    assert len(themes) >= 40
    unreached = set(all_points()) - set(points())
    assert all(any(name.startswith(beginning) for name in unreached) for beginning in UNREACHED)


# Whether a few seeds trigger the failpoint is random, and any code change can alter the result.
@pytest.mark.nightly
@pytest.mark.parametrize(
    "rare",
    [
        "snapshot_files.SnapshotReceiver.publish:remove/before",
        "snapshot_files.SnapshotWriter.abandon:remove/after",
        "snapshot_files.SnapshotReceiver.abandon:remove/before",
        "wal.SegmentedLog._begin_file:write_durably/unsynced",
        "snapshot_files.remove_unfinished:remove/after",
    ],
)
def test_rare_failpoint_is_triggered(rare: str) -> None:
    """At least one of three simulations that target the failpoint triggers it."""
    seeds = [seed for seed in range(3 * len(points())) if theme_of(seed) == rare]
    assert any(rare in run_job(Job(seed, 3)).failpoints for seed in seeds)
