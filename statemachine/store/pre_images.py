"""Pre-images for frozen views: each user, session and booking as it was before a change.

Whatever replaces or drops one of these first hands the old record to the views that have been taken and still live
(`frozen_view.py`, which also says in what order rows are walked). Rows that are added need no such care.
"""

from __future__ import annotations

from collections.abc import Sequence
from weakref import ref

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking


class PreImages:
    """For a frozen view: the original of each record that was replaced or dropped since the freeze."""

    __slots__ = ("__weakref__", "bookings_before", "sessions_before", "users_before")

    def __init__(self) -> None:
        self.users_before: dict[str, User] = {}
        self.bookings_before: dict[str, Booking] = {}
        self.sessions_before: dict[str, list[Session]] = {}  # by user; an empty list: had none


class LivingViews:
    """The views that somebody holds."""

    __slots__ = ("_refs",)

    def __init__(self) -> None:
        self._refs: list[ref[PreImages]] = []

    def add(self, view: PreImages) -> None:
        """Show the view every record before it changes, for as long as somebody holds the view."""
        self._refs.append(ref(view, self._refs.remove))

    def all(self) -> Sequence[PreImages]:
        """Those that live now: nearly always none."""
        return [view for each in self._refs if (view := each()) is not None] if self._refs else ()
