"""Resolves a booking request into a command.

A time is named by an instant with an offset, or by the date and time that the clocks of the space show. Which cells and
windows that means is found here, since the log knows no time zones; the log refuses what was found by rules that
have changed since, and it is found again.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, date, datetime, time
from typing import Annotated

from msgspec import Meta

from deskraft.api.booking.day_grid import (
    FIRST_YEAR,
    LAST_YEAR,
    cell_of_instant,
    cell_of_local,
    grid_for,
    parse_date,
)
from deskraft.api.core.problems import KINDS, Refusal
from deskraft.api.core.request_context import RequestContext
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.schemas.common import Body, Name, SlotCount
from deskraft.api.serializers import group_names, views_of
from deskraft.statemachine.commands import BookSeat, Command, DayGrid, JoinWaitlist
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.records import CELL_SECONDS, BasketResult, ItemResult, Space
from deskraft.statemachine.records.spaces import Limit
from deskraft.statemachine.state import State
from deskraft.wire.fields import Instant
from deskraft.wire.problems import PlacedView

MAX_RESOLUTIONS = 3  # attempts to resolve a request while its rules or booking change
RESOLVED_AGAIN: tuple[Code, ...] = ("rules-changed", "booking-changed")

LocalDate = Annotated[str, Meta(description="Local date, as 2026-12-01.", examples=["2026-12-01"])]
LocalTime = Annotated[str, Meta(description="Local time, as 10:00.", examples=["10:00"])]


class WishBody(Body, frozen=True, omit_defaults=True):
    """A seat for a time: `starts_at`, or `date` and `time` as the clocks of the space show them."""

    space_id: Name
    seat_id: Name
    starts_at: Instant | None = None
    date: LocalDate | None = None
    time: LocalTime | None = None
    slots: SlotCount = 1


def parse_time(text: str) -> time | None:
    """A local time without an offset, or None."""
    if not text.isascii() or len(text) not in (5, 8) or text[2] != ":":
        return None
    if text.startswith("24"):
        return None  # Python 3.14 reads 24:00 as the midnight at which the same day begins
    try:
        at = time.fromisoformat(text)
    except ValueError:
        return None
    return at if at.tzinfo is None else None


def local_of(day_text: str, at_text: str, pointer: str = "") -> tuple[date, time]:
    """A local date and time. Raises `Refusal` with pointers below `pointer`."""
    day, at = parse_date(day_text), parse_time(at_text)
    errors = []
    if day is None:
        errors.append(
            (f"{pointer}/date", f"must be a date such as 2026-12-01, from {FIRST_YEAR} to {LAST_YEAR}")
        )
    if at is None:
        errors.append((f"{pointer}/time", "must be a local time such as 10:00, without an offset"))
    if day is None or at is None:
        raise Refusal("invalid-body", errors=errors)
    return day, at


def starter(
    starts_at: datetime | None, day: str | None, at: str | None, pointer: str = ""
) -> Callable[[Space], int]:
    """A function that finds a request's start cell in a space. Raises `Refusal` for errors that do not depend on the space."""
    if starts_at is not None:
        if day is not None or at is not None:
            raise Refusal("invalid-body", errors=[(f"{pointer}/starts_at", "stands beside date and time")])
        cell = pointed(pointer, lambda: cell_of_instant(starts_at))
        return lambda _: cell
    if day is None or at is None:
        raise Refusal("invalid-body", errors=[(f"{pointer}/starts_at", "or date and time are missing")])
    local_day, local_time = local_of(day, at, pointer)
    return lambda space: pointed(pointer, lambda: cell_of_local(space, local_day, local_time))


def pointed(pointer: str, work: Callable[[], int]) -> int:
    """Do `work`; the pointers of a refusal get `pointer` in front."""
    try:
        return work()
    except Refusal as refusal:
        errors = [(pointer + each, detail) for each, detail in refusal.errors]
        raise Refusal(refusal.code, refusal.detail, errors=errors, members=refusal.members) from None


def booking_command(
    context: RequestContext, space: Space, seat_id: str, start_cell: int, slots: int
) -> BookSeat:
    """The command that takes the place, under a new id."""
    replica = context.services.replica
    grid = grid_for(space, start_cell, slots, replica.state.spaces.rules.get(space.id))
    return BookSeat(uuid7(replica.now_ms()), space.id, seat_id, start_cell, slots, grid)


