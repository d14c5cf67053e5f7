"""Simulation jobs and their results: runs one seed to completion, in this process or in a worker process."""

import re
import time
import traceback
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace
from pathlib import Path

from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.nemesis.rare_failpoints import settings_for_theme
from scripts.tools.simulator.settings import Settings
from scripts.tools.simulator.world import Observer, World

CALM_SECONDS = 15.0
MIXTURE = 3  # Without `--nodes`, one seed in this many uses five members.


@dataclass(frozen=True)
class Job:
    """All parameters that determine one simulation run."""

    seed: int
    members: int
    minutes: float = 1.0
    themes: int = 1  # The number of failpoints that this run targets.
    only: tuple[int, ...] | None = None  # The numbers of the planned faults to inject; None means all.
    plant: Callable[[SimNode], None] | None = None  # A planted defect, for testing the simulator itself.

    def settings(self) -> Settings:
        """Return the simulation settings for this job."""
        return replace(
            settings_for_theme(Settings.drawn(self.seed, self.members), self.seed),
            fault_seconds=self.minutes * 60 - CALM_SECONDS,
            calm_seconds=CALM_SECONDS,
            themes=self.themes,
            only=None if self.only is None else frozenset(self.only),
            mutate=self.plant,
        )

    def with_only(self, numbers: Iterable[int]) -> Job:
        """Return a copy of this job that injects only the faults with these numbers."""
        return replace(self, only=tuple(sorted(numbers)))

    @property
    def command(self) -> str:
        """Return the shell command that reproduces this run."""
        words = ["./scripts/simulate --first", str(self.seed), "--seeds 1 --nodes", str(self.members)]
        if self.minutes != 1.0:
            words.append(f"--minutes {self.minutes:g}")
        if self.themes != 1:
            words.append(f"--themes {self.themes}")
        if self.only is not None:
            words.append(f"--only {','.join(map(str, self.only)) or 'none'}")
        return " ".join(words)


def members_for(seed: int) -> int:
    """Return the default cluster size for a seed: five for every third seed, otherwise three."""
    return 5 if seed % MIXTURE == MIXTURE - 1 else 3


@dataclass(frozen=True)
class Result:
    """The result of a run. `violation` is a one-line message, or "" if the run passed; `detail` is the traceback of an exception."""

    job: Job
    simulated_seconds: float
    cpu_seconds: float
    trace_hash: str
    operations: int
    reads: int
    violation: str = ""
    kind: str = ""
    detail: str = ""
    moment: float = 0.0  # The simulated time of the violation; 0.0 means the time at which the run stopped.
    faults: dict[str, int] = field(default_factory=dict)
    failpoints: dict[str, int] = field(default_factory=dict)


def run_job(job: Job) -> Result:
    """Run a job's fault phase and fault-free phase, and return the result."""
    return watch_job(job, None)[1]


def watch_job(job: Job, recorder: Observer | None) -> tuple[World, Result]:
    """Run a job with an optional recorder, and return the simulated world and the result."""
    world = World(job.seed, job.settings(), recorder)
    violation = kind = detail = ""
    moment = 0.0
    started = time.process_time()
    try:
        world.run()
    except ViolationError as error:
        violation = " ".join(str(error).split())
        kind = kind_of(violation)
        moment = _moment_of(violation)
    except Exception as error:  # noqa: BLE001 - any exception in the production code is a failure, reported with its traceback
        kind = _place_of(error)
        violation = f"{kind}: {' '.join(str(error).split())[:200]}"
        detail = traceback.format_exc()
    cpu_seconds = time.process_time() - started
    result = Result(
        job,
        world.now,
        cpu_seconds,
        world.trace_hash,
        len(world.operations),
        world.clients.reads_checked,
        violation,
        kind,
        detail,
        moment,
        dict(world.faults.kinds),
        dict(world.failpoints.crashed),
    )
    return world, result


def kind_of(violation: str) -> str:
    """Return a violation's message without numbers and details, so that violations of the same kind compare equal."""
    head = re.split(r"[\[{(]|Outcome", violation)[0]
    return re.sub(r"\d+(\.\d+)?", "#", head).strip(" :")


def _moment_of(violation: str) -> float:
    """Return the end time of the `[from, to]` interval that the history checker puts in its messages, or 0.0 if there is none."""
    found = re.search(r"\[\d+\.\d+, (\d+\.\d+)\]", violation)
    return float(found.group(1)) if found else 0.0


def _place_of(error: Exception) -> str:
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"{type(error).__name__} in {Path(frame.filename).name}:{frame.name}"
