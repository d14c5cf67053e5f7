"""Writes server-sent events to all open streams of a node.

**One writer.** A stream is a connection and a position in the event log, with no task or queue of its own.
One task waits for applied entries, reads the events once, and writes the same bytes to all readers with the
same view. Only committed events are sent.

**Slow readers** are skipped while STREAM_BUFFER_BYTES are unsent, and disconnected after STALLED_SECONDS.
They resume from their position. A stream costs at most its buffer and one batch.

**Limits.** MAX_STREAMS in all, half of them for anonymous readers, and MAX_STREAMS_PER_USER; beyond that 429.
Requests come first: the hub yields during a pass, and then sleeps as long as the pass took, up to a limit.

**Authorization** is rechecked after each event about the user or the whole cluster, and at least every HEARTBEAT_SECONDS.
A stream ends with its token, session or role. All streams end when the node loses the cluster.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Callable, Iterator

from msgspec import structs

from deskraft.api.core.problems import ApiError
from deskraft.api.core.views.hidden_zones import HiddenZones, spaces_with_hidden_zones
from deskraft.api.delivery.events.encoder import EncodedEvent, EventEncoder, EventFilter
from deskraft.node.delivery.cloudevents import place_text
from deskraft.node.replica import Replica, UnavailableError
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition

MAX_STREAMS = 10_000  # beyond it: 429; five sixths of the connections where those are fewer
MAX_STREAMS_PER_USER = 20  # beyond it: 429
HEARTBEAT_SECONDS = 15.0
STALLED_SECONDS = 20.0  # with a full buffer, before a reader is cut off
STREAM_BUFFER_BYTES = 16 * 1024  # that wait in a connection before it is given more
BATCH_EVENTS = 32  # written to a stream at once
RETRY_MS = 1_000  # a browser's reconnection delay
LOST_SECONDS = 5.0  # without a leader or hopelessly behind, before readers are sent elsewhere
TICK_SECONDS = 1.0
STREAMS_A_TURN = 25  # a request needs a dozen turns of the loop, and waits for so many writes in each
_REST_SECONDS = 0.1  # at most, between two passes: an event may wait for two passes and this

_ChunkKey = tuple[EventPosition, EventFilter, frozenset[tuple[str, str]] | None]

log = logging.getLogger("deskraft.api")


class Stream:
    """One open connection. `alive` says whether its reader may still read."""

    __slots__ = (
        "alive",
        "checked_at",
        "chunked",
        "ended",
        "full_since",
        "others_view",
        "place",
        "transport",
        "view",
        "written_at",
    )

    def __init__(
        self,
        transport: asyncio.Transport,
        view: EventFilter,
        place: EventPosition,
        alive: Callable[[], bool],
        *,
        chunked: bool,
    ) -> None:
        self.transport = transport
        self.view = view
        # Events that are not about the reader look the same to all.
        self.others_view = structs.replace(view, user_id="") if view.user_id else view
        self.place = place
        self.alive = alive
        self.chunked = chunked  # HTTP/1.0 knows no chunks
        self.ended: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.written_at = 0.0
        self.checked_at = 0.0  # when `alive` was last asked because time had passed
        self.full_since = 0.0  # 0: takes what it is given

    def write(self, message: bytes, now: float) -> None:
        """Hand bytes to the connection, in a chunk of their own (RFC 9112, 7.1)."""
        self.transport.write(b"%x\r\n%s\r\n" % (len(message), message) if self.chunked else message)
        self.written_at = now

    def end(self) -> None:
        """Let the answer end."""
        if not self.ended.done():
            self.ended.set_result(None)


class _Batch:
    """The next events after a place, and whom they are about."""

    __slots__ = ("about_everybody", "encoded_events", "groups", "spaces", "users")

    def __init__(self, encoded_events: list[EncodedEvent]) -> None:
        self.encoded_events = encoded_events
        self.users = {user for encoded in encoded_events for user in encoded.public_event.users}
        self.groups = {encoded.public_event.group_id for encoded in encoded_events} - {""}
        self.spaces = {space for encoded in encoded_events for space in encoded.public_event.spaces}
        # Logging everybody out, removing a provider and requiring factors name no user.
        self.about_everybody = any(isinstance(encoded.event, ActNoted) for encoded in encoded_events)


class EventHub:
    """All streams of this node."""

    def __init__(self, replica: Replica, cluster: str) -> None:
        self.limit = MAX_STREAMS
        self.limit_per_user = 0  # 0: MAX_STREAMS_PER_USER
        self.cut_off = 0  # slow readers, ever
        self.encoder = EventEncoder(cluster)
        self._replica = replica
        self._open: dict[Stream, None] = {}
        self._by_user: dict[str, dict[Stream, None]] = {}
        self._pump: asyncio.Task[None] | None = None
        self._closed = False
        self._somebody_is_behind = asyncio.Event()

    def __len__(self) -> int:
        return len(self._open)

    def __iter__(self) -> Iterator[Stream]:
        return iter(self._open)

    def admit(self, user_id: str) -> None:
        """Raise `ApiError` if another stream of this user would exceed a limit; "" is an anonymous user."""
        if self._closed or self._replica.stopping:
            raise ApiError("unavailable", "This node is stopping. Try another node.")
        mine = self._by_user.get(user_id, {})
        bound = (self.limit_per_user or MAX_STREAMS_PER_USER) if user_id else self.limit // 2
        if len(mine) >= bound:
            for stream in [each for each in mine if each.transport.is_closing()]:
                self._purge(stream)
        if len(self._by_user.get(user_id, ())) >= bound or len(self._open) >= self.limit:
            raise ApiError(
                "overloaded", "Too many streams are open on this node. Close one, or try another node."
            )

    async def body(self, stream: Stream, first: bytes) -> AsyncIterator[bytes]:
        """The body of an answer: `first`, then whatever the hub writes, until the stream ends."""
        try:
            self.admit(stream.view.user_id)
        except ApiError:
            return  # other streams were opened since admission; the reader reconnects
        self._open[stream] = None
        self._by_user.setdefault(stream.view.user_id, {})[stream] = None
        try:
            stream.written_at = stream.checked_at = asyncio.get_running_loop().time()
            yield first  # the head of the answer goes out with it, before the hub writes
            if self._pump is None or self._pump.done():
                self._pump = asyncio.create_task(self._run(), name="event streams")
            if not stream.alive():
                return
            if stream.place < here(self._replica.state.feed):
                self._somebody_is_behind.set()
            await stream.ended
        finally:
            self._purge(stream)

    def close(self) -> None:
        """End all streams now, and take no more."""
        self._closed = True
        for stream in list(self._open):
            stream.end()
        if self._pump is not None:
            self._pump.cancel()

    # --- the task -------------------------------------------------------------------------------------------------

    async def _run(self) -> None:
        """Run the writer while streams are open; when it ends for any reason, close them all."""
        try:
            await self._serve_all()
        except Exception:
            log.exception("event=streams-failed")
        finally:
            for stream in list(self._open):
                stream.end()

    async def _serve_all(self) -> None:
        loop = asyncio.get_running_loop()
        lost_since = 0.0
        while self._open and not self._replica.stopping:
            lost_since = 0.0 if self._replica.not_ready_because() is None else lost_since or loop.time()
            if lost_since and loop.time() - lost_since > LOST_SECONDS:
                break  # a partitioned node would stay silent; another may have events
            index = self._replica.applied_index
            began = loop.time()
            until = self._replica.state.feed.last
            behind = await self._pass(until, began)
            await asyncio.sleep(min(loop.time() - began, _REST_SECONDS))
            if behind:
                continue
            await self._something_new(index)

    async def _something_new(self, index: int) -> None:
        """Wait until more than `index` is applied, a lagging reader connects, or heartbeats may be due."""
        applied = asyncio.ensure_future(self._replica.wait_until_applied(index + 1, TICK_SECONDS))
        behind = asyncio.ensure_future(self._somebody_is_behind.wait())
        try:
            await asyncio.wait({applied, behind}, return_when=asyncio.FIRST_COMPLETED)
            if applied.done() and not isinstance(error := applied.exception(), UnavailableError | None):
                raise error
        finally:
            applied.cancel()
            behind.cancel()
            await asyncio.gather(applied, behind, return_exceptions=True)  # all there was to hear is heard
        self._somebody_is_behind.clear()

    async def _pass(self, until: EventPosition | None, now: float) -> bool:
        """Take every stream one batch further; whether one of them is not at the end that there was."""
        chunks: dict[_ChunkKey, bytes] = {}
        batches: dict[EventPosition, _Batch] = {}
        behind = False
        for number, stream in enumerate(list(self._open), 1):
            if number % STREAMS_A_TURN == 0:
                await asyncio.sleep(0)
            if stream in self._open:
                try:
                    behind |= self._serve(stream, until, now, batches, chunks)
                except Exception:
                    log.exception("event=stream-failed")
                    stream.end()
        return behind

    def _serve(
        self,
        stream: Stream,
        until: EventPosition | None,
        now: float,
        batches: dict[EventPosition, _Batch],
        chunks: dict[_ChunkKey, bytes],
    ) -> bool:
        if stream.transport.is_closing():
            self._purge(stream)
            stream.end()
            return False
        if now - stream.checked_at >= HEARTBEAT_SECONDS:  # also on a busy stream, which needs no heartbeats
            stream.checked_at = now
            if not stream.alive():
                stream.end()
                return False
        if stream.transport.get_write_buffer_size() > STREAM_BUFFER_BYTES:
            self._check_slow(stream, now)
            return False  # with the next event or tick
        stream.full_since = 0.0
        if until is None or stream.place >= until:
            self._beat(stream, now)
            return False
        feed = self._replica.state.feed
        if stream.place < feed.lost_through:
            stream.place = here(feed)
            stream.write(reset_message("too-old", stream.place), now)
            return stream.place < until
        place = stream.place
        batch = batches.get(place)
        if batch is None:
            encoded_events = self.encoder.after(feed, place, BATCH_EVENTS)
            batch = batches[place] = _Batch([encoded for encoded in encoded_events if encoded.place <= until])
        state = self._replica.state
        group_ids = state.accounts.groups_of(stream.view.user_id) if batch.groups else ()
        about_group = not batch.groups.isdisjoint(group_ids)
        about_reader = about_group or stream.view.user_id in batch.users
        if (about_reader or batch.about_everybody) and not stream.alive():
            stream.end()
            return False
        view = stream.view if about_reader else stream.others_view
        if about_group:
            view = structs.replace(view, group_ids=group_ids)
        hiding = spaces_with_hidden_zones(state, batch.spaces)
        hidden = HiddenZones(state, stream.view.user_id, hiding) if hiding else None
        name = (place, view, None if hidden is None else hidden.zones)
        chunk = chunks.get(name)
        if chunk is None:
            chunk = chunks[name] = b"".join(
                [encoded.message(view, hidden) for encoded in batch.encoded_events]
            )
        stream.place = batch.encoded_events[-1].place
        if chunk:
            stream.write(chunk, now)
        return stream.place < until

    def _check_slow(self, stream: Stream, now: float) -> None:
        stream.full_since = stream.full_since or now
        if now - stream.full_since > STALLED_SECONDS:
            self.cut_off += 1
            stream.transport.abort()
            self._purge(stream)
            stream.end()

    def _beat(self, stream: Stream, now: float) -> None:
        """A heartbeat that also advances the reader's position: an `id` without data dispatches no event."""
        if now - stream.written_at < HEARTBEAT_SECONDS:
            return
        stream.write(b": alive\n" + place_message(stream.place), now)

    def _purge(self, stream: Stream) -> None:
        self._open.pop(stream, None)
        mine = self._by_user.get(stream.view.user_id)
        if mine is not None:
            mine.pop(stream, None)
            if not mine:
                del self._by_user[stream.view.user_id]


def here(feed: EventLog) -> EventPosition:
    """The newest position of the event log."""
    return feed.last or feed.lost_through


def place_message(place: EventPosition) -> bytes:
    """A message that only sets the reader's position."""
    return b"id: %s\n\n" % place_text(place).encode()


def reset_message(reason: str, place: EventPosition) -> bytes:
    """Signals that events are missing: the reader must reload its data. The stream continues from `place`."""
    text = place_text(place)
    return f'id: {text}\nevent: reset\ndata: {{"reason":"{reason}","id":"{text}"}}\n\n'.encode()


def first_message(place: EventPosition | None, feed: EventLog) -> tuple[EventPosition, bytes]:
    """The start position and first message of a stream that resumes after `place` (None: now)."""
    hello = f"retry: {RETRY_MS}\n".encode()
    if place is None or place == here(feed):
        return here(feed), hello + place_message(here(feed))
    if place < feed.lost_through or not feed.has(place):
        reason = "too-old" if BEGINNING <= place < feed.lost_through else "unknown"
        return here(feed), hello + reset_message(reason, here(feed))
    return place, hello + place_message(place)
