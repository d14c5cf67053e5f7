"""Web Push messages: encrypted for one browser (RFC 8291), and signed to identify the sender to the push service (VAPID, RFC 8292).

The keys that sign are made from the members' secret, and kept as data keys. A browser subscribes to one of them, so each device remembers which.
"""

from __future__ import annotations

import base64
import secrets
import struct
from urllib.parse import urlsplit

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from deskraft.node.config.data_keys import unwrap
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.state import State

CURVE = ec.SECP256R1()
POINT_BYTES = 65
AUTH_BYTES = 16
SALT_BYTES = 16
RECORD_BYTES = 4096  # a message is one record
SIGNED_SECONDS = 12 * 3600
REUSE_SECONDS = 6 * 3600  # of a signed token; Apple asks for at most one new one an hour
MAX_TOKENS = 256  # that are kept for reuse
_ORDER = int("ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551", 16)  # of the curve


def to_text(raw: bytes) -> str:
    """Base64 for addresses, without padding."""
    return base64.urlsafe_b64encode(raw).decode().rstrip("=")


def to_bytes(text: str) -> bytes:
    """The other way round. Raises ValueError."""
    return base64.b64decode(text + "=" * (-len(text) % 4), altchars=b"-_", validate=True)


class PushKeys:
    """The keys that sign, by the lines of the secret file."""

    def __init__(self, secret: Keyring) -> None:
        self._secret = secret
        self._tokens: dict[tuple[str, str, str], tuple[float, str]] = {}  # when signed, and the token

    @property
    def active_kid(self) -> str:
        """To which browsers subscribe now."""
        return self._secret.active_kid

    def public(self, kid: str) -> bytes:
        """The public key with which a browser subscribes: a point of 65 bytes. Raises KeyError when the line is gone."""
        return _point(self._private(kid).public_key())

    def authorization(
        self, kid: str, endpoint: str, contact: str, now: float, state: State | None = None
    ) -> str:
        """The header that signs a message to an endpoint; `contact` is whom its operator can ask. Raises KeyError."""
        target = urlsplit(endpoint)
        audience = f"{target.scheme}://{target.netloc}"
        key = self._private(kid, state)
        public = to_text(_point(key.public_key()))
        signed_at, token = self._tokens.pop((public, audience, contact), (now, ""))
        if not token or not 0 <= now - signed_at < REUSE_SECONDS:
            claims = {"aud": audience, "exp": int(now) + SIGNED_SECONDS, "sub": contact}
            signed_at, token = now, jwt.encode(claims, key, "ES256")
        self._tokens[public, audience, contact] = signed_at, token
        if len(self._tokens) > MAX_TOKENS:
            del self._tokens[next(iter(self._tokens))]
        return f"vapid t={token}, k={public}"

    def _private(self, kid: str, state: State | None = None) -> ec.EllipticCurvePrivateKey:
        key = unwrap(self._secret, state, "push", kid)
        if key is None:
            raise KeyError(kid)
        number = int.from_bytes(key, "big")
        return ec.derive_private_key(number % (_ORDER - 1) + 1, CURVE)


def is_point(raw: bytes) -> bool:
    """Whether somebody can be written to by this key."""
    try:
        return len(raw) == POINT_BYTES and bool(ec.EllipticCurvePublicKey.from_encoded_point(CURVE, raw))
    except ValueError:
        return False


def encrypted(
    payload: bytes,
    reader: bytes,
    auth: bytes,
    *,
    own: ec.EllipticCurvePrivateKey | None = None,
    salt: bytes | None = None,
) -> bytes:
    """A payload for the browser with the public key `reader` and the secret `auth`, as `aes128gcm` (RFC 8188). A test gives `own` and `salt`."""
    own = own or ec.generate_private_key(CURVE)
    salt = salt or secrets.token_bytes(SALT_BYTES)
    sender = _point(own.public_key())
    shared = own.exchange(ec.ECDH(), ec.EllipticCurvePublicKey.from_encoded_point(CURVE, reader))
    key = _derived(auth, shared, b"WebPush: info\0" + reader + sender, 32)
    content_key = _derived(salt, key, b"Content-Encoding: aes128gcm\0", 16)
    nonce = _derived(salt, key, b"Content-Encoding: nonce\0", 12)
    header = salt + struct.pack("!IB", RECORD_BYTES, len(sender)) + sender
    return header + AESGCM(content_key).encrypt(nonce, payload + b"\x02", None)  # 2: this record is the last


def _derived(salt: bytes, key: bytes, info: bytes, length: int) -> bytes:
    return HKDF(SHA256(), length, salt, info).derive(key)


def _point(key: ec.EllipticCurvePublicKey) -> bytes:
    return key.public_bytes(Encoding.X962, PublicFormat.UncompressedPoint)
