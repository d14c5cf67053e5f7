"""Second factors: passkeys, authenticator apps, recovery codes, and the policy that requires them."""

from typing import Annotated, Any

from msgspec import Struct

from deskraft.wire.door import QrCodeView
from deskraft.wire.fields import Instant, known


class FactorView(Struct, frozen=True):
    """A second factor, without its secret.

    `needs_review` is true if the user has neither confirmed nor used the factor since a password reset or a "This wasn't me" report.
    """

    id: str
    kind: Annotated[str, known("totp", "passkey")]
    name: str
    created_at: Instant
    used_at: Instant | None
    needs_review: bool = False


class FactorsView(Struct, frozen=True):
    """The caller's second factors, oldest first.

    `required`: the policy requires a second factor. `password_needed`: adding a factor requires the password. `passkey_host`:
    the relying-party id, or null.
    """

    items: list[FactorView]
    recovery_codes_left: int
    required: bool
    password_needed: bool
    passkey_host: str | None


class FactorSetupView(Struct, frozen=True, omit_defaults=True):
    """The data needed to set up a second factor.

    For an authenticator app: `secret`, and `qr` with its otpauth URI. For a passkey: WebAuthn's PublicKeyCredentialCreationOptionsJSON.
    """

    ticket: str
    secret: str = ""
    qr: QrCodeView | None = None
    passkey: dict[str, Any] | None = None


class FactorOptionsView(Struct, frozen=True):
    """The factors that can be used besides a recovery code: an app's code, or a passkey with these PublicKeyCredentialRequestOptionsJSON."""

    totp: bool
    passkey: dict[str, Any] | None


class RecoveryCodesView(Struct, frozen=True):
    """Single-use recovery codes, shown only this once. Empty if the earlier codes remain valid."""

    recovery_codes: list[str]


class FactorPolicyView(Struct, frozen=True):
    """The policy that says which users must have a second factor. `staff` includes administrators."""

    required_of: Annotated[str, known("nobody", "admins", "staff", "everybody")]
