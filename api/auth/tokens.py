"""Access tokens (JWT), refresh tokens, browser cookies and members' tokens: how they are made and verified.

An **access token** is a JWT (RFC 7519), 15 minutes long. It names a session and its generation; the session is validated against the
replicated state (by `RequestContext.user_of` for reads, by `State._decide` for writes), so that a log-out takes effect on every node
at once. So does a refresh: earlier tokens expire REFRESH_GRACE_MS later, when in-flight requests have arrived. Verifying one costs
more than the rest of a request, so a verified token is cached for 30 seconds; its `exp` is checked every time. It is signed by a key
of the ring (`api.auth.signing_keys`), or without one by the secret file (HS256). The key decides the algorithm, never the token. An EdDSA
signature is checked once; after that only whether its key is still valid.

A **refresh token** is `session.generation.mac`. Nothing secret is stored: the mac is keyed with the cluster's secret, so a lost
response can be reproduced exactly. A token of an older generation is a reuse, on which the state machine ends the session.

A **browser's cookie** is `session.mac`, valid for the session's lifetime (`api/accounts/sessions/browser.py`).

A **member's token** shows that its bearer has the secret file. A node that joins has no session; it fetches the membership with this token.

Time is the cluster's clock, not the node's: tokens travel between nodes. Every line of the secret file verifies,
the active one signs.
"""

from __future__ import annotations

import base64
import hashlib
import hmac
import re
from collections import OrderedDict
from functools import lru_cache
from typing import Any, NamedTuple

import jwt

from deskraft.api.auth.signing_keys import OpenKey, SigningRing
from deskraft.api.core.problems import ApiError
from deskraft.node.config.keyring import Keyring
from deskraft.statemachine.accounts.sessions.model import Session
from deskraft.statemachine.limits import REFRESH_GRACE_MS
from deskraft.statemachine.state import State

ACCESS_SECONDS = 15 * 60  # beyond it: 401
IDLE_MS = 14 * 24 * 3600 * 1000  # a session ends after so long without a refresh
ADMINISTRATOR_IDLE_MS = 3600 * 1000  # the same for administrators
VERIFIED_FOR_MS = 30_000
MAX_REMEMBERED_TOKENS = 20_000  # beyond it: tokens are verified again
MAX_TOKEN_CHARACTERS = 2048
MAX_COOKIE_CHARACTERS = 200
CLOCK_LEEWAY_SECONDS = 60  # the cluster's clock may step back a little when its leader changes

_AUDIENCE = "deskraft"
_ACCESS_PURPOSE = b"access token"
_REFRESH_PURPOSE = b"refresh token"
_COOKIE_PURPOSE = b"browser cookie"
_MEMBER_PURPOSE = b"reading the record of members"
_MAC_BYTES = 24
_REQUIRED_CLAIMS = ["iss", "aud", "sub", "sid", "iat", "exp"]
_NO_GENERATION = -1  # tokens of release a7b097a name none, and last their 15 minutes whatever is refreshed
_ID = re.compile(r"[0-9a-f-]{1,64}")
_GENERATION = re.compile(r"0|[1-9][0-9]{0,14}")


def idle_ms(state: State, user_id: str) -> int:
    """How long a session of a user lasts without a refresh; nobody's: as a user's."""
    return ADMINISTRATOR_IDLE_MS if user_id in state.accounts.administrators else IDLE_MS


class UnknownHereError(ApiError):
    """The token, or its signing key, may be one that this node has not heard of yet."""

    def __init__(self) -> None:
        super().__init__("unauthenticated")


class Identity(NamedTuple):
    """Whom a verified access token speaks for."""

    user_id: str
    session_id: str
    expires_ms: int = 0  # when the token runs out; the session may live on
    generation: int = 0  # of the session, when the token was made
    scopes: tuple[str, ...] = ()  # of a program: then `session_id` names its token

    def is_replaced(self, session: Session, now_ms: int) -> bool:
        """Whether the token ended with a refresh of its session. A node that has not heard of the refresh yet lets it pass."""
        if self.generation == _NO_GENERATION:
            return False
        behind = session.generation - self.generation
        return behind > 1 or (behind == 1 and now_ms - session.rotated_at_ms > REFRESH_GRACE_MS)


