"""The commands that read and make files of members: `deskraft init`, `deskraft cluster verify`, `restore`, `recover`, `recovery-code` and `certs`.

They belong to the server's rooms, since they replay with the code that runs; `console` puts them into the client's group.
"""

from __future__ import annotations

import asyncio
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

import click

from deskraft.certs import certs
from deskraft.client.cli import context, terminal
from deskraft.client.cli.commands.cluster.backups import verify_members
from deskraft.client.cli.context import AnyCommand

if TYPE_CHECKING:
    from deskraft.node.config.cluster_file import Config
    from deskraft.node.failed_steps import Position
    from deskraft.node.storage.backup_key import RecoveryKey
    from deskraft.node.storage.recovery import Survivor
    from deskraft.node.storage.verify import Examined

_IDENTITY = "identity.json"

_with_config = click.option(
    "--config",
    "config_path",
    type=click.Path(path_type=Path),
    default=Path("cluster.yml"),
    show_default=True,
    help="The cluster's configuration file.",
)


def _with_recovery_key(words: str) -> Callable[[AnyCommand], AnyCommand]:
    """`--identity`: a file as `deskraft init` shows it, and as age takes it."""
    return click.option(
        "--identity",
        "key_path",
        metavar="KEYFILE",
        type=click.Path(path_type=Path, dir_okay=False, allow_dash=True),
        help=f"{words} With - it is read from standard input.",
    )


def _recovery_key(path: Path) -> RecoveryKey:
    from deskraft.node.storage.backup_key import RecoveryError, RecoveryKey

    try:
        data = sys.stdin.buffer.read() if str(path) == "-" else path.read_bytes()
        return RecoveryKey.from_text(data.decode("utf-8", "replace"))
    except OSError as error:
        context.fail(f"{path}: {error.strerror}")
    except RecoveryError as error:
        context.fail(f"{path}: {error}")


_with_secret_file = click.option(
    "--secret-file",
    metavar="FILE",
    type=click.Path(path_type=Path, dir_okay=False),
    help="Without a recovery key: the secret file that the backup was made under. [default: that of --config]",
)


def _opening_key(
    path: Path, key_path: Path | None, secret_file: Path | None, config_path: Path
) -> RecoveryKey | None:
    """The key for a backup: the one named, or else one that the cluster's own secret file gives. Raises StorageError or OSError."""
    from deskraft.node.storage.backup import UnprovedBackupError
    from deskraft.node.storage.backup_secret import key_for

    if key_path is not None:
        if secret_file is not None:
            raise click.UsageError("--identity and --secret-file exclude each other")
        return _recovery_key(key_path)
    if secret_file is None:
        own = _config(config_path).secret_file if config_path.is_file() else None
        return key_for(path, own) if own is not None and os.access(own, os.R_OK) else None
    if (key := key_for(path, secret_file)) is None:
        raise UnprovedBackupError(
            f"{secret_file} does not open {path.name}: try the secret file that the cluster had then, or the recovery key (--identity)"
        )
    return key


def _config(path: Path) -> Config:
    from deskraft.node.config.cluster_file import ConfigError, load_config

    try:
        return load_config(path)
    except ConfigError as error:
        context.fail(str(error))


