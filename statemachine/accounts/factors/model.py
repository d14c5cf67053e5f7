"""Records, commands and events for second factors."""

from typing import Literal

from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.record import Record

FactorKind = Literal["totp", "passkey"]
# Each level also covers the users of the levels before it.
RequiredOf = Literal["nobody", "admins", "staff", "everybody"]
FactorChange = Literal["added", "removed", "reset", "recovery-codes-renewed", "recovery-code-used"]


class Passkey(Record, frozen=True):
    """A WebAuthn credential; the key is in COSE form."""

    credential_id: bytes
    public_key: bytes
    sign_count: int
    user_verified: bool = False  # The authenticator verified the user when the passkey was enrolled.


class Factor(Record, frozen=True):
    """A second factor: either an authenticator app's seed, encrypted with a data key, or a passkey.

    A proof whose counter is below `next_counter` is a replay. `needs_review` means that an intruder may have added the factor.
    Such a passkey cannot log in without a password until the user confirms it or uses it as a second factor.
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
        """Return "passkey" for a passkey and "totp" for an authenticator app."""
        return "totp" if self.passkey is None else "passkey"


class UserFactors(Record, frozen=True):
    """A user's second factors; there is at least one.

    `failures` counts consecutive wrong codes. `fresh` pairs a session id with the time until which that session needs no step-up.
    """

    user_id: str
    factors: tuple[Factor, ...]
    recovery_hashes: tuple[bytes, ...]
    failures: int = 0
    failed_at_ms: int = 0
    fresh: tuple[tuple[str, int], ...] = ()
    operator_code_ms: int = 0  # Creation time of the last operator-issued code that was used.


class AddFactor(Record, frozen=True, tag=160):
    """Enrol a second factor that a node has verified. The recovery codes are stored only for the user's first factor."""

    factor: Factor
    recovery_hashes: tuple[bytes, ...]


class RemoveFactor(Record, frozen=True, tag=161):
    """Remove one of the caller's second factors."""

    factor_id: str


class KeepFactor(Record, frozen=True, tag=330):
    """Confirm that a second factor which is marked for review belongs to the caller."""

    factor_id: str


class RenewRecoveryCodes(Record, frozen=True, tag=162):
    """Replace the caller's recovery codes."""

    recovery_hashes: tuple[bytes, ...]


class StepUp(Record, frozen=True, tag=163):
    """Verify a second factor again in an open session, to allow sensitive commands."""

    proof: FactorProof


class PasskeyLogIn(Record, frozen=True, tag=164):
    """Log in without a password, using a passkey whose authenticator has verified the user."""

    session_id: str
    user_id: str
    lifetime_ms: int
    proof: FactorProof | None = None


class ResetFactors(Record, frozen=True, tag=165):
    """An administrator removes all factors of another user."""

    user_id: str


class RequireFactors(Record, frozen=True, tag=166):
    """Set which users must have a second factor."""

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
