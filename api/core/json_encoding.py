"""JSON encoding of responses, with one format for timestamps.

An instant has its offset in figures, "+00:00" too, and either no fraction of a second or three decimals. msgspec alone would write "Z" and six.
"""

from __future__ import annotations

from datetime import datetime
from typing import Self, TypeVar, cast

import msgspec

View = TypeVar("View")


class WrittenInstant(datetime):
    """An instant that goes out as `text`."""

    __slots__ = ("text",)
    text: str

    @classmethod
    def of(cls, text: str) -> Self:
        """The instant of an ISO 8601 text with an offset."""
        instant = cls.fromisoformat(text)
        instant.text = text
        return instant


def _text_of(value: object) -> str:
    """msgspec's encoding hook for unknown types: `datetime` itself is known, a subclass is not."""
    if isinstance(value, WrittenInstant):
        return value.text
    raise NotImplementedError(f"{type(value)} cannot be encoded as JSON")


_encoder = msgspec.json.Encoder(enc_hook=_text_of)
encode = _encoder.encode
encode_lines = _encoder.encode_lines  # one value a line


def pre_encoded(view: View) -> View:
    """A stand-in for an item of a long list, good only for `encode`, which then merely copies its bytes."""
    return cast("View", msgspec.Raw(encode(view)))
