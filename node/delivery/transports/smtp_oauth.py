"""Access tokens for SMTP's XOAUTH2, by the client credentials grant (RFC 6749, 4.4)."""

import asyncio
import ssl
import time
from codecs import BOM_UTF8

import aiohttp
import msgspec

from deskraft.node.config.delivery import SmtpOAuth

REQUEST_SECONDS = 15.0  # The timeout of one request to the token endpoint.
RENEW_EARLY_SECONDS = 120  # A token is renewed this long before it expires.
MAX_RESPONSE_BYTES = 64 << 10  # The maximum size of the token endpoint's response.


class TokenError(Exception):
    """No access token could be obtained. The message says why and contains no secret."""


class _Response(msgspec.Struct):
    access_token: str = ""
    expires_in: float = 0  # If the response omits this field, the token is used only once.
    error: str = ""
    error_description: str = ""


class AccessTokens:
    """Caches one OAuth access token until shortly before it expires. `ca_file` is trusted in addition to the system's CAs."""

    def __init__(self, oauth: SmtpOAuth, client_secret: str, ca_file: str = "") -> None:
        self._oauth = oauth
        self._client_secret = client_secret
        self._tls = ssl.create_default_context()
        if ca_file:
            self._tls.load_verify_locations(ca_file)
        self._lock = asyncio.Lock()
        self._token = ""
        self._renew_at = 0.0

    async def get(self) -> str:
        """Return a valid access token, requesting a new one if necessary. Raise TokenError on failure."""
        async with self._lock:
            now = time.monotonic()
            if not self._token or now >= self._renew_at:
                issued = await self._request()
                self._token = issued.access_token
                self._renew_at = now + issued.expires_in - RENEW_EARLY_SECONDS
            return self._token

    def discard(self) -> None:
        """Drop the cached token after the mail server has rejected it."""
        self._token = ""

    async def _request(self) -> _Response:
        oauth = self._oauth
        form = {
            "grant_type": "client_credentials",
            "client_id": oauth.client_id,
            "client_secret": self._client_secret,
            "scope": oauth.scope,
        }
        body = b""
        try:
            async with (
                aiohttp.ClientSession(timeout=aiohttp.ClientTimeout(total=REQUEST_SECONDS)) as session,
                session.post(oauth.token_url, data=form, ssl=self._tls, allow_redirects=False) as response,
            ):
                while chunk := await response.content.read(MAX_RESPONSE_BYTES - len(body)):
                    body += chunk
        except (aiohttp.ClientError, OSError, ValueError) as error:
            raise TokenError(f"the token endpoint cannot be reached: {str(error) or 'no answer'}") from None
        try:
            issued = msgspec.json.decode(body.removeprefix(BOM_UTF8), type=_Response, strict=False)
        except msgspec.DecodeError, UnicodeDecodeError:
            issued = _Response()
        if response.ok and issued.access_token:
            return issued
        reason = f"{issued.error} {issued.error_description}".strip() or "without a token"
        if self._client_secret:
            reason = reason.replace(self._client_secret, "(secret)")
        raise TokenError(f"the token endpoint answered {response.status} {reason}")
