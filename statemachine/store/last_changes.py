"""The log index of the last change to each cacheable part of the state. Nodes use it to validate cached responses.

**Names.** A space and UTC day (`day_name`) covers that day's live bookings. A user id covers the user's bookings and their
details. SPACES covers spaces with their seats, rules and pictures, and group names. A name collision is harmless: it only
causes extra invalidations.

**Bounded, and not replicated.** Two generations of NAMES_KEPT names are kept, in memory only. An evicted name reports the
latest index among evicted names, and a restored state reports its snapshot's index. So the result may be too high, but never
too low. Members may have different results, so rules must not read them.
"""

NAMES_KEPT = 16_384
SPACES = "spaces"


class LastChanges:
    """Maps names to the log index of their last change. `State.apply` sets `index` to the entry being applied."""

    __slots__ = ("_floor", "_limit", "_old", "_turned", "_young", "index")

    def __init__(self, limit: int = NAMES_KEPT) -> None:
        self.index = 0
        self._limit = limit
        self.begin(0)

    def begin(self, index: int) -> None:
        """Reset after a restore at log index `index`. All names then count as changed at that index."""
        self.index = self._floor = self._turned = index
        self._young: dict[str, int] = {}
        self._old: dict[str, int] = {}

    def note(self, name: str) -> None:
        """Record that the current entry changes the data identified by `name`."""
        self._young[name] = self.index
        if len(self._young) >= self._limit:
            self._floor, self._turned = self._turned, self.index
            self._old, self._young = self._young, {}

    def of(self, name: str) -> int:
        """Return the index of the last entry that changed `name`. The result may be too high, but never too low."""
        index = self._young.get(name)
        return self._old.get(name, self._floor) if index is None else index
