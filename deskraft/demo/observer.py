"""Asks the demo's nodes for their status, waits until the cluster has settled, and describes the result."""

import asyncio
import io
import time
from collections.abc import Awaitable, Callable, Iterable, Mapping
from contextlib import suppress

from rich.console import Console

from deskraft import AsyncClient
from deskraft.api.auth.tokens import MemberTokens
from deskraft.client.cli.commands.cluster.status import Report, read_report
from deskraft.client.cli.terminal import PIPE_COLUMNS
from deskraft.client.errors import DeskraftError, NoNodeAnswers
from deskraft.client.models import Cluster
from deskraft.demo.nodes import Nodes, server_urls, url_at
from deskraft.demo.processes import POLL_SECONDS, LaunchError, command
from deskraft.demo.view import View
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.operating_system import shell_word

WAIT_SECONDS = 60.0
# The nodes' reports of their links trail the links. After this long, a remaining problem is shown as it is.
VERDICT_SECONDS = 10.0


def listed(names: Iterable[str]) -> str:
    """Join names as in "n1, n2 and n3"."""
    *first, last = names
    return f"{', '.join(first)} and {last}" if first else last


def urls_of(nodes: Nodes, view: View) -> dict[str, str]:
    """Return the URLs of the demo's nodes and of all other members, by id."""
    config = nodes.config
    return {member.id: url_at(config, member.api) for member in view.members} | server_urls(config)


def _client(nodes: Nodes, urls: Iterable[str]) -> AsyncClient:
    """Return a client with the nodes' own token, which shows who votes and needs no majority."""
    try:
        return AsyncClient(list(urls), token=MemberTokens(Keyring.load(nodes.config.secret_file)).active)
    except SecretError as error:
        raise LaunchError(str(error)) from None


async def _ask(nodes: Nodes, urls: Mapping[str, str]) -> dict[str, Cluster]:
    statuses: dict[str, Cluster] = {}

    async def ask(node_id: str, url: str) -> None:
        with suppress(DeskraftError):
            async with _client(nodes, [url]) as client:
                statuses[node_id] = await client.cluster_as_seen_by(url)

    await asyncio.gather(*(ask(node_id, url) for node_id, url in urls.items()))
    return statuses


async def look(nodes: Nodes) -> View:
    """Ask the demo's nodes that are awake, and then the members that were added by hand."""
    own_urls = server_urls(nodes.config)
    statuses = await _ask(nodes, {node_id: own_urls[node_id] for node_id in nodes.awake})
    urls = urls_of(nodes, View(statuses, nodes.network.layout))
    others = await _ask(nodes, {node_id: url for node_id, url in urls.items() if node_id not in own_urls})
    foundings = {status.founding for status in statuses.values()}
    statuses |= {node_id: status for node_id, status in others.items() if status.founding in foundings}
    return View(statuses, nodes.network.layout)


async def until(obstacle: Callable[[], Awaitable[str]]) -> None:
    """Wait until `obstacle` returns "". Raise `LaunchError` with its last text if that takes too long."""
    give_up_at = time.monotonic() + WAIT_SECONDS
    while text := await obstacle():
        if time.monotonic() > give_up_at:
            raise LaunchError(f"after {WAIT_SECONDS:.0f} s, {text}; the logs may say why")
        await asyncio.sleep(POLL_SECONDS)


async def settle(nodes: Nodes) -> View:
    """Wait until every node has noticed the faults, and any majority is level with one leader."""
    view = View({}, nodes.network.layout)
    goal = (0, 0)  # A leader's term, and its commit index when it was first seen.

    async def obstacle() -> str:
        nonlocal view, goal
        awake = nodes.awake
        view = await look(nodes)
        nodes.drop_former_members(view)
        if view.leader and view.leader.term > goal[0]:
            goal = view.leader.term, view.leader.commit_index
        return view.unsettled(nodes.ids, awake, goal[1])

    await until(obstacle)
    return view


async def _report(nodes: Nodes) -> Report | None:
    with suppress(NoNodeAnswers):
        async with _client(nodes, server_urls(nodes.config).values()) as client:
            return await read_report(client)
    return None


async def wait_for_verdict(nodes: Nodes, view: View) -> None:
    """Give the verdict time to show that the nodes which answer have recovered."""
    with suppress(TimeoutError):
        async with asyncio.timeout(VERDICT_SECONDS):
            while report := await _report(nodes):
                if not any(problem.node_id in view.statuses for problem in report.verdict.problems):
                    return
                await asyncio.sleep(POLL_SECONDS)


async def status_text(nodes: Nodes) -> str:
    """Return the output of `deskraft cluster status`, with the demo's faults in place of its advice."""
    report = await _report(nodes)
    faults = _faults(nodes)
    lines = ["No node answers."]
    if report is not None:
        has_losses = bool(report.verdict.leader_losses)
        output = io.StringIO()
        console = Console(file=output, width=PIPE_COLUMNS, color_system=None)
        console.print(report.picture(with_versions=False, with_advice=not faults and not has_losses))
        lines = [line.rstrip() for line in output.getvalue().splitlines()]
        if has_losses:
            lines.append("The verdict counts each lost leader for a minute, and then recovers by itself.")
    if faults:
        lines.append(f"{'. '.join(faults)}. To undo that: heal")
    return "\n".join(lines)


def _faults(nodes: Nodes) -> list[str]:
    by_kind = {
        "Cut off": [node_id for node_id in nodes.ids if node_id in nodes.network.layout.sides],
        "Hung": list(filter(nodes.watch.is_hung, nodes.ids)),
        "Down": [node_id for node_id in nodes.ids if node_id not in nodes.watch.pids],
    }
    return [f"{kind}: {', '.join(node_ids)}" for kind, node_ids in by_kind.items() if node_ids]


def missing_voters(nodes: Nodes, view: View) -> list[str]:
    """Return a line with the remedy for each voter that was added by hand and does not answer."""
    lines = []
    for node_id in view.voters:
        if node_id not in nodes.ids and node_id not in view.statuses:
            remedy = "Start it as you did before"
            if (config_path := nodes.folder / "members" / node_id / "cluster.yml").exists():
                remedy = f"Start it with: {command()} node --config {shell_word(config_path)} --id {node_id}"
            lines.append(
                f"{node_id}  is missing: it was added by hand, so the demo does not run it. {remedy}"
            )
    return lines
