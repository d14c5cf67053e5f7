"""The proof of work that a cluster may ask for before a registration."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from hashlib import sha256
from typing import TypeVar

from deskraft.client.errors import Refused

MAX_BITS = 24  # no node asks for more
TRIES_PER_TURN = 2_000

T = TypeVar("T")


async def solve(challenge: str, bits: int) -> str:
    """A text `challenge:number` whose SHA-256 begins with so many zero bits."""
    number = 0
    while int.from_bytes(sha256(f"{challenge}:{number}".encode()).digest()) >> (256 - bits):
        number += 1
        if number % TRIES_PER_TURN == 0:
            await asyncio.sleep(0)
    return f"{challenge}:{number}"


async def proven(send: Callable[[dict[str, str]], Awaitable[T]], body: dict[str, str]) -> T:
    """Send a body, and again with a proof when one is asked for."""
    try:
        return await send(body)
    except Refused as refused:
        problem = refused.problem
        if refused.code != "proof-needed" or not 0 < problem.bits <= MAX_BITS:
            raise
    return await send({**body, "proof": await solve(problem.challenge, problem.bits)})
