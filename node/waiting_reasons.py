"""Says what a node that cannot serve is waiting for. Each text is a reason of `/readyz`, or "" if it does not apply."""

from deskraft.node.asyncio_driver import Driver
from deskraft.node.raft.core import Core
from deskraft.node.raft.program import OTHER_RULES
from deskraft.wire.refusals import refusals_of


def lag_of(core: Core) -> int:
    """Return how many committed entries the node has not applied."""
    # A follower's commit index never passes the end of its own log, so only the peers' heartbeats show a missing backlog.
    committed_index = max((core.guard.commit_index, *core.peer_applied.values()))
    return committed_index - core.applied_index


def snapshot_progress(driver: Driver) -> str:
    """Say how much of the leader's snapshot and archive the node has fetched."""
    pipeline = driver.pipeline
    if pipeline.fetcher.ready and (missing := pipeline.archive.missing_rows):
        return f"this node is fetching the archive: {missing} rows are left"
    return pipeline.fetcher.progress(driver.core, driver.arriving_bytes)


def log_progress(driver: Driver) -> str:
    """Say how much of the leader's log the node has fetched. On a slow line, even a few large entries take long."""
    core = driver.core
    lag = lag_of(core)
    if core.leader_id is None or lag <= 0:
        return ""
    arriving_bytes = driver.arriving_bytes(core.leader_id)
    if core.state.bootstrapped and not arriving_bytes:
        return ""
    return (
        f"this node is catching up from {core.leader_id}: it has {core.applied_index} of "
        f"{core.applied_index + lag} entries, and {arriving_bytes >> 10} KiB of the next"
    )


def why_refused(driver: Driver) -> str:
    """Say which refusal keeps the node from finding a leader. If only a minority refuses it, the fault is probably theirs."""
    own_failures = [failure for failure in driver.link_failures() if failure.node_id == driver.node_id]
    for refusal in refusals_of(own_failures, running=[driver.node_id]):
        if refusal.kind == OTHER_RULES:
            return f"an incompatible build runs on {', '.join(refusal.by)}: install compatible releases on all nodes"
        if len(refusal.by) >= driver.core.journal.membership.configuration.majority:
            return f"this node is refused by {' and '.join(refusal.by)}: {refusal.reason}"
    return ""
