"""An OpenID Connect provider with fault injection, for tests, chaos runs and benchmarks."""

import asyncio
import base64
import hashlib
import secrets
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import aiohttp
import jwt
from aiohttp import web
from aiohttp.test_utils import TestServer
from cryptography.hazmat.primitives.asymmetric import ec
from jwt.algorithms import ECAlgorithm
from yarl import URL

from deskraft.api.accounts.sso.relying_party import PROVIDER_SECONDS

CLIENT_SECRET = "what-only-the-provider-knows"
ANSWER_SECONDS = 5.0


class ScriptedProvider:
    """A fake OpenID Connect provider that logs every visitor in with `claims`. Claims set to None are omitted from the token."""

    def __init__(self, now_ms: Callable[[], int]) -> None:
        self._now_ms, self.issuer = now_ms, ""
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.claims: dict[str, Any] = {"sub": "s-ada", "preferred_username": "ada", "sid": "sid-1"}
        self.metadata: dict[str, Any] = {}
        self.userinfo: dict[str, Any] = {}
        self.sign: Callable[[dict[str, Any]], str] = lambda claims: jwt.encode(claims, self.key, "ES256")
        self.checks_pkce = True
        self.trouble = ""
        self.statuses: dict[str, int] = {}  # path -> status code to return instead of the normal response
        self.delays: dict[str, float] = {}  # path -> response delay in seconds
        # If set, these error parameters are sent to the redirect URI instead of an authorization code.
        self.refusal: dict[str, str] = {}
        self.asked: list[str] = []
        self._codes: dict[str, tuple[str, dict[str, Any]]] = {}

    @asynccontextmanager
    async def serving(self) -> AsyncIterator[None]:
        """Serve the provider on its own port during the block. Its host is `localhost`, which browsers treat as a different site."""
        app = web.Application()
        app.router.add_route("*", "/{path:.*}", self.handle)
        async with TestServer(app) as server:
            self.issuer = f"http://localhost:{server.port}"
            yield

    def token(self, **claims: Any) -> str:
        now = self._now_ms() // 1000
        whole = {"iss": self.issuer, "aud": "desks", "iat": now, "exp": now + 300} | claims
        return self.sign({name: value for name, value in whole.items() if value is not None})

    async def handle(self, request: web.Request) -> web.Response:
        self.asked.append(request.path)
        if self.trouble == "slow":
            await asyncio.Event().wait()
        if self.trouble:
            return web.Response(status=503 if self.trouble == "down" else 200, text=self.trouble)
        await asyncio.sleep(self.delays.get(request.path, 0))
        if request.path in self.statuses:
            return web.Response(status=self.statuses[request.path])
        query = request.query
        match request.path:
            case "/authorization_endpoint" if self.refusal:
                back = URL(query["redirect_uri"]).with_query(state=query["state"], **self.refusal)
                return web.Response(status=302, headers={"Location": str(back)})
            case "/authorization_endpoint":
                code = secrets.token_hex()
                self._codes[code] = query["code_challenge"], {"nonce": query["nonce"]} | self.claims
                back = URL(query["redirect_uri"]).with_query(
                    code=code, state=query["state"], iss=self.issuer, more="x"
                )
                return web.Response(status=302, headers={"Location": str(back)})
            # Unlike a real provider, this one accepts the same authorization code repeatedly.
            case "/token_endpoint":
                form = await request.post()
                challenge, claims = self._codes[str(form["code"])]
                digest = base64.urlsafe_b64encode(
                    hashlib.sha256(str(form["code_verifier"]).encode()).digest()
                )
                basic = base64.b64decode(request.headers.get("Authorization", "")[6:]).decode()
                knows = basic == f"desks:{CLIENT_SECRET}" or form.get("client_secret") == CLIENT_SECRET
                if not knows or (self.checks_pkce and digest.decode() != f"{challenge}="):
                    return web.json_response({"error": "invalid_grant"}, status=400)
                return web.json_response({"id_token": self.token(**claims), "access_token": "a"})
            case "/jwks_uri":
                return web.json_response({"keys": [ECAlgorithm.to_jwk(self.key.public_key(), as_dict=True)]})
            case "/userinfo_endpoint":
                return web.json_response({"sub": self.claims["sub"]} | self.userinfo)
        names = ("authorization_endpoint", "token_endpoint", "jwks_uri", "userinfo_endpoint")
        document = {"issuer": self.issuer, "authorization_response_iss_parameter_supported": True}
        return web.json_response(document | {name: f"{self.issuer}/{name}" for name in names} | self.metadata)


async def sign_on(
    first: str, last: str, provider: str, before_callback: Callable[[], None] = lambda: None
) -> str:
    """Run an OIDC login that starts at the node `first` and sends its callback to the node `last`, on the same host.

    Return "ok", a problem code, or "status N" for an unexpected HTTP status.
    """
    url = URL(f"{first}/api/v1/auth/oidc/{provider}/start")
    async with aiohttp.ClientSession(
        cookie_jar=aiohttp.CookieJar(unsafe=True),
        timeout=aiohttp.ClientTimeout(PROVIDER_SECONDS + ANSWER_SECONDS),
    ) as browser:
        while url.absolute:
            if url.path.endswith("/callback"):
                before_callback()
                url = URL(last).join(url.relative())
            async with browser.get(url, allow_redirects=False) as answer:
                if answer.status != 302:
                    return f"status {answer.status}"
                url = URL(answer.headers["Location"])
    return URL(url.fragment).query.get("problem", "ok")
