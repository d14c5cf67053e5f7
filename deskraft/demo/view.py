"""What the answers of the demo's nodes show at one moment, given the cuts that the demo has made."""

from collections.abc import Collection, Mapping

from deskraft.client.models import Cluster
from deskraft.demo_relay import Layout


class View:
    """The statuses of the nodes that answered, by id. The members include those that were added by hand.

    `majority` has the answering nodes on the side that has most voters, and is empty if no side has.
    """

    def __init__(self, statuses: Mapping[str, Cluster], layout: Layout) -> None:
        newest = max(statuses.values(), key=lambda status: status.configuration_index, default=None)
        self.members = newest.members if newest else []
        self.voters = [member.id for member in self.members if member.voter]
        self.statuses = {member.id: statuses[member.id] for member in self.members if member.id in statuses}
        self._layout = layout
        sides = map(self._side_of, self.statuses)
        self.majority = next((side for side in sides if self._has_most_voters(side)), [])
        leaders = [node_id for node_id in self.majority if statuses[node_id].role == "leader"]
        self.leader_id = max(leaders, key=lambda node_id: statuses[node_id].term, default=None)

    @property
    def leader(self) -> Cluster | None:
        """The status of the majority's leader."""
        return self.statuses[self.leader_id] if self.leader_id else None

    def running_besides(self, node_ids: Collection[str]) -> list[str]:
        """Return the other members that answer, or that some node reaches."""
        peers = (member for status in self.statuses.values() for member in status.members)
        reached = {member.id for member in peers if member.reachable}
        return sorted((reached | self.statuses.keys()).difference(node_ids))

    def _side_of(self, node_id: str) -> list[str]:
        return [other_id for other_id in self.statuses if not self._layout.is_cut(node_id, other_id)]

    def _has_most_voters(self, node_ids: Collection[str]) -> bool:
        return 2 * sum(voter in node_ids for voter in self.voters) > len(self.voters)

    def unsettled(self, own: Collection[str], awake: Collection[str], index: int) -> str:
        """Return what has yet to happen after a fault or its end, or "" if nothing has.

        Of the demo's `own` nodes, those `awake` must answer. The majority must have applied `index`.
        """
        member_ids = [member.id for member in self.members]
        for node_id in awake:
            if node_id not in self.statuses and (node_id in member_ids or not member_ids):
                return f"{node_id} does not answer"
        if self.majority and self.leader_id is None:
            return "no leader has been elected"
        for node_id, status in self.statuses.items():
            reached = {member.id for member in status.members if member.reachable} | {node_id}
            reached &= {*own, *self.statuses}  # Another member's API may be closed to this machine.
            if differing := reached.symmetric_difference(self._side_of(node_id)):
                peer_id = min(differing)
                return f"{node_id} {'still reaches' if peer_id in reached else 'does not reach'} {peer_id}"
            # A follower in a minority keeps naming its deposed leader, so only the role counts there.
            if node_id not in self.majority and status.role == "leader":
                return f"{node_id} has not stepped down"
            is_level = status.leader_id == self.leader_id and status.applied_index >= index
            if node_id in self.majority and not is_level:
                return f"{node_id} has not caught up"
        return ""
