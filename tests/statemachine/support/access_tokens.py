"""Shared helpers for the tests of access tokens."""

from __future__ import annotations

import hashlib

from deskraft.statemachine.accounts.tokens.model import (
    MakeToken,
)
from deskraft.statemachine.outcomes import Outcome
from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences

DAY_MS = 24 * 3_600_000


def make(world: World, name: str = "t1", user: str = "ann", days: int = 30, session: str = "") -> Outcome:
    secret_hash = hashlib.sha256(name.encode()).digest()
    scopes = ("admin:people",) if user == "root" else ("bookings:write",)
    command = MakeToken(name, "Lights", secret_hash, scopes, days * DAY_MS)
    return world.do(command, scope=user, session=session or f"s-{user}")


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []
