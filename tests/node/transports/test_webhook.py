"""Tests of signed webhook POSTs: verification with the Standard Webhooks reference library, and handling of misbehaving receivers."""

import asyncio
import base64
import gzip
import json
import socket
import ssl
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from email.utils import formatdate
from typing import Any

import msgspec
import pytest
import trustme
from aiohttp import web
from aiohttp.abc import AbstractResolver, ResolveResult
from standardwebhooks.webhooks import WebhookVerificationError

from deskraft.node.config import data_keys
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.chat.messages import payload_of
from deskraft.node.delivery.chat.urls import LOST, label_of, masked_url
from deskraft.node.delivery.cloudevents import cloud_event, to_public_event
from deskraft.node.delivery.transports import Delivered, Delivery, PermanentFailure, Retry
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts
from deskraft.node.delivery.transports.webhook import (
    MAX_BODY_BYTES,
    PostFailedError,
    WebhookMessage,
    WebhookPoster,
    WebhookResponse,
    WebhookTransport,
    result_of,
)
from deskraft.node.delivery.transports.webhook_signature import SigningKeys
from deskraft.statemachine.accounts.registration.model import UserRegistered
from deskraft.statemachine.delivery.sinks.model import Chat, Sink, Webhook, WebhookKey
from deskraft.statemachine.state import State
from scripts.tools.members.every_event import EVERY_EVENT
from scripts.tools.servers.receiver import Received, Receiver, hang, receiving, responding
from tests.node.transports.support.deliveries import KEY_NAME, KEYS, PAYLOAD, RAW_KEY, SHOWN_KEY, key_of

LOOPBACK = AllowedHosts.of(["127.0.0.1"])


def message(event_id: str, at_seconds: float | None = None) -> WebhookMessage:
    """Return a test message with the timestamp `at_seconds`, by default the current time."""
    return WebhookMessage(event_id, int(1000 * (time.time() if at_seconds is None else at_seconds)), PAYLOAD)


@asynccontextmanager
async def posting(allowed: AllowedHosts = LOOPBACK, **settings: Any) -> AsyncIterator[WebhookPoster]:
    poster = WebhookPoster(allowed, **settings)
    try:
        yield poster
    finally:
        await poster.close()


async def test_reference_library_verifies_webhook_signature() -> None:
    async with receiving() as receiver, posting() as poster:
        answer = await poster.post(receiver.url, message("7.0"), [RAW_KEY])
        assert answer.status == 204
        sent = receiver.received[0]
        assert sent.id == "7.0" and sent.body == PAYLOAD
        assert sent.headers["content-type"].startswith("application/cloudevents+json")
        assert sent.verify(SHOWN_KEY) == json.loads(PAYLOAD)


