"""Tests for deriving ids from names and for looking up a seat by user input."""

import re

import pytest

from deskraft.wire.names import SEAT_ID_PATTERN, SPACE_ID_PATTERN, NameIndex, seat_ids_for, space_id_for


def test_ids_are_transliterated_names():
    names = ["Переговорная 1", "Стол 1", "Б7", "В7", "Desk 1", "A1", "Büro (groß)", "会议室", "?!"]
    expected = ["Peregovornaya-1", "Stol-1", "B7", "V7", "Desk-1", "A1", "Buro-gross", "HuiYiShi", "seat"]
    assert expected == seat_ids_for(names)


def test_ids_never_collide():
    assert seat_ids_for(["Б7", "B7", "Е1", "Э1", "а1"], ["A1"]) == ["B7-2", "B7", "E1", "E1-2", "a1-2"]
    long = [f"Рабочее место у большого окна на юг {number}" for number in range(1, 40)] + ["9" * 99] * 12
    ids = seat_ids_for(long)
    assert len(long) == len({each.lower() for each in ids})
    assert all(re.fullmatch(SEAT_ID_PATTERN, each) for each in ids)
    assert ids[35].endswith("-36")


@pytest.mark.parametrize(
    ("name", "expected"),
    [("Офис на Неве", "ofis-na-neve"), ("HQ", "hq-2"), ("5th St. Hub", "space-5th-st-hub"), ("…", "space")],
)
def test_derived_space_id_is_valid_and_unused(name, expected):
    assert expected == space_id_for(name, ["hq"])
    assert re.fullmatch(SPACE_ID_PATTERN, expected)


@pytest.mark.parametrize(
    ("typed", "expected"),
    [
        ("A1", ["A1"]),
        (" a1 ", ["A1"]),
        ("А1", ["A1"]),  # The typed letter is a Cyrillic A.
        ("у  ОКНА", ["A1"]),
        ("б7", ["B7"]),
        ("В7", []),
        ("stol-1", ["Stol-1"]),
        ("стол 1", ["Stol-1"]),
        ("С2", ["S2"]),  # The typed letter is Cyrillic, although a seat with the Latin label C2 also exists.
        ("c2", ["C2"]),
        ("Booth", ["P1", "P2"]),
        ("1", []),
    ],
)
def test_seat_lookup_matches_typed_id_or_label(typed, expected):
    seats = {
        "A1": "У окна",
        "B7": "Б7",
        "Stol-1": "Стол 1",
        "S2": "С2",
        "C2": "C2",
        "P1": "Booth",
        "P2": "Booth",
    }
    index = NameIndex(seats.items())
    assert expected == index.matches(typed)
    assert (expected[0] if len(expected) == 1 else None) == index.find(typed)
