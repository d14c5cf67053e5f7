"""The broker transport: publishes every event to a NATS JetStream stream. An event counts as delivered once the stream has stored it.

- **Subject.** `<prefix>.<cluster>.<type without "deskraft.">`, such as `deskraft.demo.booking.confirmed`; the message is the CloudEvent.
- **Deduplication.** `Nats-Msg-Id` is `<cluster>/<message id>`. Within the stream's duplicate window,
  JetStream drops events that are resent after a leader change or a lost response. A broker outage may outlast
  the window; receivers then deduplicate by the same id.
- **Acknowledgement.** An event is delivered when the stream has acknowledged it (PubAck), even as a dropped duplicate.
- **The stream** is created if it is missing. An existing stream is never changed, because its limits are up to its operator. It
  is not used if it does not cover the subjects, has too short a duplicate window or sends no acknowledgements; the sink reports
  that error until it is fixed.
- **Outages.** One connection is opened on demand and dropped on the first error. nats-py's own reconnecting and in-memory
  buffering are disabled: the outbox handles retries, and its progress survives a failure of this node.

nats-py is an optional dependency (`deskraft[nats]`), imported only when this transport is used.
"""

import asyncio
import importlib.util
import logging
import ssl
from typing import Any

import msgspec
lazy from nats import errors
lazy from nats.aio.client import Client
lazy from nats.js import JetStreamContext
lazy from nats.js.api import StorageType, StreamConfig, StreamInfo
lazy from nats.js.errors import APIError, NotFoundError

from deskraft.node.config.delivery import Nats, NatsTls
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Result, Retry
from deskraft.statemachine.delivery.sinks.model import EventPosition, Sink
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

CONNECT_SECONDS = 4.0  # The total time limit for trying all servers and checking the stream.
ACKNOWLEDGE_SECONDS = 4.0
CLOSE_SECONDS = 2.0
TYPE_PREFIX = "deskraft."
MESSAGE_TOO_LARGE = 10054  # JetStream's error code for a message above `max_msg_size`.
MESSAGE_ID = "Nats-Msg-Id"
CONTENT_TYPE = "application/cloudevents+json"

_log = logging.getLogger("deskraft.broker")


class _AwayError(Exception):
    """The broker or its stream is currently unavailable; the message says why."""


def message_id(cluster: str, event_id: str) -> str:
    """Return an event's NATS message id. It includes the cluster name, because clusters may share a stream."""
    return f"{cluster}/{event_id}"


def covers(pattern: str, subject: str) -> bool:
    """Return whether the stream's `pattern` matches every subject that `subject` matches. Both may contain the wildcards `*` and `>`."""
    pattern_tokens, subject_tokens = pattern.split("."), subject.split(".")
    for position, word in enumerate(pattern_tokens):
        if word == ">":
            return len(subject_tokens) > position
        if (
            position >= len(subject_tokens)
            or subject_tokens[position] == ">"
            or word not in ("*", subject_tokens[position])
        ):
            return False
    return len(pattern_tokens) == len(subject_tokens)


