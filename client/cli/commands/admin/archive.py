"""The archive for operators: `deskraft cluster give-up-segment`, and waiting for the members' indexes."""

from __future__ import annotations

import asyncio
import sys
from typing import TYPE_CHECKING

import click

from deskraft.client.cli import context, terminal
from deskraft.client.errors import NoNodeAnswers, Refused

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

ASK_AGAIN_SECONDS = 2.0

no_wait_option = click.option(
    "--no-wait", is_flag=True, help="Do not wait while another member is indexing its archive."
)


async def until_indexed(client: Client, *, except_id: str) -> None:
    """Wait while a member other than `except_id` is indexing: taking one away meanwhile could leave none that serves history."""
    seen = await client.cluster()
    urls = client.member_urls(seen)
    for member in seen.members:
        if member.id != except_id and member.reachable:
            while progress := await _indexing(client, urls[member.id]):
                terminal.echo(
                    f"Waiting: {member.id} has indexed {progress} archived rows (--no-wait goes on)", err=True
                )
                await asyncio.sleep(ASK_AGAIN_SECONDS)


async def _indexing(client: Client, url: str) -> str:
    """Its progress; "" when it is done or does not say. The change itself reports a missing quorum or permission."""
    try:
        found = await client.diagnosis(url)
    except (NoNodeAnswers, Refused):
        return ""
    return f"{found.archive_indexed_rows} of {found.archive_rows}" if found.is_indexing else ""


@click.command("give-up-segment")
@click.argument("segment", metavar="NUMBER", type=click.IntRange(min=0))
@click.option("--force", is_flag=True, help="Also if an unreachable member may have a sound copy.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation. Required without a terminal.")
@context.writing
def give_up_segment(segment: int, force: bool, yes: bool) -> None:
    """Give up a damaged file of the archive.

    For when no member and no backup has a sound copy. All past bookings in the file leave history and reports for
    good, and the file is overwritten on every member. Then snapshots, backups and new members work again.
    Current bookings are not touched. NUMBER is 7 for archive-00000007.arc; deskraft cluster doctor names it.

    \b
    Example:
      deskraft cluster give-up-segment 7
    """
    if not yes:
        if context.wants_json() or not sys.stdin.isatty():
            raise click.UsageError("this deletes past bookings for good: repeat it with --yes")
        click.confirm(f"Delete all past bookings in segment {segment} for good?", abort=True, err=True)
    done = context.run(lambda client: client.give_up_segment(segment, force=force))
    context.show(
        done,
        f"{done.file} is given up: {done.lost_rows} past bookings and series are lost. The audit records it.",
        "Take a new backup: deskraft cluster backup FILE",
    )
