"""The record and command for giving up an archive segment as lost."""

from deskraft.statemachine.record import Record


class LostRows(Record, frozen=True):
    """Marks the first `count` rows of an archive segment as lost, as of log entry `index`.

    `hash` is the rolling hash after the lost rows; later rows are verified starting from it.
    """

    segment: int
    count: int
    hash: bytes
    index: int


class GiveUpSegment(Record, frozen=True, tag=190):
    """Mark the current rows of an archive segment as lost, because no member has an intact copy. Administrators only."""

    segment: int


LostSegmentCommand = GiveUpSegment