def test_signature_matches_openssl_test_vector() -> None:
    """The other tests sign and verify with the same library, so this one pins an independent HMAC-SHA256 of `id.timestamp.body`."""
    sent = WebhookMessage("msg_p5jXN8AQM9LWM0D4loKWxJek", 1_614_265_330_999, b'{"test": 2432232314}')
    key = base64.b64decode("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
    headers = sent.headers([key, key])
    assert headers["webhook-timestamp"] == "1614265330"
    assert headers["webhook-signature"] == " ".join(["v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="] * 2)


async def test_tampered_or_stale_webhook_fails_verification() -> None:
    async with receiving() as receiver, posting() as poster:
        await poster.post(receiver.url, message("7.0"), [RAW_KEY])
        sent = receiver.received[0]
        now = int(sent.headers["webhook-timestamp"])
        for changed in (
            Received("/", sent.headers, sent.body.replace(b"1.0", b"1.1")),
            Received("/", sent.headers | {"webhook-id": "7.1"}, sent.body),
            Received("/", sent.headers | {"webhook-timestamp": str(now - 1)}, sent.body),
        ):
            with pytest.raises(WebhookVerificationError):
                changed.verify(SHOWN_KEY)
    async with receiving() as receiver, posting() as poster:
        await poster.post(receiver.url, message("7.0", time.time() - 600), [RAW_KEY])
        with pytest.raises(WebhookVerificationError, match="too old"):
            receiver.received[0].verify(SHOWN_KEY)


async def test_both_keys_sign_during_key_rotation() -> None:
    other = KEYS.new_name()
    raw, shown = key_of(other)
    assert shown != SHOWN_KEY
    async with receiving() as receiver, posting() as poster:
        await poster.post(receiver.url, message("7.0"), [raw, RAW_KEY])
        receiver.received[0].verify(SHOWN_KEY)
        receiver.received[0].verify(shown)
        await poster.post(receiver.url, message("7.0"), [raw])
        receiver.received[1].verify(shown)
        with pytest.raises(WebhookVerificationError):
            receiver.received[1].verify(SHOWN_KEY)


def test_signing_key_is_bound_to_endpoint_and_cluster_secret() -> None:
    assert KEYS.raw("wh2", KEY_NAME) != RAW_KEY
    lines = ["another line of the members' secret file", "a line of the members' secret file, long enough"]
    assert SigningKeys(Keyring(lines)).raw("wh1", KEY_NAME) == RAW_KEY
    assert SigningKeys(Keyring(lines)).new_name().split(".")[0] != KEY_NAME.split(".")[0]
    assert SigningKeys(Keyring(lines[:1])).raw("wh1", KEY_NAME) is None
    for invalid in ("", "x", KEY_NAME + "0", KEY_NAME.upper()):
        assert KEYS.shown("wh1", invalid) is None


@pytest.mark.parametrize("status", [200, 201, 202, 204, 299])
async def test_any_2xx_is_success(status: int) -> None:
    async with receiving() as receiver, posting() as poster:
        receiver.behave = responding(status)
        assert result_of(await poster.post(receiver.url, message("1.0"), [RAW_KEY])) == Delivered()


@pytest.mark.parametrize("status", [301, 302, 303, 307, 308])
async def test_redirect_is_a_failure_and_is_not_followed(status: int) -> None:
    async with receiving() as receiver, posting() as poster:
        receiver.behave = responding(status, Location=f"http://127.0.0.1:{receiver.port}/other")
        answer = await poster.post(receiver.url, message("1.0"), [RAW_KEY])
        assert isinstance(result_of(answer), Retry) and answer.status == status
        assert [sent.path for sent in receiver.received] == ["/hook"]


@pytest.mark.parametrize(
    ("text", "low", "high"),
    [
        ("120", 120_000, 120_000),
        ("0", 0, 0),
        ("in a minute", 30_000, 61_000),
        (formatdate(0, usegmt=True), 0, 0),
        ("9999999999", 86_400_000, 86_400_000),
    ],
)
async def test_retry_after_is_parsed_and_capped_at_one_day(text: str, low: int, high: int) -> None:
    async with receiving() as receiver, posting() as poster:
        in_a_minute = formatdate(time.time() + 60, usegmt=True)
        receiver.behave = responding(503, Retry_After=in_a_minute if text == "in a minute" else text)
        answer = await poster.post(receiver.url, message("1.0"), [RAW_KEY])
        assert answer.retry_after_ms is not None and low <= answer.retry_after_ms <= high + 30_000 * (
            high > low
        )


@pytest.mark.parametrize("text", ["soon", "-1", "1e9", "99999999999", "Mon, 99 Foo 2026", "Ж"])
async def test_invalid_retry_after_is_ignored(text: str) -> None:
    async with receiving() as receiver, posting() as poster:
        receiver.behave = responding(429, Retry_After=text)
        assert (await poster.post(receiver.url, message("1.0"), [RAW_KEY])).retry_after_ms is None


async def test_post_to_hanging_receiver_times_out() -> None:
    async with receiving() as receiver, posting(total_seconds=0.3) as poster:
        receiver.behave = hang
        begun = time.monotonic()
        with pytest.raises(PostFailedError, match="no answer within"):
            await poster.post(receiver.url, message("1.0"), [RAW_KEY])
        assert time.monotonic() - begun < 5


def test_http_status_maps_to_delivery_result() -> None:
    assert result_of(WebhookResponse(410)) == PermanentFailure("answered 410 Gone")
    assert result_of(WebhookResponse(302)) == Retry("answered 302, a redirect, which is not followed")
    assert result_of(WebhookResponse(500, 7_000)) == Retry("answered 500", 7_000)
    assert result_of(WebhookResponse(404)) == Retry("answered 404")
    for status in (429, 502, 503, 504):
        assert result_of(WebhookResponse(status, 1)) == Retry(f"answered {status}", 1, away=True)


async def test_post_failure_reports_whether_receiver_was_reached() -> None:
    """A receiver that fails on one event must not block other events, whereas an unreachable receiver pauses all of them."""
    async with receiving() as receiver, posting(total_seconds=0.3) as poster:
        receiver.behave = hang
        with pytest.raises(PostFailedError) as caught:
            await poster.post(receiver.url, message("1.0"), [RAW_KEY])
        assert caught.value.reached
        gone = receiver.url
    async with posting() as poster:
        for url in (gone, "http://127.0.0.1:0/", "http://10.0.0.1/"):
            with pytest.raises(PostFailedError) as caught:
                await poster.post(url, message("1.0"), [RAW_KEY])
            assert not caught.value.reached
    async with posting(resolver=Silent(), total_seconds=0.2) as poster:
        with pytest.raises(PostFailedError):
            await poster.post("http://silent.test/", message("1.0"), [RAW_KEY])


async def test_webhook_http_client_can_be_reused_after_close() -> None:
    async with receiving() as receiver, posting() as poster:
        for _ in range(2):
            assert (await poster.post(receiver.url, message("1.0"), [RAW_KEY])).status == 204
            await poster.close()


async def test_endless_response_body_is_read_only_up_to_limit() -> None:
    written = 0

    async def endless(request: web.Request) -> web.StreamResponse:
        nonlocal written
        response = web.StreamResponse()
        await response.prepare(request)
        while True:
            await response.write(b"x" * 4096)
            written += 4096
            await asyncio.sleep(0)

    async with receiving() as receiver, posting() as poster:
        receiver.behave = endless
        assert (await poster.post(receiver.url, message("1.0"), [RAW_KEY])).status in (200, 204)
        # The bytes beyond the limit were still in socket buffers when the connection closed.
        assert written < 100 * MAX_BODY_BYTES
        receiver.behave = None
        assert (await poster.post(receiver.url, message("1.1"), [RAW_KEY])).status in (200, 204)


@pytest.mark.slow
async def test_gzip_bomb_response_is_not_decompressed() -> None:
    async def bomb(_: web.Request) -> web.StreamResponse:
        return web.Response(body=gzip.compress(bytes(50 << 20)), headers={"Content-Encoding": "gzip"})

    async with receiving() as receiver, posting() as poster:
        receiver.behave = bomb
        assert (await poster.post(receiver.url, message("1.0"), [RAW_KEY])).status in (200, 204)


async def test_cookies_are_not_kept() -> None:
    async with receiving() as receiver, posting() as poster:
        receiver.behave = responding(204, Set_Cookie="a=1")
        for _ in range(2):
            await poster.post(receiver.url, message("1.0"), [RAW_KEY])
        assert "cookie" not in receiver.received[1].headers


async def test_connection_is_reused_between_posts() -> None:
    ports = set()

    async def note(request: web.Request) -> web.StreamResponse:
        assert request.transport is not None
        ports.add(request.transport.get_extra_info("peername")[1])
        return web.Response(text="thank you")

    async with receiving() as receiver, posting() as poster:
        receiver.behave = note
        for _ in range(3):
            await poster.post(receiver.url, message("1.0"), [RAW_KEY])
    assert len(ports) == 1


@pytest.mark.parametrize("answer", [b"", b"nonsense\r\n\r\n", b"HTTP/1.1 200 OK\r\nX: " + b"a" * 100_000])
async def test_non_http_response_fails_the_post(answer: bytes) -> None:
    async def serve(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(answer)
        writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    async with server, posting() as poster:
        with pytest.raises(PostFailedError, match=r"not HTTP|closed before|Connection reset"):
            await poster.post(
                f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/", message("1.0"), [RAW_KEY]
            )


async def test_refused_connection_fails_the_post() -> None:
    with socket.socket() as taken:
        # Bind without listening, so that connections are refused and no other process takes the port.
        taken.bind(("127.0.0.1", 0))
        async with posting() as poster:
            with pytest.raises(PostFailedError):
                await poster.post(f"http://127.0.0.1:{taken.getsockname()[1]}/", message("1.0"), [RAW_KEY])


# --- `WebhookTransport`: event filters and signing keys. ------------------------------------------------------


def sink_of(url: str, **settings: Any) -> Sink:
    """Return a webhook sink with one signing key. `settings` overrides fields of its `Webhook`."""
    webhook = Webhook(url, "", **{"types": (), "keys": (WebhookKey(KEY_NAME),), **settings})
    return Sink("wh1", "webhook", "active", webhook, (0, 0), 0, 0, "1.0")


def delivery_to(sink: Sink, now_ms: int) -> Delivery:
    """Return the delivery of a booking event to `sink`."""
    public_event = to_public_event(EVERY_EVENT[0])
    return Delivery(
        sink,
        (7, 0),
        EVERY_EVENT[0],
        cloud_event("demo", (7, 0), public_event, public_event),
        1,
        now_ms,
        State(),
    )


@pytest.mark.parametrize(
    ("types", "space_ids", "wanted"),
    [
        ((), (), True),
        (("deskraft.booking",), (), True),
        (("deskraft.booking.confirmed",), ("hq",), True),
        (("deskraft.book",), (), False),
        (("deskraft.user", "deskraft.booking.cancelled"), (), False),
        ((), ("hq", "neva"), True),
        ((), ("neva",), False),
        (("deskraft.booking",), ("neva",), False),
    ],
)
def test_webhook_filters_events_by_type_and_space(
    types: tuple[str, ...], space_ids: tuple[str, ...], wanted: bool
) -> None:
    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    sink = sink_of("http://a.test/", types=types, space_ids=space_ids)
    assert transport.wants(sink, (7, 0), EVERY_EVENT[0], State()) is wanted
    registered = next(each for each in EVERY_EVENT if isinstance(each, UserRegistered))
    assert not transport.wants(sink_of("http://a.test/", space_ids=("hq",)), (7, 0), registered, State())


async def test_transport_signs_only_with_currently_valid_keys() -> None:
    now_ms = int(time.time() * 1000)
    other = KEYS.new_name()
    both = (WebhookKey(other), WebhookKey(KEY_NAME, until_ms=now_ms + 1))
    lost = (WebhookKey(f"{'0' * 12}.{'0' * 24}"),)
    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    async with receiving() as receiver:
        for now, signatures in ((now_ms, 2), (now_ms + 1, 1)):
            sink = sink_of(receiver.url, keys=both)
            assert await transport.deliver(delivery_to(sink, now)) == Delivered()
            assert len(receiver.received[-1].headers["webhook-signature"].split(" ")) == signatures
        assert receiver.received[0].verify(SHOWN_KEY or "")["id"] == receiver.received[0].id == "7.0"
        result = await transport.deliver(delivery_to(sink_of(receiver.url, keys=lost), now_ms))
        assert isinstance(result, Retry) and result.away and "rotate" in result.why
        receiver.behave = responding(410)
        assert isinstance(
            await transport.deliver(delivery_to(sink_of(receiver.url), now_ms)), PermanentFailure
        )
        assert len(receiver.received) == 3
        not_allowed = sink_of(f"http://[::ffff:127.0.0.1]:{receiver.port}/hook")
        refused = await transport.deliver(delivery_to(not_allowed, now_ms))
        assert isinstance(refused, Retry) and refused.away and "IPv4-mapped" in refused.why
        assert len(receiver.received) == 3
        await transport.close()


# --- Webhooks for chat services. --------------------------------------------------------------------------------

LINE = "Booked: A*1, HQ <b> · Friday, 15 January 2027, 10:00–11:00 (UTC, UTC+0)"


@pytest.mark.parametrize(
    ("chat", "query", "payload"),
    [
        ("slack", "", {"text": LINE.replace("<b>", "&lt;b&gt;")}),
        (
            "mattermost",
            "",
            {"text": "Booked: A\\*1, HQ \\<b\\> · Friday, 15 January 2027, 10:00–11:00 \\(UTC, UTC\\+0\\)"},
        ),
        ("telegram", "?chat_id=-100123", {"chat_id": "-100123", "text": LINE}),
    ],
)
async def test_chat_message_uses_each_services_payload_format(
    chat: Chat, query: str, payload: dict[str, str]
) -> None:
    """The message gives the seat and time but never the user, and markup in names is escaped."""
    assert payload_of(chat, LINE, f"https://a.test/{query}") == payload
    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    async with receiving() as receiver:
        sink = sink_of(receiver.url + query.removeprefix("/"), chat=chat, language="ru")
        assert await transport.deliver(delivery_to(sink, int(time.time() * 1000))) == Delivered()
        (sent,) = receiver.received
        assert sent.headers["content-type"] == "application/json"
        text = msgspec.json.decode(sent.body)["text"]
        assert text.startswith("Забронировано: A1, hq · ") and "ann" not in text
        await transport.close()


def test_teams_payload_is_adaptive_card() -> None:
    (attachment,) = payload_of("teams", "Booked: A-1 (UTC+3)", "https://a.test/")["attachments"]
    assert attachment["contentType"] == "application/vnd.microsoft.card.adaptive"
    assert attachment["content"]["body"] == [
        {"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": "Booked: A-1 (UTC+3)"}]}
    ]


