"""Tests of membership changes in a simulated cluster that can delay any message.

Each scenario fails without the rule that its docstring describes; `tests/controls` verifies this by disabling the rules.
"""

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft.admission import DOUBTED_SECONDS, REFUSED_SECONDS, Admission, NoPlaceError
from deskraft.node.raft.core import Core
from deskraft.node.raft.membership import (
    MAX_GIVEN_UP,
    AdmissionDecision,
    Change,
    ChangeKind,
    Configuration,
    ConfigurationAt,
    Introduction,
    MemberEntry,
    RefusedChangeError,
    changed,
    check_admission,
    pinned,
)
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, Table, register
from tests.node.support.controls import planted, with_and_without_fix


def bootstrapped(members: int = 3) -> tuple[Table, Core]:
    table = Table(members)
    table.maintains_links = True
    return table, table.bootstrapped("n1")


def add(member_id: str) -> Change:
    return Change("add", member_id, f"{member_id}:7000", f"{member_id}:8000")


def request(table: Table, kind: ChangeKind, member_id: str, through: str = "n1", seconds: float = 3.0) -> str:
    change = add(member_id) if kind == "add" else Change(kind, member_id)
    return table.change(through, change, seconds).code


def voters(core: Core) -> tuple[str, ...]:
    return core.journal.membership.configuration.voters


def joined(table: Table, member_id: str, *, wants_vote: bool = True) -> Core:
    """Add a member and run until it has caught up and, if `wants_vote`, has been promoted. Return its core."""
    assert request(table, "add", member_id) == ""
    core = table.join(member_id, "n1", wants_vote=wants_vote)
    assert table.run(5.0, lambda: (member_id in voters(core)) == wants_vote and table.agreed())
    return core


# Bootstrap.


def test_first_leader_records_disk_ids_of_all_voters() -> None:
    """The membership entry precedes every client command, and includes all voters if all are connected."""
    table, leader = bootstrapped()
    placed = leader.applied_membership
    assert placed.configuration.has_cluster_id
    assert [member.incarnation for member in placed.configuration.members] == [
        f"disk of n{n}" for n in (1, 2, 3)
    ]
    first = next(entry for entry in leader.journal.entries if entry[0][:2] not in (b"\x01", b"\x00\xc1"))
    assert placed.index < first[1]
    assert {core.applied_membership for core in table.cores()} == {placed}


def test_voter_absent_at_bootstrap_is_recorded_when_it_connects() -> None:
    """Until its disk incarnation is recorded, the voter does not count towards the quorum, and the cluster depends on the other two."""
    table = Table(3)
    table.maintains_links = True
    for core in table.cores():
        core.changes._poll_at = table.now + 2.0  # Delay the first membership entry until n3 has crashed.
    leader = table.elect("n1")
    table.crash("n3")
    for core in table.cores():
        del core.introductions["n3"]  # Simulate that n3 never connected.
    assert table.execute("n1", 4, BOOTSTRAP_COMMAND).ok
    assert leader.journal.membership.configuration.by_id["n3"].incarnation == ""
    assert not leader.counts("n3")
    table.restart("n3")
    assert table.run(
        3.0, lambda: leader.applied_membership.configuration.by_id["n3"].incarnation == "disk of n3"
    )
    assert table.run(2.0, table.agreed)
    table.crash("n2")
    assert table.execute("n1", 5, register("one")).ok, "the late voter counts"


def test_bootstrap_waits_until_all_members_have_connected() -> None:
    """An empty disk may be a wiped disk, so two empty members elect no leader until they have contacted the third."""
    table = Table(3)
    table.maintains_links = True
    table.crash("n3")
    assert not table.run(5.0, lambda: table.leader() is not None)
    assert table.core("n1").bootstrap_check.awaits() == ["n3"]
    assert table.core("n1").bootstrap_check.why_waiting().endswith("a new one: n3 is unreachable")
    table.restart("n3")
    assert table.run(3.0, lambda: table.leader() is not None)


