"""The fair queue of one route's requests, with a concurrency limit and load shedding. `request_budget.py` decides when they run.

Requests are ordered by *virtual time*, which puts every caller's first request before any caller's second. A long request holds
one of the route's *permits*: it runs before the requests that have not started, and is never shed. While all permits are taken,
the route starts no other request.
"""

import asyncio
import math
from bisect import insort
from collections import deque
from dataclasses import dataclass, field
from itertools import count
from operator import attrgetter
from typing import Protocol

from deskraft.node.replica import OverloadedError

PERMITS = 3  # Long requests that one route runs at a time, at most one of them for each caller.
# A request is refused only after it has waited this long, so that one pause of the node refuses none.
GRACE_SECONDS = 0.1
_VIRTUAL_GAP_SECONDS = (
    2.0  # Virtual time between two requests of one caller: about as long as a request can wait.
)
_COST_SAMPLES = 2  # The number of a route's latest requests whose cost is kept.
_PRIORITY = attrgetter("is_sheddable", "virtual_time", "sequence")


class Request(Protocol):
    """The part of a request's context that scheduling needs."""

    def caller(self) -> str:
        """Return the account or address whose share the request uses."""

    def seconds_to_start(self) -> float:
        """Return how much longer the request may wait, or infinity if it must not be refused."""

    def is_computing(self, *, is_pause: bool) -> bool:
        """Return whether the suspended request is in the middle of work on this node. `is_pause`: it awaits nothing."""


@dataclass(slots=True, eq=False)
class Ticket:
    """A request that has waited or holds a permit."""

    request: Request
    caller: str
    queue: RouteQueue
    virtual_time: float
    sequence: int = field(default_factory=count().__next__)
    has_permit: bool = False
    is_sheddable: bool = True  # The request can still be refused, and may start only while a permit is free.
    is_dropped: bool = False  # The request was refused or cancelled while it waited.
    queued_at: float = 0.0
    woken: asyncio.Future[None] = field(init=False)


def is_sheddable(request: Request, ticket: Ticket | None) -> bool:
    """Return whether the request may still be refused."""
    if ticket is not None and ticket.has_permit:
        return False
    return request.seconds_to_start() < math.inf


class RouteQueue:
    """The tickets of one route."""

    def __init__(self) -> None:
        self.waiting: list[Ticket] = []  # Sorted by `_PRIORITY`.
        self.open_tickets = 0
        self._permit_holders: list[str] = []
        self._latest_by_caller: dict[str, Ticket] = {}
        self._costs: deque[float] = deque(maxlen=_COST_SAMPLES)

    def open_ticket(self, request: Request, now: float) -> Ticket:
        """Return a new ticket, which keeps the request's priority until `close_ticket`."""
        caller = request.caller()
        latest = self._latest_by_caller.get(caller)
        virtual_time = now if latest is None else latest.virtual_time + _VIRTUAL_GAP_SECONDS
        ticket = Ticket(request, caller, self, virtual_time)
        self._latest_by_caller[caller] = ticket
        self.open_tickets += 1
        return ticket

    def close_ticket(self, ticket: Ticket, cost_seconds: float) -> None:
        """Release the permit of a request that has ended, and record the request's cost."""
        self.open_tickets -= 1
        if self._latest_by_caller.get(ticket.caller) is ticket:
            del self._latest_by_caller[ticket.caller]
        if not ticket.is_dropped:
            self._costs.append(cost_seconds)
        if ticket.has_permit:
            self._permit_holders.remove(ticket.caller)

    def enqueue(self, ticket: Ticket) -> None:
        """Insert the ticket by its priority, with a new future in `ticket.woken`."""
        ticket.woken = asyncio.Future()
        insort(self.waiting, ticket, key=_PRIORITY)

    def grant_permit(self, ticket: Ticket) -> None:
        """Give a permit to a request that has turned out to be long. It has started, so it gets one even above the limit."""
        if not ticket.has_permit:
            ticket.has_permit = True
            self._permit_holders.append(ticket.caller)

    @property
    def is_at_limit(self) -> bool:
        """Whether all permits are taken."""
        return len(self._permit_holders) >= PERMITS

    def admits(self, caller: str) -> bool:
        """Return whether a permit is free for a new request of this caller."""
        return not self.is_at_limit and caller not in self._permit_holders

    def shed(self, now: float) -> None:
        """Refuse the requests that could not start in time even if all before them cost as little as the cheapest of the last few."""
        cost_seconds = min(self._costs) if len(self._costs) == _COST_SAMPLES else 0.0
        remaining: list[Ticket] = []
        for ticket in self.waiting:
            may_refuse = ticket.is_sheddable and now - ticket.queued_at >= GRACE_SECONDS
            wait_seconds = cost_seconds * (len(self._permit_holders) + len(remaining))
            if not may_refuse or wait_seconds < ticket.request.seconds_to_start():
                remaining.append(ticket)
            elif not ticket.woken.done():
                ticket.woken.set_exception(OverloadedError("too many requests are waiting on this node"))
        self.waiting = remaining
