"""Where worst cases are declared. A new command, timer or GET route adds one in the module of its subject.

fixed(CloseSession(), by=MEMBER)              # its cost depends on the state alone

@command(CancelSeries, by=MEMBER)             # made from the office, which it may change first
def _(office: Office) -> Command: ...

@timer(REMINDER_DUE, "reminders")             # sets timers, or moves `office.now_ms` on
def _(office: Office) -> None: ...

read("/api/v1/admin/users", "?limit=200")     # `PLACEHOLDERS` in reads.py fills the path

A command's cases also check that it charges for its work (`charges.py`). Declare a costly refusal as a case of its own, with `expect`.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

from deskraft.statemachine.protocol import Command
from scripts.tools.benchmarks.worst.office import ADMIN, Office

Build = Callable[[Office], Command | list[Command] | None]
"""Prepares the office, unmeasured, and returns the commands of one entry."""


@dataclass(frozen=True)
class EntryCase:
    """One log entry and all that follow from it. `covers` is a type of command or a kind of timer; `expect` the code of each outcome."""

    name: str
    covers: type | str
    build: Build
    by: str = ADMIN
    expect: str = "ok"


@dataclass(frozen=True)
class RequestCase:
    """One HTTP request that changes nothing. `body` makes its JSON."""

    name: str
    method: str
    route: str
    query: str
    by: str
    statuses: tuple[int, ...]
    body: Callable[[Office], object] | None = None


ENTRIES: dict[str, EntryCase] = {}
REQUESTS: dict[str, RequestCase] = {}


def _register(name: str, covers: type | str, by: str, expect: str) -> Callable[[Build], Build]:
    def register(build: Build) -> Build:
        assert name not in ENTRIES, f"two cases are named {name}"
        ENTRIES[name] = EntryCase(name, covers, build, by, expect)
        return build

    return register


def command(
    kind: type, variant: str = "", *, by: str = ADMIN, expect: str = "ok"
) -> Callable[[Build], Build]:
    """Declare the decorated function as a worst case of a command."""
    return _register(f"{kind.__name__} {variant}".strip(), kind, by, expect)


def fixed(constant: Command, variant: str = "", *, by: str = ADMIN, expect: str = "ok") -> None:
    """Declare a worst case that needs no preparation."""
    command(type(constant), variant, by=by, expect=expect)(lambda _: constant)


def timer(kind: str, name: str) -> Callable[[Build], Build]:
    """Declare the decorated function as a worst case of what time alone causes."""
    return _register(f"timer {name}", kind, ADMIN, "ok")


def read(route: str, query: str = "", *, by: str = ADMIN, statuses: tuple[int, ...] = (200,)) -> None:
    """Declare a worst case of a GET route."""
    name = f"GET {route}{query}"
    REQUESTS[name] = RequestCase(name, "GET", route, query, by, statuses)


def dry_run(method: str, route: str, variant: str, body: Callable[[Office], object]) -> None:
    """Declare a worst case of what a node works out before it proposes a wide change."""
    name = f"{method} {route} {variant}"
    REQUESTS[name] = RequestCase(name, method, route, "?dry_run=true", ADMIN, (200,), body)
