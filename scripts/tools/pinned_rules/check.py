"""Verifies that the recordings pin the released rules: they cover the state machine, and detect every forced version branch."""

from collections.abc import Iterator

from deskraft.statemachine import gates
from deskraft.statemachine.versions import VERSION
from scripts.tools.pinned_rules import replay
from scripts.tools.pinned_rules.coverage import Coverage
from scripts.tools.pinned_rules.probes import EQUAL_NOTE, Branch, Probes
from scripts.tools.release import fixtures

MIN_COVERAGE = 0.9  # The share of the state machine's statements that the recordings must execute.


def problems(probes: Probes) -> Iterator[str]:
    """Replay the recordings of all releases, print their coverage, and yield each gap. Gates of an unreleased version are left out."""
    coverage = Coverage(probes)
    releases = fixtures.releases()
    for release in releases:
        recordings = replay.load(release / replay.FILE_NAME)
        print(f"{release.name}: replaying {len(recordings)} logs, also with forced branches", flush=True)
        for number, recording in enumerate(recordings):
            if (index := coverage.replay(recording)) is not None:
                yield f"{release.name}: log {number} ({recording.log.source}) has another result at entry {index}"
    released_version = fixtures.facts_of(releases[-1]).rules
    share = len(coverage.hits & probes.statements.keys()) / len(probes.statements)
    print(f"the recordings execute {share:.1%} of {len(probes.statements)} statements")
    if released_version < VERSION:
        print(f"NOT JUDGED until version {VERSION} is released and has recordings: that share, and its gates")
    elif share < MIN_COVERAGE:
        yield f"the recordings execute {share:.1%} of the statements; {MIN_COVERAGE:.0%} are required"
    for number, branch in enumerate(probes.branches):
        if getattr(gates, branch.gate) <= released_version and (
            problem := branch_problem(number, branch, coverage)
        ):
            yield f"{branch.place} {branch.gate}: {problem}"


def branch_problem(number: int, branch: Branch, coverage: Coverage) -> str:
    """Describe why the recordings do not pin this branch. Return "" if they do."""
    sides = {"old": (number, False), "new": (number, True)}
    if unreached := [name for name, side in sides.items() if side not in coverage.reached]:
        return f"no recording reaches the {' or the '.join(unreached)} side"
    undetected = [name for name, side in sides.items() if side not in coverage.detected]
    if undetected and not branch.has_equal_note:
        return f"no recording detects that the {' or the '.join(undetected)} side is skipped"
    if not undetected and branch.has_equal_note:
        return f'the comment says "{EQUAL_NOTE}", but the recordings tell the sides apart'
    return ""
