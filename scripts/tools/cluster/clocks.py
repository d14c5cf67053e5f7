"""Lets a test set the wall clocks of real nodes.

Each node imports a `sitecustomize` module from the test's directory, which adds an offset, read from a file, to the wall clock.
Timers and elections use the monotonic clock and are not affected.
"""

import os
import time
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

VARIABLE = "TEST_CLOCK"  # This environment variable holds the path of the file with the clock offset.
SITECUSTOMIZE = """
import os, time
real = time.time_ns
def shifted():
    with open(os.environ["TEST_CLOCK"]) as file:
        return real() + int(file.read())
time.time_ns = shifted
"""


class Clock:
    """The wall clock shared by all nodes: the machine's time plus an offset that the test controls."""

    def __init__(self, folder: Path) -> None:
        self._file = folder / "clock"
        self._ahead = timedelta()
        (folder / "site").mkdir()
        (folder / "site" / "sitecustomize.py").write_text(SITECUSTOMIZE, encoding="utf-8")
        self.environment = {VARIABLE: str(self._file), "PYTHONPATH": self._path(folder / "site")}
        self.jump(timedelta())

    @staticmethod
    def _path(site: Path) -> str:
        return os.pathsep.join(filter(None, [str(site), os.environ.get("PYTHONPATH")]))

    def now(self) -> datetime:
        """Return the current time on the nodes' clocks."""
        return datetime.fromtimestamp(time.time(), ZoneInfo("Europe/Moscow")) + self._ahead

    def jump(self, by: timedelta) -> None:
        """Advance the clocks of all nodes at once."""
        self._ahead += by
        new = self._file.with_suffix(".new")
        new.write_text(str(int(self._ahead.total_seconds() * 1e9)), encoding="utf-8")
        new.replace(self._file)

    def jump_to(self, moment: datetime) -> None:
        """Advance the clocks of all nodes to `moment`."""
        self.jump(moment - self.now())