def test_replaced_and_wiped_members_do_not_bootstrap_empty_cluster() -> None:
    """n3 was replaced and has no data yet, and n1 has just lost its disk. Cut off from n2, they are a majority of empty disks."""
    table, _ = bootstrapped()
    table.crash("n3")
    table.wipe("n3")
    table.run(2.0)
    assert request(table, "replace", "n3") == ""
    table.crash("n1")
    table.wipe("n1")
    table.isolate("n2")
    for node_id in ("n1", "n3"):
        table.nodes[node_id].boot()
    table.blocked -= {("n1", "n3"), ("n3", "n1")}
    assert not table.run(
        5.0, lambda: any(core.guard.leading for core in table.cores() if core.node_id != "n2")
    )


def test_learner_that_missed_its_promotion_still_votes() -> None:
    """The promotion commits without reaching the learner. After the leader crashes, the remaining voters need the learner's vote."""
    table, leader = bootstrapped()
    learner = joined(table, "n4", wants_vote=False)
    table.hold = lambda _a, b, message: b == "n4" and isinstance(message, m.AppendEntries)
    assert request(table, "promote", "n4") == ""
    assert learner.role == "learner"
    table.crash("n1")
    assert table.run(5.0, lambda: (new := table.leader()) is not None and new is not leader)


def test_two_wiped_of_three_members_do_not_bootstrap_again() -> None:
    """The third member refuses both wiped members, so they stop and no empty cluster replaces acknowledged data."""
    table, leader = bootstrapped()
    cluster_id = leader.applied_membership.configuration.founding
    for node_id in ("n2", "n3"):
        table.crash(node_id)
        table.wipe(node_id)
    for node_id in ("n2", "n3"):
        table.restart(node_id)
    assert table.run(3.0, lambda: all(table.nodes[node_id].core is None for node_id in ("n2", "n3")))
    assert "a different disk" in table.nodes["n2"].failed
    assert table.core("n1").applied_membership.configuration.founding == cluster_id


# Replacing a wiped member.


def test_wiped_member_is_refused_until_replaced() -> None:
    """A wiped member must not vote, because it has lost the entries that it acknowledged. Once replaced, it catches up and is
    promoted automatically.
    """
    table, _ = bootstrapped()
    assert table.execute("n1", 5, register("one")).ok
    table.crash("n3")
    table.wipe("n3")
    table.restart("n3")
    assert table.run(3.0, lambda: table.nodes["n3"].core is None)
    assert "cluster replace n3" in table.nodes["n3"].failed
    assert not any(leader == "n3" for leader in table.leaders.values())
    assert request(table, "replace", "n3") == ""
    assert voters(table.core("n1")) == ("n1", "n2")
    core = table.restart("n3")
    assert table.run(5.0, lambda: voters(core) == ("n1", "n2", "n3") and table.agreed())
    assert core.role == "follower"


def test_replaced_disk_cannot_rejoin() -> None:
    """The old disk's connection may still be open after the replacement, but only a different disk may take over the member ID."""
    table, leader = bootstrapped()
    table.isolate("n3")
    table.run(2.0)
    assert "n3" in leader.present, "nobody has noticed that the connection is gone"
    assert request(table, "replace", "n3") == ""
    table.heal()
    assert table.run(3.0, lambda: table.nodes["n3"].core is None)
    assert "a different disk" in table.nodes["n3"].failed
    assert leader.journal.membership.configuration.by_id["n3"].incarnation == ""
    table.wipe("n3")
    table.restart("n3")
    assert table.run(5.0, lambda: voters(leader) == ("n1", "n2", "n3"))


