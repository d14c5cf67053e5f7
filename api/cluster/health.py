"""Health and status endpoints, served from this node's local state without contacting peers.

Membership, leader and readiness are public. Load and history would help an attacker, so they are restricted to local clients,
administrators and, if cluster.yml sets `metrics`, clients of that address.
"""

from collections.abc import Iterator

import msgspec
from aiohttp import web
from msgspec.structs import replace

from deskraft.api.accounts.sso.upkeep import is_seeding
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.services import Services
from deskraft.api.cluster import metrics
from deskraft.api.cluster.expiries import own_expiries
from deskraft.api.cluster.failures import own_failures
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, parameter_error
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.client_address import is_from_this_machine
from deskraft.api.core.transport.responses import content_response, json_response
from deskraft.api.spaces.time_zones import zones_to_note
from deskraft.node.delivery.outbox import OPENED_BY_THE_LEADER, opening_command
from deskraft.node.leader_tasks import pending_seeds
from deskraft.node.replica import NO_LEADER, READS_FAIL
from deskraft.statemachine.versions import SINCE, needed
from deskraft.wire.cluster import (
    ClusterStatus,
    LiveView,
    MemberStatus,
    PublicClusterView,
    ReadyView,
    SightingsView,
    SightingView,
    VerdictView,
)
from deskraft.wire.verdict import verdict_of

REQUIRE_HEADER = "Deskraft-Require"
ALLOW_HEADER = "Deskraft-Allow"
INSIDERS = ("unauthenticated", "not-in-scope", "forbidden", "password-change-needed", "factor-setup-needed")
ROUTES = Routes()


@ROUTES.get("/api/v1/cluster", "Get this node's view of the cluster", {200: ClusterStatus}, access="node")
async def cluster(context: RequestContext, _: None) -> web.Response:
    """Administrators and holders of the cluster secret get every field; other callers get only the fields that a client needs.

    Nodes with the same `applied_index` must report the same `digest`. Only the leader reports `match_index`.
    """
    status = context.services.replica.status()
    status = replace(
        status, members=[replace(member, url=url_of(context, member)) for member in status.members]
    )
    return json_response(status if _may_see_all(context) else _public(status), status.applied_index)


@ROUTES.get(
    "/api/v1/cluster/verdict", "Get this node's verdict on the cluster", {200: VerdictView}, access="node"
)
async def verdict(context: RequestContext, _: None) -> web.Response:
    """The verdict rests on the cluster's time, the node's alarms, its peers' heartbeats, and the fields that
    `GET /api/v1/cluster` shows to the caller.

    Only the leader knows the other nodes' lag. `deskraft cluster status` applies the same rules to the views of all nodes.

    Administrators also learn of this node's certificates from 14 days before they expire, and other callers
    once they have expired. Only administrators learn of lasting failures of backups, sinks and the archive.
    """
    replica = context.services.replica
    status = replica.status()
    expiries = own_expiries(context.services.certificates, status.node_id)
    if _may_see_all(context):
        failures = own_failures(context.services)
    else:
        failures = []
        expiries = [expiry for expiry in expiries if expiry.has_expired]
        status = msgspec.convert(_public(status), ClusterStatus, from_attributes=True)
    view = verdict_of([status], [replica.statistics()], asked_all=False, expiries=expiries, failures=failures)
    return json_response(view, status.applied_index)


def _may_see_all(context: RequestContext) -> bool:
    """Return whether the caller is an administrator or holds the cluster secret, according to the local state. If
    authentication fails, for example without a leader, return False instead of raising.
    """
    try:
        if context.services.member_tokens.opens(context.bearer_token()):
            return True
        return context.user_of(context.services.replica.state, context.identity()).role == "admin"
    except ApiError:
        return False


def _public(status: ClusterStatus) -> PublicClusterView:
    """Keep only the fields that `PublicClusterView` and its members declare."""
    return msgspec.convert(status, PublicClusterView, from_attributes=True)


def url_of(context: RequestContext, member: MemberStatus) -> str:
    """Return a member's client URL: the one in cluster.yml, or else its listen address. A caller that used HTTPS always gets an HTTPS URL."""
    node_config = context.services.config.nodes.get(member.id)
    url = (node_config.url if node_config is not None else "") or f"http://{member.api}"
    return url.replace("http://", "https://", 1) if context.client.origin.startswith("https:") else url


