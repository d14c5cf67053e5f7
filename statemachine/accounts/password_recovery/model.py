"""The record, commands and events for resetting a password by email, or with an operator's code."""

from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.record import Record


class PendingReset(Record, frozen=True, tag="reset"):
    """An emailed password reset link. The link's secret lets its holder set a new password once. Only the secret's SHA-256 is stored."""

    user_id: str
    id: str
    secret_hash: bytes
    asked_at_ms: int
    revision: str


class Advice(Record, frozen=True):
    """An email that says what to do, in place of a link. It goes to the address in the held row with this key, or else to the user."""

    held_row: str = ""
    is_for_paused: bool = False  # The email goes to the account's paused address, and not to its next one.


class AskReset(Record, frozen=True, tag=120):
    """Request a password reset link. `user_id` is empty for an unknown login. `network` is a keyed hash of the client's network."""

    reset_id: str
    secret_hash: bytes
    user_id: str
    network: str
    advice: Advice | None = None


class FinishReset(Record, frozen=True, tag=121):
    """Set a new password, authorised by the secret from the emailed reset link."""

    secret_hash: bytes
    new_hash: str


class RecoverAdministrator(Record, frozen=True, tag=127):
    """Set an administrator's password, authorised by an operator code that the node has verified."""

    user_id: str
    code_made_at_ms: int
    new_hash: str


class ResetAsked(Record, frozen=True, tag="reset-asked"):
    """A password reset link was requested. There is no `user_id` if the login does not exist."""

    user_id: str
    at_ms: int
    advice: Advice | None = None


class AddressReplaced(Record, frozen=True, tag="address-replaced"):
    """A user's email address was changed or removed, and the previous one is notified.

    The record carries the previous address, which the state no longer has. The published event does not.
    """

    user_id: str
    address: str
    language: Language
    at_ms: int


PasswordRecoveryCommand = AskReset | FinishReset | RecoverAdministrator
PasswordRecoveryEvent = ResetAsked | AddressReplaced
