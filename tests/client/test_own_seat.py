"""Tests of `deskraft book` for a seat that the same person already has."""

import json

import pytest

from tests.client.fake import BOOKING, FakeNode, ok, problem
from tests.client.support.samples import ALTERNATIVE
from tests.client.support.shell import Shell

TAKEN = "The seat is taken at that time"


@pytest.fixture
def deskraft(shell: Shell, node: FakeNode) -> Shell:
    """Return the shell of a member who has booked A1 from 10:00, and has it as a fixed desk from 9:00."""
    assert shell("login", "ada").exit_code == 0
    node.on("POST /book", problem(409, "seat-taken", title=TAKEN, alternatives=[ALTERNATIVE]))
    node.on("GET /api/v1/bookings", ok({"items": [BOOKING], "next": None}))
    return shell


@pytest.mark.parametrize(
    ("words", "reason", "offers_others"),
    [
        ("a1 2026-12-01 10", "You already have A1 at that time", False),
        ("A1 2026-12-01 9-11", "You already have A1 for a part of that time", True),
        ("A1 2026-12-01 --part day", "You already have A1 for a part of that time", True),
        ("A1 2026-12-01 9", "A1 is your fixed desk on that day, so you need no booking", False),
        ("A1 2026-12-01 8", TAKEN, True),
        ("A2 2026-12-01 10", TAKEN, True),
        ("A1 2026-12-01 10 --guest Vera", TAKEN, True),
    ],
)
def test_refusal_tells_own_seat_from_taken_one(deskraft, words, reason, offers_others):
    result = deskraft("book", *words.split())
    assert (result.exit_code, result.stderr.splitlines()[0]) == (1, f"Refused: {reason}")
    assert ("Free instead" in result.stderr) == offers_others
    assert reason == TAKEN or "waitlist" not in result.stderr


def test_scripts_still_get_seat_taken(deskraft):
    assert json.loads(deskraft("book", "A1", "2026-12-01", "10", "--json").stdout)["title"] == TAKEN


def test_refusal_stands_if_bookings_cannot_be_read(deskraft, node):
    node.on("GET /api/v1/bookings", problem(403, "not-in-scope"))
    assert deskraft("book", "A1", "2026-12-01", "10").stderr.startswith(f"Refused: {TAKEN}")


def test_alternative_to_part_of_day_is_booked_in_its_whole_length(deskraft, node):
    whole_day = ALTERNATIVE | {"starts_at": "2026-12-01T08:00:00+03:00"}
    node.on("POST /book", problem(409, "seat-taken", alternatives=[whole_day]))
    stderr = deskraft("book", "A1", "2026-12-01", "--part", "day").stderr
    assert "deskraft book A2 2026-12-01 08:00 --space hq --slots 3" in stderr
