"""Tests that the fixed simulations of `./scripts/test` violate no invariant and cover every fault kind."""

from pathlib import Path

import pytest

from scripts.tools.simulator import corpus
from scripts.tools.simulator.nemesis.failpoints import points
from scripts.tools.simulator.nemesis.plan import make_plan, themes_of
from scripts.tools.simulator.runs import Job, run_job
from scripts.tools.simulator.settings import FAULTS

JOBS = corpus.jobs()
AT_NIGHT = [pytest.param(job, marks=pytest.mark.nightly) for job in corpus.nightly_jobs()]


@pytest.mark.parametrize("job", [*JOBS, *AT_NIGHT], ids=lambda job: f"{job.seed}-{job.members}")
def test_corpus_simulation_has_no_violation(job: Job) -> None:
    """On failure, the message includes the command that reproduces the run."""
    result = run_job(job)
    assert not result.violation, f"{result.violation}\n{result.detail}\nagain: {job.command} --trace"


def test_nightly_corpus_targets_every_failpoint() -> None:
    """A new disk call in the code adds failpoints, so the nightly corpus may then need more seeds."""
    themes = {theme for job in corpus.nightly_jobs() for theme in themes_of(job.seed, job.themes)}
    assert themes == set(points())


def test_corpus_covers_every_fault_kind() -> None:
    plans = [make_plan(job.seed, job.settings(), [f"n{n + 1}" for n in range(job.members)]) for job in JOBS]
    assert {fault.kind for plan in plans for fault in plan} == set(FAULTS)


def test_regression_seeds_cover_archiving_with_and_without_erasure_on_3_and_5_nodes() -> None:
    worlds = [job.settings() for job in JOBS]
    assert {(each.members, each.short_retention) for each in worlds if each.archives} == {
        (3, False),
        (3, True),
        (5, False),
        (5, True),
    }


def test_failing_seed_is_added_to_corpus_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The seed is inserted before the general-coverage seeds and is read back as the same job."""
    copy = tmp_path / "corpus.txt"
    copy.write_text(corpus.CORPUS.read_text(encoding="utf-8"), encoding="utf-8")
    monkeypatch.setattr(corpus, "CORPUS", copy)
    found = Job(987654321, 5, 0.75)
    assert corpus.keep(found, "stale read on n1: #7\nand more")
    assert not corpus.keep(found, "again")
    again = corpus.jobs()
    assert len(again) == len(JOBS) + 1
    kept = next(number for number, job in enumerate(again) if job == found)
    assert again[:kept] == JOBS[:kept]
    assert JOBS[kept].themes == corpus.THEMES, "the spread comes last"