def test_all_previously_replaced_disks_are_refused() -> None:
    """Refusing only the last replaced disk is not enough, because an older disk may be started again at any time."""

    def introduced(disk: str) -> Introduction:
        return Introduction("n2", disk, "f", 1, "n2:1")

    seats = tuple(
        MemberEntry(id_, f"{id_}:1", f"{id_}:2", voter=True, incarnation="0") for id_ in ("n1", "n2", "n3")
    )
    configuration = Configuration("f", seats)
    for number in range(MAX_GIVEN_UP):
        configuration = changed(configuration, Change("replace", "n2"))
        placed = ConfigurationAt(9 + number, configuration)
        for old in range(number + 1):
            assert check_admission(placed, placed, introduced(str(old))).code == "other-disk"
            assert pinned(configuration, {"n2": introduced(str(old))}, "") == configuration
        configuration = pinned(configuration, {"n2": introduced(str(number + 1))}, "")
    assert configuration.by_id["n2"].incarnation == str(MAX_GIVEN_UP)
    with pytest.raises(RefusedChangeError, match="add a node with a new id"):
        changed(configuration, Change("replace", "n2"))


def test_retried_replace_request_does_not_evict_new_disk() -> None:
    """The request names the disk to replace, so a retry after a lost response does not affect a new disk that has joined since."""
    table, leader = bootstrapped()
    lost = Change("replace", "n3", disk="disk of n3")
    table.crash("n3")
    table.wipe("n3")
    table.run(2.0)
    assert table.change("n1", lost).code == ""
    table.restart("n3")
    assert table.run(5.0, lambda: voters(leader) == ("n1", "n2", "n3"))
    table.crash("n3")
    table.run(2.0)
    assert table.change("n1", lost).code == ""
    assert leader.journal.membership.configuration.by_id["n3"].incarnation == "disk of n3 again"


def test_ack_from_unregistered_disk_does_not_commit() -> None:
    """Acknowledgements from a wiped member do not advance the leader's commit index, even if its connections are open."""
    table, leader = bootstrapped()
    table.isolate("n1", "n2")
    other = table.core("n2")
    impostor = leader.introduction()
    leader.introduced("n3", type(impostor)("n3", "another disk", "", 0, "n3:7000"))
    table.isolate("n1")
    assert table.nodes["n1"].execute(9, register("two"))
    table.run(0.1)
    index = leader.journal.last_index
    commit = leader.guard.commit_index
    assert commit < index
    for sequence in range(1, 9):
        leader.receive(
            "n3", m.AppendAnswer(leader.guard.term, sequence, index + 1, reset=False, success=True)
        )
        table.nodes["n1"].turn()
    assert leader.guard.commit_index == commit
    assert other is table.core("n2")


def test_new_member_keeps_running_if_lagging_peer_refuses_its_connection() -> None:
    """The refusing peer may not have received the configuration that admits the new member."""
    table, _ = bootstrapped(5)
    table.crash("n5")
    table.isolate("n4")
    assert request(table, "replace", "n5") == ""
    table.wipe("n5")
    stale = table.core("n4")
    core = table.nodes["n5"].boot()
    table.heal()
    table.cut(("n1", "n4"), ("n2", "n4"), ("n3", "n4"))
    assert stale.check_admission(core.introduction()).code == "other-disk"
    assert not stale.check_admission(core.introduction()).final
    for other in ("n1", "n2", "n3", "n5"):
        for way in ((other, "n5"), ("n5", other)):
            table.blocked.discard(way)
    table.blocked -= {("n5", "n4"), ("n4", "n5")}
    assert table.run(5.0, lambda: "n5" in voters(core))
    table.heal()
    assert table.run(5.0, table.agreed)


def test_new_member_rejected_by_old_config_keeps_running_if_newer_uncommitted_one_admits_it() -> None:
    """Regression test for seed 2011667530: the admitting peers had restarted and had not yet recovered their commit index."""
    table, _ = bootstrapped(5)
    table.isolate("n4")
    table.crash("n5")
    assert request(table, "replace", "n5") == ""
    table.wipe("n5")
    core = table.nodes["n5"].boot()
    newest = table.core("n1").journal.membership
    stale = table.core("n4").applied_membership
    assert newest.index > stale.index
    behind = check_admission(stale, stale, core.introduction())
    assert (behind.code, behind.final, behind.index) == ("other-disk", True, stale.index)
    vouching = check_admission(newest, stale, core.introduction())
    assert (vouching.code, vouching.index) == ("", newest.index)
    for order in ([behind, vouching], [vouching, behind]):
        greetings = Admission()
        for verdict in order:
            greetings.note(verdict, 0.0)
        greetings.tick("n5", core.known_index, core.state.versions, 2 * REFUSED_SECONDS)
    alone = Admission()
    alone.note(behind, 0.0)
    with pytest.raises(
        NoPlaceError, match=r"a different disk registered.*cluster replace.*majority.*cluster recover"
    ):
        alone.tick("n5", core.known_index, core.state.versions, 2 * REFUSED_SECONDS)


