"""A cluster whose upgrade holds rules version 13 asks no questions, and says why."""

import pytest

from tests.api.conftest import expect_problem
from tests.api.invariants.cluster import Replica
from tests.api.support.paths import HQ
from tests.api.support.questions import WAYS


@pytest.fixture
def replica():
    held = Replica()
    held.state.version = 13
    return held


async def test_adding_a_question_waits_for_the_upgrade(office):
    response = await office.node.patch(HQ, {"questions": [{"name": "Plate"}]}, office.admin)
    assert "version 14" in (await expect_problem(response, 409, "not-yet"))["detail"]
    await office.ask([])
    assert (await office.get("/api/v1/spaces/hq"))["questions"] == []


async def test_every_way_to_book_works_with_empty_answers(office):
    for hour, way in enumerate(WAYS, 9):
        await office.post(*office.request(way, 1, hour, "A1", answers={}), 201)
