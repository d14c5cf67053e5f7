"""Cluster events as a live stream (`Client.events()`) or in pages.

    async for event in client.events():
        if isinstance(event, Reset):
            ...  # events are missing: reload your data
        else:
            print(event.type, event.data)

When a node closes the stream, times out or disconnects, the stream resumes on another node after the last event yielded. So each event
is yielded once, in log order, without gaps, unless a `Reset` reports one.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from typing import Any

import aiohttp
import msgspec
from msgspec import Struct

from deskraft.client._node_selection import REFUSED_PENALTY_SECONDS
from deskraft.client._session import BaseClient
from deskraft.client._sse import MessageReader, ServerSentEvent, TooLong
from deskraft.client._transport import FIRST_PAUSE_SECONDS, MAX_PAUSE_SECONDS, Call
from deskraft.client.errors import BadAnswer, NoNodeAnswers
from deskraft.wire import events

PATH = "/api/v1/events"
IDLE_SECONDS = 40.0  # a node sends a heartbeat every 15 s
PATIENCE_SECONDS = 60.0
PAGE_EVENTS = 200

FeedEvent = events.CloudEventView  # docs/integrating/events.md lists the types
Told = FeedEvent  # its name in 0.2.0
EventPage = events.EventsView


class Reset(Struct, frozen=True):
    """Events are missing before the next one. `reason` is "too-old" or "unknown"."""

    id: str
    reason: str


_event_decoder = msgspec.json.Decoder(FeedEvent)
_reset = msgspec.json.Decoder(Reset)


class _Course:
    """The state of a stream since its last message."""

    def __init__(self, patience_seconds: float) -> None:
        self.patience_seconds = patience_seconds
        self.reasons: dict[str, str] = {}
        self.renewed = False
        self.gives_up_at = 0.0
        self.pause_seconds = 0.0
        self.well()

    def well(self) -> None:
        self.reasons.clear()
        self.renewed = False
        self.gives_up_at = time.monotonic() + self.patience_seconds
        self.pause_seconds = FIRST_PAUSE_SECONDS

    async def pause(self) -> None:
        if time.monotonic() >= self.gives_up_at:
            raise NoNodeAnswers(self.reasons)
        await asyncio.sleep(self.pause_seconds)
        self.pause_seconds = min(self.pause_seconds * 2, MAX_PAUSE_SECONDS)


class Events(BaseClient):
    """Past events; a log-in adds what is the caller's own."""

    async def events(
        self,
        *,
        after: str | None = None,
        spaces: tuple[str, ...] = (),
        types: tuple[str, ...] = (),
        patience_seconds: float = PATIENCE_SECONDS,
    ) -> AsyncIterator[FeedEvent | Reset]:
        """Stream events from now on, or after a given one, until the caller stops.

        Raises NoNodeAnswers when no node has responded for `patience_seconds`, Unauthenticated when the session has ended.
        """
        query = _query(spaces, types)
        place = after or ""
        course = _Course(patience_seconds)
        while True:
            url = await self._somebody(course)
            reader = MessageReader(place)
            try:
                async for message in self._listen(url, query, reader, course):
                    place = message.id
                    yield _read(url, message)
            except (aiohttp.ClientError, TimeoutError, OSError) as error:
                course.reasons[url] = f"connection lost ({type(error).__name__})"
                self._servers.failed(url, time.monotonic(), REFUSED_PENALTY_SECONDS)
            place = reader.last_id or place
            await course.pause()

    async def events_page(
        self,
        after: str | None = None,
        limit: int = PAGE_EVENTS,
        *,
        spaces: tuple[str, ...] = (),
        types: tuple[str, ...] = (),
    ) -> EventPage:
        """One page of the events after the id `after`, or from the oldest that is retained."""
        query: dict[str, Any] = {**_query(spaces, types), "after": after, "limit": limit}
        return await self._read(PATH, EventPage, query, signed=self._session is not None)

    async def _somebody(self, course: _Course) -> str:
        """The next server to use; a newly discovered one is probed first."""
        while True:
            now = time.monotonic()
            for url in self._servers.healthy(now) or self._servers.put_aside(now):
                if url not in self._servers.foreign_urls():
                    return url
                try:
                    await self._caller.visit(url, min(self._deadline_seconds, 2.0))
                except NoNodeAnswers as error:
                    course.reasons |= error.reasons
                else:
                    return url
            await course.pause()

    async def _listen(
        self, url: str, query: dict[str, str], reader: MessageReader, course: _Course
    ) -> AsyncIterator[ServerSentEvent]:
        """The messages of one connection, until it ends."""
        if reader.last_id:
            query = {**query, "last_event_id": reader.last_id}
        session = self._session
        if session is not None:
            session = await self._live_session(self._gives_up_at())
        token = None if session is None else session.access_token
        call = Call("GET", PATH, query, token=token, min_index=self._min_index)
        async with self._caller.opened(url, call, IDLE_SECONDS) as (answer, content):
            if content is None:
                if answer.status == 401 and session is not None and not course.renewed:
                    course.renewed = True
                    await self._renew(session, self._gives_up_at())
                    return
                if answer.status < 500 and answer.status != 429:
                    self._accepted(answer)
                    raise BadAnswer(f"{url}: status {answer.status} instead of a stream")
                self._servers.busy(url)
                self._servers.failed(url, time.monotonic(), REFUSED_PENALTY_SECONDS)  # others first
                course.reasons[url] = answer.problem().detail or f"status {answer.status}"
                return
            self._servers.answered(url)
            self._learn_soon(url)
            async for chunk in content.iter_any():
                course.well()
                try:
                    found = reader.feed(chunk)
                except TooLong:
                    raise BadAnswer(f"{url}: received a message that is not from a Deskraft node") from None
                for message in found:
                    yield message


def _query(spaces: tuple[str, ...], types: tuple[str, ...]) -> dict[str, str]:
    return {name: ",".join(words) for name, words in (("space", spaces), ("type", types)) if words}


def _read(url: str, message: ServerSentEvent) -> FeedEvent | Reset:
    try:
        return (_reset if message.kind == "reset" else _event_decoder).decode(message.data)
    except msgspec.DecodeError as error:
        raise BadAnswer(f"{url}: not an event of a Deskraft node: {error}") from error
