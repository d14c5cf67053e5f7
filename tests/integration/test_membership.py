"""Tests of adding, removing and replacing cluster members under load, with real processes and the real CLI.

Each test prints its seed; set DESKRAFT_TEST_SEED to repeat a run, apart from process timing.
"""

import asyncio
import json
import random
import shutil
import time
from pathlib import Path
from typing import Any

import pytest
from click.testing import CliRunner

from deskraft.client.models import Cluster, Member
from deskraft.console import main
from deskraft.offline.unfinished_moves import REMOVAL
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    JoiningProcess,
    NodeProcess,
    ProcessCluster,
    patched,
    running_cluster,
)
from scripts.tools.cluster.load import Load, under_load
from scripts.tools.cluster.raw import Raw, slot
from scripts.tools.ports import free_ports
from scripts.tools.seeds import seed_of_run

WRITERS = 4
SOME_ANSWERS = 40
MEMBER_SECONDS = 30.0
SNAPSHOT_EVERY = 100


class Operator:
    """Runs `deskraft` CLI commands against the cluster as the administrator."""

    def __init__(self, cluster: ProcessCluster) -> None:
        self._cluster = cluster

    async def __call__(self, *arguments: str) -> tuple[int, str, str]:
        """Run a `deskraft` command and return its exit status, standard output and standard error.

        The command runs in a thread, because starting Python for each command would dominate the test time.
        """
        environment = {
            "XDG_CONFIG_HOME": str(self._cluster.folder / "operator"),
            "DESKRAFT_PASSWORD": ADMIN_PASSWORD,
            "DESKRAFT_SERVER": ",".join(self._cluster.urls),
        }
        result = await asyncio.to_thread(
            CliRunner().invoke, main, arguments, env=environment, catch_exceptions=False
        )
        return result.exit_code, result.stdout, result.stderr

    async def log_in(self) -> Operator:
        """Log in as the administrator. Later commands reuse the session."""
        await self.done("login", ADMIN_LOGIN)
        return self

    async def done(self, *arguments: str) -> str:
        """Run a command, assert that it succeeds, and return its standard output."""
        status, out, err = await self(*arguments)
        assert status == 0, (arguments, status, out, err)
        return out

    async def refused(self, *arguments: str) -> str:
        """Run a `cluster` subcommand, assert that it is refused, and return the error code."""
        status, out, _ = await self("cluster", *arguments, "--json")
        assert status == 1, (arguments, status, out)
        return str(json.loads(out)["type"]).rpartition(":")[2]

    async def add(self, node_id: str, *options: str) -> JoiningProcess:
        """Add a member, start its process, and return the process once it is ready."""
        node = JoiningProcess(node_id, self._cluster)
        out = await self.done("cluster", "add", node_id, "--raft", node.raft, "--api", node.api)
        assert f"--id {node_id} --raft {node.raft} --api {node.api}" in out
        self._cluster.include(node)
        node.start(*options)
        await self._cluster.wait_until_ready([node])
        return node

    async def remove(self, node: NodeProcess) -> None:
        """Remove a running member, and check that its process logs the removal and exits with status 0."""
        await self.done("cluster", "remove", node.id)
        self._cluster.exclude(node)
        assert await node.wait_for_exit() == 0, node.tail()
        assert f"{node.id} was removed from the cluster" in node.tail()


async def record(cluster: ProcessCluster) -> Cluster:
    """Return the cluster status with the highest configuration index among the running nodes."""
    seen = await cluster.statuses()
    return max(seen.values(), key=lambda expected: expected.configuration_index)


async def member(cluster: ProcessCluster, node_id: str) -> Member | None:
    """Return the member with this id from the newest cluster configuration, or None."""
    return {each.id: each for each in (await record(cluster)).members}.get(node_id)


async def wait_for_voters(cluster: ProcessCluster, *ids: str) -> None:
    """Wait until every running node reports exactly `ids` as the voters."""

    async def agreed() -> bool:
        seen = await cluster.statuses()
        running = [node for node in cluster if node.running]
        voting = [sorted(each.id for each in response.members if each.voter) for response in seen.values()]
        return len(voting) == len(running) and all(each == sorted(ids) for each in voting)

    await cluster.wait_until(agreed, MEMBER_SECONDS, f"the voters are not {ids}")


