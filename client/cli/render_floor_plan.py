"""Renders a floor plan in the terminal: each seat at its position, with its state at one time.

Seats have integer coordinates (`x` to the right, `y` downwards), in a unit that the administrator chose. The smallest distance
between two columns (or rows) becomes one column of the output, so that aisles stay visible; if that would not fit, columns keep
only their order. Freely placed seats are positioned by their centres, and nearly aligned seats share a column or row. Seats
without a position are listed below the plan.

A glyph carries the state and colour only repeats it, so no information is lost in a pipe, with `NO_COLOR`, or for colour-blind users.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from itertools import batched, pairwise

from msgspec import Struct
lazy from rich.console import Console
lazy from rich.text import Text

from deskraft.client.cli import render
from deskraft.client.models import Availability, Seat, SlotState, Space

MAX_ROWS = 60
GAP_GLYPH = " "
STATES: dict[SlotState, tuple[str, str]] = {
    "free": ("○", "green"),
    "taken": ("█", "red"),
    "mine": ("★", "bold yellow"),
    "past": ("░", "dim"),
    "closed": ("×", "dim"),
    "reserved": ("-", "dim"),
}
ATTRIBUTE_LETTERS = {"monitor": "m", "window": "w", "quiet": "q", "accessible": "a"}


class Plan(Struct, frozen=True):
    """A grid of seat ids by row and column, with None for an empty cell. `unplaced` lists seats with no position or whose cell is taken."""

    rows: list[list[str | None]]
    unplaced: list[str]


def arrange(seats: Sequence[Seat], columns: int) -> Plan:
    """Lay out the seats on a grid of at most `columns` columns."""
    placed = [seat for seat in seats if seat.x is not None and seat.y is not None]
    sides = [min(seat.width, seat.height) for seat in placed if seat.width and seat.height]
    near = min(sides, default=0) // 2
    xs = _aligned([100 * (seat.x or 0) + seat.offset_x + seat.width // 2 for seat in placed], near)
    ys = _aligned([100 * (seat.y or 0) + seat.offset_y + seat.height // 2 for seat in placed], near)
    column_of, row_of = _places(xs, columns), _places(ys, MAX_ROWS)
    unplaced = [seat.id for seat in seats if seat.x is None or seat.y is None]
    if not placed or max(column_of.values()) >= columns:
        return Plan([], [seat.id for seat in seats])
    width, height = max(column_of.values()) + 1, max(row_of.values()) + 1
    rows: list[list[str | None]] = [[None] * width for _ in range(height)]
    for seat, x, y in zip(placed, xs, ys, strict=True):
        row, column = rows[row_of[y]], column_of[x]
        if row[column] is None:
            row[column] = seat.id
        else:
            unplaced.append(seat.id)
    return Plan(rows, unplaced)


def _aligned(values: Sequence[int], near: int) -> list[int]:
    """Snap each coordinate to a smaller coordinate within `near` of it, so that nearly aligned seats share a row or column."""
    line_of: dict[int, int] = {}
    line = None
    for value in sorted(values):
        line = value if line is None or value - line > near else line
        line_of[value] = line
    return [line_of[value] for value in values]


def _places(values: Sequence[int], most: int) -> dict[int, int]:
    """Map each coordinate to a grid index: to scale if that needs at most `most` cells, otherwise by rank."""
    ordered = sorted(set(values))
    if not ordered:
        return {}
    unit = min((after - before for before, after in pairwise(ordered)), default=1)
    scaled = {value: round((value - ordered[0]) / unit) for value in ordered}
    if max(scaled.values()) < most and len(set(scaled.values())) == len(ordered):
        return scaled
    return {value: number for number, value in enumerate(ordered)}


def slot_at(day: Availability, clock: str | None, now: datetime) -> int | None:
    """Return the index of the slot that contains the local time `clock`, or None if there is no such slot.

    Without `clock`, choose the first slot that has not ended, or else the day's last slot.
    """
    for number, slot in enumerate(day.slots):
        begin, end = slot.starts_at, slot.ends_at
        if clock is None and slot.ends_at > now:
            return number
        if clock is not None and (
            f"{begin:%H:%M}" <= clock < f"{end:%H:%M}"
            or (end.date() > begin.date() and f"{begin:%H:%M}" <= clock)
        ):
            return number
    return len(day.slots) - 1 if clock is None and day.slots else None


def draw_plan(out: Console, space: Space, day: Availability, number: int) -> None:
    """Print the floor plan for the day's slot at index `number`, with a legend that counts the seats in each state."""
    slot = day.slots[number]
    states = {seat.id: seat.slots[number] for seat in day.seats}
    seats = [seat for seat in space.seats if seat.id in states]
    out.print(Text(f"{space.name} ({space.id})", style="bold"))
    out.print(Text(render.span(slot.starts_at, slot.ends_at, day.timezone)))
    marks = {seat.id: _marks(seat) for seat in seats}
    width = max((len(seat.id) + len(marks[seat.id]) for seat in seats), default=0) + 3
    floors = sorted({seat.floor or "" for seat in seats})
    for floor in floors:
        if len(floors) > 1:
            out.print(Text(f"Floor: {floor or 'main'}", style="dim"))
        floor_seats = [seat for seat in seats if (seat.floor or "") == floor]
        _draw_floor(out, arrange(floor_seats, max(1, (out.width - 2) // width)), states, marks, width)
    out.print(_legend(list(states.values()), any(marks.values())))


def _draw_floor(
    out: Console, plan: Plan, states: dict[str, SlotState], marks: dict[str, str], width: int
) -> None:
    def draw(rows: Iterable[Sequence[str | None]]) -> None:
        for row in rows:
            cells = (_cell(seat_id, states, marks, width) for seat_id in row)
            out.print(Text.assemble("  ", *cells), no_wrap=True, overflow="crop")

    draw(plan.rows)
    if plan.rows and plan.unplaced:
        out.print(Text("not placed on the plan:", style="dim"))
    draw(batched(plan.unplaced, max(1, (out.width - 2) // width), strict=False))


def _cell(
    seat_id: str | None, states: dict[str, SlotState], marks: dict[str, str], width: int
) -> tuple[str, str]:
    if seat_id is None:
        return GAP_GLYPH * width, ""
    # A newer server may send states that this client does not have.
    glyph, style = STATES.get(states[seat_id], STATES["closed"])
    text = f"{glyph}{seat_id}" + (f"·{marks[seat_id]}" if marks[seat_id] else "")
    return f"{text:<{width}}", style


def _marks(seat: Seat) -> str:
    return "".join(letter for name, letter in ATTRIBUTE_LETTERS.items() if name in seat.attributes)


def _legend(states: Sequence[SlotState], with_marks: bool) -> Text:
    legend = Text()
    for state, (glyph, style) in STATES.items():
        if count := sum(seat_state == state for seat_state in states):
            legend.append(f"{glyph} ", style=style).append(f"{state} {count}   ")
    if with_marks:
        letters = ", ".join(f"{letter} {name}" for name, letter in ATTRIBUTE_LETTERS.items())
        legend.append(f"\n{letters}", style="dim")
    return legend
