"""Tests for managing webhooks over HTTP: authorisation, validation, the one-time secret and test events."""

import json
import re
from datetime import UTC, datetime
from typing import Any

import pytest
from msgspec import structs
from standardwebhooks.webhooks import Webhook

from deskraft.api.app import SERVICES
from deskraft.api.auth.key_upkeep import maintain_keys
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.chat.messages import line_about
from deskraft.statemachine.booking.bookings.model import BookingCancelled
from scripts.tools.servers.receiver import Received, hang, receiving, responding
from tests.api.conftest import (
    HOOK_HOST,
    HOOK_URL,
    Node,
    expect_problem,
)
from tests.api.support.accounts import id_of
from tests.api.support.bookings import create_booking
from tests.api.support.paths import BOOKINGS, WEBHOOKS


async def create(node: Node, token: str, url: str = HOOK_URL, **given: Any) -> dict[str, Any]:
    answer = await node.post(WEBHOOKS, {"url": url, **given}, token)
    assert answer.status == 201, await answer.text()
    made: dict[str, Any] = await answer.json()
    assert answer.headers["Location"] == f"{WEBHOOKS}/{made['id']}"
    return made


async def body_of(node: Node, path: str, token: str) -> dict[str, Any]:
    answer = await node.get(path, token)
    assert answer.status == 200, await answer.text()
    body: dict[str, Any] = await answer.json()
    return body


def key_of(secret: str, sent: Received) -> bool:
    """Return whether the request carries the signature that the reference library computes with the secret.

    The function signs instead of verifying, because the test clock is frozen and would fail the timestamp check.
    """
    at = datetime.fromtimestamp(int(sent.headers["webhook-timestamp"]), UTC)
    return Webhook(secret).sign(sent.id, at, sent.body.decode()) in sent.headers["webhook-signature"].split(
        " "
    )


@pytest.mark.usefixtures("loopback_webhooks")
async def test_webhook_is_created_updated_paused_and_deleted(node: Node) -> None:
    admin = await node.admin()
    made = await create(node, admin, description="Billing", types=["deskraft.booking"], space_ids=["hq"])
    assert made["secret"].startswith("whsec_") and made["state"] == "active"
    path = f"{WEBHOOKS}/{made['id']}"
    shown = await body_of(node, path, admin)
    assert {**shown, "secret": made["secret"]} == made
    assert (shown["url"], shown["types"], shown["space_ids"]) == (HOOK_URL, ["deskraft.booking"], ["hq"])
    assert (await body_of(node, WEBHOOKS, admin))["items"] == [shown]
    changed = await (await node.patch(path, {"types": [], "description": ""}, admin)).json()
    assert (changed["types"], changed["description"], changed["space_ids"]) == ([], "", ["hq"])
    for state in ("paused", "active", "active"):
        assert (await (await node.patch(path, {"state": state}, admin)).json())["state"] == state
    problem = await expect_problem(
        await node.patch(path, {"state": "active", "url": HOOK_URL}, admin), 422, "invalid-body"
    )
    assert problem["errors"][0]["pointer"] == "/state"
    assert (await node.delete(path, admin)).status == 204
    await expect_problem(await node.get(path, admin), 404, "sink-not-found")
    for answer in (
        await node.patch(path, {"state": "paused"}, admin),
        await node.post(f"{path}/rotate", None, admin),
        await node.post(f"{path}/test", None, admin),
        await node.delete(path, admin),
    ):
        await expect_problem(answer, 404, "sink-not-found")


@pytest.mark.usefixtures("loopback_webhooks")
async def test_webhook_secret_is_shown_only_on_creation_and_rotation(node: Node) -> None:
    admin = await node.admin()
    answers = [await node.post(WEBHOOKS, {"url": HOOK_URL}, admin, Idempotency_Key="k") for _ in range(2)]
    first, again = [await answer.json() for answer in answers]
    assert first == again
    path = f"{WEBHOOKS}/{first['id']}"
    rotations = [
        await (await node.post(f"{path}/rotate", {"overlap_hours": 1}, admin, Idempotency_Key="r")).json()
        for _ in range(2)
    ]
    assert rotations[0]["secret"] == rotations[1]["secret"] != first["secret"]
    assert rotations[0]["old_secret_until"].startswith("2026-11-22T13:00:00")
    ended = await (await node.post(f"{path}/rotate", {"overlap_hours": 0}, admin)).json()
    assert ended["old_secret_until"] is None
    assert "secret" not in await body_of(node, path, admin)


