"""Converts rows of seats into an `ImportSeats` command. Seat fields that have no column in the table are unchanged."""

import re
from collections.abc import Iterable
from typing import Any, get_args

from msgspec.structs import replace

from deskraft.api.core.problems import ApiError
from deskraft.api.imports.directory import Directory, seats_of
from deskraft.api.imports.plans import MAX_ROWS_SHOWN, Ledger, Plan
from deskraft.api.imports.reader.errors import LineError, shortened
from deskraft.api.imports.reader.table import Row, tidy
from deskraft.api.imports.reader.vocabulary import key_of, keys_of, meaning
from deskraft.api.imports.seat_namesakes import renamed_rows
from deskraft.api.spaces.spaces.schemas import MAX_TITLE_CHARACTERS
from deskraft.api.spaces.spaces.seat_fields import NoSuchConditionError, conditions_of, text_of
from deskraft.api.spaces.spaces.zones import plan_zones, zone_spellings
from deskraft.statemachine.booking.assignments.ending import ended_by
from deskraft.statemachine.booking.rooms.limits import shrinks
from deskraft.statemachine.imports.model import ImportSeats, SeatsOfSpace
from deskraft.statemachine.imports.rules import UNCHANGED
from deskraft.statemachine.limits import MAX_PLACE, MAX_PLAN_SIZE, MAX_ROOM_CAPACITY
from deskraft.statemachine.spaces.spaces.model import (
    Attribute,
    SeatDetails,
    Space,
    ZoneRenaming,
)
from deskraft.statemachine.spaces.spaces.rules import FULL_TURN, affected_by_seat
from deskraft.statemachine.spaces.spaces.seat_fields import Condition, FieldValue
from deskraft.statemachine.state import State
from deskraft.statemachine.versions import SINCE
from deskraft.wire.names import NameIndex, Spellings, name_key, seat_ids_for
from deskraft.wire.tables import RowView

# Maps each numeric field to its maximum value and the value of an empty cell.
_NUMBERS: dict[str, tuple[int, int | None]] = {
    "x": (MAX_PLACE, None),
    "y": (MAX_PLACE, None),
    "turn": (FULL_TURN - 1, 0),
    **dict.fromkeys(("width", "height", "offset_x", "offset_y"), (MAX_PLAN_SIZE, 0)),
}
_KINDS = {"": "", "desk": "", "стол": "", "room": "room", "meeting room": "room", "переговорная": "room"}
_ROOM_HEADINGS = "room, room name, meeting room, помещение, переговорная, комната, raum"
_SAME_NAME = "same-name"  # The question about seats that share a name, and the reason to skip their rows.
_WHOLE_NUMBER = re.compile(r"([0-9]{1,3}(?:[ \xa0\u202f][0-9]{3})?|[0-9]{1,9})(?:[.,]0{1,2})?")


def plan_seats(state: State, rows: Iterable[Row], directory: Directory) -> Plan:
    """Build the import plan for rows of seats. All rows of a space must be passed in one call, because the ids of new seats
    depend on each other.
    """
    ledger = Ledger()
    by_space: dict[str, list[tuple[Row, str | None]]] = {}

    def take(row: Row) -> None:
        space, name = directory.space(state, row), _name(row)
        if not name:
            raise row.error("seat", "missing-value", "the seat has no name")
        if directory.is_overridden(state, row):
            ledger.ignore(row, "space")
        by_space.setdefault(space.id, []).append((row, directory.seat_id(state, space, row, name)))

    ledger.read(rows, take)
    parts = [
        _of_space(state, state.spaces.by_id[space_id], space_rows, directory, ledger)
        for space_id, space_rows in by_space.items()
    ]
    return Plan(ImportSeats(tuple(parts)), ledger)