class _Verified(NamedTuple):
    identity: Identity
    expires_ms: int


class MemberTokens:
    """Opens the record of the members, and nothing else. It is the same for as long as the secret is."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_MEMBER_PURPOSE)

    @property
    def active(self) -> str:
        """The one to show."""
        return self._keys.active.hex()

    def opens(self, token: str) -> bool:
        """Whether it is one, under any line of the secret."""
        given = token.encode("utf-8", "surrogateescape")
        return any(hmac.compare_digest(given, key.hex().encode()) for key in self._keys.values())


class AccessTokens:
    """Issues and verifies access tokens. Memory: three tables of at most MAX_REMEMBERED_TOKENS each."""

    def __init__(self, secret: Keyring, cluster: str, ring: SigningRing | None = None) -> None:
        self._cluster = cluster
        self._ring = ring
        self._keys = secret.keys(_ACCESS_PURPOSE)
        self._codec = jwt.PyJWT()
        self._young: dict[str, _Verified] = {}
        self._old: dict[str, _Verified] = {}
        self._signed: OrderedDict[str, _Verified] = OrderedDict()  # by EdDSA, oldest first
        self._turned_ms = 0

    def issue(
        self,
        session: Session,
        issued_ms: int | None = None,
        *,
        scope: str = "",
        seconds: int = ACCESS_SECONDS,
    ) -> str:
        """A token that begins now; without a time, the one since the last rotation: the same session gives the same token."""
        issued_ms = session.rotated_at_ms if issued_ms is None else issued_ms
        issued = issued_ms // 1000
        claims = {
            "iss": self._cluster,
            "aud": _AUDIENCE,
            "sub": session.user_id,
            "sid": session.id,
            "gen": session.generation,
            "iat": issued,
            "exp": issued + seconds,
            **({"scope": scope} if scope else {}),
        }
        key = (self._ring and self._ring.signing(issued_ms)) or self._line(self._keys.active_kid)
        return self._codec.encode(claims, key.signs, algorithm=key.algorithm, headers={"kid": key.id})

    def verify(self, token: str, now_ms: int) -> Identity:
        """Verify the token and return its identity. Raises `ApiError("unauthenticated")`, which never reveals what exactly was wrong."""
        if (
            not 0 <= now_ms - self._turned_ms < VERIFIED_FOR_MS // 2
            or len(self._young) >= MAX_REMEMBERED_TOKENS
        ):
            # Half the time in each of two generations: nothing is remembered for longer than the whole.
            still_fresh = 0 <= now_ms - self._turned_ms < VERIFIED_FOR_MS
            self._old = self._young if still_fresh else {}
            self._young = {}
            self._turned_ms = now_ms
        verified = self._young.get(token) or self._old.get(token)
        if verified is None:
            verified = self._verify(token, now_ms)
            self._young[token] = verified
        if now_ms >= verified.expires_ms:
            raise ApiError("unauthenticated")
        return verified.identity

    def _line(self, kid: str) -> OpenKey:
        return OpenKey(kid, "HS256", self._keys[kid], self._keys[kid])

    def _verify(self, token: str, now_ms: int) -> _Verified:
        kid = _kid_of(token)
        key = self._line(kid) if kid in self._keys else None
        if key is None and self._ring is not None:
            if self._ring.may_be_new(kid):
                raise UnknownHereError
            key = self._ring.verifying(kid, now_ms)
        if key is None:
            raise ApiError("unauthenticated")
        verified = self._signed.get(token) or self._decode(token, key, now_ms)
        if key.algorithm == "EdDSA":
            self._signed[token] = verified
            if len(self._signed) > MAX_REMEMBERED_TOKENS:
                self._signed.popitem(last=False)
        return verified

    def _decode(self, token: str, key: OpenKey, now_ms: int) -> _Verified:
        try:
            claims: dict[str, Any] = self._codec.decode(
                token,
                key.verifies,
                algorithms=[key.algorithm],
                audience=_AUDIENCE,
                issuer=self._cluster,
                # Times are checked below, against the cluster's clock instead of this machine's.
                options={
                    "require": _REQUIRED_CLAIMS,
                    "verify_exp": False,
                    "verify_iat": False,
                    "strict_aud": True,
                },
            )
        except (jwt.PyJWTError, ValueError, TypeError, RecursionError) as error:
            # Besides its own errors PyJWT lets some of json and base64 through for hostile headers.
            raise ApiError("unauthenticated") from error
        issued, expires = claims["iat"], claims["exp"]
        user_id, session_id, generation = claims["sub"], claims["sid"], claims.get("gen", _NO_GENERATION)
        if type(issued) is not int or type(expires) is not int or type(generation) is not int:
            raise ApiError("unauthenticated")
        if not isinstance(user_id, str) or not isinstance(session_id, str) or not user_id or not session_id:
            raise ApiError("unauthenticated")
        if issued * 1000 > now_ms + CLOCK_LEEWAY_SECONDS * 1000 or expires - issued > ACCESS_SECONDS:
            raise ApiError("unauthenticated")
        scopes = tuple(str(claims.get("scope", "")).split())
        return _Verified(Identity(user_id, session_id, expires * 1000, generation, scopes), expires * 1000)


def _kid_of(token: str) -> str:
    """The key that a token names; empty for a malformed token."""
    return _kid_in(token.partition(".")[0]) if len(token) <= MAX_TOKEN_CHARACTERS else ""


@lru_cache(64)  # all tokens of a key have the same header
def _kid_in(header: str) -> str:
    try:
        kid = jwt.get_unverified_header(f"{header}..").get("kid")
    except (jwt.PyJWTError, ValueError, TypeError, RecursionError):
        return ""
    return kid if isinstance(kid, str) else ""


class RefreshTokens:
    """Writes and reads refresh tokens."""

    def __init__(self, secret: Keyring) -> None:
        self._keys = secret.keys(_REFRESH_PURPOSE)

    def issue(self, session: Session) -> str:
        """The refresh token of a session's present generation."""
        named = f"{session.id}.{session.generation}"
        return f"{named}.{_mac(self._keys.active, named)}"

    def read(self, token: str) -> tuple[str, int]:
        """Session id and generation. Raises `ApiError("refresh-invalid")`."""
        session_id, _, rest = token.partition(".")
        generation, _, mac = rest.partition(".")
        if not _ID.fullmatch(session_id) or not _GENERATION.fullmatch(generation) or not mac.isascii():
            raise ApiError("refresh-invalid")
        named = f"{session_id}.{generation}"
        if not any(hmac.compare_digest(_mac(key, named), mac) for key in self._keys.values()):
            raise ApiError("refresh-invalid")
        return session_id, int(generation)


