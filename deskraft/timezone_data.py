"""The choice between the system's time zone database and the `tzdata` package, shared by nodes and the command line."""

from __future__ import annotations

import os
import zoneinfo
from functools import cache
from importlib.metadata import version
from importlib.resources import files
from pathlib import Path


@cache
def timezone_data() -> str:
    """Return the version of the time zone database in use, such as "2026b", or "" if it states none.

    The version is read once, because a process keeps the rules that it has loaded when the files are updated.
    """
    return _installed_version()


def _installed_version() -> str:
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
    """Search the `tzdata` package first if the system's time zone database is older.

    An explicit `PYTHONTZPATH` takes precedence. Call this at the start, which also reads `timezone_data`.
    """
    if "PYTHONTZPATH" not in os.environ and "" < _installed_version() < _bundled_version():
        zoneinfo.reset_tzpath([_bundled_folder(), *zoneinfo.TZPATH])
        zoneinfo.ZoneInfo.clear_cache()
    timezone_data.cache_clear()
    timezone_data()


def overridden_timezone(name: str) -> zoneinfo.ZoneInfo | None:
    """Return the zone from the system's database if the `tzdata` package overrides that database, otherwise None.

    Releases before 0.3.0 used the system's database.
    """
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
    """Return whether the time zone database contains the named zone."""
    try:
        zoneinfo.ZoneInfo(name)
    # OSError is raised for a name such as "Europe", which is a directory of the database.
    except (
        zoneinfo.ZoneInfoNotFoundError,
        ValueError,
        OSError,
    ):
        return False
    return True
