"""Asks every node for its status, and draws the verdict from the responses."""

from collections.abc import Sequence

from deskraft.client._tasks import gather_or_cancel
from deskraft.client.cli.render import NodeView, node_at, statuses
from deskraft.client.errors import BadAnswer, DeskraftError, NoNodeAnswers
from deskraft.client.models import Verdict
from deskraft.wire.cluster import ExpiryView, FailureView
from deskraft.wire.failures import combined
lazy from deskraft.client._async_client import Client
lazy from deskraft.wire.verdict import Survey, verdict_of


def verdict(views: Sequence[NodeView], own_verdicts: Sequence[Verdict] = ()) -> Verdict:
    """Summarise the nodes' responses."""
    members = [member for status in statuses(views) for member in status.members]
    starting = [node_at(view.server, members) or "" for view in views if view.is_starting]
    return verdict_of(
        statuses(views),
        own_verdicts,
        starting=starting,
        expiries=expiries_of(own_verdicts),
        failures=failures_of(own_verdicts),
    )


def failures_of(own_verdicts: Sequence[Verdict]) -> list[FailureView]:
    """Combine the lasting failures of background work that the nodes report."""
    return combined(failure for own in own_verdicts for failure in own.failures)


def expiries_of(own_verdicts: Sequence[Verdict]) -> list[ExpiryView]:
    """Combine the nodes' expiring certificates. A node may have answered at two addresses."""
    expiries = {(expiry.node_id, expiry.setting): expiry for own in own_verdicts for expiry in own.expiries}
    return [expiries[key] for key in sorted(expiries)]


async def ask_all(client: Client) -> list[NodeView]:
    """Query all known servers concurrently, then those discovered from their responses. Raises NoNodeAnswers."""
    views: dict[str, NodeView] = {}
    while unqueried := [server for server in client.servers if server not in views]:
        for view in await gather_or_cancel(_ask(client, server) for server in unqueried):
            views[view.server] = view
    answered: dict[str, NodeView] = {}
    for view in views.values():
        if view.answer is not None:
            answered.setdefault(view.answer.node_id, view)  # One node may be listed under two host names.
    if not answered:
        raise NoNodeAnswers({view.server: view.error or "" for view in views.values()})
    # The client has meanwhile dropped the discovered nodes that have left the cluster.
    silent = [view for view in views.values() if view.answer is None and view.server in client.servers]
    return [answered[node_id] for node_id in sorted(answered)] + silent


async def _ask(client: Client, server: str) -> NodeView:
    try:
        return NodeView(server, await client.cluster_as_seen_by(server), None)
    except NoNodeAnswers as error:
        return NodeView(server, None, error.reasons.get(server, str(error)))
    except BadAnswer as error:
        return NodeView(server, None, str(error).removeprefix(f"{server}: "))


def strays(views: Sequence[NodeView]) -> list[NodeView]:
    """Return the servers that did not respond and have no node's address, such as removed nodes."""
    if not statuses(views):
        return []
    members = Survey(statuses(views)).members
    return [view for view in views if view.answer is None and node_at(view.server, members) is None]


def one_per_node(views: Sequence[NodeView]) -> list[NodeView]:
    """Drop the silent address of a node that has answered at another, such as a tunnel's or a proxy's."""
    answered = [
        member for status in statuses(views) for member in status.members if member.id == status.node_id
    ]
    return [view for view in views if view.answer is not None or node_at(view.server, answered) is None]


async def ask_verdicts(client: Client, views: Sequence[NodeView]) -> list[Verdict]:
    """Return the own verdicts of the nodes that responded, which carry their alarms."""

    async def ask(server: str) -> Verdict | None:
        try:
            return await client.verdict(server)
        except DeskraftError:
            return None

    # A proxy may send each request to a different node, so every node is also asked at its own URL.
    silent = {view.server for view in views if view.answer is None}
    answers = await gather_or_cancel(ask(server) for server in client.servers if server not in silent)
    return [answer for answer in answers if answer is not None]
