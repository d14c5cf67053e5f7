"""Fault in which an identity provider is slow, down or returns invalid tokens.

Single sign-on must fail meanwhile, password logins must keep working, and single sign-on must work again afterwards.
"""

import time
from typing import Any

import aiohttp
import jwt
from cryptography.hazmat.primitives.asymmetric import ec

from deskraft.client.errors import Refused
from scripts.tools.chaos.faults.nemesis import READY_SECONDS, Nemesis
from scripts.tools.chaos.faults.operators import operator, patiently
from scripts.tools.servers.identity_provider import CLIENT_SECRET, ScriptedProvider, sign_on

FALSE_CLAIMS: dict[str, dict[str, Any]] = {
    "issuer": {"iss": "https://other.example.org"},
    "audience": {"aud": "other"},
    "nonce": {"nonce": "other"},
    "expired": {"exp": 1},
}
OUTAGES = ("slow", "down", "garbage")
FAILURE_MODES = (*OUTAGES, *FALSE_CLAIMS, "unsigned", "foreign key")


async def misbehave(nemesis: Nemesis, seconds: float) -> None:
    """Attempt single sign-on under each provider misbehaviour at least once, starting and finishing each flow on random members."""
    idp = ScriptedProvider(lambda: time.time_ns() // 1_000_000)
    name = f"corp{len(nemesis.faults)}"
    idp.claims = {"sub": f"visitor-of-{name}"}

    async def attempt(mode: str) -> str:
        claims, sign = idp.claims, idp.sign
        idp.claims = claims | FALSE_CLAIMS.get(mode, {})
        if mode == "unsigned":
            idp.sign = lambda expected: jwt.encode(expected, "", "none")
        elif mode == "foreign key":
            idp.sign = lambda expected: jwt.encode(expected, ec.generate_private_key(ec.SECP256R1()), "ES256")

        def fail() -> None:
            idp.trouble = mode if mode in OUTAGES else ""

        try:
            return await sign_on(
                nemesis.rng.choice(nemesis.cluster.urls), nemesis.rng.choice(nemesis.cluster.urls), name, fail
            )
        except aiohttp.ClientError, TimeoutError:
            return "no answer"
        finally:
            idp.claims, idp.sign, idp.trouble = claims, sign, ""

    async def works() -> bool:
        return await attempt("") == "ok"

    with nemesis.injecting("provider", down=False) as injected:
        async with idp.serving(), operator(nemesis) as admin:
            await patiently(
                lambda: admin.put_provider(name, name, idp.issuer, "desks", client_secret=CLIENT_SECRET)
            )
            await nemesis.cluster.wait_until(works, READY_SECONDS, "nobody gets in by an honest provider")
            left = list(FAILURE_MODES)
            while left or time.monotonic() < injected.began + seconds:
                mode = left.pop() if left else nemesis.rng.choice(FAILURE_MODES)
                result = await attempt(mode)
                is_alone = all(each is injected or 0 < each.ended < injected.began for each in nemesis.faults)
                if result in ("ok", "status 500") or (is_alone and result == "no answer"):
                    nemesis.verdict.behaviour.append(f"provider ({mode}): a log-in ended with: {result}")
            idp.trouble = "slow"
            async with operator(nemesis):  # A password login must work while the provider is slow.
                idp.trouble = ""
            await nemesis.cluster.wait_until(
                works, READY_SECONDS, "nobody gets in after the provider's return"
            )
            try:
                await patiently(lambda: admin.remove_provider(name))
            except Refused as refused:
                # An earlier attempt removed the provider, but its response was lost.
                if refused.code != "provider-not-found":
                    raise