@ROUTES.get(
    "/api/v1/cluster/sightings",
    "List the cluster events that this node has observed",
    {200: SightingsView},
    access="node",
    problems=INSIDERS,
)
async def sightings(context: RequestContext, _: None) -> web.Response:
    """Returns the last 64 events, newest first. They are kept in memory, and other nodes may have observed different events."""
    services = context.services
    require_local_or_admin(context)
    items = [
        SightingView(instant_of_ms(sighting.at_ms), sighting.kind, sighting.member_id, sighting.term)
        for sighting in services.replica.sightings()
    ]
    return json_response(SightingsView(services.node_id, items), services.replica.applied_index)


@ROUTES.get("/livez", "Check whether the process is alive", {200: LiveView}, access="node")
async def livez(context: RequestContext, _: None) -> web.Response:
    return json_response(LiveView("alive"), context.services.replica.applied_index)


@ROUTES.get("/readyz", "Check whether the node can serve requests", {200: ReadyView}, access="node")
async def readyz(context: RequestContext, _: None) -> web.Response:
    """With the header `Deskraft-Require: archive`, the node is ready only after it has indexed its archive. Check this before
    you stop the next node.

    With `Deskraft-Allow: read-only`, a node whose only problem is the lack of a quorum counts as ready.
    """
    replica = context.services.replica
    reason = "The node is stopping." if replica.stopping else replica.not_ready_because()
    allows_read_only = _has_header(context, ALLOW_HEADER, "read-only")
    if allows_read_only and reason in (NO_LEADER, READS_FAIL) and replica.state.bootstrapped:
        reason = None
    if reason is None and _is_setting_up(context.services):
        reason = "the new cluster is being set up"
    requires_archive = reason is None and _has_header(context, REQUIRE_HEADER, "archive")
    if requires_archive and replica.archive.is_indexing(replica.state):
        reason = f"this node has indexed {replica.archive.indexed_rows} of the {replica.state.archive.mark.rows} rows of its archive"
    if reason is not None:
        raise ApiError("unavailable", reason)
    return json_response(ReadyView("ready"), replica.applied_index)


def _has_header(context: RequestContext, name: str, only_value: str) -> bool:
    """Return whether the request has the header. Raises `ApiError` for any value but `only_value`."""
    value = context.request.headers.get(name)
    if value not in (None, only_value):
        raise parameter_error(name, f"must be {only_value}")
    return value is not None


def _is_setting_up(services: Services) -> bool:
    """Return whether a new cluster still lacks its newest rules or a part of cluster.yml.

    If a founder runs an older release, readiness waits only for what that release supports.
    """
    replica = services.replica
    if not replica.is_founding:
        return False
    state = replica.state
    supported = [member.versions[-1] for member in replica.status().members if member.versions]
    if state.version < min(supported, default=state.versions[-1]) and not state.upgrades_held:
        return True
    return any(version <= state.version for version in _versions_of_pending_settings(services))


def _versions_of_pending_settings(services: Services) -> Iterator[int]:
    """Yield the rules version that each setting needs which is in cluster.yml but not yet in the state."""
    state = services.replica.state
    for command in pending_seeds(state, services.config.bootstrap).values():
        yield needed(command, state.version)
    if is_seeding(services):
        yield SINCE["SeedProviders"]
    if zones_to_note(state):
        yield SINCE["NoteZoneData"]
    configured_sinks = services.outbox.outbox.wants if services.outbox else {}
    for kind in OPENED_BY_THE_LEADER:
        if kind in configured_sinks and kind not in state.outbox.sinks:
            yield needed(opening_command(kind), state.version)


@ROUTES.get(
    "/metrics", "Prometheus metrics", {200: str}, access="node", problems=INSIDERS, media_type="text/plain"
)
async def prometheus(context: RequestContext, _: None) -> web.Response:
    services = context.services
    if services.config.web.metrics is None:
        require_local_or_admin(context)
    text = metrics.render(services)
    return content_response(text.encode(), metrics.MEDIA_TYPE, services.replica.applied_index)


def require_local_or_admin(context: RequestContext) -> None:
    """Raise `ApiError` unless the request comes from this machine or from an administrator, according to the local state."""
    if is_from_this_machine(context.request):
        return
    services = context.services
    state = services.replica.state
    if context.user_of(state, context.identity()).role != "admin":
        raise ApiError("forbidden", "Only administrators may see this.")
