"""Booking, cancellation and history over HTTP: the documented behaviour, races, idempotency and invalid input."""

import asyncio
from typing import Any
from unittest.mock import patch

import msgspec
import pytest

from deskraft.api.app import SERVICES
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.request_budget import RequestBudget
from deskraft.node.replica import OutcomeUnknownError
from tests.api.conftest import Node, expect_problem

BOOKINGS = "/api/v1/bookings"
AT_TEN = {"space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00"}


async def test_booking_can_be_created_read_cancelled_and_listed(node: Node) -> None:
    token = await node.user()
    answer = await node.post(BOOKINGS, AT_TEN, token)
    booking = await answer.json()
    assert answer.status == 201
    assert f"{BOOKINGS}/{booking['id']}" == answer.headers["Location"]
    assert f'"{booking["revision"]}"' == answer.headers["ETag"]
    assert booking["revision"].startswith(answer.headers["Deskraft-Index"] + ".")
    me = await (await node.get("/api/v1/me", token)).json()
    expected = {
        "space_id": "hq", "seat_id": "A1", "seat_label": "Desk A1", "user_id": me["id"], "timezone": "Europe/Moscow",
        "starts_at": "2026-12-01T10:00:00+03:00", "ends_at": "2026-12-01T11:00:00+03:00", "status": "confirmed",
        "cancelled_at": None, "created_at": "2026-11-22T15:00:00.000+03:00",
    }  # fmt: skip
    assert expected == {name: booking[name] for name in expected}
    assert booking == await (await node.get(f"{BOOKINGS}/{booking['id']}", token)).json()
    assert await _row(node, "A1", token) == ["free", "free", "mine", "free"]
    assert await _row(node, "A1") == ["free", "free", "taken", "free"]

    for _ in range(2):  # A repeated cancellation gets the same result.
        answer = await node.post(f"{BOOKINGS}/{booking['id']}/cancel", None, token)
        cancelled = await answer.json()
        assert (answer.status, cancelled["status"]) == (200, "cancelled")
        assert cancelled["cancelled_at"]
    assert await _row(node, "A1", token) == ["free", "free", "free", "free"]
    history = await (await node.get("/history", token)).json()
    assert {"items": [cancelled], "next": None} == history


async def _row(node: Node, seat: str, token: str | None = None) -> list[str]:
    """Return the states of the seat's first four slots on 1 December."""
    page = await (await node.get("/api/v1/spaces/hq/availability?date=2026-12-01", token)).json()
    return next(list(each["slots"][:4]) for each in page["seats"] if each["id"] == seat)


async def test_shorthand_endpoints_can_book_cancel_and_list_booking_history(node: Node) -> None:
    token = await node.user()
    answer = await node.post(
        "/book", {"seat": "A1", "date": "2026-12-01", "time": "10:00", "slots": 2}, token
    )
    booking = await answer.json()
    assert (answer.status, booking["ends_at"]) == (201, "2026-12-01T12:00:00+03:00")
    assert f"{BOOKINGS}/{booking['id']}" == answer.headers["Location"]
    answer = await node.post("/cancel", {"booking_id": booking["id"]}, token)
    assert (answer.status, (await answer.json())["status"]) == (200, "cancelled")
    assert len((await (await node.get("/history", token)).json())["items"]) == 1


async def test_shorthand_cancel_records_reason(node: Node) -> None:
    token = await node.user()
    booking_id = (await (await node.post(BOOKINGS, AT_TEN, token)).json())["id"]
    assert (await node.post("/cancel", {"booking_id": booking_id, "reason": "ill"}, token)).status == 200
    steps = await (await node.get(f"{BOOKINGS}/{booking_id}/history", token)).json()
    assert steps["items"][-1]["reason"] == "ill"


@pytest.mark.parametrize(
    ("start", "status"),
    [
        ("T10:00:00+03:00", 200),
        ("T10:00+0300", 200),
        ("T10:00:00.000+03", 200),
        ("T10:00:00", 422),
        ("+10:00", 422),
    ],
)
async def test_offset_in_query_needs_no_encoding(node: Node, start: str, status: int) -> None:
    path = f"/api/v1/spaces/hq/cost?seat_id=A1&starts_at=2026-12-01{start}"
    assert (await node.get(path, await node.user())).status == status


