"""Tests of the free disk space reserve, and of which commands still run when no quorum has its reserve."""

import random

import pytest

from deskraft.node.pipeline import SNAPSHOT_JOURNAL_BYTES
from deskraft.node.raft import messages as m
from deskraft.node.raft.disk_reserves import WORD_SECONDS, Reserves
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.snapshot_transfer import SnapshotFetcher
from deskraft.node.storage import disk_space as room_module
from deskraft.node.storage.disk_space import LAST_SEGMENTS, DiskSpace, Measured
from deskraft.node.storage.snapshot_files import snapshot_name
from deskraft.node.storage.wal import SEGMENT_BYTES
from deskraft.statemachine.booking.bookings.model import CancelBooking
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, Table, envelope, register
from scripts.tools.simulator.disk import LARGE_DISK_BYTES, SimDisk

MIB = 1 << 20


def make_disk_space(alarms: list[str]) -> DiskSpace:
    return DiskSpace(SimDisk(random.Random(1)), MIB, lambda: 0.0, alarms.append)


def test_low_disk_space_flag_clears_only_well_above_its_threshold() -> None:
    """The reserve is twice the next snapshot's maximum size plus twelve journal segments. The flag clears at 25 % above the reserve."""
    alarms: list[str] = []
    disk_space = make_disk_space(alarms)
    low = []
    for free_mib in (100, 37, 36, 40, 37, 46, 47, 37):
        disk_space.note(Measured(free_mib * MIB, 10 * MIB))
        low.append(disk_space.low)
    assert disk_space.reserve_bytes == 37 * MIB
    assert low == [False, False, True, True, True, True, False, False]
    assert len(alarms) == 1
    assert alarms[0].startswith("the disk has 36 MiB left, less than the reserve of 37: free some space")


@pytest.mark.parametrize(
    ("words", "suffice"),
    [
        ({}, True),  # No member has reported, which is not a disk space problem.
        ({"n1": False}, True),
        ({"n1": True, "n2": False, "n3": False}, True),
        ({"n1": True, "n2": True, "n3": False}, False),
        ({"n1": True, "n2": False}, False),  # n3 is silent, so commits depend on n1, which is low on space.
        ({"n1": True, "learner": False, "n2": False}, False),
        ({"learner": True}, True),
    ],
)
def test_cluster_is_low_on_disk_unless_quorum_of_voters_has_enough_free_space(
    words: dict[str, bool], suffice: bool
) -> None:
    reserves = Reserves()
    for member_id, low in words.items():
        reserves.record(member_id, low, 10.0)
    assert reserves.suffice(("n1", "n2", "n3"), 10.0) == suffice


def test_long_silent_member_does_not_count_as_having_free_disk_space() -> None:
    reserves = Reserves()
    reserves.record("n3", False, 0.0)
    for now, suffice in ((WORD_SECONDS - 1, True), (WORD_SECONDS, False)):
        reserves.record("n1", True, now)
        reserves.record("n2", False, now)
        assert reserves.suffice(("n1", "n2", "n3"), now) == suffice


class Desks(Table):
    """A bootstrapped simulated cluster whose disks a test can fill."""

    def __init__(self) -> None:
        super().__init__()
        assert self.run(10.0, until=lambda: bool(self.leaders))
        (self.first,) = self.leaders.values()
        self.others = [node_id for node_id in self.ids if node_id != self.first]
        self.nodes[self.first].execute(1, BOOTSTRAP_COMMAND)
        self.run(1.0)

    def fill(self, *node_ids: str) -> None:
        """Put the disks of `node_ids` below their reserve, free all other disks, and run until every member has the new reports."""
        for node_id, node in self.nodes.items():
            assert node.pipeline is not None
            disk_space = node.pipeline.disk_space
            node.disk.free_for_now_bytes = (
                disk_space.reserve_bytes - 1 if node_id in node_ids else LARGE_DISK_BYTES
            )
            disk_space.note(disk_space.measure())
        self.run(0.5)