@pytest.mark.usefixtures("loopback_webhooks")
async def test_webhook_routes_require_admin(node: Node) -> None:
    admin, user = await node.admin(), await node.user()
    path = f"{WEBHOOKS}/{(await create(node, admin))['id']}"
    for answer in (
        await node.get(WEBHOOKS, user),
        await node.get(path, user),
        await node.post(WEBHOOKS, {"url": HOOK_URL}, user),
        await node.patch(path, {"state": "paused"}, user),
        await node.delete(path, user),
        await node.post(f"{path}/rotate", None, user),
        await node.post(f"{path}/test", None, user),
    ):
        await expect_problem(answer, 403, "forbidden")
    await expect_problem(await node.get(WEBHOOKS), 401, "unauthenticated")


@pytest.mark.parametrize(
    ("body", "pointer"),
    [
        ({"url": "http://127.0.0.1/"}, "/url"),
        ({"url": "http://localhost:8001/"}, "/url"),
        ({"url": "http://[::ffff:127.0.0.1]/"}, "/url"),
        ({"url": f"https://user:word@{HOOK_HOST}/"}, "/url"),
        ({"url": f"ftp://{HOOK_HOST}/"}, "/url"),
        ({"url": f"https://{HOOK_HOST}/" + "a" * 1024}, "/url"),
        ({"url": HOOK_URL, "types": ["booking"]}, "/types/0"),
        ({"url": HOOK_URL, "types": ["deskraft"]}, "/types/0"),
        ({"url": HOOK_URL, "types": ["deskraft."]}, "/types/0"),
        ({"url": HOOK_URL, "space_ids": ["nowhere"]}, "/space_ids/0"),
        ({}, "/url"),
    ],
)
@pytest.mark.usefixtures("loopback_webhooks")
async def test_private_url_or_invalid_webhook_filter_is_rejected(
    node: Node, body: dict[str, Any], pointer: str
) -> None:
    admin = await node.admin()
    problem = await expect_problem(await node.post(WEBHOOKS, body, admin), 422, "invalid-body")
    assert problem["errors"][0]["pointer"] == pointer
    made = await create(node, admin)
    if body:
        changed = await node.patch(f"{WEBHOOKS}/{made['id']}", body, admin)
        await expect_problem(changed, 422, "invalid-body")


async def test_webhook_to_a_server_outside_the_allowlist_is_refused_without_a_request(node: Node) -> None:
    async with receiving() as receiver:
        response = await node.post(WEBHOOKS, {"url": receiver.url}, await node.admin())
        problem = await expect_problem(response, 422, "invalid-body")
    assert "loopback" in problem["errors"][0]["detail"]
    assert receiver.received == []


@pytest.mark.system
async def test_webhook_test_event_is_signed_and_sent_without_retry(webhook_node: Node) -> None:
    admin = await webhook_node.admin()
    async with receiving() as receiver:
        made = await create(webhook_node, admin, receiver.url)
        path = f"{WEBHOOKS}/{made['id']}"
        body = await (await webhook_node.post(f"{path}/test", None, admin)).json()
        assert (body["delivered"], body["status"], body["why"]) == (True, 204, None)
        (sent,) = receiver.received
        assert b'"deskraft.webhook.test"' in sent.body and sent.id.startswith("test-")
        assert key_of(made["secret"], sent)
        rotated = await (await webhook_node.post(f"{path}/rotate", None, admin)).json()
        await webhook_node.post(f"{path}/test", None, admin)
        assert key_of(made["secret"], receiver.received[1]) and key_of(
            rotated["secret"], receiver.received[1]
        )
        await webhook_node.post(f"{path}/rotate", {"overlap_hours": 0}, admin)
        await webhook_node.post(f"{path}/test", None, admin)
        assert not key_of(rotated["secret"], receiver.received[2])
        for behave, status, why in (
            (responding(302, Location="/other"), 302, "redirect"),
            (responding(410), 410, "Gone"),
            (hang, None, "no answer"),
        ):
            receiver.behave = behave
            answer = await webhook_node.post(f"{path}/test", None, admin)
            body = await answer.json()
            assert (answer.status, body["delivered"], body["status"]) == (200, False, status)
            assert why in body["why"]
        assert (await body_of(webhook_node, path, admin))["state"] == "active"


