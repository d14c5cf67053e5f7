"""Shared helpers for the tests of registration."""

from __future__ import annotations

import hashlib

from scripts.tools.model.builders import World
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences


def secret(name: str) -> bytes:
    return hashlib.sha256(name.encode()).digest()


def assert_valid(world: World) -> None:
    assert complaints(world.state) == []
    assert differences(world.state) == []
