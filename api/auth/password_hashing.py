"""Hashing passwords so that it cannot starve the node. Strength rules: `password_strength.py`.

argon2id with explicit parameters, at the OWASP minimum (Password Storage Cheat Sheet: m=19 MiB, t=2, p=1). A hash takes tens of
milliseconds of a core, so it runs in a thread of its own (argon2-cffi releases the interpreter lock), and the queue before that thread
is bounded: beyond the bound the answer is 429, while bookings are unaffected.

The queue is a weighted round-robin over logged-in users, known devices and anonymous addresses; the known sources weigh more. When it
is full, the source with the most entries loses one, so an address that requests hundreds of hashes delays only itself.

A log-in with an unknown login verifies against a dummy hash, so that the time taken does not reveal whether the login
exists. Failed log-ins are counted in the state (`login_throttle.py`).
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, TypeVar

import argon2

from deskraft.api.auth.password_strength import refuse_weak
from deskraft.api.core.problems import ApiError
from deskraft.api.core.transport.client_address import address_of
from deskraft.statemachine.accounts.users.model import NO_PASSWORD

HASHING_THREADS = 1
MAX_WAITING = 32  # about a second of hashing on a small core
KNOWN_TURNS = 3

T = TypeVar("T")


@dataclass(frozen=True)
class Cost:
    """argon2id parameters."""

    memory_kib: int = 19_456
    passes: int = 2
    lanes: int = 1


class Source(NamedTuple):
    """For whom a hash is computed: fairness is between sources."""

    known: bool  # a logged-in user, or a device that has logged in before
    client: str


def source_of(address: str | None, *, known: bool = False) -> Source:
    """The source of an unauthenticated request; `known`: with a valid device token."""
    return Source(known, address_of(address))


class _Queue:
    """A fair queue for the hashing thread. Each source has its turn; known ones get KNOWN_TURNS turns for each one of the others."""

    def __init__(self) -> None:
        self._waiting: dict[Source, deque[asyncio.Future[None]]] = {}  # in round-robin order
        self._known_turns = 0
        self.count = 0

    def add(self, source: Source) -> asyncio.Future[None]:
        """A place; the future completes when it is its turn. Raises `ApiError("overloaded")`."""
        if self.count >= MAX_WAITING:
            self._make_room(source)
        turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.setdefault(source, deque()).append(turn)
        self.count += 1
        return turn

    def _make_room(self, source: Source) -> None:
        """Drop the newest request of the source with the most, unless that would only change places."""
        greediest = max(self._waiting, key=lambda each: (not each.known, len(self._waiting[each])))
        held, own = len(self._waiting[greediest]), len(self._waiting.get(source, ()))
        if (source.known, held) <= (greediest.known, own + 1):
            raise _overloaded()
        dropped = self._waiting[greediest][-1]
        self.remove(greediest, dropped)
        if not dropped.cancelled():
            dropped.set_exception(_overloaded())

    def remove(self, source: Source, turn: asyncio.Future[None]) -> None:
        """Give a place up; nothing when it is gone already."""
        places = self._waiting.get(source, ())
        if turn in places:
            self._waiting[source].remove(turn)
            self.count -= 1
            if not self._waiting[source]:
                del self._waiting[source]

    def pop(self) -> bool:
        """Let the next one begin; False when nobody waits."""
        while self._waiting:
            if self._pop():
                return True
        return False

    def _pop(self) -> bool:
        prefers_known = self._known_turns < KNOWN_TURNS
        source = next(
            (each for each in self._waiting if each.known == prefers_known), next(iter(self._waiting))
        )
        self._known_turns = self._known_turns + 1 if source.known else 0
        turn = self._waiting[source][0]
        self.remove(source, turn)
        if source in self._waiting:
            self._waiting[source] = self._waiting.pop(source)  # behind all others
        if turn.cancelled():  # the waiting task was cancelled and has not run since
            return False
        turn.set_result(None)
        return True


def _overloaded(detail: str = "Too many passwords are being checked. Try again in a moment.") -> ApiError:
    return ApiError("overloaded", detail)


class PasswordHasher:
    """Hashes and verifies off the event loop, with a bounded queue."""

    def __init__(self, cost: Cost | None = None, breached: Path | None = None) -> None:
        self.breached = breached  # the operator's list; a reload may name another
        cost = cost or Cost()
        self._argon2 = argon2.PasswordHasher(
            time_cost=cost.passes, memory_cost=cost.memory_kib, parallelism=cost.lanes, type=argon2.Type.ID
        )
        self._pool = ThreadPoolExecutor(HASHING_THREADS, thread_name_prefix="argon2")
        self._queue = _Queue()
        self._running = 0
        self._dummy_hash = ""

    @property
    def waiting(self) -> int:
        """Hashes asked for and not done."""
        return self._queue.count + self._running

    async def refuse_weak(
        self,
        password: str,
        login: str,
        known_words: Iterable[str],
        timeout_seconds: float,
        source: Source,
        pointer: str = "/password",
    ) -> None:
        """`password_strength.refuse_weak` in the same thread and queue: it takes tens of milliseconds as well, and anybody may ask for it."""
        await self._run(
            lambda: refuse_weak(password, login, known_words, pointer, self.breached), timeout_seconds, source
        )

    async def hash(self, password: str, timeout_seconds: float, source: Source) -> str:
        """An argon2id string. Raises `ApiError("overloaded")`."""
        return await self._run(lambda: self._argon2.hash(password), timeout_seconds, source)

    async def verify(
        self, password: str, password_hash: str | None, timeout_seconds: float, source: Source
    ) -> bool:
        """Whether the password matches; None stands for an unknown login. Raises `ApiError("overloaded")`."""
        return await self._run(lambda: self._verify(password, password_hash), timeout_seconds, source)

    def is_outdated(self, password_hash: str) -> bool:
        """Whether the hash was made with other parameters than today's."""
        return self._argon2.check_needs_rehash(password_hash)

    def close(self) -> None:
        """Let go of the thread; hashes still waiting are dropped."""
        self._pool.shutdown(wait=False, cancel_futures=True)

    def _verify(self, password: str, password_hash: str | None) -> bool:
        if not self._dummy_hash:  # made by whichever log-in comes first, so it reveals nothing either
            self._dummy_hash = self._argon2.hash("nobody has this password")
        known = password_hash not in (None, NO_PASSWORD)
        try:
            return (
                self._argon2.verify((password_hash if known else None) or self._dummy_hash, password)
                and known
            )
        except argon2.exceptions.VerifyMismatchError:
            return False

    async def _run(self, work: Callable[[], T], timeout_seconds: float, source: Source) -> T:
        try:
            async with asyncio.timeout(max(0.0, timeout_seconds)):
                await self._take_turn(source)
                try:
                    return await asyncio.get_running_loop().run_in_executor(self._pool, work)
                finally:
                    self._running -= 1
                    self._begin_next()
        except TimeoutError:
            raise _overloaded("The password was not checked in time. Try again in a moment.") from None

    async def _take_turn(self, source: Source) -> None:
        turn = self._queue.add(source)
        self._begin_next()
        try:
            await turn
        except asyncio.CancelledError:
            self._queue.remove(source, turn)
            if turn.done() and not turn.cancelled():  # its turn had come in the same moment
                self._running -= 1
                self._begin_next()
            raise

    def _begin_next(self) -> None:
        if self._running < HASHING_THREADS and self._queue.pop():
            self._running += 1
