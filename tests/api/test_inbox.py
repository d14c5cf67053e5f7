"""Tests for the user's notification inbox."""

from deskraft.api.delivery.notifications import inbox
from tests.api.conftest import expect_problem
from tests.api.support.admin_spaces import HQ, good
from tests.api.support.rooms import office

__all__ = ["office"]

INBOX = "/api/v1/me/inbox"


async def items(office, token, query=""):
    result = await office.get(INBOX + query, token)
    return [(item["type"].removeprefix("deskraft."), item["title"], item["name"]) for item in result["items"]]


async def test_each_user_gets_their_own_events_newest_first(office, monkeypatch):
    monkeypatch.setattr(inbox, "EVENTS_PER_TURN", 3)
    meeting = await office.book("B1", subject="Budget", attendees=[{"user_id": office.bob_id}])
    index = (await office.get(INBOX))["index"]
    await good(await office.node.post(f"{meeting}/attendees/decline", {}, office.bob))
    await office.book("A2", token=office.admin, user_id=office.bob_id)

    declined = ("meeting.declined", "Budget", "bob")
    assert await items(office, office.alice) == [declined, ("booking.confirmed", "Budget", None)]
    assert await items(office, office.alice, f"?after={index}") == [declined]
    desk = ("booking.confirmed", None, None)
    assert (bobs := await items(office, office.bob))[0] == desk and bobs[-1] == (
        "meeting.notified",
        "Budget",
        None,
    )
    assert await items(office, office.admin) == []

    await good(await office.node.put(f"{meeting}/attendees", {"attendees": []}, office.alice))
    assert {title for _, title, _ in await items(office, office.bob)} == {None}, "he is no longer on the list"
    monkeypatch.setattr(inbox, "MAX_ITEMS", 1)
    assert await items(office, office.alice) == [declined]
    office.node.replica.advance(60)
    monkeypatch.setattr(inbox, "MAX_AGE_MS", 59_000)
    assert await items(office, office.alice) == []
    await expect_problem(await office.node.get(INBOX), 401, "unauthenticated")


async def test_inbox_read_position_never_moves_back_or_past_current_log_index(office):
    async def mark(index):
        assert (await office.node.post(f"{INBOX}/read", {"index": index}, office.alice)).status == 204
        return (await office.get(INBOX))["read_index"]

    index = (await office.get(INBOX))["index"]
    assert await mark(index) == await mark(1) == index
    assert index < await mark(10**12) < (await office.get(INBOX))["index"]
    assert (await office.get(INBOX, office.bob))["read_index"] == 0


async def test_attendee_is_notified_when_room_is_retired(office):
    await office.book("B1", subject="Budget", attendees=[{"user_id": office.bob_id}])
    path, change = f"{HQ}/seats/B1", {"retired": True, "reason": "Painting"}
    problem = await (await office.node.patch(path, change, office.admin)).json()
    consent = {"affected_token": problem["affected"]["token"], "if_affected": "keep"}
    await good(await office.node.patch(path, change | consent, office.admin))
    await office.node.register("carol")  # Attendees are notified when the next log entry is applied.
    assert await items(office, office.bob) == [
        ("meeting.affected", "Budget", None),
        ("meeting.notified", "Budget", None),
    ]
