"""Benchmark `heavy`: the 1,000-seat office workload over TLS, with 2,000 open event streams, while yearly reports and a backup run.

The load runs twice, each time with its own backup: first as fast as the nodes answer, then at a fixed rate. Before that,
the fixed rate runs alone, without and with the streams, which shows what the streams cost.
"""

import asyncio
import multiprocessing
import re
import ssl
import time
import zlib
from argparse import Namespace
from datetime import datetime, timedelta
from functools import lru_cache
from itertools import count
from multiprocessing.connection import Connection
from pathlib import Path

import uvloop

from deskraft.client._async_client import Client
from deskraft.client.models import BackupSchedule
from deskraft.demo import log_progress
from deskraft.node.config.authority import Authority
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.benchmarks import cases, over_http, people
from scripts.tools.benchmarks.backup import appears
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office.workload import STEADY_PER_SECOND, Administrator, Office, space
from scripts.tools.benchmarks.people import USERS, SetupFailedError
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    CLUSTER,
    ProcessCluster,
    running_cluster,
)
from scripts.tools.cluster.listeners import Listener, allow_descriptors, open_streams

SEATS = 1_000
SPACE_ID = space(SEATS)["id"]
STREAMS = 2_000
OPEN_FILES = 4_096
WARM_UP_SECONDS = 2.0  # Long enough to cover the TLS handshakes.
MAX_COST_SECONDS = 20.0  # The whole case must end before the access tokens of its streams expire.
PAST_DAYS = 360
PAST_PEOPLE = 30  # Number of users with a booking on each of the PAST_DAYS.
TLS = {"cert_file": "certs/{id}.pem", "key_file": "certs/{id}.key", "mode": "accept"}
QUIET_SECONDS = 1.0  # The streams have delivered their backlog once no event has arrived for this long.
DECODED_EVERY = 13
MIN_RECEIVED_BYTES = 2_000  # More than the headers and heartbeats of a run.
_CHUNK = re.compile(rb"([0-9a-f]+)\r\n")
_TIME = re.compile(rb'"time":"([^"]+)"')


@lru_cache(maxsize=4_096)
def _unix_seconds(instant: bytes) -> float:
    return datetime.fromisoformat(instant.decode()).timestamp()


class LagListener(Listener):
    """A stream listener that measures the longest time from an event's log entry to its arrival.

    It accepts gzip, as a browser does. Only one listener in DECODED_EVERY decompresses its stream, and parses the first event of
    each chunk, which is the oldest. Decoding all would take half a core from the nodes.
    """

    lag_seconds = 0.0
    received_bytes = 0
    lost = False
    _numbers = count()

    def __init__(self, request: bytes) -> None:
        super().__init__(request.replace(b"\r\n\r\n", b"\r\nAccept-Encoding: gzip\r\n\r\n"))
        self._decodes = next(self._numbers) % DECODED_EVERY == 0
        self._inflater = zlib.decompressobj(16 + zlib.MAX_WBITS)

    def data_received(self, data: bytes) -> None:
        """Decode the complete chunks. For each that has an event, update `lag_seconds`, and set `last_at` to the Unix time."""
        self.received_bytes += len(data)
        if self.opened.done() and not self._decodes:
            return
        data = self._rest + data
        if not self.opened.done():
            head, _, data = data.partition(b"\r\n\r\n")
            self.opened.set_result(head.split(b"\r\n", 1)[0])
        while (chunk := _CHUNK.match(data)) and (end := chunk.end() + int(chunk[1], 16)) + 2 <= len(data):
            if match := _TIME.search(self._inflater.decompress(data[chunk.end() : end])):
                self.last_at = time.time()
                self.lag_seconds = max(self.lag_seconds, self.last_at - _unix_seconds(match[1]))
            data = data[end + 2 :]
        self._rest = data

    def connection_lost(self, error: Exception | None) -> None:
        """Record that the stream has ended."""
        self.lost = True
        super().connection_lost(error)


