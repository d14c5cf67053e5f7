"""Benchmark `rush`: a reserved zone opens to all users, and 1,000 users request its 200 desks within one second."""

import asyncio
import random
import time
from argparse import Namespace
from collections import Counter
from pathlib import Path

import msgspec

from deskraft.demo import log_progress
from scripts.tools.benchmarks import cases
from scripts.tools.benchmarks.goals import common
from scripts.tools.benchmarks.office.workload import BOOKED_SLOTS, POLICY, Administrator, space, start_of
from scripts.tools.benchmarks.people import Requester, SetupFailedError, compose
from scripts.tools.cluster.cluster import running_cluster
from scripts.tools.cluster.listeners import allow_descriptors

PEOPLE = 1_000
DESKS = 200
SECONDS = 1.0
OPEN_FILES = 2_048
# The requested day is less than this far ahead, so this release time opens the zone at once.
RELEASE_MINUTES = 4 * 24 * 60


async def run(folder: Path, _: Namespace) -> dict[str, float]:
    """Run the rush benchmark. Each desk must be booked once, all other requests must get 409, and no election may occur."""
    if not allow_descriptors(OPEN_FILES):
        raise SetupFailedError(f"the case rush needs `ulimit -n {OPEN_FILES}`")
    office = space(1_000)
    desks, path = office["seats"][:DESKS], f"/api/v1/admin/spaces/{office['id']}"
    async with running_cluster(folder, spaces=[office]) as nodes:
        log_progress(f"registering and logging in {PEOPLE:,} users (two argon2 hashes each)")
        world, admin = await common.world_on(nodes, PEOPLE), Administrator(nodes)
        await admin.request("POST", "/api/v1/admin/groups", {"id": "team", "name": "Team"})
        await admin.request(
            "POST", f"{path}/seat-changes", {"change": [{"id": each, "zone": "window"} for each in desks]}
        )
        zone = {"zone": "window", "groups": ["team"]}
        await admin.request("PATCH", path, {"policy": POLICY, "zone_rules": [zone]})
        wanted = random.Random(cases.SEED).sample(desks * (PEOPLE // DESKS), PEOPLE)
        askers = [Requester(nodes.addresses[user % len(nodes.addresses)]) for user in range(PEOPLE)]
        for requester in askers:  # Connect in advance, like users who already have the page open.
            await requester.raw(compose("GET", "/livez", b"", b""))

        async def send_request(user: int, due: float) -> common.Answer:
            slot = office["id"], wanted[user], start_of(world, 0, 2)
            place = dict(zip(("space_id", "seat_id", "starts_at"), slot, strict=True), slots=BOOKED_SLOTS)
            request = world.post(user, "/api/v1/bookings", msgspec.json.encode(place))
            await asyncio.sleep(due - time.monotonic())
            status, body = await asyncio.wait_for(askers[user].raw(request), common.WAIT_SECONDS)
            if status == 201 and (wrong := world.ledger.booked(user, slot, cases.booking_id(body) or "")):
                raise RuntimeError(wrong)
            return common.Answer(due, time.monotonic() - due, status, body)

        if b"reserved" not in (early := await send_request(0, time.monotonic())).body:
            raise SetupFailedError(f"the zone is open too early: {early.status} {early.body[:200]!r}")
        term = await admin.term()
        await admin.request("PATCH", path, {"zone_rules": [zone | {"release_minutes": RELEASE_MINUTES}]})
        opened = time.monotonic()
        answers = await asyncio.gather(
            *(send_request(user, opened + user * SECONDS / PEOPLE) for user in range(PEOPLE))
        )
        for requester in askers:
            requester.close()
        statuses = Counter(each.status for each in answers)
        if statuses != {201: DESKS, 409: PEOPLE - DESKS}:
            raise RuntimeError(f"the rush ended with the statuses {dict(statuses)}")
        if await admin.term() != term:
            raise RuntimeError("the rush caused an election")
        await common.audit(nodes, world)
    return {
        "rush.seconds": max(each.due + each.seconds for each in answers) - opened,
        "rush.slowest": max(each.seconds for each in answers) * 1000,
    }
