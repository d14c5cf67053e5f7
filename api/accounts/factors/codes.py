"""One-time codes: codes of authenticator apps (TOTP, RFC 6238: SHA-1, 6 digits, 30 seconds) and recovery codes."""

import base64
import hashlib
import hmac
import re
import secrets

lazy import pyotp

from deskraft.api.accounts.factors import operator_codes
from deskraft.api.auth.key_upkeep import encrypted
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.node.config import data_keys
from deskraft.node.config.derived_secrets import hash_of
from deskraft.statemachine.accounts.factors.model import UserFactors
from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.limits import RECOVERY_CODES

STEP_MS = 30_000
SEED_BYTES = 20
RECOVERY_BYTES = 15  # A recovery code has 120 bits, so a fast hash is enough.

_PURPOSE = b"recovery code"


def secret_text(seed: bytes) -> str:
    """Encode a TOTP seed in base32, the format that authenticator apps accept."""
    return base64.b32encode(seed).decode()


def address_of(seed: bytes, login: str, cluster: str) -> str:
    """Return the otpauth URI that is shown as a QR code."""
    return pyotp.TOTP(secret_text(seed)).provisioning_uri(login, issuer_name=f"Deskraft {cluster}")


def step_of(seed: bytes, code: str, now_ms: int, *, strict: bool = False) -> int | None:
    """Return the time step that matches the TOTP code, or None. Unless `strict`, the phone's clock may be one step off."""
    generator, now, typed = pyotp.HOTP(secret_text(seed)), now_ms // STEP_MS, _plain(code).encode()
    steps = (now,) if strict else (now - 1, now, now + 1)
    return max(
        (step for step in steps if hmac.compare_digest(generator.at(step).encode(), typed)),
        default=None,
    )


async def sealed_seed(context: RequestContext, user_id: str, seed: bytes) -> bytes:
    """Encrypt a TOTP seed for storage in the replicated state."""
    return await encrypted(context.services, seed, f"totp {user_id}", context.remaining_seconds())


def proof_of(context: RequestContext, own: UserFactors, code: str) -> FactorProof:
    """Return the `FactorProof` for a code that the user typed. Raises `ApiError`.

    A wrong six-digit code yields a proof without a factor id.
    """
    services = context.services
    user = services.replica.state.accounts.users[own.user_id]
    made_ms = operator_codes.made_at_ms(
        services.secret, user.login_key, _plain(code), services.replica.now_ms()
    )
    if made_ms is not None and user.role == "admin":
        return FactorProof("operator-code", counter=made_ms)
    if not re.fullmatch("[0-9]{6}", _plain(code)):
        return FactorProof("recovery-code", code_hash=recovery_hash(code))
    seeds = {
        factor.id: data_keys.decrypt(
            services.secret, services.replica.state, factor.seed, f"totp {own.user_id}"
        )
        for factor in own.factors
        if factor.seed
    }
    if seeds and not any(seeds.values()):
        raise ApiError(
            "unavailable",
            "This node's secret file cannot decrypt your authenticator key. Use a passkey or a recovery code.",
        )
    strict = services.config.web.authentication.strict_totp
    for factor_id, seed in seeds.items():
        if seed and (step := step_of(seed, code, services.replica.now_ms(), strict=strict)) is not None:
            return FactorProof("totp", factor_id, step)
    return FactorProof("totp")


def recovery_hash(code: str) -> bytes:
    """Return the hash under which a recovery code is stored."""
    return hash_of(_plain(code))


def recovery_codes(context: RequestContext) -> list[str]:
    """Derive RECOVERY_CODES codes from each line of the secret file, starting with the active line.

    A retry with the same idempotency key gets the same codes.
    """
    request = f"{context.identity().session_id} {context.idempotency_key() or secrets.token_hex()}"
    digests = (
        hashlib.blake2b(f"{number} {request}".encode(), key=key, digest_size=RECOVERY_BYTES).digest()
        for key in context.services.secret.keys(_PURPOSE).values()
        for number in range(RECOVERY_CODES)
    )
    return ["-".join(re.findall("....", secret_text(digest).lower())) for digest in digests]


def _plain(code: str) -> str:
    return re.sub(r"[\s-]", "", code).lower()
