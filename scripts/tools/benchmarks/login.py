"""The case `login`: what a log-in takes beyond its password hash, and a whole single sign-on. One at a time, on each node in turn."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

import aiohttp
from msgspec import Struct

from deskraft.api.auth.password_hashing import PasswordHasher, source_of
from deskraft.client._async_client import Client
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.processes import Nodes
from scripts.tools.servers.identity_provider import CLIENT_SECRET, ScriptedProvider, sign_on

TARGET_MS = 150.0
WAIT_SECONDS = 30.0
MIN_ROUNDS = 10


class LoginFigures(Struct):
    """Pairs are p50 and p99. `added_ms` is a log-in less the median hash."""

    rounds: int
    argon2_ms: float
    added_ms: tuple[float, float]
    sso_ms: tuple[float, float]

    def lines(self) -> list[str]:
        """For people."""
        return [
            f"login: {self.rounds} rounds, argon2 {self.argon2_ms:.1f} ms",
            *(
                f"login: {name} p50 {p50:.1f} ms, p99 {p99:.1f} ms; target {TARGET_MS:.0f} ms {'met' if p99 < TARGET_MS else 'missed'}"
                for name, (p50, p99) in (("beyond argon2", self.added_ms), ("single sign-on", self.sso_ms))
            ),
        ]


async def run(folder: Path, seconds: float) -> LoginFigures:
    """Hashes and log-ins alternate, so that both meet the same machine."""
    idp, hasher, source = (
        ScriptedProvider(lambda: time.time_ns() // 1_000_000),
        PasswordHasher(),
        source_of(None),
    )
    rounds: list[tuple[float, float, float]] = []
    with Nodes(folder, cases.SPACES) as nodes:
        urls, password = [f"http://{host}:{port}" for host, port in nodes.addresses], nodes.admin_password
        async with idp.serving(), Client(urls) as admin, aiohttp.ClientSession() as http:
            async with asyncio.timeout(WAIT_SECONDS):
                while (await admin.cluster()).version == 1:  # noqa: ASYNC110 - it happens in other processes
                    await asyncio.sleep(0.1)
            await admin.login("admin", password)
            await admin.put_provider("corp", "Corp", idp.issuer, "desks", client_secret=CLIENT_SECRET)
            stored, until = await hasher.hash(password, WAIT_SECONDS, source), time.perf_counter() + seconds
            while (began := time.perf_counter()) < until or len(rounds) < MIN_ROUNDS:
                url = urls[len(rounds) % len(urls)]
                await hasher.verify(password, stored, WAIT_SECONDS, source)
                hashed = time.perf_counter()
                async with http.post(
                    f"{url}/api/v1/auth/login", json={"login": "admin", "password": password}
                ) as answer:
                    await answer.read()
                answered, result = time.perf_counter(), await sign_on(url, url, "corp")
                if not answer.ok or result != "ok":
                    raise RuntimeError(f"a log-in ended with {answer.status}, a single sign-on with {result}")
                rounds.append((hashed - began, answered - hashed, time.perf_counter() - answered))
    hasher.close()
    (argon2, _), (p50, p99), by_provider = map(_percentiles_ms, zip(*rounds, strict=True))
    return LoginFigures(len(rounds), argon2, (p50 - argon2, p99 - argon2), by_provider)


def _percentiles_ms(seconds: tuple[float, ...]) -> tuple[float, float]:
    ms = sorted(each * 1000 for each in seconds)
    return ms[len(ms) // 2], ms[len(ms) * 99 // 100]
