"""Tells lasting observations from passing ones."""

from collections import Counter
from collections.abc import Collection, Hashable

FORGIVEN_CHECKS = 2  # A lasting observation may be missing this often, for example while a link is redialled.


class Lasting:
    """The observations that were made in at least `checks` recent checks.

    Checks are counted instead of seconds, so a pause of this process makes nothing look lasting.
    """

    def __init__(self, checks: int) -> None:
        self._checks = checks
        self._scores: Counter[Hashable] = Counter()

    def record(self, observations: Collection[Hashable]) -> None:
        """Record one check: its observations gain a point, and all others lose one."""
        self._scores -= Counter(self._scores.keys() - observations)
        for observation in observations:
            self._scores[observation] = min(self._scores[observation] + 1, self._checks + FORGIVEN_CHECKS)

    def __contains__(self, observation: Hashable) -> bool:
        return self._scores[observation] >= self._checks