def cells_of(seat: SeatDetails) -> dict[str, Any]:
    """Return a seat's table cells, keyed by column name."""
    return {
        "space_id": seat.space_id,
        "seat_id": seat.seat_id,
        "label": seat.label,
        "zone": seat.zone,
        "attributes": " ".join(seat.attributes),
        "retired": "yes" if seat.retired else "no",
        "floor": seat.floor,
        "fields": ",".join(
            text_of(Condition(field_value.field_id, "is", field_value.value)) for field_value in seat.values
        ),
        **{name: getattr(seat, name) for name in _NUMBERS},
        "kind": seat.kind or "desk",
        "capacity": seat.capacity or None,
    }


def _name(row: Row) -> str:
    return row.get("seat") or row.get("label")


def _of_space(
    state: State, space: Space, rows: list[tuple[Row, str | None]], directory: Directory, ledger: Ledger
) -> SeatsOfSpace:
    existing = {details.seat_id: details for details in seats_of(state, space)}
    with ledger.catching():
        rows = _with_separate_namesakes(state, space, rows, existing, directory)
    ids = _ids(rows, existing)
    namesakes: list[Row] = []
    seats: dict[str, tuple[Row, SeatDetails]] = {}
    floors = Spellings([details.floor for details in existing.values()])
    spellings = {"zone": zone_spellings(state, space.id), "floor": floors}
    for (row, _), seat_id in zip(rows, ids, strict=True):
        with ledger.catching():
            before = existing.get(seat_id)
            seat = _details(state, row, before or SeatDetails(space.id, seat_id, ""), spellings, ledger)
            first, earlier = seats.setdefault(seat_id, (row, seat))
            if first is row:
                ledger.sent.append(_preview(row, seat, before))
            elif seat != earlier or row.get("space") != first.get("space"):
                raise _conflict(row, first)
            elif row.ignored != first.ignored:
                ledger.skip(row, _SAME_NAME)
                namesakes.append(row)
            else:
                ledger.settled.append(
                    replace(_preview(row, seat, before), action=UNCHANGED, reason="repeated")
                )
    if namesakes:
        ledger.warnings.append(_namesakes_warning(namesakes).view())
    if warning := _left_out_warning([row for row, _ in rows], ids, existing):
        ledger.warnings.append(warning.view())
    ending = _confirm_ended_desks(state, space, seats, ledger)
    renaming = _confirm_zone_moves(state, space, seats, ledger)
    return SeatsOfSpace(space.id, space.revision, tuple(seat for _, seat in seats.values()), renaming, ending)


def _confirm_ended_desks(
    state: State, space: Space, seats: dict[str, tuple[Row, SeatDetails]], ledger: Ledger
) -> tuple[str, ...]:
    """Ask before a desk that is somebody's fixed desk becomes a room.

    Return the ids that the command must name.
    """
    desks = ended_by(state, space.id, [seat for _, seat in seats.values()])
    for desk in desks:
        row, seat = seats[desk.seat_id]
        if row.answer("fixed-desks") != "end":
            holder = state.accounts.users[desk.user_id].login
            detail = f"{seat.label} becomes a room, which ends the fixed desk of {holder} permanently"
            error = row.error("kind", "ends-fixed-desk", detail, f"{seat.label} ({holder})")
            ledger.errors.append(error.asking("fixed-desks", "end").view())
    return tuple(desk.id for desk in desks) if state.version >= SINCE["SeatsOfSpace.ending"] else ()


def _confirm_zone_moves(
    state: State, space: Space, seats: dict[str, tuple[Row, SeatDetails]], ledger: Ledger
) -> ZoneRenaming | None:
    """Ask before seats get other rules by changing their zone.

    Return the rules that follow a new zone name.
    """
    rows = {seat.label: row for row, seat in seats.values()}
    try:
        # An import is one command, which can carry rules only from version 11 on.
        can_inherit = state.version >= SINCE["SeatsOfSpace.renaming"]
        plan = plan_zones(state, space.id, [seat for _, seat in seats.values()], can_inherit=can_inherit)
    except ApiError as refusal:
        row = next(iter(rows.values()))
        ledger.errors.append(row.error("zone", refusal.code, f"a new zone {refusal.errors[0][1]}").view())
        return None
    for move in plan.moves:
        row = rows[move.seats[0]]
        if row.answer("zone-rules") != "change":
            code, zone = (
                ("gets-zone-rules", move.rules_of) if move.rules_of else ("loses-zone-rules", move.zone)
            )
            error = row.error("zone", code, move.detail.removesuffix("."), zone)
            ledger.errors.append(error.asking("zone-rules", "change").view())
    return plan.renaming


