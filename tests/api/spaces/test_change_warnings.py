"""Tests of the warnings about seats that leave a zone's rules, and about closed days that a change opens."""

from __future__ import annotations

from typing import Any

import pytest

from tests.api.conftest import Node
from tests.api.support.imports import import_table
from tests.api.support.paths import CLOSURES, HQ
from tests.api.support.responses import expect_ok

SHORT = {"opens": "10:00", "closes": "14:00"}


async def warnings_of(node: Node, path: str, body: dict[str, Any]) -> list[tuple[str, str]]:
    """Preview and apply a change, and return the code and text of the warnings, which both must share."""
    admin = await node.admin()
    preview = await expect_ok(await node.post(f"{path}?dry_run=true", body, admin))
    change = await expect_ok(await node.post(path, body, admin))
    assert preview["warnings"] == change["warnings"]
    return [(warning["code"], warning["detail"]) for warning in change["warnings"]]


async def restrict_zones(node: Node, rule: dict[str, Any]) -> None:
    """Put A1 and A2 into Room 1, and give the rule to Room 1 and Room 2."""
    admin = await node.admin()
    await expect_ok(await node.post("/api/v1/admin/groups", {"id": "acme", "name": "Acme"}, admin), 201)
    await import_table(node, "seats", "Desk,Zone\nA1,Room 1\nA2,Room 1")
    rules = [{"zone": zone, "groups": []} | rule for zone in ("Room 1", "Room 2")]
    await expect_ok(await node.patch(HQ, {"zone_rules": rules}, admin))


async def close_weekends_and_christmas(node: Node) -> None:
    admin = await node.admin()
    await expect_ok(await node.patch(HQ, {"hours": {"sat": None, "sun": None}}, admin))
    await expect_ok(await node.post(f"{HQ}/days", {"first": "2026-12-25"}, admin))


@pytest.mark.parametrize("rule", [{"groups": ["acme"]}, {"approval_minutes": 60}])
@pytest.mark.parametrize("zone", ["Room 1 east", ""])
async def test_seats_that_leave_a_zones_rules_get_one_warning(node, rule, zone):
    await restrict_zones(node, rule)
    changes = [{"id": seat_id, "zone": zone} for seat_id in ("A1", "A2")]
    ((code, detail),) = await warnings_of(node, f"{HQ}/seat-changes", {"change": changes})
    assert code == "leaves-zone-rules"
    assert "zone Room 1 " in detail and "A1, " in detail and "A2." in detail


async def test_seats_that_stay_under_rules_get_no_warning(node):
    await restrict_zones(node, {"groups": ["acme"]})
    changes = [{"id": "A1", "zone": "Room 2"}, {"id": "A2", "label": "Corner"}]
    assert await warnings_of(node, f"{HQ}/seat-changes", {"change": changes}) == []


async def test_import_preview_warns_of_a_seat_that_leaves_a_zones_rules(node):
    await restrict_zones(node, {"groups": ["acme"]})
    view = await import_table(node, "seats", "Desk,Zone\nA1,room 1\nA2,East", dry=True)
    assert [(line["line"], line["code"]) for line in view["warnings"]] == [(3, "leaves-zone-rules")]


@pytest.mark.parametrize(
    ("change", "dates"),
    [(SHORT, "2026-12-20, 2026-12-25 – 2026-12-27"), ({"usual": True}, "2026-12-25"), ({}, "")],
)
async def test_change_of_days_names_the_closed_days_that_it_opens(node, change, dates):
    await close_weekends_and_christmas(node)
    warnings = await warnings_of(node, f"{HQ}/days", {"first": "2026-12-20", "last": "2026-12-31"} | change)
    expected = [("days-reopened", f"This change opens days that were closed: {dates}.")]
    assert warnings == (expected if dates else [])


async def test_table_of_closures_names_only_the_days_that_end_up_open(node):
    await close_weekends_and_christmas(node)
    table = "first,last,opens,closes\n2026-12-21,2026-12-31,10:00,14:00\n2026-12-25,2026-12-25,,"
    view = await import_table(node, "closures", table, dry=True)
    reopened = [(line["line"], line["value"]) for line in view["warnings"] if line["code"] == "days-reopened"]
    assert reopened == [(2, "2026-12-26 – 2026-12-27")]


async def test_public_holidays_name_the_holiday_that_keeps_its_special_hours(node):
    await warnings_of(node, f"{HQ}/days", {"first": "2026-12-25"} | SHORT)
    assert await warnings_of(node, CLOSURES, {"country": "DE", "year": 2026}) == [
        ("holidays-stay-open", "These holidays stay open, because they have special hours: 2026-12-25.")
    ]
