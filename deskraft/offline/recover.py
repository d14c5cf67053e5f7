"""`deskraft cluster recover`: creates a new cluster from the files of surviving members."""

import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import nullcontext
from pathlib import Path
lazy import asyncio

import click

from deskraft.client.cli import context, interruption, terminal
from deskraft.offline.options import (
    read_config,
    with_config,
    with_new_members,
    with_time_leap,
)
from deskraft.offline.verify import print_reports
lazy from deskraft.api.server.join import JoinError, running
lazy from deskraft.node.backup.recovery import (
    Survivor,
    UnfitError,
    best_survivor,
    folders_to_examine,
    refuse_running,
)
lazy from deskraft.node.backup.recovery import recover as make_cluster
lazy from deskraft.node.backup.skipping import interrupting_hangs, suspended, version_needed
lazy from deskraft.node.backup.verify import Examined
lazy from deskraft.node.config.cluster_file import Config
lazy from deskraft.node.errors import StorageError
lazy from deskraft.node.failed_steps import Position
lazy from deskraft.offline.leap_consent import LeapConsent
lazy from deskraft.offline.new_members import NewMembers

_HALF_RECOVERED = (
    "The new cluster may be incomplete, so start none of its nodes. No old data was deleted: "
    "give the ID.old-… folders in data_dir their names back, if there are any, and repeat the command."
)


def _positions(_context: click.Context, _option: click.Parameter, names: tuple[str, ...]) -> set[Position]:
    for name in names:
        if not re.fullmatch(r"[0-9]{1,19}\.[0-9]{1,9}", name):
            raise click.BadParameter(
                f"{name!r} is not INDEX.POSITION, such as 4711.0: copy it from the last line that a stopped node logged"
            )
    return {(int(index), int(position)) for index, _, position in (name.partition(".") for name in names)}


