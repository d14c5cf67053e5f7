"""Tests of the CLI's floor plan: seat layout, slot selection, and state symbols that work without colour."""

from datetime import UTC, datetime
from pathlib import Path

import pytest

from deskraft.client.cli.render_floor_plan import arrange, slot_at
from deskraft.client.models import Availability, Seat, SeatDay, Slot
from tests.client.fake import SPACE, FakeNode, ok
from tests.client.support.samples import DAY
from tests.client.support.shell import Shell

NOW = datetime(2026, 12, 1, 6, 30, tzinfo=UTC)  # This instant is 09:30 in Moscow.


def _seat(name: str, x: int | None = None, y: int | None = None) -> Seat:
    return Seat(name, name, x=x, y=y)


def test_floor_layout_keeps_aisles_as_empty_columns() -> None:
    """The smallest distance between seats is one column, so seats at x = 10, 20 and 40 leave an empty column at 30."""
    plan = arrange([_seat("A", 10, 0), _seat("B", 20, 0), _seat("C", 40, 0), _seat("D", 10, 5)], 20)
    assert plan.rows == [["A", "B", None, "C"], ["D", None, None, None]]
    assert plan.unplaced == []


def test_too_wide_plan_is_compressed_or_listed_in_order() -> None:
    """Large coordinate gaps are removed. A plan that still has too many columns becomes a list."""
    wide = [_seat("A", 0, 0), _seat("B", 1, 0), _seat("C", 9_000, 0)]
    assert arrange(wide, 5).rows == [["A", "B", "C"]]
    assert arrange(wide, 2) == arrange([_seat(name) for name in "ABC"], 2)


def test_freely_placed_seats_snap_to_rows_and_columns() -> None:
    """All seats share `x` and `y` and differ only in offsets. B is slightly lower than A, and C slightly further right."""
    corners = {"A": (0, 0), "B": (50, 3), "C": (4, 60)}
    seats = [
        Seat(name, name, x=0, y=0, width=40, height=40, offset_x=x, offset_y=y)
        for name, (x, y) in corners.items()
    ]
    assert arrange(seats, 20).rows == [["A", "B"], ["C", None]]


def test_second_seat_at_same_position_is_listed_below_floor_plan() -> None:
    """The second seat at a position is listed below the plan, with the seats that have no coordinates."""
    plan = arrange([_seat("A", 1, 1), _seat("B", 1, 1), _seat("C"), _seat("D", 1, None)], 5)
    assert plan.rows == [["A"]]
    assert sorted(plan.unplaced) == ["B", "C", "D"]


def _day() -> Availability:
    slots = [
        Slot(datetime.fromisoformat(f"2026-12-01T{hour:02}:00:00+03:00"), datetime.fromisoformat(f"2026-12-01T{hour + 1:02}:00:00+03:00"))
        for hour in (8, 9, 10)
    ]  # fmt: skip
    return Availability("hq", "2026-12-01", "Europe/Moscow", slots, [SeatDay("A1", "A1", ["free"] * 3)])


@pytest.mark.parametrize(("clock", "number"), [("10:00", 2), ("09:59", 1), ("11:00", None), (None, 1)])
def test_floor_plan_slot_is_selected_by_local_time_of_space(clock: str | None, number: int | None) -> None:
    """The time is in the space's time zone. Without a time, the first slot that has not ended is selected."""
    assert slot_at(_day(), clock, NOW) == number


def test_seats_map_prints_symbols_and_legend(tmp_path: Path, node: FakeNode) -> None:
    """Symbols show each seat's state without colour, letters show its attributes, and the legend counts seats by state."""
    seats = [
        {"id": "A1", "label": "A1", "x": 0, "y": 0, "attributes": ["window"]},
        {"id": "A2", "label": "A2", "x": 2, "y": 0},
    ]
    node.on("GET /api/v1/spaces", ok({"items": [{**SPACE, "seats": seats}], "next": None}))
    node.on("GET /api/v1/spaces/hq/availability", ok(DAY))
    shell = Shell(tmp_path, node.url)
    lines = shell("seats", "--map", "--date", "2026-12-01", "--time", "09:00").stdout.splitlines()
    assert lines[1] == "2026-12-01 09:00–10:00 (Europe/Moscow)"
    assert lines[2].split() == ["★A1·w", "○A2"]
    assert "free 1" in lines[3]
    assert "mine 1" in lines[3]
    assert "\x1b[" not in "".join(lines)
    assert "no slot at 23:00" in shell("seats", "--map", "--date", "2026-12-01", "--time", "23:00").stdout
    assert shell("seats", "--time", "09:00").exit_code == 2
