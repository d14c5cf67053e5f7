"""Shared fixtures and helpers for the tests of spaces."""

from __future__ import annotations

import pytest
from click.testing import Result

from tests.client import fake
from tests.client.support.cli import Shell

ALL = "/api/v1/admin/spaces"
HQ = ALL + "/hq"
SEAT = {
    "id": "A1",
    "label": "Desk A1",
    "zone": "hall",
    "attributes": ["quiet"],
    "x": 1,
    "y": 2,
    "outages": [],
}
SPACE = fake.SPACE | {
    "seats": [SEAT],
    "revision": "7.0",
    "hours": fake.SPACE["hours"] | {"mon": {"opens": "08:00", "closes": "22:00"}, "sun": None},
    "special_days": [
        {"first": "2026-12-31", "last": "2027-01-08", "opens": None, "closes": None, "reason": "New Year"}
    ],
    "zones": ["hall"],
    "policy": fake.SPACE["policy"] | {"horizon_days": 30},
}
MANAGED = {"space": SPACE, "retired": False, "retired_seats": [{"id": "Z9", "label": "Old"}]}


def change(affected: int = 0, cancelled: int = 0, **more: object) -> dict[str, object]:
    base = {"dry_run": False, "index": 9, "space_id": "hq", "seat_id": None, "revision": "9.0"}
    return {**base, "affected": affected, "cancelled": cancelled, **more}


@pytest.fixture
def deskraft(shell: Shell) -> Shell:
    assert shell("login", "admin").exit_code == 0
    return shell


def good(result: Result) -> str:
    assert result.exit_code == 0, result.output
    return result.stdout