def _listen(addresses: list[tuple[str, int]], tokens: list[str], ca_file: Path, pipe: Connection) -> None:
    """Hold the event streams open in a subprocess. Send the failures to `pipe` once the streams are open.

    On each request of the parent, wait for the backlog, and send the failures and the longest lag since the previous request.
    """

    async def listen() -> None:
        tls, streams = ssl.create_default_context(cafile=ca_file), []
        for number, (host, port) in enumerate(addresses):
            streams_here = len(range(number, STREAMS, len(addresses)))
            streams += await open_streams(
                f"{host}:{port}", streams_here, lambda at: tokens[at % len(tokens)], make=LagListener, tls=tls
            )
        pipe.send([f"a stream was not opened: {each!r}" for each in streams if isinstance(each, bytes)])
        listeners = [stream for stream in streams if isinstance(stream, LagListener)]
        while True:
            await asyncio.to_thread(pipe.recv)
            while (left := max(listener.last_at for listener in listeners) + QUIET_SECONDS - time.time()) > 0:  # noqa: ASYNC110 - waits for silence
                await asyncio.sleep(left)
            silent = sum(
                listener.lost or listener.received_bytes < MIN_RECEIVED_BYTES for listener in listeners
            )
            failures = [f"{silent} streams were closed or got nothing"] if silent else []
            pipe.send((failures, max(listener.lag_seconds for listener in listeners)))
            for listener in listeners:
                listener.lag_seconds, listener.received_bytes = 0.0, 0

    uvloop.run(listen())


def _past(world: cases.World) -> bytes:
    """Return a year of past bookings as CSV for import."""
    lines = ["space_id,seat_id,login,starts_at,ends_at"]
    for days in range(PAST_DAYS):
        day = (world.first_day - timedelta(days=4 + days)).date()
        for number, user in enumerate(world.users[:PAST_PEOPLE]):
            seat = (days * PAST_PEOPLE + number) % SEATS + 1
            lines.append(f"{SPACE_ID},S{seat:02},{user.login},{day} 09:00,{day} 17:00")
    return "\n".join(lines).encode()


