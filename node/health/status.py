"""A node's view of the cluster's members, as `GET /api/v1/cluster` returns it."""

from deskraft.node import upgrades
from deskraft.node.raft.core import Core
from deskraft.node.raft.membership import MemberEntry, Role
from deskraft.wire.cluster import ClusterStatus, MemberStatus


def cluster_status(core: Core, cluster: str) -> ClusterStatus:
    """Return the core's current view of the cluster that has the name `cluster`."""
    membership = core.applied_membership
    return ClusterStatus(
        cluster=cluster,
        node_id=core.node_id,
        role=core.role,
        leader_id=core.leader_id,
        term=core.guard.term,
        commit_index=core.guard.commit_index,
        applied_index=core.applied_index,
        digest=core.state.digest.hex(),
        members=[_member_status(core, member) for member in membership.configuration.members],
        configuration_index=membership.index,
        founding=membership.configuration.founding,
        version=core.state.version,
        upgrades_held=core.state.upgrades_held,
    )


def _member_status(core: Core, member: MemberEntry) -> MemberStatus:
    program = upgrades.program_of(core, member.id)
    return MemberStatus(
        id=member.id,
        raft=member.raft,
        api=member.api,
        role=_role_of(core, member),
        reachable=member.id == core.node_id or core.reachable(member.id),
        match_index=_match_of(core, member.id),
        voter=member.voter,
        incarnation=member.incarnation,
        disk_low=core.reserves.low(member.id),
        disk_free_mib=core.reserves.free_mib(member.id),
        program="" if program is None else program.name,
        versions=[] if program is None else [program.versions[0], program.versions[-1]],
    )


def _role_of(core: Core, member: MemberEntry) -> Role | None:
    if member.id == core.node_id:
        return core.role
    if member.id == core.leader_id:
        return "leader"
    if not core.reachable(member.id):
        return None
    return "follower" if member.voter else "learner"


def _match_of(core: Core, member_id: str) -> int | None:
    if member_id == core.node_id:
        return core.journal.last_index
    return core.guard.match_index(member_id) if core.guard.leading else None
