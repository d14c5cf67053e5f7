"""Tests event delivery from a real cluster to webhooks and a real nats-server, while both fail and the leader is killed.

At the end, the deliveries are compared with the event feed. The webhooks must have received exactly the committed events, with
signatures that the reference library accepts, and the broker must hold each event once.
"""

import contextlib
import signal
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import nats
import pytest
from aiohttp import web
from standardwebhooks.webhooks import WebhookVerificationError

from deskraft.client._async_client import Client
from deskraft.client.admin.webhooks import Webhook, WebhookWithSecret
from deskraft.client.errors import Refused
from deskraft.client.events import FeedEvent
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    ProcessCluster,
    patched,
    running_cluster,
)
from scripts.tools.servers.nats_server import NatsServer, nats_server
from scripts.tools.servers.receiver import Behaviour, Received, Receiver, hang, receiving, responding
from tests.integration.support.clusters import feed_of, wait_until

NOTICE_SECONDS = 60.0  # The first retry comes within 6 s, and the second within 18 s.
SHORT_PAUSES = """
import functools
from deskraft.node.delivery import sink_scheduler
from deskraft.node.delivery.transports import factory
sink_scheduler.RETRY_BASE_MS, sink_scheduler.AWAY_BASE_SECONDS = 500, 0.1
factory.WebhookPoster = functools.partial(factory.WebhookPoster, total_seconds=3.0)
"""
STARTS = datetime.now(UTC).replace(minute=0, second=0, microsecond=0) + timedelta(days=2)


def place_of(text: str) -> tuple[int, int]:
    """Parse an event id into a sortable (log index, position) tuple."""
    index, _, position = text.partition(".")
    return int(index), int(position)


