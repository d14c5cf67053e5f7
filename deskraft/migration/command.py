"""`deskraft migrate`. The rest of the package is imported when the command runs."""

import asyncio
import sys
from pathlib import Path

import click

from deskraft.client.cli import context, terminal
from deskraft.offline.options import data_directories, read_config
lazy from deskraft.api.server.join import JoinError, running
lazy from deskraft.migration import plan
lazy from deskraft.migration.folder import Folder
lazy from deskraft.migration.plan import Migration
lazy from deskraft.node.config.cluster_file import Config
lazy from deskraft.node.errors import StorageError

_IDENTITY = "identity.json"


@click.command()
@click.option(
    "--config",
    "config_path",
    type=click.Path(path_type=Path),
    help="The cluster's configuration file. [default: cluster.yml, unless --data-dir is given]",
)
@click.option(
    "--data-dir",
    "data_dirs",
    metavar="DIR",
    multiple=True,
    type=click.Path(path_type=Path),
    help="A node's folder, or a folder of several; repeatable. [default: data_dir of cluster.yml]",
)
@click.option(
    "--from",
    "copy_dirs",
    metavar="DIR",
    multiple=True,
    type=click.Path(path_type=Path),
    help="A copy of another node's folder, or a folder of several; repeatable. It is only read.",
)
@context.everywhere
def migrate(config_path: Path | None, data_dirs: tuple[Path, ...], copy_dirs: tuple[Path, ...]) -> None:
    """Convert the data folders of release a7b097a.

    Stop every node first. The old files are kept in before-migration inside each folder. The command can be
    interrupted and run again, and leaves folders of later releases as they are.

    With nodes on separate machines, run it on each. It prints a cluster id, which must be the same on all.
    If the ids differ, some nodes had missed the last writes: before you start any node, copy the folders of
    the others to each machine and repeat with --from.

    \b
    Examples:
      deskraft migrate --config cluster.yml
      deskraft migrate --data-dir /var/lib/deskraft/n4
      deskraft migrate --config cluster.yml --from /tmp/n2 --from /tmp/n3
    """
    context.require_unix()
    config = None if data_dirs and not config_path else read_config(config_path or Path("cluster.yml"))
    try:
        folders = _members(data_dirs) if config is None or data_dirs else _configured_members(config)
        local_paths = {folder.path for folder in folders}
        copies = [copy for copy in _members(copy_dirs) if copy.path not in local_paths]
        if config is not None:
            _refuse_other_clusters(config, folders)
        migration = None
        if plan.is_needed(folders, copies):
            if config is not None:
                _refuse_old_nodes(config)
            migration = plan.migrate(folders, copies, lambda line: terminal.echo(line, err=True))
    except (StorageError, OSError) as error:
        advice = ". Correct that and run the command again" if isinstance(error, OSError) else ""
        terminal.echo(f"Refused: {error}{advice}", err=True)
        if context.wants_json():
            context.print_json({"type": "migration-refused", "detail": str(error)})
        sys.exit(context.EXIT_REFUSED)
    _report(folders, migration)


def _members(paths: tuple[Path, ...]) -> list[Folder]:
    member_paths = [member for path in paths for member in data_directories(path)]
    return [Folder(path) for path in dict.fromkeys(path.resolve() for path in member_paths)]


def _configured_members(config: Config) -> list[Folder]:
    """Return every `data_dir/<id>` folder, including members that joined later. Skip copies whose folder name is not their node id."""
    files = sorted(config.data_dir.glob(f"*/{_IDENTITY}"))
    named = [(file.parent.name, Folder(file.parent.resolve())) for file in files]
    folders = [folder for name, folder in named if name == folder.node_id]
    if not folders:
        raise StorageError(f"there is no node's folder in {config.data_dir}; name one with --data-dir")
    return folders


def _refuse_other_clusters(config: Config, folders: list[Folder]) -> None:
    for folder in folders:
        if folder.cluster != config.cluster:
            raise StorageError(
                f"{folder.path} belongs to the cluster {folder.cluster}, not to {config.cluster}"
            )


def _refuse_old_nodes(config: Config) -> None:
    """Raise StorageError if a node of the old release is still running. Migrated nodes may keep running.

    Nodes on other machines hold no local file lock, so their API is queried.
    """
    try:
        statuses = asyncio.run(running(config, [node.api for node in config.nodes.values()]))
    except JoinError as error:
        context.fail(str(error))
    old = [
        f"{status.node_id} at {api}"
        for api, status in statuses.items()
        # Release a7b097a does not report a `program` version.
        if not any(member.program for member in status.members)
    ]
    if old:
        raise StorageError(
            f"the cluster is running ({', '.join(old)}). Stop every node, and keep its supervisor from starting it again"
        )


def _report(folders: list[Folder], done: Migration | None) -> None:
    migrated = done.migrated if done else []
    cluster_ids = {folder.cluster_id for folder in folders if folder.old_files}
    cluster_id = done.cluster_id if done else next(iter(cluster_ids), None)
    result = {
        "migrated": [str(folder.path) for folder in migrated],
        "unchanged": [str(folder.path) for folder in folders if folder not in migrated],
        "kept": {str(folder.path): str(folder.old_files) for folder in folders if folder.old_files},
        "founding": cluster_id,
        "source": done and done.source,
        "index": done and done.index,
        "users": done and done.users,
        "bookings": done and done.bookings,
        "unseen_voters": done.unseen if done else [],
        "notes": done.notes if done else [],
    }
    lines = [
        f"migrated {folder.path}; its old files are in {folder.old_files}"
        if folder in migrated
        else f"{folder.path} needs no migration"
        for folder in folders
    ]
    if cluster_id:
        lines.append(f"Cluster id: {cluster_id}")
    if done and migrated:
        lines += [f"note: {note}; the other nodes' data was used" for note in done.notes]
        lines.append(
            f"{done.users} users and {done.bookings} bookings, from the log of {done.source} up to entry {done.index}."
        )
        if done.unseen:
            lines.append(
                f"The logs of {', '.join(done.unseen)} were not read. Run this on their machines too and "
                "compare the cluster ids. If they differ, copy the others' folders to each machine and "
                "repeat with --from before you start any node."
            )
        lines.append(
            "Start the nodes as usual, with the same secret file. The old files contain all user data: "
            "delete them once the cluster works."
        )
    context.show(result, *lines)
