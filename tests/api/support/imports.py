"""Imports tables, in one request or as a job, and picks from the reports and exports what tests compare."""

import asyncio
import base64
import csv
import io
from typing import Any

from deskraft.statemachine.state import restore
from scripts.tools.model.checker import complaints
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node
from tests.api.support.paths import CLOSURES, EXPORT, IMPORT, IMPORT_JOBS, PASSES


def file_body(table):
    return {"file": base64.b64encode(table if isinstance(table, bytes) else table.encode()).decode()}


async def import_file(node, what, table, *, dry=False, **more):
    """Import the table as a new session of the administrator, assert that it is accepted, and return the report."""
    query = "?dry_run=true" if dry else ""
    path, body = (
        (CLOSURES, more) if what == "closures" else (IMPORT, {"what": what, "space_id": "hq", **more})
    )
    body = {name: value for name, value in body.items() if value is not None}
    answer = await node.post(path + query, body | file_body(table), await node.admin())
    assert answer.status == 200, await answer.text()
    view = await answer.json()
    return view["table"] if what == "closures" else view


async def import_table(node, what, table, *, dry=False, **more):
    """Import the table and return the import report, or the `import-refused` problem body."""
    path = {"closures": CLOSURES, "passes": PASSES + "/import"}.get(what, IMPORT)
    body = file_body(table) | more | ({"what": what, "space_id": "hq"} if path == IMPORT else {})
    if not hasattr(node, "importer"):
        node.importer = await node.admin()
    response = await node.post(path + "?dry_run=true" * dry, body, node.importer)
    view = await response.json()
    assert response.status == 200 or "lines" in view, view
    return view.get("table", view)


def job_chunk(offset, data):
    return {"offset": offset, "data": base64.b64encode(data).decode()}


async def create_job(node, token, data, what="bookings", **more):
    answer = await node.post(IMPORT_JOBS, {"what": what, "size": len(data), "space_id": "hq", **more}, token)
    assert answer.status == 201, await answer.text()
    return answer.headers["Location"]


async def finished_job(node, token, path):
    while True:
        job = await (await node.get(path, token)).json()
        if job["status"] not in ("reading", "checking", "importing"):
            return job | {"path": path}
        await asyncio.sleep(0.01)


async def run_job(node, table, what="bookings", **more):
    token, data = await node.admin(), table if isinstance(table, bytes) else table.encode()
    path = await create_job(node, token, data, what, **more)
    assert (await node.put(f"{path}/file", job_chunk(0, data), token)).status == 200
    return await finished_job(node, token, path)


def report_counts(view: dict[str, Any]) -> tuple[int, ...]:
    return tuple(view[name] for name in ("added", "changed", "unchanged", "skipped", "as_guests"))


def history_counts(view):
    return view["added"], view["unchanged"], view["skipped"]


def line_errors(view):
    return [(each["line"], each["code"]) for each in view["lines"]]


def column_errors(lines):
    return [(each["line"], each["code"], each["column"]) for each in lines]


def questions(lines):
    return [(line["question"], line["choices"]) for line in lines if line["question"]]


async def exported_rows(node: Node, query: str) -> list[dict[str, str]]:
    answer = await node.get(f"{EXPORT}?{query}", await node.admin())
    assert (answer.status, answer.content_type) == (200, "text/csv"), await answer.text()
    return list(csv.DictReader(io.StringIO(await answer.text())))


async def exported_columns(node, what, *names):
    rows = await exported_rows(node, f"what={what}&" + ("role=user" if what == "people" else "space_id=hq"))
    return [tuple(row[name].replace(":00+03:00", "") for name in names) for row in rows]


def assert_valid_state(state):
    assert complaints(state) == differences(state) == []
    assert restore(state.freeze().chunks()).checksum() == state.checksum()
