"""Second factors: their records and events, and the commands."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.record import Record

FactorKind = Literal["totp", "passkey"]
RequiredOf = Literal["nobody", "admins", "staff", "everybody"]  # each includes those before it
FactorChange = Literal["added", "removed", "reset", "recovery-codes-renewed", "recovery-code-used"]


class Passkey(Record, frozen=True):
    """A WebAuthn credential; the key is in COSE form."""

    credential_id: bytes
    public_key: bytes
    sign_count: int
    user_verified: bool = False  # at its enrolment


class Factor(Record, frozen=True):
    """The seed of an authenticator app, encrypted with a data key, or a passkey. A proof whose counter is below `next_counter` is a replay.

    `needs_review`: an intruder may have added it. Until the user keeps it or uses it as a second factor, a passkey does not log in alone.
    """

    id: str
    name: str
    seed: bytes
    passkey: Passkey | None
    next_counter: int = 0
    created_at_ms: int = 0
    used_at_ms: int = 0
    needs_review: bool = False

    @property
    def kind(self) -> FactorKind:
        """Which of the two it is."""
        return "totp" if self.passkey is None else "passkey"


class UserFactors(Record, frozen=True):
    """The factors of a user, one at least. `failures` counts wrong codes in a row; `fresh` says until when sessions need no step-up."""

    user_id: str
    factors: tuple[Factor, ...]
    recovery_hashes: tuple[bytes, ...]
    failures: int = 0
    failed_at_ms: int = 0
    fresh: tuple[tuple[str, int], ...] = ()
    operator_code_ms: int = 0  # when the last one that was used had been made


class AddFactor(Record, frozen=True, tag=160):
    """Enrol a factor that a node has verified. The recovery codes are taken with the first one only."""

    factor: Factor
    recovery_hashes: tuple[bytes, ...]


class RemoveFactor(Record, frozen=True, tag=161):
    """Remove one of one's own."""

    factor_id: str


class KeepFactor(Record, frozen=True, tag=330):
    """Confirm that a factor which needs review is one's own."""

    factor_id: str


class RenewRecoveryCodes(Record, frozen=True, tag=162):
    """Replace one's recovery codes."""

    recovery_hashes: tuple[bytes, ...]


class StepUp(Record, frozen=True, tag=163):
    """Show a factor again, within a session."""

    proof: FactorProof


class PasskeyLogIn(Record, frozen=True, tag=164):
    """Log in without a password, by a passkey that has verified its user."""

    session_id: str
    user_id: str
    lifetime_ms: int
    proof: FactorProof | None = None


class ResetFactors(Record, frozen=True, tag=165):
    """An administrator removes all factors of another user."""

    user_id: str


class RequireFactors(Record, frozen=True, tag=166):
    """Set who has to have a factor."""

    required_of: RequiredOf


class FactorsChanged(Record, frozen=True, tag="factors-changed"):
    """A user's second factors or recovery codes changed."""

    user_id: str
    what: FactorChange
    by_user_id: str
    at_ms: int


class FactorChecked(Record, frozen=True, tag="factor-checked"):
    """A second factor was checked, at a log-in or a step-up."""

    user_id: str
    method: str
    accepted: bool
    at_ms: int


class CodesThrottled(Record, frozen=True, tag="codes-throttled"):
    """So many wrong codes were entered for a user that the next attempt must wait."""

    user_id: str
    at_ms: int


FactorCommand = (
    AddFactor
    | RemoveFactor
    | KeepFactor
    | RenewRecoveryCodes
    | StepUp
    | PasskeyLogIn
    | ResetFactors
    | RequireFactors
)
FactorEvent = FactorsChanged | FactorChecked | CodesThrottled