class Booker:
    """Makes bookings, each on a new day so that they never conflict."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._taken = 0

    async def book(self, count: int, space: str = "hq", seat: str = "A1") -> list[str]:
        """Make `count` bookings, cancel every second one, and return all their ids."""
        ids = []
        for number in range(count):
            self._taken += 1
            start = STARTS.replace(hour=9) + timedelta(days=self._taken)
            booking = await self._client.book(space, seat, start)
            ids.append(booking.id)
            if number % 2:
                await self._client.cancel(booking.id)
        return ids


class Sickly:
    """A webhook handler that applies each of the given failure behaviours once, in order, and then responds with 204."""

    def __init__(self, *ways: Behaviour) -> None:
        self._ways = list(ways)

    async def __call__(self, request: web.Request) -> web.StreamResponse:
        return await (self._ways.pop(0) if self._ways else responding(204))(request)


async def cut(request: web.Request) -> web.StreamResponse:
    """Abort the connection without sending a response."""
    assert request.transport is not None
    request.transport.abort()
    return web.Response()


async def about(receiver: Receiver, ids: list[str], seconds: float = NOTICE_SECONDS) -> None:
    """Wait until the receiver has got an event for each of the given booking ids."""

    def is_reported() -> bool:
        seen = b"\n".join(each.body for each in receiver.received)
        return all(booking_id.encode() in seen for booking_id in ids)

    await receiver.until(is_reported, seconds)


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "pauses", [pytest.param(SHORT_PAUSES, id="short"), pytest.param("", id="real", marks=pytest.mark.nightly)]
)
async def test_webhooks_and_broker_get_all_events_despite_failures(tmp_path: Path, pauses: str) -> None:
    async with nats_server(tmp_path) as broker, receiving() as everything, receiving() as neva:
        outside = {
            "nats": {"servers": [broker.url]},
            "outbox": {"webhook_allow": [f"127.0.0.1:{everything.port}", f"127.0.0.1:{neva.port}"]},
        }
        async with (
            running_cluster(tmp_path, extra=outside, program=(*patched(pauses), "node")) as cluster,
            Client(cluster.urls) as admin,
        ):
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            all_hook, neva_hook = await _create(admin, everything, neva)
            booker = Booker(admin)
            await _bad_responses(booker, admin, everything, all_hook)
            await _away_and_back(booker, everything, broker, cluster)
            secrets = await _two_secrets(booker, admin, everything, all_hook)
            await _gone_and_resumed(booker, admin, everything, all_hook)
            await about(neva, await booker.book(4, "neva", "W1"))
            await _check(admin, broker, (everything, all_hook, secrets), (neva, neva_hook))
            cluster.assert_no_traceback()


async def _create(
    admin: Client, everything: Receiver, neva: Receiver
) -> tuple[WebhookWithSecret, WebhookWithSecret]:
    for url in ("http://127.0.0.1:1/", "http://localhost:1/", "http://[::ffff:7f00:1]/"):
        with pytest.raises(Refused) as refused:
            await admin.webhooks.create(url)
        assert refused.value.code == "invalid-body"
    all_hook = await admin.webhooks.create(everything.url)
    neva_hook = await admin.webhooks.create(neva.url, types=["deskraft.booking"], space_ids=["neva"])
    result = await admin.webhooks.test(neva_hook.id)
    assert result.delivered, result
    assert neva.received.pop().verify(neva_hook.secret)["type"] == "deskraft.webhook.test"
    return all_hook, neva_hook


async def _bad_responses(booker: Booker, admin: Client, receiver: Receiver, hook: Webhook) -> None:
    """Check that errors, hangs, redirects and dropped connections cause a retry, and block neither other events nor bookings."""
    await about(receiver, await booker.book(1))
    receiver.behave = Sickly(
        responding(500), hang, responding(302, Location="/elsewhere"), cut, responding(400, Retry_After="1")
    )
    await about(receiver, await booker.book(10))

    async def healed() -> bool:
        found = await admin.webhooks.get(hook.id)
        return found.waiting == 0 and found.troubled_since is None

    await wait_until(healed, "what failed was tried again", NOTICE_SECONDS)
    assert {each.path for each in receiver.received} == {"/hook"}, "a redirect is not followed"
    assert (await admin.webhooks.get(hook.id)).dead_letters == 0


async def _away_and_back(
    booker: Booker, receiver: Receiver, broker: NatsServer, cluster: ProcessCluster
) -> None:
    """Check that events are still delivered after the leader is killed while both the broker and the receiver are down."""
    broker.stop(signal.SIGKILL)
    receiver.behave = responding(503)
    ids = await booker.book(6)
    leader = await cluster.wait_for_leader()
    leader.kill()
    await cluster.wait_for_leader()
    ids += await booker.book(6)
    receiver.behave = None
    await broker.start()
    leader.start()
    await about(receiver, ids)
    await cluster.wait_until_ready()


async def _two_secrets(
    booker: Booker, admin: Client, receiver: Receiver, hook: WebhookWithSecret
) -> tuple[str, str]:
    """Rotate the webhook secret, check that deliveries verify with both secrets during the overlap, and return both."""
    rotated = await admin.webhooks.rotate(hook.id, overlap_hours=1)
    assert rotated.secret != hook.secret and rotated.old_secret_until is not None
    ids = await booker.book(2)
    await about(receiver, ids)
    both = [each for each in receiver.received if ids[0].encode() in each.body]
    for sent in both:
        assert sent.verify(hook.secret) == sent.verify(rotated.secret)
    return hook.secret, rotated.secret


async def _gone_and_resumed(booker: Booker, admin: Client, receiver: Receiver, hook: Webhook) -> None:
    """Check that a 410 response disables the webhook, and that delivery continues from its cursor once it is resumed."""
    receiver.behave = responding(410)
    ids = await booker.book(2)

    async def disabled() -> bool:
        return (await admin.webhooks.get(hook.id)).state == "disabled"

    await wait_until(disabled, "410 disables")
    later = await booker.book(2)
    receiver.behave = None
    seen = b"\n".join(each.body for each in receiver.received)
    assert not any(booking_id.encode() in seen for booking_id in later), "nothing is sent to one who is gone"
    assert (await admin.webhooks.get(hook.id)).why == "answered 410 Gone"
    assert [email.id async for email in admin.sinks.letters(hook.id)] == []
    assert (await admin.sinks.replay(hook.id), await admin.sinks.drop(hook.id, ["1.0"])) == (0, 0)
    assert (await admin.sinks.resume(hook.id)).state == "active"
    assert (await admin.sinks.pause(hook.id)).state == "paused"
    assert (await admin.sinks.get(hook.id)).state == "paused"
    assert (await admin.webhooks.resume(hook.id)).state == "active"
    await about(receiver, ids + later)


async def _check(
    admin: Client,
    broker: NatsServer,
    all_reported: tuple[Receiver, Webhook, tuple[str, str]],
    neva_notified: tuple[Receiver, WebhookWithSecret],
) -> None:
    """Check that the receivers and the broker got exactly the feed's events, and the receivers in order per subject."""
    feed = await feed_of(admin)
    everything, all_hook, secrets = all_reported
    since = place_of(all_hook.told_through)
    wanted = [event for event in feed if place_of(event.id) > since]
    await everything.until(
        lambda: {event.id for event in wanted} <= {each.id for each in everything.received}, NOTICE_SECONDS
    )
    _compare(everything.received, wanted, secrets)
    neva, neva_hook = neva_notified
    bookings = [
        event
        for event in wanted
        if event.type.startswith("deskraft.booking.") and event.data.get("space_id") == "neva"
    ]
    assert len(bookings) == 6
    await neva.until(lambda: len({each.id for each in neva.received}) >= len(bookings), NOTICE_SECONDS)
    _compare(neva.received, bookings, (neva_hook.secret,))
    client = await nats.connect(broker.url, allow_reconnect=False)
    try:
        stream = client.jetstream()

        async def caught_up() -> bool:
            return (await stream.stream_info("DESKRAFT")).state.messages >= len(feed)

        await wait_until(caught_up, "the broker has every event", NOTICE_SECONDS)
        count = (await stream.stream_info("DESKRAFT")).state.messages
        messages = [await stream.get_msg("DESKRAFT", seq) for seq in range(1, count + 1)]
    finally:
        await client.close()
    published = [str((message.headers or {})["Nats-Msg-Id"]) for message in messages]
    assert len(published) == len(set(published)), "once each"
    assert {f"test/{event.id}" for event in feed} == set(published)


def _compare(received: list[Received], wanted: list[FeedEvent], secrets: tuple[str, ...]) -> None:
    """Assert that the deliveries match `wanted`, are signed with one of `secrets`, and first arrived in order per subject."""
    assert {each.id for each in received} == {event.id for event in wanted}
    first: dict[str, dict[str, Any]] = {}
    for sent in received:
        content: dict[str, Any] = _verified(sent, secrets)
        assert content["id"] == sent.id
        first.setdefault(sent.id, content)
    for event in wanted:
        assert (first[event.id]["type"], first[event.id]["data"]) == (event.type, event.data)
    came: dict[str, list[tuple[int, int]]] = {}
    for event_id, content in first.items():
        came.setdefault(content["subject"], []).append(place_of(event_id))
    for subject, places in came.items():
        assert places == sorted(places), subject


def _verified(sent: Received, secrets: tuple[str, ...]) -> dict[str, Any]:
    for secret in secrets[:-1]:
        with contextlib.suppress(WebhookVerificationError):
            return sent.verify(secret)
    return sent.verify(secrets[-1])
