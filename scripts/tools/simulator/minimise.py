"""Delta debugging: reduce a fault plan to a minimal subset that still causes the violation.

This is `ddmin` by Zeller and Hildebrandt ("Simplifying and Isolating Failure-Inducing Input", 2002): try halves and their
complements, then quarters, and so on, and keep any subset that causes the *same kind* of violation (`runs.kind_of`). The result
is 1-minimal: no single fault can be removed. Each source of randomness has its own stream, so removing a fault does not shift
other random numbers, although the run may still unfold differently.
"""

from collections.abc import Callable, Iterable, Sequence
from itertools import batched, pairwise
from typing import Protocol

from scripts.tools.simulator.runs import Job, Result


class RunMany(Protocol):
    """A callable that runs jobs in parallel and returns their results in order."""

    def __call__(self, jobs: Sequence[Job], /) -> Iterable[Result]: ...


class Minimiser:
    """Shrinks the fault plan of one failed run."""

    def __init__(
        self, failed: Result, run_many: RunMany, side_by_side: int, log_progress: Callable[[str], None]
    ) -> None:
        self._failed = failed
        self._run_many = run_many
        self._side_by_side = side_by_side
        self._log = log_progress
        self._smallest = failed
        self.runs = 0
        self._known: set[frozenset[int]] = set()  # Fault subsets that did not reproduce the violation.

    def _first_failing(self, parts: list[list[int]]) -> list[int] | None:
        """Return the first fault subset that reproduces the same kind of violation, or None."""
        untried = [part for part in parts if frozenset(part) not in self._known]
        for some in batched(untried, self._side_by_side, strict=False):
            results = list(self._run_many([self._failed.job.with_only(part) for part in some]))
            self.runs += len(results)
            for part, result in zip(some, results, strict=True):
                if result.kind == self._failed.kind:
                    self._smallest = result
                    self._log(f"{len(part)} faults are enough ({self.runs} runs): {_listed(part)}")
                    return part
                self._known.add(frozenset(part))
        return None

    def minimise(self, numbers: list[int]) -> Result:
        """Return the failing run with the fewest faults that the search found; its `job.only` lists those faults."""
        self._log(f"{len(numbers)} faults happened before the violation: leaving out what it does not need")
        if self._first_failing([[]]) is not None:
            return self._smallest
        granularity = 2
        if (kept := self._first_failing([numbers])) is None:
            # This should not happen: only faults scheduled after the violation were left out.
            return self._failed
        while len(kept) >= 2:
            parts = _split(kept, granularity)
            rests = [[number for number in kept if number not in set(part)] for part in parts]
            found = self._first_failing(parts if granularity == 2 else [*parts, *rests])
            if found is not None:
                granularity = 2 if len(found) <= len(kept) // granularity + 1 else max(granularity - 1, 2)
                kept = found
            elif granularity >= len(kept):
                break
            else:
                granularity = min(2 * granularity, len(kept))
                self._log(f"{len(kept)} faults, in {granularity} parts ({self.runs} runs)")
        return self._smallest


def _split(numbers: list[int], parts: int) -> list[list[int]]:
    """Split the list into `parts` consecutive sublists of nearly equal length."""
    edges = [len(numbers) * part // parts for part in range(parts + 1)]
    return [numbers[start:end] for start, end in pairwise(edges)]


def _listed(part: list[int]) -> str:
    return ",".join(map(str, part)) or "none"
