"""Runs the open steps of a release's evidence, one after another. A timed step needs an idle machine."""

import os
import re
import shlex
import subprocess
import time
from contextlib import nullcontext
from pathlib import Path

from scripts.tools import product
from scripts.tools.chaos import recorded
from scripts.tools.measuring import measuring
from scripts.tools.release.evidence import record
from scripts.tools.release.evidence.record import Attempt, Evidence, Result
from scripts.tools.release.evidence.steps import Step

CPU_TIMES = Path("/proc/stat")
MAX_BUSY_CORES = 0.25
SAMPLE_SECONDS = 2.0
IDLE_SAMPLES = 30  # The previous step's processes and disk writes get a minute to end.
RESUME = "The same command continues from here."


def make(evidence: Evidence) -> int:
    """Run the open steps until one fails. Return 0 if the evidence is whole, and 1 otherwise."""
    steps = evidence.open_steps()
    print(f"Open steps: {', '.join(step.name for step in steps) or 'none'}")
    logs = record.FILE.parent
    logs.mkdir(parents=True, exist_ok=True)
    for number, step in enumerate(steps, 1):
        print(f"\n=== {number} of {len(steps)}, {step.name}: {step.command}", flush=True)
        log = logs / f"{step.name}.log"
        with measuring() if step.is_timed else nullcontext():
            if step.is_timed and not any(busy_cores() <= MAX_BUSY_CORES for _ in range(IDLE_SAMPLES)):
                print(
                    f"STOPPED: other programs use the processor. End them, whatever their priority. {RESUME}"
                )
                return 1
            attempt = _attempt(step, log)
        evidence.add(attempt)
        recorded.redraw()
        if attempt.result == "failed":
            print(f"FAILED {step.name}: {attempt.verdict}\nFix the cause; see {log}. {RESUME}")
            return 1
    if reopened := evidence.open_steps():
        print(f"STOPPED: an edit has reopened {', '.join(step.name for step in reopened)}. {RESUME}")
        return 1
    _print_summary(evidence)
    return 0


def busy_cores() -> float:
    """Return how many cores are in use, also by programs of idle priority, which still compete for caches and disks."""
    before = _busy_ticks()
    time.sleep(SAMPLE_SECONDS)
    return (_busy_ticks() - before) / os.sysconf("SC_CLK_TCK") / SAMPLE_SECONDS


def _busy_ticks() -> int:
    _, user, nice, system, *_ = CPU_TIMES.read_text().split()
    return int(user) + int(nice) + int(system)


def _attempt(step: Step, log: Path) -> Attempt:
    digest = product.digest(step.inputs)
    began = time.monotonic()
    status, last_line = _execute(step.command, log)
    result, verdict = _judge(step, status, last_line)
    if product.digest(step.inputs) != digest:
        result = "failed"
        verdict = "the code was edited during the run"
    minutes = round((time.monotonic() - began) / 60, 1)
    return Attempt(
        step=step.name, command=step.command, code=digest, minutes=minutes, result=result, verdict=verdict
    )


def _judge(step: Step, status: int, last_line: str) -> tuple[Result, str]:
    is_miss = bool(step.miss and re.match(step.miss, last_line))
    if status and not is_miss:
        return "failed", last_line
    if shortfall := step.shortfall():
        return "failed", shortfall
    if is_miss:
        return "missed", last_line
    return "passed", last_line


def _execute(command: str, log: Path) -> tuple[int, str]:
    """Run a command, print and log its output, and return its exit status and last line."""
    process = subprocess.Popen(
        shlex.split(command),
        cwd=product.ROOT,
        env={**os.environ, "PYTHONUNBUFFERED": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    )
    assert process.stdout is not None
    last_line = ""
    with process, log.open("w", encoding="utf-8") as file:
        for line in process.stdout:
            file.write(line)
            print(line, end="", flush=True)
            last_line = line.strip() or last_line
    return process.returncode, last_line


def _print_summary(evidence: Evidence) -> None:
    print()
    for attempt in evidence.attempts:
        print(f"{attempt.result}  {attempt.minutes:4.1f} min  {attempt.step}: {attempt.verdict}")
    newest = {attempt.step: attempt for attempt in evidence.attempts}.values()
    minutes = sum(attempt.minutes for attempt in newest)
    missed = ", ".join(attempt.step for attempt in newest if attempt.result == "missed")
    print(
        f"The evidence for {evidence.version} is whole, in {minutes:.0f} minutes. Steps that missed a target: {missed or 'none'}."
    )
