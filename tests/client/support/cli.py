"""Shared fixtures and helpers for the tests of cli."""

from __future__ import annotations

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from tests.client.fake import SPACE, FakeNode, ok, tokens

ALTERNATIVE = {
    "space_id": "hq",
    "seat_id": "A2",
    "starts_at": "2026-12-01T10:00:00+03:00",
    "ends_at": "2026-12-01T11:00:00+03:00",
}
DAY = {
    "space_id": "hq",
    "date": "2026-12-01",
    "timezone": "Europe/Moscow",
    "slots": [
        {"starts_at": f"2026-12-01T{hour:02}:00:00+03:00", "ends_at": f"2026-12-01T{hour + 1:02}:00:00+03:00"}
        for hour in (8, 9, 10)
    ],
    "seats": [
        {"id": "A1", "label": "A1", "slots": ["past", "mine", "taken"]},
        {"id": "A2", "label": "У окна", "slots": ["past", "free", "closed"]},
    ],
}


class Shell:
    """Runs the `deskraft` CLI in this process with an isolated configuration folder."""

    def __init__(self, folder: Path, server: str) -> None:
        self.file = folder / "deskraft" / "session.json"
        self._environment = {
            "XDG_CONFIG_HOME": str(folder),
            "DESKRAFT_SERVER": server,
            "DESKRAFT_PASSWORD": "a long pass phrase",
            "COLUMNS": "120",
        }

    def __call__(self, *arguments: str, typed: str | None = None, **environment: str | None) -> Result:
        merged = {**self._environment, **environment}
        return CliRunner().invoke(main, arguments, input=typed, env=merged, catch_exceptions=False)


@pytest.fixture
def shell(tmp_path: Path, node: FakeNode) -> Shell:
    """Return a CLI runner connected to the fake node, which serves one space and accepts any login."""
    node.on("POST /api/v1/auth/login", tokens("one"))
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/spaces/hq", ok(SPACE))
    node.on("GET /api/v1/spaces/hq/availability", ok(DAY))
    return Shell(tmp_path, node.url)