async def _report_for_ever(admin: Administrator, world: cases.World, took: list[float]) -> None:
    last = (world.first_day - timedelta(days=1)).date()
    path = f"/api/v1/admin/reports/occupancy?space_id={SPACE_ID}&from={last - timedelta(days=364)}&to={last}&by=seat"
    while True:
        began = time.perf_counter()
        await admin.request("GET", path)
        took.append(time.perf_counter() - began)


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run the heavy benchmark. The load lasts at least `--seconds` and continues until the backup is complete."""
    if not allow_descriptors(OPEN_FILES):
        raise SetupFailedError(f"the case heavy needs `ulimit -n {OPEN_FILES}`")
    ca_file = folder / "certs" / "ca.pem"
    authority = Authority.create(ca_file.parent, CLUSTER)
    for node_id in ("n1", "n2", "n3"):
        authority.issue(node_id, ["127.0.0.1"], 1)
    extra = {"tls": TLS, "limits": {"streams_per_user": STREAMS // USERS}}
    async with running_cluster(folder, spaces=[space(SEATS)], extra=extra) as nodes:
        Keyring.add_backup_key(folder / "secret", RecoveryKey.generate().backup_key)
        world, admin = await common.world_on(nodes), Administrator(nodes)
        await admin.furnish(world, SEATS)
        async with Client(nodes.urls) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            log_progress(f"importing {PAST_DAYS * PAST_PEOPLE:,} past bookings")
            await client.import_table("bookings", _past(world), history=True)
            await _enter_past(nodes, world)
            script = Office(world, SEATS)
            tls = ssl.create_default_context(cafile=ca_file)
            cores_without_streams = await _cores_at_fixed_rate(nodes, script, tls, chosen.seconds)
            spawning = multiprocessing.get_context("spawn")
            pipe, theirs = spawning.Pipe()
            tokens = [user.header.split()[-1].decode() for user in world.users]
            listening = spawning.Process(
                target=_listen, args=(nodes.addresses, tokens, ca_file, theirs), daemon=True
            )
            listening.start()
            theirs.close()
            try:
                common.refuse(await asyncio.to_thread(pipe.recv))
                cores_with_streams = await _cores_at_fixed_rate(nodes, script, tls, chosen.seconds)
                await _longest_lag(pipe)
                term, runs = await admin.term(), []
                for per_second in (0, STEADY_PER_SECOND):
                    # Nodes that cannot sustain the rate answer 429, and the retries show in the latency.
                    script.may_fail = bool(per_second)
                    load = Load(nodes.addresses, USERS, script, tls, per_second)
                    backups = folder / f"backups-{per_second}"
                    backups.mkdir()
                    measured = await _measure(load, script, admin, client, chosen.seconds, backups)
                    measured["lag"] = await _longest_lag(pipe)
                    runs.append(measured)
                elections = await admin.term() - term
            finally:
                listening.kill()
                listening.join()
        await common.audit(nodes, world)
    saturated, steady = runs
    figures = saturated | {"steady.p99": steady["p99"], "steady.lag": steady["lag"], "elections": elections}
    figures["cores"] = cores_without_streams
    figures["streams"] = cores_with_streams - cores_without_streams
    return {f"heavy.{key}": value for key, value in figures.items()}


async def _cores_at_fixed_rate(
    nodes: ProcessCluster, script: Office, tls: ssl.SSLContext, seconds: float
) -> float:
    """Return the cores that all nodes together need for the fixed rate, from their CPU time for each answered request."""
    script.may_fail = True
    load = Load(nodes.addresses, USERS, script, tls, STEADY_PER_SECOND)
    measured = await over_http.loaded(nodes, load, min(seconds, MAX_COST_SECONDS), WARM_UP_SECONDS)
    common.refuse(measured.tally.violations)
    return measured.cpu_s_per_request * STEADY_PER_SECOND


async def _longest_lag(pipe: Connection) -> float:
    """Wait for the streams' backlog, and return the longest lag since the last call. Raises RuntimeError if a stream failed."""
    pipe.send(None)
    failures, lag_seconds = await asyncio.to_thread(pipe.recv)
    common.refuse(failures)
    return float(lag_seconds)


async def _enter_past(nodes: ProcessCluster, world: cases.World) -> None:
    """Verify that the past bookings were imported, and add them to the ledger so that the audit accepts them."""
    requester = people.Requester(nodes.addresses[0])
    for user in world.users[:PAST_PEOPLE]:
        found = await people.bookings_of(requester, user)
        if len(found) != PAST_DAYS:
            raise SetupFailedError(f"{user.login} has {len(found)} of {PAST_DAYS} past bookings")
        world.ledger.earlier.update(found)
    requester.close()


async def _measure(
    load: Load, script: Office, admin: Administrator, client: Client, seconds: float, backups: Path
) -> dict[str, float]:
    async def back_up() -> None:
        await asyncio.sleep(WARM_UP_SECONDS)
        await client.schedule_backups(BackupSchedule(24 * 60, 1, str(backups)))
        await appears(backups, "*.backup")
        if not reports:
            await asyncio.wait([reporting], timeout=common.WAIT_SECONDS / 3)

    reports: list[float] = []
    reporting, backing_up = (
        asyncio.create_task(_report_for_ever(admin, script.world, reports)),
        asyncio.create_task(back_up()),
    )
    try:
        tally = await load.run(WARM_UP_SECONDS, seconds, backing_up)
        await backing_up
        if reporting.done():
            await reporting  # Re-raise the exception that ended the task.
    finally:
        reporting.cancel()
        backing_up.cancel()
    common.refuse(tally.violations)
    return {
        "rate": tally.answered / tally.seconds,
        "p99": max(script.p99_ms(tally.latencies).values()),
        "reports": len(reports),
        "report": max(reports, default=tally.seconds),
    }
