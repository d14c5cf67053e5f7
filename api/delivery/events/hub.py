"""Writes server-sent events to all open streams of a node.

**One writer.** A stream is a connection plus a position in the event log, with no task or queue of its own. One task waits for
applied entries, reads the events once, and writes the same bytes to all subscribers with the same view. Only committed events
are sent.

**Batches.** A write costs much more than an event in it, so a pass sends each stream its whole backlog in one write, within the
limits of `_batch_limits`. The busier the node, the longer a pass takes, and the larger and cheaper the next batches become.
`batches.py` encodes and compresses a batch.

**Slow subscribers** are skipped while more than STREAM_BUFFER_BYTES are unsent, and disconnected after STALLED_SECONDS. They
can resume from their position. A stream's memory is bounded by its buffer plus one batch.

**Limits.** A node allows MAX_STREAMS streams, of which half may be anonymous, and MAX_STREAMS_PER_USER per user; further
requests get 429. Ordinary requests have priority: the hub yields during a pass over the streams, and then sleeps in proportion
to the time that the pass took, up to a limit.

**Authorization** is rechecked after each event about the user or the whole cluster, and at least every HEARTBEAT_SECONDS. A
stream ends when its token or session ends or its user's role changes. All streams end when the node loses contact with the
cluster.
"""

import asyncio
import logging
import zlib
from collections import Counter
from collections.abc import AsyncIterator, Callable, Iterator
from dataclasses import KW_ONLY, dataclass, field
from time import perf_counter, thread_time

from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.content import GZIP_HEAD, deflate, gzip_end
from deskraft.api.core.views.hidden_zones import HiddenZones, spaces_with_hidden_zones
from deskraft.api.delivery.events.batches import Batch
from deskraft.api.delivery.events.encoder import EventEncoder, EventFilter
from deskraft.node.delivery.cloudevents import place_text
from deskraft.node.replica import Replica, UnavailableError
from deskraft.statemachine.event_log import BEGINNING, EventLog, EventPosition

# Open event streams per node; further requests get 429. Reduced to five sixths of the connection limit if that is lower.
MAX_STREAMS = 10_000
MAX_STREAMS_PER_USER = 20  # Open event streams per user on one node; further requests get 429.
HEARTBEAT_SECONDS = 15.0
STALLED_SECONDS = 20.0  # A subscriber whose write buffer stays full for this long is disconnected.
# A stream gets no new events while more than this is waiting in its write buffer.
STREAM_BUFFER_BYTES = 16 * 1024
BATCH_EVENTS = 32  # The events that a stream may get in one pass, however many streams are open.
MAX_BATCH_EVENTS = 512  # The most events written to a stream in one pass.
# The events of one pass that are divided among the different positions of the streams.
CATCH_UP_EVENTS = 4_096
RETRY_MS = 1_000  # The reconnection delay sent to browsers in the SSE `retry` field.
# If the node has no leader or lags far behind for this long, it closes all streams so that clients reconnect elsewhere.
LOST_SECONDS = 5.0
TICK_SECONDS = 1.0
# The hub yields after this much CPU time. A request needs about a dozen event loop iterations and waits for one turn in each, so
# turns begin short. They grow with the time that the pass has taken, so that the streams of a busy node do not fall behind.
_SHORTEST_TURN_SECONDS, _LONGEST_TURN_SECONDS = 0.001, 0.02
_TURN_PART_OF_PASS = 0.04
# The longest sleep between two passes. An event's worst-case delay is two passes plus this sleep.
_REST_SECONDS = 0.2
_RESTS_A_PASS = 4  # Once all streams are up to date, the sleep is this many times as long as the pass.

log = logging.getLogger("deskraft.api")


