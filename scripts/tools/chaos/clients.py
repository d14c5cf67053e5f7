"""The two kinds of client in the chaos workload: raw HTTP and the client library.

Half of the clients use **raw** HTTP. Each request goes to one node, and each response counts towards availability. An
unanswered write is retried on other nodes with the same idempotency key, as docs/integrating/api.md prescribes. The other half
use the client **library**, configured with all nodes and its default deadline, so any exception that it raises is a failure
that a user would have seen.
"""

import asyncio
import itertools
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import Any

import aiohttp

from deskraft.client._async_client import Client
from deskraft.client.errors import DeskraftError, NoNodeAnswers, Refused
from deskraft.client.models import Booking
from scripts.tools.chaos.workload import (
    ATTEMPT_SECONDS,
    SPACE,
    Call,
    Committed,
    KeyedWrite,
    Rejected,
    Worker,
    Workload,
    cell_of,
    seat_name,
)
from scripts.tools.checkers.history import Listed
from scripts.tools.cluster.raw import PASSWORD

# Tolerance for a timestamp in the future. It exceeds the error in the members' estimates of each other's clocks.
STAMP_AHEAD_SECONDS = 3.0
SETTLE_SECONDS = 20.0
GROWING = ("register", "book")  # The request kinds that may be rejected while the disks are nearly full.
# Fraction of raw reads that send Deskraft-Min-Index. Linearizable reads do not need the header, and it would mask stale reads.
SENDS_FLOOR = 0.25
# Fraction of a raw client's operations that revisit an earlier account, once one is old enough to be archived.
ARCHIVE_READ_SHARE = 0.05
# How long an earlier account's access token is reused. This is less than the token's lifetime.
TOKEN_SECONDS = 600.0


def _line(booking: dict[str, Any]) -> Listed:
    starts = datetime.fromisoformat(booking["starts_at"])
    status = "cancelled" if booking["status"] == "cancelled" else "confirmed"
    return Listed(
        booking["id"], status, seat_name(booking["seat_id"], starts.astimezone(UTC).date()), cell_of(starts)
    )


def log_position(revision: str) -> tuple[int, int]:
    """Parse a booking's revision into its log index and its position within that entry."""
    index, _, position = revision.partition(".")
    return int(index), int(position)


@dataclass(frozen=True)
class Account:
    """An account that a raw client used earlier, with a booking that it cancelled and the time of the cancellation."""

    user_id: str
    token: str
    cancelled: str
    moment: float