# Adding members.


def test_cluster_grows_from_three_to_five_voters_and_shrinks_back() -> None:
    table, _ = bootstrapped()
    for member_id in ("n4", "n5"):
        joined(table, member_id)
    assert voters(table.core("n3")) == ("n1", "n2", "n3", "n4", "n5")
    table.crash("n1")
    table.crash("n2")
    assert table.run(5.0, lambda: (leader := table.leader()) is not None and leader.own_term_applied())
    assert table.execute("n4", 20, register("two of five are down")).ok
    table.restart("n1")
    table.restart("n2")
    assert table.run(5.0, table.agreed)
    for member_id in ("n4", "n5"):
        assert request(table, "remove", member_id) == ""
        node = table.nodes[member_id]
        assert table.run(5.0, lambda node=node: node.core is None)  # type: ignore[misc]  # The default argument binds the loop variable.
        assert "was removed" in table.nodes[member_id].failed
    assert voters(table.core("n1")) == ("n1", "n2", "n3")
    assert table.execute("n2", 21, register("three again")).ok


def test_learner_replicates_but_does_not_count_towards_quorum() -> None:
    """A learner's acknowledgements commit nothing. It never starts an election, and is not promoted unless it wants a vote."""
    table, leader = bootstrapped()
    learner = joined(table, "n4", wants_vote=False)
    assert learner.role == "learner"
    assert leader.guard.match_index("n4") == leader.journal.last_index
    for node_id in table.followers(leader):
        if node_id != "n4":
            table.crash(node_id)
    assert table.nodes["n1"].execute(9, register("alone"))
    table.run(0.5)
    assert learner.journal.last_index == leader.journal.last_index
    assert leader.guard.commit_index < leader.journal.last_index
    table.run(3.0)
    assert not learner.guard.leading
    assert learner.elections.started == 0


def test_learner_serves_linearizable_reads_and_forwards_writes() -> None:
    table, _ = bootstrapped()
    joined(table, "n4", wants_vote=False)
    node = table.nodes["n4"]
    assert table.execute("n4", 9, register("through a learner")).ok
    node.alive.read(1)
    assert table.run(1.0, lambda: 1 in node.reads)
    assert node.reads[1] >= node.answers[9].index


def test_learner_is_not_promoted_before_catching_up() -> None:
    table, _ = bootstrapped()
    assert request(table, "add", "n4") == ""
    assert request(table, "promote", "n4") == "not-caught-up", "nobody has come yet"
    table.join("n4", "n1", wants_vote=False)
    table.hold = lambda _a, b, message: b == "n4" and isinstance(message, m.AppendEntries)
    table.run(1.0)
    for number in range(120):
        assert table.execute("n1", 300 + number, register(f"user{number}")).ok
    assert request(table, "promote", "n4") == "not-caught-up"
    table.hold = lambda *_: False
    assert table.run(3.0, table.agreed)
    assert request(table, "promote", "n4") == ""
    assert voters(table.core("n4")) == ("n1", "n2", "n3", "n4")


# Removing members.


def test_leader_transfers_leadership_before_its_removal() -> None:
    table, leader = bootstrapped()
    assert request(table, "remove", leader.node_id, through="n2") == ""
    assert table.run(3.0, lambda: table.nodes["n1"].core is None)
    assert "was removed" in table.nodes["n1"].failed
    assert voters(table.core("n2")) == ("n2", "n3")
    assert table.execute("n3", 9, register("goes on")).ok


