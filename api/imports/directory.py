"""Resolves the space, seat or user that an imported row names."""

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.auth.person_lookup import people_named
from deskraft.api.core.problems import ApiError
from deskraft.api.imports.former_places import StoredBookings
from deskraft.api.imports.reader.columns import ADDRESS
from deskraft.api.imports.reader.errors import shortened
from deskraft.api.imports.reader.table import Row
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.state import State
from deskraft.wire.names import NameIndex


class Directory:
    """Name lookups for one import, with cached indexes. If `space_id` is given, it overrides the space named in each row."""

    def __init__(self, space_id: str | None = None) -> None:
        self._space_id = space_id
        self._space_ids: dict[str, str | None] = {}
        self._seats: dict[str, tuple[Space, NameIndex, NameIndex]] = {}
        self.stored_bookings = StoredBookings()  # An import of bookings loads these before its first row.

    def space(self, state: State, row: Row) -> Space:
        """Return the row's space, matched by id or name. If the row names none and only one space exists, return that space.
        Raises `LineError`.
        """
        name = self._space_id or row.get("space")
        space = self.space_named(state, name)
        if space is None:
            detail = f"there is no space {name[:100]}" if name else "no space is given: choose one"
            raise row.error("space", "unknown-space", detail, name)
        return space

    def is_overridden(self, state: State, row: Row) -> bool:
        """Return whether the row names a different space than the request's `space_id`."""
        name = row.get("space")
        return bool(name and self._space_id) and self.space_named(state, name) is not self.space(state, row)

    def space_named(self, state: State, name: str) -> Space | None:
        """Return the space with this id or name, or None. An empty name matches if exactly one space exists."""
        spaces = state.spaces.by_id
        if not name and len(spaces) == 1:
            return next(iter(spaces.values()))
        if name not in self._space_ids:
            self._space_ids[name] = NameIndex((space.id, space.name) for space in spaces.values()).find(name)
        return spaces.get(self._space_ids[name] or "")

    def seat_id(self, state: State, space: Space, row: Row, name: str) -> str | None:
        """Return the id of the seat with this id or name, or None. A retired seat matches by name only if no listed seat does.
        Raises `LineError` if the name is ambiguous.
        """
        if state.occupancy.seat(space.id, name) is not None:
            return name
        cached = self._seats.get(space.id)
        if cached is None or cached[0] is not space:
            listed = {seat.id: seat.label for seat in space.seats}
            retired = [seat for seat in seats_of(state, space) if seat.seat_id not in listed]
            cached = (
                space,
                NameIndex(listed.items()),
                NameIndex((seat.seat_id, seat.label) for seat in retired),
            )
            self._seats[space.id] = cached
        matches = cached[1].matches(name) or cached[2].matches(name)
        if len(matches) > 1:
            raise row.error(
                "seat",
                "ambiguous-seat",
                f"{name} is ambiguous ({' or '.join(matches[:5])}): use the id",
                name,
            )
        return next(iter(matches), None)

    def holder(self, state: State, row: Row) -> User | None:
        """Find the user whom a row names in its `login` or `email` cell. A login outranks the address, and the address a name."""
        login = row.get("login")
        return (
            user_by_login(state, login) or user_by_address(state, row.get("email")) or self.user(state, login)
        )

    def user(self, state: State, text: str) -> User | None:
        """Find a user by login or address, by "login (Name)" as MRBS exports it, or by a full name that only one account has."""
        users = people_named(state, text)
        # Do not match a single word by name, because a first name could just as well be a guest's.
        if len(users) == 1 and (len(text.split()) > 1 or users[0] is user_by_login(state, text)):
            return users[0]
        return user_by_address(state, text) or user_by_login(state, text.partition(" (")[0])


def refuse_shared_name(state: State, row: Row, field: str, name: str) -> None:
    """Raise `LineError` if several members have the name in this field."""
    namesakes = people_named(state, name)
    if len(namesakes) > 1:
        logins = ", ".join(sorted(user.login for user in namesakes)[:5])
        detail = f"several people are called {shortened(name)}: write one of the logins {logins}"
        raise row.error(field, "ambiguous-holder", detail, f"{name} ({logins})")


def rival_of(state: State, text: str, user: User) -> User | None:
    """Return the other account if the cell's address is the login of one account and the address of another,
    and `user` is one of the two.
    """
    addresses = ADDRESS.findall(text)
    if len(addresses) != 1:
        return None
    by_login, by_address = user_by_login(state, addresses[0]), state.user_by_address(addresses[0])
    if by_login is by_address:
        return None
    return by_address if user is by_login else by_login if user is by_address else None


def user_by_address(state: State, text: str) -> User | None:
    """Return the owner of the one address in a cell such as `Ada <ada@example.com>`, or None."""
    addresses = ADDRESS.findall(text)
    return state.user_by_address(addresses[0]) if len(addresses) == 1 else None


def user_by_login(state: State, login: str) -> User | None:
    """Return the user with this login, ignoring case, or None."""
    try:
        return state.user_by_login_key(canonical_login(login)[1]) if login else None
    except ApiError:
        return None


def seats_of(state: State, space: Space) -> list[SeatDetails]:
    """Return the details of all seats: listed seats in the space's order, then retired seats."""
    labels = {seat.id: seat.label for seat in space.seats}
    retired = sorted(set(state.occupancy.seat_ids(space.id)) - labels.keys())
    return [
        state.spaces.details_of(space.id, seat_id)
        or SeatDetails(space.id, seat_id, labels.get(seat_id, seat_id))
        for seat_id in (*labels, *retired)
    ]
