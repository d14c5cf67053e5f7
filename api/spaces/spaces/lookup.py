"""Applies `names.py` to the state: ids for the new seats of a request, and the seat or space that a request names."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from msgspec import UNSET

from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.schemas import NewSeatBody, PlainSeatBody
from deskraft.statemachine.spaces.spaces.model import Seat, Space
from deskraft.statemachine.state import State
from deskraft.wire.names import NameIndex, name_key, seat_ids_for

MAX_INDEXES = 64  # spaces whose names are kept indexed

_indexes: dict[
    int, tuple[tuple[Seat, ...], NameIndex]
] = {}  # by the identity of the seats, which it keeps alive


def named_seats(
    bodies: Sequence[NewSeatBody | PlainSeatBody], taken: Iterable[str], labels: Iterable[str], pointer: str
) -> list[Seat]:
    """The id and label of each new seat. `taken` and `labels` are of the space's other seats; `pointer` has `{}` for a body's number.

    A seat without an id is known by its name alone, so that must be unique.
    """
    names = {name_key(each) for each in labels} | {
        name_key(each.label or each.id) for each in bodies if each.id
    }
    given: set[str] = set()
    derived: list[str] = []
    for number, body in enumerate(bodies):
        where = pointer.format(number)
        if body.id is not UNSET:
            if body.id in given:
                raise ApiError("invalid-body", errors=[(f"{where}/id", "is listed twice")])
            given.add(body.id)
            continue
        label = " ".join((body.label or "").split())
        if not label:
            raise ApiError("invalid-body", errors=[(f"{where}/id", "either `id` or `label` is required")])
        if name_key(label) in names:
            raise ApiError("seat-exists", f"There would be two seats called {label}.")
        names.add(name_key(label))
        derived.append(label)
    fresh = map(Seat, seat_ids_for(derived, (*taken, *given)), derived)
    return [next(fresh) if body.id is UNSET else Seat(body.id, body.label or body.id) for body in bodies]


def seat_matches(space: Space, typed: str) -> list[str]:
    """The ids of the listed seats that a text can mean; see `NameIndex.matches`."""
    known = _indexes.get(id(space.seats))
    if known is None:
        if len(_indexes) >= MAX_INDEXES:
            _indexes.clear()
        index = NameIndex((seat.id, seat.label) for seat in space.seats)
        known = _indexes[id(space.seats)] = space.seats, index
    return known[1].matches(typed)


def known_seat_id(state: State, space: Space, typed: str) -> str | None:
    """The seat with this id, retired or not, else the only listed one of that name."""
    if state.occupancy.seat(space.id, typed) is not None:
        return typed
    found = seat_matches(space, typed)
    if len(found) > 1:
        raise ApiError("not-found", f"Several seats are called {typed}. Give the ID.")
    return found[0] if found else None


def space_named(state: State, typed: str) -> Space | None:
    """The space with this id, else the only open one of that name."""
    spaces = state.spaces.by_id
    if typed in spaces:
        return spaces[typed]
    found = NameIndex(
        (each.id, each.name) for each in spaces.values() if not is_retired(state, each.id)
    ).find(typed)
    return None if found is None else spaces[found]