@click.command()
@_with_config
@_with_recovery_key("Reuse this recovery key, for example after a restore.")
@click.option("--another", is_flag=True, help="Add a second recovery key; each one opens later backups.")
@click.option(
    "--host", "hosts", metavar="HOST", multiple=True, help="Name or address of a member; give 3 or 5."
)
@click.option("--name", help="With --host: the name of the cluster. [default: desks]")
@click.option("--public-url", metavar="URL", help="With --host: the cluster's public address.")
@click.option(
    "--registration",
    type=click.Choice(["invitation", "domain", "closed", "open"]),
    help="Who may register; written to cluster.yml. [default: open, with a warning]",
)
@click.option(
    "--domain", "domains", metavar="DOMAIN", multiple=True, help="With --registration domain: a mail domain."
)
@context.everywhere
def init(
    config_path: Path,
    key_path: Path | None,
    another: bool,
    hosts: tuple[str, ...],
    name: str | None,
    public_url: str | None,
    registration: str | None,
    domains: tuple[str, ...],
) -> None:
    """Prepare a cluster: its files, secret and recovery key.

    With --host it first writes a commented cluster.yml for these hosts, their certificates and the administrator's
    first password.

    It creates the secret file if that is missing, and adds the backup key to it. The recovery key is printed once,
    on standard output, and is not stored. No backup opens without it, so keep it in two places outside the cluster,
    such as on paper and in a password manager.

    \b
    Examples:
      deskraft init --host 10.0.0.1 --host 10.0.0.2 --host 10.0.0.3 --registration invitation
      deskraft init
      (umask 077; deskraft init > /media/stick/recovery.key)
      deskraft init --identity recovery.key
    """
    from deskraft import scaffold
    from deskraft.node.config.keyring import Keyring, SecretError
    from deskraft.node.storage.backup_key import RecoveryKey

    if (registration == "domain") != bool(domains):
        raise click.UsageError("--registration domain and --domain need each other")
    key = RecoveryKey.generate() if key_path is None else _recovery_key(key_path)
    if hosts:
        scaffold.write(config_path, hosts, name or "desks", public_url, registration or "", domains)
    elif name or public_url:
        raise click.UsageError("--name and --public-url need --host")
    config = _config(config_path)
    path = config.secret_file
    try:
        known = Keyring.load(path).backup_keys if path.exists() else ()
        if known and not another:
            context.fail(
                f"{path} has the backup key of a recovery key already ({known[0].recipient}), and nothing was changed. "
                "If that recovery key is lost, remove the backup-key line from the file and repeat; to add a second one, pass --another"
            )
        if any(each.line == key.backup_key.line for each in known):
            context.fail(f"{path} has the backup key of this recovery key already")
        if not hosts:
            _choose_registration(config_path, config, registration, domains)
        if key_path is None:
            _show(key, config.cluster)  # before anything is written: what was not shown must not be relied on
        if not path.exists():
            Keyring.create(path)
        Keyring.add_backup_key(path, key.backup_key)
    except SecretError as error:
        context.fail(str(error))
    terminal.echo(
        f"{path} is ready. Copy it to every member, readable only by the node's account (mode 0600). "
        "For running members, then run: deskraft cluster reload",
        err=True,
    )
    if registration is None and not (config.bootstrap and config.bootstrap.registration):
        terminal.echo(
            "Warning: on a new cluster anybody who reaches a node can register and book every seat. To prevent that, add "
            f"`registration: invitation` to bootstrap in {config_path}, or run later: deskraft registration invitation",
            err=True,
        )


def _choose_registration(
    path: Path, config: Config, registration: str | None, domains: tuple[str, ...]
) -> None:
    from deskraft import scaffold

    if registration is None:
        return
    chosen = config.bootstrap.registration if config.bootstrap else None
    if chosen is None:
        scaffold.write_registration(path, registration, domains)
    elif (chosen.registration, set(chosen.domains)) != (registration, {each.lower() for each in domains}):
        context.fail(
            f"{path} has another bootstrap.registration already, and nothing was changed: edit it there"
        )


def _show(key: RecoveryKey, cluster: str) -> None:
    """The key in age's own format on standard output, so that a redirection makes the file for `--identity`."""
    recipient = str(key.backup_key.recipient)
    context.show(
        {"cluster": cluster, "recovery_key": key.text, "recipient": recipient},
        f"# recovery key of the Deskraft cluster {cluster}\n# public key: {recipient}\n{key.text}",
    )
    sys.stdout.flush()
    terminal.echo(
        "\nThis is the recovery key. It is shown this once and kept nowhere: without it no backup can be opened.\n"
        "Keep it in two places away from the members: on paper, in a password manager.",
        err=True,
    )


