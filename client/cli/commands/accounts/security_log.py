"""The `deskraft security-log …` commands, which show, export and verify the security log."""

import sys
from codecs import BOM_UTF8
from datetime import UTC, datetime
from pathlib import Path

import click
import msgspec

from deskraft.client.cli import completion, context, hints, render
from deskraft.client.cli.people import find_user_id
from deskraft.wire.security_log import SecurityLogView, SecurityReceiptView, SecurityRecordView
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.admin import security_log as checks
lazy from deskraft.client.private_files import PrivateFile

MAX_PROBLEMS_SHOWN = 20
_EXISTING = click.Path(exists=True, dir_okay=False, path_type=Path)
_NEW = click.Path(dir_okay=False, path_type=Path)


@click.group("security-log")
@context.everywhere
def security_log() -> None:
    """See log-ins and changes to accounts.

    \b
    Examples:
      deskraft security-log show
      deskraft security-log verify
    """


@security_log.command()
@click.option("--all", "everybody", is_flag=True, help="All users' records. For administrators.")
@click.option(
    "--user", "who", metavar="WHO", type=completion.USER, help="The records of WHO. For administrators."
)
@click.option("--address", default="", help="The records from an IP address. For administrators.")
@click.option("--what", default="", help="Only this kind, such as log-in-failed.")
@context.limit_option(type=click.IntRange(1, 200))
@click.option("--cursor", default="", help="The `next` cursor of the previous page.")
@context.everywhere
def show(everybody: bool, who: str | None, address: str, what: str, limit: int, cursor: str) -> None:
    """Show your security log, newest first.

    \b
    Examples:
      deskraft security-log show
      deskraft security-log show --all --what log-in-failed
    """

    async def work(client: Client) -> SecurityLogView:
        if not (everybody or who or address):
            return await client.my_security_log(what=what, limit=limit, cursor=cursor)
        user_id = await find_user_id(client, who) if who else ""
        return await client.security_log(
            user_id=user_id, what=what, address=address, limit=limit, cursor=cursor
        )

    page = context.run(work, explain=hints.advise)
    table = render.table("No.", "At (UTC)", "What", "Whom", "By", "From")
    for record in page.items:
        message = " ".join(
            filter(None, (record.what, f"×{record.count}" * (record.count > 1), record.detail))
        )
        actor = "" if record.actor == record.subject else record.actor_login or record.actor
        origin = ", ".join(filter(None, (record.address, record.device, record.provider)))
        table.add_row(
            str(record.number),
            render.utc(record.at),
            message,
            record.subject_login or record.subject,
            actor,
            origin,
        )
    context.show(page, table, hint=f"For older ones add: --cursor {page.next}" if page.next else "")


@security_log.command("not-me")
@click.argument("number", type=click.IntRange(min=1))
@context.writing
def not_me(number: int) -> None:
    """Report an action that you did not perform.

    NUMBER is the record's number in the log. Your other sessions, access tokens and calendar feeds are revoked.

    \b
    Example:
      deskraft security-log not-me 42
    """
    context.run(lambda client: client.report_not_me(number))
    context.show(
        {"reported": number},
        "Reported. You are logged out everywhere else.",
        hint="Now change your password: deskraft password",
    )


@security_log.command()
@click.argument("file", type=_NEW)
@click.option("--after", type=click.IntRange(min=0), default=0, help="Only records with a higher number.")
@context.everywhere
def export(file: Path, after: int) -> None:
    """Write all records to a new FILE, one per line.

    \b
    Example:
      deskraft security-log export security.ndjson
    """
    records = context.run(lambda client: _exported(client, after), explain=hints.advise)
    _write(file, msgspec.json.Encoder().encode_lines(records))
    last = records[-1].number if records else after
    context.show(
        {"file": str(file), "records": len(records), "last": last},
        f"{len(records)} records written to {file}. Later ones: --after {last}",
    )


@security_log.command()
@click.argument("file", type=_NEW)
@context.everywhere
def receipt(file: Path) -> None:
    """Write a receipt for the log to a new FILE.

    The receipt holds the latest hash of each of the log's hash chains, so that a later verify can detect tampering.

    \b
    Example:
      deskraft security-log receipt receipt.json
    """
    log_receipt = context.run(lambda client: client.security_receipt(), explain=hints.advise)
    _write(file, msgspec.json.encode(log_receipt) + b"\n")
    context.show(log_receipt, f"Written to {file}. Keep it away from the nodes.")


@security_log.command()
@click.argument("file", type=_EXISTING, required=False)
@click.option("--receipt", "kept", type=_EXISTING, help="An earlier receipt that the log must match.")
@context.everywhere
def verify(file: Path | None, kept: Path | None) -> None:
    """Check the cluster's log, or an exported FILE.

    Exits 1 when records were changed or are missing.

    \b
    Examples:
      deskraft security-log verify --receipt receipt.json
      deskraft security-log verify security.ndjson
    """
    try:
        receipts = [msgspec.json.decode(_json_in(kept), type=SecurityReceiptView)] if kept else []
        records = msgspec.json.Decoder(SecurityRecordView).decode_lines(_json_in(file) if file else b"")
    except (OSError, ValueError) as error:
        context.fail(f"not an export or a receipt of the security log: {error}")
    if file is None:
        receipts.append(context.run(lambda client: client.security_receipt(), explain=hints.advise))
        records = context.run(lambda client: _exported(client, 0))
    verdict = checks.verify(records, receipts, datetime.now(UTC))
    message = verdict.problems[:MAX_PROBLEMS_SHOWN] or [f"{verdict.records} records are intact."]
    message += [
        f"The receipt is older than the oldest retained record of the chain {chain}."
        for chain in verdict.unchecked
    ]
    context.show(
        verdict,
        *message,
        hint="" if kept else "Only --receipt shows that the log was not rewritten as a whole.",
    )
    if verdict.problems:
        sys.exit(1)


async def _exported(client: Client, after: int) -> list[SecurityRecordView]:
    return [record async for record in client.export_security_log(after=after)]


def _write(path: Path, data: bytes) -> None:
    if path.exists():
        context.fail(f"{path} already exists; choose another name")
    with context.saving(path), PrivateFile(path) as private:
        private.write(data)
        private.publish()


def _json_in(file: Path) -> bytes:
    return file.read_bytes().removeprefix(BOM_UTF8)