def test_seat_name_cannot_trigger_mattermost_mention() -> None:
    assert "@channel" not in payload_of("mattermost", "Booked: @channel", "https://a.test/")["text"]


@pytest.mark.parametrize(
    ("chat", "status", "body", "expected"),
    [
        ("slack", 404, "no_service", Retry("answered 404: no_service", away=True)),
        ("slack", 400, "invalid_payload", Retry("answered 400: invalid_payload")),
        ("slack", 500, "<html>oops</html>", Retry("answered 500")),
        ("mattermost", 403, '{"message": "Locked."}', Retry("answered 403: Locked.", away=True)),
        (
            "teams",
            401,
            '{"error": {"message": "Bad 0123456789abcdef"}}',
            Retry("answered 401: Bad (secret)", away=True),
        ),
        (
            "telegram",
            429,
            '{"description": "Wait", "parameters": {"retry_after": 5}}',
            Retry("answered 429: Wait", 5_000, away=True),
        ),
        (
            "telegram",
            400,
            '{"description": "Upgraded", "parameters": {"migrate_to_chat_id": -1007}}',
            Retry("answered 400: Upgraded; the new chat_id is -1007", away=True),
        ),
        ("", 404, "no_service", Retry("answered 404")),
    ],
)
async def test_chat_error_reason_is_included_in_delivery_result(
    chat: Chat, status: int, body: str, expected: Retry
) -> None:
    async def refuse(_: web.Request) -> web.Response:
        return web.Response(status=status, text=body)

    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    async with receiving() as receiver:
        receiver.behave = refuse
        sink = sink_of(f"{receiver.url}?sig=0123456789abcdef", chat=chat)
        result = await transport.deliver(delivery_to(sink, int(time.time() * 1000)))
        await transport.close()
    assert result == expected


