"""The verdict on a cluster: whether it works, and how many more nodes may fail.

`deskraft cluster status` and the doctor compute it from the statuses of all nodes. A node computes it from its own status and
its peers' heartbeats, for the cluster screen and the metrics.
"""

from collections.abc import Collection, Iterable, Sequence

from deskraft.wire.cluster import ClusterStatus, ExpiryView, FailureView, NodeProblemView, VerdictView
from deskraft.wire.expiries import expiry_texts
from deskraft.wire.failures import failure_phrases
from deskraft.wire.survey import LAG_ENTRIES as LAG_ENTRIES
from deskraft.wire.survey import Alarms as Alarms
from deskraft.wire.survey import Survey as Survey

SLOW_SYNC_SECONDS = 0.02  # With slower syncs, the doctor warns, and a leader looks for a successor.
SLOW_LINE = "has a slow line, with round trips of over 520 ms"  # The limit is in `node.health.links`.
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
    "not-serving": "runs but fails requests",
    "link": "has no working link to {peers}",
    "slow-link": "reaches {peers} too slowly for an election",
    "time-zone": "lacks the time zone of a space",
    "clock": "has a wrong clock",
}


def verdict_of(
    statuses: Sequence[ClusterStatus],
    alarms: Sequence[Alarms] = (),
    *,
    asked_all: bool = True,
    starting: Collection[str] = (),
    expiries: Collection[ExpiryView] = (),
    failures: Collection[FailureView] = (),
) -> VerdictView:
    """Judge the cluster by its nodes' statuses and alarms. With `asked_all`, a node whose status is missing has a problem.

    The nodes `starting` have answered that they are reading their data. Of the `expiries`, only those that
    have passed change the state. The `failures` never do.
    """
    if not statuses:
        return VerdictView("unknown", 0, "Unknown: no node answers")
    survey = Survey(statuses, alarms)
    disagreement = "; ".join(conflicts(survey.comparable)) or _first(node.disagreement for node in alarms)
    if disagreement:
        summary = f"Inconsistent: {disagreement}"
        return VerdictView(
            "inconsistent",
            0,
            summary,
            disagreement=disagreement,
            expiries=list(expiries),
            failures=list(failures),
        )
    problems = []
    facts = []
    for member in survey.members:
        if kind := survey.problem(member, asked_all=asked_all):
            problems.append(NodeProblemView(member.id, kind))
            peer_ids = survey.far_from(member.id) if kind == "slow-link" else survey.unlinked_from(member.id)
            peers = " and ".join(sorted(peer_ids & survey.up))
            text = "is reading its data" if member.id in starting else _PROBLEMS[kind]
            if kind == "cut-off" and not survey.has_leader():
                text = "is cut off"
            if kind == "cut-off" and member.id in survey.not_ready:
                text = "is not ready"  # A node that fetches the state over a slow line only looks cut off.
            if kind == "slow-link" and member.id in survey.slow_lines:
                text = SLOW_LINE
            facts.append(f"{member.id} {text.format(lag=survey.lag(member), peers=peers)}")
    if survey.low_disks and not any(problem.kind == "disk-low" for problem in problems):
        # Only administrators see which disks these are.
        nodes = "a node is" if survey.low_disks == 1 else f"{survey.low_disks} nodes are"
        facts.append(f"{nodes} low on disk space")
    if survey.leader_losses:
        facts.append(leader_losses_text(survey.leader_losses))
    time_ahead_seconds = max((node.time_ahead_seconds for node in alarms), default=0.0)
    gap_seconds = round(time_ahead_seconds) if time_ahead_seconds >= TIME_AHEAD_SECONDS else 0
    if gap_seconds:
        facts.append(time_ahead_text(gap_seconds))
    clock_alarm = _first(node.clock_alarm for node in alarms)
    has_problems = bool(facts) or any(expiry.has_expired for expiry in expiries)
    state, reason = _state(survey, clock_alarm, has_problems=has_problems)
    facts += expiry_texts(expiries) + failure_phrases(failures)
    return VerdictView(
        state=state,
        may_fail=survey.may_fail() if state in ("healthy", "degraded") else 0,
        summary=f"{state.capitalize()}: {'; '.join([_count(survey), reason, *facts])}",
        majority=survey.majority,
        voters_up=len(survey.voters & survey.up),
        problems=problems,
        time_ahead_seconds=gap_seconds,
        clock_alarm=clock_alarm,
        condition=survey.condition,
        leader_losses=survey.leader_losses,
        expiries=list(expiries),
        failures=list(failures),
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


def leader_losses_text(count: int) -> str:
    """Say that the cluster keeps losing its leader."""
    return f"the leader was lost {count} times in the last minute"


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
    if survey.disks_full:
        return "unavailable", "the disks are full, so nothing can be booked"
    if survey.up <= survey.not_serving:
        return "unavailable", "requests fail on every node"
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
    spare = survey.may_fail()
    has_learners = len(survey.voters) < len(survey.members)
    text = "no voter may fail" if has_learners and not spare else may_fail_text(spare)
    assumed = survey.assumed_voters
    if survey.may_fail(without=assumed) > spare:
        text += f", if {' and '.join(assumed)} {'votes' if len(assumed) == 1 else 'vote'}"
    return text
