"""Pending approvals and their deadlines. No rules here."""

from __future__ import annotations

from deskraft.statemachine.booking.approval.model import OpenRequest
from deskraft.statemachine.store.timers import REQUEST_DUE, Timers


class RequestStore:
    """The requests that nobody has answered. Each is a live booking of status `requested`."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.open: dict[str, OpenRequest] = {}  # by booking

    def put(self, request: OpenRequest) -> None:
        """Wait for an answer."""
        self.open[request.booking_id] = request
        self._timers.set(REQUEST_DUE + request.booking_id, request.due_ms)

    def drop(self, booking_id: str) -> None:
        """Remove a booking's open approval request."""
        if self.open.pop(booking_id, None) is not None:
            self._timers.cancel(REQUEST_DUE + booking_id)
