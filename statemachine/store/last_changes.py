"""The log index of the last change to each view, by which a node validates cached responses.

**Names.** A space on a UTC day (`day_name`), for its live bookings. A user, for their bookings and their details. SPACES, for spaces
and their seats, rules and pictures, and group names. A name collision is harmless: each counts as changed when the other is.

**Bounded, and not replicated.** Two generations of NAMES_KEPT names are kept in memory only. An evicted name reports the latest index
among evicted names, and a restored state reports its snapshot's index. So the result may be too high, but never too low. Members may
differ in it, so rules must not read it.
"""

from __future__ import annotations

NAMES_KEPT = 16_384
SPACES = "spaces"


class LastChanges:
    """The last changes. `index` is that of the entry being applied, set by the applier."""

    __slots__ = ("_floor", "_limit", "_old", "_turned", "_young", "index")

    def __init__(self, limit: int = NAMES_KEPT) -> None:
        self.index = 0
        self._limit = limit
        self.begin(0)

    def begin(self, index: int) -> None:
        """The state was restored as of `index`; what was before is not known."""
        self.index = self._floor = self._turned = index
        self._young: dict[str, int] = {}
        self._old: dict[str, int] = {}

    def note(self, name: str) -> None:
        """It changes."""
        self._young[name] = self.index
        if len(self._young) >= self._limit:
            self._floor, self._turned = self._turned, self.index
            self._old, self._young = self._young, {}

    def of(self, name: str) -> int:
        """The index of the last entry that changed it, or a later one."""
        index = self._young.get(name)
        return self._old.get(name, self._floor) if index is None else index
