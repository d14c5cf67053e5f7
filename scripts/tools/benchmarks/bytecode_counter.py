"""Counts the bytecodes that a node executes for each everyday request, by request and function.

`request_costs.py` runs this module with the working tree and with an earlier release, so it may use only names that both have.

Raw HTTP goes through the real server and application to an in-memory replica. So parsing, routing, the token, the handler and
applying the command are counted, but Raft, the journal, the kernel and C code are not. Unlike CPU time, the counts are repeatable.
"""

import asyncio
import gc
import json
import random
import sys
from collections import Counter, defaultdict
from datetime import UTC, datetime, timedelta
from itertools import batched
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, cast

import uvloop
from msgspec.structs import replace

from deskraft.api.app import SERVICES, build_app
from deskraft.api.auth.password_hashing import Cost
from deskraft.api.core.transport.aiohttp_server import ApiRunner
from deskraft.api.core.transport.request_budget import RequestBudget
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.server.bootstrap import bootstrap_command
from deskraft.node.config.cluster_file import Bootstrap, Config, NodeAddress
from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.digest_history import DigestHistory
from deskraft.node.replica import Replica, node_key
from deskraft.statemachine import protocol, versions
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.limits import SESSION_MS
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.spaces.spaces.model import NewSpace, Seat
from deskraft.statemachine.state import State

NOW_MS = int(datetime(2026, 11, 22, 12, tzinfo=UTC).timestamp() * 1000)
LONG_HISTORY = 40  # The bookings that one person gets before the long history is counted.
PEOPLE = 6
DAYS = 1
FIRST = datetime(2026, 11, 24, 5, tzinfo=UTC)  # 08:00 in Moscow, two days after the replica's clock.
POLICY = {"horizon_days": 14, "one_seat_at_a_time": True, "daily_minutes": 480, "weekly_minutes": 2_400}
SPACES = tuple(
    NewSpace(name, name, "Europe/Moscow", *hours, tuple(Seat(f"S{n}", f"S{n}") for n in range(seats)))
    for name, hours, seats in (("hq", (0, 1440, 60), 50), ("office", (480, 1320, 30), 1_000))
)


def _at(day: int, minutes: int) -> str:
    return (FIRST + timedelta(days=day, minutes=minutes)).isoformat()


class _Replica:
    """The part of `Replica` that the counted requests use. Each command is a log entry, and the clock stands still."""

    stopping = False

    def __init__(self) -> None:
        self.state = State()
        self.state.version = versions.VERSION
        self.commands: list[Any] = []
        self._receipts = DigestHistory(0, self.state.digest)

    @property
    def applied_index(self) -> int:
        return self.state.index

    def now_ms(self) -> int:
        return NOW_MS

    def receipt(self, index: int) -> bytes | None:
        return self._receipts.at(index)

    async def execute(
        self,
        command: Any,
        *,
        scope: str,
        key: str | None,
        fingerprint: bytes,
        session_id: str,
        origin: Any = None,
        **_: object,
    ) -> Outcome:
        self.commands.append(command)
        index = self.state.index + 1
        keep_ms = protocol.KEEP_CLIENT_KEY_MS if key else protocol.KEEP_NODE_KEY_MS
        envelope = protocol.Envelope(
            index, scope, key or node_key(index), fingerprint, keep_ms, NOW_MS, session_id, command
        )
        encoded = protocol.encode_envelope(protocol.attributed(envelope, origin))
        applied = self.state.apply(index, protocol.encode_batch(NOW_MS, [encoded]))
        self._receipts.note(index, self.state.digest)
        await asyncio.sleep(0)
        return applied.results[0][3]

    async def read_index(self, timeout_seconds: float) -> int:
        await asyncio.sleep(0)  # A real read suspends once.
        return self.state.index


class _Wire(asyncio.Transport):
    """A connection without a socket, which collects one response at a time."""

    family = 0

    def expect(self) -> asyncio.Future[tuple[int, bytes]]:
        self._received = b""
        self._response: asyncio.Future[tuple[int, bytes]] = asyncio.Future()
        return self._response

    def write(self, data: Any) -> None:
        self._received += data
        head, _, body = self._received.partition(b"\r\n\r\n")
        length = head.partition(b"Content-Length: ")[2].partition(b"\r")[0]
        if len(body) == int(length or 0):
            self._response.set_result((int(head[9:12]), body))

    def get_extra_info(self, name: str, default: Any = None) -> Any:
        return {"peername": ("127.0.0.1", 1), "sockname": ("127.0.0.1", 2), "socket": self}.get(name, default)

    def is_closing(self) -> bool:
        return False

    def get_write_buffer_size(self) -> int:
        return 0

    def _ignore(self, *_: object) -> None:
        pass

    setsockopt = close = pause_reading = resume_reading = _ignore


