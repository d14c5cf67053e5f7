"""The doctor's checks of the links between nodes. Each yields (node id, problem, fix)."""

from collections.abc import Iterator

from deskraft.wire.expiries import RENEWAL_PAGE, tells_of_expiry
from deskraft.wire.refusals import CURRENT_SECONDS, NO_CONNECTION
from deskraft.wire.survey import Survey
lazy from deskraft.wire.verdict import SLOW_LINE

MTU_HINT = "A wrong MTU between the nodes lets heartbeats through, but no large entry"

_REPLACE = "deskraft cluster replace {id}"
_CERTIFICATE = "Give {id} a valid certificate for its host, from the other nodes' CA (docs/operating/install.md#who-is-refused)"
_RELEASE = "Install the other nodes' release on {id}, and start it"
_LOST_MAJORITY = (
    "Start {id} with its own data directory. If that is lost, start the other nodes, because replacing a disk needs a "
    "majority. Only if a majority of the disks is lost: deskraft cluster recover (docs/operating/runbook/lost-majority.md)"
)
_REFUSAL_FIXES = {
    "other-founding": (
        f"To return {{id}} to the cluster: stop it, move its data directory away, run {_REPLACE}, and start it. "
        "To go back to a backup, restore all nodes together. After deskraft migrate, see its --help"
    ),
    "other-disk": f"Start {{id}} with its own data directory. If that is lost, run {_REPLACE}, and start it with an empty one",
    "not-a-member": "Wait until those nodes have caught up: they lack the entry that added {id}",
    "other-host": _CERTIFICATE,
    "certificate": _CERTIFICATE,
    "other-rules": _RELEASE,
    "other-version": _RELEASE,
    "no-tls": "Give every node the same peer_tls settings (docs/operating/install.md#enabling-tls)",
    "closed": "Compare these on the machines. The logs of the refusing nodes have the cause, at `unauthenticated connections`",
}


def refused_nodes(survey: Survey, *, has_majority: bool) -> Iterator[tuple[str, str, str]]:
    """Yield the nodes that their peers refuse."""
    for refusal in survey.refusals:
        fix = _REFUSAL_FIXES.get(refusal.kind, "Read the log of {id}")
        if refusal.kind == "other-disk" and not has_majority:
            fix = _LOST_MAJORITY
        if tells_of_expiry(refusal.reason):
            fix = f"If the hosts' clocks are right, renew the certificates: {RENEWAL_PAGE}"
        yield refusal.node_id, survey.refusal_text(refusal), fix.format(id=refusal.node_id)


def slow_lines(survey: Survey) -> Iterator[tuple[str, str, str]]:
    """Yield the nodes that have a slow line, and say which requests fail because of it."""
    for node_id in sorted(survey.slow_lines):
        text = SLOW_LINE
        fix = "Repair its network, or stop what fills its line (docs/operating/runbook/slow-member.md)"
        failing = survey.not_serving & {node_id}
        if node_id == survey.newest.leader_id:
            text += ". It leads, so every request waits for that line"
            fix += ". If it does not hand over by itself: deskraft cluster transfer"
            failing = survey.not_serving
        if failing:
            text += f". Requests fail on {', '.join(sorted(failing))}"
        yield node_id, text, fix


def missing_links(survey: Survey) -> Iterator[tuple[str, str, str]]:
    """Yield the missing links between running nodes that no refusal explains."""
    refused = {frozenset((refusal.node_id, peer_id)) for refusal in survey.refusals for peer_id in refusal.by}
    for node_id, status in survey.statuses.items():
        for member in status.members:
            is_missing = not member.reachable and member.id in survey.statuses
            if is_missing and frozenset((node_id, member.id)) not in refused:
                yield from _unheard(survey, node_id, member.id)
    for one, other in sorted(map(sorted, survey.broken_links - refused)):
        if not survey.statuses.keys() >= {one, other}:
            fix = "Open the raft ports between the two machines, in both directions"
            yield one, f"has no working link to {other}", fix


def _unheard(survey: Survey, receiver_id: str, sender_id: str) -> Iterator[tuple[str, str, str]]:
    """Explain why one node receives nothing from another, although both answer this client."""
    addresses = {member.id: member.raft for member in survey.statuses[receiver_id].members}
    condition = survey.conditions.get(sender_id)
    if condition is None:  # The request for the sender's verdict has failed.
        fix = f"Open {addresses[sender_id]} between the two machines, in both directions. The log of {receiver_id} has the error"
        yield receiver_id, f"cannot reach {sender_id}, which answers this client", fix
        return
    for failure in condition.link_failures:
        is_current = failure.peer_id == receiver_id and failure.seconds_ago < CURRENT_SECONDS
        if is_current and failure.kind == NO_CONNECTION:
            fix = f"Open the raft port of {receiver_id} to {sender_id}. The log of {sender_id} has the address that it dials"
            yield (
                sender_id,
                f"cannot connect to {receiver_id}, which answers this client: {failure.reason}",
                fix,
            )
            return
    # A node that fetches or installs the state is silent for a while, and says so itself.
    if not survey.not_ready.keys() & {receiver_id, sender_id}:
        fix = "Look for lost packets, a wrong MTU or a stalled tunnel between the two machines, and read the logs of both"
        yield receiver_id, f"receives nothing from {sender_id}, which answers this client", fix
