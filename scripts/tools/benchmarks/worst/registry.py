"""Registry of worst cases. Each new command, timer or GET route must declare one in the module for its subject:

    fixed(CloseSession(), by=MEMBER)              # the cost depends only on the state

    @command(CancelSeries, by=MEMBER)             # builds the command, and may modify the office first
    def _(office: Office) -> Command: ...

    @timer(REMINDER_DUE, "reminders")             # sets timers, or advances `office.now_ms`
    def _(office: Office) -> None: ...

    read("/api/v1/admin/users", "?limit=200")     # `PLACEHOLDERS` in reads.py fills in the path

A command's cases also verify that it charges its work to the entry's budget (`charges.py`). Declare an expensive rejection as a
separate case, using `expect`.
"""

from collections.abc import Callable
from dataclasses import dataclass

from deskraft.statemachine.protocol import Command
from scripts.tools.benchmarks.worst.office import ADMIN, Office

Build = Callable[[Office], Command | list[Command] | None]
"""A case's setup function. It prepares the office, which is not measured, and returns the commands of one log entry."""


@dataclass(frozen=True)
class EntryCase:
    """A worst case that consists of one log entry and its follow-up entries.

    `covers` is the command type or timer kind under test, and `expect` is the expected code of every outcome.
    """

    name: str
    covers: type | str
    build: Build
    by: str = ADMIN
    expect: str = "ok"


@dataclass(frozen=True)
class RequestCase:
    """A worst case that consists of one read-only HTTP request. `body` builds the request's JSON."""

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
    """Declare the decorated function as a worst case of a timer or other time-driven work."""
    return _register(f"timer {name}", kind, ADMIN, "ok")


def read(route: str, query: str = "", *, by: str = ADMIN, statuses: tuple[int, ...] = (200,)) -> None:
    """Declare a worst case of a GET route."""
    name = f"GET {route}{query}"
    REQUESTS[name] = RequestCase(name, "GET", route, query, by, statuses)


def dry_run(method: str, route: str, variant: str, body: Callable[[Office], object]) -> None:
    """Declare a worst case of a dry run, which computes the effects of a large change without proposing it."""
    name = f"{method} {route} {variant}"
    REQUESTS[name] = RequestCase(name, method, route, "?dry_run=true", ADMIN, (200,), body)