def _conflict(row: Row, first: Row) -> LineError:
    detail = f"{_name(row)} is on line {first.line} too, with other details"
    error = row.error("seat", "seat-exists", detail, _name(row))
    if row.ignored != first.ignored and row.answer(_SAME_NAME) != "separate":
        error.asking(_SAME_NAME, "separate")
    return error


def _namesakes_warning(rows: list[Row]) -> LineError:
    detail = (
        f"rows that repeat a seat's name but differ in an ignored column: {len(rows)}. "
        "They are skipped, unless you make them separate seats"
    )
    return (
        rows[0].error("seat", "seats-differ", detail, str(len(rows))).asking(_SAME_NAME, "skip", "separate")
    )


def _left_out_warning(rows: list[Row], ids: list[str], existing: dict[str, SeatDetails]) -> LineError | None:
    """Name the active seats that a file leaves out, if it matches some seats and adds others.

    An added seat may then be one of them under a corrected name, which could be booked twice.
    """
    added = [row for row, seat_id in zip(rows, ids, strict=True) if seat_id not in existing]
    listed = set(ids)
    labels = [seat.label for seat in existing.values() if not seat.retired and seat.seat_id not in listed]
    if not labels or len(added) in (0, len(rows)):
        return None
    names = ", ".join(map(shortened, labels[:MAX_ROWS_SHOWN]))
    if len(labels) > MAX_ROWS_SHOWN:
        names += f" … (+{len(labels) - MAX_ROWS_SHOWN})"
    detail = (
        f"the file adds seats, and leaves out these, which stay bookable: {names}. To rename a seat instead, "
        "put its present name in the column Seat, and the new one in the column Label"
    )
    warning = LineError(added[0].line, "seats-left-out", detail)
    warning.value = names  # The constructor would cut the list to the length of one cell.
    return warning


def _with_separate_namesakes(
    state: State,
    space: Space,
    rows: list[tuple[Row, str | None]],
    existing: dict[str, SeatDetails],
    directory: Directory,
) -> list[tuple[Row, str | None]]:
    """Give namesakes their own names, if the answer says so or an earlier import has done it. Raises `LineError`."""
    renamed = renamed_rows([row for row, _ in rows], _ids(rows, existing))
    seat_ids = {
        line: directory.seat_id(state, space, row, _name(row)) or _with_derived_id(row, existing)
        for line, row in renamed.items()
    }
    taken_ids = set(seat_ids.values())
    # A seat that was imported under the shared name goes to the first of its rows, and keeps its id and bookings.
    for row, shared_id in rows:
        if row.line not in renamed or seat_ids[row.line] or shared_id is None or shared_id in taken_ids:
            continue
        own_label = renamed[row.line].get("label")
        shared_label = row.get("label") or _name(row)
        label = existing[shared_id].label
        if label == own_label or not label.startswith(f"{shared_label} ("):
            seat_ids[row.line] = shared_id
            taken_ids.add(shared_id)
    if rows[0][0].answer(_SAME_NAME) != "separate" and not all(seat_ids.values()):
        return rows
    return [(renamed.get(row.line, row), seat_ids.get(row.line, seat_id)) for row, seat_id in rows]


def _with_derived_id(row: Row, existing: dict[str, SeatDetails]) -> str | None:
    """Return the id that a new seat would get from the row's name, if a seat has that id and the row's label."""
    seat = existing.get(seat_ids_for([_name(row)])[0])
    return seat.seat_id if seat and seat.label == row.get("label") else None


