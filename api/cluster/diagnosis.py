"""Collects facts about the node's host for `deskraft cluster doctor`.

The client evaluates the facts, because it has those of all members.
"""

from aiohttp import web

from deskraft import operating_system
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.cluster.failures import own_failures
from deskraft.api.cluster.health import INSIDERS, require_local_or_admin
from deskraft.api.cluster.setup import spaces_without_limits
from deskraft.api.cluster.shifted_bookings import shifted_spaces
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.imports.closing_days.public_holidays import last_holiday_year
from deskraft.node.config.cluster_file import Config
from deskraft.node.delivery.mail.mailboxes import MailGroups
from deskraft.node.time_zones import own_offsets
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State
from deskraft.timezone_data import knows_timezone, timezone_data
from deskraft.wire.cluster import CertificateView, DiagnosisView, UndeliveredMailView

MAX_EXAMINED_EVENTS = 5_000  # Undelivered events in which the diagnosis looks for the oldest waiting email.

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/cluster/diagnosis",
    "Get this node's diagnostics",
    {200: DiagnosisView},
    access="node",
    problems=INSIDERS,
)
async def diagnosis(context: RequestContext, _: None) -> web.Response:
    """Returns this node's own measurements without contacting any peer.

    `secrets` identifies the lines of the secret file without revealing them.
    """
    require_local_or_admin(context)
    services = context.services
    replica, secret = services.replica, services.secret
    statistics, backups = replica.statistics(), services.backups
    open_files, max_open_files = operating_system.open_files()
    memory = operating_system.resident_bytes()
    max_memory = operating_system.memory_limit_bytes()
    zones = {space.timezone for space in replica.state.spaces.by_id.values()}
    view = DiagnosisView(
        node_id=services.node_id,
        clock_ahead_seconds=round(statistics.clock_skew_seconds, 3),
        time_ahead_seconds=statistics.time_ahead_seconds,
        disagreement=statistics.disagreement,
        clock_alarm=statistics.clock_alarm,
        condition=statistics.condition,
        recent_sync_seconds=statistics.recent_sync_seconds,
        open_files=open_files,
        max_open_files=max_open_files,
        memory_bytes=memory,
        max_memory_bytes=max_memory,
        disk_free_bytes=statistics.disk_free_bytes,
        disk_reserve_bytes=statistics.disk_reserve_bytes,
        sync_seconds=round(statistics.journal_sync_seconds / max(statistics.journal_syncs, 1), 6),
        timezone_data=timezone_data(),
        unknown_timezones=sorted(
            name for name in zones - replica.state.zone_data.keys() if not knows_timezone(name)
        ),
        unused_timezones=await _unused_timezones(replica.state, zones),
        secrets=list(secret.kids),
        backup_keys=len(secret.backup_keys),
        certificates=[
            CertificateView(setting, instant_of_ms(int(ends_at * 1000)))
            for setting, ends_at in services.certificates.ends().items()
        ],
        public_url=services.config.web.public_url,
        backup_every_minutes=sum(schedule.every_minutes for schedule in replica.state.backup_schedule),
        last_backup_at=instant_of_ms(backups.last_made_at * 1000)
        if backups and backups.last_made_at
        else None,
        backup_trouble=backups.trouble if backups else "",
        stalls=services.loop_lag.recent_stalls(),
        bookings=len(replica.state.bookings.by_id),
        archive_rows=statistics.archive_rows,
        archive_indexed_rows=statistics.archive_indexed_rows,
        archive_damaged_segments=statistics.archive_damaged_segments,
        archive_blocks_snapshots=statistics.archive_blocks_snapshots,
        is_indexing=replica.archive.is_indexing(replica.state),
        damaged_segments=list(statistics.archive_damaged),
        unlimited_spaces=_unlimited_spaces(replica.state),
        lacks_backup_schedule=not replica.state.backup_schedule,
        mail=_undelivered_mail(replica.state),
        loopback_name=services.loopback_name,
        failures=own_failures(services),
        holiday_years=_holiday_years(replica.state),
        shifted_spaces=await shifted_spaces(replica.state, replica.now_ms()),
        leader_settings=_leader_settings(services.config),
    )
    return json_response(view, replica.applied_index)


def _leader_settings(config: Config) -> dict[str, bool]:
    """Return only whether each setting is present, because the values may hold secrets."""
    return {
        "smtp": config.outbox.smtp is not None,
        "nats": config.outbox.nats is not None,
        "s3": config.s3 is not None,
        "syslog": config.outbox.syslog is not None,
        "outbox.webhook_allow": bool(config.outbox.webhook_allow),
    }


async def _unused_timezones(state: State, zones: set[str]) -> dict[str, str]:
    """Return the release of the log's data for each zone for which this node has other data."""
    latest = [history[-1] for name in sorted(zones) if (history := state.zone_data.get(name))]
    return {
        record.zone: record.release
        async for record in paced(latest, 1)
        if own_offsets(record.zone) not in ((), record.offsets)
    }


def _undelivered_mail(state: State) -> UndeliveredMailView | None:
    sink = next((sink for sink in state.outbox.sinks.values() if sink.kind == "mail"), None)
    if sink is None:
        return None
    retries = [retry for retry in state.outbox.held[sink.id].values() if retry.attempts]
    due_times_ms = [retry.event.at_ms for retry in retries]
    queued = _oldest_queued_email(state, sink)
    if queued is not None:
        due_times_ms.append(queued.at_ms)
    why = ""
    if sink.troubled_ms:
        why = sink.why
    elif retries:
        why = retries[-1].why
    letters = state.outbox.dead_letters[sink.id]
    last_letter = next(reversed(letters.values()), None)
    return UndeliveredMailView(
        is_paused=sink.state != "active",
        failing_since=instant_of_ms(sink.troubled_ms) if sink.troubled_ms else None,
        waiting_since=instant_of_ms(min(due_times_ms)) if due_times_ms else None,
        retrying=len(retries),
        why=why,
        dead_letters=len(letters),
        given_up_at=instant_of_ms(last_letter.at_ms) if last_letter else None,
        given_up_why=last_letter.why if last_letter else "",
    )


def _oldest_queued_email(state: State, sink: Sink) -> Event | None:
    """Return the first event after the sink's cursor that certainly needs an email, or None.

    The cursor passes the events that need no email only with the next delivery, so an idle sink may stay behind them for days.
    """
    groups = MailGroups()
    for index, position, event in state.feed.after(sink.cursor, MAX_EXAMINED_EVENTS):
        place = index, position
        settings = addressee(state, place, event)
        if settings is None or groups.of(state, place, event) is None:
            continue
        # The leader may have passed over the event under the recipient's earlier settings.
        has_newer_settings = bool(settings.revision) and place < tuple(map(int, settings.revision.split(".")))
        if not has_newer_settings:
            return event
    return None


def _holiday_years(state: State) -> dict[str, int]:
    years = {}
    for space_id, rules in state.spaces.rules.items():
        year = last_holiday_year(rules)
        if year is not None and not rules.retired:
            years[space_id] = year
    return years


def _unlimited_spaces(state: State) -> list[str]:
    """Return the ids of spaces without booking limits, in which anyone could register and book every seat."""
    if state.registration.rule.registration != "open" or state.sso.break_glass:
        return []
    return spaces_without_limits(state)
