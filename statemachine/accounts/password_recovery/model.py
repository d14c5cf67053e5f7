"""A forgotten password: the record of a link that was mailed, events, and the commands."""

from __future__ import annotations

from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record


class PendingReset(Record, frozen=True, tag="reset"):
    """The holder of the secret, which was mailed to the user, may choose another password once. The state holds a SHA-256 of it."""

    user_id: str
    id: str
    secret_hash: bytes
    asked_at_ms: int
    revision: str


class AskReset(Record, frozen=True, tag=120):
    """Request a password reset. `user_id` is empty for an unknown login; `network` is as in `SetNotifications`."""

    reset_id: str
    secret_hash: bytes
    user_id: str
    network: str


class FinishReset(Record, frozen=True, tag=121):
    """Choose another password by the secret that was mailed."""

    secret_hash: bytes
    new_hash: str


class ResetAsked(Record, frozen=True, tag="reset-asked"):
    """A password reset link was requested. There is no `user_id` if the login does not exist."""

    user_id: str
    at_ms: int


class AddressReplaced(Record, frozen=True, tag="address-replaced"):
    """A user's email address was changed or removed, and the previous one is notified.

    The record carries the previous address, which the state no longer has. The published event does not.
    """

    user_id: str
    address: str
    language: Language
    at_ms: int


PasswordRecoveryCommand = AskReset | FinishReset
PasswordRecoveryEvent = ResetAsked | AddressReplaced
