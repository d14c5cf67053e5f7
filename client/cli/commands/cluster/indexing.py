"""Waiting for the members to index their archives before a membership change."""

lazy import asyncio

import click

from deskraft.client.cli import terminal
from deskraft.client.errors import NoNodeAnswers, Refused
lazy from deskraft.client._async_client import Client

ASK_AGAIN_SECONDS = 2.0
no_wait_option = click.option(
    "--no-wait", is_flag=True, help="Do not wait while another node is indexing its archive."
)


async def until_indexed(client: Client, *, except_id: str) -> None:
    """Wait until no reachable member other than `except_id` is indexing its archive.

    Removing a member during indexing could leave no node that can serve booking history.
    """
    cluster = await client.cluster()
    urls = client.member_urls(cluster)
    for member in cluster.members:
        if member.id != except_id and member.reachable:
            while progress := await _indexing(client, urls[member.id]):
                terminal.echo(
                    f"Waiting: {member.id} has indexed {progress} archived rows (use --no-wait to continue)",
                    err=True,
                )
                await asyncio.sleep(ASK_AGAIN_SECONDS)


async def _indexing(client: Client, url: str) -> str:
    """Return a node's archive indexing progress, or "" if it is not indexing or its diagnosis is unavailable.

    Errors are ignored here, because the membership change itself reports a missing quorum or permission.
    """
    try:
        diagnosis = await client.diagnosis(url)
    except NoNodeAnswers, Refused:
        return ""
    return f"{diagnosis.archive_indexed_rows} of {diagnosis.archive_rows}" if diagnosis.is_indexing else ""
