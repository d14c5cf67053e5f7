"""Shared helpers for the tests of refitting."""

from __future__ import annotations

from deskraft.statemachine.limits import MAX_CELL
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import (
    Affected,
    ChangeConsent,
    Hours,
    PutSeat,
    ReviseSpace,
    SeatDetails,
    SpaceRules,
    SpecialDays,
)
from deskraft.statemachine.spaces.spaces.rules import rules_of
from scripts.tools.model.builders import OPEN_CELL, World

USUAL = ((OPEN_CELL, 14), (OPEN_CELL + CELLS_PER_DAY, 14))
CLOSED_TODAY = USUAL[1:]
# The date is arbitrary; the windows determine which day is closed.
CLOSURE = SpecialDays(739_000, 739_000, Hours(0, 0), "cleaning")


def seconded(world: World, command: ReviseSpace | PutSeat) -> Outcome:
    """Send the change, and resend it with the consent token if it affects bookings."""
    outcome = world.do(command, scope="root", session="s-root")
    if not isinstance(outcome.result, Affected):
        return outcome
    command = type(command)(**{name: getattr(command, name) for name in command.__struct_fields__} | {
        "consent": ChangeConsent(outcome.result.token, command.consent.then, "")
    })  # fmt: skip
    return world.do(command, scope="root", session="s-root")


def revise(
    world: World,
    windows: tuple[tuple[int, int], ...] = USUAL,
    *,
    name: str = "HQ",
    slot_minutes: int = 60,
    then: str = "keep",
    closing: tuple[tuple[int, int], ...] = (),
    **rules: object,
) -> Outcome:
    space = world.state.spaces.by_id["hq"]
    before = rules_of(world.state, "hq")
    shaped = SpaceRules(**{each: getattr(before, each) for each in before.__struct_fields__} | rules)
    outcome = seconded(
        world,
        ReviseSpace(
            "hq", space.revision, name, space.timezone, slot_minutes, shaped, closing, MAX_CELL,
            ChangeConsent("", then, ""), windows,  # type: ignore[arg-type]
        ),
    )  # fmt: skip
    assert outcome.ok, outcome
    return outcome


def put_seat(
    world: World, seat: str = "A1", *, new: bool = False, then: str = "keep", **more: object
) -> Outcome:
    details = SeatDetails("hq", seat, seat, **more)  # type: ignore[arg-type]
    base = world.state.spaces.by_id["hq"].revision
    outcome = seconded(world, PutSeat(base, new, details, ChangeConsent("", then, "")))  # type: ignore[arg-type]
    assert outcome.ok, outcome
    return outcome
