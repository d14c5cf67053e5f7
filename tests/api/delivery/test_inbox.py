"""Tests for the user's notification inbox."""

from deskraft.api.delivery.notifications import inbox
from tests.api.conftest import expect_problem
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok

INBOX = "/api/v1/me/inbox"


async def items(room_office, token, query=""):
    result = await room_office.get(INBOX + query, token)
    return [(item["type"].removeprefix("deskraft."), item["title"], item["name"]) for item in result["items"]]


async def test_each_user_gets_their_own_events_newest_first(room_office, monkeypatch):
    monkeypatch.setattr(inbox, "EVENTS_PER_TURN", 3)
    meeting = await room_office.book("B1", subject="Budget", attendees=[{"user_id": room_office.bob_id}])
    index = (await room_office.get(INBOX))["index"]
    await expect_ok(await room_office.node.post(f"{meeting}/attendees/decline", {}, room_office.bob))
    await room_office.book("A2", token=room_office.admin, user_id=room_office.bob_id)

    declined = ("meeting.declined", "Budget", "bob")
    assert await items(room_office, room_office.alice) == [declined, ("booking.confirmed", "Budget", None)]
    assert await items(room_office, room_office.alice, f"?after={index}") == [declined]
    desk = ("booking.confirmed", None, None)
    assert (bobs := await items(room_office, room_office.bob))[0] == desk and bobs[-1] == (
        "meeting.notified",
        "Budget",
        None,
    )
    assert await items(room_office, room_office.admin) == []

    await expect_ok(await room_office.node.put(f"{meeting}/attendees", {"attendees": []}, room_office.alice))
    assert {title for _, title, _ in await items(room_office, room_office.bob)} == {None}, (
        "he is no longer on the list"
    )
    monkeypatch.setattr(inbox, "MAX_ITEMS", 1)
    assert await items(room_office, room_office.alice) == [declined]
    room_office.node.replica.advance(60)
    monkeypatch.setattr(inbox, "MAX_AGE_MS", 59_000)
    assert await items(room_office, room_office.alice) == []
    await expect_problem(await room_office.node.get(INBOX), 401, "unauthenticated")


async def test_inbox_read_position_never_moves_back_or_past_current_log_index(room_office):
    async def mark(index):
        assert (
            await room_office.node.post(f"{INBOX}/read", {"index": index}, room_office.alice)
        ).status == 204
        return (await room_office.get(INBOX))["read_index"]

    index = (await room_office.get(INBOX))["index"]
    assert await mark(index) == await mark(1) == index
    assert index < await mark(10**12) < (await room_office.get(INBOX))["index"]
    assert (await room_office.get(INBOX, room_office.bob))["read_index"] == 0


async def test_attendee_is_notified_when_room_is_retired(room_office):
    await room_office.book("B1", subject="Budget", attendees=[{"user_id": room_office.bob_id}])
    path, change = f"{HQ}/seats/B1", {"retired": True, "reason": "Painting"}
    problem = await (await room_office.node.patch(path, change, room_office.admin)).json()
    consent = {"affected_token": problem["affected"]["token"], "if_affected": "keep"}
    await expect_ok(await room_office.node.patch(path, change | consent, room_office.admin))
    await room_office.node.register("carol")  # Attendees are notified when the next log entry is applied.
    assert await items(room_office, room_office.bob) == [
        ("meeting.affected", "Budget", None),
        ("meeting.notified", "Budget", None),
    ]