class _Site:
    """One node's application. While `is_counting`, it counts the bytecodes of each named request by function."""

    def __init__(self) -> None:
        self.replica = _Replica()
        self.is_counting = False
        self.requests: Counter[str] = Counter()
        self.bytecodes: defaultdict[str, Counter[CodeType]] = defaultdict(Counter)
        self._keys = 0

    async def open(self) -> ApiRunner:
        await self._execute(bootstrap_command(uuid7(self.replica.now_ms()), "admin", "admin", "-", SPACES))
        nodes = {"n1": NodeAddress("127.0.0.1", 7001, "127.0.0.1", 8001)}
        config = Config("costs", nodes, Path("data"), Path("secret"), 50_000, Bootstrap("admin", "-", SPACES))
        replica = cast("Replica", self.replica)
        secret = Keyring(["a secret that is long enough to be one" * 2])
        patience: dict[str, Any] = {"budget_seconds": 900, "request_seconds": 999}
        app = build_app(replica, secret, config, "n1", password_cost=Cost(8, 1, 1), **patience)
        self._services = app[SERVICES]
        self._services.request_budget = RequestBudget(float, float)  # Its clocks stand at zero.
        runner = ApiRunner(app, replica, access_log=None)
        await runner.setup()
        self._services.loop_lag.stop()
        for task in asyncio.all_tasks() - {asyncio.current_task()}:
            task.cancel()  # Periodic work would be counted for whichever request it interrupts.
        assert runner.server is not None
        self._wire = _Wire()
        self._protocol = runner.server()
        self._protocol.connection_made(self._wire)
        return runner

    def close(self) -> None:
        self._protocol.connection_lost(None)

    async def _execute(self, command: Any, scope: str = "setup") -> Any:
        outcome = await self.replica.execute(
            command, scope=scope, key=None, fingerprint=b"", session_id="", timeout_seconds=1.0
        )
        assert outcome.ok, outcome
        return outcome.result

    async def token(self, login: str) -> str:
        user = self.replica.state.user_by_login_key(login)
        assert user is not None
        session = OpenSession(uuid7(self.replica.now_ms()), user.id, user.password_hash, "", SESSION_MS)
        return self._services.access_tokens.issue(await self._execute(session, f"login:{login}"))

    async def people(self) -> list[str]:
        """Register one person over HTTP, and the others with copies of that command. Return their tokens."""
        logins = [f"user{number}" for number in range(PEOPLE)]
        await self.send(
            "", "", "/api/v1/auth/register", {"login": logins[0], "password": "a long pass phrase 0"}
        )
        commands: list[Any] = self.replica.commands
        model = next(command for command in reversed(commands) if hasattr(command, "login_key"))
        for login in logins[1:]:
            user_id = uuid7(self.replica.now_ms())
            await self._execute(replace(model, user_id=user_id, login=login, login_key=login))
        return [await self.token(login) for login in logins]

    async def send(
        self, name: str, token: str, path: str, body: object = None, *, method: str = "", gzip: bool = False
    ) -> Any:
        """Send a GET, or a POST if there is a body, and return the decoded response unless it is compressed."""
        data = b"" if body is None else json.dumps(body).encode()
        if not method:
            method = "POST" if data else "GET"
        lines = [f"{method} {path} HTTP/1.1", "Host: bench"]
        if token:
            lines.append(f"Authorization: Bearer {token}")
        if gzip:
            lines.append("Accept-Encoding: gzip")
        if data:
            self._keys += 1
            lines += [f"Idempotency-Key: k{self._keys}", "Content-Type: application/json"]
            lines += [f"Content-Length: {len(data)}"]
        response = self._wire.expect()
        before = sys.gettrace()
        if self.is_counting and name:
            self.requests[name] += 1
            sys.settrace(_tracer(self.bytecodes[name]))
        self._protocol.data_received("\r\n".join([*lines, "", ""]).encode() + data)
        status, content = await response
        sys.settrace(before)
        assert status < 300, (path, status, content)
        return json.loads(content) if content and not gzip else None


