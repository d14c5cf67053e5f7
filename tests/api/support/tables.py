"""Shared helpers for the tests of tables."""

from __future__ import annotations

import csv
import io
from typing import Any

from tests.api.conftest import Node

IMPORT = "/api/v1/admin/import"
EXPORT = "/api/v1/admin/export"


async def exported(node: Node, query: str) -> list[dict[str, str]]:
    answer = await node.get(f"{EXPORT}?{query}", await node.admin())
    assert (answer.status, answer.content_type) == (200, "text/csv"), await answer.text()
    return list(csv.DictReader(io.StringIO(await answer.text())))


def counts(view: dict[str, Any]) -> tuple[int, ...]:
    return tuple(view[name] for name in ("added", "changed", "unchanged", "skipped", "as_guests"))
