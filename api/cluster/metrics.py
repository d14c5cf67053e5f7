"""Renders the node's metrics in the Prometheus text format (version 0.0.4).

No client library is used, so recording a request only updates two dictionaries. Label values are route templates (never raw
paths), methods and statuses, so the number of series is bounded.
"""

import platform
from collections.abc import Callable

from deskraft.api.auth.services import Services
from deskraft.api.cluster.expiries import own_expiries
from deskraft.api.core.transport.metrics import header_lines, histogram_lines, value_lines
from deskraft.api.delivery.events.hub import EventHub
from deskraft.node.asyncio_driver import PROGRAM
from deskraft.node.measured_core import Measurements
from deskraft.node.runtime import logs
from deskraft.node.runtime.garbage_collector import Collector
from deskraft.node.runtime.loop_lag import BUCKETS_SECONDS as LAG_BUCKETS_SECONDS
from deskraft.node.runtime.loop_lag import LoopLag
from deskraft.statemachine.cluster.flags import PEER_TLS
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.state import State
from deskraft.wire.cluster import ClusterStatus
from deskraft.wire.verdict import TIME_AHEAD_REMEDY, verdict_of

MEDIA_TYPE = "text/plain; version=0.0.4; charset=utf-8"


def render(services: Services) -> str:
    """Return the response body of `/metrics`."""
    replica, certificates, backups = services.replica, services.certificates, services.backups
    streams = services.features[EventHub]
    statistics, status = replica.statistics(), replica.status()
    lines = services.metrics.lines()
    lines += value_lines(
        "deskraft_password_queue", "gauge", "Passwords waiting to be hashed.", services.passwords.waiting
    )
    lines += value_lines(
        "deskraft_idempotency_keys",
        "gauge",
        "Idempotency keys of clients that are stored.",
        len(replica.state.idempotency.client_keys),
    )
    lines += value_lines("deskraft_event_streams", "gauge", "Open streams of events.", len(streams))
    lines += value_lines(
        "deskraft_event_streams_cut_total", "counter", "Streams of slow readers cut off.", streams.cut_off
    )
    lines += _cluster_lines(status)
    expiries = own_expiries(certificates, status.node_id)
    verdict = verdict_of([status], [statistics], asked_all=False, expiries=expiries)
    for name, kind, text, value in (
        (
            "cluster_healthy",
            "gauge",
            "Whether the node's verdict is healthy.",
            int(verdict.state == "healthy"),
        ),
        ("cluster_may_fail", "gauge", "Further voters that may fail, in the node's view.", verdict.may_fail),
        (
            "cluster_inconsistent",
            "gauge",
            "Whether the nodes disagree about the state, and no side has a majority.",
            int(verdict.state == "inconsistent"),
        ),
        ("journal_bytes", "gauge", "Size of the journal.", statistics.journal_bytes),
        ("journal_syncs_total", "counter", "Syncs of the journal to disk.", statistics.journal_syncs),
        (
            "journal_sync_seconds_total",
            "counter",
            "Time spent in journal syncs.",
            statistics.journal_sync_seconds,
        ),
        ("entries_applied_total", "counter", "Log entries applied.", statistics.entries_applied),
        ("commands_applied_total", "counter", "Commands applied.", statistics.commands_applied),
        ("snapshots_written_total", "counter", "Snapshots written.", statistics.snapshots_written),
        ("snapshots_installed_total", "counter", "Snapshots from a leader.", statistics.snapshots_installed),
        ("elections_total", "counter", "Elections started by this node.", statistics.elections),
        ("leader_changes_total", "counter", "Changes of leader seen.", statistics.leader_changes),
        ("read_rounds_total", "counter", "Rounds that confirmed reads.", statistics.read_rounds),
        ("commands_pending", "gauge", "Commands waiting for their outcome.", statistics.commands_pending),
        ("snapshot_index", "gauge", "Log index of the last snapshot.", statistics.snapshot_index),
        ("archive_rows", "gauge", "Bookings and series in the archive.", statistics.archive_rows),
        ("archive_pending_rows", "gauge", "Rows not written yet.", statistics.archive_pending_rows),
        ("archive_indexed_rows", "gauge", "Searchable archive rows.", statistics.archive_indexed_rows),
        (
            "archive_damaged_segments",
            "gauge",
            "Archive files to repair.",
            statistics.archive_damaged_segments,
        ),
        (
            "archive_blocks_snapshots",
            "gauge",
            "1: a damaged archive file prevents snapshots.",
            int(statistics.archive_blocks_snapshots),
        ),
        ("archive_missing_rows", "gauge", "Rows still to be fetched.", statistics.archive_missing_rows),
        ("archive_fetched_segments_total", "counter", "Files fetched.", statistics.archive_fetched_segments),
        ("disk_free_bytes", "gauge", "Free space on the disk of data_dir.", statistics.disk_free_bytes),
        ("disk_reserve_bytes", "gauge", "Disk space to keep in reserve.", statistics.disk_reserve_bytes),
        ("disk_low", "gauge", "Whether free disk space is below the reserve.", int(statistics.disk_low)),
        (
            "no_room",
            "gauge",
            "Whether fewer than a quorum of nodes have their disk reserve.",
            int(not statistics.may_grow),
        ),
        ("clock_skew_seconds", "gauge", "Node's clock minus the median.", statistics.clock_skew_seconds),
        (
            "cluster_clock_ahead_seconds",
            "gauge",
            f"How far the cluster's time is ahead of the nodes' clocks. {TIME_AHEAD_REMEDY}.",
            statistics.time_ahead_seconds,
        ),
    ):
        lines += value_lines(f"deskraft_{name}", kind, text, value)
    name = "deskraft_certificate_ends_timestamp_seconds"
    lines += header_lines(name, "gauge", "Expiry of a certificate in Unix time, by setting.")
    lines += [
        f'{name}{{setting="{setting}"}} {ends_at:.0f}' for setting, ends_at in certificates.ends().items()
    ]
    schedule = next(iter(replica.state.backup_schedule), None)
    for name, text, value in (
        (
            "deskraft_backup_every_seconds",
            "Time between two scheduled backups; 0: none.",
            schedule.every_minutes * 60 if schedule else 0,
        ),
        (
            "deskraft_backup_timestamp_seconds",
            "Unix time of the newest scheduled backup that this node sees; 0: none.",
            backups.last_made_at if backups else 0,
        ),
        (
            "deskraft_backup_failing",
            "Whether this node's last scheduled backup failed.",
            int(bool(backups and backups.trouble)),
        ),
    ):
        lines += value_lines(name, "gauge", text, value)
    name, versions = "deskraft_build_info", f"{PROGRAM.versions[0]}-{PROGRAM.versions[-1]}"
    lines += header_lines(name, "gauge", "The release, and the cluster versions that it supports.")
    lines += [f'{name}{{version="{PROGRAM.name}",rules="{versions}",python="{platform.python_version()}"}} 1']
    required = int(PEER_TLS in replica.state.cluster_flags)
    lines += value_lines(
        "deskraft_peer_tls_required", "gauge", "Whether the log requires TLS of nodes.", required
    )
    lines += _measured_lines(replica.measurements)
    lines += _pause_lines(services.collector, services.loop_lag)
    lines += _outbox_lines(replica.state)
    return "\n".join(lines) + "\n"


