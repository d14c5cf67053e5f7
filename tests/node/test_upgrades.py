"""Tests of clusters with mixed releases, and of the rules version upgrade after which the older release cannot rejoin."""

import asyncio
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest

from deskraft.node import leader_tasks, upgrades
from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.errors import OtherProgramError, StorageError
from deskraft.node.raft.membership import AdmissionDecision
from deskraft.node.raft.program import Program
from deskraft.node.replica import NotYetError
from deskraft.statemachine.accounts.sessions.model import OpenSession
from scripts.tools.members.harness import BOOTSTRAP_COMMAND, Table, register
from tests.node.support.trio import BOUND_SECONDS, Trio, wait_until

OLD = Program("deskraft before", PROGRAM.first, PROGRAM.rules[:1])
NEW = Program("deskraft next", OLD.first, (*OLD.rules, "rules of version 2"))
STOPS = "runs version 2, and this release supports up to 1"


@pytest.fixture
async def trio(fast_forward: None, tmp_path: Path) -> AsyncIterator[Trio]:
    trio = Trio(tmp_path)
    yield trio
    await trio.stop()


def seen_by(trio: Trio, node_id: str) -> dict[str, list[int]]:
    return {member.id: member.versions for member in trio.members[node_id].status().members}


def awaited(trio: Trio) -> list[str]:
    leader = trio.leader()
    return ["no leader"] if leader is None else upgrades.waits_for(leader._driver.core, 2)


async def end_of_the_old_program(trio: Trio, node_id: str) -> str:
    """Start the node with the old release, and return why it stops. A newer snapshot fails the start; otherwise its journal or
    its peers stop it.
    """
    try:
        await trio.start(node_id, program=OLD)
    except StorageError as error:
        return str(error)
    why = await asyncio.wait_for(trio.members[node_id].failed, BOUND_SECONDS)
    await trio.stop(node_id)
    return why


@pytest.mark.system
async def test_rules_version_rises_once_all_members_support_it(
    trio: Trio, since: Callable[[str, int], None]
) -> None:
    """Before the upgrade, both releases serve and new commands are refused. Afterwards the old release stops with an error and
    leaves its data intact.
    """
    await trio.start("n1", "n2", program=NEW)
    await trio.start("n3", program=OLD)
    await trio.bootstrapped()
    for number, node_id in enumerate(trio.members):
        assert (await trio.execute(node_id, register(f"user{number}"))).ok
    await trio.equal()
    await wait_until(
        lambda: seen_by(trio, "n2") == {"n1": [1, 2], "n2": [1, 2], "n3": [1, 1]}, "all have met"
    )
    await wait_until(lambda: awaited(trio) == ["n3"], "the old member alone is waited for")
    since("OpenSession", 2)
    with pytest.raises(NotYetError, match="waiting for n3 to run a newer release"):
        await trio.members["n1"].execute(
            OpenSession("s", "admin", "", "", 1),
            scope="x",
            key="k",
            fingerprint=b"",
            session_id="",
            timeout_seconds=5.0,
        )
    await trio.stop("n3")
    await wait_until(lambda: awaited(trio) == ["n3"], "a dead member holds it up as well")
    assert {member.state.version for member in trio.members.values()} == {1}
    await trio.start("n3", program=NEW)
    await wait_until(
        lambda: {member.state.version for member in trio.members.values()} == {2}, "the next version"
    )
    assert (await trio.execute("n3", register("later"))).ok
    await trio.equal()
    await trio.stop("n3")
    assert STOPS in await end_of_the_old_program(trio, "n3")
    await trio.start("n3", program=NEW)
    await trio.equal()
    assert "later" in trio.users("n3")


async def test_new_cluster_reaches_newest_rules_in_one_check_although_a_founder_has_died(
    trio: Trio, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leader_tasks, "until_next", lambda _: 3_600)
    await trio.start("n1", "n2", "n3")
    await wait_until(lambda: all(member.cluster_id for member in trio.members.values()), "all have met")
    await trio.stop(next(node_id for node_id, member in trio.members.items() if member is not trio.leader()))
    await trio.bootstrapped()
    newest = PROGRAM.versions[-1]
    await wait_until(
        lambda: all(member.state.version == newest for member in trio.members.values()), "the newest rules"
    )


def test_rules_version_is_not_raised_while_operator_has_paused_upgrades() -> None:
    table = Table(version=1)
    for core in table.cores():
        core.program, core.state.versions = NEW, NEW.versions
    table.break_links("n1")
    table.break_links("n2")
    for node_id in table.ids:
        table.connect(node_id)
    leader = table.elect()
    assert upgrades.due(leader) is None, "nobody has been born"
    leader_id = leader.node_id
    table.nodes[leader_id].execute(1, BOOTSTRAP_COMMAND)
    assert table.run(2.0, lambda: all(core.state.bootstrapped for core in table.cores()))
    assert upgrades.due(leader) == 2
    leader.state.upgrades_held = True
    assert upgrades.due(leader) is None
    leader.state.upgrades_held = False
    other = next(node_id for node_id in table.ids if node_id != leader_id)
    table.isolate(other)
    table.run(2.0)
    assert upgrades.waits_for(leader, 2) == [other]


def test_old_release_is_refused_by_peers_after_rules_version_is_raised() -> None:
    """Only an applied entry raises the version, so the refusal is final and the member stops on its next tick."""
    table = Table(version=1)
    leader = table.elect()
    late = next(core for core in table.cores() if core is not leader)
    for core in table.cores():
        core.program, core.state.versions = OLD, OLD.versions
    assert leader.check_admission(late.introduction()).code == ""
    leader.program, leader.state.version = NEW, 2
    verdict = leader.check_admission(late.introduction())
    assert verdict == AdmissionDecision("other-version", final=True, index=2)
    late.greeted(leader.node_id, verdict)
    with pytest.raises(OtherProgramError, match=STOPS):
        late.tick()


@pytest.mark.parametrize(
    ("ours", "theirs", "version", "refusal"),
    [
        ((1, "a"), (1, "a"), 1, ""),
        ((1, "a"), (1, "b"), 1, "other-rules"),
        ((1, "a"), (1, "a", "b"), 1, ""),
        # The releases differ only in a version that is not active yet.
        ((1, "a", "x"), (1, "a", "b"), 1, ""),
        ((1, "a", "x"), (1, "a", "b"), 2, "other-rules"),
        ((1, "a", "b"), (1, "a"), 2, "other-version"),
        # Our cluster version lags behind the peer's oldest supported version.
        ((1, "a", "b"), (2, "b"), 1, ""),
        ((1, "a"), (2, "b"), 1, "other-rules"),
    ],
)
def test_releases_are_compatible_if_they_implement_active_rules_version_identically(
    ours: tuple[int, str], theirs: tuple[int, str], version: int, refusal: str
) -> None:
    one, other = (Program("", first, tuple(rules)) for first, *rules in (ours, theirs))
    assert one.refusal(other, version) == refusal
