"""Tests of identity.json, which records a data directory's owner, disk incarnation and initial members. It is written once and
verified on every read.
"""

import contextlib
import random
from pathlib import Path

import pytest

from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import Disk, RealDisk
from scripts.tools.simulator.disk import SimDisk, SimulatedCrashError
from tests.node.support.storage import (
    BOOTSTRAP_COMMAND,
    BOOTSTRAPPED,
    SEGMENT_BYTES,
    append_entries,
    cluster_yml,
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


def test_data_directory_belongs_to_one_member_of_one_cluster(disk: Disk) -> None:
    """A directory is rejected if it belongs to another member or cluster, has an unknown format version, or has data but no identity file."""
    assert data_directory.is_new(disk)
    first = identified(disk)
    assert not data_directory.is_new(disk)
    assert identified(disk) == first
    assert (first.birth, first.known_index, len(first.incarnation)) == (BOOTSTRAP_COMMAND, 0, 32)
    with pytest.raises(StorageError, match="belongs to node n1 of cluster desks"):
        identified(disk, node_id="n2")
    with pytest.raises(StorageError, match="belongs to node"):
        identified(disk, cluster="tables")
    newer = disk.read("identity.json").replace(b'"version":1', b'"version":9')
    disk.create("identity.json").write_durably(newer, 0)
    with pytest.raises(StorageError, match="version 9"):
        identified(disk)
    disk.remove("identity.json")
    append_entries(reopened(disk), [2])
    with pytest.raises(StorageError, match="owner is unknown"):
        identified(disk)


def test_each_new_data_directory_gets_unique_disk_id() -> None:
    """The incarnation ID is random, so a wiped disk can never be mistaken for the original."""
    assert len({identified(SimDisk(random.Random(0))).incarnation for _ in range(20)}) == 20


@pytest.mark.slow
def test_bit_flip_or_truncation_of_identity_file_is_detected() -> None:
    """A flipped bit must stop the member, instead of being read as a different disk, membership or owner."""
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


def test_identity_file_is_written_atomically() -> None:
    """After a crash at any system call of the first start, the member starts again and keeps any incarnation that was already returned."""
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


def test_joining_member_keeps_its_initial_configuration(disk: Disk) -> None:
    """The stored configuration refers to an entry that the log does not have yet. A configuration passed at a later start is ignored."""
    first = identified(disk, ConfigurationAt(70, BOOTSTRAPPED))
    assert first.known_index == 70
    assert identified(disk, ConfigurationAt(90, BOOTSTRAP_COMMAND.configuration)) == first == identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert opened.journal.membership == ConfigurationAt(70, BOOTSTRAPPED)
    assert (
        data_directory.check_members(opened, first, ConfigurationAt(90, BOOTSTRAP_COMMAND.configuration))
        == ""
    )


def test_changed_voter_list_is_rejected_until_log_has_membership(disk: Disk) -> None:
    """Members with different voter lists could form disjoint majorities. Once the log records the membership, it overrides cluster.yml."""
    first = identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert data_directory.check_members(opened, first, cluster_yml("n3", "n1", "n2")) == ""
    five = cluster_yml("n1", "n2", "n3", "n4", "n5")
    assert identified(disk, five) == first
    with pytest.raises(
        StorageError, match=r"bootstrapped with n1, n2, n3 and cluster\.yml names n1, n2, n3, n4, n5"
    ):
        data_directory.check_members(opened, first, five)
    append_entries(opened, range(2, 61))
    write_snapshot(disk, opened, 40, ConfigurationAt(30, BOOTSTRAPPED))
    bootstrapped = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    assert data_directory.check_members(bootstrapped, first, BOOTSTRAP_COMMAND) == ""
    for named in (five, cluster_yml("n1", "n2", "n3", raft_port=7001)):
        warning = data_directory.check_members(bootstrapped, first, named)
        assert "not those of the cluster" in warning
        assert "n2 (n2:7000)" in warning


def test_member_must_listen_on_its_registered_ports(disk: Disk) -> None:
    """The check applies once the log records the membership. Hosts are not compared, because a machine may have a different local name."""
    first = identified(disk)
    opened = data_directory.open_storage(disk, first, SEGMENT_BYTES)
    data_directory.refuse_unknown_address(opened, "n2", "n2:7001", "n2:8000")
    append_entries(opened, range(2, 61))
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


def test_addresses_may_change_before_log_has_membership(disk: Disk) -> None:
    """Until the log records the membership, only the voter IDs are fixed, and addresses come from cluster.yml."""
    first = identified(disk)
    moved = cluster_yml("n1", "n2", "n3", raft_port=7001)
    again = identified(disk, moved)
    assert (again.incarnation, again.birth) == (first.incarnation, moved)
    assert data_directory.open_storage(disk, again, SEGMENT_BYTES).journal.membership == moved
