"""Segments of the archive that were given up."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class LostRows(Record, frozen=True):
    """The first `count` rows of a segment were given up by entry `index`. Later rows are checked from `hash`, the rolling hash after them."""

    segment: int
    count: int
    hash: bytes
    index: int


class GiveUpSegment(Record, frozen=True, tag=190):
    """Go on without the rows that a segment of the archive has now, because no member has a sound copy. For administrators."""

    segment: int


LostSegmentCommand = GiveUpSegment
