"""Failpoints: every disk call in the production code has a name, and a simulated member can be crashed exactly there.

Crashing after a random number of system calls hits common call sites constantly and rare ones never, and gives no coverage
report. The names are derived from the source, so the production code needs no markers. A **site** is a function under `node/`
plus the disk call that it makes (`wal.SegmentedLog._begin_file:rename`). A **point** is a site plus a phase of the call:

- `before`: the call has had no effect yet;
- `torn`: only some sectors of a write, or part of the length of a zero-filled file, reached the disk;
- `unsynced`: the data is written but not synced (only for calls that do both);
- `during`: a sync is in progress and has made part of the data durable;
- `after`: the call has taken effect but has not returned;
- `short`: no crash; part of the data is written, then the disk is full;
- `error`: no crash; a read fails with EIO.

`points()` lists the points by parsing the source (`ast`). `Failpoints` counts how often each point was reached and fired, and
fires the armed points. The design follows FreeBSD's fail(9) and TiKV's fail-rs, but without annotations in the code.
"""

import ast
import functools
import random
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from types import CodeType, FrameType
from typing import Final

import deskraft.node

NODE_PATH: Final = Path(deskraft.node.__file__).parent
PHASES: Final[dict[str, tuple[str, ...]]] = {
    "write": ("before", "torn", "after", "short"),
    "write_durably": ("before", "torn", "unsynced", "after", "short"),
    "sync": ("before", "during", "after"),
    "create": ("before", "torn", "after"),
    "rename": ("before", "after"),
    "remove": ("before", "after"),
    "sync_directory": ("before", "during", "after"),
    "read": ("error",),
}
NOT_CRASHES: Final = ("short", "error")  # These phases raise an I/O error instead of crashing the member.
# The variable names that node/ uses for disks and files.
RECEIVERS: Final = frozenset({"disk", "_disk", "file", "_file"})
PASSED_SHARE: Final = 0.8  # The fraction of random picks limited to sites that this run has already reached.
_DISK_MODULE: Final = "disk.py"  # Defines the disk interface, so its own calls are not failpoints.


# The name prefix of archive failpoints, which only runs with an archive reach and arm.
ARCHIVE: Final = "segments."
UNREACHED: Final = {  # Name prefixes of sites that no simulated member reaches, with the reason.
    "read_only_disk.": "the offline proof looks at a copy of a directory; it only reads",
    "data_directory.owner_of:": "asked by the offline proof alone; a member asks read_identity",
    "diverged_mark.": "the simulated operator replaces a diverged member at once; test_disk.py crashes these",
}


class Site:
    """A disk call site: how often it was reached, and the failpoint armed there, if any."""

    __slots__ = ("armed", "name", "passes")

    def __init__(self, name: str) -> None:
        self.name = name
        self.passes = 0
        self.armed: _Armed | None = None


class _Armed:
    """An armed failpoint: its phase, the passes left until it fires, and optionally the only disk that it applies to."""

    __slots__ = ("left", "owner", "phase", "point")

    def __init__(self, point: str, phase: str, left: int, owner: object) -> None:
        self.point = point
        self.phase = phase
        self.left = left
        self.owner = owner


@functools.cache
def _function_of(code: CodeType) -> str:
    """Return `module.Class.method` for code under node/, otherwise "". A nested function gets its enclosing function's name."""
    path = Path(code.co_filename)
    if NODE_PATH not in path.parents or path.name == _DISK_MODULE:
        return ""
    return f"{path.stem}.{code.co_qualname.split('.<locals>')[0]}"


class Failpoints:
    """The failpoints of one simulation. An armed point fires once, on the n-th time that it is reached."""

    def __init__(self) -> None:
        # How often each point fired, including the NOT_CRASHES phases.
        self.crashed: Counter[str] = Counter()
        self._sites: dict[str, Site] = {}
        self._by_code: dict[tuple[CodeType, str], Site] = {}

    def arm(self, point: str, nth: int = 1, owner: object = None) -> None:
        """Arm `point` to fire on its `nth` pass from now, on the disk `owner` or any disk. This replaces any point armed at that site."""
        name, _, phase = point.rpartition("/")
        if phase not in PHASES.get(name.rpartition(":")[2], ()) or nth < 1:
            raise ValueError(f"{point} is no failpoint")
        self._sites.setdefault(name, Site(name)).armed = _Armed(point, phase, nth, owner)

    def disarm(self) -> None:
        """Disarm all failpoints."""
        for site in self._sites.values():
            site.armed = None

    def waits_at(self, point: str) -> bool:
        """Return whether a failpoint is already armed at the site of `point`; arming `point` would replace it."""
        site = self._sites.get(point.rpartition("/")[0])
        return site is not None and site.armed is not None

    @property
    def armed(self) -> list[str]:
        """Return the names of the armed failpoints."""
        return [site.armed.point for site in self._sites.values() if site.armed is not None]

    def site(self, call: str, frame: FrameType | None) -> Site:
        """Return the site of a disk call, identified by the innermost stack frame under node/."""
        while frame is not None:
            site = self._by_code.get((frame.f_code, call))
            if site is not None:
                return site
            function = _function_of(frame.f_code)
            if function:
                name = f"{function}:{call}"
                site = self._by_code[frame.f_code, call] = self._sites.setdefault(name, Site(name))
                return site
            frame = frame.f_back
        return self._sites.setdefault(f"outside:{call}", Site(f"outside:{call}"))

    def due(self, site: Site, owner: object) -> tuple[str, str] | None:
        """Count a pass of an armed site. Return (point, phase) if the failpoint fires now, otherwise None."""
        armed = site.armed
        assert armed is not None
        if armed.owner is not None and owner is not armed.owner:
            return None
        armed.left -= 1
        if armed.left:
            return None
        site.armed = None
        self.crashed[armed.point] += 1
        return armed.point, armed.phase

    @property
    def passed(self) -> Counter[str]:
        """Return how often each failpoint was reached."""
        return Counter(
            {
                f"{site.name}/{phase}": site.passes
                for site in self._sites.values()
                if site.passes and not site.name.startswith("outside:")
                for phase in PHASES[site.name.rpartition(":")[2]]
            }
        )

    def choose(self, rng: random.Random, hit: frozenset[str] = frozenset()) -> str:
        """Return a random failpoint to arm.

        Prefer points that have fired neither in this run nor earlier in the campaign (`hit`), and usually points whose site
        this run has already reached.
        """
        every = [name for name in points() if not self.waits_at(name)] or points()
        fresh = [name for name in every if name not in hit and name not in self.crashed] or every
        if rng.random() < PASSED_SHARE:
            passed = {name for name, site in self._sites.items() if site.passes}
            fresh = [name for name in fresh if name.rpartition("/")[0] in passed] or fresh
        return rng.choice(fresh)


