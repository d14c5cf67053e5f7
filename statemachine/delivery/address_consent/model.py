"""Limits on confirmation mails, and opt-outs: records and command."""

from __future__ import annotations

from deskraft.statemachine.record import Record


class CodesAsked(Record, frozen=True):
    """How many codes went to a mailbox, or were asked for by a network, since `since_ms` (`rules.py`)."""

    key: str
    count: int
    since_ms: int


class Declined(Record, frozen=True):
    """The owner of a mailbox has said that they had not asked for a code."""

    mailbox: str
    at_ms: int


class DeclineAddress(Record, frozen=True, tag=73):
    """The recipient did not request the code that was mailed for a user; the node has verified the link."""

    user_id: str
    mailbox: str


AddressConsentCommand = DeclineAddress
