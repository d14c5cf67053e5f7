"""The JSON file that accumulates the results of a simulation campaign for one version of the product's code.

Seeds are stored as ranges to keep the file small. A seed that has passed is not rerun, so a campaign can be interrupted at any
time and resumed with the same command. A failed seed is rerun.

A change to the simulated code, or to the simulator and its checks, starts a new campaign in the same file.
"""

import json
import subprocess
import tomllib
from collections import Counter
from pathlib import Path

import msgspec

from scripts.tools.simulator.nemesis.failpoints import member_points, never_struck
from scripts.tools.simulator.runs import Job, Result

ROOT = Path(__file__).resolve().parents[3]
PUBLISHED = ROOT / "docs" / "results" / "simulation-long.json"
FORMAT = 2


class Violation(msgspec.Struct):
    """An invariant violation, with the command that reproduces it."""

    seed: int
    members: int
    what: str
    version: str
    command: str


class Seeds(msgspec.Struct):
    """The seeds run with one cluster size (0 for mixed sizes) and duration, as sorted inclusive (first, last) ranges."""

    nodes: int
    minutes: float
    ranges: list[tuple[int, int]]


class Record(msgspec.Struct):
    """The contents of a campaign's record file."""

    format: int = FORMAT
    product: str = ""  # The `product.digest` of the simulated code.
    release: str = ""  # The version in pyproject.toml when the file was saved, such as "0.5.0.dev0".
    seeds: list[Seeds] = []
    simulated_hours: float = 0.0
    cpu_hours: float = 0.0
    hours_per_cpu_hour: float = 0.0
    operations: int = 0
    reads: int = 0
    faults: dict[str, int] = {}
    failpoints: dict[str, int] = {}
    # The failpoints that existed but had never fired when the file was saved.
    failpoints_never_struck: list[str] = []
    versions: dict[str, int] = {}  # The number of seeds run on each code version.
    violations: list[Violation] = []  # This campaign's violations; each is removed once its seed passes.

    @property
    def count(self) -> int:
        """Return the number of seeds that were run."""
        return sum(last - first + 1 for part in self.seeds for first, last in part.ranges)

    def add(self, result: Result, nodes: int, version: str) -> None:
        """Add a run's result under the cluster size `nodes` (0 for mixed sizes). Rerunning a failed seed updates only its verdict."""
        job = result.job
        if earlier := self.failure_of(job):
            self.violations.remove(earlier)
            self.versions = dict(Counter(self.versions) - Counter([earlier.version]))
        else:
            self._count(result, nodes)
        self.versions[version] = self.versions.get(version, 0) + 1
        if result.violation:
            self.violations.append(Violation(job.seed, job.members, result.violation, version, job.command))

    def failure_of(self, job: Job) -> Violation | None:
        """Return the recorded violation of exactly this job, or None."""
        return next((each for each in self.violations if each.command == job.command), None)

    def _count(self, result: Result, nodes: int) -> None:
        job = result.job
        _insert(self._part(nodes, job.minutes).ranges, job.seed)
        self.simulated_hours += result.simulated_seconds / 3600
        self.cpu_hours += result.cpu_seconds / 3600
        self.hours_per_cpu_hour = round(self.simulated_hours / self.cpu_hours, 1) if self.cpu_hours else 0.0
        self.operations += result.operations
        self.reads += result.reads
        self.faults = dict(sorted((Counter(self.faults) + Counter(result.faults)).items()))
        self.failpoints = dict(sorted((Counter(self.failpoints) + Counter(result.failpoints)).items()))

    def _part(self, nodes: int, minutes: float) -> Seeds:
        for part in self.seeds:
            if (part.nodes, part.minutes) == (nodes, minutes):
                return part
        part = Seeds(nodes, minutes, [])
        self.seeds.append(part)
        return part

    def has(self, seed: int, nodes: int, minutes: float) -> bool:
        """Return whether the seed has been run with this cluster size and duration."""
        return any(first <= seed <= last for first, last in self._part(nodes, minutes).ranges)


def _insert(ranges: list[tuple[int, int]], seed: int) -> None:
    """Add a seed to a sorted list of inclusive ranges, merging adjacent ranges."""
    for place, (first, last) in enumerate(ranges):
        if first <= seed <= last:
            return
        if seed < first - 1:
            ranges.insert(place, (seed, seed))
            return
        if seed == first - 1:
            ranges[place] = (seed, last)
            return
        if seed == last + 1:
            if place + 1 < len(ranges) and ranges[place + 1][0] == seed + 1:
                ranges[place : place + 2] = [(first, ranges[place + 1][1])]
            else:
                ranges[place] = (first, seed)
            return
    ranges.append((seed, seed))


def load(path: Path | None) -> Record:
    """Load the record file, or return an empty record if there is none. Raise ValueError if it is invalid or has another format."""
    if path is None or not path.exists():
        return Record()
    try:
        record = msgspec.json.decode(path.read_bytes(), type=Record)
    except msgspec.DecodeError as error:
        raise ValueError(f"{path} is not a record of this format ({error}): begin a new file") from error
    if record.format != FORMAT:
        raise ValueError(f"{path} has format {record.format}, this is format {FORMAT}: begin a new file")
    return record


def resumed(record: Record, product: str) -> Record:
    """Return the record if its product digest matches, and a new record otherwise."""
    if record.product == product:
        return record
    return Record(product=product)


def save(path: Path | None, record: Record) -> None:
    """Write the record to `path` atomically. Do nothing if `path` is None."""
    if path is None:
        return
    part = path.with_suffix(".part")
    record.release = release_name()
    record.failpoints_never_struck = never_struck(record.failpoints)
    built = msgspec.to_builtins(record)
    built["simulated_hours"] = round(record.simulated_hours, 4)
    built["cpu_hours"] = round(record.cpu_hours, 4)
    part.write_text(json.dumps(built, indent=1, ensure_ascii=False) + "\n", encoding="utf-8")
    part.replace(path)


def failpoints_struck(record: Record) -> str:
    """Return a summary of how many of the current failpoints have fired, such as "failpoints 90 of 120"."""
    every = len(member_points())
    return f"failpoints {every - len(never_struck(record.failpoints))} of {every}"


def release_name() -> str:
    """Return the version in pyproject.toml, by which the manual names a recorded run."""
    return str(tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"])


def code_version() -> str:
    """Return the `git describe` name of the running code, or "unknown" outside a repository."""
    try:
        described = subprocess.run(
            ["git", "describe", "--always", "--dirty", "--tags"],
            cwd=ROOT,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            check=True,
            text=True,
        )
    except OSError, subprocess.CalledProcessError:
        return "unknown"
    return described.stdout.strip()
