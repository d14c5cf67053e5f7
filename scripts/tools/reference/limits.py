"""Generates the reference of limits and timeouts from numeric constants and their comments."""

import re
from collections.abc import Iterator

from scripts.tools.reference.shares import shares
from scripts.tools.reference.source import PACKAGES, comment_at, module_at, sources, table

CONSTANT = re.compile(r"([A-Z][A-Z_]+)(?:: \w+)? = ")
QUANTITY = re.compile(r"_(SECONDS|MS|DAYS|BYTES|KEPT|KEPT_BACK|ENTRIES|SEGMENTS|CHANGES)$|^UNCOUNTED")
DURATIONS = (("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1_000))
UNITS = {"_MS": DURATIONS, "_BYTES": (("MiB", 1 << 20), ("KiB", 1 << 10))}


def _value(name: str, value: float) -> str:
    units = UNITS.get(name[name.rfind("_") :], ())
    return next((f"{int(value // size):,} {unit}" for unit, size in units if value % size == 0), f"{value:,}")


def _rows(path: str) -> Iterator[tuple[str, str, str, str]]:
    """Yield a table row for each limit in the file.

    In a `limits.py` every numeric constant counts. Elsewhere, `MAX_…` constants count, as do commented constants that match `QUANTITY`.
    """
    lines = sources()[path].splitlines()
    for number, line in enumerate(lines):
        if found := CONSTANT.match(line):
            name, comment = found[1], comment_at(lines, number)
            if path.endswith("/limits.py") or name.startswith("MAX_") or (comment and QUANTITY.search(name)):
                value = getattr(module_at(path), name)
                if isinstance(value, int | float):
                    yield f"`{name}`", _value(name, value), comment, f"`{path}`"


def limits() -> Iterator[str]:
    """Yield the Markdown blocks of limits.md, the reference of limits and timeouts."""
    yield "# Limits"
    yield (
        "Limits and timeouts, as the code defines them. A word such as `too-many-users` is the [error](errors.md) beyond the limit. "
        "The limits of `statemachine` are part of the log's format. "
        "The number of bookings is not limited: past ones move to the archive on disk."
    )
    yield from shares()
    for package in PACKAGES:
        yield f"## {package}"
        rows = [row for path in sources() if path.startswith(f"{package}/") for row in _rows(path)]
        yield table(("Name", "Value", "Meaning", "Defined in"), rows)
