"""The fault schedule of a run, generated before it starts.

A seed generates the whole plan from a stream of its own, with everything that a fault needs (victims, durations, a seed for its own random draws),
and `faults.Injector` carries it out. So a plan can be printed, run in part (`Settings.only`, `--only 3,17`), and shrunk to the faults that matter.
"""

from __future__ import annotations

import random
from dataclasses import dataclass

from scripts.tools.simulator.events import stream
from scripts.tools.simulator.nemesis.failpoints import points
from scripts.tools.simulator.settings import Settings

FIRST_FAULT_AT = 2.5
DURATION_SECONDS = (0.1, 3.0)
LEADER = "leader"  # a victim that is chosen when the moment comes: whoever leads then
LEADER_SHARE = 0.25
THEME_WITHIN_SECONDS = 10.0  # the theme of a world is armed by then
COMPANIONS = 8
COMPANION_SECONDS = (1.5, 3.0)
COMPANIONS_WITHIN_SECONDS = 32.0
BOOTSTRAP_SITES = ("data_directory._write_identity:", "wal.mark_last:create")  # passed before anything else
_UNFINISHED = "snapshot_files.SnapshotWriter.write:write/after"
_COMPANIONS: tuple[tuple[str, tuple[str, ...]], ...] = (
    # What makes a rare place be passed, by the beginning of its name: kinds of faults, or points where somebody dies.
    ("wal.SegmentedLog._drop_oldest:", ("install",)),
    ("wal.SegmentedLog._begin_file:", ("crash", "install")),
    ("wal.SegmentedLog.prepare_spare:", ("install",)),
    ("wal.SegmentedLog.try_to_prepare_spare:", ("full_disk",)),
    ("wal.mark_last:", ("install",)),
    ("wal.scan_journal:", ("crash",)),
    ("snapshot_files.SnapshotReceiver.abandon:", ("interrupted_fetch",)),
    ("snapshot_files.SnapshotReceiver.publish:remove", ("spoiled_fetch",)),
    ("snapshot_files.SnapshotReceiver.", ("install",)),
    ("snapshot_files.SnapshotWriter.abandon:", ("colliding_snapshots",)),
    ("snapshot_files.SnapshotWriter.", ("snapshot",)),
    ("snapshot_files.remove_unfinished:", ("snapshot", _UNFINISHED)),
    ("snapshot_files._", ("snapshot", "crash")),
    ("data_directory.drop_old:", ("snapshot",)),
    ("data_directory.read_identity:", ("crash",)),
    ("snapshot_transfer.", ("install",)),
)


@dataclass(frozen=True)
class Fault:
    """One fault. What `amount` means depends on the kind (see `faults`); `group` are members beside the victim."""

    number: int
    at: float
    kind: str
    victim: str
    duration: float
    group: tuple[str, ...]
    amount: float  # from 0 to 1
    seed: int  # seeds what the fault decides by chance while it lasts
    point: str = ""  # of `crash_at`: where; "": somewhere, chosen when the moment comes

    def __str__(self) -> str:
        group = f" with {','.join(self.group)}" if self.group else ""
        return f"#{self.number} {self.kind} {self.point or self.victim}{group} for {self.duration:.2f} s"


def make_plan(seed: int, settings: Settings, ids: list[str]) -> list[Fault]:
    """All faults of a run: its themes, and then those of chance in order."""
    rng = stream(seed, "faults")
    plan: list[Fault] = []
    for number, point in enumerate(themes_of(seed, settings.themes) if "crash_at" in settings.faults else ()):
        plan += _theme(stream(seed, f"theme {number}" if number else "theme"), point, ids, len(plan))
    moment = FIRST_FAULT_AT
    while settings.faults and moment < settings.fault_seconds:
        kind = rng.choice(settings.faults)
        victim = rng.choice(ids)
        others = [node_id for node_id in ids if node_id != victim]
        rng.shuffle(others)
        fault = Fault(
            len(plan),
            moment,
            kind,
            LEADER if rng.random() < LEADER_SHARE else victim,
            rng.uniform(*DURATION_SECONDS),
            tuple(others[: _group_size(kind, len(ids), rng.random())]),
            rng.random(),
            rng.getrandbits(32),
        )
        plan.append(fault)
        moment += rng.expovariate(1 / settings.fault_every_seconds)
    return plan


def theme_of(seed: int) -> str:
    """The point that is this seed's own: so many seeds in a row as there are points have them all."""
    return points()[seed % len(points())]


def themes_of(seed: int, count: int) -> list[str]:
    """So many points far apart, the seed's own first: a `count`-th of the seeds in a row has them all."""
    apart = -(-len(points()) // count)
    return [theme_of(seed + number * apart) for number in range(count)]


def _theme(rng: random.Random, point: str, ids: list[str], first: int) -> list[Fault]:
    """A point, armed early, and what makes it be passed; the faults are numbered from `first`."""
    at = 0.0 if point.startswith(BOOTSTRAP_SITES) else rng.uniform(0.0, THEME_WITHIN_SECONDS)
    made = [Fault(first, at, "crash_at", rng.choice(ids), 0.0, (), 0.0, rng.getrandbits(32), point)]
    kinds = next((kinds for beginning, kinds in _COMPANIONS if point.startswith(beginning)), ())
    count = COMPANIONS if kinds else 0
    for number in range(1, 1 + count):
        kind = kinds[number % len(kinds)]
        at = FIRST_FAULT_AT + (number - rng.random()) * COMPANIONS_WITHIN_SECONDS / count
        place = kind if "/" in kind else ""
        made.append(
            Fault(
                first + number,
                at,
                "crash_at" if place else kind,
                rng.choice(ids),
                rng.uniform(*COMPANION_SECONDS),
                (),
                rng.random(),
                rng.getrandbits(32),
                place,
            )
        )
    return made


def _group_size(kind: str, members: int, roll: float) -> int:
    """How many members beside the victim a fault concerns."""
    match kind:
        case "cut" | "two_operators":
            return 1
        case "crash_majority" | "halves":
            return members // 2
        case "pause_several":
            return 1 + int(roll * (members - 1))
        case "bridge":
            return (members - 1) // 2
    return 0