async def test_sending_test_event_to_webhook_fails_if_cluster_secret_was_replaced(webhook_node: Node) -> None:
    admin = await webhook_node.admin()
    path = f"{WEBHOOKS}/{(await create(webhook_node, admin))['id']}"
    other = Keyring(["another line, that has taken the place of the first"])
    services = webhook_node.client.app[SERVICES]
    services.features[WebhookTools] = WebhookTools(other, ())
    await expect_problem(await webhook_node.post(f"{path}/test", None, admin), 409, "signing-key-lost")
    assert (await webhook_node.post(f"{path}/rotate", None, admin)).status == 200


async def test_chat_webhook_sends_test_event_as_chat_message(webhook_node: Node) -> None:
    """The `chat` setting is returned on creation and survives an update of other fields."""
    admin = await webhook_node.admin()
    async with receiving() as receiver:
        body = {"url": receiver.url, "chat": "slack", "language": "ru"}
        made = await (await webhook_node.post(WEBHOOKS, body, admin)).json()
        assert made["chat"] == "slack"
        changed = await webhook_node.patch(f"{WEBHOOKS}/{made['id']}", {"description": "the lobby"}, admin)
        assert (await changed.json())["chat"] == "slack"
        assert (await (await webhook_node.post(f"{WEBHOOKS}/{made['id']}/test", {}, admin)).json())[
            "delivered"
        ]
        assert json.loads(receiver.received[0].body) == {"text": "Deskraft: это проверка."}


async def test_chat_says_that_the_booking_of_a_person_who_has_left_ended_early(node: Node) -> None:
    booking = await create_booking(node, await node.user(), slots=3)
    node.replica.set_clock("2026-12-01T10:20:00+03:00")
    admin = await node.admin()
    assert (await node.post(f"{BOOKINGS}/{booking['id']}/free", {}, admin)).ok
    state = node.replica.state
    event = BookingCancelled(state.bookings.by_id[booking["id"]], await id_of(node, admin), state.now_ms)
    assert re.fullmatch(
        "Ended early: Desk A1, .* 10:00–10:20 .* ← .* 10:00–13:00 .*", line_about(event, state, "en")
    )


async def test_chat_webhook_url_is_stored_encrypted(webhook_node: Node) -> None:
    admin, services, state = (
        await webhook_node.admin(),
        webhook_node.client.app[SERVICES],
        webhook_node.replica.state,
    )
    async with receiving() as receiver:
        url = f"{receiver.url}/T0/token"
        made = await create(webhook_node, admin, f"{receiver.url}/old-token", chat="slack")
        path = f"{WEBHOOKS}/{made['id']}"
        assert "token" not in repr(state.outbox.sinks)
        for change in ({"url": url}, {"description": "Front desk"}):
            assert (await (await webhook_node.patch(path, change, admin)).json())["url"] == url
            assert "token" not in repr(state.outbox.sinks)

        sink = state.outbox.sinks[made["id"]]  # Store the URL in plain text, as rules version 2 did.
        state.outbox.put_sink(
            structs.replace(sink, webhook=structs.replace(sink.webhook, url=url, sealed_url=b""))
        )
        await maintain_keys(services)
        assert "token" not in repr(state.outbox.sinks)
        assert (await webhook_node.post(f"{path}/test", {}, admin)).ok
        assert receiver.received[-1].path.endswith("/T0/token")