@click.command()
@click.argument("path", metavar="[FILE]", required=False, type=click.Path(path_type=Path))
@click.option(
    "--data-dir",
    type=click.Path(path_type=Path),
    help="A stopped member's folder, or a folder that holds several.",
)
@_with_recovery_key("The recovery key to verify FILE with.")
@_with_secret_file
@_with_config
@context.everywhere
def verify(
    path: Path | None,
    data_dir: Path | None,
    key_path: Path | None,
    secret_file: Path | None,
    config_path: Path,
) -> None:
    """Verify that nothing is lost, duplicated or damaged.

    Without FILE and --data-dir, it compares the state digests of all running members at one log entry. With
    --data-dir it reads and replays the journal and snapshots of a stopped member, and changes nothing. A backup
    FILE is verified with the recovery key or, if the cluster had none, with its secret file; without either it is
    only checked for damage. Exit status 0: proved, 1: not.

    \b
    Examples:
      deskraft cluster verify
      deskraft cluster verify --data-dir data/n1
      deskraft cluster verify monday.backup --identity recovery.key
    """
    if (key_path or secret_file) and path is None:
        raise click.UsageError(
            f"{'--identity' if key_path else '--secret-file'} is for a backup: name its FILE as well"
        )
    if path is not None and data_dir is not None:
        raise click.UsageError("FILE and --data-dir exclude each other")
    if path is None and data_dir is None:
        verify_members()
        return
    from deskraft.node.errors import StorageError
    from deskraft.node.storage.backup import is_format_0
    from deskraft.node.storage.verify import Examined, examine_backup, examine_directories

    if data_dir is not None:
        folders = _folders(data_dir)
        examined = examine_directories(folders)
    else:
        assert path is not None
        try:
            if is_format_0(path):
                from deskraft.migration.backups import examine

                examined = [examine(path)]
            else:
                examined = [examine_backup(path, _opening_key(path, key_path, secret_file, config_path))]
        except (StorageError, OSError) as error:
            examined = [Examined(str(path))]
            examined[0].faults.append(str(error))
    _end_with(examined)


def _folders(data_dir: Path) -> list[Path]:
    if (data_dir / _IDENTITY).exists() or not data_dir.is_dir():
        return [data_dir]
    return sorted(file.parent for file in data_dir.glob(f"*/{_IDENTITY}")) or [data_dir]


def _end_with(examined: list[Examined]) -> None:
    proved = all(each.proved for each in examined)
    if context.wants_json():
        context.print_json({"proved": proved, "examined": [each.summary() for each in examined]})
    else:
        _print_examined(examined)
        terminal.echo("PROVED." if proved else "NOT PROVED.", err=not proved)
    if not proved:
        sys.exit(context.EXIT_REFUSED)


def _print_examined(examined: list[Examined]) -> None:
    for each in examined:
        terminal.echo(each.line())
        for note in each.notes:
            terminal.echo(f"  note: {note}")
        for fault in each.faults:
            terminal.echo(f"  FAULT: {fault}", err=True)
        for what in each.unproved:
            terminal.echo(f"  not proved: {what}", err=True)


@contextmanager
def _backup_file(source: str, config_path: Path) -> Iterator[Path]:
    """A file as it is; of a folder or bucket a copy of the newest backup, or of the named one. Raises StorageError or OSError."""
    from deskraft.node.backup_locations import location_of, newest_in
    from deskraft.node.config.backups import S3_SCHEME
    from deskraft.node.errors import StorageError

    in_s3 = source.startswith(S3_SCHEME)
    if not in_s3 and not Path(source).is_dir():
        yield Path(source)
        return
    config, name = _config(config_path), ""
    if in_s3 and source.endswith(".backup"):
        source, _, name = source.rpartition("/")
    location = location_of(source, config.s3)
    name = name or newest_in(location, config.cluster)
    if not name:
        raise StorageError(f"there is no scheduled backup of the cluster {config.cluster} in {source}")
    with tempfile.TemporaryDirectory(prefix="deskraft-") as folder:
        location.fetch(name, Path(folder) / name)
        yield Path(folder) / name


