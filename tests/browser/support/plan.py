"""Shared helpers for the tests of plan."""

from __future__ import annotations

import random
import zlib
from struct import pack

from tests.api.support.pictures import chunk

SPACES = "/api/v1/admin/spaces"


async def office(node, labels, changes=()):
    """Create the space `plan` with desks D1, D2, … labelled `labels`, apply `changes` to them, and return the administrator's token."""
    admin = await node.admin()
    seats = [{"id": f"D{number}", "label": label} for number, label in enumerate(labels, 1)]
    hours = {"timezone": "Europe/Moscow", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
    assert (
        await node.post(SPACES, {"id": "plan", "name": "Plan", **hours, "seats": seats}, admin)
    ).status == 201
    if changes:
        body = {"change": [{"id": f"D{number}", **each} for number, each in enumerate(changes, 1)]}
        assert (await node.post(f"{SPACES}/plan/seat-changes", body, admin)).status == 200
    return admin


def scan():
    """Return a 1200 × 600 PNG of random noise, too large to upload in one request even when compressed."""
    noise = random.Random(1)
    rows = b"".join(b"\0" + noise.randbytes(1200) for _ in range(600))
    head = chunk(b"IHDR", pack(">IIBBBBB", 1200, 600, 8, 0, 0, 0, 0))
    return b"\x89PNG\r\n\x1a\n" + head + chunk(b"IDAT", zlib.compress(rows, 1)) + chunk(b"IEND", b"")
