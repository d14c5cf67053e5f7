"""Solves the proof of work that a cluster may require for registration."""

import asyncio
from collections.abc import Awaitable, Callable
from hashlib import sha256

from deskraft.client.errors import Refused

MAX_BITS = 24  # The highest difficulty that a node can require.
TRIES_PER_TURN = 2_000


async def solve(challenge: str, bits: int) -> str:
    """Find a string `challenge:number` whose SHA-256 digest begins with `bits` zero bits."""
    number = 0
    while int.from_bytes(sha256(f"{challenge}:{number}".encode()).digest()) >> (256 - bits):
        number += 1
        if number % TRIES_PER_TURN == 0:
            await asyncio.sleep(0)
    return f"{challenge}:{number}"


async def proven[T](send: Callable[[dict[str, str]], Awaitable[T]], body: dict[str, str]) -> T:
    """Send the request body; if the server requires a proof of work, solve it and send the body again."""
    try:
        return await send(body)
    except Refused as refused:
        problem = refused.problem
        if refused.code != "proof-needed" or not 0 < problem.bits <= MAX_BITS:
            raise
    return await send({**body, "proof": await solve(problem.challenge, problem.bits)})