def test_membership_change_that_would_lose_quorum_is_refused() -> None:
    table, _ = bootstrapped()
    table.crash("n3")
    table.run(2.0)
    assert request(table, "remove", "n2") == "would-lose-quorum"
    assert request(table, "replace", "n2") == "would-lose-quorum"
    assert request(table, "remove", "n3") == "", "the dead one may go"


def test_removed_member_stops_when_restarted() -> None:
    """The member was down during its removal, so it finds out only when all peers refuse its connections."""
    table, _ = bootstrapped()
    table.crash("n3")
    table.run(2.0)
    assert request(table, "remove", "n3") == ""
    table.restart("n3")
    assert table.run(3.0, lambda: table.nodes["n3"].core is None)
    assert "was removed" in table.nodes["n3"].failed


def test_removed_member_can_be_added_again_with_its_old_disk() -> None:
    """The member's disk is intact, so it catches up as after a long outage and is then promoted."""
    table, leader = bootstrapped()
    table.crash("n3")
    table.run(2.0)
    assert request(table, "remove", "n3") == ""
    table.execute("n1", 90, register("ann"))
    assert request(table, "add", "n3") == ""
    assert voters(leader) == ("n1", "n2")
    core = table.restart("n3")
    assert core.journal.last_index > 1, "the old disk"
    assert table.run(5.0, lambda: voters(leader) == ("n1", "n2", "n3") and table.agreed())
    assert "ann" in core.state.accounts.users
    assert leader.journal.membership.configuration.by_id["n3"].incarnation == core.incarnation


def test_membership_change_with_unknown_member_or_duplicate_id_or_address_is_refused() -> None:
    table, _ = bootstrapped()
    assert request(table, "remove", "n9") == "unknown-member"
    assert request(table, "promote", "n9") == "unknown-member"
    assert table.change("n1", Change("add", "n3", "elsewhere:1", "elsewhere:2")).code == "member-exists"
    assert table.change("n1", Change("add", "n4", "n3:7000", "n4:8000")).code == "address-taken"
    assert request(table, "add", "n3") == "", "it is so already"


# Only one membership change at a time.


def test_second_membership_change_is_refused_while_first_is_pending() -> None:
    """Two concurrent membership changes could create two disjoint majorities."""
    table, leader = bootstrapped(5)
    table.isolate("n1")
    node = table.nodes["n1"]
    leader.change(1, Change("remove", "n5"))
    leader.change(2, Change("remove", "n4"))
    node.drain()
    # Repeating the pending removal must not report success, because the removal may still be rolled back.
    leader.change(3, Change("remove", "n5"))
    node.drain()
    assert [node.changes[number].code for number in (2, 3)] == ["change-pending"] * 2
    assert voters(leader) == ("n1", "n2", "n3", "n4")


def test_membership_change_fails_if_leader_steps_down_before_logging_it() -> None:
    """The tick that would append the change also fails CheckQuorum, so the change never reaches any log."""
    table, leader = bootstrapped()
    before = leader.journal.membership
    table.isolate("n1")
    table.now += 1.2  # Exceed the CheckQuorum timeout without running a tick.
    assert leader.guard.leading
    leader.change(1, Change("remove", "n3"))
    table.nodes["n1"].drain()
    assert leader.journal.membership == before
    assert table.nodes["n1"].changes[1].code == "not-leader"


def test_new_leader_refuses_membership_changes_until_it_commits_in_its_term() -> None:
    """See Ongaro's 2015 note on single-server changes: otherwise changes from two terms could have non-overlapping majorities."""
    table, leader = bootstrapped()
    table.hold = lambda _a, _b, message: isinstance(message, m.AppendAnswer)
    table.crash("n1")
    assert table.run(3.0, lambda: (new := table.leader()) is not None and new is not leader)
    new = table.leader()
    assert new is not None
    assert not new.own_term_applied()
    new.change(1, Change("remove", "n1"))
    table.nodes[new.node_id].drain()
    assert table.nodes[new.node_id].changes[1].code == "not-leader"


