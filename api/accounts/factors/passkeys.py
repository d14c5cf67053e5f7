"""Passkeys (WebAuthn). A challenge is an encrypted ticket, so issuing one writes nothing and any node can verify the response.

No attestation is requested, so any authenticator is accepted. The `webauthn` library is slow to import, so it is imported and
run in a thread.
"""

import asyncio
import base64
import hashlib
import re
from collections.abc import Callable
from functools import partial
from typing import Any
from urllib.parse import urlsplit

import msgspec
lazy from webauthn import verify_authentication_response, verify_registration_response

from deskraft.api.auth import tickets
from deskraft.api.auth.pending_login import PENDING_MS
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.statemachine.accounts.factors.model import Passkey, UserFactors
from deskraft.statemachine.accounts.sessions.model import FactorProof
from deskraft.statemachine.accounts.users.model import User

Json = dict[str, Any]

ALGORITHMS = (-8, -7, -257)  # COSE algorithm ids of EdDSA, ES256 and RS256.
# Maximum size of a passkey's credential id (WebAuthn 3, 7.1) and of its public key.
MAX_CREDENTIAL_BYTES = 1023


class Challenge(tickets.Ticket, frozen=True):
    """A WebAuthn challenge. `index` is the applied log index at its creation. `session_id` is empty for a log-in."""

    index: int
    session_id: str


class _Response(msgspec.Struct):
    client_data: str = msgspec.field(name="clientDataJSON")
    user_handle: str | None = msgspec.field(name="userHandle", default=None)


class _Credential(msgspec.Struct):
    id: str
    response: _Response


class _ClientData(msgspec.Struct):
    challenge: str


class Assertion:
    """A browser's WebAuthn assertion, not yet verified. Raises `ApiError` when it is malformed."""

    def __init__(self, given: Json) -> None:
        self.given = given
        try:
            credential = msgspec.convert(given, _Credential)
            self.credential_id = base64.urlsafe_b64decode(credential.id)
            self.user_id = base64.urlsafe_b64decode(credential.response.user_handle or "").decode()
            client_data = msgspec.json.decode(
                base64.urlsafe_b64decode(credential.response.client_data), type=_ClientData
            )
            self.challenge = base64.urlsafe_b64decode(client_data.challenge).decode()
        except ValueError, RecursionError:
            raise ApiError("wrong-factor", "This is not a valid passkey response.") from None


def id_of(user_id: str, credential_id: bytes) -> str:
    """Derive a passkey's factor id from the user id and credential id.

    This prevents enrolling a passkey twice, and using a proof for another user's factor.
    """
    return hashlib.sha256(user_id.encode() + credential_id).hexdigest()[:32]


def host_of(context: RequestContext) -> str | None:
    """Return the WebAuthn relying-party id, or None if browsers would reject the host: an IP address, or remote plain HTTP."""
    return _host(context) if _origins(context) else None


def _host(context: RequestContext) -> str:
    return urlsplit(context.services.config.web.public_url).hostname or "localhost"


def _origins(context: RequestContext) -> list[str]:
    """Return the cluster's origins whose host is the relying-party id or a subdomain of it."""
    host, origins = _host(context), context.services.origins.current()
    if re.fullmatch(r"[0-9.]+|.*:.*", host):
        return []
    if host == "localhost":
        origins |= {context.client.origin}  # The client may reach this node through a forwarded port.
    scheme = "https?" if host.rpartition(".")[2] == "localhost" else "https"
    return [
        origin
        for origin in origins
        if re.fullmatch(rf"{scheme}://([\w.-]+\.)?{re.escape(host)}(:[0-9]+)?", origin)
    ]


def creation_options(context: RequestContext, user: User, own: UserFactors | None, challenge: bytes) -> Json:
    """Return the options for `navigator.credentials.create`. Raises `ApiError("no-passkeys")`."""
    if (host := host_of(context)) is None:
        raise ApiError("no-passkeys")
    return {
        "rp": {"id": host, "name": f"Deskraft {context.services.config.cluster}"},
        "user": {
            "id": _text(user.id.encode()),
            "name": user.login,
            "displayName": user.display_name or user.login,
        },
        "challenge": _text(challenge),
        "pubKeyCredParams": [{"type": "public-key", "alg": algorithm} for algorithm in ALGORITHMS],
        "excludeCredentials": _descriptors(own),
        "authenticatorSelection": {"residentKey": "preferred", "userVerification": "preferred"},
        "attestation": "none",
        "timeout": PENDING_MS,
    }