def _ids(rows: list[tuple[Row, str | None]], known: dict[str, SeatDetails]) -> list[str]:
    """Return the seat id for each row. Names that differ only in case or in look-alike letters refer to the same seat."""
    by_label = {name_key(seat.label): seat.seat_id for seat in known.values()}
    names = [_name(row)[:MAX_TITLE_CHARACTERS] for row, _ in rows]
    matched_ids = [
        seat_id or _made_earlier(name, by_label.get(name_key(row.get("label"))))
        for name, (row, seat_id) in zip(names, rows, strict=True)
    ]
    new = {
        name_key(name): name
        for name, seat_id in zip(names[::-1], matched_ids[::-1], strict=True)
        if seat_id is None
    }
    latin = NameIndex((key, key) for key in new if key.isascii())
    same = {key: latin.find(key) or key for key in new}
    distinct = [key for key in reversed(new) if same[key] == key]
    new_ids = dict(zip(distinct, seat_ids_for([new[key] for key in distinct], known), strict=True))
    return [
        seat_id or new_ids[same[name_key(name)]] for name, seat_id in zip(names, matched_ids, strict=True)
    ]


def _made_earlier(name: str, labelled: str | None) -> str | None:
    """Return `labelled`, the id of the seat with the row's label, if an earlier import derived that id from `name`. Such a seat
    cannot be found by `name`, which is not stored.
    """
    if labelled is None or not re.fullmatch(re.escape(seat_ids_for([name])[0]) + r"(-\d+)?", labelled):
        return None
    return labelled


def _details(
    state: State, row: Row, before: SeatDetails, spellings: dict[str, Spellings], ledger: Ledger
) -> SeatDetails:
    """Return the seat's details after applying the row. `spellings` has the existing names of zones and
    floors, so that a stray space or capital letter does not take a seat out of its zone's rules.
    """
    is_new = not before.label
    texts: dict[str, str] = {name: row.get(name) for name in ("zone", "floor") if name in row.cells}
    if is_new or row.get("label"):
        texts["label"] = row.get("label") or _name(row)
    changes: dict[str, Any] = {
        name: text for name, text in texts.items() if text != tidy(getattr(before, name))
    }
    for name, text in changes.items():
        if len(text) > MAX_TITLE_CHARACTERS:
            detail = f"a name can have at most {MAX_TITLE_CHARACTERS} characters"
            raise row.error(name, "too-long-text", detail, str(MAX_TITLE_CHARACTERS))
    for name in changes.keys() & {"zone", "floor"}:
        changes[name] = spellings[name].of(changes[name])
    retired = ledger.is_switched_off(row, "retired")
    if is_new:
        changes["retired"] = bool(retired)
    elif retired not in (None, before.retired):
        detail = f"{before.label} stays {'retired' if before.retired else 'in use'}: an import neither retires nor restores a seat"
        ledger.warn(row, "retired", "seat-not-retired", detail, before.label)
    if "fields" in row.cells:
        changes["values"] = _field_values(state, before.space_id, row)
    if "attributes" in row.cells:
        changes["attributes"] = _attributes(row, ledger)
    changes |= {name: _number(row, name) for name in _NUMBERS if name in row.cells}
    after: SeatDetails = replace(before, **changes, **_kind_and_capacity(row, before, ledger))
    if shrinks(state, after) and affected_by_seat(state, after, state.now_ms):
        detail = (
            f"meetings in {before.label} would no longer fit: edit the room itself, to keep or cancel them"
        )
        raise row.error("capacity", "meetings-too-large", detail, before.label)
    return after