async def test_book_endpoint_requires_space_id_only_if_seat_id_is_ambiguous(node: Node) -> None:
    token = await node.user()
    body: dict[str, Any] = {"seat": "D1", "date": "2026-12-01", "time": "10:00"}
    problem = await expect_problem(await node.post("/book", body, token), 422, "space-needed")
    assert "berlin" in problem["detail"] and "york" in problem["detail"]
    assert (await node.post("/book", body | {"space": "york"}, token)).status == 201
    await expect_problem(await node.post("/book", body | {"seat": "no"}, token), 422, "unknown-seat")
    await expect_problem(await node.post("/book", body | {"space": "no"}, token), 422, "unknown-space")
    await expect_problem(await node.post("/book", body | {"space": "hq"}, token), 422, "unknown-seat")


@pytest.mark.slow
async def test_exactly_one_of_100_concurrent_bookings_succeeds(node: Node) -> None:
    token = await node.user()
    # With clocks that stand at zero, a slow machine refuses none of the requests as overload.
    node.client.app[SERVICES].request_budget = RequestBudget(float, float)
    answers = await asyncio.gather(*(node.post(BOOKINGS, AT_TEN, token) for _ in range(100)))
    assert sorted(answer.status for answer in answers) == [201] + [409] * 99
    taken = next(answer for answer in answers if answer.status == 409)
    problem = await expect_problem(taken, 409, "seat-taken")
    assert problem["alternatives"]
    other = await node.user("bob")
    # Every alternative must be bookable: free and aligned to the slot grid.
    for each in problem["alternatives"]:
        assert {"space_id", "seat_id", "starts_at", "ends_at"} == set(each)
        body = {name: each[name] for name in ("space_id", "seat_id", "starts_at")}
        assert (await node.post(BOOKINGS, body, other)).status == 201, each


BAD_BOOKINGS: list[tuple[dict[str, Any], str, str]] = [
    ({"space_id": "no"}, "unknown-space", ""),
    ({"seat_id": "no"}, "unknown-seat", ""),
    ({"starts_at": "2026-12-01T10:30:00+03:00"}, "off-grid", ""),
    ({"starts_at": "2026-12-01T10:00:01+03:00"}, "off-grid", "/starts_at"),
    ({"starts_at": "2026-12-01T10:00:00.5+03:00"}, "off-grid", "/starts_at"),
    ({"starts_at": "2026-12-01T07:00:00+03:00"}, "closed", ""),
    ({"starts_at": "2026-12-01T22:00:00+03:00"}, "closed", ""),
    ({"starts_at": "2026-12-01T21:00:00+03:00", "slots": 2}, "off-grid", ""),
    ({"starts_at": "2026-11-20T10:00:00+03:00"}, "past", ""),
    ({"starts_at": "2026-11-22T15:00:00+03:00"}, "past", ""),  # This slot starts at exactly the current time.
    ({"starts_at": "1999-12-01T10:00:00+03:00"}, "invalid-body", "/starts_at"),
    ({"starts_at": "9999-12-31T23:00:00-03:00"}, "invalid-body", "/starts_at"),
    ({"starts_at": "0001-01-01T00:00:00+14:00"}, "invalid-body", "/starts_at"),
    ({"starts_at": "2026-12-01T10:00:00"}, "invalid-body", "/starts_at"),
    ({"starts_at": "tomorrow"}, "invalid-body", "/starts_at"),
    ({"starts_at": 1764590400}, "invalid-body", "/starts_at"),
    ({"starts_at": None}, "invalid-body", "/starts_at"),
    ({"slots": 0}, "invalid-body", "/slots"),
    ({"slots": -1}, "invalid-body", "/slots"),
    ({"slots": 10**9}, "invalid-body", "/slots"),
    ({"slots": 10**30}, "invalid-body", "/slots"),
    ({"slots": 1.5}, "invalid-body", "/slots"),
    ({"slots": "1"}, "invalid-body", "/slots"),
    ({"slots": True}, "invalid-body", "/slots"),
    ({"slots": 288}, "off-grid", ""),
    ({"seat_id": 7}, "invalid-body", "/seat_id"),
    ({"seat_id": ""}, "invalid-body", "/seat_id"),
    ({"seat_id": "x" * 1000}, "invalid-body", "/seat_id"),
    ({"seat_id": ["A1"]}, "invalid-body", "/seat_id"),
    ({"colour": "red"}, "invalid-body", "/colour"),
    ({"a/b~c": 1}, "invalid-body", "/a~1b~0c"),
]