def _tracer(counts: Counter[CodeType]) -> Any:
    """Return a trace function that counts bytecodes, except those of this tool."""

    def count(frame: FrameType, event: str, _: object) -> Any:
        if event == "opcode":
            counts[frame.f_code] += 1
        return count

    def enter(frame: FrameType, *_: object) -> Any:
        if frame.f_globals.get("__name__") == __name__:
            return None
        frame.f_trace = count  # Opcode events begin only in a frame that is already traced.
        frame.f_trace_opcodes = True
        frame.f_trace_lines = False
        return count

    return enter


async def _furnish(site: _Site, people: list[str]) -> None:
    """Turn on the office's rules, book half of its time, and let one person share their location."""
    admin = await site.token("admin")
    rng = random.Random(1)
    await site.send("", admin, "/api/v1/admin/spaces/office", {"policy": POLICY}, method="PATCH")
    await site.send("", people[0], "/api/v1/me/visibility", {"shown_to": "everybody"}, method="PUT")
    items = []
    for day in range(DAYS):
        for seat in SPACES[1].seats:
            slots = rng.randint(0, 28)
            if slots:
                starts_at = _at(day, 30 * rng.randint(0, 28 - slots))
                items.append(
                    {"space_id": "office", "seat_id": seat.id, "starts_at": starts_at, "slots": slots}
                )
    for basket in batched(items, 20, strict=False):
        await site.send("", admin, "/api/v1/bookings/basket", {"items": basket})


async def _round(site: _Site, people: list[str], number: int) -> None:
    """Send each kind of request once for each person: in a small space without rules, and in the office."""
    for seat, token in enumerate(people):
        for hour in range(2):
            place = {"space_id": "hq", "seat_id": f"S{seat}", "starts_at": _at(5, 60 * (2 * number + hour))}
            await site.send("book", token, "/api/v1/bookings", place)
    for name, path in (
        ("day", f"/api/v1/spaces/hq/availability?date={_at(5, 0)[:10]}"),
        ("history", "/history"),
    ):
        for token in people:
            await site.send("", token, path)
            await site.send(f"{name}, cached", token, path)
    bookings = []
    for person, token in enumerate(people):
        date = _at(person % DAYS, 0)[:10]
        await site.send("office: spaces", token, "/api/v1/spaces?seats_of=hq", gzip=True)
        await site.send("office: day", token, f"/api/v1/spaces/office/availability?date={date}", gzip=True)
        await site.send("office: people", token, f"/api/v1/spaces/office/people?date={date}", gzip=True)
        query = f"space_id=office&date={date}&time={8 + person:02}:00&slots=8"
        offer = (await site.send("office: suggestions", token, f"/api/v1/suggestions?{query}"))["items"][0]
        place = {"space_id": "office", "seat_id": offer["seat_id"], "starts_at": offer["starts_at"]}
        bookings.append(await site.send("office: book", token, "/api/v1/bookings", place | {"slots": 8}))
        await site.send("office: history", token, "/history")
    for token, booking in zip(people, bookings, strict=True):
        await site.send("office: cancel", token, f"/api/v1/bookings/{booking['id']}/cancel", {})


async def _long_history(site: _Site, token: str) -> None:
    """Give one person many coming bookings in the office, and read that person's history."""
    for number in range(LONG_HISTORY):
        day, slot = divmod(number, 10)
        place = {"space_id": "office", "seat_id": "S0", "starts_at": _at(DAYS + day, 30 * slot)}
        await site.send("", token, "/api/v1/bookings", place)
    await site.send("office: long history", token, "/history")


async def _measure() -> _Site:
    site = _Site()
    runner = await site.open()
    try:
        people = await site.people()
        await _furnish(site, people)
        for number in range(2):
            site.is_counting = number == 1
            await _round(site, people, number)
        await _long_history(site, people[0])
    finally:
        site.close()
        await runner.cleanup()
    return site


def main() -> None:
    """Count the requests of the `deskraft` package in the current directory. The argument names the JSON file to write."""
    assert Path(versions.__file__).is_relative_to(Path.cwd()), f"imported {versions.__file__}"
    gc.disable()  # A collection would run finalizers inside some request.
    site = uvloop.run(_measure())
    counts: dict[str, dict[str, float]] = {}
    for request, times in site.requests.items():
        counts[request] = defaultdict(float)
        for code, total in site.bytecodes[request].items():
            counts[request][f"{Path(code.co_filename).name}:{code.co_qualname}"] += total / times
    Path(sys.argv[1]).write_text(json.dumps(counts), encoding="utf-8")


if __name__ == "__main__":
    main()