@click.command()
@click.argument("source", metavar="FILE", type=click.Path())
@_with_config
@_with_recovery_key("The recovery key, which opens FILE and proves who made it.")
@_with_secret_file
@click.option("--drill", is_flag=True, help="Rehearse it in a temporary folder, and change nothing.")
@click.option("--revoke-access", is_flag=True, help="End the calendar feeds and kiosks of the backup.")
@context.everywhere
def restore(
    source: str,
    config_path: Path,
    key_path: Path | None,
    secret_file: Path | None,
    drill: bool,
    revoke_access: bool,
) -> None:
    """Create a new cluster's data folders from a backup.

    It works offline and creates the folders of all members at once. FILE may also be a folder or
    s3://BUCKET/PREFIX, to use the newest scheduled backup there. --drill restores into a temporary folder and
    starts one isolated member, which is safe beside a running cluster.

    The members are the nodes of cluster.yml. Its cluster name must match the backup; its spaces and administrator
    are ignored. Folders that are not empty are never overwritten. Copy each folder to its machine and start the
    nodes. Everybody has to log in again, and members of the old cluster are refused.

    Blocks, demotions and erasures made after the backup are undone: repeat them. The command lists the restored
    administrators, staff, calendar feeds and kiosks.

    \b
    Examples:
      deskraft cluster restore s3://backups/deskraft --identity recovery.key --drill
      deskraft cluster restore monday.backup --identity recovery.key --config cluster.yml
      deskraft cluster restore monday.backup --secret-file old-secret
    """
    from deskraft.node.errors import StorageError
    from deskraft.node.storage.backup import is_format_0, restore_cluster

    if drill and revoke_access:
        raise click.UsageError("--drill and --revoke-access exclude each other")
    config = None if drill else _config(config_path)
    try:
        with _backup_file(source, config_path) as path, ExitStack() as stack:
            key: RecoveryKey | None
            if is_format_0(path):
                from deskraft.migration.backups import converted

                path, key = stack.enter_context(converted(path))
            else:
                key = _opening_key(path, key_path, secret_file, config_path)
            if key is None:
                raise click.UsageError(
                    "this backup opens with the recovery key, which deskraft init showed: put it into a file and pass --identity KEYFILE. "
                    "If the cluster never ran init, name the secret file that it had then: --secret-file FILE"
                )
            if config is None:
                from deskraft.node import restore_drill

                _end_with([restore_drill.drill(path, key)])
                return
            made = restore_cluster(path, config, key, revoke_access=revoke_access)
    except (StorageError, OSError) as error:
        terminal.echo(f"Refused: {error}", err=True)
        sys.exit(context.EXIT_REFUSED)
    folders = [str(folder) for folder in made.directories]
    lines = [
        *(f"made {folder}" for folder in folders),
        f"The backup was made {made.made_at:%Y-%m-%d %H:%M:%S} UTC; what was done later is not in it.",
        f"A new cluster, founding {made.founding}, whose log goes on at entry {made.index}.",
        *made.access.lines(revoked=revoke_access),
        "Start its nodes: deskraft node --config … --id …; the spaces of cluster.yml are not asked any more.",
    ]
    answer = {"made_at": made.made_at, "founding": made.founding, "index": made.index, "directories": folders}
    context.show({**answer, "access": made.access, "access_revoked": revoke_access}, *lines)


