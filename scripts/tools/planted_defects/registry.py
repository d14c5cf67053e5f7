"""Types for negative controls. A negative control disables one safeguard in a test and names the check that must then fail.

A checker is only trustworthy if it has been seen to fail. Every control therefore runs twice: with the safeguard the check must
pass, and without it the check must fail within a stated number of attempts. The product has no switch for these defects: a
control patches test objects or module attributes for the duration of a test.

A defect is detected in one of four ways:

- `InWorld`: simulated clusters (`scripts.tools.simulator`). `scripts.tools.planted_defects.search` finds a failing seed and
  pins it in `seeds.json`.
- `Directed`: a scripted scenario, for orderings that random simulation rarely finds. It runs with and without the safeguard.
- `InLogs`: random logs, checked against the reference model and by the other state machine checkers.
- `Elsewhere`: a test elsewhere in the suite, with a parameter that disables the safeguard.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import pytest

from deskraft.node.errors import StorageError
from deskraft.statemachine.state import State
from scripts.tools.model.logs import Batch
from scripts.tools.simulator.member import SimNode
from scripts.tools.simulator.world import Settings, World

# Exceptions that count as detecting a defect: a failed checker or product assertion, or a member that refuses to start.
CAUGHT = (
    AssertionError,
    StorageError,
)
SEEDS = Path(__file__).with_name("seeds.json")


class DamageError(AssertionError):
    """Raised when a scripted scenario observes the failure that a safeguard should prevent."""


@dataclass(frozen=True)
class InWorld:
    """Detection by cluster simulation. `mutate` modifies each member when its core is created; `patch` patches modules for the run."""

    settings: Callable[[], Settings]
    mutate: Callable[[SimNode], None] | None = None
    patch: Callable[[pytest.MonkeyPatch], None] | None = None
    budget: int = 12  # The maximum number of seeds to try.

    def run(self, seed: int, *, guarded: bool) -> None:
        """Run one simulation, with the defect unless `guarded`. Raise an exception from CAUGHT if a check fails."""
        settings = self.settings()
        with pytest.MonkeyPatch.context() as patch:
            if not guarded:
                settings.mutate = self.mutate
                if self.patch is not None:
                    self.patch(patch)
            World(seed, settings).run()


@dataclass(frozen=True)
class Directed:
    """Detection by a scripted scenario, which passes when `guarded` and otherwise raises an exception from CAUGHT."""

    scenario: Callable[[bool, pytest.MonkeyPatch], None]

    def run(self, *, guarded: bool) -> None:
        """Run the scenario once, and undo its patches afterwards."""
        with pytest.MonkeyPatch.context() as patch:
            self.scenario(guarded, patch)


@dataclass(frozen=True)
class InLogs:
    """Detection by random logs: `check` applies a log to a state machine and returns the violations."""

    broken: type[State]
    check: Callable[[list[Batch], Callable[[], State]], list[str]]
    budget: int = 2_000  # The maximum number of random logs to try.

    def complaints(self, batches: list[Batch], *, guarded: bool) -> list[str]:
        """Return the checker's violations for one log. Each call uses a fresh subclass, so that class-level counters are not shared."""
        return self.check(batches, State if guarded else type("Broken", (self.broken,), {}))


@dataclass(frozen=True)
class Elsewhere:
    """Detection by an existing test, named `file::function`. With `parameter=False`, it disables the safeguard and expects failure."""

    test: str
    parameter: str = "guarded"


@dataclass(frozen=True)
class Control:
    """One planted defect, with the guard that it removes and the check that must catch it."""

    name: str
    row: str  # The first column: a topic or an invariant.
    defect: str  # What goes wrong without the safeguard.
    guard: str  # The safeguard and its location in the code.
    removed: str  # How the test disables the safeguard.
    by: InWorld | Directed | InLogs | Elsewhere
    expected_text: str = ""  # A regex that the failure message must match.


def pinned_seeds() -> dict[str, int]:
    """Return, by control name, the seed that exposed each `InWorld` defect in the last search."""
    seeds: dict[str, int] = json.loads(SEEDS.read_text()) if SEEDS.exists() else {}
    return seeds


def pin(new_seeds: dict[str, int]) -> None:
    """Store these seeds, by control name, in seeds.json."""
    seeds = pinned_seeds() | new_seeds
    SEEDS.write_text(json.dumps(dict(sorted(seeds.items())), indent=2) + "\n")
