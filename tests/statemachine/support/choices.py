"""Shared helpers for the tests of choices."""

from __future__ import annotations

from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.model.builders import FREE_CELL, World


def book_for(world: World, booking_id: str = "b1", seat: str = "A1", start: int = FREE_CELL) -> Outcome:
    """Book a seat for Ann, with Bob's session."""
    return world.do(BookFor("ann", "", "", world.booking(booking_id, seat, start)), session="s-bob")
