"""Shared helpers for the tests of import ambiguities."""

from __future__ import annotations

from tests.api.support.passes import PASSES
from tests.api.support.table_files import CLOSURES, body_of
from tests.api.support.tables import IMPORT


async def send(node, what, table, *, dry=False, **more):
    """Import the table and return the import report, or the `import-refused` problem body."""
    path = {"closures": CLOSURES, "passes": PASSES + "/import"}.get(what, IMPORT)
    body = body_of(table) | more | ({"what": what, "space_id": "hq"} if path == IMPORT else {})
    if not hasattr(node, "importer"):
        node.importer = await node.admin()
    response = await node.post(path + "?dry_run=true" * dry, body, node.importer)
    view = await response.json()
    assert response.status == 200 or "lines" in view, view
    return view.get("table", view)


def questions(lines):
    return [(line["question"], line["choices"]) for line in lines if line["question"]]
