"""The verdict on a cluster: whether it works, and how many more nodes may fail.

`deskraft cluster status` and the doctor compute it from the statuses of all nodes. A node computes it from its own status, for
the cluster screen and the metrics.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Protocol

from deskraft.wire.cluster import ClusterStatus, MemberStatus, NodeProblemView, VerdictView

LAG_ENTRIES = 1_000  # A smaller lag is normal under load.
TIME_AHEAD_SECONDS = 60  # A smaller gap closes before an operator could act.
TIME_AHEAD_REMEDY = (
    "Check the clocks. If they are right, wait for real time to catch up, or restore a backup from before they jumped "
    "(docs/operating/runbook.md#a-clock-is-wrong)"
)

_NUMBERS = {0: "none", 1: "one", 2: "two", 3: "three"}
_PROBLEMS = {
    "down": "is down",
    "unseen": "answers its peers but not this command",
    "cut-off": "is cut off from the leader",
    "behind": "is {lag:,} entries behind",
    "disk-low": "is low on disk space",
}


class Alarms(Protocol):
    """The problems that a node's status does not show. The node's statistics, diagnosis and own verdict each have them."""

    @property
    def time_ahead_seconds(self) -> float: ...
    @property
    def disagreement(self) -> str: ...
    @property
    def clock_alarm(self) -> str: ...


class Survey:
    """What the statuses of one or more nodes show together. `up` and `voters` are sets of node ids."""

    def __init__(self, statuses: Iterable[ClusterStatus]) -> None:
        self.statuses = {status.node_id: status for status in statuses}
        self.newest = max(self.statuses.values(), key=_recency)
        self.members = self.newest.members
        self.up = {member.id for member in self.members if self._is_up(member)}
        # Only administrators see whether an unreachable node votes. Counting it as a voter never overstates the tolerance.
        self.voters = {member.id for member in self.members if self._votes(member) is not False}
        self.assumed_voters = [
            member.id for member in self.members if self._votes(member) is None and member.id not in self.up
        ]

    def spare_voters(self, without: Iterable[str] = ()) -> int:
        """Return how many voters may fail if the nodes `without` do not count. It is negative if there is no majority."""
        voters = self.voters.difference(without)
        return len(voters & self.up) - _majority(len(voters))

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
        # A leader reports the match index 0 for a node that has been down since the election.
        if member.match_index is not None and (member.match_index or member.reachable):
            lags.append(self.newest.commit_index - member.match_index)
        if status := self.statuses.get(member.id):
            commit_index = status.commit_index if status.leader_id else self.newest.commit_index
            lags.append(commit_index - status.applied_index)
        return max(0, *lags) if lags else None

    def problem(self, member: MemberStatus, *, asked_all: bool) -> str | None:
        """Return the kind of the node's most serious problem, or None if it has none."""
        has_answered = member.id in self.statuses
        if member.id not in self.up:
            return "cut-off" if has_answered else "down"
        if asked_all and not has_answered:
            return "unseen"
        if (self.lag(member) or 0) > LAG_ENTRIES:
            return "behind"
        return "disk-low" if member.disk_low else None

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
        status = self.statuses.get(member.id)
        if self.newest.role == "leader":
            return member.reachable and (status is None or status.leader_id == self.newest.node_id)
        if status is not None:
            return self.newest.leader_id in (None, status.leader_id)
        peers = (peer for other in self.statuses.values() for peer in other.members)
        return any(peer.id == member.id and peer.reachable for peer in peers)