# Guards against a bug reported for cal.diy: editing the form's URL allowed booking any time, even outside opening hours.
# https://github.com/calcom/cal.diy/issues/244
@pytest.mark.parametrize(("change", "code", "pointer"), BAD_BOOKINGS)
async def test_invalid_booking_request_returns_422(
    node: Node, change: dict[str, Any], code: str, pointer: str
) -> None:
    token = await node.user()
    problem = await expect_problem(await node.post(BOOKINGS, AT_TEN | change, token), 422, code)
    if pointer:
        assert [pointer] == [error["pointer"] for error in problem["errors"]]


async def test_validation_error_lists_every_invalid_field(node: Node) -> None:
    token = await node.user()
    answer = await node.post(BOOKINGS, {"seat_id": 1, "slots": 0, "x": 1}, token)
    problem = await expect_problem(answer, 422, "invalid-body")
    assert {"/x", "/space_id", "/seat_id", "/starts_at", "/slots"} == {
        error["pointer"] for error in problem["errors"]
    }


@pytest.mark.parametrize(
    ("change", "pointer"),
    [
        ({"date": "2026-02-30"}, "/date"),
        ({"date": "01.12.2026"}, "/date"),
        ({"date": "20261201"}, "/date"),
        ({"date": "2026-W49-2"}, "/date"),
        ({"date": "1999-12-31"}, "/date"),
        ({"date": "２０２６-12-01"}, "/date"),
        ({"time": "25:00"}, "/time"),
        ({"time": "10:0"}, "/time"),
        ({"time": "10:00Z"}, "/time"),
        ({"time": "24:00"}, "/time"),
        ({"time": ""}, "/time"),
        ({"time": "10:00:01"}, "/time"),
        ({"time": "10:02"}, "/time"),
    ],
)
async def test_invalid_date_or_time_returns_422(node: Node, change: dict[str, str], pointer: str) -> None:
    token = await node.user()
    body = {"seat": "A1", "date": "2026-12-01", "time": "10:00"} | change
    answer = await node.post("/book", body, token)
    problem = await answer.json(content_type=None)
    assert (422, pointer) == (answer.status, problem["errors"][0]["pointer"])


async def test_other_users_booking_returns_404(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bob")
    booking = await (await node.post(BOOKINGS, AT_TEN, alice)).json()
    for name in (booking["id"], "018f-nothing", "я", "%00", "x" * 500, "..%2f.."):
        await expect_problem(await node.get(f"{BOOKINGS}/{name}", bob), 404, "booking-not-found")
        await expect_problem(
            await node.post(f"{BOOKINGS}/{name}/cancel", None, bob), 404, "booking-not-found"
        )
    await expect_problem(
        await node.post("/cancel", {"booking_id": booking["id"]}, bob), 404, "booking-not-found"
    )
    assert (await (await node.get("/history", bob)).json())["items"] == []


async def test_past_booking_is_completed_and_cannot_be_cancelled(node: Node) -> None:
    await node.register("alice")
    token = (await node.tokens("alice"))["access_token"]
    booking = await (await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="once")).json()
    node.replica.set_clock("2026-12-01T11:00:00+03:00")
    token = (await node.tokens("alice"))["access_token"]
    completed = await (await node.get(f"{BOOKINGS}/{booking['id']}", token)).json()
    assert booking | {"status": "completed"} == completed
    await expect_problem(
        await node.post("/cancel", {"booking_id": booking["id"]}, token), 409, "booking-completed"
    )
    for query, count in (
        ("when=upcoming", 0),
        ("when=past", 1),
        ("status=completed", 1),
        ("status=confirmed", 0),
    ):
        page = await (await node.get(f"{BOOKINGS}?{query}", token)).json()
        assert count == len(page["items"]), query


# Idempotency.


