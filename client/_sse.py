"""An incremental parser of server-sent events (WHATWG HTML, 9.2.6). It does no I/O.

The parser is generic: lines may end in CR, LF or CRLF, a byte order mark may come first, unknown fields are ignored, and a
message truncated by a disconnect is discarded.
"""

import codecs

from msgspec import Struct

MAX_MESSAGE_CHARACTERS = 1024 * 1024  # About 1,000 times the size of a typical message from a node.


class ServerSentEvent(Struct, frozen=True):
    """A server-sent event. `id` is the most recent event id, set by this event or an earlier one."""

    kind: str
    data: str
    id: str


class TooLong(Exception):  # noqa: N818 - The name has no Error suffix because it describes the oversized message.
    """A message or a line exceeds MAX_MESSAGE_CHARACTERS."""


class MessageReader:
    """Parses the byte stream of one connection incrementally. `last_id` is updated at the end of each message, even one without data."""

    def __init__(self, last_id: str = "") -> None:
        self.last_id = last_id
        self._decoder = codecs.getincrementaldecoder("utf-8-sig")("replace")
        self._rest = ""
        # True if the last chunk ended in CR, so a leading LF in the next chunk completes a CRLF.
        self._after_return = False
        self._kind = ""
        self._data: list[str] = []
        self._size = 0
        self._id = last_id

    def feed(self, chunk: bytes) -> list[ServerSentEvent]:
        """Parse a chunk and return the messages that it completes. Raises TooLong."""
        text = self._decoder.decode(chunk)
        if self._after_return and text:
            text = text.removeprefix("\n")
            self._after_return = False
        if text.endswith("\r"):
            self._after_return = True
        *lines, self._rest = (self._rest + text).replace("\r\n", "\n").replace("\r", "\n").split("\n")
        messages = []
        for line in lines:
            self._size += len(line)
            if self._size > MAX_MESSAGE_CHARACTERS:
                raise TooLong
            if line:
                self._field(line)
            elif (message := self._end()) is not None:
                messages.append(message)
        if self._size + len(self._rest) > MAX_MESSAGE_CHARACTERS:
            raise TooLong
        return messages

    def _field(self, line: str) -> None:
        name, _, value = line.partition(":")
        value = value.removeprefix(" ")
        if name == "data":
            self._data.append(value)
        elif name == "event":
            self._kind = value
        elif name == "id" and "\0" not in value:
            self._id = value

    def _end(self) -> ServerSentEvent | None:
        kind, data = self._kind or "message", self._data
        self._kind, self._data, self._size = "", [], 0
        self.last_id = self._id
        return ServerSentEvent(kind, "\n".join(data), self.last_id) if data else None