def _positions(_context: click.Context, _option: click.Parameter, names: tuple[str, ...]) -> set[Position]:
    for name in names:
        if not re.fullmatch(r"[0-9]{1,19}\.[0-9]{1,9}", name):
            raise click.BadParameter(
                f"{name!r} is not INDEX.POSITION, such as 4711.0: copy it from a node's last message"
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
    help="A surviving member's folder, or a folder that holds several; repeatable.",
)
@_with_config
@click.option(
    "--skip",
    metavar="INDEX.POSITION",
    multiple=True,
    callback=_positions,
    help="Leave out the command or timer at which the nodes stop. Repeat it for each.",
)
@click.option("--resume", is_flag=True, help="Run the timers and upkeep again that --skip has suspended.")
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@context.everywhere
def recover(
    data_dirs: tuple[Path, ...], config_path: Path, skip: set[Position], resume: bool, yes: bool
) -> None:
    """Rebuild a cluster after a lost majority or a failing entry.

    Without --skip or --resume, use it only when a majority of the voters' disks is permanently lost: writes that
    only they had stored are gone. It verifies the surviving members' files and creates a new cluster, with the
    nodes of cluster.yml, from the most complete one. It first shows what may be lost and asks; without a terminal
    it continues only with --yes.

    Existing folders are renamed and kept. Copy each new folder to its machine and start the nodes. All sessions,
    access tokens, invitations and password reset links end, and members of the old cluster are refused.

    Use --skip when every node stops at the same command or timer. Everything else is replayed, the audit log
    records the skip, and sessions and tokens stay valid. Only a step that really fails is skipped. A skipped timer
    stays suspended until you run --resume with a corrected release.

    \b
    Examples:
      deskraft cluster recover --from data/n1
      deskraft cluster recover --from data --skip 4711.0
      deskraft cluster recover --from data/n1 --from /media/saved/n4 --yes
    """
    from deskraft.node.errors import StorageError
    from deskraft.node.storage.recovery import UnfitError, best_survivor, refuse_running
    from deskraft.node.storage.recovery import recover as make_cluster
    from deskraft.node.storage.skipping import interrupting_hangs

    if skip and resume:
        raise click.UsageError("--skip and --resume exclude each other")
    config = _config(config_path)
    sources = [folder for each in data_dirs for folder in _folders(each)]
    try:
        # First: the files of a running member cannot be read, and every other finding would be misleading.
        refuse_running(sources)
        _refuse_running(config, ())
        with interrupting_hangs(skip) if skip else nullcontext():
            examined, survivor = best_survivor(sources, skip=skip, resume=resume)
        _refuse_running(config, [member.api for member in survivor.members.members])
        if not context.wants_json():
            _print_examined(examined)
            terminal.echo(_prospect(survivor))
        if not yes and not _agreed(config, survivor):
            context.show(_outlook(survivor), hint="Nothing was changed. To go on, repeat it with --yes.")
            sys.exit(context.EXIT_REFUSED)
        recovered = make_cluster(survivor, config)
    except (StorageError, OSError) as error:
        if isinstance(error, UnfitError):
            _print_examined(error.examined)
        terminal.echo(f"Refused: {error}", err=True)
        sys.exit(context.EXIT_REFUSED)
    made, folders = recovered.made, [str(folder) for folder in recovered.directories]
    kept = {str(old): str(new) for old, new in recovered.kept}
    context.show(
        {
            **_outlook(survivor),
            "founding": made.founding,
            "begins_at": made.index,
            "directories": folders,
            "kept": kept,
        },
        *(f"kept {old} as {new}" for old, new in kept.items()),
        *(f"made {folder}" for folder in folders),
        f"A new cluster, founding {made.founding}, whose log goes on at entry {made.index}.",
        "Copy each folder to its machine and start the nodes as usual. What was kept holds everybody's data: delete it when all is well.",
    )


def _refuse_running(config: Config, recorded: Iterable[str]) -> None:
    """A member that runs may know more than these files, and two clusters must not serve the same people."""
    from deskraft.api.server.join import JoinError, running

    addresses = {node.api for node in config.nodes.values()}.union(recorded)
    try:
        found = asyncio.run(running(config, sorted(addresses)))
    except JoinError as error:
        context.fail(str(error))
    if found:
        who = ", ".join(sorted(f"{said.node_id} at {api}" for api, said in found.items()))
        terminal.echo(
            f"Refused: a cluster {config.cluster} runs: {who}. If a majority of its voters can come back and work, nothing is lost. "
            "If not, stop every node, and keep its supervisor from starting it again",
            err=True,
        )
        sys.exit(context.EXIT_REFUSED)


def _outlook(survivor: Survivor) -> dict[str, object]:
    from deskraft.node.storage.skipping import suspended, version_needed

    return {
        "survivor": survivor.node_id,
        "index": survivor.index,
        "term": survivor.term,
        "confirmed_index": survivor.confirmed,
        "changed_at": survivor.at,
        "lost_members": survivor.lost,
        "skipped": [
            {"position": each.step.name, "what": each.step.what, "error": each.kind}
            for each in survivor.skipped
        ],
        "suspended": suspended(survivor.state),
        "resumed": list(survivor.resumed),
        "version": version_needed(survivor.state),
        "missing_segments": survivor.missing_segments,
        "ends_credentials": not (survivor.skipped or survivor.resumed),
    }