class HttpWorker(Worker):
    """A raw HTTP client that sends one request at a time to a random node."""

    def __init__(
        self, workload: Workload, name: str, session: aiohttp.ClientSession, urls: dict[str, str]
    ) -> None:
        super().__init__(workload, name)
        self._session = session
        self._urls = urls
        self._token = ""
        self._earlier: deque[Account] = deque()

    async def _one(self) -> None:
        now = time.monotonic()
        while self._earlier and now - self._earlier[0].moment > TOKEN_SECONDS:
            self._earlier.popleft()
        settled = [each for each in self._earlier if now - each.moment > self.workload.settle_seconds]
        if settled and self.rng.random() < ARCHIVE_READ_SHARE:
            await self._record_attempt(self.rng.choice(settled))
        else:
            await super()._one()

    async def _record_attempt(self, account: Account) -> None:
        """As an earlier account, read a partly archived history and cancel an already cancelled, possibly archived booking again."""
        own = self.user_id, self._token
        self.user_id, self._token = account.user_id, account.token
        await self._list()
        response = await self._write("cancel again", f"/api/v1/bookings/{account.cancelled}/cancel", {})
        if response is not None and (response.status, response.body.get("status")) != (200, "cancelled"):
            self.workload.history.violations.append(
                f"cancelling {account.cancelled} again was answered with {response}"
            )
        self.workload.history.archive_reads += 1
        self.user_id, self._token = own

    async def register(self, login: str) -> None:
        self.live.clear()
        self._token = ""
        credentials = {"login": login, "password": PASSWORD}
        registered = await self._write("register", "/api/v1/auth/register", credentials)
        tokens = await self._write("log in", "/api/v1/auth/login", credentials)
        while registered is None or tokens is None or tokens.status != 200:
            if self.workload.stopping.is_set():
                return
            await asyncio.sleep(0.2)
            registered = registered or await self._write("register", "/api/v1/auth/register", credentials)
            tokens = await self._write("log in", "/api/v1/auth/login", credentials)
        self._token = tokens.body["access_token"]
        self.user_id = await self._who()
        self.workload.history.passwords[self.user_id] = login

    async def log_in(self) -> None:
        credentials = {"login": self.login, "password": PASSWORD}
        response = await self._write("log in", "/api/v1/auth/login", credentials)
        if response is not None and response.status == 200:
            self._token = response.body["access_token"]

    async def _who(self) -> str:
        while True:
            seen = await self._read("me", "/api/v1/me")
            if seen is not None or self.workload.stopping.is_set():
                return str(seen.body["id"]) if seen is not None else ""

    async def book(self, seat: str, moment: datetime) -> Committed | Rejected | None:
        body = {"space_id": SPACE, "seat_id": seat, "starts_at": moment.isoformat()}
        response = await self._write("book", "/api/v1/bookings", body)
        if response is not None and response.status == 201:
            self._check_stamp(response.body)
        return self._write_result(response)

    def _check_stamp(self, booking: dict[str, Any]) -> None:
        """Report a booking whose timestamp is in the future. Log time is the median of the members' clocks, so one wrong clock
        must not advance it.
        """
        ahead_seconds = datetime.fromisoformat(booking["created_at"]).timestamp() - time.time()
        if ahead_seconds > STAMP_AHEAD_SECONDS:
            self.workload.history.violations.append(
                f"booking {booking['id']} is stamped {ahead_seconds:.1f} s ahead of the clock"
            )

    async def cancel(self, booking: str) -> Committed | Rejected | None:
        made = self._write_result(await self._write("cancel", f"/api/v1/bookings/{booking}/cancel", {}))
        if isinstance(made, Committed) and not (self._earlier and self._earlier[-1].user_id == self.user_id):
            self._earlier.append(Account(self.user_id, self._token, booking, time.monotonic()))
        return made

    def _write_result(self, response: RawResponse | None) -> Committed | Rejected | None:
        if response is None:
            return None
        if response.status >= 400:
            return Rejected(response.code, response.index)
        return Committed(response.body["id"], *log_position(response.body["revision"]))

    async def read_availability(self, day: date) -> tuple[int, dict[str, list[int]]] | None:
        response = await self._read("look", f"/api/v1/spaces/{SPACE}/availability?date={day.isoformat()}")
        if response is None:
            return None
        taken = {
            seat["id"]: [slot for slot, state in enumerate(seat["slots"]) if state in ("taken", "mine")]
            for seat in response.body["seats"]
        }
        return response.index, taken

    async def read_bookings(self) -> tuple[int, list[Listed]] | None:
        found: list[Listed] = []
        path, index = "/history?limit=200", 0
        while True:
            response = await self._read("history", path)
            if response is None or (index and response.index != index):
                return None  # Pages from different log indexes do not form one consistent result.
            index = response.index
            found += [_line(booking) for booking in response.body["items"]]
            if not response.body["next"]:
                return index, found
            path = f"/history?limit=200&cursor={response.body['next']}"

    def choose_floor(self) -> None:
        self.sent = self.floor if self.rng.random() < SENDS_FLOOR else 0

    # HTTP requests.

    def _turns(self) -> Iterator[str]:
        nodes = sorted(self._urls)
        start = self.rng.randrange(len(nodes))
        return (nodes[(start + step) % len(nodes)] for step in itertools.count())

    async def _write(self, kind: str, path: str, body: dict[str, Any]) -> RawResponse | None:
        """Send a write to one node after another under one idempotency key. Return None if the outcome is still unknown at the deadline."""
        key = f"{self.name}-{self.rng.getrandbits(64):x}"
        sent_at = time.monotonic()
        for node in self._turns():
            response = await self._request(kind, node, "POST", path, body, key)
            if response is not None and response.status < 500 and response.status not in (401, 429):
                if kind in ("book", "cancel"):
                    self.workload.history.keys.append(
                        KeyedWrite(self.user_id, key, path, body, str(response.status), sent_at)
                    )
                return response
            if time.monotonic() > sent_at + SETTLE_SECONDS or self.workload.stopping.is_set():
                return None
            await asyncio.sleep(self.rng.uniform(0.01, 0.05))
        return None

    async def _read(self, kind: str, path: str) -> RawResponse | None:
        for node in itertools.islice(self._turns(), 2 * len(self._urls)):
            response = await self._request(kind, node, "GET", path, None, None)
            if response is not None and response.status == 200:
                return response
        return None

    async def _request(
        self, kind: str, node: str, method: str, path: str, body: dict[str, Any] | None, key: str | None
    ) -> RawResponse | None:
        headers = {"Authorization": f"Bearer {self._token}"} if self._token else {}
        if key is not None:
            headers["Idempotency-Key"] = key
        if method == "GET" and self.sent:
            headers["Deskraft-Min-Index"] = str(self.sent)
        began = time.monotonic()
        self.workload.history.asked[int(began)] += 1
        up = self.workload.up(node)
        response: RawResponse | None = None
        try:
            async with self._session.request(
                method,
                self._urls[node] + path,
                json=body,
                headers=headers,
                timeout=aiohttp.ClientTimeout(total=ATTEMPT_SECONDS + 0.5),
            ) as answer:
                document = await answer.json(content_type=None)
                response = RawResponse(
                    answer.status,
                    int(answer.headers.get("Deskraft-Index", "0")),
                    document,
                )
        except aiohttp.ClientError, TimeoutError, OSError, ValueError:
            pass  # A missing response is recorded below and counts against availability.
        code = "" if response is None else response.code
        allowed = code in ("unavailable", "outcome-unknown") or (
            code == "no-room" and kind in GROWING and self.workload.short_of_disk_space()
        )
        if response is not None and response.status >= 500 and not allowed:
            self.workload.history.violations.append(f"{node} answered {method} {path} with {response}")
        if up and self.workload.up(
            node
        ):  # Requests to a node that is down do not count against availability.
            status = 0 if response is None else response.status
            final = response is not None and (response.status < 500 or code == "no-room")
            row = Call(began, time.monotonic() - began, kind, node, status, code, final, method == "POST")
            self.workload.history.calls.append(row)
        return response