class BrowserCookies:
    """Writes and reads the cookies of pages (`sessions/browser.py`); their names are the cluster's, for a host may have nodes of several."""

    def __init__(self, secret: Keyring, cluster: str) -> None:
        self._keys = secret.keys(_COOKIE_PURPOSE)
        self.session_name = f"deskraft-{cluster}"
        self.device_name = f"deskraft-device-{cluster}"

    def issue(self, session_id: str) -> str:
        """The cookie of a session."""
        return f"{session_id}.{_mac(self._keys.active, session_id)}"

    def read(self, text: str) -> str | None:
        """The session that a cookie names, or None when it is none of ours."""
        session_id, _, mac = text.partition(".")
        if len(text) > MAX_COOKIE_CHARACTERS or not text.isascii():
            return None
        known = any(hmac.compare_digest(_mac(key, session_id), mac) for key in self._keys.values())
        return session_id if known else None

    def seal(self, kind: str, text: str) -> str:
        """An ASCII text with a mac (`api/accounts/sessions/hand_over.py`). What is signed has a dot, so it is never a cookie."""
        return f"{text}.{_mac(self._keys.active, f'{kind}.{text}')}"

    def unseal(self, kind: str, sealed: str) -> str | None:
        """The text, or None when it was not sealed as this kind."""
        text, _, mac = sealed.rpartition(".")
        macs = (_mac(key, f"{kind}.{text}") for key in self._keys.values())
        return text if sealed.isascii() and any(hmac.compare_digest(each, mac) for each in macs) else None


def _mac(key: bytes, text: str) -> str:
    digest = hashlib.blake2b(text.encode("ascii"), key=key, digest_size=_MAC_BYTES).digest()
    return base64.urlsafe_b64encode(digest).decode("ascii")
