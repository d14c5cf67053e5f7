"""`deskraft cluster doctor` diagnoses problems and suggests fixes; `deskraft cluster support` writes a support bundle."""

import io
import re
import sys
import time
from collections.abc import Iterator
from pathlib import Path
lazy import platform
lazy import tarfile

import click
import msgspec
from msgspec.structs import replace

import deskraft
from deskraft.client.cli import context, terminal
from deskraft.client.doctor_loopback import loopback_hint
from deskraft.client.errors import DeskraftError
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.doctor import Examined, Finding, examine, findings
lazy from deskraft.client.private_files import PrivateFile

LOG_BYTES = 4 << 20  # How much of the end of each log file goes into a support bundle.
CHECKED = (
    "spare nodes, addresses, clocks, secrets, settings, versions, certificates, disks, speed, files, memory, backups, time zones, "
    "registration, mail, sinks, holidays"
)
# Configuration files and logs may contain secrets.
_SECRETS = re.compile(
    r"(?P<before>\b(?:Bearer|Basic) +|//[^/\s:@]+:|(?:password|passwd|secret|token|cookie)(?!_env|_file)\w*[\"']? *[=:] *[\"']?)[^\s\"'@&,;}]+"
    r"|(?:AGE-SECRET-KEY-|eyJ|\bdk_)\S+|backup-key .*",
    re.IGNORECASE,
)


@click.command()
@context.everywhere
def doctor() -> None:
    """Diagnose current and imminent problems, and suggest fixes.

    The command checks that the cluster survives a failure. It compares the nodes' clocks, addresses, secrets,
    settings, versions, certificates, disks, open files, memory and time zones, checks backups, registration,
    undelivered emails, sinks and public holidays, and tests event streams through public_url. It changes
    nothing. It needs an administrator, except on a node's own machine. The exit status is 1 if there are
    findings, otherwise 0.

    \b
    Examples:
      deskraft cluster doctor
      deskraft cluster doctor --json --server https://desks.example.org
    """
    examined = _examine_or_advise()
    problems = findings(examined)
    context.show({"findings": problems, "nodes": examined.nodes}, *_lines(examined, problems))
    if problems:
        sys.exit(context.EXIT_REFUSED)


def _examine_or_advise() -> Examined:
    try:
        return context.run(examine)
    except SystemExit as failure:
        if failure.code == context.EXIT_NO_NODE and (hint := loopback_hint(context.servers()[0])):
            terminal.echo(f"{hint}.", err=True)
        raise


def _lines(examined: Examined, found: list[Finding]) -> Iterator[str]:
    for finding in found:
        yield f"{finding.level.upper()}  {finding.member}{': ' if finding.member else ''}{finding.found}"
        yield f"  {finding.fix}"
    through = f", and events through {examined.public_url}" if examined.public_url else ""
    nodes = ", ".join(examined.nodes)
    if found:
        faults = sum(finding.level == "fault" for finding in found)
        yield f"Faults: {faults}. Warnings: {len(found) - faults}. Nodes: {nodes}."
    else:
        yield f"No problems found on {nodes}. Checked: {CHECKED}{through}."


@click.command()
@click.argument("path", metavar="[FILE]", required=False, type=click.Path(path_type=Path, dir_okay=False))
@click.option(
    "--config",
    "config_path",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="Include this cluster.yml.",
)
@click.option(
    "--log",
    "logs",
    multiple=True,
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="Include the end of this log file; can be repeated.",
)
@click.option("--force", is_flag=True, help="Replace FILE if it exists.")
@context.everywhere
def support(path: Path | None, config_path: Path | None, logs: tuple[Path, ...], force: bool) -> None:
    """Write a support bundle.

    The archive holds the doctor's findings and each node's status and metrics, without bookings, users or secrets.
    Logs can contain IP addresses and user ids, so they are added only if you name them. Apparent secrets in logs
    and in cluster.yml are masked.

    \b
    Examples:
      deskraft cluster support
      deskraft cluster support help.tar.gz --config cluster.yml --log /var/log/deskraft/n1.log
    """
    path = path or Path(f"deskraft-support-{time.strftime('%Y%m%d-%H%M%S')}.tar.gz")
    if path.exists() and not force:
        context.fail(f"{path} already exists; choose another name, or use --force")
    files = context.run(_collected)
    if config_path is not None:
        files["cluster.yml"] = without_secrets(config_path.read_bytes())
    for number, log in enumerate(logs, start=1):
        with log.open("rb") as file:
            file.seek(max(0, log.stat().st_size - LOG_BYTES))
            files[f"logs/{number}-{log.name}"] = without_secrets(file.read())
    with context.saving(path), PrivateFile(path) as packed:
        packed.write(_archive(path.name.partition(".")[0], files))
        packed.publish()
    context.show(
        {"path": str(path), "files": sorted(files)},
        *(f"  {name}" for name in sorted(files)),
        f"{path}: review it before you send it (tar -xzf {path}).",
    )


async def _collected(client: Client) -> dict[str, bytes]:
    """Collect the support bundle's files, keyed by their name in the archive. An unreachable node becomes a finding, not an error."""
    examined = _without_bookings(await examine(client))
    problems = findings(examined)
    files = {
        "about.json": msgspec.json.encode(_about()),
        "findings.txt": "\n".join(_lines(examined, problems)).encode(),
    }
    for member_id, node in examined.nodes.items():
        files[f"{member_id}/node.json"] = msgspec.json.encode(node)
        for name, request in (("metrics.txt", client.metrics), ("sightings.json", client.sightings)):
            if node.diagnosis is None:
                continue
            try:
                reported = await request(node.url)
                files[f"{member_id}/{name}"] = (
                    reported.encode() if isinstance(reported, str) else msgspec.json.encode(reported)
                )
            except DeskraftError as error:
                # Metrics may be served on a separate address, so this request can fail.
                files[f"{member_id}/{name}"] = f"not available: {error}".encode()
    return files


def _without_bookings(examined: Examined) -> Examined:
    nodes = dict(examined.nodes)
    for member_id, node in nodes.items():
        if node.diagnosis is not None:
            counts = [replace(space, bookings=[]) for space in node.diagnosis.shifted_spaces]
            nodes[member_id] = replace(node, diagnosis=replace(node.diagnosis, shifted_spaces=counts))
    return replace(examined, nodes=nodes)


def _about() -> dict[str, str]:
    return {
        "made_at": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        "program": deskraft.__version__,
        "python": platform.python_version(),
        "system": platform.platform(),
    }


def without_secrets(data: bytes) -> bytes:
    """Return the text with apparent secrets redacted. The names of secret files and environment variables are kept."""
    text = data.decode("utf-8", "replace")
    return _SECRETS.sub(lambda found: f"{found['before'] or ''}[redacted]", text).encode()


def _archive(folder: str, files: dict[str, bytes]) -> bytes:
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as archive:
        for name, data in sorted(files.items()):
            entry = tarfile.TarInfo(f"{folder}/{name}")
            entry.size, entry.mode, entry.mtime = len(data), 0o600, int(time.time())
            archive.addfile(entry, io.BytesIO(data))
    return buffer.getvalue()


CLUSTER_COMMANDS = (doctor, support)
