"""The order of a run's faults. Independent draws would leave out some kinds even in a long run."""

import random
from collections.abc import Collection, Sequence

FIRST = "kill-leader"  # Even the shortest run must show that the cluster survives the death of a node.


class Deck:
    """Deals every kind once in a shuffled order, and then shuffles again."""

    def __init__(self, kinds: Sequence[str], seed: int) -> None:
        self._kinds = kinds
        self._rng = random.Random(f"deck {seed}")
        self._cards = sorted(self._shuffled(), key=lambda kind: kind != FIRST)
        self.dealt: set[str] = set()

    def deal(self, injected: Collection[str]) -> str:
        """Return the next kind. A new round begins with the kinds that are not yet `injected`, because they had no effect."""
        if not self._cards:
            self._cards = sorted(self._shuffled(), key=lambda kind: kind in injected)
        kind = self._cards.pop(0)
        self.dealt.add(kind)
        return kind

    def _shuffled(self) -> list[str]:
        return self._rng.sample(self._kinds, len(self._kinds))
