"""Cluster bootstrap by the API: any node may propose it, but only after checking that the cluster is not yet bootstrapped."""

import asyncio
from dataclasses import replace

from deskraft.api.auth.password_hashing import PasswordHasher, Source
from deskraft.api.server.bootstrap import bootstrap_cluster, password_error
from deskraft.api.spaces.time_zones import note_zones
from deskraft.node.replica import UnavailableError
from tests.api.conftest import BOOTSTRAP, CHEAP, Node
from tests.api.fake_replica import FakeReplica


async def test_bootstrap_creates_admin_and_spaces_once(replica: FakeReplica) -> None:
    hasher = PasswordHasher(CHEAP)
    try:
        for _ in range(2):
            await bootstrap_cluster(replica, BOOTSTRAP, hasher, "correct horse battery")
        admin = replica.state.user_by_login_key("admin")
        assert admin is not None
        assert (admin.role, len(replica.commands)) == ("admin", 1)
        assert await hasher.verify(
            "correct horse battery", admin.password_hash, 5.0, Source(known=True, client="birth")
        )
    finally:
        hasher.close()
    assert list(replica.state.spaces.by_id) == [space.id for space in BOOTSTRAP.spaces]


async def test_bootstrap_waits_for_leader(replica: FakeReplica) -> None:
    replica.failure = UnavailableError("no leader")
    hasher = PasswordHasher(CHEAP)
    bootstrap_task = asyncio.create_task(
        bootstrap_cluster(replica, BOOTSTRAP, hasher, "correct horse battery")
    )
    await asyncio.sleep(0.1)
    assert not replica.state.bootstrapped
    replica.failure = None
    await asyncio.wait_for(bootstrap_task, 5)
    hasher.close()
    assert replica.state.bootstrapped


def test_invalid_admin_password_error_is_one_line_naming_env_variable() -> None:
    assert password_error(BOOTSTRAP, "correct horse battery") == ""
    for password in ("short", "password", "adminadmin" * 20):
        error = password_error(BOOTSTRAP, password)
        assert error.startswith("DESKRAFT_ADMIN_PASSWORD, admin: ")
        assert "\n" not in error
    short = replace(BOOTSTRAP, admin_login="ab")
    assert "3 to 64" in password_error(short, "correct horse battery")


async def test_only_a_new_cluster_waits_for_its_newest_rules(node: Node) -> None:
    await note_zones(node.replica)
    node.replica.is_founding = True
    assert (await node.get("/readyz")).status == 200
    node.replica.state.version -= 1
    assert (await node.get("/readyz")).status == 503
    node.replica.is_founding = False
    assert (await node.get("/readyz")).status == 200


async def test_new_cluster_does_not_wait_for_upgrades_that_are_on_hold(node: Node) -> None:
    node.replica.is_founding = True
    node.replica.state.version = 1
    node.replica.state.upgrades_held = True
    assert (await node.get("/readyz")).status == 200
