"""Tests that a chaos run's verdict judges every run, names what it could not judge, and tells lost data from slow answers."""

import random
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest

from scripts.tools import system_programs
from scripts.tools.chaos import checker, injection, service
from scripts.tools.chaos.faults import FAULTS, FaultKind, InjectedFault, Nemesis, testbed
from scripts.tools.chaos.faults.testbed import FaultSetupError
from scripts.tools.chaos.verdict import RunFindings
from scripts.tools.chaos.workload import Call
from scripts.tools.cluster.cluster import ProcessCluster

LOOK = Call(began=10.0, seconds=0.01, kind="look", node="n1", status=200, code="", final=True, write=False)
UNAVAILABLE = LOOK._replace(status=503, code="unavailable", final=False)
OVERLOADED = LOOK._replace(status=429, code="overloaded")


def judged(calls: list[Call], faults: list[InjectedFault]) -> RunFindings:
    verdict = RunFindings()
    healthy = service.on_healthy_nodes(calls, faults, node_count=3)
    service.check_availability(healthy, service.honest(calls, faults), verdict)
    return verdict


@pytest.mark.parametrize("failure", [UNAVAILABLE, OVERLOADED])
@pytest.mark.parametrize("seconds", [0.01, 2.0])
def test_less_than_99_9_percent_fails_however_slow_the_run_is(failure: Call, seconds: float) -> None:
    answered = LOOK._replace(seconds=seconds)
    assert judged([answered] * 999 + [failure], []).ok
    assert judged([answered] * 998 + [failure], []).availability


def test_failures_under_short_abuse_are_not_diluted_by_a_long_run() -> None:
    calls = [LOOK._replace(began=1.0)] * 5000 + [OVERLOADED] * 2
    (violation,) = judged(calls, [InjectedFault("read-flood", ("n1",), 9, 11)]).availability
    assert violation.startswith("read-flood: only 0 %")


@pytest.mark.parametrize(
    ("node", "faults", "counts"),
    [
        ("n1", [InjectedFault("kill-leader", ("n2",), 9, 11)], True),
        ("n1", [InjectedFault("hand-over", ("n1",), 9, 11)], True),
        ("n1", [InjectedFault("read-flood", ("n1",), 9, 11)], True),
        ("n1", [InjectedFault("kill", ("n1",), 5, 9.9)], True),
        (
            "n1",
            [InjectedFault("rolling", ("n2",), 9, 10.002), InjectedFault("rolling", ("n3",), 10.004, 11)],
            True,
        ),
        ("", [InjectedFault("pause", ("n1",), 9, 11)], True),
        ("n1", [InjectedFault("kill", ("n1",), 9, 11)], False),
        ("n1", [InjectedFault("isolate", ("n1",), 5, 9.9)], False),
        ("n1", [InjectedFault("kill", ("n2",), 9, 11), InjectedFault("throttle", ("n3",), 9, 11)], False),
        ("", [InjectedFault("kill-majority", ("n2", "n3"), 9, 11)], False),
    ],
)
def test_only_a_fault_of_its_node_or_majority_excuses_a_request(
    node: str, faults: list[InjectedFault], counts: bool
) -> None:
    assert service.on_healthy_nodes([UNAVAILABLE._replace(node=node)], faults, node_count=3).asked == counts


def looks(began: float, ended: float) -> list[Call]:
    """Return an answered call for every hundredth of a second."""
    return [LOOK._replace(began=began + step / 100) for step in range(round((ended - began) * 100))]


@pytest.mark.parametrize(
    ("calls", "seconds"),
    [
        (looks(0, 88), 0),
        ([*looks(0, 40), LOOK._replace(began=40, seconds=18), *looks(58, 88)], 18),
        ([*looks(0, 40), *(UNAVAILABLE._replace(began=at) for at in range(40, 58)), *looks(58, 88)], 18),
        ([*looks(0, 70), UNAVAILABLE._replace(began=70, seconds=30)], 18),
        ([*looks(0, 88), UNAVAILABLE._replace(began=40, seconds=18)], 0),
        ([LOOK._replace(began=at) for at in range(0, 88, 4)], 0),
    ],
    ids=["healthy", "one call waits", "refusals", "until the end", "others are served", "idle clients"],
)
def test_time_without_service_is_the_time_in_which_clients_wait_in_vain(
    calls: list[Call], seconds: int
) -> None:
    assert service.seconds_without_service(calls, 0, 88) == pytest.approx(seconds, abs=0.02)