def verdict_of(
    statuses: Sequence[ClusterStatus], alarms: Sequence[Alarms] = (), *, asked_all: bool = True
) -> VerdictView:
    """Judge the cluster by its nodes' statuses and alarms. With `asked_all`, a node whose status is missing has a problem."""
    if not statuses:
        return VerdictView("unknown", 0, "Unknown: no node answers")
    disagreement = "; ".join(conflicts(statuses)) or _first(node.disagreement for node in alarms)
    if disagreement:
        return VerdictView("inconsistent", 0, f"Inconsistent: {disagreement}", disagreement=disagreement)
    survey = Survey(statuses)
    problems = []
    facts = []
    for member in survey.members:
        if kind := survey.problem(member, asked_all=asked_all):
            problems.append(NodeProblemView(member.id, kind))
            facts.append(f"{member.id} {_PROBLEMS[kind].format(lag=survey.lag(member))}")
    time_ahead_seconds = max((node.time_ahead_seconds for node in alarms), default=0.0)
    gap_seconds = round(time_ahead_seconds) if time_ahead_seconds >= TIME_AHEAD_SECONDS else 0
    if gap_seconds:
        facts.append(time_ahead_text(gap_seconds))
    clock_alarm = _first(node.clock_alarm for node in alarms)
    state, reason = _state(survey, clock_alarm, has_problems=bool(facts))
    return VerdictView(
        state=state,
        may_fail=survey.spare_voters() if state in ("healthy", "degraded") else 0,
        summary=f"{state.capitalize()}: {'; '.join([_count(survey), reason, *facts])}",
        majority=_majority(len(survey.voters)),
        voters_up=len(survey.voters & survey.up),
        problems=problems,
        time_ahead_seconds=gap_seconds,
        clock_alarm=clock_alarm,
    )


def conflicts(statuses: Iterable[ClusterStatus]) -> list[str]:
    """Return the contradictions between nodes: two leaders in one term, or different digests at one index."""
    messages = []
    leaders: dict[int, str] = {}
    digests: dict[int, tuple[str, str]] = {}
    for status in statuses:
        if status.role == "leader" and leaders.setdefault(status.term, status.node_id) != status.node_id:
            messages.append(f"two leaders in term {status.term}: {leaders[status.term]} and {status.node_id}")
        node_id, digest = digests.setdefault(status.applied_index, (status.node_id, status.digest))
        if digest != status.digest:
            messages.append(f"digests differ at index {status.applied_index}: {node_id} and {status.node_id}")
    return messages


def may_fail_text(count: int) -> str:
    """Return a phrase such as "one may fail"."""
    return f"{_NUMBERS.get(count, count)} may fail"


def time_ahead_text(seconds: int) -> str:
    """Say how far the cluster's time is ahead, and what that does to users."""
    return f"the cluster's time is {_duration(seconds)} ahead of the clocks, so earlier slots count as past"


def _duration(seconds: int) -> str:
    for unit, length in (("days", 86_400), ("hours", 3_600), ("minutes", 60)):
        if seconds >= 2 * length:
            return f"{round(seconds / length)} {unit}"
    return f"{seconds} seconds"


def _first(messages: Iterable[str]) -> str:
    return next(filter(None, messages), "")


def _state(survey: Survey, clock_alarm: str, *, has_problems: bool) -> tuple[str, str]:
    """Return the state, and the phrase that follows the count of nodes."""
    spare = survey.spare_voters()
    best_spare = survey.spare_voters(without=survey.assumed_voters)
    if best_spare < 0 or (spare < 0 and not survey.has_leader()):
        return "unavailable", "no majority, so nothing can be booked"
    if not survey.has_leader():
        return "unavailable", "no leader, so nothing can be booked"
    if clock_alarm:
        return "unavailable", clock_alarm
    if spare < 0:
        leader_id = survey.newest.leader_id
        return "uncertain", f"{leader_id} has a majority only if learners are among the missing nodes"
    if spare == 0 or has_problems:
        return "degraded", _tolerance(survey)
    return "healthy", _tolerance(survey)


def _count(survey: Survey) -> str:
    """Say how many nodes are up. Learners count as nodes, but not towards the majority."""
    total = len(survey.members)
    text = f"{len(survey.up)} of {total} {'node' if total == 1 else 'nodes'}"
    if learners := total - len(survey.voters):
        text += f" ({learners} {'learner' if learners == 1 else 'learners'})"
    return text


def _tolerance(survey: Survey) -> str:
    spare = survey.spare_voters()
    has_learners = len(survey.voters) < len(survey.members)
    text = "no voter may fail" if has_learners and not spare else may_fail_text(spare)
    assumed = survey.assumed_voters
    if survey.spare_voters(without=assumed) > spare:
        text += f", if {' and '.join(assumed)} {'votes' if len(assumed) == 1 else 'vote'}"
    return text


def _recency(status: ClusterStatus) -> tuple[int, bool, bool, int]:
    # A deposed leader may still claim to lead, so the term ranks above the role.
    return status.term, status.role == "leader", bool(status.leader_id), status.applied_index


def _majority(voters: int) -> int:
    return voters // 2 + 1