@click.command()
@click.option(
    "--from",
    "data_dirs",
    metavar="DIR",
    type=click.Path(path_type=Path),
    multiple=True,
    required=True,
    help="A surviving node's data directory, or a directory that contains several; repeatable.",
)
@with_config
@with_new_members
@click.option(
    "--skip",
    metavar="INDEX.POSITION",
    multiple=True,
    callback=_positions,
    help="Skip the command or timer at which the nodes stop; repeatable.",
)
@click.option("--resume", is_flag=True, help="Resume the timers and background work that --skip suspended.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@with_time_leap
@context.everywhere
@interruption.reported
def recover(
    data_dirs: tuple[Path, ...],
    config_path: Path,
    members: str | None,
    hosts: tuple[str, ...],
    out: Path | None,
    skip: set[Position],
    resume: bool,
    yes: bool,
    allow_time_leap: bool,
) -> None:
    """Rebuild a cluster from its nodes' stopped data folders.

    It verifies the folders, also those in data_dir, and creates a new cluster from the most complete one. It
    first shows the new nodes and what may be lost, and asks; without a terminal it continues only with --yes.
    If the nodes of cluster.yml include a removed node or omit the survivor, it stops and asks for --members.
    Old folders are renamed and kept, and nodes of the old cluster are refused. The folder of a node that
    stopped because its state differed from a majority's is used only if no other is intact.

    Use it when a majority of the voters' disks is permanently lost. Writes that only they had stored are gone, and
    all sessions, access tokens, invitations and password reset links are revoked.

    Use it when most nodes have new addresses, given with --host or in cluster.yml. With the folders of a majority,
    nothing is lost, and sessions and tokens stay valid.

    Use it when the cluster was stopped for over 400 days. Confirm today's date, or pass --allow-time-leap; --yes
    alone does not permit the leap. With the folders of a majority, nothing is lost.

    Use --skip when every node stops at the same command or timer. Everything else is replayed, the audit log
    records the skip, and sessions and tokens stay valid. Only a step that really fails is skipped. A skipped timer
    stays suspended until you run --resume with a corrected release.

    \b
    Examples:
      deskraft cluster recover --from saved/n4 --members stored --out members
      deskraft cluster recover --from saved --host n1=10.0.1.1 --host n2=10.0.1.2 --host n3=10.0.1.3 --out members
      deskraft cluster recover --from data --skip 4711.0
      deskraft cluster recover --from data/n1 --from /media/saved/n4 --yes
    """
    context.require_unix()
    if skip and resume:
        raise click.UsageError("--skip cannot be combined with --resume")
    config = read_config(config_path)
    new = NewMembers(config, members, hosts, out)
    consent = LeapConsent(has_flag=allow_time_leap, may_ask=not yes)
    try:
        # Check for running members first: their files cannot be read, and any other finding would be misleading.
        refuse_running(data_dirs)
        _refuse_running(config, ())
        # With --out, `data_dir` may be a path for the hosts that the operator cannot read on this machine.
        is_foreign = out is not None and not os.access(config.data_dir, os.R_OK | os.X_OK)
        sources = folders_to_examine(data_dirs, None if is_foreign else config)
        refuse_running(sources)
        with interrupting_hangs(skip) if skip else nullcontext():
            reports, survivor = best_survivor(
                sources, skip=skip, resume=resume, may_leap=consent.may_leap, new_addresses=new.addresses
            )
        config = new.choose(survivor.members, survivor.state, survivor.holders)
        _refuse_running(config, [member.api for member in survivor.members.members])
        if not context.wants_json():
            print_reports(reports)
            terminal.echo("\n".join([_describe_effects(survivor), *new.describe()]))
        leap = consent.decide(survivor.state)
        if not yes and not _confirm(config, survivor):
            context.show(
                {
                    **_summary(survivor, reports),
                    "members": sorted(config.nodes),
                    "time_leap": consent.as_json(),
                },
                hint="Nothing was changed. To continue, run the command again with --yes.",
            )
            sys.exit(context.EXIT_REFUSED)
        interruption.note(new.half_written() if out else _HALF_RECOVERED)
        ended_tokens = _ended_service_tokens(survivor)  # The recovery deletes them from the state.
        recovered = make_cluster(survivor, config, leap)
        files, next_steps = new.deliver()
    except (StorageError, OSError) as error:
        if isinstance(error, UnfitError):
            print_reports(error.examined)
        terminal.echo(f"Refused: {error}", err=True)
        sys.exit(context.EXIT_REFUSED)
    cluster = recovered.made
    renamed = {str(before): str(after) for before, after in recovered.kept}
    context.show(
        {
            **_summary(survivor, reports),
            "ended_service_tokens": ended_tokens,
            "founding": cluster.founding,
            "begins_at": cluster.index,
            "time_leap": consent.as_json(),
            **files,
            "kept": renamed,
        },
        *(f"renamed {before} to {after}" for before, after in renamed.items()),
        f"Created a new cluster with the id {cluster.founding}. Its log continues at entry {cluster.index}.",
        *next_steps,
        "The old data folders contain personal data: delete them once the cluster works.",
    )
    consent.report()


def _refuse_running(config: Config, recorded: Iterable[str]) -> None:
    """Exit with an error if any member is still running.

    A running member may have newer data than these files, and two clusters must not serve the same users.
    """
    addresses = {node.api for node in config.nodes.values()}.union(recorded)
    try:
        members = asyncio.run(running(config, sorted(addresses)))
    except JoinError as error:
        context.fail(str(error))
    if members:
        names = ", ".join(sorted(f"{member.node_id} at {api}" for api, member in members.items()))
        terminal.echo(
            f"Refused: the cluster {config.cluster} is still running: {names}. If a majority of its voters can be restarted, no recovery is needed. "
            "Otherwise stop every node, prevent its supervisor from restarting it, and try again",
            err=True,
        )
        sys.exit(context.EXIT_REFUSED)


def _summary(survivor: Survivor, reports: list[Examined]) -> dict[str, object]:
    return {
        "survivor": survivor.node_id,
        "index": survivor.index,
        "term": survivor.term,
        "confirmed_index": survivor.confirmed,
        "changed_at": survivor.at,
        "lost_members": survivor.lost,
        "diverged": {report.subject: report.diverged for report in reports if report.diverged},
        "skipped": [
            {"position": failure.step.name, "what": failure.step.what, "error": failure.kind}
            for failure in survivor.skipped
        ],
        "suspended": suspended(survivor.state),
        "resumed": list(survivor.resumed),
        "version": version_needed(survivor.state),
        "missing_segments": survivor.missing_segments,
        "ends_credentials": not survivor.keeps_sessions,
        "ended_service_tokens": _ended_service_tokens(survivor),
    }


def _ended_service_tokens(survivor: Survivor) -> list[str]:
    """Describe the service accounts' tokens that the recovery will end."""
    if survivor.keeps_sessions:
        return []
    accounts = survivor.state.accounts
    return sorted(
        f"{accounts.users[token.user_id].login}: {token.name} ({', '.join(token.scopes + token.space_ids)})"
        for token in accounts.tokens.values()
        if token.user_id in accounts.services and token.expires_at_ms > survivor.state.now_ms
    )


def _describe_effects(survivor: Survivor) -> str:
    """Describe for the operator what the recovery keeps and what it may lose."""
    lost, unconfirmed = " and ".join(survivor.lost), survivor.index - survivor.confirmed
    lines = [
        f"{survivor.node_id} has the longest log: it ends with entry {survivor.index} of term {survivor.term}, "
        f"and its last change was made at {survivor.at:%Y-%m-%d %H:%M:%S} UTC.",
    ]
    if survivor.diverged:
        lines.append(
            f"DIVERGED: the state of {survivor.node_id} differed from a majority's ({survivor.diverged}), "
            "and no other folder is intact. Any wrong row in it passes to the new cluster. "
            "A backup is safer only if the majority was right, because the majority wrote it."
        )
    if survivor.keeps_sessions:
        lines += _describe_steps(survivor)
    else:
        lines.append(
            f"LOST: any later writes that {lost} committed without {survivor.node_id}. Their number is unknown."
        )
        lines.append(
            "ENDED: all sessions, access tokens (those of service accounts too), invitations and password reset links. "
            "Repeat any block, demotion or erasure that may have been lost."
        )
    if tokens := _ended_service_tokens(survivor):
        lines.append("REPLACE these service tokens afterwards, with deskraft token create --service LOGIN:")
        lines += [f"  {token}" for token in tokens]
    lines += [
        f"MISSING: segment {number} of the archive. Booking will work; history, backups and new nodes will not, until you "
        f"supply an intact copy of the file or run: deskraft cluster give-up-segment {number}"
        for number in survivor.missing_segments
    ]
    if unconfirmed:
        lines.append(f"KEPT: the last {unconfirmed} entries, which may not have been committed.")
    return "\n".join(lines)


def _describe_steps(survivor: Survivor) -> Iterator[str]:
    yield from (f"SKIPPED: {failure}" for failure in survivor.skipped)
    yield from (f"RESUMED: {job}" for job in survivor.resumed)
    for job in suspended(survivor.state):
        yield f"SUSPENDED: {job} is paused until you run: deskraft cluster recover --resume"
    if (version := version_needed(survivor.state)) > survivor.state.version:
        yield f"UPGRADED: this requires cluster version {version}. Every node must run this release; a rollback is not possible."
    if survivor.has_majority:
        yield "KEPT: every acknowledged write, and all sessions and tokens."
    else:
        yield (
            f"KEPT: every acknowledged write, and all sessions and tokens, if {' and '.join(survivor.lost)} stopped at the same entry. "
            "If they continued, their later writes are LOST, including log-outs: add their folders with --from."
        )


def _confirm(config: Config, survivor: Survivor) -> bool:
    if context.wants_json() or not sys.stdin.isatty():
        return False
    nodes = ", ".join(config.nodes)
    question = f"Abandon {' and '.join(survivor.lost)} permanently and create a new cluster of {nodes}?"
    if survivor.keeps_sessions:
        question = f"Create a new cluster of {nodes} with these changes?"
    return click.confirm(question, err=True)
