"""Shared helpers for the tests of consistency."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from deskraft.node.raft import consistency_check
from deskraft.node.raft.core import Core
from scripts.tools.members.harness import Table

EVERY = 8


def bootstrapped(members: int, monkeypatch: pytest.MonkeyPatch) -> Table:
    monkeypatch.setattr(consistency_check, "CHECK_EVERY_ENTRIES", EVERY)
    table = Table(members)
    table.bootstrapped("n1")
    return table


def change_row(core: Core, password_hash: str = "changed") -> None:
    """Corrupt one user row in memory, in a way that changes no command's result."""
    users = core.state.accounts.users
    users["root"] = replace(users["root"], password_hash=password_hash)