@pytest.mark.parametrize("kind", ["pause", "isolate", "halves", "one-way"])
def test_recovery_is_timed_if_a_silencing_fault_hits_the_leader(kind: str) -> None:
    write = LOOK._replace(began=10.25, seconds=0.5, write=True)
    faults = [InjectedFault(kind, ("n1", "n2"), began=10.0, ended=12.0, led=led) for led in (True, False)]
    assert service.recoveries([write], faults, service.LEADER_SILENT) == [0.75]


def test_run_without_requests_or_writes_does_not_pass() -> None:
    assert judged([], []).word == "error"
    verdict = RunFindings()
    checker.check_client_history([], verdict)
    assert verdict.word == "error"


@pytest.mark.parametrize(("digests", "violations"), [("aaa", 0), ("aab", 1)])
async def test_unequal_digests_at_one_index_are_wrong_data(digests: str, violations: int) -> None:
    nodes = [SimpleNamespace(id=f"n{number}", running=True) for number in (1, 2, 3)]
    statuses = [SimpleNamespace(applied_index=7, digest=digest) for digest in digests]
    cluster = ProcessCluster(nodes, folder=None, session=None)
    cluster.statuses = AsyncMock(return_value=dict(zip(cluster.nodes, statuses, strict=True)))
    verdict = RunFindings()
    await checker.check_digests(cluster, verdict)
    assert (len(verdict.safety), verdict.errors) == (violations, [])


def test_mkfs_is_found_and_run_outside_the_path(tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("mkfs.ext4", "mount", "umount"):
        (tmp_path / name).write_text(f"#!/bin/sh\necho {name} ran >&2\nexit 1\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path / "empty"))
    monkeypatch.setattr(system_programs, "FOLDERS", ())
    assert testbed.missing_disks.__wrapped__() == "there is no mkfs.ext4"
    monkeypatch.setattr(system_programs, "FOLDERS", (str(tmp_path),))
    assert "mkfs.ext4 ran" in testbed.missing_disks.__wrapped__()


async def test_fault_whose_set_up_failed_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    async def inject(_nemesis: Nemesis, _seconds: float) -> None:
        raise FaultSetupError("no large space")

    monkeypatch.setitem(FAULTS, "read-flood", FaultKind(inject, ""))
    nemesis = Nemesis(cluster=None, network=None, rng=random.Random(0))
    await injection.inject(nemesis, "read-flood", 1.0)
    assert nemesis.verdict.errors == ["the set-up of read-flood failed: no large space"]
    assert not nemesis.verdict.ok


@pytest.mark.parametrize(
    ("verdict", "line"),
    [
        (RunFindings(timing=["x"]), "VIOLATED: too slow (1), no data lost or doubled; seed 1"),
        (RunFindings(safety=["x"]), "VIOLATED: DATA LOST, DOUBLED OR WRONG (1); seed 1"),
        (RunFindings(errors=["x"]), "ERROR: a fault or check could not be carried out (1); seed 1"),
        (RunFindings(not_judged=["skew"]), "OK: no data lost or doubled; seed 1; NOT JUDGED: skew"),
    ],
)
def test_last_line_names_the_kind_of_failure(verdict: RunFindings, line: str) -> None:
    assert verdict.line("seed 1") == line


@pytest.mark.parametrize(("share", "requests", "nines"), [(1.0, 1000, 3), (0.99, 1000, 2), (1.0, 0, 0)])
def test_availability_has_no_more_nines_than_its_requests_can_show(share, requests, nines) -> None:
    assert service.nines(share, requests) == pytest.approx(nines)


def test_only_requests_to_a_node_during_its_outage_count_as_sent_to_a_down_node() -> None:
    faults = [InjectedFault("kill", ("n1",), 10, 20, down=True), InjectedFault("clock", ("n2",), 10, 20)]
    assert service.sent_to_down_nodes([("n1", 9), ("n1", 15), ("n2", 15), ("n1", 21)], faults) == 1