# Always rejected (empty waiter id) and never cached. Sent only so that the idempotency lookup, which comes first, runs.
_IMPOSSIBLE = JoinWaitlist("", BookSeat("", "", "", 0, 0, DayGrid("", 1, ())))


async def _made(context: RequestContext, make: Callable[[State], Command | None], nothing: str) -> Command:
    """The command that `make` builds from the state. Raises `Refusal`."""
    replica = context.services.replica
    command = make(replica.state)
    if command is None:
        # This node may lag behind the one where it was made: only a linearizable look can deny it.
        await replica.read_index(context.remaining_seconds())
        context.index = replica.applied_index
        command = make(replica.state)
    if command is None:
        raise Refusal(nothing)
    return command


async def carried_out(
    context: RequestContext, body: Body, make: Callable[[State], Command | None], nothing: str
) -> Outcome:
    """Carry out the command that `make` finds in the state, and find it again when what it rests on has changed.

    `make` answers None when something that the request names is not there; `nothing` is the refusal then. When `make` refuses, as for a
    local time that the clocks of the space do not show, a request with a key is put to the log all the same, as a command that cannot
    be carried out: it may be the repetition of one that was, before the space was moved to another zone or through a node with
    another version of the time zone database, and then it gets the first answer again.
    """
    identity = context.identity()
    key = context.idempotency_key()
    outcome: Outcome | None = None
    for _ in range(MAX_RESOLUTIONS):
        refusal: Refusal | None = None
        try:
            command = await _made(context, make, nothing)
        except Refusal as error:
            if key is None:
                raise
            refusal, command = error, _IMPOSSIBLE
        try:
            outcome = await context.execute(
                command, scope=identity.user_id, key=key, body=body, session_id=identity.session_id
            )
        except Refusal as error:
            raise refusal if refusal is not None and error.code == "malformed" else error from None
        if outcome.code not in RESOLVED_AGAIN:
            break
    assert outcome is not None
    return outcome


def refusal_of(context: RequestContext, outcome: Outcome, pointer: str = "/items") -> Refusal:
    """A refusal with its alternatives, per item when there are several."""
    state = context.services.replica.state
    if isinstance(outcome.result, BasketResult):
        results = [
            PlacedView(each.code, views_of(each.alternatives, state), *limit_fields(each))
            for each in outcome.result.items
        ]
        errors = [
            (f"{pointer}/{number}", each.code) for number, each in enumerate(results) if each.code != "ok"
        ]
        first = next(each for each in outcome.result.items if each.code == outcome.code)
        limit = Limit(first.limit, first.until_ms, first.next_cell, first.left, first.groups)
        detail, members = _limited(outcome.code, limit, state)
        return Refusal(outcome.code, detail, errors=errors, members=members | {"items": results})
    detail, members = "", {}
    if isinstance(outcome.result, Limit):
        detail, members = _limited(outcome.code, outcome.result, state)
    if outcome.alternatives:
        members["alternatives"] = views_of(outcome.alternatives, state)
    return Refusal(outcome.code, detail, members=members)


def limit_fields(item: ItemResult) -> tuple[int | None, int | None, Instant | None, Instant | None]:
    """`limit`, `left`, `until` and `next_start` of one item of a basket or series."""
    return item.limit or None, item.left, *_instants(item)


def _instants(limit: Limit | ItemResult) -> tuple[datetime | None, datetime | None]:
    return (
        datetime.fromtimestamp(-(-limit.until_ms // 1000), UTC) if limit.until_ms else None,
        datetime.fromtimestamp(limit.next_cell * CELL_SECONDS, UTC) if limit.next_cell else None,
    )


def _limited(code: Code, limit: Limit, state: State) -> tuple[str, dict[str, object]]:
    """The detail text and the problem members of a refusal caused by a limit."""
    detail = KINDS[code].detail.replace("`limit`", str(limit.value))
    members: dict[str, object] = {"limit": limit.value} if limit.value else {}
    if limit.left is not None:
        members["left"] = limit.left
        detail = detail.replace("`left`", str(limit.left))
    if names := group_names(state, limit.groups):
        members["groups"] = names
        detail = f"It is for {', '.join(each.name for each in names)}."
    until, start = _instants(limit)
    if until:
        members["until"] = until.isoformat()
        detail += f" It can be booked from {until:%Y-%m-%d %H:%M} UTC on."
    if start:
        members["next_start"] = start.isoformat()
        detail += f" It is allowed for starts from {start:%Y-%m-%d %H:%M} UTC on."
    return detail, members
