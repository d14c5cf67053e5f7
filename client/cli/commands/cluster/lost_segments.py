"""The `deskraft cluster give-up-segment` command, which permanently discards a damaged archive file."""

import sys

import click

from deskraft.client.cli import context


@click.command("give-up-segment")
@click.argument("segment", metavar="NUMBER", type=click.IntRange(min=0))
@click.option("--force", is_flag=True, help="Proceed even if an unreachable node may have an intact copy.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation. Required without a terminal.")
@context.writing
def give_up_segment(segment: int, force: bool, yes: bool) -> None:
    """Discard a damaged archive file.

    Use this command when no node and no backup has an intact copy. All past bookings in the file are permanently deleted from
    history and reports, and the file is overwritten on every node. Snapshots, backups and new nodes then work again.
    Current bookings are not affected. NUMBER is 7 for archive-00000007.arc; deskraft cluster doctor shows it.

    \b
    Example:
      deskraft cluster give-up-segment 7
    """
    if not yes:
        if context.wants_json() or not sys.stdin.isatty():
            raise click.UsageError("this permanently deletes past bookings: repeat it with --yes")
        click.confirm(f"Permanently delete all past bookings in segment {segment}?", abort=True, err=True)
    result = context.run(lambda client: client.give_up_segment(segment, force=force))
    context.show(
        result,
        f"{result.file} is given up: {result.lost_rows} past bookings and series are lost. The audit records it.",
        "Take a new backup: deskraft cluster backup FILE",
    )
