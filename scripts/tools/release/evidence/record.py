"""The attempts at a release's evidence, which stay in `build/evidence`, and the steps that are still open."""

from collections.abc import Collection
from typing import Literal

import msgspec

from scripts.tools import product
from scripts.tools.release.evidence import published
from scripts.tools.release.evidence.published import Measured
from scripts.tools.release.evidence.steps import Step, steps_of

FILE = product.ROOT / "build" / "evidence" / "attempts.json"
Result = Literal["passed", "missed", "failed"]


class Attempt(msgspec.Struct):
    """One run of a step."""

    step: str
    command: str
    code: str  # The `product.digest` of the step's inputs.
    minutes: float
    result: Result
    verdict: str


class Evidence(msgspec.Struct):
    """The attempts for one release, oldest first."""

    version: str
    is_long: bool = False
    attempts: list[Attempt] = []

    def open_steps(self) -> list[Step]:
        """Return the steps that have no result for this release, or whose inputs have changed since their result."""
        results = published.load(self.version)
        return [
            step
            for step in steps_of(self.version, is_long=self.is_long)
            if not _has_result(step, results)
            or product.digest(step.inputs)
            not in (results[step.name].code, results[step.name].unaffected_code)
        ]

    def add(self, attempt: Attempt) -> None:
        """Store an attempt and publish its origin. A failure withdraws the step's earlier result."""
        self.attempts.append(attempt)
        FILE.write_bytes(msgspec.json.format(msgspec.json.encode(self), indent=1) + b"\n")
        results = published.load(self.version)
        if attempt.result == "failed":
            results.pop(attempt.step, None)
        else:
            results[attempt.step] = Measured(self.version, attempt.command, attempt.code)
        published.save(results)

    def declare_unaffected(self, names: Collection[str]) -> None:
        """Let these steps' results stand for today's code. Raise ValueError for a step that is unknown or has no result."""
        steps = {step.name: step for step in steps_of(self.version, is_long=self.is_long)}
        results = published.load(self.version)
        for name in names:
            if name not in steps:
                raise ValueError(f"--unaffected takes {', '.join(steps)}, and not {name}")
            if not _has_result(steps[name], results):
                raise ValueError(f"{name} has no result that could stand for {self.version}, so it must run")
            results[name].unaffected_code = product.digest(steps[name].inputs)
        if names:
            published.save(results)


def _has_result(step: Step, results: dict[str, Measured]) -> bool:
    return step.name in results and results[step.name].command == step.command


def load(version: str) -> Evidence:
    """Return the stored attempts for this version. Another version's do not count."""
    if FILE.exists():
        stored = msgspec.json.decode(FILE.read_bytes(), type=Evidence)
        if stored.version == version:
            return stored
    # A fresh clone lacks the file, so look for a committed result of a command that only `--long` runs.
    long_commands = {step.command for step in steps_of(version, is_long=True)}
    long_commands -= {step.command for step in steps_of(version, is_long=False)}
    results = published.load(version).values()
    return Evidence(version, is_long=any(result.command in long_commands for result in results))
