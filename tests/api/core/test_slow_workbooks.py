"""A long workbook takes seconds to write, so its request outlasts the usual timeout."""

import asyncio

import pytest

from deskraft.api.core import spreadsheet
from tests.api.support.paths import EXPORT, PASSES


@pytest.fixture
def request_seconds():
    return 1.0


@pytest.mark.parametrize("path", [f"{EXPORT}?what=bookings&format=xlsx", f"{PASSES}/ledger?format=xlsx"])
async def test_workbook_that_takes_longer_than_a_usual_request_arrives(
    node, path, request_seconds, monkeypatch
):
    async def slowly(write, table):
        await asyncio.sleep(1.2 * request_seconds)
        return write(table)

    monkeypatch.setattr(spreadsheet.asyncio, "to_thread", slowly)
    answer = await node.get(path, await node.admin())
    assert (answer.status, answer.content_type) == (200, spreadsheet.XLSX_TYPE)
