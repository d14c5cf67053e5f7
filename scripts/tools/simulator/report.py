"""The report of a run: verdict, reproduction command, fault plan, last steps and chart."""

from pathlib import Path

from scripts.tools.simulator.chart import draw
from scripts.tools.simulator.recorder import Recorder
from scripts.tools.simulator.runs import Job, Result, watch_job

REPORTED_LINES = 40
LAST_SECONDS = 4.0
LINE_CHARACTERS = 180


class NotTheSameRunError(Exception):
    """Raised when rerunning a seed gives a different run: the simulation is nondeterministic, and its results cannot be trusted."""


def describe(job: Job) -> tuple[Result, list[str], str]:
    """Rerun a job with a recorder, and return its result, its full trace and its SVG chart."""
    recorder = Recorder()
    world, result = watch_job(job, recorder)
    title = f"seed {job.seed}, {job.members} members, {world.now:.3f} s"
    lines = recorder.lines()
    if result.violation:
        lines.append(f"{world.now:9.4f}  VIOLATION  {result.violation}")
    return result, lines, draw(world, recorder, title, result.violation, result.moment)


def write_report(result: Result, directory: Path) -> tuple[Path, list[str]]:
    """Write `report.txt` and `run.svg` to a subdirectory, and return that directory and the last lines of the trace."""
    again, lines, picture = describe(result.job)
    if (again.trace_hash, again.violation) != (result.trace_hash, result.violation):
        raise NotTheSameRunError(
            f"seed {result.job.seed}: {result.violation} / {again.violation}, {result.trace_hash} / {again.trace_hash}"
        )
    part = "" if result.job.only is None else "-minimal"
    target = directory / f"seed-{result.job.seed}-nodes-{result.job.members}{part}"
    target.mkdir(parents=True, exist_ok=True)
    text = [
        f"seed {result.job.seed}, {result.job.members} members: {result.violation}",
        f"again: {result.job.command}",
        "",
        *([result.detail] if result.detail else []),
        "The run, to its end:",
        *lines,
        "",
    ]
    (target / "report.txt").write_text("\n".join(text), encoding="utf-8")
    (target / "run.svg").write_text(picture, encoding="utf-8")
    return target, last_lines(lines, result.moment or again.simulated_seconds)


def last_lines(lines: list[str], moment: float) -> list[str]:
    """Return the trace lines just before `moment`, followed by the trace's final line, which holds the verdict."""
    *before, last = lines
    recent = [line for line in before if moment - LAST_SECONDS <= float(line[:9]) <= moment]
    shown = [*recent[-REPORTED_LINES:], last]
    return [line if len(line) <= LINE_CHARACTERS else line[:LINE_CHARACTERS] + "…" for line in shown]
