"""Tests the cluster as the manual deploys it: `deskraft init --host`, host names, TLS, and the shipped nginx file.

Each host is a network namespace. The test runs in a subprocess, because a process cannot leave its own namespace again.
"""

import asyncio
import itertools
import os
import subprocess
import sys
import time
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path

import aiohttp
import pytest

from deskraft.node.config import placeholder
from deskraft.node.config.authority import Authority
from deskraft.node.config.cluster_file import load_config
from deskraft.node.transport.certificates import trusting
from scripts.tools.chaos import namespace_network
from scripts.tools.chaos.namespace_network import HERE, NET, live_apart, spaces_for
from scripts.tools.cluster.arena import Arena, new_key, place
from scripts.tools.cluster.cluster import READY_SECONDS, ROOT, NodeProcess, ProcessCluster
from scripts.tools.servers import names as host_names
from scripts.tools.servers.names import name_of, private_names
from scripts.tools.servers.proxies import NAME, configuration, proxy
from tests.integration.support.proxies import installed

IDS = ["n1", "n2", "n3"]
HTTPS_PORT = 443
NEW_ADDRESS = f"{NET}.100"
DIALLING_SECONDS = (
    8.0  # How long the survivors dial the vanished host before one restarts, so that look-ups pile up.
)
BOOKING_PAUSE_SECONDS = 0.3
TEST_SECONDS = 400


@pytest.mark.timeout(TEST_SECONDS + 10)
def test_booking_goes_on_while_each_host_vanishes_with_its_name(tmp_path):
    installed("nginx")
    if why := namespace_network.missing() or host_names.missing():
        pytest.skip(why)
    command = [sys.executable, "-m", __name__, str(tmp_path)]
    subprocess.run(command, cwd=ROOT, timeout=TEST_SECONDS, check=True)


def init(folder):
    """Write the hosts' folders and the proxy's certificate, and return the configuration."""
    hosts = [f"--host={name_of(node_id)}" for node_id in IDS]
    options = [f"--config={folder / 'cluster.yml'}", f"--public-url=https://{NAME}", "--registration=open"]
    subprocess.run(
        [sys.executable, "-m", "deskraft.console", "init", *hosts, *options],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        check=True,
    )
    Authority.open(folder / "certs").issue("site", [NAME], 30).cert_file.rename(folder / "certs/site.crt")
    return load_config(folder / "cluster.yml")


def point_at(node, address, names):
    """Point the node's name, and the test's own requests to the node, at the address."""
    names.add(name_of(node.id), address)
    node.url = f"https://{node.api.replace(name_of(node.id), address)}"


@asynccontextmanager
async def deployed(folder, spaces, names):
    """Start each node on its host, from the folder that `init` wrote for it."""
    nodes = []
    for node_id, address in init(folder).nodes.items():
        own_folder = folder / "members" / node_id
        variables = dict(line.split("=", 1) for line in (own_folder / "environment").read_text().splitlines())
        node = NodeProcess(node_id, address.api, address.raft, own_folder, os.environ | variables)
        node.options = ("--data-dir", str(node.data_dir))
        node.under = (*spaces.of[node_id].enter, *names.under)
        point_at(node, spaces.of[node_id].address, names)
        nodes.append(node)
    tls = trusting(folder / "certs/ca.pem")
    tls.check_hostname = False  # This process lacks the names. The nodes and nginx verify them.
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=tls)) as session:
        cluster = ProcessCluster(nodes, folder, session)
        try:
            for node in nodes:
                node.start()
            await cluster.wait_until_ready()
            yield cluster
        finally:
            cluster.kill_all()


@contextmanager
def vanished(node, network, names):
    """Kill the node so that its host sends no reset, and let look-ups of its name time out."""
    wires = [wire for wire in network.wires if node.id in (wire.sender, wire.receiver)]
    with network.held(wires):
        node.kill()
        address = names.remove(name_of(node.id))
        yield
        names.add(name_of(node.id), address)


async def book(arena, person, people):
    """Book through the proxy, and repeat the request with its key until the answer is final."""
    body = place(arena.fresh_day(), 12, placeholder.SEAT_IDS[0], placeholder.ID)
    headers = {"Authorization": f"Bearer {person.token}", "Idempotency-Key": new_key()}
    while True:
        async with people.post("/api/v1/bookings", json=body, headers=headers) as response:
            if response.status not in (502, 503, 504):
                assert response.status == 201, await response.text()
                arena.acknowledged[person.user_id][(await response.json())["id"]] = "confirmed"
                return
        await asyncio.sleep(BOOKING_PAUSE_SECONDS)


async def keep_booking(arena, person, people, finished):
    while not finished.is_set():
        await book(arena, person, people)
        await asyncio.sleep(BOOKING_PAUSE_SECONDS)


async def start(cluster, node):
    """Start the node, wait until it is ready, and print how long after listening that was."""

    async def listens():
        return any("event=started" in line for line in node.last_run())

    node.start()
    await cluster.wait_until(listens, READY_SECONDS, f"{node.id} does not listen")
    listening_at = time.monotonic()
    await cluster.wait_until_ready([node])
    print(f"{node.id} was ready {time.monotonic() - listening_at:.1f} s after listening", flush=True)


async def lose_each_host(folder, spaces, names):
    async with deployed(folder, spaces, names) as cluster:
        network = spaces.network(cluster)
        arena = Arena(cluster, seed=1)
        person = await arena.newcomer("ada")
        text = configuration(
            "nginx", HTTPS_PORT, folder, [url.removeprefix("https://") for url in cluster.urls]
        )
        finished = asyncio.Event()
        async with proxy("nginx", text, HTTPS_PORT, folder) as people, asyncio.TaskGroup() as tasks:
            tasks.create_task(keep_booking(arena, person, people, finished))
            for victim, survivor in itertools.pairwise([*cluster, cluster["n1"]]):
                with vanished(victim, network, names):
                    await asyncio.sleep(DIALLING_SECONDS)
                    assert await survivor.terminate() == 0, survivor.tail()
                    await start(cluster, survivor)
                    await asyncio.wait_for(book(arena, person, people), READY_SECONDS)
                if victim.id == IDS[-1]:
                    give_new_address(victim, spaces, names)
                await start(cluster, victim)
            finished.set()
        await arena.audit([person])
        cluster.assert_no_traceback()
        print(f"every node has all {len(arena.acknowledged[person.user_id])} bookings")


def give_new_address(node, spaces, names):
    """Move the node's host, and leave nothing at its old address."""
    space = spaces.of[node.id]
    for verb, address in (("delete", space.address), ("add", NEW_ADDRESS)):
        subprocess.run([*space.enter, "ip", "address", verb, f"{address}/24", "dev", "eth0"], check=True)
    point_at(node, NEW_ADDRESS, names)


def main(folder):
    live_apart()
    with spaces_for(IDS) as spaces, private_names(folder, HERE) as names:
        asyncio.run(lose_each_host(folder, spaces, names))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
