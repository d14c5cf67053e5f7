"""The system under test: a synchronous wrapper around an in-memory node whose clock the test controls."""

import asyncio
import json
from contextlib import AsyncExitStack
from functools import cache
from random import Random
from types import SimpleNamespace
from typing import NamedTuple
from unittest.mock import patch

from deskraft.api.auth.tokens import AccessTokens
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.spaces.time_zones import note_zones
from deskraft.node.replica import NotYetError
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.booking.bookings.history import is_checked_in
from deskraft.statemachine.limits import SESSION_MS
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELL_MINUTES
from deskraft.statemachine.versions import VERSION, needed
from tests.api.conftest import CONFIG, SECRET, bootstrap_cluster, serving
from tests.api.fake_replica import FakeReplica
from tests.api.invariants.model import ADMIN, GUEST, Booking, Place, instant

MINUTE_MS = 60_000
SESSION_MINUTES = 11 * 60  # Renew sessions before the administrator's 12-hour session expires.
MAX_DEFERRED_ENTRIES = 100


class Answer(NamedTuple):
    status: int
    body: dict | str

    @property
    def ok(self):
        return self.status < 300

    @property
    def code(self):
        return "ok" if self.ok else self.body["type"].rpartition(":")[2]


class Replica(FakeReplica):
    """A fake replica that, like a real node, rejects commands that need a newer rules version than the cluster's."""

    async def execute(self, command, **terms):
        if (later := needed(command, self.state.version)) > self.state.version:
            raise NotYetError(later, [])
        return await super().execute(command, **terms)


class Cluster:
    def __init__(self, now, version=None):
        self.replica = Replica(instant(now))
        self.state = self.replica.state
        self.state.version = version or VERSION
        self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        self._run = self._runner.get_loop().run_until_complete
        self._stack = AsyncExitStack()
        # Timers due in the same minute fire in id order, so ids are seeded to make runs reproducible.
        seeded = SimpleNamespace(urandom=Random(0).randbytes)
        self._stack.enter_context(patch.multiple("deskraft.api.core.uuid7", os=seeded, _unused=[]))
        self._run(bootstrap_cluster(self.replica))
        self._node = self._run(self._stack.enter_async_context(serving(self.replica, request_seconds=60)))
        self._issue_token = cache(AccessTokens(SECRET, CONFIG.cluster).issue)
        self._sessions = {}
        self.ids = {ADMIN: self.state.user_by_login_key(ADMIN).id}

    def close(self):
        self._run(self._stack.aclose())
        self._runner.close()

    @property
    def now(self):
        return self.replica.clock_ms // MINUTE_MS

    def register(self, login):
        self.ids[login] = self._run(self._node.register(login))

    def note_time_zones(self):
        """Store the offsets of the spaces' time zones, as a running node does."""
        self._run(note_zones(self.replica))

    def drop_session(self, login):
        self._sessions.pop(login, None)

    def request(self, login, method, path, body=None, headers=None):
        return self._run(self._request(login, method, path, body, headers))

    def race(self, *requests):
        """Send several requests at once, and return their answers in the same order."""

        async def send_all():
            return await asyncio.gather(*(self._request(*request) for request in requests))

        return self._run(send_all())

    async def _request(self, login, method, path, body, headers=None):
        headers = {"Authorization": f"Bearer {await self._token(login)}", **(headers or {})}
        async with self._node.client.session.request(
            method, self._node.client.make_url(path), json=body, headers=headers
        ) as response:
            text = await response.read()
        assert response.status < 500 and response.status not in (400, 401, 429), text
        if response.content_type.startswith("text/"):
            return Answer(response.status, text.decode())
        return Answer(response.status, json.loads(text) if text else {})

    async def _token(self, login):
        session, opened = self._sessions.get(login, (None, 0))
        if self.now - opened >= SESSION_MINUTES:
            user = self.state.accounts.users[self.ids[login]]
            command = OpenSession(uuid7(self.replica.now_ms()), user.id, user.password_hash, "", SESSION_MS)
            outcome = await self.replica.execute(
                command, scope=f"login:{login}", key=None, fingerprint=b"", session_id="", timeout_seconds=1.0
            )
            session = outcome.result
            self._sessions[login] = session, self.now
        return self._issue_token(session, self.replica.now_ms())

    def next_timer(self):
        """Return the minute at which the next timer is due and the leader would append a log entry for it, or None."""
        due_ms = self.state.due_ms
        return None if due_ms is None else -(-due_ms // MINUTE_MS)

    def set_clock(self, minute):
        self.replica.clock_ms = minute * MINUTE_MS
        self._empty_entry()

    def finish_deferred_work(self):
        for _ in range(MAX_DEFERRED_ENTRIES):
            if (due := self.next_timer()) is None or due > self.now:
                return
            self._empty_entry()
        raise AssertionError("deferred work does not end")

    def _empty_entry(self):
        self.state.apply(self.state.index + 1, encode_batch(self.replica.now_ms(), []))
        self.replica.receipts.note(self.state.index, self.state.digest)

    def bookings(self):
        """Return the stored bookings, ordered by last change. Reads the state directly, because one HTTP request per booking is too slow."""
        logins = {user_id: login for login, user_id in self.ids.items()}
        rows = sorted(
            self.state.bookings.by_id.values(), key=lambda row: [*map(int, row.revision.split("."))]
        )
        return [
            Booking(
                row.id,
                logins.get(row.user_id, GUEST),
                _place(row),
                row.status,
                is_checked_in(self.state, row),
            )
            for row in rows
        ]

    def waited_place(self, waiter_id):
        """Return the seat and time that a waitlist entry still waits for."""
        row = self.state.waitlist.by_id[waiter_id]
        want = row.want
        return Place(want.space_id, want.seat_id, want.start_cell * CELL_MINUTES, row.end_cell * CELL_MINUTES)

    def waitlist(self):
        """Map each waitlist entry's id to its status and the id of the booking that promotion creates."""
        return {row.id: (row.status, row.want.booking_id) for row in self.state.waitlist.by_id.values()}


def _place(row):
    return Place(row.space_id, row.seat_id, row.start_cell * CELL_MINUTES, row.end_cell * CELL_MINUTES)
