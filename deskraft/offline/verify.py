"""`deskraft cluster verify`: checks running members, data directories or a backup."""

import sys
from pathlib import Path

import click

from deskraft.client.cli import context, terminal
from deskraft.client.cli.commands.cluster.backups import verify_members
from deskraft.offline.options import (
    data_directories,
    key_for_backup,
    rereadable,
    with_config,
    with_recovery_key,
    with_secret_file,
)
lazy from deskraft.migration.backups import examine
lazy from deskraft.node.backup.verify import Examined, examine_backup, examine_directories
lazy from deskraft.node.errors import StorageError
lazy from deskraft.node.storage.backup import is_format_0


@click.command()
@click.argument("path", metavar="[FILE]", required=False, type=click.Path(path_type=Path))
@click.option(
    "--data-dir",
    type=click.Path(path_type=Path),
    help="A stopped node's data directory, or a directory that contains several.",
)
@with_recovery_key("The recovery key to verify FILE with.")
@with_secret_file
@with_config
@context.everywhere
def verify(
    path: Path | None,
    data_dir: Path | None,
    key_path: Path | None,
    secret_file: Path | None,
    config_path: Path,
) -> None:
    """Verify that nothing is lost, duplicated or damaged.

    Without FILE and --data-dir, it compares the state digests of all running nodes at one log entry. With
    --data-dir it reads and replays the journal and snapshots of a stopped node, and changes nothing. A backup
    FILE, or - for standard input, is verified with the recovery key or, if the cluster had none, with its secret
    file; without either it is only checked for damage. The exit status is 0 if everything was verified, and 1 otherwise.

    \b
    Examples:
      deskraft cluster verify
      deskraft cluster verify --data-dir data/n1
      deskraft cluster verify monday.backup --identity recovery.key
    """
    if (key_path or secret_file) and path is None:
        raise click.UsageError(f"{'--identity' if key_path else '--secret-file'} requires a backup FILE")
    if path is not None and data_dir is not None:
        raise click.UsageError("FILE cannot be combined with --data-dir")
    if path is None and data_dir is None:
        verify_members()
        return
    context.require_unix()
    if data_dir is not None:
        folders = data_directories(data_dir)
        reports = examine_directories(folders)
    else:
        assert path is not None
        try:
            with rereadable(path, key_path) as file:
                if is_format_0(file):
                    reports = [examine(file)]
                else:
                    key = key_for_backup(file, key_path, secret_file, config_path)
                    reports = [examine_backup(file, key)]
            reports[0].subject = str(path)
        except (StorageError, OSError) as error:
            reports = [Examined(str(path), faults=[str(error)])]
    report_and_check(reports)


def report_and_check(reports: list[Examined]) -> None:
    """Print the reports and the result. Exits with 1 unless everything was verified."""
    proved = all(report.proved for report in reports)
    if context.wants_json():
        context.print_json({"proved": proved, "examined": [report.summary() for report in reports]})
    else:
        print_reports(reports)
        terminal.echo("PROVED." if proved else "NOT PROVED.", err=not proved)
    if not proved:
        sys.exit(context.EXIT_REFUSED)


def print_reports(reports: list[Examined]) -> None:
    """Print each report with its notes and faults."""
    for report in reports:
        terminal.echo(report.line())
        for note in report.notes:
            terminal.echo(f"  note: {note}")
        for fault in report.faults:
            terminal.echo(f"  FAULT: {fault}", err=True)
        for claim in report.unproved:
            terminal.echo(f"  not proved: {claim}", err=True)
