"""Scenario steps and expectations for cluster membership: joining, membership changes and lost disks."""

from collections.abc import Sequence

from deskraft.node.raft import membership_changes
from deskraft.node.raft.membership import Change
from scripts.tools.scenarios import words
from scripts.tools.scenarios.scenario import EXPECTATIONS, STEPS, Observation, Play, ScenarioError

_step, _expectation = STEPS.sentence, EXPECTATIONS.sentence


@_step("{member} is asked to {kind:change} {who:member} as {operation}")
def request_change(play: Play, member: str, kind: str, who: str, operation: str) -> None:
    """Requests one membership change, without retries."""
    if operation in play.operations:
        raise ScenarioError(f"there is a {operation} already")
    play.submitted += 1
    play.operations[operation] = play.submitted
    addresses = (f"{who}:7000", f"{who}:8000") if kind == "add" else ("", "")
    # the template restricts `kind` to valid values
    play.world.core(member).change(play.submitted, Change(kind, who, *addresses))  # type: ignore[arg-type]
    play.world.nodes[member].turn()


@_step("{member} joins through {other:member}[ as a {learner:learner}]")
def joins(play: Play, member: str, other: str, learner: str | None) -> None:
    """Starts a new member with an empty disk and the configuration of the other member."""
    play.world.join(member, other, wants_vote=learner is None)


@_step("a learner may lack {number} entries")
def may_lack(play: Play, number: int) -> None:
    """Sets how many entries a learner may lag behind and still be promoted. The default is 100."""
    play.world.patch(membership_changes, "CAUGHT_UP_ENTRIES", number)


@_step("{member} loses its disk")
def loses_disk(play: Play, member: str) -> None:
    """Wipes a stopped member's disk, so that the member restarts with a new incarnation id."""
    one = play.world.nodes[member]
    if one.core is not None:
        raise ScenarioError(f"{member} is up; crash it first")
    one.wipe()


def _ended(play: Play, operation: str) -> str:
    changed = play.world.changes.get(play.operations[operation])
    if changed is None:
        return "waits"
    return f"is refused {changed.code}" if changed.code else "is done"


@_expectation("{operation} is done")
def change_done(play: Play, operation: str) -> Observation:
    actual = _ended(play, operation)
    return Observation(actual == "is done", f"{operation} {actual}")


@_expectation("{operation} is refused {code:word}")
def change_refused(play: Play, operation: str, code: str) -> Observation:
    actual = _ended(play, operation)
    return Observation(actual == f"is refused {code}", f"{operation} {actual}")


@_expectation("{operation} waits")
def change_waits(play: Play, operation: str) -> Observation:
    actual = _ended(play, operation)
    return Observation(actual == "waits", f"{operation} {actual}")


@_expectation("the configuration on {members} is {text}")
def configuration_is(play: Play, members: Sequence[str], text: str) -> Observation:
    """Check the latest configuration in each member's log, whether or not it is committed."""
    actual = {
        node_id: words.members(play.world.core(node_id).journal.membership.configuration)
        for node_id in members
    }
    return Observation(
        set(actual.values()) == {text}, "; ".join(f"{node_id}: {held}" for node_id, held in actual.items())
    )


@_expectation("the applied configuration on {members} is {text}")
def applied_is(play: Play, members: Sequence[str], text: str) -> Observation:
    """Check the latest configuration that each member has applied."""
    actual = {
        node_id: words.members(play.world.core(node_id).applied_membership.configuration)
        for node_id in members
    }
    return Observation(
        set(actual.values()) == {text}, "; ".join(f"{node_id}: {held}" for node_id, held in actual.items())
    )


@_expectation("{member} is a learner")
def is_learner(play: Play, member: str) -> Observation:
    role = play.world.core(member).role
    return Observation(role == "learner", f"{member} is a {role}")


@_expectation("{members} is/are founded")
def bootstrapped(play: Play, members: Sequence[str]) -> Observation:
    """Check that each member has applied the bootstrap configuration, which assigns the cluster id."""
    named = {
        node_id: play.world.core(node_id).applied_membership.configuration.has_cluster_id
        for node_id in members
    }
    return Observation(
        all(named.values()),
        ", ".join(f"{node_id}: {'yes' if one else 'no'}" for node_id, one in named.items()),
    )
