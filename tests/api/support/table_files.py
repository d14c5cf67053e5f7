"""Shared helpers for the tests of table files."""

from __future__ import annotations

import base64

from tests.api.support.tables import IMPORT, exported

CLOSURES = "/api/v1/admin/spaces/hq/closures"


def body_of(table):
    return {"file": base64.b64encode(table if isinstance(table, bytes) else table.encode()).decode()}


async def upload(node, what, table, *, dry=False, **more):
    query = "?dry_run=true" if dry else ""
    path, body = (
        (CLOSURES, more) if what == "closures" else (IMPORT, {"what": what, "space_id": "hq", **more})
    )
    body = {name: value for name, value in body.items() if value is not None}
    answer = await node.post(path + query, body | body_of(table), await node.admin())
    assert answer.status == 200, await answer.text()
    view = await answer.json()
    return view["table"] if what == "closures" else view


async def stored(node, what, *names):
    rows = await exported(node, f"what={what}&" + ("role=user" if what == "people" else "space_id=hq"))
    return [tuple(row[name].replace(":00+03:00", "") for name in names) for row in rows]


def codes(lines):
    return [(each["line"], each["code"], each["column"]) for each in lines]
