"""Tests the chaos workload for any desk, against an in-memory node with and without a planted defect."""

from datetime import date

import pytest

from deskraft import AsyncClient
from deskraft.statemachine.booking.front_desk import rules
from scripts.tools.chaos.any_desks import DESKS, Rushes


@pytest.mark.parametrize("is_broken", [False, True])
async def test_checker_detects_a_rule_that_tries_only_one_desk(node, monkeypatch, is_broken):
    if is_broken:
        monkeypatch.setattr(rules, "first_free_seat", lambda *_: DESKS[0])
    async with AsyncClient([str(node.client.make_url(""))], token=await node.admin()) as client:
        rushes = Rushes([client])
        await rushes.set_up()
        await rushes.run([date(2026, 12, 1), date(2026, 12, 2)], 0)
        violations = await rushes.check()
        assert ["got no desk" in violation for violation in violations] == [True] * 6 * is_broken
        rushes.acknowledged["other"] = "unknown"
        assert "the desk of the request other is lost" in await rushes.check()
