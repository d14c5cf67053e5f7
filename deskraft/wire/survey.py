"""Combines the nodes' views into what each node can do, and counts the failures that the cluster survives."""

from collections.abc import Callable, Iterable
from itertools import combinations
from typing import Protocol

from deskraft.wire.cluster import ClusterStatus, ConditionView, MemberStatus
from deskraft.wire.refusals import Refusal, refusals_of

LAG_ENTRIES = 1_000  # A smaller lag is normal under load.
LEADER_LOSSES = 3  # A cluster that has lost its leader this often in a minute is not healthy.


class Alarms(Protocol):
    """The problems that a node's status does not show. The node's statistics, diagnosis and own verdict each have them."""

    @property
    def time_ahead_seconds(self) -> float: ...
    @property
    def disagreement(self) -> str: ...
    @property
    def clock_alarm(self) -> str: ...
    @property
    def condition(self) -> ConditionView | None: ...


class Survey:
    """What the statuses and alarms of one or more nodes show together. The sets hold node ids."""

    def __init__(self, statuses: Iterable[ClusterStatus], alarms: Iterable[Alarms] = ()) -> None:
        self.statuses = {status.node_id: status for status in statuses}
        self.conditions = {node.condition.node_id: node.condition for node in alarms if node.condition}
        failures = (failure for condition in self.conditions.values() for failure in condition.link_failures)
        self.refusals = refusals_of(failures, running=self.statuses)
        # The terms and indexes of a node with another cluster's data say nothing about this cluster.
        strangers = {refusal.node_id for refusal in self.refusals if refusal.kind == "other-founding"}
        own_statuses = [status for status in self.statuses.values() if status.node_id not in strangers]
        self.comparable = own_statuses or list(self.statuses.values())
        self.newest = max(self.comparable, key=_recency)
        self.members = self.newest.members
        refused = {refusal.node_id for refusal in self.refusals}
        # The nodes' own reasons, by node id. A refusal says more than its consequences.
        self.not_ready = {
            node_id: condition.not_ready
            for node_id, condition in sorted(self.conditions.items())
            if condition.not_ready and node_id not in refused
        }
        self.broken_links = self._broken_links()
        self.up = {member.id for member in self.members if self._is_up(member)}
        # Only administrators see whether an unreachable node votes. Counting it as a voter never overstates the tolerance.
        self.voters = {member.id for member in self.members if self._votes(member) is not False}
        self.assumed_voters = [
            member.id for member in self.members if self._votes(member) is None and member.id not in self.up
        ]
        self.majority = _majority(len(self.voters))
        # Any node's report counts, because the verdict of the slow node itself may not arrive.
        lines = {node_id for condition in self.conditions.values() for node_id in condition.slow_lines}
        self.slow_lines = lines & self.voters & self.up
        self.has_slow_leader = self.newest.leader_id in self.slow_lines
        self.slow_links = self._slow_links()
        self.not_serving = self._named_in(lambda condition: condition.not_serving)
        self.lacking_time_zones = self._named_in(lambda condition: condition.lacking_time_zones)
        self.wrong_clocks = self._named_in(lambda condition: condition.wrong_clocks)
        losses = max((condition.leader_losses for condition in self.conditions.values()), default=0)
        self.leader_losses = losses if losses >= LEADER_LOSSES else 0
        # The leader's condition decides about the disks. A follower's stands in if the leader's did not
        # arrive.
        sources = [self.newest.node_id, *sorted(self.up)]
        self.condition = next(filter(None, map(self.conditions.get, sources)), None)
        if self.condition:
            self.low_disks = self.condition.low_disks
            self.disks_full = self.condition.disks_full
        else:
            self.low_disks = len(
                {member.id for member in self.members if member.disk_low} & self.voters & self.up
            )
            self.disks_full = self.low_disks > max(0, self.spare_voters())

    def spare_voters(self, without: Iterable[str] = ()) -> int:
        """Return how many more voters are up than a majority needs, if the nodes `without` do not count. It may be negative."""
        voters = self.voters.difference(without)
        return len(voters & self.up) - _majority(len(voters))

    def may_fail(self, without: Iterable[str] = ()) -> int:
        """Return how many voters, whichever they are, may fail while the others still book. The nodes `without` do not count."""
        if self.leader_losses:
            return 0
        removed = set(without)
        voters = self.voters - removed
        majority = _majority(len(voters))
        working = (voters & self.up) - self.not_serving - self.slow_lines
        removed_low = (
            {member.id for member in self.members if member.disk_low} & removed & self.voters & self.up
        )
        # A majority must have its disk reserve, and the nodes that fail may be those that have it.
        most = len(working) - (self.low_disks - len(removed_low)) - majority
        for count in range(most, 0, -1):
            if all(
                self._can_book(working.difference(lost), majority) for lost in combinations(working, count)
            ):
                return count
        return 0

    def _can_book(self, voters: set[str], majority: int) -> bool:
        """Return whether these voters are sure to elect a leader, and one of them can take the bookings.

        One well-connected voter is not enough, because a voter with a longer log refuses to elect it. So there must be a
        group in which each voter has links to a majority: the one with the longest log then wins.
        """
        bad_links = self.broken_links | self.slow_links
        connected = {voter for voter in voters if len(voters - _other_ends(bad_links, voter)) >= majority}
        if connected != voters:
            return self._can_book(connected, majority)
        return bool(voters - self.lacking_time_zones)

    def unlinked_from(self, node_id: str) -> set[str]:
        """Return the running nodes to which a running node has no working link."""
        return _other_ends(self.broken_links, node_id)

    def far_from(self, node_id: str) -> set[str]:
        """Return the followers to which a follower's link is too slow for an election."""
        return _other_ends(self.slow_links, node_id)

    def waits_for_slow_line(self, node_id: str) -> bool:
        """Return whether the node's requests cross a slow line: its own, or the leader's."""
        return node_id in self.slow_lines or self.has_slow_leader

    def refusal_text(self, refusal: Refusal) -> str:
        """Describe one of `refusals`, without its subject. A node that does not answer may have stopped because of it."""
        verb = "is" if refusal.node_id in self.statuses else "was last"
        return f"{verb} refused by {' and '.join(refusal.by)}: {refusal.reason}"

    def has_leader(self) -> bool:
        """Return whether a leader is known, is up, and has not stepped down."""
        leader_id = self.newest.leader_id
        if leader_id is None or leader_id not in self.up:
            return False
        return leader_id not in self.statuses or self.statuses[leader_id].role == "leader"

    def lag(self, member: MemberStatus) -> int | None:
        """Return how many committed entries one of `members` has not stored or not applied, or None if no status shows it."""
        # Each difference comes from a single status if possible, because the nodes respond at different moments.
        lags = []
        status = self.statuses.get(member.id)
        # A leader reports the match index 0 for a node that has not answered it since the election.
        if member.match_index is not None and (member.match_index or (member.reachable and not status)):
            lags.append(self.newest.commit_index - member.match_index)
        if status:
            follows = (
                status.leader_id and status.leader_id == self.newest.leader_id and member.match_index != 0
            )
            commit_index = status.commit_index if follows else self.newest.commit_index
            lags.append(commit_index - status.applied_index)
        return max(0, *lags) if lags else None

    def problem(self, member: MemberStatus, *, asked_all: bool) -> str | None:
        """Return the kind of the node's most serious problem, or None if it has none."""
        has_answered = member.id in self.statuses
        unlinked = self.unlinked_from(member.id)
        if member.id not in self.up:
            return "cut-off" if has_answered or unlinked else "down"
        if member.id in self.slow_lines:
            return "slow-link"  # The line may be the cause of any other problem.
        problems = {
            "behind": (self.lag(member) or 0) > LAG_ENTRIES,
            "not-serving": member.id in self.not_serving and not self.waits_for_slow_line(member.id),
            "link": bool(unlinked & self.up),
            "slow-link": bool(self.far_from(member.id)),
            "time-zone": member.id in self.lacking_time_zones,
            "disk-low": member.disk_low,
            "clock": member.id in self.wrong_clocks,
            "unseen": asked_all and not has_answered,
        }
        return next((kind for kind, applies in problems.items() if applies), None)

    def _broken_links(self) -> set[frozenset[str]]:
        links = {frozenset(link) for condition in self.conditions.values() for link in condition.broken_links}
        # If a node's verdict did not arrive, its status still shows whose messages it receives.
        for node_id in self.statuses.keys() - self.conditions.keys():
            for peer in self.statuses[node_id].members:
                if not peer.reachable and peer.id in self.statuses:
                    links.add(frozenset((node_id, peer.id)))
        return links

    def _slow_links(self) -> set[frozenset[str]]:
        """Return the slow links that an election may need, and that no node's slow line explains.

        The leader's links are not among them: it needs no election while it runs.
        """
        followers = (self.voters & self.up) - {self.newest.leader_id} - self.slow_lines
        links = (link for condition in self.conditions.values() for link in condition.slow_links)
        return {frozenset(link) for link in links if followers.issuperset(link)}

    def _named_in(self, listed: Callable[[ConditionView], list[str]]) -> set[str]:
        """Return the nodes in one list of the conditions. A node's own condition decides, because its peers' are older."""
        return {
            node_id
            for condition in self.conditions.values()
            for node_id in listed(condition)
            if node_id in listed(self.conditions.get(node_id, condition))
        }

    def _votes(self, member: MemberStatus) -> bool | None:
        """Return whether the node is a voter, or None if no status shows it."""
        if member.voter is not None:
            return member.voter
        if member.role is not None:
            return member.role != "learner"
        if member.id in self.statuses:
            return self.statuses[member.id].role != "learner"
        return None

    def _is_up(self, member: MemberStatus) -> bool:
        """Return whether the node is in contact with the leader or, if no leader responded, with any responding node."""
        if self.newest.leader_id in self.unlinked_from(member.id):
            return False
        status = self.statuses.get(member.id)
        if status is not None and status not in self.comparable:
            return False
        if self.newest.role == "leader":
            return member.reachable and (status is None or status.leader_id == self.newest.node_id)
        if status is not None:
            return self.newest.leader_id in (None, status.leader_id)
        if self.newest.leader_id and self.unlinked_from(member.id):
            return True  # The node runs, and its link to the leader is not among the broken ones.
        peers = (peer for other in self.statuses.values() for peer in other.members)
        return any(peer.id == member.id and peer.reachable for peer in peers)


def _other_ends(links: set[frozenset[str]], node_id: str) -> set[str]:
    return {end for link in links if node_id in link for end in link} - {node_id}


def _recency(status: ClusterStatus) -> tuple[int, bool, bool, int]:
    # A deposed leader may still claim to lead, so the term ranks above the role.
    return status.term, status.role == "leader", bool(status.leader_id), status.applied_index


def _majority(voters: int) -> int:
    return voters // 2 + 1
