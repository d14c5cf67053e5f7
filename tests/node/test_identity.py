"""Whose directory it is, which life of it, and with whom it was born: written once, and believed only when it is whole."""

from __future__ import annotations

import contextlib
import random
from pathlib import Path

import pytest

from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import Disk, RealDisk
from scripts.tools.simulator.disk import SimDisk, SimulatedCrashError
from tests.node.test_storage import (
    BOOTSTRAP_COMMAND,
    BOOTSTRAPPED,
    SEGMENT_BYTES,
    cluster_yml,
    extend,
    reopened,
    write_snapshot,
)


@pytest.fixture(params=["real", "simulated"])
def disk(request: pytest.FixtureRequest, tmp_path: Path) -> Disk:
    return RealDisk(tmp_path) if request.param == "real" else SimDisk(random.Random(1))


def identified(
    disk: Disk, named: ConfigurationAt = BOOTSTRAP_COMMAND, node_id: str = "n1", cluster: str = "desks"
) -> data_directory.DiskIdentity:
    return data_directory.read_identity(disk, cluster, node_id, named)


def test_a_directory_belongs_to_one_member_of_one_cluster(disk: Disk) -> None:
    """Another's directory, damage, another format, or no identity beside data is refused."""
    assert data_directory.is_new(disk)
    first = identified(disk)
    assert not data_directory.is_new(disk)
    assert identified(disk) == first
    assert (first.birth, first.known_index, len(first.incarnation)) == (BOOTSTRAP_COMMAND, 0, 32)
    with pytest.raises(StorageError, match="belongs to member n1 of cluster desks"):
        identified(disk, node_id="n2")
    with pytest.raises(StorageError, match="belongs to member"):
        identified(disk, cluster="tables")
    newer = disk.read("identity.json").replace(b'"version":1', b'"version":9')
    disk.create("identity.json").write_durably(newer, 0)
    with pytest.raises(StorageError, match="version 9"):
        identified(disk)
    disk.remove("identity.json")
    extend(reopened(disk), [2])
    with pytest.raises(StorageError, match="owner is unknown"):
        identified(disk)


def test_every_directory_is_another_life() -> None:
    """The random name is what a wiped disk cannot have kept: no two directories share one."""
    assert len({identified(SimDisk(random.Random(0))).incarnation for _ in range(20)}) == 20


def test_every_flip_and_cut_of_an_identity_is_noticed() -> None:
    """A flipped bit must not look like another disk, other members or another owner: each stops the member."""
    disk = SimDisk(random.Random(0))
    identified(disk)
    whole = disk.read("identity.json")
    for position in range(len(whole)):
        for flip in (1 << position % 8, 0xFF):
            damaged = bytearray(whole)
            damaged[position] ^= flip
            disk.create("identity.json").write_durably(bytes(damaged), 0)
            with pytest.raises(StorageError):
                identified(disk)
    for length in range(len(whole)):
        disk.create("identity.json").write_durably(whole[:length], 0)
        with pytest.raises(StorageError, match="damaged"):
            identified(disk)


def test_an_identity_is_written_whole_or_not_at_all() -> None:
    """A crash at each system call of the first start: it starts, and an incarnation that was handed out stays."""
    for call in range(8):
        disk = SimDisk(random.Random(call))
        disk.crash_in = call
        handed_out = None
        with contextlib.suppress(SimulatedCrashError):
            handed_out = identified(disk)
        disk.crash()
        again = identified(disk)
        assert handed_out in (None, again)
        assert identified(disk) == again


def test_a_joining_member_keeps_the_configuration_that_it_was_given(disk: Disk) -> None:
    """It knows of an entry that its log does not hold yet; what it is told at a later start changes nothing."""
    first = identified(disk, ConfigurationAt(70, BOOTSTRAPPED))
    assert first.known_index == 70
    assert identified(disk, ConfigurationAt(90, BOOTSTRAP_COMMAND.configuration)) == first == identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert opened.journal.membership == ConfigurationAt(70, BOOTSTRAPPED)
    assert (
        data_directory.check_members(opened, first, ConfigurationAt(90, BOOTSTRAP_COMMAND.configuration))
        == ""
    )


def test_other_voters_are_refused_until_the_log_names_the_members(disk: Disk) -> None:
    """Members that count different majorities could each confirm without the other; a founded log is asked instead of the file."""
    first = identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert data_directory.check_members(opened, first, cluster_yml("n3", "n1", "n2")) == ""
    five = cluster_yml("n1", "n2", "n3", "n4", "n5")
    assert identified(disk, five) == first
    with pytest.raises(
        StorageError, match=r"bootstrapped with n1, n2, n3 and cluster\.yml names n1, n2, n3, n4, n5"
    ):
        data_directory.check_members(opened, first, five)
    extend(opened, range(2, 61))
    write_snapshot(disk, opened, 40, ConfigurationAt(30, BOOTSTRAPPED))
    bootstrapped = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert data_directory.check_members(bootstrapped, first, BOOTSTRAP_COMMAND) == ""
    for named in (five, cluster_yml("n1", "n2", "n3", raft_port=7001)):
        warning = data_directory.check_members(bootstrapped, first, named)
        assert "not the members of the cluster" in warning
        assert "n2 (n2:7000)" in warning


def test_a_member_listens_where_the_cluster_knows_it(disk: Disk) -> None:
    """Once the log names the members. The host may be called otherwise on its own machine."""
    first = identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    data_directory.refuse_unknown_address(opened, "n2", "n2:7001", "n2:8000")
    extend(opened, range(2, 61))
    write_snapshot(disk, opened, 40, ConfigurationAt(30, BOOTSTRAPPED))
    bootstrapped = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    seat = BOOTSTRAPPED.by_id["n2"]
    data_directory.refuse_unknown_address(bootstrapped, "n2", seat.raft, seat.api)
    data_directory.refuse_unknown_address(bootstrapped, "n2", seat.raft.replace("n2", "10.0.0.2"), seat.api)
    data_directory.refuse_unknown_address(bootstrapped, "n9", "n9:1", "n9:2")
    for raft, api in (("n2:7001", seat.api), (seat.raft, "n2:1")):
        with pytest.raises(StorageError) as refusal:
            data_directory.refuse_unknown_address(bootstrapped, "n2", raft, api)
        assert f"the cluster has n2 registered at {seat.raft} (peers) and {seat.api} (API)" in str(
            refusal.value
        )
        assert f"deskraft cluster move n2 --raft {raft} --api {api}" in str(refusal.value)


def test_members_may_move_before_the_log_names_them(disk: Disk) -> None:
    """Until then only the ids of the voters are held fast: the addresses of cluster.yml count."""
    first = identified(disk)
    moved = cluster_yml("n1", "n2", "n3", raft_port=7001)
    again = identified(disk, moved)
    assert (again.incarnation, again.birth) == (first.incarnation, moved)
    assert data_directory.open_storage(disk, again, SEGMENT_BYTES).journal.membership == moved
