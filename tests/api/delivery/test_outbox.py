"""Tests for the admin routes that manage outbox sinks and dead letters."""

from datetime import datetime
from typing import Any

import pytest

from deskraft.statemachine.delivery.sinks.model import HoldBack, MoveToDeadLetter
from tests.api.conftest import Node, expect_problem
from tests.api.support.bookings import book_two_hours
from tests.api.support.delivery import last_event_position, settle_sink

SINKS = "/api/v1/admin/sinks"
HOOK = {"url": "https://hooks.example.org/in", "types": ["deskraft.booking"], "description": "doors"}


async def created(node: Node, token: str) -> str:
    answer = await node.post("/api/v1/admin/webhooks", HOOK, token)
    assert answer.status == 201, await answer.text()
    return str((await answer.json())["id"])


@pytest.fixture(autouse=True)
def no_resolver(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make DNS lookups fail, so that the example host names are never resolved."""

    async def resolve(*_: Any, **__: Any) -> list[Any]:
        raise OSError("no such name here")

    monkeypatch.setattr("aiohttp.ThreadedResolver.resolve", resolve)


async def test_event_delivery_destination_can_be_listed_paused_resumed_and_deleted(node: Node) -> None:
    token = await node.admin()
    sink_id = await created(node, token)
    path = f"{SINKS}/{sink_id}"
    view = await (await node.get(path, token)).json()
    assert (view["kind"], view["state"], view["behind"], view["url"]) == ("webhook", "active", 1, HOOK["url"])
    for act, state in (("pause", "paused"), ("resume", "active")):
        assert (await (await node.post(f"{path}/{act}", None, token)).json())["state"] == state
    listed = await (await node.get(SINKS, token)).json()
    assert [each["id"] for each in listed["items"]] == [sink_id]
    assert (await node.delete(path, token)).status == 204
    await expect_problem(await node.get(path, token), 404, "sink-not-found")
    audit = await (await node.get("/api/v1/admin/audit", token)).json()
    assert [record["what"] for record in audit["items"]] == [
        f"sink-{what}" for what in ("removed", "resumed", "paused", "created")
    ]


async def test_dead_letters_are_shown_replayed_and_dropped(node: Node) -> None:
    token = await node.admin()
    sink_id = await created(node, token)
    places = []
    for seat in ("A1", "A2"):
        await book_two_hours(node, token, seat)
        places.append(last_event_position(node))
    buried = tuple(MoveToDeadLetter(place, 12, "answered 500") for place in places)
    assert (await settle_sink(node, sink_id, cursor=places[-1], buried=buried)).ok
    path = f"{SINKS}/{sink_id}/dead-letters"
    page = await (await node.get(f"{path}?limit=1", token)).json()
    (email,) = page["items"]
    assert (email["why"], email["event"]["type"]) == ("answered 500", "deskraft.booking.confirmed")
    rest = await (await node.get(f"{path}?cursor={page['next']}", token)).json()
    assert [each["id"] for each in rest["items"]] == [f"{places[1][0]}.{places[1][1]}"]
    assert await (await node.post(f"{path}/replay", {"ids": [email["id"]]}, token)).json() == {"count": 1}
    assert await (await node.post(f"{path}/drop", None, token)).json() == {"count": 1}
    view = await (await node.get(f"{SINKS}/{sink_id}", token)).json()
    assert (view["held"], view["dead_letters"], view["next_attempt_at"] is not None) == (1, 0, True)
    metrics = await (await node.get("/metrics")).text()
    assert f'deskraft_outbox_held{{sink="{sink_id}",kind="webhook"}} 1' in metrics


async def test_next_attempt_ignores_an_event_that_waits_behind_another_and_is_never_past(node: Node) -> None:
    token = await node.admin()
    sink_id = await created(node, token)
    await book_two_hours(node, token, "A1")
    (booking_id,), booked = node.replica.state.bookings.by_id, last_event_position(node)
    assert (await node.post(f"/api/v1/bookings/{booking_id}/cancel", {}, token)).ok
    cancelled, now_ms = last_event_position(node), node.replica.now_ms()
    held = HoldBack(booked, 1, now_ms + 60_000, "answered 500"), HoldBack(cancelled, 0, now_ms, "")
    assert (await settle_sink(node, sink_id, cursor=cancelled, held=held)).ok
    for seconds, due_ms in ((30, now_ms + 60_000), (60, now_ms + 90_000)):
        node.replica.advance(seconds)
        view = await (await node.get(f"{SINKS}/{sink_id}", token)).json()
        assert datetime.fromisoformat(view["next_attempt_at"]).timestamp() == due_ms // 1000


async def test_disabled_gauge_is_set_for_a_gone_receiver_but_not_for_a_pause(node: Node) -> None:
    token = await node.admin()
    sink_id = await created(node, token)
    gauge = f'deskraft_outbox_disabled{{sink="{sink_id}",kind="webhook"}}'
    assert (await settle_sink(node, sink_id, gone="answered 410 Gone")).ok
    assert f"{gauge} 1" in await (await node.get("/metrics")).text()
    for act in ("resume", "pause"):
        assert (await node.post(f"{SINKS}/{sink_id}/{act}", None, token)).status == 200
        assert f"{gauge} 0" in await (await node.get("/metrics")).text()


async def test_empty_or_malformed_dead_letter_ids_are_rejected(node: Node) -> None:
    """Only an omitted `ids` field selects all dead letters; an empty list or null does not."""
    token = await node.admin()
    sink_id = await created(node, token)
    await book_two_hours(node, token, "A1")
    place = last_event_position(node)
    assert (
        await settle_sink(node, sink_id, cursor=place, buried=(MoveToDeadLetter(place, 12, "answered 500"),))
    ).ok
    for ids in ([], None, ["1180.0\n"], ["1180"], "1180.0"):
        for act in ("drop", "replay"):
            answer = await node.post(f"{SINKS}/{sink_id}/dead-letters/{act}", {"ids": ids}, token)
            problem = await expect_problem(answer, 422, "invalid-body")
            assert problem["errors"][0]["pointer"].startswith("/ids"), problem
    view = await (await node.get(f"{SINKS}/{sink_id}", token)).json()
    assert (view["held"], view["dead_letters"]) == (0, 1)


async def test_only_administrators_see_event_delivery_destinations(node: Node) -> None:
    token, root = await node.user(), await node.admin()
    path = f"{SINKS}/{await created(node, root)}"
    for read in (SINKS, path, f"{path}/dead-letters"):
        await expect_problem(await node.get(read, token), 403, "forbidden")
        await expect_problem(await node.get(read), 401, "unauthenticated")
    for write, body in (
        ("pause", None),
        ("resume", None),
        ("dead-letters/drop", None),
    ):
        await expect_problem(await node.post(f"{path}/{write}", body, token), 403, "forbidden")
    await expect_problem(await node.delete(path, token), 403, "forbidden")