@pytest.mark.slow
def test_only_commands_that_grow_state_are_rejected_when_quorum_is_low_on_disk() -> None:
    """The command is rejected before it is logged, so a retry with the same idempotency key succeeds once space is free."""
    desks = Desks()
    desks.fill(desks.others[0])
    assert desks.nodes[desks.first].execute(10, register("one low disk"))
    desks.run(0.5)
    assert desks.nodes[desks.first].answers[10].ok
    desks.fill(*desks.others)
    last_index = desks.core(desks.first).journal.last_index
    for number, node_id in enumerate(desks.ids):
        desks.nodes[node_id].execute(20 + number, register(f"u{number}"), key=f"k{number}")
    desks.run(0.5)
    assert [node.failures for node in desks.nodes.values()] == [
        {20: "no-room"},
        {21: "no-room"},
        {22: "no-room"},
    ]
    assert desks.core(desks.first).journal.last_index == last_index
    for number, node_id in enumerate(desks.ids):
        desks.nodes[node_id].execute(30 + number, CancelBooking("b"))
        desks.nodes[node_id].execute(40 + number, register("one low disk"), key="key 10")
    desks.run(0.5)
    for number, node_id in enumerate(desks.ids):
        assert desks.nodes[node_id].answers[30 + number].code == "unauthenticated", "the log has decided"
        assert desks.nodes[node_id].answers[40 + number].ok, "what was done is told again"
    desks.fill()
    for number, node_id in enumerate(desks.ids):
        desks.nodes[node_id].execute(50 + number, register(f"u{number}"), key=f"k{number}")
    desks.run(0.5)
    assert all(node.answers[50 + number].ok for number, node in enumerate(desks.nodes.values()))


def test_forwarded_commands_without_request_ids_raise_protocol_error() -> None:
    desks = Desks()
    desks.fill(*desks.others)
    forward = m.Forward([7], [envelope(7, register("ann")), envelope(8, register("bob"))])
    with pytest.raises(ProtocolError, match="without ids"):
        desks.core(desks.first).receive(desks.others[0], forward)


@pytest.mark.slow
def test_possibly_logged_command_fails_as_unknown_when_disks_fill() -> None:
    """The first attempt was lost with its connection and may have been logged, so the node cannot report that nothing was done."""
    desks = Desks()
    follower = desks.others[0]
    desks.hold = lambda _a, _b, message: isinstance(message, m.Forward)
    desks.nodes[follower].execute(10, register("lost"), timeout_seconds=2.0)
    desks.run(0.2)
    desks.hold = lambda _a, _b, _message: False
    desks.fill(*desks.ids)
    desks.break_links(follower)
    desks.heal()
    desks.connect(follower)
    desks.run(3.0)
    assert desks.nodes[follower].failures == {10: "unknown"}


def test_snapshot_that_does_not_fit_on_disk_is_not_fetched() -> None:
    """The node raises an alarm and accepts a later offer that fits. If space runs out during the transfer, the node aborts it."""
    alarms: list[str] = []
    sent: list[m.Message] = []
    disk, disk_space = SimDisk(random.Random(1)), make_disk_space(alarms)
    fetcher = SnapshotFetcher(disk, lambda _, message: sent.append(message), disk_space)
    core = Desks().core("n1")
    core.link_up("n2")
    name, size = snapshot_name(1_000), 10 * MIB
    offer = m.SnapshotOffer(core.guard.term, name, 1_000, size)

    def offered_with(free_bytes: int) -> None:
        disk_space.note(Measured(free_bytes, 0))
        fetcher.on_offer(core, "n2", offer)

    offered_with(size + LAST_SEGMENTS * MIB - 1)
    assert not sent
    assert not disk.names()
    assert "the leader's snapshot waits until there are 14" in alarms[-1]
    offered_with(size + LAST_SEGMENTS * MIB)
    assert sent == [m.SnapshotWant(name, 0)]
    fetcher.on_chunk("n2", m.SnapshotChunk(name, 0, b"x" * MIB))
    assert sent[1:] == [m.SnapshotWant(name, MIB)]
    disk_space.note(Measured(size, 0))
    fetcher.on_chunk("n2", m.SnapshotChunk(name, MIB, b"x" * MIB))
    assert len(sent) == 2
    assert not disk.names()


def test_reserved_disk_space_fits_journal_growth_until_next_snapshot() -> None:
    assert room_module.JOURNAL_SEGMENTS * SEGMENT_BYTES >= SNAPSHOT_JOURNAL_BYTES