def _measured_lines(measured: Measurements) -> list[str]:
    lines = value_lines(
        "deskraft_commands_busy_total",
        "counter",
        "Logged commands that their entry could not start.",
        measured.busy_commands,
    )
    lines += value_lines(
        "deskraft_commands_overloaded_total",
        "counter",
        "Commands of this node that could not start before their deadline.",
        measured.overloaded_commands,
    )
    for name, text, histogram in (
        ("deskraft_queue_seconds", "Wait of the oldest command of an entry on the leader.", measured.queue),
        ("deskraft_entry_seconds", "From proposing an entry to having applied it.", measured.entry),
        ("deskraft_sync_seconds", "Time of a write and sync of the journal.", measured.sync),
        ("deskraft_apply_seconds", "Time to apply an entry.", measured.apply),
        ("deskraft_batch_commands", "Commands in an entry.", measured.batch),
        ("deskraft_read_index_seconds", "Wait for a read index.", measured.read_index),
        ("deskraft_outbox_lag_seconds", "From an event to its delivery.", measured.outbox_lag),
    ):
        lines += header_lines(name, "histogram", text) + histogram_lines(
            name, "", histogram.bounds, histogram.counts, histogram.total
        )
    return lines


def _outbox_lines(state: State) -> list[str]:
    """Return the delivery metrics of each outbox sink, from this node's applied state. MAX_SINKS bounds the number of series."""
    readings: tuple[tuple[str, str, str, Callable[[Sink], int]], ...] = (
        (
            "deskraft_outbox_behind",
            "gauge",
            "Events after the cursor, by sink and kind.",
            lambda each: state.feed.count_after(each.cursor),
        ),
        (
            "deskraft_outbox_held",
            "gauge",
            "Events awaiting a retry, by sink and kind.",
            lambda each: len(state.outbox.held[each.id]),
        ),
        (
            "deskraft_outbox_dead_letters",
            "gauge",
            "Events whose delivery was abandoned, by sink and kind.",
            lambda each: len(state.outbox.dead_letters[each.id]),
        ),
        (
            "deskraft_outbox_delivered_total",
            "counter",
            "Events delivered, by sink and kind.",
            lambda each: each.delivered,
        ),
        (
            "deskraft_outbox_missed_total",
            "counter",
            "Events dropped from the feed before delivery, by sink and kind.",
            lambda each: each.missed,
        ),
        (
            "deskraft_outbox_troubled",
            "gauge",
            "1: the sink is unavailable; by sink and kind.",
            lambda each: int(each.troubled_ms > 0),
        ),
        (
            "deskraft_outbox_active",
            "gauge",
            "0: the sink is paused or disabled; by sink and kind.",
            lambda each: int(each.state == "active"),
        ),
        (
            "deskraft_outbox_disabled",
            "gauge",
            "1: the sink is disabled, because its receiver is gone; by sink and kind.",
            lambda sink: int(sink.state == "disabled"),
        ),
    )
    lines: list[str] = []
    for name, kind, text, value in readings:
        lines += header_lines(name, kind, text)
        lines += [
            f'{name}{{sink="{sink.id}",kind="{sink.kind}"}} {value(sink)}'
            for sink in state.outbox.sinks.values()
        ]
    return lines