def test_chat_webhook_receives_only_booking_events() -> None:
    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    sink = sink_of("http://a.test/", chat="slack")
    events = [type(each).__name__ for each in EVERY_EVENT if transport.wants(sink, (7, 0), each, State())]
    assert events == [
        "SeatBooked", "BookingMoved", "BookingCancelled", "BookingAffected", "BookingCheckedIn", "BookingReleased", "BookingRequested",
        "BookingApproved", "BookingDeclined",
    ]  # fmt: skip


# --- Address checks at connection time (SSRF protection). ---------------------------------------------------


class Changing(AbstractResolver):
    """A resolver that returns different addresses on successive lookups, to simulate DNS rebinding."""

    def __init__(self, *answers: list[str]) -> None:
        self.answers = list(answers)
        self.asked = 0

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        texts = self.answers[min(self.asked, len(self.answers) - 1)]
        self.asked += 1
        made: list[Any] = [
            {
                "hostname": host,
                "host": text,
                "port": port,
                "family": socket.AF_INET6 if ":" in text else socket.AF_INET,
                "proto": 0,
                "flags": socket.AI_NUMERICHOST,
            }
            for text in texts
        ]
        return made

    async def close(self) -> None:
        """Do nothing, because this resolver holds no resources."""


class Silent(AbstractResolver):
    """A resolver whose lookups never complete."""

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_INET
    ) -> list[ResolveResult]:
        await asyncio.sleep(3600)
        raise AssertionError("nobody waits for an hour")

    async def close(self) -> None:
        """Do nothing, because this resolver holds no resources."""


