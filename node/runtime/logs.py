"""The log of a node: one line for each event on standard error, in UTC, as text or as JSON.

A message that begins with `key=value` pairs has these as fields in JSON.
"""

from __future__ import annotations

import json
import logging
import re
import sys
import time
from datetime import UTC, datetime
from hashlib import blake2b
from uuid import UUID

from deskraft.node.config.web import WebConfig

_PAIR = re.compile(r"([a-z_]+)=(\S*?)(?:(?<!:):(?= )| |\Z)")  # prose begins after a colon
_NUMBERS = frozenset({"bytes", "count", "index", "ms", "status", "version"})


class Formatter(logging.Formatter):
    """Of one node."""

    def __init__(self, node_id: str, *, as_json: bool) -> None:
        super().__init__("%(asctime)s %(levelname)s %(name)s %(message)s")
        self.converter = time.gmtime
        self._node_id = node_id
        self._as_json = as_json

    def format(self, record: logging.LogRecord) -> str:
        """One line; as text, a traceback follows on further ones."""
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
    """Use that level and format from now on. Handlers of an embedding program stay as they are, and `info` is their level."""
    formatter = Formatter(node_id, as_json=config.log_format == "json")
    handler = logging.StreamHandler(sys.stderr)
    handler.setFormatter(formatter)
    logging.basicConfig(level=logging.INFO, handlers=[handler])  # only the first time
    for each in logging.getLogger().handlers:
        if isinstance(each.formatter, Formatter):
            each.setFormatter(formatter)
    level = config.log_level
    logging.getLogger("deskraft").setLevel(logging.NOTSET if level == "info" else level.upper())


def request_id_of(key: str) -> str:
    """The id of the request with that idempotency key.

    The key travels from the client into the log anyway, so every member finds the same id, also for retries. It is hashed: it is the client's text.
    """
    return str(UUID(bytes=blake2b(key.encode(errors="replace"), digest_size=16).digest()))
