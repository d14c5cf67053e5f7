from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from msgspec.structs import replace

from deskraft.migration.rules0.bookings import misfit_of
from deskraft.migration.rules0.commands import DayGrid
from deskraft.migration.rules0.limits import MAX_CELL, MAX_LINE_WINDOWS, MAX_WINDOW_SLOTS
from deskraft.migration.rules0.premises import SeatDetails, SpaceRules
from deskraft.migration.rules0.records import Space
from deskraft.migration.rules0.tables import Entry, Tables
from deskraft.migration.rules0.waiters import Waiter
from deskraft.migration.rules0.waitlist import promote, serve

Windows = Sequence[tuple[int, int]]


def line_of(tables: Tables, space_id: str) -> list[Waiter]:
    waiting = [
        each
        for each in tables.waiters.values()
        if each.want.space_id == space_id and each.status == "waiting"
    ]
    return sorted(waiting, key=lambda each: each.place_in_line)


def is_fit(waiter: Waiter, space: Space) -> bool:
    return waiter.want.grid.rules_revision == space.revision


def are_windows_sound(windows: Windows) -> bool:
    at = -1
    for first, count in windows:
        if not at < first <= MAX_CELL or not 0 < count <= MAX_WINDOW_SLOTS:
            return False
        at = first
    return len(windows) <= MAX_LINE_WINDOWS


def refit(tables: Tables, before: Space, was: SpaceRules, windows: Windows) -> list[Waiter]:
    space, rules = (tables.spaces[before.id], tables.space_rules[before.id])
    same_slots = (before.timezone, before.slot_minutes, was.week, was.special_days) == (
        space.timezone,
        space.slot_minutes,
        rules.week,
        rules.special_days,
    )
    reopened = was.retired or was.policy != rules.policy
    firsts = [first for first, _ in windows]
    anew = []
    for waiter in line_of(tables, space.id):
        was_fit = is_fit(waiter, before)
        if was_fit and same_slots:
            fitted: Waiter | None = _with_grid(
                waiter, replace(waiter.want.grid, rules_revision=space.revision)
            )
        else:
            fitted = _fitted(waiter, space, windows, firsts)
        if fitted is not None:
            tables.put_waiter(fitted)
            if reopened or not was_fit:
                anew.append(fitted)
    return anew


def take_along(tables: Tables, before: Space) -> None:
    revision = tables.spaces[before.id].revision
    for waiter in line_of(tables, before.id):
        if is_fit(waiter, before):
            tables.put_waiter(_with_grid(waiter, replace(waiter.want.grid, rules_revision=revision)))


def serve_all(tables: Tables, entry: Entry, waiters: list[Waiter]) -> None:
    for waiter in waiters:
        if tables.waiters[waiter.id].status == "waiting":
            serve(tables, entry, waiter)


def offer_seat(tables: Tables, entry: Entry, details: SeatDetails, freed: Sequence[tuple[int, int]]) -> None:
    if not freed:
        return
    for waiter in line_of(tables, details.space_id):
        want = waiter.want
        if want.seat_id in ("", details.seat_id) and any(
            (start < waiter.end_cell and want.start_cell < end for start, end in freed)
        ):
            promote(tables, entry, waiter, details.seat_id)


def _with_grid(waiter: Waiter, grid: DayGrid) -> Waiter:
    return replace(waiter, want=replace(waiter.want, grid=grid))


def _fitted(waiter: Waiter, space: Space, windows: Windows, firsts: list[int]) -> Waiter | None:
    want, step = (waiter.want, space.slot_cells)
    slots, rest = divmod(waiter.end_cell - want.start_cell, step)
    first = max(0, bisect_right(firsts, want.start_cell) - 1)
    last = bisect_right(firsts, waiter.end_cell - 1)
    grid = DayGrid(space.revision, step, tuple(windows[first:last]))
    if rest or misfit_of(grid, space.slot_minutes, want.start_cell, slots) is not None:
        return None
    return replace(waiter, want=replace(want, slots=slots, grid=grid))
