"""Tests of `./scripts/simulate --long`, with stand-in results and four seeds as its minimum."""

import threading
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from scripts.tools import measuring, product
from scripts.tools.simulator import campaign, long_campaign
from scripts.tools.simulator import record as records
from scripts.tools.simulator.nemesis.failpoints import member_points
from scripts.tools.simulator.runs import Job, Result


class Simulator:
    """Only the seed `lucky` triggers the failpoints, and only the seed `failing` has a violation."""

    def __init__(self):
        self.lucky = 0
        self.failing = None
        self.digests = {product.SIMULATED: "old"}
        self.release = "0.0.0"
        self.seeds = []

    def run_job(self, job):
        self.seeds.append(job.seed)
        failpoints = dict.fromkeys(member_points(), 1) if job.seed == self.lucky else {}
        violation = "lost" if job.seed == self.failing else ""
        return Result(job, 60.0, 1.0, "", 10, 5, violation=violation, failpoints=failpoints)

    def run_long(self):
        """Return the exit status and the number of seeds that ran."""
        self.seeds.clear()
        return campaign.main(["--long"]), len(self.seeds)


@pytest.fixture
def simulator(tmp_path, monkeypatch):
    simulator = Simulator()
    for name, value in {"MIN_SEEDS": 4, "MORE_SEEDS": 2, "MAX_SEEDS": 10, "FOLDER": tmp_path}.items():
        monkeypatch.setattr(long_campaign, name, value)
    monkeypatch.setattr(long_campaign, "lower_priority", lambda: None)
    monkeypatch.setattr(long_campaign, "run_job", simulator.run_job)
    for module in (campaign, long_campaign):
        monkeypatch.setattr(module, "seed_of_release", {"0.0.0": 0, "0.0.1": 100}.get)
    monkeypatch.setattr(records, "release_name", lambda: simulator.release)
    monkeypatch.setattr(campaign, "_workers", lambda _: nullcontext(SimpleNamespace(imap_unordered=map)))
    monkeypatch.setattr(campaign.Campaign, "report", lambda *_: None)
    monkeypatch.setattr(measuring, "LOCK", tmp_path / "measuring")
    monkeypatch.setattr(product, "digest", simulator.digests.get)
    monkeypatch.setattr(records, "code_version", lambda: "v1")
    monkeypatch.setattr(records, "PUBLISHED", tmp_path / "long.json")
    return simulator


@pytest.mark.parametrize(("lucky", "outcome"), [(0, (0, 4)), (6, (0, 8)), (10, (1, 10))])
def test_campaign_needs_its_seeds_and_every_failpoint(simulator, lucky, outcome):
    simulator.lucky = lucky
    assert simulator.run_long() == outcome
    assert records.PUBLISHED.exists() == (outcome[0] == 0)


def test_finished_campaign_prints_its_totals_again(simulator, capsys):
    simulator.run_long()
    capsys.readouterr()
    assert simulator.run_long() == (0, 0)
    verdicts = [line for line in capsys.readouterr().out.splitlines() if line.startswith("OK")]
    assert {line.partition(",")[0] for line in verdicts} == {"OK: 4 seeds"}


def test_change_to_the_simulated_code_restarts_the_campaign(simulator):
    simulator.run_long()
    simulator.digests[product.SIMULATED] = "new"
    assert simulator.run_long() == (0, 4)
    assert records.load(records.PUBLISHED).product == "new"


def test_next_release_counts_only_its_own_seeds(simulator):
    simulator.run_long()
    simulator.release = "0.0.1"
    simulator.lucky = 100
    assert simulator.run_long() == (0, 4)
    assert records.load(records.PUBLISHED).count == 4


def test_failed_seed_beyond_the_minimum_blocks_until_it_passes(simulator):
    simulator.lucky = simulator.failing = 5
    assert simulator.run_long() == (1, 6)
    assert simulator.run_long() == (1, 1)
    simulator.failing = None
    assert simulator.run_long() == (0, 1)


def test_no_seed_starts_during_a_measurement(simulator):
    worker = threading.Thread(target=long_campaign.run_between_measurements, args=[Job(1, 3)])
    with measuring.measuring(), measuring.measuring():
        worker.start()
        worker.join(0.1)
        assert simulator.seeds == []
    worker.join()
    assert simulator.seeds == [1]
