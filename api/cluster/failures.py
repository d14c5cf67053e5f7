"""The lasting failures of background work, as this node's verdict and diagnosis report them."""

from deskraft.api.auth.services import Services
from deskraft.api.cluster.sink_failures import is_idle, sink_failure
from deskraft.api.core.local_time import instant_of_ms
from deskraft.node.archive import segments
from deskraft.node.archive.keeper import ALARM_RETRY_SECONDS
from deskraft.node.backup.schedule import BackupFailure
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.wire.cluster import FailureView
from deskraft.wire.failures import BACKUP_PAGE, SEGMENT_PAGE


def own_failures(services: Services) -> list[FailureView]:
    """Return the failures of this node's backups, of the cluster's sinks, and of this node's archive."""
    backup = services.backups.lasting_failure() if services.backups else None
    backups = [_backup_view(services.node_id, backup)] if backup else []
    return [*backups, *_sink_failures(services), *_archive_failures(services)]


def _backup_view(node_id: str, failure: BackupFailure) -> FailureView:
    return FailureView(
        kind="backup",
        node_id=node_id,
        subject=failure.folder,
        since=instant_of_ms(failure.since_ms),
        why=failure.why,
        remedy=f"Repair the storage, then retry with deskraft cluster reload ({BACKUP_PAGE})",
        last_backup_at=instant_of_ms(failure.newest_at * 1000) if failure.newest_at else None,
    )


def _sink_failures(services: Services) -> list[FailureView]:
    replica = services.replica
    if replica.not_ready_because():
        return []  # The node's copy of the state may be older than the repair.
    failures = []
    for sink in replica.state.outbox.sinks.values():
        failure = sink_failure(replica.state, sink, replica.now_ms(), services.node_id)
        if failure and not _is_outdated(services, sink):
            failures.append(failure)
    return failures


def _is_outdated(services: Services, sink: Sink) -> bool:
    """Return whether the sink keeps its last error only because no delivery is attempted."""
    if services.outbox is None:
        return False
    transport = services.outbox.transport(sink.kind)
    if transport is None:
        return True  # The sink was taken out of cluster.yml.
    return sink.state == "active" and is_idle(services.replica.state, sink, transport)


def _archive_failures(services: Services) -> list[FailureView]:
    statistics = services.replica.statistics()
    seconds = statistics.archive_blocking_damage_seconds
    if seconds < ALARM_RETRY_SECONDS:
        return []  # Another node usually supplies an intact copy before then.
    segment = max(statistics.archive_damaged)  # Only the last segment takes new rows.
    name = segments.name_of(segment)
    failure = FailureView(
        kind="archive",
        node_id=services.node_id,
        subject=name,
        since=instant_of_ms(services.replica.now_ms() - round(seconds * 1000)),
        why=f"the archive's file {name} is damaged, and no node has supplied a copy",
        remedy=f"{segments.last_resort(segment)} ({SEGMENT_PAGE})",
    )
    return [failure]
