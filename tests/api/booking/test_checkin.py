"""HTTP tests of check-in and the release of no-shows."""

from tests.api.conftest import Node, expect_problem

PLACE = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


async def test_no_show_is_released_and_checked_in_booking_is_kept(node: Node) -> None:
    alice = await node.user()
    rule = "/api/v1/admin/spaces/hq/checkin"
    await expect_problem(await node.post(rule, {"grace_minutes": 15}, alice), 403, "forbidden")
    admin = await node.admin()
    await expect_problem(await node.post(rule, {"grace_minutes": -1}, admin), 422, "invalid-body")
    missing = await node.post("/api/v1/admin/spaces/none/checkin", {"grace_minutes": 1}, admin)
    await expect_problem(missing, 404, "not-found")
    assert (await node.post(rule, {"grace_minutes": 15}, admin)).status == 200
    seen = await (await node.get("/api/v1/spaces/hq/checkin")).json()
    assert (seen["space_id"], seen["grace_minutes"]) == ("hq", 15)
    await expect_problem(await node.get("/api/v1/spaces/none/checkin"), 404, "not-found")
    one = await (await node.post("/api/v1/bookings", PLACE, alice)).json()
    two = await (await node.post("/api/v1/bookings", PLACE | {"seat_id": "A2"}, alice)).json()
    early = await node.post(f"/api/v1/bookings/{one['id']}/checkin", None, alice)
    await expect_problem(early, 409, "too-early-to-check-in")
    node.replica.set_clock("2026-12-01T09:50:00+03:00")
    alice = (await node.tokens("alice"))["access_token"]
    answer = await node.post(f"/api/v1/bookings/{one['id']}/checkin", None, alice)
    assert (answer.status, (await answer.json())["status"]) == (200, "confirmed")
    node.replica.set_clock("2026-12-01T10:15:00+03:00")
    # The login appends a log entry, which fires the due release timer.
    alice = (await node.tokens("alice"))["access_token"]
    page = await (await node.get("/api/v1/bookings?status=released", alice)).json()
    assert [booking["id"] for booking in page["items"]] == [two["id"]]
    steps = (await (await node.get(f"/api/v1/bookings/{two['id']}/history", alice)).json())["items"]
    assert [(step["kind"], step["by_user_id"]) for step in steps][1:] == [("released", None)]


async def test_booking_shows_check_in_deadline_until_checked_in(node: Node) -> None:
    alice = await node.user()
    assert (await (await node.post("/api/v1/bookings", PLACE, alice)).json())["check_in_by"] is None
    await node.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 15}, await node.admin())
    made = await (await node.post("/api/v1/bookings", PLACE | {"seat_id": "A2"}, alice)).json()
    assert made["check_in_by"] == "2026-12-01T10:15:00.000+03:00"
    # Simulate a cluster outage that lasts five minutes past the deadline.
    node.replica.set_clock("2026-12-01T10:20:00+03:00")
    alice = (await node.tokens("alice"))["access_token"]

    async def listed() -> str | None:
        return (await (await node.get("/api/v1/bookings", alice)).json())["items"][0]["check_in_by"]

    assert await listed() == "2026-12-01T10:35:00.000+03:00"
    assert (await node.post(f"/api/v1/bookings/{made['id']}/checkin", None, alice)).status == 200
    assert await listed() is None