async def _refused(receiver: Receiver, resolver: AbstractResolver, host: str = "rebound.test") -> str:
    async with posting(AllowedHosts.of(["named.test"]), resolver=resolver, total_seconds=1.0) as poster:
        with pytest.raises(PostFailedError) as caught:
            await poster.post(f"http://{host}:{receiver.port}/hook", message("1.0"), [RAW_KEY])
    assert receiver.received == []
    return str(caught.value)


async def test_dns_rebinding_to_loopback_is_refused_on_connect() -> None:
    """The name resolves to a public address when the webhook is registered, and to loopback when the node connects."""
    async with receiving() as receiver:
        resolver = Changing(["8.8.8.8"], ["127.0.0.1"])
        await resolver.resolve("rebound.test")  # Simulate the lookup made when the webhook was registered.
        assert "loopback" in await _refused(receiver, resolver)


async def test_resolved_ipv4_mapped_and_literal_loopback_are_refused() -> None:
    async with receiving() as receiver:
        for text in ("127.0.0.1", "::ffff:127.0.0.1", "::1"):
            assert await _refused(receiver, Changing([text]))
        assert await _refused(receiver, Changing(["127.0.0.1", "::1"]))
        assert "loopback" in await _refused(receiver, Silent(), host="127.0.0.1")
        assert "loopback" in await _refused(receiver, Silent(), host="[::1]")


