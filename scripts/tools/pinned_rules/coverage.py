"""Accumulates the code that recordings execute, and the forced version branches that they detect."""

from scripts.tools.pinned_rules.probes import Probes, Side
from scripts.tools.pinned_rules.replay import Recording, first_difference


class Coverage:
    """The coverage of the recordings replayed so far.

    A side of a branch is *detected* if a recording that takes this side fails when the branch is forced to the other one.
    """

    def __init__(self, probes: Probes) -> None:
        self._probes = probes
        self.hits = set(probes.import_hits)
        self.reached: set[Side] = set()
        self.detected: set[Side] = set()

    @property
    def size(self) -> int:
        """A number that grows whenever a recording adds coverage."""
        return len(self.hits) + len(self.detected)

    def replay(self, recording: Recording) -> int | None:
        """Add a recording's coverage. If its trace differs from the recorded one, add nothing and return the entry's index."""
        self._probes.reset()
        if (index := first_difference(recording)) is not None:
            return index
        self.hits |= self._probes.hits
        self.reached |= self._probes.sides
        sides = sorted(self._probes.sides - self.detected)
        # Two forced branches can cancel out, so a directed log is tried with one at a time.
        for group in [[side] for side in sides] if recording.log.is_directed else [sides]:
            self.detected.update(self._detected_among(group, recording))
        return None

    def _detected_among(self, sides: list[Side], recording: Recording) -> list[Side]:
        """Bisect, since most recordings detect none of the sides that are left. A side counts only if forcing it alone is detected."""
        if not sides or not self._fails_without(sides, recording):
            return []
        if len(sides) == 1:
            return sides
        half = len(sides) // 2
        return self._detected_among(sides[:half], recording) + self._detected_among(sides[half:], recording)

    def _fails_without(self, sides: list[Side], recording: Recording) -> bool:
        with self._probes.inverting(sides):
            try:
                return first_difference(recording) is not None
            except Exception:  # noqa: BLE001 - A rule that raises fails the replay too.
                return True
