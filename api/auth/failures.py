"""Request origins, and the queue that writes failed attempts to the security log.

A failure is normally written before its error response is sent. After BURST_ENTRIES log entries in quick succession, the node
writes one entry every FLUSH_SECONDS and responses do not wait for it. An entry has at most MAX_FAILURES_NOTED records:
identical failures share a record with a count, and the last record counts the failures that did not fit.
"""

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

# The first match wins, because a User-Agent also names the browsers that it is derived from.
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
    """Return the request's `Origin` record. It keeps only the User-Agent's browser and operating system, or its product name."""
    agent = agent[:MAX_AGENT_CHARS]
    names = [next((name for mark, name in markers if mark in agent), "") for markers in (_BROWSERS, _SYSTEMS)]
    if not names[0] and (product := _PRODUCT.match(agent)):
        names[0] = product[0]
    # Drop the zone id of an IPv6 address, which is free text.
    bare_address = (address or "").partition("%")[0][:MAX_ID_CHARS]
    return Origin(bare_address, ", ".join(filter(None, names)), secrets.token_hex(SALT_BYTES))


class FailureRecorder:
    """Buffers failed attempts until they are written to the security log."""

    def __init__(self, replica: Replica) -> None:
        self._replica = replica
        self._waiting: dict[tuple[str, ...], Failure] = {}
        self._some = asyncio.Event()
        # Resolves after the next write. None unless a new failure would be written immediately.
        self.next_write: asyncio.Future[None] | None = None

    def note(self, failure: Failure) -> None:
        """Queue a failure for the next write to the security log."""
        if _key(failure) not in self._waiting and len(self._waiting) >= MAX_FAILURES_NOTED - 1:
            failure = Failure(
                what="failures-omitted", user_id="", detail="", provider="", count=failure.count, origin=None
            )
        queued = self._waiting.get(_key(failure))
        self._waiting[_key(failure)] = (
            failure if queued is None else replace(queued, count=queued.count + failure.count)
        )
        self._some.set()

    async def run(self) -> None:
        """Write queued failures at a limited rate, until the node stops."""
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
        """Write the queued failures. Requeue them if the write certainly did not commit."""
        users = self._replica.state.accounts.users
        failures = tuple(
            replace(failure, origin=None)
            if failure.user_id in users and is_erased(users[failure.user_id])
            else failure
            for failure in self._waiting.values()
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
            log.warning(
                "event=failures-perhaps-unrecorded count=%d", sum(failure.count for failure in failures)
            )
        except UnavailableError, OverloadedError:
            for failure in failures:
                self.note(failure)


def _key(failure: Failure) -> tuple[str, ...]:
    return (
        failure.what,
        failure.user_id,
        failure.detail,
        failure.provider,
        failure.origin.address if failure.origin else "",
    )
