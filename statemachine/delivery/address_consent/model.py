"""Limits on confirmation mails, and opt-outs: records and command."""

from deskraft.statemachine.record import Record


class CodesAsked(Record, frozen=True):
    """A daily counter, started at `since_ms`, such as the codes sent to a mailbox or requested by a network (`rules.py`)."""

    key: str
    count: int
    since_ms: int


class Declined(Record, frozen=True):
    """An opt-out: the owner of this mailbox reported that they had not requested a confirmation code."""

    mailbox: str
    at_ms: int


class DeclineAddress(Record, frozen=True, tag=73):
    """Opt a mailbox out of confirmation codes, because its owner did not request the code. The node has verified the opt-out link."""

    user_id: str
    mailbox: str


AddressConsentCommand = DeclineAddress
