"""The worlds that `./scripts/test` runs every time, from `corpus.txt`: the same for whoever runs them, whatever they have changed elsewhere.

First those that showed a defect not long ago, then a spread over every kind of fault. `./scripts/nightly` looks at fresh ones and
at those of `corpus_nightly.txt`, which aim at every failpoint, and `./scripts/nightly --keep SEED` adds what it found.
"""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

from scripts.tools.simulator.runs import Job, members_for

CORPUS = Path(__file__).with_name("corpus.txt")
NIGHTLY = Path(__file__).with_name("corpus_nightly.txt")
MIXED = "mixed"  # the spread: sizes as `members_for` gives them, and several themes
THEMES = 6  # of a world of the spread: a sixth as many worlds as there are failpoints have them all


def read(text: str) -> Iterator[Job]:
    """A line is `SEED[-SEED] MEMBERS MINUTES`, and what the world once showed; `#` begins a comment. Raises ValueError."""
    for line in text.splitlines():
        words = line.partition("#")[0].split(maxsplit=3)
        if not words:
            continue
        seeds, members, minutes = words[:3]
        first, _, last = seeds.partition("-")
        for seed in range(int(first), int(last or first) + 1):
            if members == MIXED:
                yield Job(seed, members_for(seed), float(minutes), THEMES)
            else:
                yield Job(seed, int(members), float(minutes))


def jobs() -> list[Job]:
    """Those of every run, in order."""
    return list(read(CORPUS.read_text(encoding="utf-8")))


def nightly_jobs() -> list[Job]:
    """Those of the night."""
    return list(read(NIGHTLY.read_text(encoding="utf-8")))


def keep(job: Job, why: str) -> bool:
    """Add a world that showed a defect, before the spread; False when it is there already."""
    if any(
        (each.seed, each.members, each.minutes) == (job.seed, job.members, job.minutes) for each in jobs()
    ):
        return False
    lines = CORPUS.read_text(encoding="utf-8").splitlines()
    at = next(number for number, line in enumerate(lines) if MIXED in line.partition("#")[0])
    while lines[at - 1].startswith("#") or not lines[at - 1].strip():
        at -= 1
    lines.insert(
        at, f"{job.seed} {job.members} {job.minutes:g} {' '.join(why.split()).replace('#', '')[:120]}"
    )
    CORPUS.write_text("\n".join(lines) + "\n", encoding="utf-8")
    return True