@dataclass(frozen=True)
class RawResponse:
    """An HTTP response: its status, its Deskraft-Index header and its decoded body."""

    status: int
    index: int
    body: Any

    @property
    def code(self) -> str:
        """Return the error code of a problem response, or an empty string for other responses."""
        if self.status < 400 or not isinstance(self.body, dict):
            return ""
        return str(self.body.get("type", "")).rpartition(":")[2]

    def __str__(self) -> str:
        """Format the status, plus the code and title of an error, for violation messages."""
        return f"{self.status} {self.code} ({self.body.get('title', '')})" if self.code else str(self.status)


class LibraryWorker(Worker):
    """A chaos client that uses the Python client library, as an application would."""

    def __init__(self, workload: Workload, name: str, urls: dict[str, str]) -> None:
        super().__init__(workload, name)
        self._urls = list(urls.values())
        self._client: Client | None = None

    async def close(self) -> None:
        """Close the library client's connections."""
        if self._client is not None:
            await self._client.close()

    async def register(self, login: str) -> None:
        self.live.clear()
        await self.close()
        self._client = Client(self._urls, random=self.rng)
        user = None
        while not self.workload.stopping.is_set():
            try:
                # Register only once, because the idempotency key may expire before a login succeeds.
                if user is None:
                    with self._counted("register", write=True):
                        user = await self._client.register(login, PASSWORD, key=f"register {login}")
                with self._counted("log in", write=True):
                    await self._client.login(login, PASSWORD)
            except NoNodeAnswers:
                continue
            except Refused as error:
                no_room = error.code == "no-room" and self.workload.short_of_disk_space()
                # Overload (429) and a full disk are legitimate rejections; any other, such as an unknown login, is a violation.
                if error.status != 429 and not no_room:
                    self.workload.history.violations.append(
                        f"{login} was refused: {error.status} {error.code}"
                    )
                    await self.workload.stopping.wait()  # Retrying would only repeat the violation.
                await asyncio.sleep(0.2)
                continue
            self.user_id = user.id
            self.workload.history.passwords[user.id] = login
            return

    async def log_in(self) -> None:
        with suppress(DeskraftError), self._counted("log in", write=True):
            await self.client.login(self.login, PASSWORD)

    @property
    def client(self) -> Client:
        """Return the library client, which exists only after `register`."""
        assert self._client is not None
        return self._client

    @contextmanager
    def _counted(self, kind: str, *, write: bool) -> Iterator[None]:
        began = time.monotonic()
        self.workload.history.asked[int(began)] += 1
        status, code, final = 200, "", True
        try:
            yield
        except Refused as error:
            status, code = error.status, error.code
            raise
        except DeskraftError as error:
            status, code, final = 0, type(error).__name__, False
            raise
        finally:
            row = Call(began, time.monotonic() - began, kind, "", status, code, final, write)
            self.workload.history.calls.append(row)

    async def _change(self, kind: str, call: Callable[[str], Any]) -> Committed | Rejected | None:
        key = f"{self.name}-{self.rng.getrandbits(64):x}"
        give_up_at = time.monotonic() + SETTLE_SECONDS
        while time.monotonic() < give_up_at:
            try:
                with self._counted(kind, write=True):
                    booking: Booking = await call(key)
            except Refused as error:
                if error.code == "no-room" and not (kind in GROWING and self.workload.short_of_disk_space()):
                    self.workload.history.violations.append(f"{kind} was refused for want of room")
                if error.status not in (401, 429, 507):
                    return Rejected(error.code, self.client.last_receipt[0])
                await asyncio.sleep(0.05)
            except NoNodeAnswers:
                if self.workload.stopping.is_set():
                    return None
            else:
                return Committed(booking.id, 0, 0)  # The library does not expose the write's log index.
        return None

    async def book(self, seat: str, moment: datetime) -> Committed | Rejected | None:
        return await self._change("book", lambda key: self.client.book(SPACE, seat, moment, key=key))

    async def cancel(self, booking: str) -> Committed | Rejected | None:
        return await self._change("cancel", lambda key: self.client.cancel(booking, key=key))

    async def read_availability(self, day: date) -> tuple[int, dict[str, list[int]]] | None:
        try:
            with self._counted("look", write=False):
                seen = await self.client.availability(SPACE, day.isoformat())
        except DeskraftError:
            return None
        taken = {
            seat.id: [slot for slot, state in enumerate(seat.slots) if state in ("taken", "mine")]
            for seat in seen.seats
        }
        return self.client.last_receipt[0], taken

    async def read_bookings(self) -> tuple[int, list[Listed]] | None:
        with suppress(DeskraftError), self._counted("list", write=False):
            await self.client.bookings_page(when="upcoming")
        # The result is not checked: the library does not expose whether its pages come from the same log index.
        return None
