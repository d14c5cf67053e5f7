"""Administration of spaces and seats: changes, refusals, the effect on existing bookings, and daylight saving and leap days.

The clock is frozen at Sunday 2026-11-22 12:00 UTC, which is 15:00 in Moscow.
"""

from typing import Any

import pytest

from tests.api.conftest import Node, expect_problem
from tests.api.support.bookings import TOMORROW, TOMORROW_AT_TEN, post_booking
from tests.api.support.paths import ADMIN_SPACES, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import get_space, slots_by_seat

ROOF = {
    "id": "roof", "name": "Roof", "timezone": "Europe/Berlin", "opens": "09:00", "closes": "18:00", "slot_minutes": 60,
    "seats": [{"id": "R1"}, {"id": "R2", "label": "By the rail"}],
}  # fmt: skip


async def test_created_space_can_be_booked(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    answer = await node.post(ADMIN_SPACES, ROOF, admin, Idempotency_Key="k")
    made = await expect_ok(answer, 201)
    assert answer.headers["Location"] == ADMIN_SPACES + "/roof"
    assert answer.headers["ETag"] == f'"{made["revision"]}"'
    again = await node.post(ADMIN_SPACES, ROOF, admin, Idempotency_Key="k")
    assert await expect_ok(again, 201) == made
    await expect_problem(await node.post(ADMIN_SPACES, ROOF, admin), 409, "space-exists")
    shown = await get_space(node, "roof")
    assert shown["hours"]["sun"] == {"opens": "09:00", "closes": "18:00"}
    assert [seat["label"] for seat in shown["seats"]] == ["R1", "By the rail"]
    assert shown["policy"]["horizon_days"] is None
    booked = await post_booking(
        node, alice, space_id="roof", seat_id="R2", starts_at=f"{TOMORROW}T09:00:00+01:00"
    )
    assert (await expect_ok(booked, 201))["seat_label"] == "By the rail"


@pytest.mark.parametrize(
    ("change", "pointer"),
    [
        ({"timezone": "Mars/Olympus"}, "/timezone"),
        ({"opens": "25:00"}, "/opens"),
        ({"opens": "09:01"}, "/opens"),
        ({"closes": "08:00"}, "/closes"),
        ({"slot_minutes": 7}, "/slot_minutes"),
        ({"slot_minutes": 600}, "/slot_minutes"),
        ({"id": "Roof"}, "/id"),
        ({"seats": []}, "/seats"),
        ({"seats": [{"id": "R1"}, {"id": "R1"}]}, "/seats/1/id"),
        ({"colour": "red"}, "/colour"),
    ],
)
async def test_invalid_new_space_is_rejected(node: Node, change: dict[str, Any], pointer: str) -> None:
    problem = await expect_problem(
        await node.post(ADMIN_SPACES, {**ROOF, **change}, await node.admin()), 422, "invalid-body"
    )
    assert problem["errors"][0]["pointer"] == pointer


async def test_space_admin_routes_require_admin_role(node: Node) -> None:
    alice = await node.user()
    for answer in (
        await node.get(ADMIN_SPACES, alice),
        await node.get(HQ, alice),
        await node.post(ADMIN_SPACES, ROOF, alice),
        await node.patch(HQ, {"name": "Mine"}, alice),
        await node.patch(HQ + "?dry_run=true", {"name": "Mine"}, alice),
        await node.post(HQ + "/days", {"first": TOMORROW}, alice),
        await node.post(HQ + "/seats", {"id": "N1"}, alice),
        await node.patch(HQ + "/seats/A1", {"retired": True}, alice),
    ):
        await expect_problem(answer, 403, "forbidden")
    await expect_problem(await node.patch(HQ, {"name": "Mine"}), 401, "unauthenticated")
    assert (await get_space(node))["name"] == "Коворкинг"


async def test_unknown_space_or_seat_returns_404(node: Node) -> None:
    admin = await node.admin()
    for answer in (
        await node.get(ADMIN_SPACES + "/none", admin),
        await node.patch(ADMIN_SPACES + "/none", {"name": "x"}, admin),
        await node.patch(ADMIN_SPACES + "/none?dry_run=true", {"name": "x"}, admin),
        await node.post(ADMIN_SPACES + "/none/days", {"first": TOMORROW}, admin),
        await node.post(ADMIN_SPACES + "/none/seats", {"id": "N1"}, admin),
        await node.patch(HQ + "/seats/Z9", {"label": "x"}, admin),
    ):
        await expect_problem(answer, 404, "not-found")


async def test_stale_if_match_returns_412(node: Node) -> None:
    admin = await node.admin()
    seen = await get_space(node)
    etag = f'"{seen["revision"]}"'
    answer = await node.patch(HQ, {"name": "One"}, admin, If_Match=etag, Idempotency_Key="k")
    assert (await expect_ok(answer))["revision"] != seen["revision"]
    await expect_problem(await node.patch(HQ, {"name": "Two"}, admin, If_Match=etag), 412, "revision-changed")
    again = await node.patch(HQ, {"name": "One"}, admin, If_Match=etag, Idempotency_Key="k")
    assert await again.text() == await answer.text(), "the same request is answered as the first time"
    await expect_problem(await node.patch(HQ, {"name": "Two"}, admin, If_Match="x"), 422, "invalid-parameter")
    await expect_ok(await node.patch(HQ, {"name": "Two"}, admin, If_Match=answer.headers["ETag"]))
    assert (await get_space(node))["name"] == "Two"


async def test_opening_hours_can_differ_by_weekday(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    hours = {"mon": {"opens": "10:00", "closes": "12:00"}, "sun": None}
    await expect_ok(await node.patch(HQ, {"hours": hours}, admin))
    shown = await get_space(node)
    assert shown["hours"]["mon"] == {"opens": "10:00", "closes": "12:00"}
    assert shown["hours"]["sun"] is None
    assert shown["hours"]["tue"] == {"opens": "08:00", "closes": "22:00"}
    assert (shown["opens"], shown["closes"]) == ("08:00", "22:00")
    assert (await slots_by_seat(node))["A1"] == ["free", "free"]
    assert (await slots_by_seat(node, "2026-11-24"))["A1"] == ["free"] * 14
    assert (await slots_by_seat(node, "2026-11-29"))["A1"] == []
    await expect_problem(
        await post_booking(node, alice, starts_at=f"{TOMORROW}T12:00:00+03:00"), 422, "closed"
    )
    await expect_problem(
        await post_booking(node, alice, starts_at="2026-11-29T12:00:00+03:00"), 422, "closed"
    )
    await expect_ok(await post_booking(node, alice), 201)


async def test_hours_set_for_specific_dates_override_usual_opening_hours(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(
        await node.post(HQ + "/days", {"first": TOMORROW, "last": "2026-11-27", "reason": "paint"}, admin)
    )
    await expect_ok(
        await node.post(HQ + "/days", {"first": "2026-11-25", "opens": "12:00", "closes": "15:00"}, admin)
    )
    await expect_ok(await node.post(HQ + "/days", {"first": "2026-11-27", "usual": True}, admin))
    shown = [
        (each["first"], each["last"], each["opens"], each["reason"])
        for each in (await get_space(node))["special_days"]
    ]
    assert shown == [
        (TOMORROW, "2026-11-24", None, "paint"), ("2026-11-25", "2026-11-25", "12:00", None),
        ("2026-11-26", "2026-11-26", None, "paint"),
    ]  # fmt: skip
    for day, count in (
        (TOMORROW, 0),
        ("2026-11-24", 0),
        ("2026-11-25", 3),
        ("2026-11-26", 0),
        ("2026-11-27", 14),
    ):
        assert len((await slots_by_seat(node, day))["A1"]) == count, day
    await expect_problem(await post_booking(node, alice), 422, "closed")
    for wrong, pointer in (
        ({"first": "2026-11-31"}, "/first"),
        ({"first": TOMORROW, "last": "2026-11-22"}, "/last"),
        ({"first": TOMORROW, "last": "2028-11-22"}, "/last"),
        ({"first": TOMORROW, "opens": "10:00"}, "/closes"),
        ({"first": TOMORROW, "opens": "10:00", "closes": "09:00"}, "/closes"),
        ({"first": TOMORROW, "opens": "10:00", "closes": "12:00", "usual": True}, "/opens"),
    ):
        problem = await expect_problem(await node.post(HQ + "/days", wrong, admin), 422, "invalid-body")
        assert problem["errors"][0]["pointer"] == pointer


async def test_closing_space_on_booked_day_requires_up_to_date_confirmation_token(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    booked = await expect_ok(await post_booking(node, alice), 201)
    body = {"first": TOMORROW, "reason": "a pipe has burst"}
    seen = await expect_ok(await node.post(HQ + "/days?dry_run=true", body, admin))
    assert (seen["dry_run"], seen["affected"], seen["cancelled"]) == (True, 1, 0)
    assert [each["id"] for each in seen["bookings"]] == [booked["id"]]
    assert seen["index"] == node.replica.applied_index
    assert len((await slots_by_seat(node))["A1"]) == 14, "nothing was done"
    problem = await expect_problem(await node.post(HQ + "/days", body, admin), 409, "affected-changed")
    assert problem["affected"]["token"] == seen["token"]
    # A second booking changes the list of affected bookings, which invalidates the token.
    await expect_ok(await post_booking(node, alice, seat_id="A2"), 201)
    agreed = {**body, "affected_token": seen["token"], "if_affected": "cancel"}
    problem = await expect_problem(
        await node.post(HQ + "/days", agreed, admin, Idempotency_Key="k"), 409, "affected-changed"
    )
    assert problem["affected"]["count"] == 2
    agreed["affected_token"] = problem["affected"]["token"]
    done = await expect_ok(await node.post(HQ + "/days", agreed, admin, Idempotency_Key="k"))
    assert (done["affected"], done["cancelled"]) == (2, 2)
    mine = await expect_ok(await node.get(f"/api/v1/bookings/{booked['id']}", alice))
    assert mine["status"] == "cancelled"
    payload = await expect_ok(await node.get(f"/api/v1/bookings/{booked['id']}/history", alice))
    assert payload["items"][-1]["reason"] == "a pipe has burst"


async def test_bookings_affected_by_space_change_are_kept_by_default(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    booked = await expect_ok(await post_booking(node, alice, slots=2), 201)
    body = {"hours": {"mon": {"opens": "08:00", "closes": "11:00"}}}
    seen = await expect_ok(await node.patch(HQ + "?dry_run=true", body, admin))
    assert seen["affected"] == 1
    done = await expect_ok(await node.patch(HQ, {**body, "affected_token": seen["token"]}, admin))
    assert (done["affected"], done["cancelled"]) == (1, 0)
    assert (await expect_ok(await node.get(f"/api/v1/bookings/{booked['id']}", alice)))[
        "status"
    ] == "confirmed"
    later = await expect_ok(await node.patch(HQ, {"name": "Other"}, admin))
    assert later["affected"] == 0, "what has been decided is not asked again"
    assert (await slots_by_seat(node))["A1"] == ["free", "free", "taken"]


async def test_time_zone_change_lists_bookings_whose_local_time_shifts(node: Node) -> None:
    """Bookings keep their absolute times. Those whose local time changes are reported as affected."""
    admin, alice = await node.admin(), await node.user()
    early = await expect_ok(await post_booking(node, alice, starts_at=f"{TOMORROW}T08:00:00+03:00"), 201)
    later = await expect_ok(await post_booking(node, alice, starts_at=f"{TOMORROW}T12:00:00+03:00"), 201)
    same = await expect_ok(await node.patch(HQ + "?dry_run=true", {"timezone": "Europe/Minsk"}, admin))
    assert same["affected"] == 0, "clocks in Minsk show the same"
    seen = await expect_ok(await node.patch(HQ + "?dry_run=true", {"timezone": "Europe/Berlin"}, admin))
    assert [each["id"] for each in seen["bookings"]] == [early["id"], later["id"]]
    await expect_ok(
        await node.patch(HQ, {"timezone": "Europe/Berlin", "affected_token": seen["token"]}, admin)
    )
    assert (await slots_by_seat(node))["A1"][2] == "taken", "12:00 in Moscow is 10:00 in Berlin"


@pytest.mark.parametrize(
    ("space_id", "day", "opens", "closes", "count"),
    [
        ("berlin", "2027-03-28", "01:00", "04:00", 2),  # The hour from 02:00 to 03:00 is skipped.
        ("berlin", "2027-10-31", "01:00", "04:00", 4),  # The hour from 02:00 to 03:00 occurs twice.
        ("berlin", "2027-03-28", "02:00", "03:00", 0),
        ("howe", "2027-04-04", "01:00", "03:00", 5),  # The clocks go back by half an hour.
        ("kolkata", "2027-03-28", "09:30", "11:00", 3),
        ("york", "2028-02-29", "10:00", "12:00", 2),
    ],
)
async def test_special_hours_on_dst_and_leap_days_give_correct_slots(
    node: Node, space_id: str, day: str, opens: str, closes: str, count: int
) -> None:
    admin, alice = await node.admin(), await node.user()
    body = {"first": day, "opens": opens, "closes": closes}
    await expect_ok(await node.post(f"{ADMIN_SPACES}/{space_id}/days", body, admin))
    answer = await expect_ok(await node.get(f"/api/v1/spaces/{space_id}/availability?date={day}"))
    assert len(answer["slots"]) == count
    for slot in answer["slots"]:
        wish = {"space_id": space_id, "seat_id": answer["seats"][0]["id"], "starts_at": slot["starts_at"]}
        await expect_ok(await node.post("/api/v1/bookings", wish, alice), 201)
    if count:
        closed = {"first": day}
        seen = await expect_ok(await node.post(f"{ADMIN_SPACES}/{space_id}/days?dry_run=true", closed, admin))
        assert seen["affected"] == count


@pytest.mark.slow
async def test_seat_can_be_added_edited_retired_and_restored(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    body = {"id": "N1", "label": "Nook", "zone": "attic", "attributes": ["quiet", "monitor"], "x": 3, "y": 4}
    answer = await node.post(HQ + "/seats", body, admin)
    assert (await expect_ok(answer, 201))["seat_id"] == "N1"
    await expect_problem(await node.post(HQ + "/seats", body, admin), 409, "seat-exists")
    await expect_ok(await node.patch(HQ + "/seats/A1", {"zone": "hall", "attributes": ["quiet"]}, admin))
    shown = await get_space(node)
    assert shown["zones"] == ["attic", "hall"]
    nook = shown["seats"][-1]
    assert nook == {
        **body, "attributes": ["monitor", "quiet"], "outages": [], "fields": {}, "floor": None, "turn": 0,
        "width": 0, "height": 0, "offset_x": 0, "offset_y": 0, "kind": "desk", "capacity": None,
    }  # fmt: skip
    for more, found in (
        ("&attributes=quiet", {"A1", "N1"}),
        ("&attributes=monitor,quiet", {"N1"}),
        ("&zone=hall", {"A1"}),
        ("&zone=attic&attributes=accessible", set()),
        ("", {"A1", "A2", "A3", "B1", "N1"}),
    ):
        assert set(await slots_by_seat(node, more=more)) == found
    for wrong in ("attributes=red", "attributes=quiet,quiet", "zone="):
        path = f"/api/v1/spaces/hq/availability?date={TOMORROW}&{wrong}"
        await expect_problem(await node.get(path), 422, "invalid-parameter")
    await expect_ok(
        await node.patch(HQ + "/seats/N1", {"label": "Corner", "x": None, "attributes": []}, admin)
    )
    corner = (await get_space(node))["seats"][-1]
    assert (corner["label"], corner["x"], corner["y"], corner["attributes"]) == ("Corner", None, 4, [])
    booked = await expect_ok(await post_booking(node, alice, seat_id="N1"), 201)
    problem = await expect_problem(
        await node.patch(HQ + "/seats/N1", {"retired": True}, admin), 409, "affected-changed"
    )
    agreed = {"retired": True, "affected_token": problem["affected"]["token"]}
    await expect_ok(await node.patch(HQ + "/seats/N1", agreed, admin))
    assert "N1" not in await slots_by_seat(node)
    await expect_problem(await post_booking(node, alice, seat_id="N1"), 422, "unknown-seat")
    mine = await expect_ok(await node.get(f"/api/v1/bookings/{booked['id']}", alice))
    assert (mine["status"], mine["seat_label"]) == ("confirmed", "Corner")
    managed = await expect_ok(await node.get(HQ, admin))
    assert [seat["id"] for seat in managed["retired_seats"]] == ["N1"]
    await expect_ok(await node.patch(HQ + "/seats/N1", {"retired": False}, admin))
    assert (await slots_by_seat(node))["N1"][2] == "taken"


async def test_out_of_service_seat_cannot_be_booked(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    outage = {
        "starts_at": f"{TOMORROW}T09:30:00+03:00",
        "ends_at": f"{TOMORROW}T11:00:00+03:00",
        "reason": "a new chair",
    }
    await expect_ok(await node.patch(HQ + "/seats/A1", {"outages": [outage]}, admin))
    assert (await slots_by_seat(node))["A1"][:4] == ["free", "closed", "closed", "free"]
    problem = await expect_problem(await post_booking(node, alice), 409, "out-of-service")
    assert problem["alternatives"][0]["starts_at"] == f"{TOMORROW}T11:00:00+03:00"
    assert (await get_space(node))["seats"][0]["outages"] == [outage]
    for wrong, pointer in (
        ({**outage, "ends_at": outage["starts_at"]}, "/outages/0/ends_at"),
        ({**outage, "ends_at": "2100-01-01T00:00:00Z"}, "/outages/0/ends_at"),
    ):
        answer = await node.patch(HQ + "/seats/A1", {"outages": [wrong]}, admin)
        problem = await expect_problem(answer, 422, "invalid-body")
        assert problem["errors"][0]["pointer"] == pointer
    answer = await node.patch(HQ + "/seats/A1", {"outages": [outage, outage]}, admin)
    assert (await expect_problem(answer, 422, "invalid-body"))["errors"][0]["pointer"] == "/outages/1"
    node.replica.set_clock(f"{TOMORROW}T09:00:00+00:00")
    await expect_ok(await node.patch(HQ + "/seats/A1", {"zone": "hall"}, await node.admin()))
    details = node.replica.state.spaces.details_of("hq", "A1")
    assert details is not None
    assert details.outages == (), "what is over is left out"


async def test_retired_space_is_hidden_and_unbookable_until_restored(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await post_booking(node, alice), 201)
    seen = await expect_ok(await node.patch(HQ + "?dry_run=true", {"retired": True}, admin))
    agreed = {
        "retired": True,
        "affected_token": seen["token"],
        "if_affected": "cancel",
        "reason": "the lease has ended",
    }
    await expect_ok(await node.patch(HQ, agreed, admin))
    assert "hq" not in {each["id"] for each in (await expect_ok(await node.get("/api/v1/spaces")))["items"]}
    await expect_problem(await node.get("/api/v1/spaces/hq"), 404, "not-found")
    await expect_problem(await post_booking(node, alice), 422, "unknown-space")
    named = await node.post("/book", {"seat": "A1", "date": TOMORROW, "time": "10:00"}, alice)
    await expect_problem(named, 422, "unknown-seat")
    history = await expect_ok(await node.get("/history", alice))
    assert history["items"][0]["status"] == "cancelled"
    managed = await expect_ok(await node.get(ADMIN_SPACES, admin))
    assert [each["retired"] for each in managed["items"]] == [True, False, False, False, False]
    await expect_ok(await node.patch(HQ, {"retired": False}, admin))
    await expect_ok(await post_booking(node, alice), 201)


@pytest.mark.parametrize(
    ("policy", "code", "status", "limit", "wish"),
    [
        ({"horizon_days": 1}, "beyond-horizon", 409, 1, {"starts_at": "2026-11-24T10:00:00+03:00"}),
        ({"longest_minutes": 60}, "too-long", 422, 60, {"slots": 2}),
        ({"live_bookings": 1}, "too-many-live", 409, 1, {"starts_at": "2026-11-24T10:00:00+03:00"}),
        ({"daily_bookings": 1}, "too-many-that-day", 409, 1, {"starts_at": f"{TOMORROW}T21:00:00+03:00"}),
        ({"one_seat_at_a_time": True}, "seated-elsewhere", 409, 1, {"seat_id": "A2"}),
        ({"gap_minutes": 30}, "too-close", 409, 30, {"starts_at": f"{TOMORROW}T11:00:00+03:00"}),
        ({"daily_minutes": 60}, "too-much-that-day", 409, 60, {"starts_at": f"{TOMORROW}T21:00:00+03:00"}),
        ({"weekly_minutes": 60}, "too-much-that-week", 409, 60, {"starts_at": "2026-11-29T21:00:00+03:00"}),
        ({"monthly_minutes": 60}, "too-much-that-month", 409, 60, {"starts_at": "2026-11-30T21:00:00+03:00"}),
    ],
)
async def test_each_policy_limit_is_enforced_for_members(
    node: Node, policy: dict[str, Any], code: str, status: int, limit: int, wish: dict[str, Any]
) -> None:
    admin, alice, bob = await node.admin(), await node.user(), await node.user("bobby")
    await expect_ok(await node.patch(HQ, {"policy": policy}, admin))
    name = next(iter(policy))
    assert (await get_space(node))["policy"][name] == policy[name]
    first = await expect_ok(await post_booking(node, alice), 201)
    assert (await expect_problem(await post_booking(node, alice, **wish), status, code))["limit"] == limit
    basket = {"items": [{**TOMORROW_AT_TEN, "seat_id": "A3"}, {**TOMORROW_AT_TEN, "seat_id": "B1", **wish}]}
    if code in ("too-many-live", "too-many-that-day"):
        await expect_problem(await node.post("/api/v1/bookings/basket", basket, bob), status, code)
    # Administrators are exempt from the policy.
    await expect_ok(await post_booking(node, admin, **{**wish, "seat_id": "B1"}), 201)
    await expect_ok(await node.patch(HQ, {"policy": {name: False if name.startswith("one") else 0}}, admin))
    await expect_ok(await post_booking(node, alice, **{**wish, "seat_id": "A3"}), 201)
    assert (await expect_ok(await node.get(f"/api/v1/bookings/{first['id']}", alice)))[
        "status"
    ] == "confirmed"


@pytest.mark.parametrize(
    ("policy", "payload", "words"),
    [
        (
            {"weekly_minutes": 90},
            {"limit": 90, "left": 30, "next_start": "2026-11-29T21:00:00+00:00"},
            "You have 30 of 90 minutes left in this space that week. It is allowed for starts from 2026-11-29 21:00 UTC on.",
        ),
        (
            {"horizon_days": 1},
            {"limit": 1, "until": "2026-11-23T17:00:00+00:00"},
            "This space can be booked up to 1 days ahead. It can be booked from 2026-11-23 17:00 UTC on.",
        ),
    ],
)
async def test_error_for_exceeded_booking_limit_reports_limit_and_next_allowed_time(
    node: Node, policy: dict[str, Any], payload: dict[str, Any], words: str
) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ, {"policy": policy}, admin))
    await expect_ok(await post_booking(node, alice), 201)
    refused = await (await post_booking(node, alice, starts_at="2026-11-24T20:00:00+03:00")).json()
    assert {
        name: refused[name] for name in ("limit", "left", "until", "next_start") if name in refused
    } == payload
    assert refused["detail"] == words
    wish = TOMORROW_AT_TEN | {"starts_at": "2026-11-24T20:00:00+03:00"}
    of_item = {name: str(value).replace("+00:00", "Z") for name, value in payload.items()}
    series = wish | {"rrule": "FREQ=DAILY;COUNT=2"}
    for path, body in (("bookings/basket", {"items": [wish]}), ("series", series)):
        refused = await (await node.post(f"/api/v1/{path}", body, alice)).json()
        assert ({name: refused[name] for name in payload}, refused["detail"]) == (payload, words)
        assert {name: str(refused["items"][0][name]) for name in payload} == of_item


async def test_dates_of_recurring_booking_report_remaining_quota(node: Node) -> None:
    alice = await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"weekly_minutes": 150}}, await node.admin()))
    body = TOMORROW_AT_TEN | {"rrule": "FREQ=DAILY;COUNT=8", "mode": "free"}
    series = await expect_ok(await node.post("/api/v1/series", body, alice), 201)
    assert [each["left"] for each in series["items"]] == [None, None, 30, 30, 30, 30, 30, None]
    assert series["items"][2]["next_start"] == "2026-11-29T21:00:00Z"
    moved = await expect_ok(await node.post(f"/api/v1/series/{series['id']}/move", {"slots": 2}, alice))
    assert [each["left"] for each in moved["items"]] == [90, 90, None]


async def test_cancellation_cutoff_blocks_late_cancel_and_move(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    await expect_ok(await node.patch(HQ, {"policy": {"cancel_cutoff_minutes": 60}}, admin))
    first, second = [
        await expect_ok(await post_booking(node, alice, seat_id=seat), 201) for seat in ("A1", "A2")
    ]
    node.replica.set_clock(f"{TOMORROW}T06:00:00+00:00")  # This is exactly one hour before the start.
    tokens = await node.tokens("alice")
    alice = tokens["access_token"]
    await expect_ok(await node.post(f"/api/v1/bookings/{first['id']}/cancel", None, alice))
    node.replica.advance(1)
    path = f"/api/v1/bookings/{second['id']}"
    assert (await expect_problem(await node.post(path + "/cancel", None, alice), 409, "too-late-to-cancel"))[
        "limit"
    ] == 60
    later = {"starts_at": f"{TOMORROW}T11:00:00+03:00"}
    await expect_problem(await node.post(path + "/move", later, alice), 409, "too-late-to-cancel")
    # Changing only the seat frees no time, so the cutoff does not apply.
    await expect_ok(await node.post(path + "/move", {"seat_id": "A3"}, alice))
    # Cancelling an already cancelled booking succeeds.
    await expect_ok(await node.post(f"/api/v1/bookings/{first['id']}/cancel", None, alice))
    await expect_ok(await node.post(path + "/cancel", None, await node.admin()))


# Guards against a bug reported for MRBS: with a limit on simultaneous bookings, a user could not change their only booking.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/681
async def test_moved_booking_does_not_count_twice_toward_limits(node: Node) -> None:
    admin, alice = await node.admin(), await node.user()
    policy = {"live_bookings": 1, "daily_bookings": 1, "one_seat_at_a_time": True}
    await expect_ok(await node.patch(HQ, {"policy": policy}, admin))
    booked = await expect_ok(await post_booking(node, alice), 201)
    moved = await node.post(f"/api/v1/bookings/{booked['id']}/move", {"seat_id": "A2"}, alice)
    assert (await expect_ok(moved))["seat_id"] == "A2"


@pytest.mark.parametrize(
    "wrong",
    [
        {"policy": {"horizon_days": -1}},
        {"policy": {"horizon": 1}},
        {"hours": {"monday": None}},
        {"hours": {"mon": {"opens": "10:00"}}},
        {"if_affected": "ignore"},
        {"slot_minutes": 840 + 5},
        {"name": ""},
        {"timezone": "Europe"},
    ],
)
async def test_invalid_space_update_is_rejected(node: Node, wrong: dict[str, Any]) -> None:
    await expect_problem(await node.patch(HQ, wrong, await node.admin()), 422, "invalid-body")


@pytest.mark.parametrize("closes", ["00:00", "02:00"])
async def test_refusal_of_closing_time_past_midnight_names_24_00(node: Node, closes: str) -> None:
    body = {"hours": {"sat": {"opens": "10:00", "closes": closes}}}
    problem = await expect_problem(await node.patch(HQ, body, await node.admin()), 422, "invalid-body")
    assert "24:00" in problem["errors"][0]["detail"]
