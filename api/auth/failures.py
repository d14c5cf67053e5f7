"""Origins of requests, and the queue of failed ones for the security log.

A failure is written before its refusal is sent. After BURST_ENTRIES in quick succession a node writes one entry every FLUSH_SECONDS, and no refusal
waits. An entry has MAX_FAILURES_NOTED records at most: equal failures are counted in one, and those that find no room in a last one.
"""

from __future__ import annotations

import asyncio
import logging
import re
import secrets

from msgspec.structs import replace

from deskraft.node.replica import OutcomeUnknownError, OverloadedError, Replica, UnavailableError
from deskraft.statemachine.accounts.security_log.model import Failure, NoteFailures, Origin
from deskraft.statemachine.accounts.users.rules import is_erased
from deskraft.statemachine.limits import MAX_FAILURES_NOTED, MAX_ID_CHARS

FLUSH_SECONDS = 1.0
BURST_ENTRIES = 20
WRITE_SECONDS = 2.0
MAX_AGENT_CHARS = 300
SALT_BYTES = 16

# The first that fits: browsers also name those that they descend from.
_BROWSERS = (
    ("Edg", "Edge"), ("OPR/", "Opera"), ("YaBrowser/", "Yandex Browser"), ("Firefox/", "Firefox"), ("FxiOS/", "Firefox"), ("Chrome/", "Chrome"),
    ("CriOS/", "Chrome"), ("Safari/", "Safari"),
)  # fmt: skip
_SYSTEMS = (
    ("Android", "Android"), ("iPhone", "iPhone"), ("iPad", "iPad"), ("Windows", "Windows"), ("Mac OS", "macOS"), ("CrOS", "ChromeOS"),
    ("Linux", "Linux"),
)  # fmt: skip
_PRODUCT = re.compile(r"[A-Za-z][\w-]{0,31}", re.ASCII)

log = logging.getLogger("deskraft.audit")


def origin_of(address: str | None, agent: str) -> Origin:
    """Of the User-Agent only browser and system are kept, or the name of a program."""
    agent = agent[:MAX_AGENT_CHARS]
    names = [next((name for mark, name in known if mark in agent), "") for known in (_BROWSERS, _SYSTEMS)]
    if not names[0] and (product := _PRODUCT.match(agent)):
        names[0] = product[0]
    plain = (address or "").partition("%")[0][:MAX_ID_CHARS]  # the zone of an IPv6 address is free text
    return Origin(plain, ", ".join(filter(None, names)), secrets.token_hex(SALT_BYTES))


class FailureRecorder:
    """Failures that the log does not have yet."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._waiting: dict[tuple[str, ...], Failure] = {}
        self._some = asyncio.Event()
        self.next_write: asyncio.Future[None] | None = None  # only while a failure would be written at once

    def note(self, failure: Failure) -> None:
        """Have it recorded soon."""
        if _key(failure) not in self._waiting and len(self._waiting) >= MAX_FAILURES_NOTED - 1:
            failure = Failure("failures-omitted", "", "", "", failure.count, None)
        known = self._waiting.get(_key(failure))
        self._waiting[_key(failure)] = (
            failure if known is None else replace(known, count=known.count + failure.count)
        )
        self._some.set()

    async def run(self) -> None:
        """Runs as long as the node does."""
        loop, allowed_at = asyncio.get_running_loop(), float("-inf")
        while True:
            written = self.next_write = loop.create_future()
            await self._some.wait()
            self.next_write = None
            await self.flush()
            written.set_result(None)
            allowed_at = max(allowed_at, loop.time() - (BURST_ENTRIES - 1) * FLUSH_SECONDS) + FLUSH_SECONDS
            await asyncio.sleep(max(0.0, allowed_at - loop.time()))

    async def flush(self) -> None:
        """Write what waits. What certainly was not written waits on."""
        users = self._replica.state.accounts.users
        failures = tuple(
            replace(each, origin=None) if each.user_id in users and is_erased(users[each.user_id]) else each
            for each in self._waiting.values()
        )
        self._waiting.clear()
        self._some.clear()
        if not failures:
            return
        try:
            await self._replica.execute(
                NoteFailures(failures),
                scope="security-log",
                key=None,
                fingerprint=b"",
                session_id="",
                timeout_seconds=WRITE_SECONDS,
            )
        except OutcomeUnknownError:
            log.warning("event=failures-perhaps-unrecorded count=%d", sum(each.count for each in failures))
        except (UnavailableError, OverloadedError):
            for each in failures:
                self.note(each)


def _key(failure: Failure) -> tuple[str, ...]:
    return (
        failure.what,
        failure.user_id,
        failure.detail,
        failure.provider,
        failure.origin.address if failure.origin else "",
    )