def request_options(context: RequestContext, own: UserFactors | None, session_id: str) -> Json | None:
    """Return the options for `navigator.credentials.get`, or None if no passkey can be used. Call this after reading the state.

    If `own` is None, the options allow any user's passkey.
    """
    host, allowed, replica = host_of(context), _descriptors(own), context.services.replica
    if host is None or (own is not None and not allowed):
        return None
    challenge = Challenge(replica.now_ms() + PENDING_MS, replica.state.index, session_id)
    return {
        "rpId": host,
        "challenge": _text(tickets.write(context.services, challenge).encode()),
        "allowCredentials": allowed,
        "userVerification": "required" if own is None else "preferred",
        "timeout": PENDING_MS,
    }


async def created(context: RequestContext, given: Json, challenge: bytes) -> Passkey:
    """Verify the browser's registration response and return the new passkey. Raises `ApiError`."""
    host, origins = _host(context), _origins(context)

    def verify() -> Passkey:
        check = partial(
            verify_registration_response,
            credential=given,
            expected_challenge=challenge,
            expected_rp_id=host,
            expected_origin=origins,
        )
        registration = _passed(check, f"The passkey was not created for this request at {host}.")
        return Passkey(
            registration.credential_id,
            registration.credential_public_key,
            registration.sign_count,
            registration.user_verified,
        )

    passkey = await asyncio.to_thread(verify)
    if max(len(passkey.credential_id), len(passkey.public_key)) > MAX_CREDENTIAL_BYTES:
        raise ApiError("wrong-factor", "The passkey is too large.")
    return passkey


async def proof_of(
    context: RequestContext, own: UserFactors, assertion: Assertion, session_id: str, *, alone: bool
) -> FactorProof:
    """Verify the signature of a passkey assertion and return the proof. Raises `ApiError`.

    `alone` means that there was no first factor, so the authenticator must have verified its user.
    """
    challenge = tickets.read(context.services, assertion.challenge, Challenge)
    factor_id = id_of(own.user_id, assertion.credential_id)
    passkey = next((factor.passkey for factor in own.factors if factor.id == factor_id), None)
    if (
        challenge is None
        or challenge.session_id != session_id
        or passkey is None
        or assertion.user_id not in ("", own.user_id)
    ):
        raise ApiError("wrong-factor")
    # Reject a security key that was enrolled without a PIN: a person who finds the key could set a PIN on it.
    if alone and not passkey.user_verified:
        raise ApiError("wrong-factor")
    host, origins = _host(context), _origins(context)

    def verify() -> int:
        check = partial(
            verify_authentication_response,
            credential=assertion.given,
            expected_challenge=assertion.challenge.encode(),
            expected_rp_id=host,
            expected_origin=origins,
            credential_public_key=passkey.public_key,
            credential_current_sign_count=passkey.sign_count,
            require_user_verification=alone,
        )
        return _passed(check).new_sign_count

    return FactorProof("passkey", factor_id, challenge.index, await asyncio.to_thread(verify))


def _passed[T](check: Callable[[], T], detail: str = "") -> T:
    """Run a check of the `webauthn` library. Raises `ApiError("wrong-factor")` if it fails.

    The caller resolves the lazy import first, so that a broken installation is not blamed on the passkey.
    """
    try:
        return check()
    except Exception as error:  # Malicious CBOR or keys raise many exception types besides the library's own.
        raise ApiError("wrong-factor", detail) from error


def _descriptors(own: UserFactors | None) -> list[Json]:
    factors = own.factors if own is not None else ()
    return [
        {"type": "public-key", "id": _text(factor.passkey.credential_id)}
        for factor in factors
        if factor.passkey is not None
    ]


def _text(data: bytes) -> str:
    return base64.urlsafe_b64encode(data, padded=False).decode()