async def test_allowlisted_name_does_not_allow_other_names_with_same_address() -> None:
    async with receiving() as receiver:
        resolver = Changing(["127.0.0.1"])
        async with posting(AllowedHosts.of(["named.test"]), resolver=resolver) as poster:
            url = f"http://named.test:{receiver.port}/hook"
            assert (await poster.post(url, message("1.0"), [RAW_KEY])).status in (200, 204)
            receiver.received.clear()
        assert "loopback" in await _refused(receiver, resolver)


# --- Verification of the receiver's TLS certificate. --------------------------------------------------------


async def test_receiver_certificate_must_be_trusted_and_match_host() -> None:
    authority = trustme.CA()
    server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert("hook.test").configure_cert(server)
    trusting = ssl.create_default_context()
    authority.configure_trust(trusting)
    resolver = Changing(["127.0.0.1"])
    allowed = AllowedHosts.of(["hook.test", "other.test"])
    async with receiving(server) as receiver:
        async with posting(allowed, resolver=resolver, tls=trusting) as poster:
            assert (
                await poster.post(f"https://hook.test:{receiver.port}/", message("1.0"), [RAW_KEY])
            ).status in (200, 204)
            with pytest.raises(PostFailedError, match=r"(?i)certificate"):
                await poster.post(f"https://other.test:{receiver.port}/", message("1.0"), [RAW_KEY])
        async with posting(allowed, resolver=resolver) as poster:
            with pytest.raises(PostFailedError, match=r"(?i)certificate"):
                await poster.post(f"https://hook.test:{receiver.port}/", message("1.0"), [RAW_KEY])
    assert len(receiver.received) == 1


async def test_encrypted_chat_url_is_decrypted_for_delivery() -> None:
    transport = WebhookTransport(KEYS, WebhookPoster(LOOPBACK))
    key = data_keys.make(KEYS.secret, "storage", KEYS.secret.active_kid)
    async with receiving() as receiver:
        sink = sink_of(masked_url(receiver.url), chat="telegram")
        state = delivery_to(sink, 0).state
        state.data_keys[key.id] = key
        box = data_keys.encrypt(KEYS.secret, state, f"{receiver.url}?chat_id=7".encode(), label_of(sink.id))
        delivery = delivery_to(
            sink_of(sink.webhook.url, chat="telegram", sealed_url=box), int(time.time() * 1000)
        )
        delivery.state.data_keys.pop(key.id, None)
        assert await transport.deliver(delivery) == Retry(LOST, away=True)
        delivery.state.data_keys[key.id] = key
        assert await transport.deliver(delivery) == Delivered()
        assert msgspec.json.decode(receiver.received[0].body)["chat_id"] == "7"
        await transport.close()
