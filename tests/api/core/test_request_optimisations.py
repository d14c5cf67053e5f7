"""Tests that per-request optimisations, such as the query cache and pooled random bits, do not change responses."""

import subprocess
import sys
import uuid
from datetime import datetime

import pytest

from deskraft.api.core.local_time import cell_of_instant
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.json_body import INVISIBLE
from deskraft.api.core.uuid7 import uuid7
from tests.api.conftest import Node, expect_problem

DAY = "/api/v1/spaces/berlin/availability?date=2030-01-07"


async def test_parsed_query_cache_is_per_endpoint(node: Node) -> None:
    for _ in range(2):
        assert (await node.get(DAY)).status == 200
        await expect_problem(await node.get("/api/v1/spaces?date=2030-01-07"), 422, "invalid-parameter")


def test_regex_for_invisible_characters_matches_no_printable_character() -> None:
    assert not INVISIBLE.search("".join(filter(str.isprintable, map(chr, range(sys.maxunicode + 1)))))


@pytest.mark.parametrize(
    "text",
    ["0001-01-01T00:00+23:00", "2000-01-01T00:00+01:00", "2101-01-01T00:00Z", "9999-12-31T23:00-23:00"],
)
def test_timestamp_outside_supported_years_is_rejected(text: str) -> None:
    with pytest.raises(ApiError):
        cell_of_instant(datetime.fromisoformat(text))


def test_ids_are_uuid7_with_74_random_bits() -> None:
    texts = {uuid7(0x0123_4567_89AB) for _ in range(1_000)}
    assert len(texts) == 1_000
    ones, zeros = 0, 0
    for text in texts:
        parsed = uuid.UUID(text)
        assert (str(parsed), parsed.version, parsed.int >> 80) == (text, 7, 0x0123_4567_89AB)
        ones, zeros = ones | parsed.int, zeros | ~parsed.int
    assert (ones & zeros).bit_count() == 74


def test_forked_process_generates_different_ids() -> None:
    code = "import os; from deskraft.api.core.uuid7 import uuid7; uuid7(0); os.fork(); os.write(1, uuid7(0).encode() + b' ')"
    first, second = subprocess.check_output([sys.executable, "-c", code]).split()
    assert first != second


@pytest.mark.parametrize("typed", ["9:00", "9", "09.00"])
async def test_book_endpoint_accepts_informal_time_formats(node: Node, typed: str) -> None:
    answer = await node.post(
        "/book", {"seat": "a1", "space": "HQ", "date": "2026-12-01", "time": typed}, await node.user()
    )
    assert (await answer.json())["starts_at"] == "2026-12-01T09:00:00+03:00"
