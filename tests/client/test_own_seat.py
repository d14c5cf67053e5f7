"""Tests of `deskraft book` for a taken seat. tests/api/booking/test_own_booking.py has those that need the rules."""

import pytest

from tests.client.fake import BOOKING, FakeNode, ok, problem
from tests.client.support.samples import ALTERNATIVE
from tests.client.support.shell import Shell

TAKEN = "The seat is taken at that time"


@pytest.fixture
def deskraft(shell: Shell, node: FakeNode) -> Shell:
    """Return the shell of a member who has booked A1 from 10:00."""
    assert shell("login", "ada").exit_code == 0
    node.on("POST /book", problem(409, "seat-taken", title=TAKEN, alternatives=[ALTERNATIVE]))
    node.on("GET /api/v1/agenda", ok({"items": [BOOKING], "next": None}))
    return shell


@pytest.mark.parametrize("words", ["A1 2026-12-01 8", "A2 2026-12-01 10", "A1 2026-12-01 10 --guest Vera"])
def test_seat_of_somebody_else_is_called_taken(deskraft, words):
    result = deskraft("book", *words.split())
    assert (result.exit_code, result.stderr.splitlines()[0]) == (1, f"Refused: {TAKEN}")
    assert "Free instead" in result.stderr


def test_refusal_stands_if_bookings_cannot_be_read(deskraft, node):
    node.on("POST /book", problem(409, "seat-taken", title=TAKEN, own_booking_id=BOOKING["id"]))
    assert deskraft("book", "A1", "2026-12-01", "10").stderr.startswith("Refused: You already have A1")
    node.on("GET /api/v1/agenda", problem(403, "not-in-scope"))
    assert deskraft("book", "A1", "2026-12-01", "10").stderr.startswith(f"Refused: {TAKEN}")


def test_alternative_to_part_of_day_is_booked_in_its_whole_length(deskraft, node):
    whole_day = ALTERNATIVE | {"starts_at": "2026-12-01T08:00:00+03:00"}
    node.on("POST /book", problem(409, "seat-taken", alternatives=[whole_day]))
    stderr = deskraft("book", "A1", "2026-12-01", "--part", "day").stderr
    assert "deskraft book A2 2026-12-01 08:00 --space hq --slots 3" in stderr
