"""The choice between the system's time zone database and the `tzdata` package, shared by nodes and the command line."""

import os
import re
import struct
from collections.abc import Sequence
from functools import cache
from io import BytesIO
from pathlib import Path
lazy import zoneinfo
lazy from importlib.metadata import version
lazy from importlib.resources import files

HOST_FOLDER = Path("/usr/share/zoneinfo")


@cache
def timezone_data() -> str:
    """Return the version of the time zone database in use, such as "2026b", or "" if it states none.

    The version is read once, because a process keeps the rules that it has loaded when the files are updated.
    """
    return _installed_version()


@cache
def timezone_release(name: str) -> str:
    """Return the release of the database that has this zone, such as "2026b", or "" if it names none.

    `zoneinfo` takes a zone that its search path lacks from the `tzdata` package. A database that was built
    from a checkout calls itself "2026b-14-g1a2b3c4" or "unknown".
    """
    folder = next((Path(folder) for folder in zoneinfo.TZPATH if Path(folder, name).is_file()), None)
    release = re.match(r"[0-9]{4}[a-z]{1,8}", _bundled_version() if folder is None else _version_in(folder))
    return release[0] if release else ""


def _installed_version() -> str:
    for folder in map(Path, zoneinfo.TZPATH):
        if (folder / "tzdata.zi").exists() or (folder / "UTC").exists():
            return _version_in(folder)
    return _bundled_version()


def _version_in(folder: Path) -> str:
    if not (folder / "tzdata.zi").exists():
        return ""
    with (folder / "tzdata.zi").open(encoding="utf-8") as file:
        return file.readline().rpartition(" ")[2].strip()


def _bundled_version() -> str:
    year, release = version("tzdata").split(".")[:2]
    return f"{year}{chr(ord('a') + int(release) - 1)}"


def prefer_newer_timezone_data() -> None:
    """Search the newest time zone database first: the host's, Python's own or the `tzdata` package.

    An explicit `PYTHONTZPATH` takes precedence. Call this at the start, which also reads `timezone_data`.
    """
    if "PYTHONTZPATH" not in os.environ:
        # Some builds of Python, such as conda-forge's, search only their own folder.
        if _version_in(HOST_FOLDER) > _installed_version():
            _search_first(str(HOST_FOLDER))
        if "" < _installed_version() < _bundled_version():
            _search_first(_bundled_folder())
    timezone_data.cache_clear()
    timezone_release.cache_clear()
    timezone_data()


def _search_first(folder: str) -> None:
    zoneinfo.reset_tzpath([folder, *zoneinfo.TZPATH])
    zoneinfo.ZoneInfo.clear_cache()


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


def zone_with_offsets(name: str, changes: Sequence[tuple[int, int]]) -> zoneinfo.ZoneInfo:
    """Return a time zone with these pairs of Unix time and UTC offset in seconds.

    The first offset also holds before its time, and the last one for ever. `zoneinfo` reads only files, so
    this writes one (RFC 8536, version 2).
    """
    offsets = list(dict.fromkeys(offset for _, offset in changes))
    header = struct.Struct(">5s15x6l")
    parts = [
        header.pack(b"TZif2", 0, 0, 0, 0, 0, 0),  # The block of version 1 is empty.
        header.pack(b"TZif2", 0, 0, 0, len(changes) - 1, len(offsets), 1),
        *(struct.pack(">q", since) for since, _ in changes[1:]),
        bytes(offsets.index(offset) for _, offset in changes[1:]),
        *(struct.pack(">lBB", offset, 0, 0) for offset in offsets),
        b"\0\n\n",  # The offsets have no abbreviations, and no rule follows them.
    ]
    return zoneinfo.ZoneInfo.from_file(BytesIO(b"".join(parts)), key=name)