def _kind_and_capacity(row: Row, before: SeatDetails, ledger: Ledger) -> dict[str, Any]:
    """Return the row's `kind` and `capacity`. A capacity alone does not make a seat a room, because other systems give desks a
    capacity too. The warning asks instead.
    """
    kind = _KINDS.get(row.get("kind").lower()) if "kind" in row.cells else before.kind
    if kind is None:
        raise row.error("kind", "invalid-body", "the kind must be desk or room")
    capacity = _number(row, "capacity") or 0 if "capacity" in row.cells else before.capacity
    if not kind and "capacity" in row.cells:
        is_open = not row.get("kind")
        # In a table of desks and rooms, a capacity of 1 is a desk's. In a table of rooms, it is a booth's.
        may_be_room = capacity > 1 or key_of(row.table.heading("seat")) in keys_of(_ROOM_HEADINGS)
        if is_open and may_be_room and row.answer("kind") == "rooms":
            kind = "room"
        elif capacity > 1:
            warning = row.error(
                "capacity", "capacity-of-desk", "a desk has no capacity: set kind to room", _name(row)
            )
            if is_open:
                warning.asking("kind", "desks", "rooms")
            ledger.warnings.append(warning.view())
    if kind and not capacity:
        raise row.error("capacity", "missing-value", "a room needs a capacity")
    return {"kind": kind, "capacity": capacity if kind else 0}


def _number(row: Row, name: str) -> int | None:
    most, empty = (MAX_ROOM_CAPACITY, None) if name == "capacity" else _NUMBERS[name]
    if not row.get(name):
        return empty
    match = _WHOLE_NUMBER.fullmatch(row.get(name))
    if match is None or (number := int("".join(match[1].split()))) > most:
        raise row.error(name, "invalid-number", f"{name} must be a whole number from 0 to {most}")
    return number


def _attributes(row: Row, ledger: Ledger) -> tuple[str, ...]:
    """Parse the row's seat attributes. An unknown word is an error under Deskraft's own "attributes" heading, but only a
    warning under another heading such as "Features".
    """
    attributes = set()
    for phrase in filter(None, map(str.strip, re.split("[,;|]", row.get("attributes")))):
        for word in [phrase] if meaning("attribute", phrase) else phrase.split():
            attribute = meaning("attribute", word)
            if attribute is not None:
                attributes.add(attribute)
                continue
            detail = f"{word[:100]!r} is not one of the attributes " + ", ".join(get_args(Attribute))
            if row.table.heading("attributes").lower() == "attributes":
                raise row.error("attributes", "unknown-attribute", detail, word)
            ledger.warn(row, "attributes", "unknown-attribute", detail, word)
    return tuple(sorted(attributes))


def _field_values(state: State, space_id: str, row: Row) -> tuple[FieldValue, ...]:
    """Parse a seat's custom field values, written as `standing,screen=27`. An option value may itself contain a comma."""
    rules = state.spaces.rules.get(space_id)
    fields = () if rules is None else rules.seat_fields
    whole = sorted(
        (
            f"{seat_field.id}={option}"
            for seat_field in fields
            for option in seat_field.options
            if "," in option
        ),
        key=len,
    )
    texts = re.findall(
        "|".join([*(re.escape(text) + "(?=,|$)" for text in reversed(whole)), "[^, ][^,]*"]),
        row.get("fields"),
    )
    try:
        conditions = conditions_of(rules, map(str.strip, texts))
    except NoSuchConditionError as error:
        raise row.error("fields", "invalid-body", str(error)[:300]) from None
    if len({condition.field_id for condition in conditions if condition.relation == "is"}) < len(conditions):
        raise row.error("fields", "invalid-body", "a field has one value, as in screen=27")
    return tuple(FieldValue(condition.field_id, condition.value) for condition in conditions)


def _preview(row: Row, seat: SeatDetails, before: SeatDetails | None) -> RowView:
    values, old = _shown(seat), _shown(before or seat)
    replaced = {name: old.get(name, "") for name in (*values, *old) if values.get(name) != old.get(name)}
    return RowView(row.line, "", values, before=replaced)


_PLAIN = cells_of(SeatDetails(space_id="", seat_id="", label=""))


def _shown(seat: SeatDetails) -> dict[str, str]:
    return {
        name.removesuffix("_id"): str(value)
        for name, value in cells_of(seat).items()
        if value != _PLAIN[name]
    }
