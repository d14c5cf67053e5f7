"""Tests for cluster-wide settings, which only administrators can read and change."""

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem

PATH = "/api/v1/admin/settings"
NIGHTLY = {"every_minutes": 1_440, "keep": 7, "folder": "/var/backups/deskraft"}


OPEN = {
    "organisation": "",
    "shown_name": "Коворкинг",
    "logo_path": None,
    "logo_has_name": False,
    "organisation_kind": "office",
    "default_shown_to": "nobody",
    "registration": "open",
    "mail_domains": [],
    "confirm_by_mail": False,
    "registrations_per_network": 0,
    "proof_of_work_bits": 0,
    "lapse_days": 0,
    "directory": "known",
}


async def test_backup_schedule_can_be_set_and_cleared(node: Node) -> None:
    admin = await node.admin()
    assert await (await node.get(PATH, admin)).json() == {"backups": None, **OPEN}
    for wanted in (NIGHTLY, None):
        answer = await node.patch(PATH, {"backups": wanted}, admin)
        assert (answer.status, await answer.json()) == (200, {"backups": wanted, **OPEN})
        assert await (await node.patch(PATH, {}, admin)).json() == {"backups": wanted, **OPEN}, (
            "nothing was said"
        )
        assert await (await node.get(PATH, admin)).json() == {"backups": wanted, **OPEN}


@pytest.mark.parametrize(
    ("wrong", "pointer"),
    [
        ({"every_minutes": 0}, "/backups/every_minutes"),
        ({"keep": 0}, "/backups/keep"),
        ({"folder": "backups"}, "/backups/folder"),
    ],
)
async def test_invalid_backup_setting_is_rejected_with_json_pointer_to_field(
    node: Node, wrong: dict[str, Any], pointer: str
) -> None:
    answer = await node.patch(PATH, {"backups": NIGHTLY | wrong}, await node.admin())
    problem = await expect_problem(answer, 422, "invalid-body")
    assert [each["pointer"] for each in problem["errors"]] == [pointer]


@pytest.mark.parametrize(
    ("earlier", "kept"),
    [
        ([], 28),
        ([{"keep": 3}], 28),
        ([{"keep": 365}], 365),
        ([{"keep": 365}, None], 365),
        ([{"keep": 365, "folder": "/elsewhere"}, None], 365),
        ([{"keep": 365}, {"keep": 3, "folder": "/elsewhere"}], 365),
        ([{"keep": 365}, {"keep": 40}, None], 40),
        ([None], 28),
    ],
)
async def test_schedule_without_a_number_keeps_no_fewer_backups_than_before(node, earlier, kept):
    admin = await node.admin()
    for change in earlier:
        assert (await node.patch(PATH, {"backups": change and NIGHTLY | change}, admin)).ok
    answer = await node.patch(PATH, {"backups": {"every_minutes": 60, "folder": NIGHTLY["folder"]}}, admin)
    assert (await answer.json())["backups"]["keep"] == kept


async def test_schedule_needs_a_number_if_the_earlier_one_has_left_the_audit_log(node):
    admin, audit = await node.admin(), node.replica.state.audit
    for schedule in NIGHTLY, None:
        assert (await node.patch(PATH, {"backups": schedule}, admin)).ok
    while len(audit):
        audit.evict_one()
    answer = await node.patch(PATH, {"backups": {"every_minutes": 60, "folder": "/backups"}}, admin)
    await expect_problem(answer, 422, "invalid-body")