async def test_retry_with_same_idempotency_key_books_once_and_returns_same_response(node: Node) -> None:
    token = await node.user()
    once = await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k1")
    node.replica.advance(60)
    again = await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k1")
    assert (201, await once.read()) == (again.status, await again.read())
    assert once.headers["Location"] == again.headers["Location"]
    turned = dict(reversed(AT_TEN.items()))
    # Key order and whitespace do not matter, because the parsed bodies are compared.
    spaced = msgspec.json.format(msgspec.json.encode(turned))
    assert await once.read() == await (await node.post(BOOKINGS, spaced, token, Idempotency_Key="k1")).read()
    assert len((await (await node.get("/history", token)).json())["items"]) == 1


async def test_idempotency_key_reused_with_different_body_or_route_is_rejected(node: Node) -> None:
    token = await node.user()
    await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k1")
    other = AT_TEN | {"seat_id": "A2"}
    await expect_problem(await node.post(BOOKINGS, other, token, Idempotency_Key="k1"), 422, "key-reused")
    body = {"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq"}
    await expect_problem(await node.post("/book", body, token, Idempotency_Key="k1"), 422, "key-reused")
    longer = AT_TEN | {"slots": 2}
    await expect_problem(await node.post(BOOKINGS, longer, token, Idempotency_Key="k1"), 422, "key-reused")
    spelled_out = AT_TEN | {"slots": 1}  # Sending the default value explicitly is still the same request.
    assert (await node.post(BOOKINGS, spelled_out, token, Idempotency_Key="k1")).status == 201
    bob = await node.user("bob")  # Idempotency keys are scoped per user.
    assert (await node.post(BOOKINGS, other, bob, Idempotency_Key="k1")).status == 201


async def test_idempotency_key_replays_409_conflict_but_not_json_parse_error(node: Node) -> None:
    alice, bob = await node.user(), await node.user("bob")
    booking = await (await node.post(BOOKINGS, AT_TEN, alice)).json()
    refused = await node.post(BOOKINGS, AT_TEN, bob, Idempotency_Key="k")
    await node.post("/cancel", {"booking_id": booking["id"]}, alice)
    again = await node.post(BOOKINGS, AT_TEN, bob, Idempotency_Key="k")
    assert (409, await refused.json(content_type=None)) == (again.status, await again.json(content_type=None))
    await expect_problem(await node.post(BOOKINGS, b"{", bob, Idempotency_Key="m"), 400, "broken-json")
    assert (await node.post(BOOKINGS, AT_TEN, bob, Idempotency_Key="m")).status == 201


@pytest.mark.parametrize("key", ["", "x" * 256, "я", "a\tb"])
async def test_invalid_idempotency_key_is_rejected(node: Node, key: str) -> None:
    token = await node.user()
    problem = await expect_problem(
        await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key=key), 422, "invalid-parameter"
    )
    assert problem["parameter"] == "Idempotency-Key"
    assert (await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="x" * 255)).status == 201


async def test_booking_is_retried_if_space_changes_before_commit(node: Node) -> None:
    token = await node.user()
    state, execute, spaces = node.replica.state, node.replica.execute, node.replica.state.spaces.by_id
    calls = 0

    async def changing(*args: Any, **named: Any) -> Any:
        nonlocal calls
        calls += 1
        if calls == 1:
            spaces["hq"] = msgspec.structs.replace(spaces["hq"], revision="99.0", slot_minutes=30)
        return await execute(*args, **named)

    node.replica.execute = changing  # type: ignore[method-assign]
    answer = await node.post(BOOKINGS, AT_TEN, token, Idempotency_Key="k")
    assert (answer.status, calls) == (201, 2)
    assert (await answer.json())["ends_at"] == "2026-12-01T10:30:00+03:00"
    assert len(state.bookings.by_id) == 1


async def test_retry_gets_original_response_although_its_local_time_no_longer_exists(node: Node) -> None:
    token = await node.user()
    body = {"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq"}
    once = await (await node.post("/book", body, token, Idempotency_Key="k")).json()
    skipped = ApiError("nonexistent-time")
    with patch("deskraft.api.booking.bookings.short_routes.cell_of_local", side_effect=skipped):
        index = node.replica.applied_index
        again = await node.post("/book", body, token, Idempotency_Key="k")
        assert (again.status, await again.json()) == (201, once)
        other = body | {"time": "11:00"}
        await expect_problem(await node.post("/book", other, token, Idempotency_Key="k"), 422, "key-reused")
        await expect_problem(await node.post("/book", body, token, Idempotency_Key="new"), 422, skipped.code)
        assert node.replica.applied_index == index, "no command was written to the log"
        await node.post("/api/v1/auth/logout", None, token)
        refused = await node.post("/book", body, token, Idempotency_Key="new")
        await expect_problem(refused, 401, "unauthenticated")