def _prospect(survivor: Survivor) -> str:
    """What a recovery keeps, and what it may lose."""
    lost, unconfirmed = " and ".join(survivor.lost), survivor.index - survivor.confirmed
    lines = [
        f"{survivor.node_id} has the longest log: it ends with entry {survivor.index} of term {survivor.term}, "
        f"and its last change was made at {survivor.at:%Y-%m-%d %H:%M:%S} UTC.",
    ]
    if survivor.skipped or survivor.resumed:
        lines += _prospect_of_steps(survivor)
    else:
        lines.append(
            f"LOST: what {lost} confirmed after that without {survivor.node_id}. It is unknown whether there was anything, or how much."
        )
        lines.append(
            "ENDED: all sessions, access tokens (those of service accounts too), invitations and password reset links. "
            "Repeat any block, demotion or erasure that may be among what is lost."
        )
    lines += [
        f"MISSING: segment {number} of the archive. Booking will work; history, backups and new members will not, until you "
        f"supply an intact copy of the file or run: deskraft cluster give-up-segment {number}"
        for number in survivor.missing_segments
    ]
    if unconfirmed:
        lines.append(
            f"KEPT: the last {unconfirmed} entries, though they are not known to have been confirmed."
        )
    return "\n".join(lines)


def _prospect_of_steps(survivor: Survivor) -> Iterator[str]:
    from deskraft.node.storage.skipping import suspended, version_needed

    yield from (f"SKIPPED: {each}" for each in survivor.skipped)
    yield from (f"RESUMED: {what}" for what in survivor.resumed)
    for what in suspended(survivor.state):
        yield f"SUSPENDED: {what} does not run until: deskraft cluster recover --resume"
    if (version := version_needed(survivor.state)) > survivor.state.version:
        yield f"UPGRADED: that needs version {version} of the rules. Every node needs this program; older ones cannot return."
    if survivor.has_majority:
        yield "KEPT: every acknowledged write, and all sessions and tokens."
    else:
        yield (
            f"KEPT: every acknowledged write, and all sessions and tokens, if {' and '.join(survivor.lost)} stopped there too. "
            "If they went on, what they confirmed is LOST, log-outs included: add their folders with --from."
        )


def _agreed(config: Config, survivor: Survivor) -> bool:
    if context.wants_json() or not sys.stdin.isatty():
        return False
    nodes = ", ".join(config.nodes)
    question = f"Give up {' and '.join(survivor.lost)} permanently, and make a new cluster of {nodes}?"
    if survivor.skipped or survivor.resumed:
        question = f"Make a new cluster of {nodes} in this way?"
    return click.confirm(question, err=True)


@click.command("recovery-code")
@click.argument("login")
@click.option("--secret-file", required=True, type=click.Path(path_type=Path), help="The members' secret.")
@context.everywhere
def recovery_code(login: str, secret_file: Path) -> None:
    """Create a code for an administrator who lost all factors.

    Enter the code after the password, in place of a recovery code. The command works offline, so it does not check
    that LOGIN exists.

    \b
    Example:
      deskraft cluster recovery-code admin --secret-file /etc/deskraft/secret
    """
    from deskraft.api.accounts.factors import operator_codes
    from deskraft.api.auth.login_names import canonical_login
    from deskraft.api.core.problems import Refusal
    from deskraft.node.config.keyring import Keyring, SecretError

    try:
        code = operator_codes.make(
            Keyring.load(secret_file), canonical_login(login)[1], int(time.time() * 1000)
        )
    except SecretError as error:
        context.fail(str(error))
    except Refusal:
        context.fail(f"{login!r} is not a login")
    context.show(
        {"code": code},
        code,
        hint=f"It works once, for {operator_codes.VALID_MS // 60_000} minutes, if {login} is an administrator. "
        "Log in with it, then at once run: deskraft factor codes",
    )


CLUSTER_COMMANDS = (verify, restore, recover, recovery_code, certs)
COMMANDS: dict[str, click.Command] = {"init": init}