async def progress_without(cluster: ProcessCluster, load: Load, *away: NodeProcess) -> None:
    """Kill the given nodes, check that the rest keep serving the load, and restart the killed nodes."""
    for node in away:
        node.kill()
    await load.progress(SOME_ANSWERS)
    for node in away:
        node.start()
    await cluster.wait_until_ready()


async def test_cluster_grows_to_five_and_shrinks_to_three_under_load(tmp_path: Path) -> None:
    """Writes keep succeeding and none is lost. Five voters tolerate two failures, and the leader itself can be removed."""
    async with running_cluster(tmp_path, extra={"snapshot_every_entries": SNAPSHOT_EVERY}) as cluster:
        operator = await Operator(cluster).log_in()
        async with under_load(cluster, WRITERS, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
            for node_id in ("n4", "n5"):
                load.follow(await operator.add(node_id))
                await load.progress(SOME_ANSWERS)
            await wait_for_voters(cluster, "n1", "n2", "n3", "n4", "n5")
            leader = await cluster.wait_for_leader()
            follower = next(node for node in cluster if node is not leader and node.id in ("n1", "n2", "n3"))
            await progress_without(cluster, load, leader, follower)
            leader = await cluster.wait_for_leader()
            await operator.remove(leader)
            await load.progress(SOME_ANSWERS)
            other = next(node for node in cluster if node.id in ("n1", "n2", "n3"))
            await operator.remove(other)
            await load.progress(SOME_ANSWERS)
            await wait_for_voters(cluster, *cluster.nodes)
            await progress_without(cluster, load, next(iter(cluster)))
        cluster.assert_no_traceback()


async def test_wiped_node_is_rejected_until_replaced(tmp_path: Path) -> None:
    """A wiped node that starts under its old id prints a one-line error and exits with status 1.

    After `cluster replace`, the node starts with its usual command line, catches up, and becomes a voter.
    """
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        async with under_load(cluster, WRITERS, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
            leader = await cluster.wait_for_leader()
            victim = next(node for node in cluster if node is not leader)
            before = await member(cluster, victim.id)
            assert before is not None and before.incarnation
            victim.kill()
            shutil.rmtree(victim.data_dir)
            without_password = {k: v for k, v in victim.environment.items() if k != "DESKRAFT_ADMIN_PASSWORD"}
            for environment in (None, without_password):
                status, response = await victim.refuses_to_start(environment=environment)
                assert status == 1, response
                assert f"the cluster has a different disk registered for {victim.id}" in response
                assert f"deskraft cluster replace {victim.id}" in response
                assert response.splitlines()[-1].startswith(
                    "deskraft node: the cluster has a different disk "
                ), response
                shutil.rmtree(victim.data_dir)
            await load.progress(SOME_ANSWERS)
            assert "with an empty folder" in await operator.done("cluster", "replace", victim.id)
            waiting = await member(cluster, victim.id)
            assert waiting is not None and (waiting.voter, waiting.incarnation) == (False, "")
            victim.start()
            await cluster.wait_until_ready()
            await wait_for_voters(cluster, "n1", "n2", "n3")
            after = await member(cluster, victim.id)
            assert after is not None and after.incarnation not in ("", before.incarnation)
            await load.progress(SOME_ANSWERS)
            leader = await cluster.wait_for_leader()
            other = next(node for node in cluster if node not in (victim, leader))
            await progress_without(cluster, load, other)
        cluster.assert_no_traceback()


async def test_member_moves_to_new_addresses_under_load(tmp_path: Path) -> None:
    """After `cluster move`, the node rejoins with the new addresses in cluster.yml, an empty folder, and its usual command line."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        async with under_load(cluster, WRITERS, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
            leader = await cluster.wait_for_leader()  # Moving the leader makes it transfer leadership first.
            raft, api = (f"127.0.0.1:{port}" for port in free_ports(2))
            response = await operator.done("cluster", "move", leader.id, "--raft", raft, "--api", api)
            assert f"--id {leader.id}" in response
            assert await leader.wait_for_exit() == 0
            config = tmp_path / "cluster.yml"
            text = config.read_text().replace(leader.raft, raft).replace(leader.api, api)
            config.write_text(text)
            status, response = await leader.refuses_to_start()
            assert status == 1 and "start it with an empty folder" in response, response
            shutil.rmtree(leader.data_dir)
            leader.raft, leader.api, leader.url = raft, api, f"http://{api}"
            leader.start()
            await cluster.wait_until_ready()
            await wait_for_voters(cluster, "n1", "n2", "n3")
            await load.progress(SOME_ANSWERS)
        assert "already" in await operator.done("cluster", "move", leader.id, "--raft", raft, "--api", api)
        records = json.loads(await operator.done("audit", "--json"))["items"]
        (removal,) = [record for record in records if record["what"] == REMOVAL]
        assert json.loads(removal["detail"])["moves_to"] == f"{raft},{api}"  # A restore relies on it.
        cluster.assert_no_traceback()


# The regular suite covers this in the scenario `two_empty_disks_begin_nothing` and in tests/simulation/test_lost_disks.py.
@pytest.mark.nightly
async def test_two_wiped_nodes_do_not_bootstrap_empty_cluster(tmp_path: Path) -> None:
    """All three nodes are killed, and two restart with empty folders. Those two log the reason and exit.

    With their original folders restored, the cluster has all its data.
    """
    async with running_cluster(tmp_path) as cluster:
        async with under_load(cluster, WRITERS, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
        before = await cluster.wait_until_equal()
        for node in cluster:
            node.kill()
        lost = list(cluster)[1:]
        for node in lost:
            node.data_dir.rename(tmp_path / f"{node.id} aside")
        for node in cluster:
            node.start()
        for node in lost:
            assert await node.wait_for_exit() == 1
            assert f"the cluster has a different disk registered for {node.id}" in node.tail()
            shutil.rmtree(node.data_dir)
            (tmp_path / f"{node.id} aside").rename(node.data_dir)
            node.start()
        await cluster.wait_until_ready()
        index, _ = await cluster.wait_until_equal()
        assert index >= before[0]
        ada = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=random.Random(1))
        assert (await ada.get(lost[0], "/history")).status == 200
        cluster.assert_no_traceback()


# The regular suite covers this in the scenario `learner_stays`, and in the tests that add voters, which start as learners.
@pytest.mark.nightly
async def test_permanent_learner_serves_reads_and_writes(tmp_path: Path) -> None:
    """A permanent learner serves linearizable reads and forwards writes, but is not promoted even when it has caught up."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        learner = await operator.add("n4", "--learner")
        initial_members = [node for node in cluster if node is not learner]
        async with under_load(cluster, 1, seed_of_run()) as load:
            await load.progress(SOME_ANSWERS)
            raw = load.writers[0].raw
            for hour in range(12, 18):
                writer, reader = (
                    (learner, initial_members[hour % 3]) if hour % 2 else (initial_members[hour % 3], learner)
                )
                response = await raw.post(writer, "/api/v1/bookings", slot("2030-06-01", hour, "W1", "neva"))
                assert response.status == 201, response
                seen = await raw.get(reader, f"/api/v1/bookings/{response.body['id']}")
                assert (seen.status, seen.body["status"]) == (200, "confirmed"), (writer.id, reader.id)
                load.writers[0].bookings[response.body["id"]] = (
                    "confirmed"  # Register the booking so that the load generator may cancel it.
                )
            shown = await member(cluster, "n4")
            assert shown is not None and (shown.voter, bool(shown.incarnation)) == (False, True)
            status = await cluster.status(learner)
            assert status is not None and status.role == "learner"
            for node in initial_members[:2]:  # The learner does not count toward the quorum.
                node.kill()
            answers = [
                await raw.get(learner, "/history?limit=1"),
                await raw.get(initial_members[2], "/history?limit=1"),
            ]
            assert [answer.status for answer in answers] == [503, 503]
            for node in initial_members[:2]:
                node.start()
            await cluster.wait_until_ready()
            await load.progress(SOME_ANSWERS)
        cluster.assert_no_traceback()


async def test_node_removed_while_down_exits_on_restart(tmp_path: Path) -> None:
    """On every restart, the removed node receives the removal notice from its peers and exits with status 0."""
    async with running_cluster(tmp_path, 5) as cluster:
        operator = await Operator(cluster).log_in()
        leader = await cluster.wait_for_leader()
        gone = next(node for node in cluster if node is not leader)
        gone.kill()
        await operator.done("cluster", "remove", gone.id)
        cluster.exclude(gone)
        await wait_for_voters(cluster, *cluster.nodes)
        for _ in range(2):
            status, response = await gone.refuses_to_start()
            assert (status, f"{gone.id} was removed from the cluster" in response) == (0, True), response
        assert await operator.refused("remove", gone.id) == "unknown-member"
        cluster.assert_no_traceback()


async def test_joined_node_restarts_without_contacting_join_address(tmp_path: Path) -> None:
    """A joined node with existing data contacts no peer to start, so it starts even while all other nodes are down."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        joined = await operator.add("n4")
        await wait_for_voters(cluster, "n1", "n2", "n3", "n4")
        await cluster.wait_until_equal()
        cluster.kill_all()
        joined.start()
        await cluster.wait_until(lambda: _speaks(cluster, joined), MEMBER_SECONDS, "n4 does not start alone")
        for node in cluster:
            if node is not joined:
                node.start()
        await cluster.wait_until_ready()
        await cluster.wait_until_equal()
        cluster.assert_no_traceback()


async def _speaks(cluster: ProcessCluster, node: NodeProcess) -> bool:
    assert node.alive, node.tail()
    return await cluster.status(node) is not None


async def test_invalid_membership_changes_are_refused(tmp_path: Path) -> None:
    """Each invalid change gets the error code listed in docs/reference/generated/api.md and leaves the configuration unchanged."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        n1 = cluster["n1"]
        raft, api = (f"127.0.0.1:{port}" for port in free_ports(2))
        stranger = JoiningProcess("n4", cluster)
        stranger.program = (
            *patched("from deskraft.api.server import join; join.UNLISTED_SECONDS = 0.2"),
            "node",
        )
        status, response = await stranger.refuses_to_start()
        assert status == 2
        assert (
            f"the cluster has no node n4: add it first, with deskraft cluster add n4 --raft {stranger.raft}"
            in response
        )
        before = (await record(cluster)).configuration_index
        assert await operator.refused("add", "n1", "--raft", raft, "--api", api) == "member-exists"
        assert await operator.refused("add", "n4", "--raft", n1.raft, "--api", api) == "address-taken"
        assert await operator.refused("add", "N4", "--raft", raft, "--api", api) == "invalid-body"
        for change in ("promote", "remove", "replace", "transfer"):
            assert await operator.refused(change, "n9") == "unknown-member"
        out = await operator.done("cluster", "add", "n1", "--raft", n1.raft, "--api", n1.api)
        assert out.startswith("n1 is in the cluster already.")
        assert "votes already" in await operator.done("cluster", "promote", "n2")
        assert (await record(cluster)).configuration_index == before

        await operator.done("cluster", "add", "n4", "--raft", raft, "--api", api)
        assert await operator.refused("promote", "n4", "--wait", "0") == "not-caught-up"
        status, response = await stranger.refuses_to_start()
        assert (status, f"n4 is registered at {raft} (peers) and {api} (API)" in response) == (2, True)
        await operator.done("cluster", "remove", "n4")

        leader = await cluster.wait_for_leader()
        away, other = (node for node in cluster if node is not leader)
        away.kill()
        await cluster.wait_until(
            lambda: _unreachable(cluster, leader, away), MEMBER_SECONDS, "nobody misses it"
        )
        assert await operator.refused("remove", other.id) == "would-lose-quorum"
        assert await operator.refused("replace", other.id) == "would-lose-quorum"
        await wait_for_voters(cluster, "n1", "n2", "n3")
        cluster.assert_no_traceback()


async def _unreachable(cluster: ProcessCluster, leader: NodeProcess, node: NodeProcess) -> bool:
    response = await cluster.status(leader)
    return response is not None and any(
        each.id == node.id and not each.reachable for each in response.members
    )


async def test_leadership_transfer_and_snapshot_commands_take_effect(tmp_path: Path) -> None:
    """`cluster transfer` makes the named voter the leader, and `cluster snapshot` writes a snapshot file on every node."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        leader = await cluster.wait_for_leader()
        heir = next(node for node in cluster if node is not leader)
        assert await operator.done("cluster", "transfer", heir.id) == f"{heir.id} leads.\n"
        assert await cluster.wait_for_leader() is heir
        assert await operator.done("cluster", "transfer") != f"{heir.id} leads.\n"
        body: dict[str, Any] = json.loads(await operator.done("cluster", "snapshot", "--json"))
        assert [one["node_id"] for one in body["snapshots"]] == ["n1", "n2", "n3"]
        for one in body["snapshots"]:
            assert one["index"] > 0
            assert list(cluster[one["node_id"]].data_dir.glob("snapshot-*.dsk"))
        person = await Raw(cluster.session).sign_in(list(cluster), "somebody", rng=random.Random(1))
        for method, path in (("POST", "/api/v1/cluster/snapshot"), ("DELETE", "/api/v1/cluster/members/n1")):
            answer = await person.request(heir, method, path)
            assert (answer.status, answer.code) == (403, "forbidden")
        cluster.assert_no_traceback()


# The regular suite covers this in `test_cluster_grows_from_three_to_five_voters_and_shrinks_back` in tests/node/test_membership.py.
@pytest.mark.nightly
async def test_quorum_of_four_voters_is_three(tmp_path: Path) -> None:
    """Once n4 is promoted to voter, two running nodes are not a majority."""
    async with running_cluster(tmp_path) as cluster:
        operator = await Operator(cluster).log_in()
        await operator.add("n4")
        await wait_for_voters(cluster, "n1", "n2", "n3", "n4")
        raw = await Raw(cluster.session).sign_in(list(cluster), "ada", rng=random.Random(2))
        leader = await cluster.wait_for_leader()
        dead = [node for node in cluster if node is not leader][:2]
        for node in dead:
            node.kill()
        until = time.monotonic() + 5
        while (response := await raw.get(leader, "/history")).status != 503:
            assert time.monotonic() < until, response
            await asyncio.sleep(0.05)
        dead[0].start()
        await cluster.wait_until_ready([dead[0], leader])
        assert (await raw.get(leader, "/history")).status == 200
        cluster.assert_no_traceback()


# The regular suite covers this in the scenario `one_change_at_a_time` and with a fault in the simulation tests.
@pytest.mark.nightly
async def test_concurrent_membership_changes_are_serialized(tmp_path: Path) -> None:
    """Four members are added concurrently through different nodes, with retries. Each addition commits as its own log entry."""
    async with running_cluster(tmp_path) as cluster:
        credentials = {"login": ADMIN_LOGIN, "password": ADMIN_PASSWORD}
        tokens = await Raw(cluster.session).post(cluster["n1"], "/api/v1/auth/login", credentials)
        admin = Raw(cluster.session, tokens.body["access_token"])
        before = (await record(cluster)).configuration_index
        bodies = {
            f"m{number}": {
                "id": f"m{number}",
                "raft": f"127.0.0.1:{raft}",
                "api": f"127.0.0.1:{api}",
            }
            for number in range(4)
            for raft, api in [free_ports(2)]
        }

        async def insist(node: NodeProcess, body: dict[str, str]) -> int:
            give_up_at = time.monotonic() + MEMBER_SECONDS
            while True:
                response = await admin.post(node, "/api/v1/cluster/members", body)
                if response.status in (200, 201):
                    return int(response.body["configuration_index"])
                assert response.code in ("change-pending", "unavailable"), response
                assert time.monotonic() < give_up_at, response
                await asyncio.sleep(0.02)

        nodes = [cluster["n1"], cluster["n2"], cluster["n3"], cluster["n1"]]
        indexes = await asyncio.gather(*map(insist, nodes, bodies.values(), strict=True))
        assert len(set(indexes)) == len(bodies) and min(indexes) > before
        assert set(bodies) <= {each.id for each in (await record(cluster)).members}
        cluster.assert_no_traceback()