def _pause_lines(collector: Collector, loop_lag: LoopLag) -> list[str]:
    """Return the metrics for event loop lag and garbage collector pauses."""
    name = "deskraft_loop_lag_seconds"
    lines = header_lines(name, "histogram", "How late timers of the event loop fired.")
    lines += histogram_lines(name, "", LAG_BUCKETS_SECONDS, loop_lag.buckets, loop_lag.total_seconds)
    for name, kind, text, value in (
        ("gc_pause_seconds_total", "counter", "Pauses of the garbage collector.", collector.pause_seconds),
        (
            "gc_longest_pause_seconds",
            "gauge",
            "Longest pause of the collector.",
            collector.longest_pause_seconds,
        ),
        ("gc_freezes_total", "counter", "Times that live objects were frozen.", collector.freezes),
        (
            "log_lines_dropped_total",
            "counter",
            "Log lines dropped because standard error was not read.",
            logs.dropped_lines(),
        ),
    ):
        lines += value_lines(f"deskraft_{name}", kind, text, value)
    return lines


def _cluster_lines(status: ClusterStatus) -> list[str]:
    lines = value_lines("deskraft_term", "counter", "Term of the node.", status.term)
    lines += value_lines(
        "deskraft_commit_index", "counter", "Log index known to be committed.", status.commit_index
    )
    lines += value_lines("deskraft_applied_index", "counter", "Log index applied.", status.applied_index)
    lines += value_lines("deskraft_leader", "gauge", "Whether the node leads.", int(status.role == "leader"))
    lines += value_lines(
        "deskraft_leader_known",
        "gauge",
        "Whether the node knows a leader.",
        int(status.leader_id is not None),
    )
    lines += value_lines("deskraft_cluster_version", "gauge", "Active cluster version.", status.version)
    name = "deskraft_peer_lag_entries"
    lines += header_lines(name, "gauge", "Committed entries that a reachable node lacks; on the leader.")
    lines += [
        f'{name}{{member="{member.id}"}} {max(0, status.commit_index - member.match_index)}'
        for member in status.members
        if status.role == "leader" and member.reachable and member.match_index is not None
    ]
    lines += header_lines(
        "deskraft_peer_reachable", "gauge", "Whether a peer was heard from recently, by member."
    )
    lines += [
        f'deskraft_peer_reachable{{member="{member.id}"}} {int(member.reachable)}'
        for member in status.members
    ]
    return lines