def test_truncated_configuration_entry_is_rolled_back() -> None:
    """The isolated leader uses the configuration as soon as it is appended, and reverts it when the entry is truncated."""
    table, old = bootstrapped()
    table.isolate("n1")
    old.change(1, Change("remove", "n3"))
    table.nodes["n1"].drain()
    assert voters(old) == ("n1", "n2")
    assert table.run(3.0, lambda: (new := table.leader()) is not None and new is not old)
    assert table.execute("n2", 9, register("meanwhile")).ok
    table.heal()
    assert table.run(3.0, table.agreed)
    assert voters(old) == ("n1", "n2", "n3")
    assert sorted(node.id for node in old.guard.engine.otherNodes) == ["n2", "n3"]
    assert table.nodes["n1"].changes[1].code == "not-leader"


def test_uncommitted_removal_does_not_lock_out_new_leader() -> None:
    """A deposed leader has an uncommitted entry that removes the new leader. It must still admit the new leader, which
    truncates that entry.
    """
    table, old = bootstrapped()
    table.isolate("n1")
    old.change(1, Change("remove", "n3"))
    table.nodes["n1"].drain()
    table.crash("n2")
    table.restart("n2")
    table.cut(("n1", "n2"), ("n2", "n1"))
    assert table.run(5.0, lambda: (new := table.leader()) is not None and new is not old)
    if not table.leads("n3"):
        assert request(table, "transfer", "n3", through="n2") == ""
        assert table.run(3.0, lambda: table.leads("n3"))
    for a, b in (("n1", "n3"), ("n3", "n1")):
        table.disconnect(a, b)
    table.heal()
    assert table.run(5.0, table.agreed)
    assert voters(old) == ("n1", "n2", "n3")


@pytest.mark.parametrize("survives", [True, False])
def test_uncommitted_configuration_is_restored_on_restart(survives: bool) -> None:
    """The configuration is read from the journal before the first tick, and is later committed or truncated like any other entry."""
    table, old = bootstrapped()
    table.isolate("n1")
    old.change(1, Change("remove", "n3"))
    table.nodes["n1"].drain()
    table.crash("n1")
    if survives:
        table.crash("n2")
        table.crash("n3")
    else:
        assert table.run(3.0, lambda: table.leader() is not None and table.leader() is not old)
        assert table.execute("n2", 9, register("meanwhile")).ok
    again = table.restart("n1")
    assert voters(again) == ("n1", "n2")
    assert sorted(node.id for node in again.guard.engine.otherNodes) == ["n2"]
    if survives:
        table.restart("n2")
        assert table.run(
            3.0,
            lambda: (
                voters(table.core("n2")) == ("n1", "n2")
                and again.applied_membership == again.journal.membership
            ),
        )
    else:
        table.heal()
        assert table.run(3.0, table.agreed)
        assert voters(again) == ("n1", "n2", "n3")
    assert table.execute("n2", 10, register("afterwards")).ok


def test_applying_old_membership_entry_does_not_revert_newer_configuration() -> None:
    """PySyncObj executes a membership entry again when applying it, which on a lagging follower would undo a newer change."""
    table, leader = bootstrapped(5)
    table.hold = lambda _a, b, message: b == "n2" and isinstance(message, m.AppendEntries)
    table.crash("n5")
    table.run(2.0)
    assert request(table, "remove", "n5") == ""
    assert request(table, "add", "n5") == ""
    table.join("n5", "n1")
    assert table.run(5.0, lambda: "n5" in voters(leader))
    table.hold = lambda *_: False
    assert table.run(5.0, table.agreed)
    assert "n5" in {node.id for node in table.core("n2").guard.engine.otherNodes}