async def test_retry_on_a_lagging_node_gets_the_original_response_instead_of_a_refusal(node: Node) -> None:
    token, replica = await node.user(), node.replica
    body = {"seat": "A1", "date": "2026-12-01", "time": "10:00", "space": "hq"}
    with patch.object(replica, "execute", side_effect=OutcomeUnknownError) as first_attempt:
        await expect_problem(
            await node.post("/book", body, token, Idempotency_Key="k"), 503, "outcome-unknown"
        )

    async def catch_up(_timeout_seconds: float) -> int:
        """Apply the first attempt, which the other nodes have committed."""
        return (await replica.execute(*first_attempt.call_args.args, **first_attempt.call_args.kwargs)).index

    skipped = ApiError("nonexistent-time")
    with (
        patch("deskraft.api.booking.bookings.short_routes.cell_of_local", side_effect=skipped),
        patch.object(replica, "read_index", catch_up),
    ):
        assert (await node.post("/book", body, token, Idempotency_Key="k")).status == 201


# Listing and pagination.


async def test_history_pages_are_newest_first_and_do_not_overlap(node: Node) -> None:
    token = await node.user()
    made = []
    for hour in range(8, 15):
        body = AT_TEN | {"starts_at": f"2026-12-01T{hour:02}:00:00+03:00"}
        made.append((await (await node.post(BOOKINGS, body, token)).json())["id"])
    seen: list[str] = []
    path = "/history?limit=3&status=confirmed"
    for size in (3, 3, 1):
        answer = await node.get(path, token)
        page = await answer.json()
        assert size == len(page["items"])
        seen += [item["id"] for item in page["items"]]
        if page["next"] is None:
            assert "Link" not in answer.headers
            break
        link = answer.headers["Link"]
        assert link.startswith("</history?limit=3&status=confirmed&cursor=") and link.endswith(
            '>; rel="next"'
        )
        path = link[1 : link.index(">")]
    assert made[::-1] == seen


async def test_full_last_page_has_no_next_cursor(node: Node) -> None:
    token = await node.user()
    for hour in (8, 9):
        await node.post(BOOKINGS, AT_TEN | {"starts_at": f"2026-12-01T{hour:02}:00:00+03:00"}, token)
    assert (await (await node.get("/history?limit=2", token)).json())["next"] is None


@pytest.mark.parametrize(
    ("query", "name"),
    [
        ("limit=0", "limit"), ("limit=201", "limit"), ("limit=x", "limit"), ("limit=-1", "limit"), ("limit=%D9%A1", "limit"),
        ("limit=" + "9" * 5000, "limit"), ("cursor=", "cursor"), ("cursor=x", "cursor"), ("cursor=0.nothing", "cursor"),
        ("cursor=" + "x" * 300, "cursor"), ("when=never", "when"), ("status=lost", "status"), ("consistency=eventual", "consistency"),
        ("limit=1&limit=2", "limit"), ("colour=red", "colour"), ("when=past%00", "when"),
    ],
)  # fmt: skip
async def test_invalid_list_query_parameter_returns_422(node: Node, query: str, name: str) -> None:
    token = await node.user()
    for path in (BOOKINGS, "/history"):
        problem = await expect_problem(await node.get(f"{path}?{query}", token), 422, "invalid-parameter")
        assert name == problem["parameter"]


async def test_short_booking_refuses_a_name_that_two_seats_have(node: Node) -> None:
    admin = await node.admin()
    for seat_id in ("A1", "A2"):
        assert (await node.patch(f"/api/v1/admin/spaces/hq/seats/{seat_id}", {"label": "Booth"}, admin)).ok
    response = await node.post("/book", {"seat": "booth", "date": "2026-12-01", "time": "10:00"}, admin)
    problem = await expect_problem(response, 422, "invalid-body")
    assert problem["errors"] == [{"pointer": "/seat", "detail": "matches several seats: A1, A2"}]