@dataclass(slots=True, eq=False)
class Stream:
    """One open server-sent event connection. The `alive` callback returns whether the subscriber is still authorised."""

    transport: asyncio.Transport
    view: EventFilter
    place: EventPosition
    alive: Callable[[], bool]
    _: KW_ONLY
    chunked: bool  # False for HTTP/1.0, which has no chunked transfer encoding.
    compressed: bool  # True if the response is one gzip member.
    # The checksum and the length of the text so far, for the end of the gzip member.
    crc: int = 0
    length: int = 0
    ended: asyncio.Future[None] = field(default_factory=lambda: asyncio.get_running_loop().create_future())
    written_at: float = 0.0
    checked_at: float = 0.0  # Event loop time of the last periodic `alive` check.
    full_since: float = 0.0  # Event loop time at which the write buffer filled up; 0 if it is not full.

    @property
    def is_blocked(self) -> bool:
        """Whether the connection is closing, or has too much unsent data to take another batch."""
        return self.transport.is_closing() or self.transport.get_write_buffer_size() > STREAM_BUFFER_BYTES

    def encode(self, text: bytes, deflated: bytes = b"") -> bytes:
        """Return the next part of the response body. In a gzip stream, `text` is stored uncompressed unless `deflated` is given."""
        if not self.compressed:
            return text
        head = b"" if self.length else GZIP_HEAD
        self.crc, self.length = zlib.crc32(text, self.crc), self.length + len(text)
        return head + (deflated or deflate(text, 0))

    def write(self, text: bytes, now: float, deflated: bytes = b"") -> None:
        """Write the text to the transport, framed as one HTTP chunk if the response is chunked (RFC 9112, 7.1)."""
        message = self.encode(text, deflated)
        self.transport.write(b"%x\r\n%s\r\n" % (len(message), message) if self.chunked else message)
        self.written_at = now

    def end(self) -> None:
        """Signal the response body generator to finish."""
        if not self.ended.done():
            self.ended.set_result(None)


