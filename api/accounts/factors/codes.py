"""One-time codes: codes of authenticator apps (TOTP, RFC 6238: SHA-1, 6 digits, 30 seconds) and recovery codes."""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
import secrets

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
RECOVERY_BYTES = 15  # 120 bits, so a fast hash is enough

_PURPOSE = b"recovery code"


def secret_text(seed: bytes) -> str:
    """A seed as apps take it."""
    return base64.b32encode(seed).decode()


def address_of(seed: bytes, login: str, cluster: str) -> str:
    """The otpauth address for a QR code."""
    import pyotp

    return pyotp.TOTP(secret_text(seed)).provisioning_uri(login, issuer_name=f"Deskraft {cluster}")


def step_of(seed: bytes, code: str, now_ms: int, *, strict: bool = False) -> int | None:
    """The time step whose code this is. Unless `strict`, a phone's clock may be one step off."""
    import pyotp

    generator, now, typed = pyotp.HOTP(secret_text(seed)), now_ms // STEP_MS, _plain(code).encode()
    steps = (now,) if strict else (now - 1, now, now + 1)
    return max(
        (step for step in steps if hmac.compare_digest(generator.at(step).encode(), typed)),
        default=None,
    )


async def sealed_seed(context: RequestContext, user_id: str, seed: bytes) -> bytes:
    """A seed as the state keeps it."""
    return await encrypted(context.services, seed, f"totp {user_id}", context.remaining_seconds())


def proof_of(context: RequestContext, own: UserFactors, code: str) -> FactorProof:
    """The proof for a typed code; a wrong one of six digits names no factor. Raises `ApiError`."""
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
        each.id: data_keys.decrypt(services.secret, services.replica.state, each.seed, f"totp {own.user_id}")
        for each in own.factors
        if each.seed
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
    """The stored hash of a recovery code."""
    return hash_of(_plain(code))


def recovery_codes(context: RequestContext) -> list[str]:
    """RECOVERY_CODES for each line of the secret file, the active one first. A request that is repeated under its key gets the same."""
    request = f"{context.identity().session_id} {context.idempotency_key() or secrets.token_hex()}"
    digests = (
        hashlib.blake2b(f"{number} {request}".encode(), key=key, digest_size=RECOVERY_BYTES).digest()
        for key in context.services.secret.keys(_PURPOSE).values()
        for number in range(RECOVERY_CODES)
    )
    return ["-".join(re.findall("....", secret_text(each).lower())) for each in digests]


def _plain(code: str) -> str:
    return re.sub(r"[\s-]", "", code).lower()
