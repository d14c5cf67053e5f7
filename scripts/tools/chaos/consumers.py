"""Event consumers of a chaos run, and their checks: two feed readers and a webhook receiver.

- The **library** reader fails over to another node whenever its node fails. The **node-switching** reader uses raw HTTP and switches nodes
  every few seconds, resuming from its last event id. Both must receive the same events, exactly once, in log order and without
  gaps. The events that the nodes retain at the end must match them.
- The receiver (`webhook_receiver`) is a process that the `receiver` fault kills. Its file must contain every event at least
  once, the events of each booking in order, and no event that is missing from the feed.
- Every acknowledged booking and cancellation must have an event, and every event must refer to an existing booking.
"""

import asyncio
import contextlib
import itertools
import json
import random
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import aiohttp

from deskraft.client._async_client import Client
from deskraft.client._sse import MessageReader
from deskraft.client.errors import DeskraftError
from deskraft.client.events import Reset
from scripts.tools.chaos.passes import PAID_SPACE
from scripts.tools.chaos.workload import FIXED_SPACE, OPEN_SPACE, ROOM_SPACE
from scripts.tools.checkers.history import Book, Cancel, Listed, Operation
from scripts.tools.cluster import heavy_writes
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ROOT, ProcessCluster

TYPES = ("deskraft.booking",)
STAYS_SECONDS = (1.0, 5.0)  # Range of time for which the node-switching reader stays on one node.
CATCH_UP_SECONDS = 120.0
# Events a second. This is a quarter of a sink's limit, because the receiver is sometimes slow or unavailable on purpose.
LEAST_BACKLOG_RATE = 40.0
PATIENCE_SECONDS = 120.0  # How long the library reader keeps retrying. This is longer than any fault.
MAX_REPORTED = 10  # Maximum number of violations reported per kind.


class Event(NamedTuple):
    """The fields of an event that the checks compare. `id` is the event's log position."""

    id: str
    type: str
    subject: str
    space_id: str = ""

    @property
    def place(self) -> tuple[int, int]:
        """Return the event's log index and its position within that entry."""
        index, _, position = self.id.partition(".")
        return int(index), int(position)

    def __str__(self) -> str:
        return f"event {self.id} ({self.type} of {self.subject})"


class Receiver:
    """Controls the webhook receiver process and reads its file of deliveries."""

    def __init__(self, host: str, port: int, folder: Path) -> None:
        self.address = f"{host}:{port}"
        self.url = f"http://{self.address}/hook"
        self._file = folder / "deliveries.jsonl"
        self._log = folder / "receiver.log"
        self._process: subprocess.Popen[bytes] | None = None
        self._deliveries: list[dict[str, str]] = []
        self._read_bytes = 0

    def start(self) -> None:
        """Start the receiver process, or restart it after a kill."""
        with self._log.open("ab") as log:
            self._process = subprocess.Popen(
                [sys.executable, "-m", "scripts.tools.chaos.webhook_receiver", self.address, str(self._file)],
                cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
            )  # fmt: skip

    def kill(self) -> None:
        """Send SIGKILL to the receiver and wait for it to exit."""
        if self._process is not None:
            self._process.send_signal(signal.SIGKILL)
            self._process.wait()
            self._process = None

    def deliveries(self) -> list[dict[str, str]]:
        """Return the delivered events in arrival order, each with only its `id`.

        A line truncated by a kill is skipped, because that delivery was never acknowledged. Only new lines are parsed: this process
        also runs the members' proxies, and parsing a long run's whole file stalls them past the election timeout.
        """
        if self._file.exists():
            with self._file.open("rb") as file:
                file.seek(self._read_bytes)
                for line in file:
                    try:
                        self._deliveries.append({"id": json.loads(line)["body"]["id"]})
                    except json.JSONDecodeError:
                        if not line.endswith(b"\n"):
                            break  # The receiver may still be writing this line.
                    self._read_bytes += len(line)
        return self._deliveries


