"""Shared fixtures and helpers for the tests of users."""

from __future__ import annotations

from typing import Any

import pytest

from tests.client.support.cli import Shell

USERS = "/api/v1/admin/users"
AT = "2026-11-22T12:00:00.000+00:00"
ANN: dict[str, Any] = {
    "id": "u-1",
    "login": "annie",
    "role": "user",
    "created_at": AT,
    "blocked_at": None,
    "password_change_needed": False,
    "sessions": 1,
    "staff_of": [],
}


@pytest.fixture
def deskraft(shell: Shell) -> Shell:
    """Return a CLI runner logged in as the administrator."""
    assert shell("login", "admin").exit_code == 0
    return shell
