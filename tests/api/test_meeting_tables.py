"""Tests for exporting and importing the attendees of room bookings."""

import csv
import io

import pytest

from deskraft.api.spaces.imports import review
from deskraft.statemachine.booking.rooms import quotas
from tests.api.support.admin_spaces import good
from tests.api.support.front_desk import BOOKINGS
from tests.api.support.import_jobs import request_seconds, run, small
from tests.api.support.meetings import VERA, mails, office
from tests.api.support.rooms import at

__all__ = ["mails", "office", "request_seconds", "small"]

GUESTS = [VERA, {"name": "bob"}, {"name": '=O"Neil; Jr., <x> (declined)', "email": "o'neil@example.org"}]


def table(*cells, seat="B1", day=1):
    text = io.StringIO()
    rows = [
        ("hq", seat, at(hour, day), at(hour + 1, day), "alice", each) for hour, each in enumerate(cells, 8)
    ]
    csv.writer(text).writerows([("space", "seat", "start", "end", "login", "Participants"), *rows])
    return text.getvalue()


async def send(office, text, **more):
    body = {"what": "bookings", "csv": text} | more
    return await (await office.node.post("/api/v1/admin/import", body, office.admin)).json()


async def lists(office):
    items = (await office.get(f"{BOOKINGS}?status=confirmed"))["items"]
    return [
        [(each["user_id"], each["name"], each["email"], each["status"]) for each in booking["attendees"]]
        for booking in sorted(items, key=lambda each: each["starts_at"])
    ]


async def export(office):
    return await (await office.node.get("/api/v1/admin/export?what=bookings", office.admin)).text()


async def test_attendees_survive_export_and_import_and_no_guest_is_emailed(office, mails):
    node = office.node
    paths = [
        await office.book("B1", attendees=[*GUESTS[::-1], {"user_id": office.bob_id}]),
        await office.book("A1", 12, attendees=[{"user_id": office.bob_id}]),
    ]
    await good(await node.post(f"{paths[0]}/attendees/decline", None, office.bob))
    before, text = await lists(office), await export(office)
    assert (await send(office, text))["unchanged"] == 2
    for path in paths:
        await good(await node.post(f"{path}/cancel", None, office.alice))
    await mails()
    result = await send(office, text)
    assert result["added"] == 2
    assert [each["column"] for each in result["warnings"]] == ["created_at", "id"], (
        "the new bookings have their own"
    )
    assert await lists(office) == before
    assert await mails() == {}
    invited = (await office.get(f"{BOOKINGS}?status=confirmed", office.bob))["items"]
    assert [each["seat_id"] for each in invited] == ["A1"]


@pytest.mark.parametrize(
    ("cell", "names", "warnings"),
    [
        ("BOB, alice, vera@example.org, bob", ["bob", "vera@example.org"], []),
        ("Orlova, Vera <vera@example.org>; bob;", ["Orlova, Vera", "bob"], []),
        ("Oleg Titov", ["Oleg Titov"], ["attendee-as-guest"]),
        ("6", [], ["attendees-ignored"]),
    ],
)
async def test_import_parses_free_form_attendee_lists(office, cell, names, warnings):
    result = await send(office, table(cell))
    assert [each["code"] for each in result["warnings"]] == warnings
    assert [each[1] for each in (await lists(office))[0]] == names


async def test_import_rejects_invalid_attendee_list_and_ignores_attendees_of_desk_booking(
    office, monkeypatch
):
    async def codes(text):
        return [each["code"] for each in (await send(office, text))["lines"]]

    crowd = "; ".join(f'"G{number}"' for number in range(101))
    assert await codes(table("Vera <nowhere>", '"Vera', crowd)) == ["invalid-attendee"] * 2 + [
        "too-many-attendees"
    ]
    assert await codes(table('bob; "A"; "B"', seat="A1")) == ["over-capacity"]
    monkeypatch.setattr(quotas, "MAX_MEETINGS_PER_MEMBER", 1)
    assert await codes(table("bob", "bob")) == ["too-many-meetings"]
    assert await lists(office) == []
    assert [each["code"] for each in (await send(office, table("bob", seat="A2")))["warnings"]] == [
        "attendees-ignored"
    ]


async def test_history_import_keeps_attendees_only_for_last_month(office, small, monkeypatch):
    # A low limit on attendees per batch forces the import job to split the rows into more batches.
    monkeypatch.setattr(review, "MAX_INVITED_AT_ONCE", 3)
    cell = 'bob; "Vera" <vera@example.org>'
    recent = table(cell, cell, cell).replace("2026-12-01", "2026-11-10")
    old = table(cell).replace("2026-12-01", "2026-09-10").partition("\n")[2]
    job = await run(office.node, recent + old, history=True)
    assert job["result"]["added"] == 4
    rows = csv.DictReader(io.StringIO((await export(office)).lstrip("\ufeff")))
    assert [each["attendees"] for each in rows] == ["", cell, cell, cell]
