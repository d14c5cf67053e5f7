"""Administration of event sinks, available as `Client.sinks` on both clients.

A sink is a destination of events: the mail server, the broker, or a webhook. An event whose delivery attempts all fail is kept
as a dead letter, under the event's id, until it is replayed or dropped.

    for sink in await client.sinks.all():
        print(sink.id, sink.state, sink.behind, sink.why)
    async for letter in client.sinks.letters("mail"):
        print(letter.id, letter.why)
    await client.sinks.replay("mail")

The methods raise Refused: "forbidden" for non-administrators, "sink-not-found". Use `Client.webhooks` to create and change webhooks.
"""

from collections.abc import AsyncIterator, Sequence
lazy from urllib.parse import quote

from deskraft.client._blocking import Blocking, Section, call, items
from deskraft.wire import sinks

_PATH = "/api/v1/admin/sinks"
_PAGE_LETTERS = 100

Sink = sinks.SinkView
DeadLetter = sinks.LetterView


class Sinks(Section):
    """The asynchronous API for event sinks and their dead letters."""

    async def all(self) -> list[Sink]:
        """Return all sinks, oldest first."""
        return (await self._client.send("GET", _PATH, None, sinks.SinksView)).items

    async def get(self, sink_id: str) -> Sink:
        """Return the sink with this id."""
        return await self._client.send("GET", _path(sink_id), None, Sink)

    async def pause(self, sink_id: str, *, key: str | None = None) -> Sink:
        """Pause delivery to a sink. Undelivered events are kept until they expire from the event feed."""
        return await self._client.send("POST", f"{_path(sink_id)}/pause", None, Sink, key=key)

    async def resume(self, sink_id: str, *, key: str | None = None) -> Sink:
        """Resume delivery from where it stopped. This also re-enables a sink that was disabled by a 410 response."""
        return await self._client.send("POST", f"{_path(sink_id)}/resume", None, Sink, key=key)

    async def remove(self, sink_id: str, *, key: str | None = None) -> None:
        """Delete the sink and its backlog. The leader recreates "mail", "broker" and "push" while its cluster.yml configures them."""
        await self._client.send_no_content("DELETE", _path(sink_id), None, key=key)

    async def letters(self, sink_id: str) -> AsyncIterator[DeadLetter]:
        """Iterate over the sink's dead letters, oldest first."""
        path = f"{_path(sink_id)}/dead-letters"
        async for letter in self._client._read_all(path, sinks.LettersView, {"limit": _PAGE_LETTERS}):
            yield letter

    async def replay(self, sink_id: str, ids: Sequence[str] | None = None, *, key: str | None = None) -> int:
        """Retry the dead letters in `ids`, or all by default, and return how many fitted into the retry queue. Replayed events
        arrive after newer ones.
        """
        return await self._to_letters(sink_id, "replay", ids, key)

    async def drop(self, sink_id: str, ids: Sequence[str] | None = None, *, key: str | None = None) -> int:
        """Delete the dead letters in `ids`, or all by default, without delivering them. Returns the number deleted."""
        return await self._to_letters(sink_id, "drop", ids, key)

    async def _to_letters(self, sink_id: str, act: str, ids: Sequence[str] | None, key: str | None) -> int:
        if ids is not None and not ids:
            return 0  # An empty list selects nothing; a request without ids would select every dead letter.
        body = {} if ids is None else {"ids": list(ids)}
        path = f"{_path(sink_id)}/dead-letters/{act}"
        return (await self._client.send("POST", path, body, sinks.CountView, key=key)).count


def _path(sink_id: str) -> str:
    return f"{_PATH}/{quote(sink_id, safe='')}"


class BlockingSinks(Blocking):
    """The blocking version of `Sinks`."""

    all = call(Sinks.all)
    get = call(Sinks.get)
    pause = call(Sinks.pause)
    resume = call(Sinks.resume)
    remove = call(Sinks.remove)
    letters = items(Sinks.letters)
    replay = call(Sinks.replay)
    drop = call(Sinks.drop)
