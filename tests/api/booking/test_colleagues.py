"""Following colleagues, suggestions of seats near them, and notifications of pending approvals.

Only users who have made their bookings visible can be followed or located.
"""

from deskraft.node.delivery.localization import Reader
from deskraft.node.delivery.mail.content import about
from deskraft.statemachine.delivery.notifications.model import ColleagueBooked, RequestsWaiting
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of, show_to
from tests.api.support.bookings import create_booking
from tests.api.support.events import batched_events
from tests.api.support.responses import expect_ok

COLLEAGUES, NOTIFICATIONS = "/api/v1/me/colleagues", "/api/v1/me/notifications"
SEATS = "/api/v1/admin/spaces/hq/seats"


async def test_only_visible_colleague_can_be_followed(node: Node) -> None:
    alice, bob, carol = [await node.user(each) for each in ("alice", "bob", "carol")]
    for login in ("alice", "nobody", "?"):  # Alice is hidden, so she gets the same 404 as an unknown user.
        await expect_problem(await node.put(COLLEAGUES, {"logins": [login]}, bob), 404, "user-not-found")
    await show_to(node, alice, "everybody")
    assert (await node.put(COLLEAGUES, {"logins": ["Alice"]}, bob)).status == 204
    persons = {
        name: {"id": await id_of(node, token), "login": name, "display_name": None}
        for name, token in (("alice", alice), ("bob", bob))
    }
    assert await expect_ok(await node.get(COLLEAGUES, bob)) == {
        "colleagues": [persons["alice"]],
        "followers": [],
    }
    assert await expect_ok(await node.get(COLLEAGUES, alice)) == {
        "colleagues": [],
        "followers": [persons["bob"]],
    }
    assert (await expect_ok(await node.get("/api/v1/me/export", bob)))["colleagues"] == [persons["alice"]]
    await expect_problem(await node.put(COLLEAGUES, {"logins": ["bob"]}, bob), 422, "invalid-body")

    await create_booking(node, alice, slots=2)
    await create_booking(node, alice, seat_id="A2", starts_at="2026-12-02T10:00:00+03:00")
    (event,) = await batched_events(node, bob, "colleague-booked")
    assert event == {
        "user_id": persons["bob"]["id"], "colleague_id": persons["alice"]["id"], "space_id": "hq", "seat_id": "A1",
        "starts_at": event["starts_at"], "ends_at": event["ends_at"], "others": 1,
    }  # fmt: skip
    assert await batched_events(node, carol, "colleague-booked") == []
    state = node.replica.state
    events = next(each for _, _, each in state.feed.after((0, 0), 1_000) if isinstance(each, ColleagueBooked))
    email = about(events, state, Reader("en"))
    assert email is not None
    assert email.subject.startswith("alice booked a desk: Desk A1, ")
    assert [name for name, _ in email.facts] == ["Where", "When", "Duration", "More new bookings"]


async def test_subscribed_staff_are_notified_of_bookings_awaiting_approval(node: Node) -> None:
    clerk, alice, admin = await create_clerk(node), await node.user("alice"), await node.admin()
    body = {"address": None, "language": "en", "kinds": ["cancelled", "requests"]}
    assert (await expect_ok(await node.put(NOTIFICATIONS, body, clerk)))["kinds"] == ["cancelled", "requests"]
    change = {"policy": {"approval_minutes": 60}}
    assert (await node.patch("/api/v1/admin/spaces/hq", change, admin)).status == 200
    for seat in ("A1", "A2"):
        await create_booking(node, alice, seat_id=seat)
    (event,) = await batched_events(node, clerk, "requests-waiting")
    assert event == {"user_id": await id_of(node, clerk), "space_id": "hq", "waiting": 2}
    state = node.replica.state
    events = next(each for _, _, each in state.feed.after((0, 0), 1_000) if isinstance(each, RequestsWaiting))
    email = about(events, state, Reader("ru"))
    assert email is not None
    assert (email.subject, email.facts[1]) == ("Брони ждут подтверждения: Коворкинг", ("Ждут", "2"))


async def test_suggestions_rank_seats_by_distance_to_colleague(node: Node) -> None:
    """Seats are ranked by floor plan distance if the colleague is visible and has a booking; otherwise the default order applies."""
    alice, bob, admin = await node.user(), await node.user("bob"), await node.admin()
    await create_booking(node, alice, seat_id="A2")

    async def best(token: str | None = bob, near: str = "alice") -> list[tuple[str, bool]]:
        query = f"date=2026-12-01&time=10:00&space_id=hq&near={near}"
        items = (await expect_ok(await node.get(f"/api/v1/suggestions?{query}", token)))["items"]
        return [(each["seat_id"], "near" in each["reasons"]) for each in items]

    usual = await best(near="bob")
    assert await best() == usual, "the colleague is hidden"
    await show_to(node, alice, "everybody")
    assert {seat for seat, _ in await best()} == {seat for seat, _ in usual}
    assert all(near for _, near in await best())
    for seat, x in (("A1", 900), ("A2", 0), ("A3", 100)):
        assert (await node.patch(f"{SEATS}/{seat}", {"x": x, "y": 0}, admin)).status == 200
    assert [seat for seat, _ in await best()][:2] == ["A3", "A1"]
    assert await best(None) == usual, "without a log-in nobody is seen"
    assert await best(near="nobody") == usual
    await expect_problem(
        await node.get("/api/v1/suggestions?date=2026-12-01&time=10:00&near=%20", bob),
        422,
        "invalid-parameter",
    )
    assert (await node.patch("/api/v1/admin/spaces/hq", {"anonymous": True}, admin)).status == 200
    assert not any(near for _, near in await best())


async def test_suggestions_near_a_name_that_two_visible_people_share_are_refused(node: Node) -> None:
    admin, bob = await node.admin(), await node.user("bob")
    for login in ("ida", "ida2"):
        token = await node.user(login)
        path = f"/api/v1/admin/users/{node.replica.state.accounts.users_by_login[login]}/display-name"
        assert (await node.put(path, {"display_name": "Ida Falk"}, admin)).ok
        await show_to(node, token, "everybody")
    response = await node.get("/api/v1/suggestions?date=2026-12-01&time=10:00&near=Ida%20Falk", bob)
    assert response.status >= 400 and "ambiguous-person" in await response.text()
