"""No empty cluster begins beside the data of another, whichever disks are lost; and a birth is not held up without need."""

from __future__ import annotations

import random

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import Change, Introduction, encode_entry, pinned
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, Table, real_clock_afterwards, register
from scripts.tools.planted_defects.worlds import lose_commit_index

__all__ = ["real_clock_afterwards"]

SEEDS = range(1, 6)


def everybody_starts(table: Table) -> None:
    table.hold = lambda *_: False
    table.blocked.clear()
    for node_id in table.ids:
        if table.nodes[node_id].core is None:
            table.nodes[node_id].boot()


def lose(table: Table, *node_ids: str) -> None:
    """All processes end, and these disks are lost."""
    for node_id in table.ids:
        table.crash(node_id)
    for node_id in node_ids:
        table.wipe(node_id)


def disk_of(table: Table, node_id: str) -> RaftLog:
    return RaftLog.replay(table.nodes[node_id].frames)[0]


@pytest.mark.parametrize("seed", SEEDS)
def test_two_wiped_members_do_not_replace_what_a_restarted_one_has(seed: int) -> None:
    """The third has applied nothing yet when it is asked what it knows; its log says it all the same."""
    table = Table(3, seed)
    table.maintains_links = True
    table.bootstrapped("n1")
    assert table.execute("n1", 2, register("ann")).ok
    lose(table, "n2", "n3")
    before = disk_of(table, "n1").entries
    everybody_starts(table)
    table.run(5.0)
    assert not any(core.guard.leading for core in table.cores())
    assert disk_of(table, "n1").entries == before
    assert "root" in table.core("n1").state.accounts.users
    for node_id in ("n2", "n3"):
        assert "a different disk" in table.nodes[node_id].failed


@pytest.mark.parametrize("seed", SEEDS)
def test_one_wiped_member_begins_nothing_with_one_that_had_nothing_yet(seed: int) -> None:
    """One lost disk, within what is promised: the data is on a majority of the rest, and is there again."""
    table = Table(3, seed)
    table.maintains_links = True
    table.hold = lambda _a, b, message: b == "n3" and isinstance(message, m.AppendEntries)
    assert table.run(10.0, lambda: (core := table.leader()) is not None and core.applied_membership.index > 0)
    leader = table.leader()
    assert leader is not None
    if leader.node_id == "n3":
        return  # nothing was kept from anybody
    assert table.execute(leader.node_id, 1, BOOTSTRAP_COMMAND).ok
    assert table.execute(leader.node_id, 2, register("ann")).ok
    lose(table, leader.node_id)
    everybody_starts(table)
    assert table.run(5.0, lambda: (new := table.leader()) is not None and "ann" in new.state.accounts.users)
    assert table.run(2.0, lambda: "ann" in table.core("n3").state.accounts.users)


@pytest.mark.parametrize("seed", SEEDS)
def test_an_uncommitted_founding_entry_holds_up_no_birth(seed: int) -> None:
    """It is on one disk alone when everybody dies. The others have voted and have no entry: they know what they promised."""
    table = Table(3, seed)
    table.maintains_links = True
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendEntries)
    assert table.run(10.0, lambda: (core := table.leader()) is not None and core.journal.last_index > 1)
    leader = table.leader()
    assert leader is not None
    met = {leader.node_id: leader.introduction(), **leader.introductions}
    leader.guard.engine.propose(encode_entry(pinned(leader.journal.membership.configuration, met, "f" * 32)))
    leader.guard.engine.tick()
    table.nodes[leader.node_id].drain()
    lose(table)
    assert disk_of(table, leader.node_id).membership.configuration.has_cluster_id
    assert [disk_of(table, id_).last_index for id_ in table.followers(leader)] == [1, 1]
    everybody_starts(table)
    table.crash(random.Random(seed).choice(table.ids))
    assert table.run(5.0, lambda: (new := table.leader()) is not None and new.applied_membership.index > 0)


def test_an_empty_disk_acknowledges_nothing_that_was_not_founded_without_it() -> None:
    """n1 leads and has not noticed that the others go on without it; a disk that was wiped must not help it to found a second cluster."""
    table = Table(3)
    table.run(2.0)
    table.crash("n3")
    table.wipe("n3")
    core = table.nodes["n3"].boot()
    core.introduced("n1", Introduction("n1", "disk of n1", "", 0, "n1:7000"))
    entries = [(b"\x01", 2, 9)]
    core.receive("n1", m.AppendEntries(9, 1, 1, 1, 0, entries))
    assert core.journal.last_index == 1
    bootstrapped = m.Heartbeat(9, True, 0, 3, 0, b"", founding="f" * 32)
    core.receive("n1", bootstrapped)
    core.receive("n1", m.AppendEntries(9, 2, 1, 1, 0, entries))
    assert core.journal.last_index == 2


def test_members_that_joined_later_tell_those_of_cluster_yml() -> None:
    """All disks that cluster.yml names are lost: who joined them has the data and is not in the file."""
    table = Table(3)
    table.maintains_links = True
    table.bootstrapped("n1")
    assert table.change("n1", Change("add", "n4", "n4:7000", "n4:8000")).code == ""
    table.join("n4", "n1", wants_vote=False)
    assert table.run(5.0, table.agreed)
    for node_id in ("n1", "n2", "n3"):
        table.crash(node_id)
        table.wipe(node_id)
    table.blocked.clear()
    for node_id in ("n1", "n2", "n3"):
        table.nodes[node_id].boot()
    table.run(5.0)
    assert not any(core.guard.leading for core in table.cores())


# What a journal proves.


def lived(table: Table) -> RaftLog:
    """What a follower's disk says after a few requests."""
    table.maintains_links = True
    table.bootstrapped("n1")
    for number in range(2, 8):
        assert table.execute("n1", number, register(f"user{number}")).ok
    return disk_of(table, "n2")


@pytest.mark.parametrize("guarded", [True, False])
def test_a_restarted_member_knows_what_is_committed(guarded: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    """It applies that at once, and stops when a leader wants to replace it, as it would have before."""
    if not guarded:
        lose_commit_index(monkeypatch)
    table = Table(3)
    journal = lived(table)
    assert not guarded or journal.last_index - 1 <= journal.commit_index <= journal.last_index
    table.crash("n2")
    table.isolate("n2")
    core = table.nodes["n2"].boot()
    table.run(0.1)
    assert core.applied_index == journal.commit_index
    assert ("user6" in core.state.accounts.users) == guarded
    stranger = m.AppendEntries(9, 1, 1, 1, 0, [(b"\x01", 2, 9)])
    table.deliver(("n1", "n2", stranger))
    assert ("which is committed here" in table.nodes["n2"].failed) == guarded
    assert guarded or core.journal.last_index == 2, "the control: what was committed is gone"