def _batch_limits(streams: list[Stream]) -> dict[EventPosition, int]:
    """Return how many events the streams at each position may get in this pass.

    Streams at one position share the encoding, so they pool their BATCH_EVENTS, and readers that replay old events cannot slow
    the others much. All writes of a pass together never exceed BATCH_EVENTS for each of MAX_STREAMS, which bounds the memory.
    """
    readers = Counter(stream.place for stream in streams)
    most = min(MAX_BATCH_EVENTS, BATCH_EVENTS * MAX_STREAMS // max(1, len(streams)))
    return {
        place: min(most, BATCH_EVENTS * count + CATCH_UP_EVENTS // len(readers))
        for place, count in readers.items()
    }


class _Turns:
    """Limits the CPU time that a pass over the streams may use before it yields to the event loop."""

    def __init__(self) -> None:
        self._began = perf_counter()
        self._begin_turn(_SHORTEST_TURN_SECONDS)

    def _begin_turn(self, seconds: float) -> None:
        self._cpu_deadline = thread_time() + seconds
        self._check_at = perf_counter() + seconds

    def is_over(self) -> bool:
        """Return whether the turn is used up. The CPU clock costs a system call, so it is read only once enough time has passed."""
        if perf_counter() < self._check_at:
            return False
        seconds_left = self._cpu_deadline - thread_time()
        self._check_at = perf_counter() + seconds_left
        return seconds_left <= 0

    async def wait_for_next(self) -> None:
        """Yield to the event loop, and begin the next turn."""
        await asyncio.sleep(0)
        seconds = _SHORTEST_TURN_SECONDS + (perf_counter() - self._began) * _TURN_PART_OF_PASS
        self._begin_turn(min(seconds, _LONGEST_TURN_SECONDS))


class EventHub:
    """Tracks this node's open event streams and runs the task that writes to them."""

    def __init__(self, replica: Replica, cluster: str) -> None:
        self.limit = MAX_STREAMS
        self.limit_per_user = 0  # 0 means that MAX_STREAMS_PER_USER applies.
        self.cut_off = 0  # The total number of slow subscribers disconnected since start-up.
        self.encoder = EventEncoder(cluster, replica)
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
        """Raise `ApiError` if one more stream for this user would exceed a limit. An empty `user_id` means an anonymous caller."""
        if self._closed or self._replica.stopping:
            raise ApiError("unavailable", "This node is stopping. Try another node.")
        user_streams = self._by_user.get(user_id, {})
        bound = (self.limit_per_user or MAX_STREAMS_PER_USER) if user_id else self.limit // 2
        if len(user_streams) >= bound:
            for stream in [candidate for candidate in user_streams if candidate.transport.is_closing()]:
                self._purge(stream)
        if len(self._by_user.get(user_id, ())) >= bound or len(self._open) >= self.limit:
            raise ApiError(
                "overloaded", "Too many streams are open on this node. Close one, or try another node."
            )

    async def body(self, stream: Stream, first: bytes) -> AsyncIterator[bytes]:
        """Register the stream and generate its response body: yield `first`, then wait while the hub writes directly to the transport."""
        try:
            self.admit(stream.view.user_id)
        except ApiError:
            # Other streams have reached the limit since the admission check; the client will reconnect.
            return
        self._open[stream] = None
        self._by_user.setdefault(stream.view.user_id, {})[stream] = None
        try:
            stream.written_at = stream.checked_at = asyncio.get_running_loop().time()
            # Yielding also flushes the response headers, which must precede the hub's writes.
            yield stream.encode(first)
            if self._pump is None or self._pump.done():
                self._pump = asyncio.create_task(self._run(), name="event streams")
            if stream.alive():
                if stream.place < here(self._replica.state.feed):
                    self._somebody_is_behind.set()
                await stream.ended
        finally:
            self._purge(stream)
        if stream.compressed:
            yield gzip_end(stream.crc, stream.length)

    def close(self) -> None:
        """End all open streams and reject new ones."""
        self._closed = True
        for stream in list(self._open):
            stream.end()
        if self._pump is not None:
            self._pump.cancel()

    # --- Writer task. ---------------------------------------------------------------------------------------------

    async def _run(self) -> None:
        """Run the writer loop while streams are open. When the loop exits for any reason, end all streams."""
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
                # A partitioned node would send no events, so close the streams and let clients reconnect to another node.
                break
            index = self._replica.applied_index
            began = loop.time()
            until = self._replica.state.feed.last
            behind = await self._pass(until, began)
            await asyncio.sleep(min((loop.time() - began) * (1 if behind else _RESTS_A_PASS), _REST_SECONDS))
            if behind:
                continue
            await self._something_new(index)

    async def _something_new(self, index: int) -> None:
        """Wait until an entry after `index` is applied, a lagging subscriber connects, or a heartbeat may be due."""
        applied = asyncio.ensure_future(self._replica.wait_until_applied(index + 1, TICK_SECONDS))
        behind = asyncio.ensure_future(self._somebody_is_behind.wait())
        try:
            await asyncio.wait({applied, behind}, return_when=asyncio.FIRST_COMPLETED)
            if applied.done() and not isinstance(error := applied.exception(), UnavailableError | None):
                raise error
        finally:
            applied.cancel()
            behind.cancel()
            # Wait for both cancellations. Any relevant exception was already raised above.
            await asyncio.gather(applied, behind, return_exceptions=True)
        self._somebody_is_behind.clear()

    async def _pass(self, until: EventPosition | None, now: float) -> bool:
        """Send at most one batch to every stream. Return whether any stream has not yet reached `until`."""
        streams = [stream for streams in self._by_user.values() for stream in streams]
        limits = _batch_limits(streams)
        batches: dict[EventPosition, Batch] = {}
        # Administrators and staff see events in another form than the public does, so each form is encoded ahead once.
        encoded_forms: set[tuple[EventPosition, bool, tuple[str, ...]]] = set()
        behind, turns = False, _Turns()
        for stream in streams:
            try:
                limit = limits[stream.place]
                form = (stream.place, stream.view.administrator, stream.view.staff_of)
                if limit > BATCH_EVENTS and form not in encoded_forms and not stream.is_blocked:
                    encoded_forms.add(form)
                    await self._encode_ahead(stream, limit, turns)
                if turns.is_over():
                    await turns.wait_for_next()
                if stream in self._open:
                    behind |= self._serve(stream, until, now, batches, limit)
            except Exception:
                log.exception("event=stream-failed")
                stream.end()
        return behind

    async def _encode_ahead(self, stream: Stream, limit: int, turns: _Turns) -> None:
        """Encode a long batch in advance, yielding between parts. `_serve` cannot yield, and then finds the events in the cache."""
        feed, place = self._replica.state.feed, stream.place
        for _ in range(min(limit, feed.count_after(place)) // BATCH_EVENTS):
            for encoded in self.encoder.after(feed, place, BATCH_EVENTS):
                encoded.text(stream.view)
                place = encoded.place
            if turns.is_over():
                await turns.wait_for_next()

    def _serve(
        self,
        stream: Stream,
        until: EventPosition | None,
        now: float,
        batches: dict[EventPosition, Batch],
        limit: int,
    ) -> bool:
        if stream.transport.is_closing():
            self._purge(stream)
            return False
        # Recheck authorization periodically, even on a busy stream that gets no heartbeats.
        if now - stream.checked_at >= HEARTBEAT_SECONDS:
            stream.checked_at = now
            if not stream.alive():
                stream.end()
                return False
        if stream.is_blocked:
            self._check_slow(stream, now)
            return False  # Skip this stream until the next event or tick.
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
            encoded_events = self.encoder.after(feed, place, limit)
            batch = batches[place] = Batch([encoded for encoded in encoded_events if encoded.place <= until])
        state = self._replica.state
        user_id = stream.view.user_id
        group_ids = tuple(filter(batch.groups.get, state.accounts.groups_of(user_id))) if batch.groups else ()
        if (group_ids or user_id in batch.users or batch.about_everybody) and not stream.alive():
            stream.end()
            return False
        hiding = spaces_with_hidden_zones(state, batch.spaces)
        hidden = HiddenZones(state, user_id, hiding) if hiding else None
        messages = batch.messages(stream.view, group_ids, hidden)
        stream.place = batch.encoded_events[-1].place
        if messages.text:
            stream.write(messages.text, now, messages.deflated if stream.compressed else b"")
        return stream.place < until

    def _check_slow(self, stream: Stream, now: float) -> None:
        stream.full_since = stream.full_since or now
        if now - stream.full_since > STALLED_SECONDS:
            self.cut_off += 1
            stream.transport.abort()
            self._purge(stream)
            stream.end()

    def _beat(self, stream: Stream, now: float) -> None:
        """Send a heartbeat if the stream has been idle. The heartbeat's `id` field updates the client's position without
        dispatching an event.
        """
        if now - stream.written_at < HEARTBEAT_SECONDS:
            return
        stream.write(b": alive\n" + place_message(stream.place), now)

    def _purge(self, stream: Stream) -> None:
        """End the stream's request, and free its place."""
        stream.end()
        self._open.pop(stream, None)
        user_streams = self._by_user.get(stream.view.user_id)
        if user_streams is not None:
            user_streams.pop(stream, None)
            if not user_streams:
                del self._by_user[stream.view.user_id]


def here(feed: EventLog) -> EventPosition:
    """Return the newest position in the event log."""
    return feed.last or feed.lost_through


def place_message(place: EventPosition) -> bytes:
    """Return an SSE message that sets the client's last event id without dispatching an event."""
    return b"id: %s\n\n" % place_text(place).encode()


def reset_message(reason: str, place: EventPosition) -> bytes:
    """Return an SSE `reset` event, which signals that events were missed and the client must reload its data. The stream
    continues from `place`.
    """
    text = place_text(place)
    return f'id: {text}\nevent: reset\ndata: {{"reason":"{reason}","id":"{text}"}}\n\n'.encode()


def first_message(place: EventPosition | None, feed: EventLog) -> tuple[EventPosition, bytes]:
    """Return the start position and first message for a stream that resumes after `place`. If `place` is None, the stream
    starts at the newest position.
    """
    hello = f"retry: {RETRY_MS}\n".encode()
    if place is None or place == here(feed):
        return here(feed), hello + place_message(here(feed))
    if place < feed.lost_through or not feed.has(place):
        reason = "too-old" if BEGINNING <= place < feed.lost_through else "unknown"
        return here(feed), hello + reset_message(reason, here(feed))
    return place, hello + place_message(place)
