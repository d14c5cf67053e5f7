"""Tests for exporting and importing the attendees of room bookings."""

import csv
import io

import pytest

from deskraft.api.imports import review
from deskraft.statemachine.booking.rooms import quotas
from tests.api.support.imports import run_job
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import VERA, december_at

GUESTS = [VERA, {"name": "bob"}, {"name": '=O"Neil; Jr., <x> (declined)', "email": "o'neil@example.org"}]


@pytest.fixture
def request_seconds():
    return 30.0


def table(*cells, seat="B1", day=1):
    text = io.StringIO()
    rows = [
        ("hq", seat, december_at(hour, day), december_at(hour + 1, day), "alice", each)
        for hour, each in enumerate(cells, 8)
    ]
    csv.writer(text).writerows([("space", "seat", "start", "end", "login", "Participants"), *rows])
    return text.getvalue()


async def send(room_office, text, **more):
    body = {"what": "bookings", "csv": text} | more
    return await (await room_office.node.post("/api/v1/admin/import", body, room_office.admin)).json()


async def lists(room_office):
    items = (await room_office.get(f"{BOOKINGS}?status=confirmed"))["items"]
    return [
        [(each["user_id"], each["name"], each["email"], each["status"]) for each in booking["attendees"]]
        for booking in sorted(items, key=lambda each: each["starts_at"])
    ]


async def export(room_office):
    return await (await room_office.node.get("/api/v1/admin/export?what=bookings", room_office.admin)).text()


async def test_attendees_survive_export_and_import_and_no_guest_is_emailed(room_office, mails):
    node = room_office.node
    paths = [
        await room_office.book("B1", attendees=[*GUESTS[::-1], {"user_id": room_office.bob_id}]),
        await room_office.book("A1", 12, attendees=[{"user_id": room_office.bob_id}]),
    ]
    await expect_ok(await node.post(f"{paths[0]}/attendees/decline", None, room_office.bob))
    before, text = await lists(room_office), await export(room_office)
    assert (await send(room_office, text))["unchanged"] == 2
    for path in paths:
        await expect_ok(await node.post(f"{path}/cancel", None, room_office.alice))
    await mails()
    result = await send(room_office, text, answers={"changed-since": "again"})
    assert result["added"] == 2
    assert [each["column"] for each in result["warnings"]] == ["created_at", "id"], (
        "the new bookings have their own"
    )
    assert await lists(room_office) == before
    assert await mails() == {}
    invited = (await room_office.get(f"{BOOKINGS}?status=confirmed", room_office.bob))["items"]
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
async def test_import_parses_free_form_attendee_lists(room_office, cell, names, warnings):
    result = await send(room_office, table(cell))
    assert [each["code"] for each in result["warnings"]] == warnings
    assert [each[1] for each in (await lists(room_office))[0]] == names


async def test_import_rejects_invalid_attendee_list_and_ignores_attendees_of_desk_booking(
    room_office, monkeypatch
):
    async def codes(text):
        return [each["code"] for each in (await send(room_office, text))["lines"]]

    crowd = "; ".join(f'"G{number}"' for number in range(101))
    assert await codes(table("Vera <nowhere>", '"Vera', crowd)) == ["invalid-attendee"] * 2 + [
        "too-many-attendees"
    ]
    assert await codes(table('bob; "A"; "B"', seat="A1")) == ["over-capacity"]
    monkeypatch.setattr(quotas, "MAX_MEETINGS_PER_MEMBER", 1)
    assert await codes(table("bob", "bob")) == ["too-many-meetings"]
    assert await lists(room_office) == []
    assert [each["code"] for each in (await send(room_office, table("bob", seat="A2")))["warnings"]] == [
        "attendees-ignored"
    ]


async def test_history_import_keeps_attendees_only_for_last_month(room_office, small_parts, monkeypatch):
    # A low limit on attendees per batch forces the import job to split the rows into more batches.
    monkeypatch.setattr(review, "MAX_INVITED_AT_ONCE", 3)
    cell = 'bob; "Vera" <vera@example.org>'
    recent = table(cell, cell, cell).replace("2026-12-01", "2026-11-10")
    old = table(cell).replace("2026-12-01", "2026-09-10").partition("\n")[2]
    job = await run_job(room_office.node, recent + old, history=True)
    assert job["result"]["added"] == 4
    rows = csv.DictReader(io.StringIO((await export(room_office)).lstrip("\ufeff")))
    assert [each["attendees"] for each in rows] == ["", cell, cell, cell]


async def test_attendee_whose_address_is_another_accounts_login_is_warned_of(room_office):
    await send(room_office, "login,email\nmarch,jo@example.com\n", what="people")
    await room_office.node.register("jo@example.com")
    ids = room_office.node.replica.state.accounts.users_by_login
    (warning,) = (await send(room_office, table("bob; jo@example.com")))["warnings"]
    assert warning["value"] == f"march ({ids['march']}), jo@example.com ({ids['jo@example.com']})"