@dataclass
class Consumers:
    """The event consumers of a run and the events that they received. Created by `consuming`."""

    cluster: ProcessCluster
    client: Client
    receiver: Receiver
    after: str
    by_library: list[Event] = field(default_factory=list)
    by_switching: list[Event] = field(default_factory=list)
    # The events that each node still retains at the end of the run.
    kept: dict[str, list[Event]] = field(default_factory=dict)
    moves: int = 0
    # Violation messages for stream resets and other reader failures.
    resets: list[str] = field(default_factory=list)
    delivered: int = 0
    repeats: int = 0

    async def read(self) -> None:
        """Read the event stream through the client library, until cancelled."""
        stream = self.client.events(after=self.after, types=TYPES, patience_seconds=PATIENCE_SECONDS)
        try:
            async for item in stream:
                if isinstance(item, Reset):
                    self.resets.append(f"the library's reader was asked to begin anew: {item.reason}")
                else:
                    self.by_library.append(
                        Event(item.id, item.type, item.subject, item.data.get("space_id", ""))
                    )
        except DeskraftError as error:
            self.resets.append(f"the library's reader gave up: {error}")

    async def read_switching_nodes(
        self, session: aiohttp.ClientSession, urls: dict[str, str], rng: random.Random
    ) -> None:
        """Read the event stream over raw HTTP, switching to a random node every few seconds."""
        reader = MessageReader(self.after)
        while True:
            url = urls[rng.choice(sorted(urls))]
            self.moves += 1
            try:
                async with asyncio.timeout(rng.uniform(*STAYS_SECONDS)):
                    reader = await self._listen(session, url, reader.last_id or self.after)
            except aiohttp.ClientError, TimeoutError, OSError:
                reader = MessageReader(self.by_switching[-1].id if self.by_switching else self.after)
            await asyncio.sleep(0.05)

    async def _listen(self, session: aiohttp.ClientSession, url: str, last_id: str) -> MessageReader:
        """Read one node's event stream until it ends. Each event is recorded immediately, so switching nodes mid-stream causes
        no duplicates.
        """
        reader = MessageReader(last_id)
        if self.client.session is None:
            raise RuntimeError("the session of the readers has ended")
        headers = {
            "Authorization": f"Bearer {self.client.session.access_token}",
            "Last-Event-ID": last_id,
        }
        timeout = aiohttp.ClientTimeout(total=None, sock_connect=1.0)
        async with session.get(
            f"{url}/api/v1/events?type={','.join(TYPES)}", headers=headers, timeout=timeout
        ) as answer:
            if answer.status != 200:
                if answer.status == 401:
                    await self._renew()
                return reader
            async for chunk in answer.content.iter_any():
                for message in reader.feed(chunk):
                    if message.kind == "reset":
                        self.resets.append(f"the node-switching reader was reset by {url}")
                    else:
                        event = json.loads(message.data)
                        self.by_switching.append(
                            Event(
                                message.id, event["type"], event["subject"], event["data"].get("space_id", "")
                            )
                        )
        return reader

    async def _renew(self) -> None:
        with contextlib.suppress(DeskraftError):
            await self.client.me()

    async def catch_up(self, within_seconds: float = CATCH_UP_SECONDS) -> None:
        """Wait until both readers and the webhook receiver have all committed events, or until a fixed deadline.

        A sink's rate is limited, so the deadline is `within_seconds` plus the time that its backlog takes at `LEAST_BACKLOG_RATE`.
        """
        for node in self.cluster:
            try:
                self.kept[node.id] = await _kept_by(node.url)
            except DeskraftError as error:
                self.resets.append(f"{node.id} does not serve its feed: {error}")
        newest = max((events[-1].place for events in self.kept.values() if events), default=(0, 0))
        backlog = {event.id for events in (self.by_library, *self.kept.values()) for event in events}
        backlog -= {each["id"] for each in await asyncio.to_thread(self.receiver.deliveries)}
        give_up_at = time.monotonic() + within_seconds + len(backlog) / LEAST_BACKLOG_RATE
        while time.monotonic() < give_up_at:
            delivered = {each["id"] for each in await asyncio.to_thread(self.receiver.deliveries)}
            readers = all(one and one[-1].place >= newest for one in (self.by_library, self.by_switching))
            if readers and delivered.issuperset(event.id for event in self.by_library):
                return
            await asyncio.sleep(1.0)

    def check(self, operations: Sequence[Operation]) -> list[str]:
        """Check the received events against each other, the nodes' feeds and the client history. Return the violations."""
        wrong = list(self.resets)
        readers = {"the library's reader": self.by_library, "the node-switching reader": self.by_switching}
        for name, heard in readers.items():
            wrong += _order(name, heard)
            for node_id, events in self.kept.items():
                since = [each for each in heard if events and each.place >= events[0].place]
                wrong += _differ(name, since, f"the feed of {node_id}", events)
        wrong += _differ(
            "the library's reader", self.by_library, "the node-switching reader", self.by_switching
        )
        wrong += _against_responses(self.by_library, operations)
        arrived = self.receiver.deliveries()
        self.delivered = len(arrived)
        self.repeats = len(arrived) - len({each["id"] for each in arrived})
        committed = {event.id: event.subject for event in self.by_library}
        wrong += [f"webhook: {each}" for each in find_violations(committed, arrived)[:MAX_REPORTED]]
        return wrong

    def figures(self) -> dict[str, int]:
        """Return the consumers' counters for the report."""
        return {
            "events": len(self.by_library), "moves_of_the_wanderer": self.moves,
            "webhook_deliveries": self.delivered, "webhook_repeats": self.repeats,
        }  # fmt: skip


