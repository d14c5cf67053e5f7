"""JSON encoding of responses, with one format for timestamps.

A timestamp has a numeric offset (also "+00:00" for UTC), and either no fractional seconds or three decimals. By default msgspec
would write "Z" and six decimals.
"""

from datetime import datetime
from typing import Self, cast

import msgspec


class WrittenInstant(datetime):
    """A datetime that is encoded in JSON as its `text` attribute."""

    __slots__ = ("text",)
    text: str

    @classmethod
    def of(cls, text: str) -> Self:
        """Parse an ISO 8601 timestamp with an offset, and keep the text for encoding."""
        instant = cls.fromisoformat(text)
        instant.text = text
        return instant


def _text_of(value: object) -> str:
    """Encode a `WrittenInstant` for msgspec, which calls this hook for subclasses of `datetime` but not for `datetime` itself."""
    if isinstance(value, WrittenInstant):
        return value.text
    raise NotImplementedError(f"{type(value)} cannot be encoded as JSON")


_encoder = msgspec.json.Encoder(enc_hook=_text_of)
encode = _encoder.encode
encode_lines = _encoder.encode_lines  # Encodes one JSON value per line.


def pre_encoded[View](view: View) -> View:
    """Encode an item of a long list in advance. The result is only usable by `encode`, which copies its bytes."""
    return cast("View", msgspec.Raw(encode(view)))
