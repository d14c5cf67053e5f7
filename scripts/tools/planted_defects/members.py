"""Scenarios for unsafe membership changes: disjoint majorities and wiped disks.

Most scenarios end by checking that no two members committed different entries at one index, or that no acknowledged write is lost.
"""

from collections.abc import Collection

import pytest

from deskraft.node.raft import membership_changes as changes_module
from deskraft.node.raft import messages as m
from deskraft.node.raft.bootstrap import BootstrapCheck
from deskraft.node.raft.core import Core
from deskraft.node.raft.membership import AdmissionDecision, Change, Configuration, Introduction
from deskraft.node.raft.membership_changes import MembershipChanges
from scripts.tools.members.harness import Table, register
from scripts.tools.planted_defects.directed import demand


def _one_history(table: Table) -> None:
    """Raise DamageError if two members have different committed entries at the same index."""
    committed: dict[int, tuple[tuple[bytes, int], str]] = {}
    for core in table.cores():
        for command, index, term in core.journal.entries:
            if index > core.guard.commit_index:
                break
            known, by = committed.setdefault(index, ((command, term), core.node_id))
            demand(
                known == (command, term), f"{by} and {core.node_id} hold different committed entries {index}"
            )


def _only_may_lead(table: Table, node_id: str) -> None:
    """Keep the scenario on script: stop every non-leader except `node_id` from campaigning, by marking its clock as an outlier."""
    for core in table.cores():
        far_off = core.node_id != node_id and not core.guard.leading
        core.clock.is_outlier = (lambda: True) if far_off else (lambda: False)  # type: ignore[method-assign]  # force the result of the clock check
        core.elections.may_lead = not far_off


def _cut_between(table: Table, one: Collection[str], other: Collection[str]) -> None:
    table.cut(*((a, b) for a in one for b in other), *((b, a) for a in one for b in other))


def one_change_at_a_time(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that two concurrent removals cannot let a leader commit while it is partitioned with one of its four followers."""
    if not guarded:
        patch.setattr(MembershipChanges, "_refuse_unless_idle", lambda _self, _latest: None)
    table = Table(5)
    leader = table.bootstrapped("n1")
    rest = ("n3", "n4", "n5")
    table.isolate("n1", "n2")
    for number, member_id in enumerate(("n5", "n4")):
        leader.change(number, Change("remove", member_id))
        table.nodes["n1"].turn()
    table.run(0.3)
    table.run(3.0, lambda: any(table.core(node_id).own_term_applied() for node_id in rest))
    _one_history(table)


def a_fresh_leader_changes_nothing(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a new leader changes no membership until it has committed an entry of its own term.

    Two successive leaders of four voters try to remove each other, as in Ongaro's bug report of 2015.
    """
    table = Table(4)
    first = table.bootstrapped("n1")
    if not guarded:
        patch.setattr(Core, "own_term_applied", lambda self: self.guard.leading)
    table.isolate("n1")
    first.change(1, Change("remove", "n2"))  # Only n1 logs this change, which leaves voters n1, n3 and n4.
    table.nodes["n1"].turn()
    table.hold = lambda a, b, message: (a, b) == ("n2", "n4") and isinstance(message, m.AppendEntries)
    _only_may_lead(table, "n2")
    table.run(3.0, lambda: table.core("n2").guard.leading)
    second = table.core("n2")
    assert second.guard.leading, "the scenario: n2 leads"
    # This change leaves voters n2, n3 and n4. It reaches n3, but not n4.
    second.change(2, Change("remove", "n1"))
    table.run(0.3)
    _cut_between(table, ("n2", "n3"), ("n4",))
    table.links |= {("n1", "n4"), ("n4", "n1")}
    _only_may_lead(table, "n1")
    before = first.guard.commit_index
    table.run(6.0, lambda: first.guard.commit_index > before)
    _one_history(table)


def a_learner_does_not_count(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a leader partitioned from the other voters cannot commit with acknowledgements from two learners."""
    table = Table(3)
    table.maintains_links = True
    leader = table.bootstrapped("n1")
    for node_id in ("n4", "n5"):
        table.change("n1", Change("add", node_id, f"{node_id}:7000", f"{node_id}:8000"))
        table.join(node_id, "n1", wants_vote=False)
        table.run(3.0, table.agreed)
    if not guarded:
        leader.guard.engine.count(("n1", "n2", "n3", "n4", "n5"))
        leader.elections.sync_visible_peers()
        table.run(1.0)
    _cut_between(table, ("n1", "n4", "n5"), ("n2", "n3"))
    node = table.nodes["n1"]
    node.execute(50, register("ann"))
    table.run(0.3)
    table.run(4.0, lambda: any(table.core(node_id).own_term_applied() for node_id in ("n2", "n3")))
    _one_history(table)


def a_wiped_member_does_not_vote(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a wiped member cannot help elect a leader that lacks an acknowledged write.

    Two of three members store the write. One of them crashes, and the other restarts with an empty disk.
    """
    if not guarded:
        patch.setattr(Core, "check_admission", _welcome)
        patch.setattr(Configuration, "counts", _by_name)
        patch.setattr(BootstrapCheck, "awaits", _nobody)
    table = Table(3)
    table.maintains_links = True
    table.bootstrapped("n1")
    table.isolate("n3")
    outcome = table.execute("n1", 50, register("ann"))
    assert outcome.ok, "the scenario: the write is answered"
    table.crash("n1")
    table.crash("n2")
    table.wipe("n2")
    table.heal()
    table.restart("n2")
    table.run(6.0, lambda: any(core.own_term_applied() for core in table.cores()))
    for core in table.cores():
        demand(
            not core.own_term_applied() or "ann" in core.state.accounts.users,
            f"{core.node_id} leads without a write that was answered",
        )


def two_empty_disks_begin_nothing(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that two wiped members, partitioned from the third member, do not bootstrap a new, empty cluster."""
    if not guarded:
        patch.setattr(BootstrapCheck, "awaits", _nobody)
    table = Table(3)
    table.maintains_links = True
    table.bootstrapped("n1")
    table.crash("n3")
    table.wipe("n3")
    table.run(2.0)
    table.change("n1", Change("replace", "n3"))
    table.crash("n1")
    table.wipe("n1")
    table.isolate("n2")
    for node_id in ("n1", "n3"):
        table.nodes[node_id].boot()
    table.blocked -= {("n1", "n3"), ("n3", "n1")}
    table.run(5.0)
    for node_id in ("n1", "n3"):
        demand(
            not table.core(node_id).guard.leading,
            f"{node_id} leads an empty cluster beside the one it forgot",
        )


def _nobody(_bootstrap_command: BootstrapCheck) -> list[str]:
    return []


def _welcome(_core: Core, _introduction: Introduction) -> AdmissionDecision:
    return AdmissionDecision("", final=False, index=0)


def _by_name(configuration: Configuration, member_id: str, _incarnation: str | None) -> bool:
    node = configuration.by_id.get(member_id)
    return node is not None and node.voter


def a_removed_leader_does_not_lead(guarded: bool, patch: pytest.MonkeyPatch) -> None:
    """Check that a leader transfers leadership before its own removal takes effect."""
    if not guarded:
        patch.setattr(changes_module, "_unchanged_voters", lambda old, _new: set(old.by_id))
    table = Table(3)
    table.maintains_links = True
    leader = table.bootstrapped("n1")
    table.change("n2", Change("remove", "n1"))
    table.run(0.5)
    removed = "n1" not in leader.applied_membership.configuration.by_id
    demand(not (removed and leader.guard.leading), "a member that is no member any more goes on leading")