def find_violations(committed: dict[str, str], arrived: list[dict[str, str]]) -> list[str]:
    """Return the missing, uncommitted and out-of-order deliveries. Duplicates are allowed. `committed` maps event ids to subjects."""
    places = {event_id: tuple(map(int, event_id.split("."))) for event_id in committed}
    found = [f"never received {event_id}" for event_id in committed.keys() - {each["id"] for each in arrived}]
    latest: dict[str, tuple[int, ...]] = {}
    for event_id in dict.fromkeys(each["id"] for each in arrived):
        if event_id not in committed:
            found.append(f"received {event_id}, which was never committed")
            continue
        subject, place = committed[event_id], places[event_id]
        if place < latest.get(subject, (0, 0)):
            found.append(f"{subject}: {event_id} came after a later one")
        latest[subject] = max(place, latest.get(subject, (0, 0)))
    return found


async def _kept_by(url: str) -> list[Event]:
    """Fetch all booking events that the node at `url` still retains."""
    found: list[Event] = []
    async with Client([url]) as client:
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        after: str | None = None
        while True:
            page = await client.events_page(after, types=TYPES)
            found += [
                Event(each.id, each.type, each.subject, each.data.get("space_id", "")) for each in page.items
            ]
            if page.next is None:
                return found
            after = page.next


def _order(name: str, heard: Sequence[Event]) -> list[str]:
    places = [event.place for event in heard]
    pairs = itertools.pairwise(places)
    return [f"{name} received {later} after {one}" for one, later in pairs if later <= one][:MAX_REPORTED]


def _differ(name: str, heard: Sequence[Event], other: str, wanted: Sequence[Event]) -> list[str]:
    """Return a violation for each event that only one of the two sequences contains."""
    mine, theirs = set(heard), set(wanted)
    return [f"{name} did not receive {event}, which {other} has" for event in sorted(theirs - mine)[:MAX_REPORTED]] + [
        f"{name} received {event}, which {other} has not" for event in sorted(mine - theirs)[:MAX_REPORTED]
    ]  # fmt: skip


def _against_responses(heard: Iterable[Event], operations: Sequence[Operation]) -> list[str]:
    """Check that each acknowledged booking and cancellation has exactly one event, and that no event names an unknown booking."""
    # Requests in these spaces are not recorded in the client history, so skip their events.
    heard = [
        event
        for event in heard
        if event.space_id not in (heavy_writes.SPACE, PAID_SPACE, FIXED_SPACE, OPEN_SPACE, ROOM_SPACE)
    ]
    counts = Counter((event.type.rpartition(".")[2], event.subject.rpartition("/")[2]) for event in heard)
    wrong, there = [], set()
    for operation in operations:
        request = operation.request
        if isinstance(operation.answer, frozenset):
            there |= {line.booking for line in operation.answer if isinstance(line, Listed)}
        elif operation.answer == "ok" and isinstance(request, Book | Cancel):
            what = "confirmed" if isinstance(request, Book) else "cancelled"
            if counts[what, request.booking] != 1:
                wrong.append(f"{counts[what, request.booking]} events say that {request.booking} was {what}")
    wrong += [
        f"an event names booking {booking}, which nobody has" for _, booking in counts if booking not in there
    ]  # fmt: skip
    return wrong[:MAX_REPORTED]


@asynccontextmanager
async def consuming(
    cluster: ProcessCluster, urls: dict[str, str], receiver: Receiver, seed: int
) -> AsyncIterator[Consumers]:
    """Run both feed readers and the webhook receiver during the `async with` block."""
    receiver.start()
    connector = aiohttp.TCPConnector(limit=0)
    async with (
        Client(cluster.urls, random=random.Random(f"{seed} reader")) as client,
        aiohttp.ClientSession(connector=connector) as session,
        contextlib.AsyncExitStack() as stack,
    ):
        stack.callback(receiver.kill)
        await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await client.webhooks.create(receiver.url, types=TYPES)
        page = await client.events_page(limit=1)
        while page.next is not None:
            page = await client.events_page(page.next)
        made = Consumers(cluster, client, receiver, page.position)
        tasks = [
            asyncio.create_task(made.read()),
            asyncio.create_task(made.read_switching_nodes(session, urls, random.Random(f"{seed} wanderer"))),
        ]
        try:
            yield made
        finally:
            for task in tasks:
                task.cancel()
            ends = await asyncio.gather(*tasks, return_exceptions=True)
        made.resets += [f"a reader ended: {end!r}" for end in ends if isinstance(end, Exception)]
