"""Pre-images for frozen views: each user, session and booking as it was before a change.

Code that replaces or deletes one of these records must first give the old record to all live views (see `frozen_view.py`, which
also describes the row order). Added rows need no pre-image.
"""

from collections.abc import Sequence
from weakref import ref

from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.booking.bookings.model import Booking


class PreImages:
    """A frozen view's originals of the records that were replaced or deleted since the freeze."""

    __slots__ = ("__weakref__", "bookings_before", "sessions_before", "users_before")

    def __init__(self) -> None:
        self.users_before: dict[str, User] = {}
        self.bookings_before: dict[str, Booking] = {}
        # Keyed by user id. An empty list means that the user had no sessions.
        self.sessions_before: dict[str, list[Session]] = {}


class LivingViews:
    """Weak references to the frozen views that are still in use."""

    __slots__ = ("_refs",)

    def __init__(self) -> None:
        self._refs: list[ref[PreImages]] = []

    def add(self, view: PreImages) -> None:
        """Register a view, so that it receives pre-images for as long as it is referenced elsewhere."""
        self._refs.append(ref(view, self._refs.remove))

    def all(self) -> Sequence[PreImages]:
        """Return the views that are still referenced; usually there are none."""
        return [view for view_ref in self._refs if (view := view_ref()) is not None] if self._refs else ()
