"""Client histories as plain records: the only input of the checkers.

A history comes from the simulator or from real processes over HTTP. An `Operation` is one client's request and response. All
retries under one idempotency key count as one operation, from the first attempt to the final response. Times are seconds on one
monotonic clock. If clients use different clocks, `widened` extends every interval by the maximum skew, which can hide a
violation but never creates one. **No answer** means that the outcome is unknown: the operation may take effect at any time
after its invocation, or never.

A history contains only what clients observed. A booking whose response was lost has no id (`Book.booking` is empty) until a list shows it.
"""

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Literal, NamedTuple

Level = Literal["linearizable", "stale"]


class Book(NamedTuple):
    """A request to book the cells `[start, end)` of a seat. The answer is `ok`, `seat-taken`, or another error code that changed nothing."""

    user: str
    seat: str
    start: int
    end: int
    booking: str = ""  # The booking's id, or "" if the client has not learned it.


class Cancel(NamedTuple):
    """A request to cancel a booking. `user` is its owner, not necessarily the caller. The answer is `ok`, `booking-not-found`
    or another error code.
    """

    user: str
    seat: str
    booking: str


class ReadSeat(NamedTuple):
    """A read of which cells in `[first, first + cells)` are taken. The answer is a bitmap with bit `i` for cell `first + i`."""

    seat: str
    first: int
    cells: int


class ReadUser(NamedTuple):
    """A read of all bookings of a user. The answer is a set of `Listed`."""

    user: str


class Listed(NamedTuple):
    """One booking in the response to a `ReadUser`."""

    booking: str
    status: str  # Either "confirmed" or "cancelled".
    seat: str
    start: int


Request = Book | Cancel | ReadSeat | ReadUser
Answer = str | int | frozenset[Listed]


@dataclass(frozen=True, slots=True)
class Operation:
    """One client operation. `index` is the log index in its response (0 if unknown), and `floor` is the minimum index that the client sent."""

    number: int  # The operation's id, unique within a history.
    process: str
    invoked: float
    returned: float  # Infinite while the outcome is unknown.
    request: Request
    answer: Answer | None  # None if the outcome is unknown.
    level: Level = "linearizable"
    floor: int = 0
    index: int = 0
    position: int = 0  # A write's position within its log entry.
    listed_at_index: int = 0  # For an unanswered booking, the log index of the first read that lists it.

    def __str__(self) -> str:
        end = "?" if math.isinf(self.returned) else f"{self.returned:.4f}"
        answer = "unknown" if self.answer is None else self._response_text()
        at = f", entry {self.index}" if self.index else ""
        return f"#{self.number} {self.process} [{self.invoked:.4f}, {end}] {self._request_text()} -> {answer}{at}"

    def _request_text(self) -> str:
        match self.request:
            case Book(user, seat, start, end, booking):
                return f"{user} books {seat} cells {start}..{end - 1} as {booking or '(no name)'}"
            case Cancel(user, seat, booking):
                return f"{user} cancels {booking} on {seat}"
            case ReadSeat(seat, first, cells):
                return f"reads {seat} cells {first}..{first + cells - 1}"
            case ReadUser(user):
                return f"reads the bookings of {user}"

    def _response_text(self) -> str:
        match self.request, self.answer:
            case ReadSeat(_, first, _), int(bits):
                return "taken " + cells_text(first, bits)
            case _, frozenset() as listed:
                return "{" + ", ".join(f"{line.booking} {line.status}" for line in sorted(listed)) + "}"
        return str(self.answer)


def cells_text(first: int, bits: int) -> str:
    """Format the set cells of a bitmap as text, with consecutive cells as ranges."""
    runs = []
    place = 0
    while bits >> place:
        start = place + ((bits >> place) & -(bits >> place)).bit_length() - 1
        place = start
        while bits >> place & 1:
            place += 1
        runs.append(f"{first + start}" if place == start + 1 else f"{first + start}..{first + place - 1}")
    return "{" + ", ".join(runs) + "}"


def unknown(operation: Operation) -> bool:
    """Return whether the operation's outcome is unknown."""
    return operation.answer is None


def widened(operations: Iterable[Operation], uncertainty_seconds: float) -> list[Operation]:
    """Return the history with every operation's interval extended at both ends by `uncertainty_seconds`, to allow for clock skew."""
    return [
        replace(
            operation,
            invoked=operation.invoked - uncertainty_seconds,
            returned=operation.returned + uncertainty_seconds,
        )
        for operation in operations
    ]


def settled(operations: Sequence[Operation]) -> list[Operation]:
    """Return the history with unknown outcomes resolved where its reads imply them. This is sound: it adds only necessary conclusions.

    A listed booking that no answered request created must come from an unanswered request for the same user, seat and time.
    That request gets the booking's id, and took effect before the first response that shows the booking. Without this step,
    each unknown outcome would stay pending to the end and double the search. Several identical unanswered requests get their
    ids in invocation order, which matches the order of UUIDv7.
    """
    # Maps a booking id to the time it was first listed, its list item and its owner.
    seen: dict[str, tuple[float, Listed, str]] = {}
    listed_at_index: dict[str, int] = {}
    for operation in operations:
        if isinstance(operation.request, ReadUser) and isinstance(operation.answer, frozenset):
            for line in operation.answer:
                if line.booking not in seen or operation.returned < seen[line.booking][0]:
                    seen[line.booking] = operation.returned, line, operation.request.user
                    listed_at_index[line.booking] = operation.index
    cancelled = {
        operation.request.booking: operation.returned
        for operation in sorted(operations, key=lambda operation: -operation.returned)
        if isinstance(operation.request, Cancel) and operation.answer == "ok"
    }
    named = {operation.request.booking for operation in operations if isinstance(operation.request, Book)}
    free: dict[tuple[str, str, int], list[str]] = {}
    for booking in sorted(seen.keys() - named):
        _, line, user = seen[booking]
        free.setdefault((user, line.seat, line.start), []).append(booking)
    result = []
    for operation in sorted(operations, key=lambda operation: operation.invoked):
        request = operation.request
        if isinstance(request, Book) and unknown(operation):
            names = free.get((request.user, request.seat, request.start))
            if not request.booking:
                request = request._replace(booking=names.pop(0) if names else f"?{operation.number}")
            shown = min(
                seen[request.booking][0] if request.booking in seen else math.inf,
                cancelled.get(request.booking, math.inf),
            )
            answer = None if math.isinf(shown) else "ok"
            operation = replace(
                operation,
                request=request,
                answer=answer,
                returned=max(shown, operation.invoked),
                listed_at_index=listed_at_index.get(request.booking, 0),
            )
        result.append(operation)
    return result
