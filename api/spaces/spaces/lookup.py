"""Resolves seat and space names against the state using `names.py`, and generates ids for new seats."""

from collections import Counter
from collections.abc import Iterable, Sequence

from msgspec import UNSET

from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.spaces.schemas import NewSeatBody, PlainSeatBody
from deskraft.statemachine.spaces.inventory.model import ChangeSeats
from deskraft.statemachine.spaces.spaces.model import PutSeat, Seat, Space
from deskraft.statemachine.state import State
from deskraft.wire.names import NameIndex, name_key, seat_ids_for

MAX_INDEXES = 64  # The number of spaces whose seat name index is cached.

_indexes: dict[
    int, tuple[tuple[Seat, ...], NameIndex]
] = {}  # Keyed by `id(space.seats)`. The value holds the seats tuple so that its id cannot be reused.


def named_seats(
    bodies: Sequence[NewSeatBody | PlainSeatBody], taken: Iterable[str], labels: Iterable[str], pointer: str
) -> list[Seat]:
    """Return the id and label of each new seat.

    `taken` and `labels` are the ids and labels of the space's other seats. `pointer` is a JSON pointer template with `{}` for
    the body's index. A seat without an id is identified only by its label, so that label must be unique.
    """
    names = {name_key(other_label) for other_label in labels} | {
        name_key(seat_body.label or seat_body.id) for seat_body in bodies if seat_body.id
    }
    explicit_ids: set[str] = set()
    derived: list[str] = []
    for number, body in enumerate(bodies):
        where = pointer.format(number)
        if body.id is not UNSET:
            if body.id in explicit_ids:
                raise body_error(f"{where}/id", "is listed twice")
            explicit_ids.add(body.id)
            continue
        label = " ".join((body.label or "").split())
        if not label:
            raise body_error(f"{where}/id", "either `id` or `label` is required")
        if name_key(label) in names:
            raise ApiError("seat-exists", f"There would be two seats called {label}.")
        names.add(name_key(label))
        derived.append(label)
    fresh = map(Seat, seat_ids_for(derived, (*taken, *explicit_ids)), derived, strict=True)
    return [next(fresh) if body.id is UNSET else Seat(body.id, body.label or body.id) for body in bodies]


def refuse_restored_namesakes(state: State, command: PutSeat | ChangeSeats) -> None:
    """Raise `ApiError` if the command restores a retired seat whose name another seat has taken."""
    if isinstance(command, PutSeat):
        space_id, seats, gone = command.details.space_id, [command.details], set()
    else:
        space_id, seats, gone = command.space_id, [*command.changed, *command.added], set(command.deleted)
    restored = [
        seat
        for seat in seats
        if not seat.retired and (stored := state.spaces.details_of(space_id, seat.seat_id)) and stored.retired
    ]
    if not restored:
        return
    labels = state.spaces.labels_of(state.spaces.by_id[space_id]) | {
        seat.seat_id: seat.label for seat in seats
    }
    gone.update(seat.seat_id for seat in seats if seat.retired)
    counts = Counter(name_key(label) for seat_id, label in labels.items() if seat_id not in gone)
    for seat in restored:
        if counts[name_key(seat.label)] > 1:
            detail = f"Another seat is called {seat.label} now. Restore this one under another label."
            raise ApiError("seat-exists", detail)


def seat_matches(space: Space, typed: str) -> list[str]:
    """Return the ids of the listed seats that match the typed text; see `NameIndex.matches`."""
    cached = _indexes.get(id(space.seats))
    if cached is None:
        if len(_indexes) >= MAX_INDEXES:
            _indexes.clear()
        index = NameIndex((seat.id, seat.label) for seat in space.seats)
        cached = _indexes[id(space.seats)] = space.seats, index
    return cached[1].matches(typed)


def known_seat_id(state: State, space: Space, typed: str) -> str | None:
    """Return `typed` if it is the id of a listed or retired seat, or else the id of the listed seat with that name, or None.
    Raises `ApiError` if the name is ambiguous.
    """
    if state.occupancy.seat(space.id, typed) is not None:
        return typed
    matches = seat_matches(space, typed)
    if len(matches) > 1:
        raise ApiError("not-found", f"Several seats are called {typed}. Give the ID.")
    return matches[0] if matches else None


def space_named(state: State, typed: str) -> Space | None:
    """Return the space with this id, or else the only non-retired space with this name, or None."""
    spaces = state.spaces.by_id
    if typed in spaces:
        return spaces[typed]
    space_id = NameIndex(
        (space.id, space.name) for space in spaces.values() if not is_retired(state, space.id)
    ).find(typed)
    return None if space_id is None else spaces[space_id]
