"""Tests of the parser for typed seat lists such as "A1-A20". The browser tests run the same cases against the page's parser."""

import pytest

from deskraft.client.seat_lists import seat_names
from tests.client.support.seat_lists import INVALID_INPUTS, LISTS


@pytest.mark.parametrize(("text", "expected"), LISTS.items())
def test_seat_list_expands_ranges_and_splits_names(text, expected):
    assert expected == seat_names(text)


@pytest.mark.parametrize("text", INVALID_INPUTS)
def test_invalid_seat_list_raises_value_error(text):
    with pytest.raises(ValueError, match=r"range|more than"):
        seat_names(text)
