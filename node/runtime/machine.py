"""Host information: files, memory, the time zone database. Linux only."""

from __future__ import annotations

import os
import resource
import zoneinfo
from contextlib import suppress
from functools import cache
from importlib.metadata import version
from importlib.resources import files
from pathlib import Path

_UNLIMITED = 1 << 60  # cgroup values from here up mean "no limit"


def open_files() -> tuple[int, int]:
    """How many files and connections the process has open, and how many it may have."""
    soft, _ = resource.getrlimit(resource.RLIMIT_NOFILE)
    return len(os.listdir("/proc/self/fd")), _UNLIMITED if soft == resource.RLIM_INFINITY else soft


def memory_bytes() -> tuple[int, int]:
    """The resident memory of the process, and the limit of the machine or control group."""
    pages = int(Path("/proc/self/statm").read_text(encoding="ascii").split()[1])
    limit = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    with suppress(OSError, ValueError):  # "max" is no number
        group = Path("/proc/self/cgroup").read_text(encoding="utf-8").strip().rpartition("::")[2]
        text = Path(f"/sys/fs/cgroup{group}/memory.max").read_text(encoding="ascii")
        limit = min(limit, int(text))
    return pages * os.sysconf("SC_PAGE_SIZE"), limit


def timezone_data() -> str:
    """The version of the time zone database that counts here, as "2026b"; "" when it does not say so."""
    for folder in map(Path, zoneinfo.TZPATH):
        if (folder / "tzdata.zi").exists():
            with (folder / "tzdata.zi").open(encoding="utf-8") as file:
                return file.readline().rpartition(" ")[2].strip()
        if (folder / "UTC").exists():
            return ""
    return _bundled_version()


def _bundled_version() -> str:
    year, release = version("tzdata").split(".")[:2]
    return f"{year}{chr(ord('a') + int(release) - 1)}"


def prefer_newer_timezone_data() -> None:
    """Search the package `tzdata` first if the system's database is older. An explicit `PYTHONTZPATH` is left alone."""
    if "PYTHONTZPATH" not in os.environ and "" < timezone_data() < _bundled_version():
        zoneinfo.reset_tzpath([_bundled_folder(), *zoneinfo.TZPATH])
        zoneinfo.ZoneInfo.clear_cache()


def overridden_timezone(name: str) -> zoneinfo.ZoneInfo | None:
    """A zone by the system's database, if the package `tzdata` is preferred to it. Releases before 0.3.0 used this one."""
    if zoneinfo.TZPATH[:1] != (_bundled_folder(),):
        return None
    paths = (Path(folder, name) for folder in zoneinfo.TZPATH[1:])
    return next((_read_timezone(path) for path in paths if path.is_file()), None)


@cache
def _read_timezone(path: Path) -> zoneinfo.ZoneInfo:
    with path.open("rb") as file:
        return zoneinfo.ZoneInfo.from_file(file)


def _bundled_folder() -> str:
    return str(files("tzdata") / "zoneinfo")


def knows_timezone(name: str) -> bool:
    """Whether the database has that zone."""
    try:
        zoneinfo.ZoneInfo(name)
    # OSError: "Europe" is a folder of the database
    except (
        zoneinfo.ZoneInfoNotFoundError,
        ValueError,
        OSError,
    ):
        return False
    return True