# Discovery of failpoints by parsing the source.


@functools.cache
def all_points() -> list[str]:
    """Return the sorted names of all failpoints."""
    return sorted({name for path in sorted(NODE_PATH.rglob("*.py")) for name in _points_of(path)})


@functools.cache
def points() -> list[str]:
    """Return the failpoints that a member can reach in any run, which excludes `ARCHIVE` and `UNREACHED`."""
    return [name for name in all_points() if not name.startswith((*UNREACHED, ARCHIVE))]


def archive_points() -> list[str]:
    """Return the failpoints in the code that accesses archive files."""
    return [name for name in all_points() if name.startswith(ARCHIVE)]


def member_points() -> list[str]:
    """Return all failpoints that a running member can reach, sorted. A full campaign must fire each of them."""
    return sorted([*points(), *archive_points()])


def never_struck(struck: Iterable[str]) -> list[str]:
    """Return the `member_points` that are not in `struck`, sorted."""
    return sorted(set(member_points()) - set(struck))


def _points_of(path: Path) -> Iterator[str]:
    text = path.read_text(encoding="utf-8")
    if path.name == _DISK_MODULE or "deskraft.node.storage.disk" not in text:
        return  # Skip parsing the many modules that do not use the disk.
    tree = ast.parse(text)
    if not _uses_disks(tree):
        return
    for function, body in _functions(tree, ""):
        for call in (part for part in ast.walk(body) if isinstance(part, ast.Call)):
            if not isinstance(call.func, ast.Attribute) or call.func.attr not in PHASES:
                continue
            if _last_name(call.func.value) not in RECEIVERS:
                continue
            for phase in PHASES[call.func.attr]:
                if phase == "torn" and call.func.attr == "create" and len(call.args) < 2:
                    continue  # Creating an empty file is atomic, so it cannot be torn.
                yield f"{path.stem}.{function}:{call.func.attr}/{phase}"


def _uses_disks(tree: ast.Module) -> bool:
    """Return whether a module imports `Disk` or `File`; in other modules, a variable named `file` is unrelated."""
    return any(
        isinstance(part, ast.ImportFrom)
        and part.module == "deskraft.node.storage.disk"
        and any(name.name in ("Disk", "File") for name in part.names)
        for part in ast.walk(tree)
    )


def _functions(tree: ast.AST, prefix: str) -> Iterator[tuple[str, ast.AST]]:
    for part in ast.iter_child_nodes(tree):
        if isinstance(part, ast.FunctionDef | ast.AsyncFunctionDef):
            yield prefix + part.name, part
        elif isinstance(part, ast.ClassDef):
            yield from _functions(part, f"{prefix}{part.name}.")


def _last_name(value: ast.expr) -> str:
    match value:
        case ast.Name(name):
            return name
        case ast.Attribute(_, name):
            return name
        case _:
            return ""


def annotated_names() -> set[str]:
    """Return the names of all variables and parameters in node/ annotated as `Disk` or `File`. `RECEIVERS` must contain them all."""
    names = set()
    for path in sorted(NODE_PATH.rglob("*.py")):
        tree = ast.parse(path.read_text(encoding="utf-8"))
        if path.name == _DISK_MODULE or not _uses_disks(tree):
            continue
        for part in ast.walk(tree):
            if isinstance(part, ast.arg) and part.annotation is not None and _is_port(part.annotation):
                names.add(part.arg)
            elif isinstance(part, ast.AnnAssign) and _is_port(part.annotation):
                names.add(_last_name(part.target))
    return names


def _is_port(annotation: ast.expr) -> bool:
    return any(isinstance(part, ast.Name) and part.id in ("Disk", "File") for part in ast.walk(annotation))
