"""Logging for a node: one line per event on standard error, with UTC timestamps, as text or JSON.

In JSON, the `key=value` pairs at the start of a message become separate fields.
"""

import atexit
import io
import json
import logging
import re
import sys
import time
from datetime import UTC, datetime
from hashlib import blake2b
from typing import Any
from uuid import UUID

from deskraft.node.config.web import WebConfig
from deskraft.node.runtime.log_buffer import LogBuffer

# Matches one key=value pair. Free text starts after ": ".
_PAIR = re.compile(r"([a-z_]+)=(\S*?)(?:(?<!:):(?= )| |\Z)")
_NUMBERS = frozenset({"bytes", "count", "index", "ms", "status", "version"})


class Formatter(logging.Formatter):
    """Formats a node's log records as text or JSON, with UTC timestamps."""

    def __init__(self, node_id: str, *, as_json: bool) -> None:
        super().__init__("%(asctime)s %(levelname)s %(name)s %(message)s")
        self.converter = time.gmtime
        self._node_id = node_id
        self._as_json = as_json

    def format(self, record: logging.LogRecord) -> str:
        """Format the record as one line. In text format, a traceback follows on further lines."""
        if not self._as_json:
            return super().format(record)
        message = record.getMessage()
        fields: dict[str, str | int] = {
            "time": datetime.fromtimestamp(record.created, UTC).isoformat(timespec="milliseconds"),
            "level": record.levelname.lower(),
            "logger": record.name,
            "node": self._node_id,
            "message": message,
        }
        at = 0
        while pair := _PAIR.match(message, at):
            name, value, at = pair[1], pair[2], pair.end()
            fields.setdefault(name, int(value) if name in _NUMBERS and value.isdecimal() else value)
        if record.exc_info:
            fields["exception"] = self.formatException(record.exc_info)
        return json.dumps(fields)


def configure(config: WebConfig, node_id: str) -> None:
    """Apply the configured log level and format.

    Handlers installed by an embedding application are left unchanged, and the level `info` inherits the root logger's level.
    """
    formatter = Formatter(node_id, as_json=config.log_format == "json")
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(formatter)
    # Has no effect if the root logger already has handlers.
    logging.basicConfig(level=logging.INFO, handlers=[handler])
    for root_handler in logging.getLogger().handlers:
        if isinstance(root_handler.formatter, Formatter):
            root_handler.setFormatter(formatter)
    level = config.log_level
    logging.getLogger("deskraft").setLevel(logging.NOTSET if level == "info" else level.upper())


def buffer_standard_error() -> None:
    """Put a `LogBuffer` in front of standard error, so that no log line, warning or traceback waits for the reader.

    A stream that an embedding application has installed is left unchanged.
    """
    stream = sys.__stderr__
    if stream is not None and sys.stderr is stream:
        buffer: Any = LogBuffer(stream.fileno(), _report_dropped)
        sys.stderr = io.TextIOWrapper(buffer, stream.encoding, "backslashreplace", line_buffering=True)
        atexit.register(drain)


def drain() -> None:
    """Give the reader of standard error the last lines. Call this before `os._exit`; other exits do it by themselves."""
    if buffer := _buffer():
        buffer.drain()


def dropped_lines() -> int:
    """Return how many lines were dropped because standard error was not read."""
    buffer = _buffer()
    return buffer.dropped_lines if buffer else 0


def _buffer() -> LogBuffer | None:
    buffer = getattr(sys.stderr, "buffer", None)
    return buffer if isinstance(buffer, LogBuffer) else None


def _report_dropped(count: int) -> bytes:
    message = f"event=log-lines-dropped count={count}"
    if handlers := logging.getLogger().handlers:
        message = handlers[0].format(
            logging.LogRecord("deskraft.node", logging.WARNING, "", 0, message, (), None)
        )
    return f"{message}\n".encode()


def request_id_of(key: str) -> str:
    """Derive the request id from an idempotency key.

    The key is replicated with the command, so every member derives the same id, also for retries. The key is hashed because it
    is client-supplied text.
    """
    return str(UUID(bytes=blake2b(key.encode(errors="replace"), digest_size=16).digest()))
