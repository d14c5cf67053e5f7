"""Benchmark `delivery`: bookings that each cause a webhook request, and then also an email with a calendar event.

A cluster accepts bookings faster than it delivers their events. So the *sustained* rate counts a booking only once its events have
arrived, and the *burst* rate lets the deliveries fall behind.
"""

import asyncio
import time
from argparse import Namespace
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases, over_http, people
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.load import Load
from scripts.tools.benchmarks.office.receivers import Receivers
from scripts.tools.benchmarks.office.workload import Administrator
from scripts.tools.benchmarks.people import USERS, Requester, SetupFailedError, User
from scripts.tools.cluster.cluster import ProcessCluster, cpu_seconds, running_cluster

MAX_UNDELIVERED = 100  # At the sustained rate, users wait while this many bookings have undelivered events.
BOOKERS = 20  # Enough users to keep the deliveries busy.
NOTIFICATIONS = "/api/v1/me/notifications"


async def _until(condition: Callable[[], bool], what: str) -> None:
    give_up_at = time.monotonic() + common.WAIT_SECONDS
    while not condition():
        if time.monotonic() > give_up_at:
            raise RuntimeError(f"{what} did not arrive")
        await asyncio.sleep(common.POLL_SECONDS)


async def _turn_mail_on(nodes: ProcessCluster, number: int, user: User, receivers: Receivers) -> None:
    address = f"{user.login}@example.org"
    # The codes for one network are limited, so each user connects from a loopback address of their own.
    with closing(Requester(nodes.addresses[0], f"127.0.{number + 1}.1")) as requester:
        settings = {"address": address, "language": "en"}
        status, answer = await requester.request("PUT", NOTIFICATIONS, settings, user.header)
        if status == 200:
            await _until(lambda: address in receivers.codes, f"the code for {address}")
            code = {"code": receivers.codes[address]}
            status, answer = await requester.request("POST", f"{NOTIFICATIONS}/confirm", code, user.header)
    if status != 200:
        raise SetupFailedError(f"{user.login} cannot turn emails on: {status} {answer}")


async def _sustained(
    nodes: ProcessCluster, world: cases.World, inboxes: list[set[bytes]], seconds: float, prefix: str
) -> dict[str, float]:
    """Book as fast as all `inboxes` receive the events. Raises RuntimeError unless every booking reaches each of them."""
    for inbox in inboxes:
        inbox.clear()
    script = cases.Book(world)
    leader_pid = (await nodes.wait_for_leader()).pid
    booked_before = world.ledger.total()
    cpu_before = cpu_seconds(leader_pid)
    began = time.monotonic()

    def undelivered() -> int:
        return world.ledger.total() - booked_before - min(map(len, inboxes))

    async def book(user: int) -> None:
        with closing(Requester(nodes.addresses[user % len(nodes.addresses)])) as requester:
            while time.monotonic() < began + seconds:
                await _until(lambda: undelivered() < MAX_UNDELIVERED, "a booking's events")
                request = script.next(user)
                status, body = await requester.raw(request.data)
                if violation := script.done(user, request, status, body):
                    raise RuntimeError(violation)

    await asyncio.gather(*map(book, range(BOOKERS)))
    await _until(lambda: undelivered() == 0, "a booking's events")
    booked = world.ledger.total() - booked_before
    return {
        f"{prefix}.rate": booked / (time.monotonic() - began),
        f"{prefix}.cpu": 1000 * (cpu_seconds(leader_pid) - cpu_before) / booked,
    }


async def _measure(nodes: ProcessCluster, receivers: Receivers, url: str, seconds: float) -> dict[str, float]:
    world = await common.world_on(nodes)
    webhook = {"url": url, "types": ["deskraft.booking"]}
    await Administrator(nodes).request("POST", "/api/v1/admin/webhooks", webhook)
    log_progress("booking with a webhook")
    figures = await _sustained(nodes, world, [receivers.webhook_ids], seconds, "delivery.webhook")
    await asyncio.gather(
        *(_turn_mail_on(nodes, number, user, receivers) for number, user in enumerate(world.users))
    )
    log_progress("booking with a webhook and mail")
    figures |= await _sustained(
        nodes, world, [receivers.webhook_ids, receivers.mail_ids], seconds, "delivery.both"
    )
    log_progress("booking faster than the deliveries")
    load = Load(nodes.addresses, USERS, cases.Book(world))
    burst = over_http.figures_of(*await over_http.loaded(nodes, load, seconds))
    common.refuse(burst.violations)
    # The log keeps growing with the deliveries' progress, so the nodes' digests cannot be compared at one index.
    common.refuse(await people.read_back(nodes.addresses, world.users, world.ledger))
    return figures | {"delivery.burst.rate": burst.per_second, "delivery.burst.p99": burst.p99_ms}


async def run(folder: Path, chosen: Namespace) -> dict[str, float]:
    """Run each of the three loads for `--seconds`."""
    receivers = Receivers()
    http = await asyncio.start_server(receivers.serve_http, "127.0.0.1", 0)
    smtp = await asyncio.start_server(receivers.serve_smtp, "127.0.0.1", 0)
    http_address = "{}:{}".format(*http.sockets[0].getsockname())
    smtp_host, smtp_port = smtp.sockets[0].getsockname()

    sinks = {
        "outbox": {"webhook_allow": [http_address]},
        "smtp": {"host": smtp_host, "port": smtp_port, "security": "none", "from": "desks@example.org"},
    }
    with closing(http), closing(smtp):
        async with running_cluster(folder, spaces=cases.HALL_SPACES, extra=sinks) as nodes:
            return await _measure(nodes, receivers, f"http://{http_address}/", chosen.seconds)
