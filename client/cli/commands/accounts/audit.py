"""The `deskraft audit` command, which shows or exports the audit log."""

import sys
from collections.abc import Callable
from pathlib import Path

import click
import msgspec

from deskraft.client.cli import context, hints, render
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.accounts import AuditPage
lazy from deskraft.client.private_files import PrivateFile

MAX_AUDIT_SHOWN = 200


def _export_audit(path: Path, after: int) -> None:
    async def work(client: Client, write: Callable[[bytes], object]) -> tuple[int, int]:
        count, last = 0, after
        async for record in client.people.export_audit(after=after):
            write(msgspec.json.encode(record) + b"\n")
            count, last = count + 1, record.number
        return count, last

    if str(path) == "-":
        context.run(lambda client: work(client, sys.stdout.buffer.write))
        return
    if path.exists():
        context.fail(f"{path} already exists; choose another name")
    with context.saving(path), PrivateFile(path) as private:
        count, last = context.run(lambda client: work(client, private.write))
        private.publish()
    context.show(
        {"file": str(path), "records": count, "last": last},
        f"{count} records written to {path}. Later ones: deskraft audit --export FILE --after {last}",
    )


@click.command()
@click.option("--subject", metavar="ID", default="", help="Only actions on this id.")
@context.limit_option(type=click.IntRange(1, MAX_AUDIT_SHOWN))
@click.option("--cursor", default="", help="The `next` cursor of the previous page.")
@click.option(
    "--export",
    "file",
    metavar="FILE",
    type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
    help="Write everything to a new file, oldest first.",
)
@click.option("--after", type=click.IntRange(min=0), help="With --export: only records with a higher number.")
@context.everywhere
def audit(subject: str, limit: int, cursor: str, file: Path | None, after: int | None) -> None:
    """Show what administrators did, newest first.

    For administrators. --export writes one JSON object per line to a file that only you can read; - means standard output.

    \b
    Examples:
      deskraft audit
      deskraft audit --subject hq --limit 10
      deskraft audit --export audit-1.ndjson
      deskraft audit --export audit-2.ndjson --after 4711
    """
    if file is not None:
        if subject or cursor:
            raise click.UsageError("--export cannot be combined with --subject or --cursor")
        _export_audit(file, after or 0)
        return
    if after is not None:
        raise click.UsageError("--after requires --export")
    page: AuditPage = context.run(
        lambda client: client.people.audit_page(limit=limit, subject=subject, cursor=cursor), hints.advise
    )
    table = render.table("At (UTC)", "Who", "What", "Subject", "Detail", "Change")
    for record in page.items:
        actor, target = record.actor_login or record.actor, record.subject_login or record.subject
        table.add_row(render.utc(record.at), actor, record.what, target, record.detail, record.id)
    expired_hint = f"{page.forgotten} records are no longer kept." if page.forgotten else ""
    hint = expired_hint if page.next is None else f"Continue with: deskraft audit --cursor {page.next}"
    context.show(page, table, hint=hint)
