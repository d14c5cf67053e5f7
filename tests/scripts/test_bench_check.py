"""Tests the exit status and the verdict of `./scripts/bench --check`, with given figures in place of measurements."""

import sys

import pytest

from scripts.tools.benchmarks import __main__ as bench

pytestmark = pytest.mark.linux  # The benchmark describes its machine by timing `fdatasync`.

MET = {"writes.member.p99": 200, "writes.administrator.p99": 20}
MISSED = MET | {"writes.member.p99": 201}


@pytest.mark.parametrize(
    ("figures", "options", "status", "verdict"),
    [
        (MET, ["--check"], 0, "2 of 2 speed targets met"),
        (MISSED, [], 0, "1 of 2 speed targets met"),
        (MISSED, ["--check"], 1, "FAILED --check"),
        ({"writes.member.p99": 20}, ["--check"], 1, "NOT JUDGED: writes.administrator.p99"),
    ],
)
def test_check_fails_on_a_missed_or_unmeasured_target(
    figures, options, status, verdict, monkeypatch, capsys, tmp_path
):
    async def measure(_folder, _chosen):
        return figures

    monkeypatch.setitem(bench.GOAL_CASES, "writes", measure)
    monkeypatch.setattr("scripts.tools.machine_speed.REFERENCE_TURNS", 1)
    monkeypatch.setattr(bench, "ROOT", tmp_path)
    monkeypatch.setattr(sys, "argv", ["bench", "--case", "writes", *options])
    assert bench.main() == status
    assert verdict in capsys.readouterr().out.splitlines()[-1]
