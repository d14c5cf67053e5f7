"""The webhook transport (Standard Webhooks 1.0): sends one signed POST per event and classifies the response.

- 2xx is success, regardless of the body. 410 means that the endpoint is gone, so the webhook is disabled. Any other status is a
  failure and is retried. Redirects are never followed, because the receiver must not choose the next target.
- `webhook-id` is `message_id`, the same on every attempt, so a receiver can drop duplicates.
  `webhook-timestamp` is the time of the attempt. The signature covers both, and the exact bytes of the body.
- A chat webhook gets a line of text in the chat's payload format (`chat/messages.py`), and only for events that have such a message.
- Otherwise the body is a CloudEvent in structured mode (CloudEvents HTTP binding 1.0, section 3.2).
- A malicious receiver can waste only one attempt: the total time and the response's headers and body are bounded, nothing is
  decompressed, and no cookie is kept. The response body is never shown, except a chat's error reason (`chat/errors.py`).
- Addresses are checked on connect (`ssrf_guard.py`). There are two connection pools: one that checks every address, and one for
  the hosts that the operator allows by name.
"""

import asyncio
import email.utils
import re
import socket
import ssl
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime

import aiohttp
import msgspec
from aiohttp.abc import AbstractResolver
from standardwebhooks.webhooks import Webhook as Signer

from deskraft.node.delivery.chat import urls as chat_urls
from deskraft.node.delivery.chat.errors import chat_error
from deskraft.node.delivery.chat.messages import has_message, line_about, payload_of
from deskraft.node.delivery.cloudevents import to_public_event
from deskraft.node.delivery.sink_scheduler import MAX_WIDTH
from deskraft.node.delivery.transports import Delivered, Delivery, PermanentFailure, Result, Retry
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts, BadUrlError, refuse_literal, target_of
from deskraft.node.delivery.transports.webhook_signature import SigningKeys
from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink, Webhook
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

# The time limit of one attempt, from the DNS lookup to the response headers. Standard Webhooks recommends 15 to 30 seconds.
TOTAL_SECONDS = 20.0
CONNECT_SECONDS = 4.0
BODY_SECONDS = 1.0
# How long an idle connection is kept: less than typical server timeouts, so that a server does not close it just as it is reused.
KEEP_SECONDS = 2.0
MAX_BODY_BYTES = 16 << 10  # Response bodies are read up to this size, so that the connection can be reused.
MAX_RETRY_AFTER_SECONDS = 24 * 3600
MAX_WHY_CHARACTERS = 200
CONTENT_TYPE = "application/cloudevents+json; charset=utf-8"
PLAIN_JSON = "application/json"  # The content type for chat services, which do not accept CloudEvents.
USER_AGENT = "Deskraft-Webhooks/1"
GONE = 410
# Statuses that mark the whole sink as unavailable, since any other event would fail too.
SERVES_NOBODY = frozenset({429, 502, 503, 504})
# For chats, these statuses mean that the token is revoked, the channel is gone or webhooks are disabled.
CHAT_SERVES_NOBODY = frozenset({401, 403, 404, 501})

_DELTA_SECONDS = re.compile(r"[0-9]{1,10}")


@dataclass(frozen=True)
class WebhookMessage:
    """The id and body of a webhook request. `now_ms` is the time of the attempt."""

    id: str
    now_ms: int
    payload: bytes
    content_type: str = CONTENT_TYPE

    def headers(self, keys: Sequence[bytes]) -> dict[str, str]:
        """Return the request headers, with one signature per key."""
        seconds = self.now_ms // 1000
        at = datetime.fromtimestamp(seconds, UTC)
        return {
            "Content-Type": self.content_type,
            "User-Agent": USER_AGENT,
            "Accept-Encoding": "identity",
            "webhook-id": self.id,
            "webhook-timestamp": str(seconds),
            "webhook-signature": " ".join(Signer(key).sign(self.id, at, self.payload) for key in keys),
        }


@dataclass(frozen=True)
class WebhookResponse:
    """A webhook receiver's response. `body` is empty if it was too long or too slow to read."""

    status: int
    retry_after_ms: int | None = None
    body: bytes = field(default=b"", repr=False, compare=False)


class PostFailedError(Exception):
    """The request got no response; the message says why in one line.

    `reached` means that a connection was made, so the receiver may have read the request.
    """

    def __init__(self, why: str, *, reached: bool) -> None:
        super().__init__(why)
        self.reached = reached


