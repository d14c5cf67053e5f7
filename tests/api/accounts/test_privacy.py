"""Tests that the tables in docs/user/privacy.md match what each role can read about a user through the API."""

import re
from pathlib import Path

import pytest

from tests.api.conftest import Node
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS, REQUIRED_QUERIES, ROUTES_WITH_ETAG

PAGE = Path(__file__).resolve().parents[3] / "docs/user/privacy.md"
# For each row of the privacy tables, in order: the strings whose presence in a response reveals that row's data.
# A seat counts as taken if availability does not show it as free. Seeing a login or a guest's name counts as seeing its initials.
MARKS = (
    ('"taken"',),
    ("annabel",),
    ("barbara",),
    ("annabel", '"A."'),
    ("a job interview",),
    ("a quiet corner",),
    ("a burst pipe",),
    ("Vera Orlova",),
    ("annabel@example.com",),
    ("cornelius",),
)
# This route is skipped, because its response echoes the login from the request.
LOOKED_UP = "/api/v1/people/{login}"


def table_cells(table: str) -> list[list[bool]]:
    """Parse a Markdown table's yes/no cells into booleans, skipping the header and the first column."""
    rows = [[cell.strip() for cell in line.split("|")[2:-1]] for line in table.splitlines()[2:]]
    assert {cell for row in rows for cell in row} <= {"yes", "да", "–"}
    return [[cell != "–" for cell in row] for row in rows]


def marked(text: str) -> list[bool]:
    """Return, for each row of the privacy tables, whether the text reveals that row's data."""
    return [any(mark in text for mark in marks) for marks in MARKS]


async def all_that_is_read(node: Node, token: str | None, ids: dict[str, str]) -> str:
    """Call the read routes with the token and return the successful responses' bodies as one string."""
    texts = []
    for call in ROUTES_WITH_ETAG:
        if call.path == LOOKED_UP or not set(re.findall(r"{(\w+)}", call.path)) <= ids.keys():
            continue
        answer = await node.get(call.path.format_map(ids) + REQUIRED_QUERIES.get(call.path, ""), token)
        texts.append(await answer.text() if answer.status == 200 else "")
    texts.append(await (await node.get("/api/v1/events?after=0&limit=200", token)).text())
    return "\n".join(texts)


@pytest.mark.system
async def test_data_visible_to_each_role_matches_privacy_doc(node: Node) -> None:
    annabel, staff, other = (
        await node.user("annabel"),
        await create_clerk(node),
        await create_clerk(node, "berlin", login="other"),
    )
    body = {"address": "annabel@example.com", "language": "en"}
    assert (await node.put("/api/v1/me/notifications", body, annabel)).status == 200
    barbara = await node.user("barbara")
    assert (await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, barbara)).status == 204
    await create_booking(node, barbara, seat_id="B1")
    cornelius = await node.user("cornelius")  # This user has no booking.
    assert (await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, cornelius)).status == 204
    assert (await node.put("/api/v1/me/colleagues", {"logins": ["cornelius"]}, annabel)).status == 204
    kept = await create_booking(node, annabel, note="a quiet corner", subject="a job interview")
    given_up = await create_booking(node, annabel, seat_id="A2")
    reason = {"reason": "a burst pipe"}
    assert (await node.post(f"{BOOKINGS}/{given_up['id']}/cancel", reason, staff)).status == 200
    await create_booking(node, staff, seat_id="A3", guest={"name": "Vera Orlova"})
    readers = (annabel, staff, other, await node.admin(), await node.user("somebody"), None)
    found = []
    for token in readers:
        text = ""
        for booking in (kept, given_up):
            ids = {
                "booking_id": booking["id"],
                "user_id": await id_of(node, annabel),
                "space_id": "hq",
                "seat_id": "A1",
            }
            text += await all_that_is_read(node, token, ids)
        found.append(marked(text))
    allowed = await node.post("/api/v1/spaces/hq/kiosks", {"name": "Lobby", "initials": True}, readers[3])
    key = (await allowed.json())["key"]
    node.replica.set_clock("2026-12-01T10:30:00+03:00")
    found.append(marked(await (await node.get(f"/api/v1/kiosks/{key}")).text()))
    seen = [list(row) for row in zip(*found, strict=True)]
    english, russian = re.findall(r"^\|.*?(?=^$)", PAGE.read_text(encoding="utf-8"), re.DOTALL | re.MULTILINE)
    assert table_cells(english) == table_cells(russian) == seen


async def test_personal_data_export_has_booking_histories_and_calendar_feeds_without_secret_urls(
    node: Node,
) -> None:
    alice, clerk = await node.user(), await create_clerk(node)
    booking_id = (await create_booking(node, alice))["id"]
    await node.post(f"{BOOKINGS}/{booking_id}/cancel", {"reason": "a burst pipe"}, clerk)
    feed = await (await node.post("/api/v1/me/calendars", {"space_id": "hq"}, alice)).json()
    exported = await (await node.get("/api/v1/me/export", alice)).json()
    assert exported["histories"][booking_id][-1]["reason"] == "a burst pipe"
    assert exported["calendars"] == [feed | {"path": None, "url": None}]


async def test_whoever_manages_a_meeting_can_learn_its_title_by_joining_it(room_office) -> None:
    node, clerk = room_office.node, await create_clerk(room_office.node)
    meeting = await room_office.book(subject="Budget")
    assert (await room_office.get(meeting, clerk))["subject"] is None
    assert (
        await node.put(f"{meeting}/attendees", {"attendees": [{"user_id": await id_of(node, clerk)}]}, clerk)
    ).ok
    assert (await room_office.get(meeting, clerk))["subject"] == "Budget"
