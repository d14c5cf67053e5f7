"""Finds the space, seat or person that a row names."""

from __future__ import annotations

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.problems import ApiError
from deskraft.api.spaces.imports.reader.table import Row
from deskraft.statemachine.accounts.users.model import User
from deskraft.statemachine.spaces.spaces.model import SeatDetails, Space
from deskraft.statemachine.state import State
from deskraft.wire.names import NameIndex


class Directory:
    """The look-ups of one import, with their indexes. `space_id` overrides the space that a row names."""

    def __init__(self, space_id: str | None = None) -> None:
        self._space_id = space_id
        self._space_ids: dict[str, str | None] = {}
        self._seats: dict[str, tuple[Space, NameIndex, NameIndex]] = {}
        self._user_ids: dict[str, str] | None = None

    def space(self, state: State, row: Row) -> Space:
        """By id or name; the only space if none is named. Raises `LineError`."""
        name = self._space_id or row.get("space")
        space = self.space_named(state, name)
        if space is None:
            detail = f"there is no space {name[:100]}" if name else "no space is given: choose one"
            raise row.error("space", "unknown-space", detail, name)
        return space

    def is_overridden(self, state: State, row: Row) -> bool:
        """Whether a row names another space than the one that the request has chosen."""
        name = row.get("space")
        return bool(name and self._space_id) and self.space_named(state, name) is not self.space(state, row)

    def space_named(self, state: State, name: str) -> Space | None:
        """Like `space`, or None."""
        spaces = state.spaces.by_id
        if not name and len(spaces) == 1:
            return next(iter(spaces.values()))
        if name not in self._space_ids:
            self._space_ids[name] = NameIndex((each.id, each.name) for each in spaces.values()).find(name)
        return spaces.get(self._space_ids[name] or "")

    def seat_id(self, state: State, space: Space, row: Row, name: str) -> str | None:
        """The seat with this id or name; a retired one only if no other matches. Raises `LineError` if several do."""
        if state.occupancy.seat(space.id, name) is not None:
            return name
        known = self._seats.get(space.id)
        if known is None or known[0] is not space:
            listed = {each.id: each.label for each in space.seats}
            retired = [each for each in seats_of(state, space) if each.seat_id not in listed]
            known = (
                space,
                NameIndex(listed.items()),
                NameIndex((each.seat_id, each.label) for each in retired),
            )
            self._seats[space.id] = known
        found = known[1].matches(name) or known[2].matches(name)
        if len(found) > 1:
            raise row.error(
                "seat", "ambiguous-seat", f"{name} is ambiguous ({' or '.join(found[:5])}): use the id", name
            )
        return next(iter(found), None)

    def user(self, state: State, text: str) -> User | None:
        """By login, by "login (Name)" as MRBS writes, or by a full name that only one account has."""
        user = user_by_login(state, text) or user_by_login(state, text.partition(" (")[0])
        if user is not None or " " not in text:  # a first name alone is as likely a guest's
            return user
        if self._user_ids is None:
            self._user_ids = {}
            for each in state.accounts.users.values():
                if each.display_name:
                    name = each.display_name.casefold()
                    self._user_ids[name] = "" if name in self._user_ids else each.id
        return state.accounts.users.get(self._user_ids.get(text.casefold(), ""))


def user_by_login(state: State, login: str) -> User | None:
    """The account with this login, in any case."""
    try:
        return state.user_by_login_key(canonical_login(login)[1]) if login else None
    except ApiError:
        return None


def seats_of(state: State, space: Space) -> list[SeatDetails]:
    """The seats in the order of the space, then the retired ones."""
    labels = {seat.id: seat.label for seat in space.seats}
    retired = sorted(set(state.occupancy.seat_ids(space.id)) - labels.keys())
    return [
        state.spaces.details_of(space.id, each) or SeatDetails(space.id, each, labels.get(each, each))
        for each in (*labels, *retired)
    ]