def test_running_member_gets_no_entries_while_its_replacement_is_uncommitted() -> None:
    """If only the replaced member received the entry that revokes its vote, its longer log would block every election."""
    table, leader = bootstrapped()
    assert request(table, "replace", "n3") == "member-alive"
    table.isolate("n3")
    table.run(2.0)
    table.hold = lambda a, b, message: isinstance(message, m.AppendEntries) and (a, b) == ("n1", "n2")
    leader.change(1, Change("replace", "n3"))
    table.heal()
    table.run(1.0)
    assert leader.journal.membership.configuration.by_id["n3"].incarnation == ""
    assert table.core("n3").journal.last_index < leader.journal.last_index
    table.crash("n1")
    table.hold = lambda *_: False
    assert table.run(5.0, lambda: (new := table.leader()) is not None and new.own_term_applied())


# Leadership transfer to a named member.


def test_leadership_is_transferred_to_requested_member() -> None:
    table, _ = bootstrapped(5)
    for target in ("n4", "n2", "n5"):
        assert request(table, "transfer", target) == ""
        assert table.run(2.0, lambda target=target: table.leads(target))  # type: ignore[misc]  # The default argument binds the loop variable.
        table.run(0.5)
    assert request(table, "transfer", "n9") == "unknown-member"
    table.crash("n3")
    table.run(2.0)
    assert request(table, "transfer", "n3") == "not-caught-up"
    assert table.execute("n1", 9, register("goes on")).ok


def test_leadership_transfer_to_member_with_skewed_clock_is_refused() -> None:
    """The target would decline anyway, so the leader returns `wrong-clock` without pausing commands."""
    table, _ = bootstrapped(3)
    leader = table.leader()
    assert leader is not None
    other = next(node_id for node_id in table.ids if node_id != leader.node_id)
    table.nodes[other].skew_ms = 60_000
    table.run(4.0)
    assert request(table, "transfer", other) == "wrong-clock"
    assert not leader.draining
    assert table.execute(leader.node_id, 9, register("goes on")).ok


# Configuration history and admission.


def test_membership_at_applied_index_excludes_pending_change() -> None:
    """A snapshot must store the configuration at its own index, because the newest configuration may still be rolled back."""
    table, leader = bootstrapped()
    applied = leader.applied_index
    table.isolate("n1")
    leader.change(1, Change("remove", "n3"))
    assert leader.journal.membership_at(applied).configuration.voters == ("n1", "n2", "n3")
    assert leader.journal.membership.configuration.voters == ("n1", "n2")
    assert leader.journal.membership_at(applied) == leader.applied_membership


def test_lagging_member_admits_peer_with_newer_configuration() -> None:
    table, _ = bootstrapped()
    table.isolate("n3")
    joined_core = None
    assert request(table, "add", "n4") == ""
    joined_core = table.join("n4", "n1")
    assert table.run(5.0, lambda: "n4" in voters(joined_core))
    stale = table.core("n3")
    assert "n4" not in stale.journal.membership.configuration.by_id
    assert stale.check_admission(joined_core.introduction()).code == ""
    assert isinstance(stale.journal.membership, ConfigurationAt)


def test_member_rejected_by_follower_stops_after_timeout_unless_its_log_catches_up() -> None:
    """A follower refuses a member's connection because of an unknown disk, but cannot mark the refusal as final. The member
    stops only after `DOUBTED_SECONDS`, and keeps running if its own log reaches the index in the refusal.
    """
    refusal, empty, filled = AdmissionDecision("other-disk", final=False, index=157), Admission(), Admission()
    empty.note(refusal, 0.0, last_index=1)
    filled.note(refusal, 0.0, last_index=346)
    empty.tick("n3", 0, range(1, 2), 2 * REFUSED_SECONDS)
    filled.tick("n3", 0, range(1, 2), DOUBTED_SECONDS)
    with pytest.raises(NoPlaceError, match="a different disk"):
        empty.tick("n3", 0, range(1, 2), DOUBTED_SECONDS)


@with_and_without_fix
def test_readmitting_older_replaced_disk_is_detected(guarded: bool) -> None:
    def welcomes(self: MemberEntry, incarnation: str) -> bool:
        return self.incarnation in ("", incarnation) and incarnation != self.given_up.split(",")[-1]

    with planted(guarded, MemberEntry, "welcomes", welcomes, "other-disk"):
        test_all_previously_replaced_disks_are_refused()
