"""The processes that `scripts/test` runs, and its report on them. This module uses the standard library only."""

import contextlib
import json
import os
import re
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from environment import ROOT

STOP_SECONDS = 10.0


class Job:
    """A static check or a pytest run. Its output goes to a file in `folder`, and is shown only if the job fails."""

    def __init__(self, name: str, command: Sequence[str], folder: Path) -> None:
        self.name = name
        self.status: int | None = None  # The exit status, once the process has ended.
        self.seconds = 0.0
        self.collected = 0
        self.slow_tests: dict[str, float] = {}
        self.skip_reasons: Counter[str] = Counter()
        self.notes: list[str] = []
        self._outcomes: Counter[str] = Counter()
        self._command = list(command)
        self._output = folder / f"{name}.log"
        self._results = folder / f"{name}.jsonl"
        self._results_read_bytes = 0
        self._process: subprocess.Popen[bytes] | None = None

    @classmethod
    def pytest(cls, name: str, command: Sequence[str], folder: Path) -> Job:
        """Return a job whose tests are counted one by one, from the file that `tests/tiers.py` writes."""
        job = cls(name, command, folder)
        job._command.append(f"--results-file={job._results}")
        return job

    @property
    def is_running(self) -> bool:
        return self._process is not None and self.status is None

    @property
    def passed(self) -> int:
        """Count the passed tests. A static check counts as one test."""
        return self._outcomes["passed"] if self.collected or self._results.exists() else int(self.status == 0)

    @property
    def failed(self) -> int:
        """Count the failed tests. An exit status other than 0 counts as a failure, even if no test has failed."""
        return max(self._outcomes["failed"], int(bool(self.status)))

    @property
    def skipped(self) -> int:
        return self._outcomes["skipped"]

    def output(self) -> str:
        return self._output.read_text(encoding="utf-8", errors="replace")

    def advance(self) -> bool:
        """Start the process if it has not started, and read its new results. Return whether it still runs."""
        if self._process is None:
            self._began = time.monotonic()
            with self._output.open("wb") as output:
                self._process = subprocess.Popen(  # noqa: S603 - no untrusted arguments
                    self._command,
                    cwd=ROOT,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=subprocess.STDOUT,
                    start_new_session=True,  # The process gets no Ctrl-C from the terminal; `stop` forwards it.
                )
        if self.status is None:
            self.status = self._process.poll()
            self.seconds = time.monotonic() - self._began
            self._read_results()
        return self.status is None

    def stop(self) -> None:
        """End the process if it runs. SIGINT comes first, so that tests have time to stop their own processes."""
        for number in (signal.SIGINT, signal.SIGKILL):
            if self._process is not None and self._process.poll() is None:
                os.killpg(self._process.pid, number)
                with contextlib.suppress(subprocess.TimeoutExpired):
                    self._process.wait(STOP_SECONDS)

    def _read_results(self) -> None:
        if not self._results.exists():
            return
        with self._results.open("rb") as file:
            file.seek(self._results_read_bytes)
            # Iterating over a growing file could yield the two halves of one line separately.
            lines = file.read().splitlines(keepends=True)
        whole_lines = [line for line in lines if line.endswith(b"\n")]
        for line in whole_lines:
            self._results_read_bytes += len(line)
            result = json.loads(line)
            if "collected" in result:
                self.collected = result["collected"]
                continue
            self._outcomes[result["outcome"]] += 1
            self.notes += result["notes"]
            if result["outcome"] == "skipped":
                self.skip_reasons[result["skip_reason"]] += 1
            if result["is_slow"]:
                self.slow_tests[result["test"]] = result["seconds"]


class NodeTests(Job):
    """A run of Node.js's test runner on the files that match `pattern`. It fails if it finds no test."""

    def __init__(self, name: str, pattern: str, folder: Path) -> None:
        super().__init__(name, ["node", "--test", "--test-reporter=tap", pattern], folder)

    def _read_results(self) -> None:
        if self.status is None:
            return
        summary = re.findall(r"^# (\w+) (\d+)$", self.output(), re.MULTILINE)
        counts = Counter({name: int(count) for name, count in summary})
        self.collected = counts["tests"]
        self._outcomes["passed"] = counts["pass"]
        self._outcomes["failed"] = counts["fail"] + counts["cancelled"]
        self._outcomes["skipped"] = counts["skipped"] + counts["todo"]
        if not self.collected:
            self.status = 1


class SkippedCheck(Job):
    """A static check that cannot run in this checkout."""

    def __init__(self, name: str, reason: str, folder: Path) -> None:
        super().__init__(name, [], folder)
        self.status = 0
        self.collected = 1
        self._outcomes["skipped"] = 1
        self.skip_reasons[reason] = 1

    def advance(self) -> bool:
        return False


class Lane:
    """Jobs that run one after another."""

    def __init__(self, jobs: Sequence[Job]) -> None:
        self.jobs = jobs

    def advance(self) -> bool:
        """Advance the first unfinished job. Return whether there is one."""
        return any(job.advance() for job in self.jobs)


def progress_line(jobs: Sequence[Job], seconds: float) -> str:
    """Return a line such as `1:05  biome · API tests 2210/4000 · 1 failed`."""
    parts = [
        f"{job.name} {job.passed + job.failed + job.skipped}/{job.collected}" if job.collected else job.name
        for job in jobs
        if job.is_running
    ]
    if failed := sum(job.failed for job in jobs):
        parts.append(f"{failed} failed")
    return f"{_minutes(seconds)}  {' · '.join(parts)}"


def verdict(jobs: Sequence[Job]) -> str:
    """Return the output of the failed jobs, a line for each job, the slow and skipped tests, and the totals."""
    lines = [f"=== {job.name} ===\n{job.output()}" for job in jobs if job.failed]
    for job in jobs:
        counts = f", {job.passed} passed, {job.skipped} skipped" if job.collected else ""
        result = "FAILED" if job.failed else "ok"
        lines.append(f"{result:<7}{job.name} ({_minutes(job.seconds)}{counts})")
    slow = sorted(((seconds, test) for job in jobs for test, seconds in job.slow_tests.items()), reverse=True)
    if slow:
        lines.append("These tests are slow for the first tier. Make them cheaper, or mark them `slow`:")
        lines += [f"{seconds:6.1f} s  {test}" for seconds, test in slow]
    for job in jobs:
        lines += [f"NOT JUDGED, {count} skipped: {reason}" for reason, count in job.skip_reasons.items()]
        lines += job.notes
    totals = f"{sum(job.passed for job in jobs)} passed, {sum(job.failed for job in jobs)} failed"
    skipped = sum(job.skipped for job in jobs)
    if skipped:
        totals += f", {skipped} skipped"
    return "\n".join([*lines, totals])


def _minutes(seconds: float) -> str:
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"
