"""Storage for the last days of memberships. Contains no business rules."""

from msgspec.structs import replace

from deskraft.statemachine.accounts.departures.model import Departure, Lockout
from deskraft.statemachine.limits import DESKS_HELD_MS
from deskraft.statemachine.store.last_changes import LastChanges
from deskraft.statemachine.store.timers import DEPARTURE_DUE, LOCKOUT_DUE, Timers


class DepartureStore:
    """At most one departure for each account."""

    def __init__(self, timers: Timers, changes: LastChanges) -> None:
        self._timers = timers
        self._changes = changes
        self.by_user: dict[str, Departure] = {}
        self.lockouts: dict[str, Lockout] = {}  # By user.
        # Derived: the ids of the blocked leavers whose desks are not freed yet.
        self.holding: set[str] = set()

    def put(self, departure: Departure) -> None:
        """Add or replace a user's departure, and set its timer."""
        user_id = departure.user_id
        self.by_user[user_id] = departure
        self._changes.note(user_id)
        if departure.stage in ("desks-held", "freeing-desks"):
            self.holding.add(user_id)
        else:
            self.holding.discard(user_id)
        if departure.due_ms:
            self._timers.set(DEPARTURE_DUE + user_id, departure.due_ms)
        else:
            self._timers.cancel(DEPARTURE_DUE + user_id)

    def drop(self, user_id: str) -> None:
        """Delete a user's departure, if there is one."""
        if self.by_user.pop(user_id, None) is not None:
            self._changes.note(user_id)
            self.holding.discard(user_id)
            self._timers.cancel(DEPARTURE_DUE + user_id)

    def put_lockout(self, lockout: Lockout) -> None:
        """Store a lockout and set its timer, or delete one whose bookings have all been examined."""
        if lockout.unchecked:
            self.lockouts[lockout.user_id] = lockout
            self._timers.set(LOCKOUT_DUE + lockout.user_id, lockout.due_ms)
        else:
            self.lockouts.pop(lockout.user_id, None)
            self._timers.cancel(LOCKOUT_DUE + lockout.user_id)

    def last_day_of(self, user_id: str) -> int:
        """Return the user's last day, or 0 if none is set."""
        departure = self.by_user.get(user_id)
        return 0 if departure is None else departure.last_day

    def told_day_of(self, user_id: str) -> int:
        """Return the last day that the user may know, or 0."""
        departure = self.by_user.get(user_id)
        return 0 if departure is None else departure.told_day

    def suspended_roles(self, user_id: str) -> tuple[str, ...]:
        """Return the spaces where the user is staff again if unblocked now."""
        departure = self.by_user.get(user_id)
        return departure.staff_of if departure is not None and departure.stage == "desks-held" else ()

    def forget_space(self, space_id: str) -> None:
        """Remove a space from all suspended staff roles."""
        for user_id in sorted(self.holding):
            departure = self.by_user[user_id]
            if space_id in departure.staff_of:
                remaining = tuple(other_id for other_id in departure.staff_of if other_id != space_id)
                self.put(replace(departure, staff_of=remaining))

    def restart_held(self, now_ms: int) -> None:
        """Give every leaver whose desks are held all of DESKS_HELD_MS again. A paused timer stays paused."""
        for departure in list(self.by_user.values()):
            if departure.stage == "desks-held" and departure.paused_ms:
                self.put(replace(departure, paused_ms=DESKS_HELD_MS))
            elif departure.stage == "desks-held":
                self.put(replace(departure, due_ms=now_ms + DESKS_HELD_MS))

    def is_gone_on(self, user_id: str, day: int) -> bool:
        """Return whether a date is after the user's last day."""
        return 0 < self.last_day_of(user_id) < day
