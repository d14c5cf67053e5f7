"""Selects the logs that pin a release's rules, and records their traces with that release's wheel."""

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import batched
from pathlib import Path

from scripts.tools.pinned_rules import collect, replay
from scripts.tools.pinned_rules.candidates import candidates
from scripts.tools.pinned_rules.coverage import Coverage
from scripts.tools.pinned_rules.probes import Probes
from scripts.tools.pinned_rules.replay import Log, Recording
from scripts.tools.release import fixtures

SOURCES = ("tests/statemachine", "tests/api")  # These include the random models of the rules and of the API.
MAX_DIFFERING_LOGS = 20  # kept as evidence when the tree has drifted from the release
PROGRESS_EVERY = 500  # logs
LOGS_PER_PROCESS = 250


def collect_logs(folder: Path) -> None:
    """Run the tests of the rules, and save the logs that they apply in the folder."""
    subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-n", "auto", "-p", collect.__name__, *SOURCES],
        cwd=replay.ROOT, env={**os.environ, collect.FOLDER_VARIABLE: str(folder)}, check=True,
    )  # fmt: skip


def record(probes: Probes, release: Path, collected: Path) -> int:
    """Record each candidate that reaches new code or detects another forced branch. Logs recorded earlier are candidates too.

    Return how many candidates the tree replays differently from the release. The first few of those are recorded too.
    """
    path = release / replay.FILE_NAME
    coverage = Coverage(probes)
    recordings = []
    differing = 0
    for number, recording in enumerate(_traced_candidates(release, collected), 1):
        size_before = coverage.size
        if (index := coverage.replay(recording)) is not None:
            differing += 1
            if differing <= MAX_DIFFERING_LOGS:
                print(f"{recording.log.source}: entry {index} has another result than in {release.name}")
                recordings.append(recording)
        elif coverage.size > size_before:
            recordings.append(recording)
        if number % PROGRESS_EVERY == 0:
            print(f"{release.name}: {number} logs tried, {len(recordings)} kept", flush=True)
    replay.save(path, recordings)
    print(f"{release.name}: {len(recordings)} logs in {path.stat().st_size >> 10} KiB; {differing} differ")
    return differing


def _traced_candidates(release: Path, collected: Path) -> Iterator[Recording]:
    schemas = json.loads((release / fixtures.SCHEMAS).read_bytes())
    limit_names = {name.removeprefix("limit ") for name in schemas if name.startswith("limit ")}
    logs: list[Log] = list(candidates(collected, fixtures.facts_of(release).rules, limit_names))
    if (path := release / replay.FILE_NAME).exists():
        logs = [*(recording.log for recording in replay.load(path)), *logs]
    logs.sort(key=lambda log: not log.is_directed)  # These are short, and make some long logs needless.
    print(f"{release.name}: replaying {len(logs)} logs with the released wheel", flush=True)
    for log, trace in zip(logs, _traces(fixtures.wheel_of(release), logs), strict=True):
        if len(trace) == len(log.entries):
            yield Recording(log, trace)
        else:
            print(f"{log.source}: entry {log.entries[len(trace)][0]} makes {release.name} raise; skipped")


def _traces(wheel: Path, logs: list[Log]) -> Iterator[list[bytes]]:
    """Yield the wheel's trace of each log. The wheel replays the later logs on another core while the caller examines the earlier ones."""
    batches = map(list, batched(logs, LOGS_PER_PROCESS, strict=False))
    with ThreadPoolExecutor(1) as pool:
        for traces in pool.map(partial(replay.traces_of_release, wheel), batches):
            yield from traces