class WebhookPoster:
    """Sends HTTP POST requests with SSRF protection. Connections are opened on demand, also after `close`."""

    def __init__(
        self,
        allowed: AllowedHosts,
        *,
        resolver: AbstractResolver | None = None,
        tls: ssl.SSLContext | None = None,
        total_seconds: float = TOTAL_SECONDS,
    ) -> None:
        """Prepare the poster. `resolver` and `tls` (the trusted certificates) default to the system's; only tests override them."""
        self._allowed = allowed
        self._resolver = resolver
        self._tls = tls
        self._limits = aiohttp.ClientTimeout(total=total_seconds, connect=CONNECT_SECONDS)
        self._sessions: dict[bool, aiohttp.ClientSession] = {}

    def _session(self, *, strict: bool) -> aiohttp.ClientSession:
        session = self._sessions.get(strict)
        if session is None:
            connector = aiohttp.TCPConnector(
                # No pool limit: the runner bounds concurrency, and a hanging receiver must not block other receivers.
                limit=0,
                ssl=self._tls or True,
                resolver=self._resolver,
                use_dns_cache=False,
                keepalive_timeout=KEEP_SECONDS,
                family=socket.AF_UNSPEC,
                socket_factory=self._allowed.strict_socket if strict else None,
            )
            session = self._sessions[strict] = aiohttp.ClientSession(
                connector=connector,
                cookie_jar=aiohttp.DummyCookieJar(),
                auto_decompress=False,
                trust_env=False,  # Never use a proxy, which would bypass the address check.
                timeout=self._limits,
            )
        return session

    async def close(self) -> None:
        """Close every connection."""
        while self._sessions:
            await self._sessions.popitem()[1].close()

    async def post(self, url: str, message: WebhookMessage, keys: Sequence[bytes]) -> WebhookResponse:
        """Send one message, signed with every key. Raises PostFailedError."""
        assert keys, "a webhook is never sent unsigned"
        return await self.send(url, message.payload, message.headers(keys), message.now_ms)

    async def send(
        self, url: str, payload: bytes, headers: Mapping[str, str], now_ms: int
    ) -> WebhookResponse:
        """POST the payload to a user-supplied URL, with SSRF checks. Raise PostFailedError if there is no response."""
        try:
            target = target_of(url)
            refuse_literal(target, self._allowed)
        except BadUrlError as error:
            raise PostFailedError(str(error), reached=False) from None
        session = self._session(strict=not self._allowed.has_name(target.host, target.port))
        try:
            async with session.post(
                target.url, data=payload, headers=headers, allow_redirects=False
            ) as response:
                retry_after_ms = _retry_after_ms(response.headers.get("Retry-After"), now_ms)
                return WebhookResponse(response.status, retry_after_ms, await _short_body(response))
        except TimeoutError as error:
            reached = not isinstance(error, aiohttp.ConnectionTimeoutError)
            seconds = self._limits.total if reached else self._limits.connect
            raise PostFailedError(
                f"{'no answer' if reached else 'no connection'} within {seconds:g} s", reached=reached
            ) from None
        except (aiohttp.ClientError, OSError) as error:
            reached = not isinstance(error, (aiohttp.ClientConnectorError, aiohttp.InvalidURL))
            raise PostFailedError(_line(error), reached=reached) from None


class WebhookTransport:
    """Delivers events to the webhooks that subscribe to them. Implements `SinkTransport` and `LimitedTransport`."""

    attempt_seconds = TOTAL_SECONDS + BODY_SECONDS
    max_in_flight = MAX_WIDTH

    def __init__(self, keys: SigningKeys, poster: WebhookPoster) -> None:
        self._keys = keys
        self._poster = poster

    def wants(self, sink: Sink, place: EventPosition, event: Event, state: State) -> bool:
        """Return whether the sink is a webhook whose filters the event matches."""
        return sink.webhook is not None and is_wanted(sink.webhook, event)

    async def deliver(self, delivery: Delivery) -> Result:
        """Make one attempt to post the signed event to the webhook."""
        sink = delivery.sink
        assert sink.webhook is not None
        names = sink.webhook.keys_at(delivery.now_ms)
        keys = [key for name in names if (key := self._keys.raw(sink.id, name, delivery.state)) is not None]
        if not keys:
            return Retry(
                "its key came from a line that is no longer in the secret file: rotate it", away=True
            )
        message = WebhookMessage(delivery.message_id, delivery.now_ms, msgspec.json.encode(delivery.cloud))
        webhook = chat_urls.unsealed(self._keys.secret, delivery.state, sink.id, sink.webhook)
        if webhook is None:
            return Retry(chat_urls.LOST, away=True)
        if webhook.chat:
            line = line_about(delivery.event, delivery.state, webhook.language or "en")
            if line is None:  # A replayed dead letter may be an event that has no chat message.
                return Delivered()
            message = chat_message(webhook, delivery.message_id, delivery.now_ms, line)
        try:
            response = await self._poster.post(webhook.url, message, keys)
        except PostFailedError as error:
            return Retry(str(error), away=not error.reached)
        return result_of(response, webhook)

    async def close(self) -> None:
        """Close the HTTP connections to the receivers."""
        await self._poster.close()