class NatsTransport:
    """Publishes events to one JetStream stream. It connects on demand, and can be used again after `close`."""

    def __init__(self, cluster: str, config: Nats) -> None:
        """Prepare the transport without connecting. Raise `ConfigValueError` if nats-py is not installed or a TLS file is unusable."""
        if importlib.util.find_spec("nats") is None:
            raise ConfigValueError(
                "nats", "needs the package nats-py; install it with: pip install 'deskraft[nats]'"
            )
        self._cluster = cluster
        self._config = config
        self._subjects = f"{config.prefix}.{cluster}.>"
        needs_tls = any(server.startswith("tls://") for server in config.servers)
        self._tls = tls_context("nats", config.tls) if needs_tls else None
        self._connecting = asyncio.Lock()
        self._client: Client | None = None
        self._stream: JetStreamContext | None = None

    def wants(self, sink: Sink, place: EventPosition, event: Event, state: State) -> bool:
        """Return True: the broker receives every event."""
        return True

    async def deliver(self, delivery: Delivery) -> Result:
        """Publish the event and wait for the stream's acknowledgement."""
        kind = str(delivery.cloud["type"]).removeprefix(TYPE_PREFIX)
        # A security record has the same id as its event, so it needs another prefix to avoid being dropped as a duplicate.
        source = self._cluster + "/security" * (delivery.sink.kind == "security-broker")
        client: Client | None = None
        try:
            client, stream = await self._connected()
            await stream.publish(
                f"{self._config.prefix}.{self._cluster}.{kind}",
                msgspec.json.encode(delivery.cloud),
                timeout=ACKNOWLEDGE_SECONDS,
                stream=self._config.stream,
                headers={
                    MESSAGE_ID: message_id(source, delivery.message_id),
                    "Content-Type": CONTENT_TYPE,
                },
            )
        except _AwayError as error:
            return Retry(str(error), away=True)
        except errors.MaxPayloadError:
            return Rejected("larger than the broker takes")
        except APIError as error:
            # The stream rejected the message: it is full, sealed, or has been replaced.
            if error.err_code == MESSAGE_TOO_LARGE:
                return Rejected("larger than the stream takes")
            await self._drop(client)
            return Retry(f"the stream refused: {error.description or error.code}", away=True)
        except (errors.Error, OSError, TimeoutError) as error:
            await self._drop(client)
            return Retry(f"no acknowledgement: {_line(error)}", away=True)
        return Delivered()

    async def close(self) -> None:
        """Close the connection to the broker."""
        await self._drop(self._client)

    async def _connected(self) -> tuple[Client, JetStreamContext]:
        """Return the client and its JetStream context, connecting first if necessary. Raise _AwayError on failure."""
        async with self._connecting:  # Concurrent deliveries share one connection attempt.
            client, stream = self._client, self._stream
            if client is not None and stream is not None and client.is_connected:
                return client, stream
            await self._drop(client)
            return await self._connect()

    async def _connect(self) -> tuple[Client, JetStreamContext]:
        client = Client()
        connect_errors: list[str] = []
        try:
            async with asyncio.timeout(CONNECT_SECONDS):
                await client.connect(**self._options(connect_errors))
                stream = client.jetstream(timeout=ACKNOWLEDGE_SECONDS)
                await self._verify(stream)
        except (errors.Error, OSError, TimeoutError, _AwayError) as error:
            await _closed(client)
            if isinstance(error, _AwayError):
                raise
            why = (
                connect_errors[-1]
                if connect_errors and isinstance(error, errors.NoServersError)
                else _line(error)
            )
            raise _AwayError(f"cannot connect: {why}") from None
        except BaseException:  # Close the connection on cancellation too, or it would leak.
            await _closed(client)
            raise
        self._client, self._stream = client, stream
        return client, stream

    def _options(self, seen: list[str]) -> dict[str, Any]:
        config = self._config

        async def note(error: Exception) -> None:
            seen.append(_line(error))
            _log.debug("connecting: %s", seen[-1])

        return {
            "servers": list(config.servers),
            "name": f"deskraft {self._cluster}",
            "allow_reconnect": False,
            "max_reconnect_attempts": 1,
            "reconnect_time_wait": 0,
            # A silent server, or its name, must leave time for the next server.
            "connect_timeout": CONNECT_SECONDS / 2 if len(config.servers) > 1 else CONNECT_SECONDS,
            "error_cb": note,
            "tls": self._tls,
            "user": config.user or None,
            "password": config.password if config.user else None,
        }

    async def _verify(self, stream: JetStreamContext) -> None:
        """Check that the stream exists and is suitable, creating it if it is missing. Raise _AwayError otherwise."""
        config = self._config
        try:
            try:
                info: StreamInfo = await stream.stream_info(config.stream)
            except NotFoundError:
                info = await stream.add_stream(self._wanted())
                _log.info("event=stream-made stream=%s subjects=%s", config.stream, self._subjects)
        except APIError as error:
            raise _AwayError(f"stream {config.stream}: {error.description or error.code}") from None
        why = self._unfit(info.config)
        if why is not None:
            raise _AwayError(f"stream {config.stream} {why}")

    def _wanted(self) -> StreamConfig:
        return StreamConfig(
            name=self._config.stream,
            description="Events of Deskraft",
            subjects=[self._subjects],
            storage=StorageType.FILE,
            num_replicas=self._config.replicas,
            duplicate_window=self._config.duplicate_minutes * 60,
        )

    def _unfit(self, found: StreamConfig) -> str | None:
        """Return the reason why an existing stream cannot be used, or None if it can."""
        window_seconds = self._config.duplicate_minutes * 60
        if not any(covers(pattern, self._subjects) for pattern in found.subjects or []):
            return f"does not take {self._subjects}"
        if found.duplicate_window < window_seconds:
            return f"forgets ids after {found.duplicate_window:g} s; duplicate_minutes asks for {window_seconds} s"
        if found.no_ack:
            return "acknowledges nothing (no_ack)"
        return None

    async def _drop(self, client: Client | None) -> None:
        """Close a connection, and clear the cached connection unless a newer one has replaced it."""
        if client is None:
            return
        if self._client is client:
            self._client = self._stream = None
        await _closed(client)


async def _closed(client: Client) -> None:
    try:
        async with asyncio.timeout(CLOSE_SECONDS):
            await client.close()
    except (errors.Error, OSError, TimeoutError) as error:
        _log.debug("closing: %s", _line(error))


def tls_context(key: str, files: NatsTls) -> ssl.SSLContext:
    """Build a client TLS context from the files in the cluster.yml section `key`. Raise `ConfigValueError` if a file is unusable."""
    try:
        context = ssl.create_default_context(cafile=files.ca_file)
    except OSError as error:  # This includes SSLError, a subclass of OSError.
        raise ConfigValueError(f"{key}.ca_file", f"not usable: {_line(error)}") from None
    if files.cert_file is not None:
        try:
            context.load_cert_chain(files.cert_file, files.key_file)
        except OSError as error:
            raise ConfigValueError(f"{key}.cert_file", f"not usable: {_line(error)}") from None
    return context


def _line(error: BaseException) -> str:
    return " ".join(str(error).split()) or type(error).__name__
