"""The fixed set of simulations that `./scripts/test` always runs, read from `corpus.txt`.

The file first lists seeds that recently exposed a defect, then a range of seeds that covers every kind of fault.
`./scripts/nightly` runs fresh seeds and those in `corpus_nightly.txt`, which target every failpoint. `./scripts/nightly --keep
SEED` adds a failing seed to the corpus.
"""

from collections.abc import Iterator
from pathlib import Path

from scripts.tools.simulator.runs import Job, members_for

CORPUS = Path(__file__).with_name("corpus.txt")
NIGHTLY = Path(__file__).with_name("corpus_nightly.txt")
MIXED = "mixed"  # In the MEMBERS column: size the cluster by `members_for`, and target THEMES failpoints.
THEMES = 6  # Failpoints targeted per "mixed" run, so that N / 6 consecutive seeds cover all N failpoints.


def read(text: str) -> Iterator[Job]:
    """Parse corpus lines of the form `SEED[-SEED] MEMBERS MINUTES [description]`; `#` starts a comment. Raise ValueError if malformed."""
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
    """Return the jobs in `corpus.txt`, in file order."""
    return list(read(CORPUS.read_text(encoding="utf-8")))


def nightly_jobs() -> list[Job]:
    """Return the jobs in `corpus_nightly.txt`, in file order."""
    return list(read(NIGHTLY.read_text(encoding="utf-8")))


def keep(job: Job, why: str) -> bool:
    """Add a job that exposed a defect to the corpus, above the "mixed" seeds. Return False if the job is already listed."""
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