def chat_message(webhook: Webhook, event_id: str, now_ms: int, line: str) -> WebhookMessage:
    """Wrap a line of text in the payload format of the webhook's chat service."""
    payload = msgspec.json.encode(payload_of(webhook.chat, line, webhook.url))
    return WebhookMessage(event_id, now_ms, payload, PLAIN_JSON)


def result_of(answer: WebhookResponse, webhook: Webhook | None = None) -> Result:
    """Classify a webhook's HTTP response as a delivery result."""
    status = answer.status
    if 200 <= status <= 299:
        return Delivered()
    if status == GONE:
        return PermanentFailure("answered 410 Gone")
    redirect = ", a redirect, which is not followed" if 300 <= status <= 399 else ""
    why, after_ms, away = f"answered {status}{redirect}", answer.retry_after_ms, status in SERVES_NOBODY
    if webhook is not None and webhook.chat:
        error = chat_error(answer.body, webhook.url)
        why += f": {error.reason}" if error.reason else ""
        if after_ms is None and error.retry_after_ms:
            after_ms = min(error.retry_after_ms, MAX_RETRY_AFTER_SECONDS * 1000)
        away = away or status in CHAT_SERVES_NOBODY or error.chat_is_gone
    return Retry(why, after_ms, away=away)


def is_wanted(webhook: Webhook, event: Event) -> bool:
    """Return whether the event matches the webhook's types and spaces. A chat gets only events that have a
    message.
    """
    if webhook.chat and not has_message(event):
        return False
    if not (webhook.types or webhook.space_ids):
        return True
    public_event = to_public_event(event)
    return _is_of(public_event.type, webhook.types) and (
        not webhook.space_ids or any(space_id in webhook.space_ids for space_id in public_event.spaces)
    )


def _is_of(kind: str, wanted: Sequence[str]) -> bool:
    """Return whether the event type equals one of `wanted`, or starts with one followed by a dot. An empty filter matches all types."""
    return not wanted or any(kind == prefix or kind.startswith(f"{prefix}.") for prefix in wanted)


async def _short_body(response: aiohttp.ClientResponse) -> bytes:
    """Read a short body, so that the connection can be reused; abort a long or slow one. The status has already decided the result."""
    remaining, body = MAX_BODY_BYTES, bytearray()
    try:
        async with asyncio.timeout(BODY_SECONDS):
            while remaining > 0 and (chunk := await response.content.read(remaining)):
                remaining -= len(chunk)
                body += chunk
    except TimeoutError, aiohttp.ClientError, OSError:
        remaining = 0
    if remaining <= 0:
        response.close()
        return b""
    return bytes(body)


def _retry_after_ms(text: str | None, now_ms: int) -> int | None:
    """Parse `Retry-After` (RFC 9110, 10.2.3), given in seconds or as a date, into a capped delay in milliseconds. Return None
    if it is absent or invalid.
    """
    if text is None:
        return None
    if _DELTA_SECONDS.fullmatch(text):
        seconds = float(text)
    else:
        try:
            seconds = email.utils.parsedate_to_datetime(text).timestamp() - now_ms / 1000
        except ValueError, TypeError, OverflowError, IndexError:
            return None
    return int(min(max(seconds, 0), MAX_RETRY_AFTER_SECONDS) * 1000)


def _line(error: Exception) -> str:
    """Describe a failed request in one line of bounded length, without any text that the receiver controls."""
    if isinstance(error, aiohttp.ServerDisconnectedError):
        return "the connection was closed before there was an answer"
    if isinstance(error, (aiohttp.ClientResponseError, aiohttp.ClientPayloadError)):
        return "the answer was not HTTP"
    text = str(error)
    if isinstance(error, aiohttp.ClientConnectorError) and error.os_error.strerror:
        text = f"cannot connect to {error.host}:{error.port}: {error.os_error.strerror}"
    return (" ".join(text.split()) or type(error).__name__)[:MAX_WHY_CHARACTERS]
