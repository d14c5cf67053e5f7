"""What `cluster add`, `replace` and `move` do around the change: check the sources of the member's folder and choose its role,
and afterwards write the folder and print how to start the node.

Reading cluster.yml and issuing certificates needs the server's code, so the console script supplies it.
"""

import os
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, Protocol

import click
import msgspec

from deskraft.client.cli import context, terminal
from deskraft.client.errors import NoNodeAnswers, Refused
from deskraft.client.models import Changed, Cluster
from deskraft.wire.learners import TWO_VOTERS, stays_learner
lazy from deskraft.client._async_client import Client
lazy from deskraft.client._session import not_logged_in

# The key in click's `Context.meta` of the function that creates a `Folder`.
FOLDER_CLASS = "deskraft.member_folder"
# The key of the function that takes a member's id and two addresses, and raises `click.UsageError` if the nodes would refuse them.
ADDRESS_CHECK = "deskraft.address_check"


class FolderError(Exception):
    """The member's folder cannot be written. The message is one line."""


class InvalidFileError(FolderError):
    """cluster.yml or the member's join file has a mistake, or its folder has another cluster's data."""


class Written(NamedTuple):
    """A folder that was written. `lacking` lists the files that cluster.yml names and the folder does not have."""

    path: Path
    lacking: list[str]


class Folder(Protocol):
    """A member's folder whose sources have been checked."""

    @property
    def was_learner(self) -> bool | None:
        """Whether the earlier folder is a learner's, or None if it has no join file."""

    def record_promotion(self) -> None:
        """Make the earlier folder a voter's. Raises `FolderError`."""

    def write(self, raft: str, api: str, learner: bool) -> Written:
        """Write the folder. Raises `FolderError`."""


# Adds `--config`, `--out` and `--learner` to a command.
with_folder_options = context.stacked(
    click.option(
        "--config",
        type=click.Path(path_type=Path, dir_okay=False),
        help="The cluster's configuration file. [default: cluster.yml]",
    ),
    click.option(
        "--out",
        type=click.Path(path_type=Path, file_okay=False),
        help="The folder to write for the node's host. [default: members/ID next to cluster.yml]",
    ),
    click.option(
        "--learner/--voter",
        default=None,
        help="Whether the node stays a learner, which never votes. [default: a new node votes, and any other keeps its role]",
    ),
)


@dataclass
class Joining:
    """One command's way to start a member. Call `prepare` before the membership changes, and `show` afterwards."""

    member_id: str
    config: Path | None
    out: Path | None
    learner: bool | None
    is_learner: bool = False  # The role that `prepare` has chosen. `learner` is the option.
    loses_vote: bool = False  # Whether the change takes a vote away, at least for a while.
    _folder: Folder | None = None
    _servers: str = ""
    _keeps_disk: bool = False
    _keeps_vote: bool = False

    def prepare(
        self,
        explain: Callable[[Refused], None],
        *,
        is_new: bool = False,
        moves_to: tuple[str, str] | None = None,
    ) -> Cluster:
        """Check the folder's sources, choose the member's role, print both results, and return the cluster's status.

        With `is_new`, a member that has never run gets a vote unless an option or its earlier folder denies it. `moves_to` has
        the Raft and API addresses of a move.
        """
        cluster = context.run(self._read_cluster, explain)
        try:
            self._folder = self._checked_folder(cluster)
        except InvalidFileError as error:
            context.fail(f"{error}; nothing was changed")
        except FolderError as error:
            self._fail_if_folder_is_required(f"{error}; nothing was changed")
            terminal.echo(
                f"No folder will be written for the host ({error}). To get one, give --config or --out.",
                err=True,
            )
        member = {member.id: member for member in cluster.members}.get(self.member_id)
        has_run = member is not None and bool(member.incarnation)
        # Neither adding a member again nor moving it to its own addresses changes the membership.
        if member is not None and (is_new or moves_to == (member.raft, member.api)):
            self._keeps_disk = has_run
            self._keeps_vote = bool(member.voter)
        self.loses_vote = self.member_id in _voters(cluster) and not self._keeps_vote
        self._choose_role(_voters(cluster), is_new=is_new and not has_run)
        return cluster

    async def _read_cluster(self, client: Client) -> Cluster:
        if client.session is None:
            raise not_logged_in()
        self._servers = ",".join(client.servers)
        cluster = await client.cluster()
        if not _names_voters(cluster):
            # A node that does not accept the session gives the public status. An administrator's read waits for the
            # session's renewal, or raises the real reason.
            await client.fetch("/api/v1/admin/settings", {})
            cluster = await client.cluster()
        if not _names_voters(cluster):
            raise NoNodeAnswers({}, f"{cluster.node_id} did not say which nodes vote; nothing was changed")
        return cluster

    def _checked_folder(self, cluster: Cluster) -> Folder:
        config = self.config or Path("cluster.yml")
        if not os.path.exists(config):
            raise FolderError(f"there is no {config}")
        meta = click.get_current_context().meta
        create: Callable[[Path, Path | None, str, Cluster], Folder] = meta[FOLDER_CLASS]
        folder = create(config, self.out, self.member_id, cluster)
        if folder.was_learner and self.member_id in _voters(cluster):
            # The change takes the vote away for a while, and a repeated command would then believe the folder.
            folder.record_promotion()
        return folder

    def _choose_role(self, voters: set[str], *, is_new: bool) -> None:
        if self._keeps_vote:
            advice = " To make it a learner, remove it first." if self.learner else ""
            terminal.echo(f"Role: {self.member_id} is a voter, and keeps voting.{advice}", err=True)
            return
        was_learner = self._folder.was_learner if self._folder else None
        if was_learner is None and is_new:
            was_learner = False
        is_guess = self.learner is None and was_learner is None and self.member_id not in voters
        self.is_learner = (
            stays_learner(self.member_id, voters, was_learner) if self.learner is None else self.learner
        )
        role = "a learner, which never votes" if self.is_learner else "a voter, once it has caught up"
        reason = ""
        if is_guess and voters:
            option = "--voter" if self.is_learner else "--learner"
            reason = f" It has no vote now, and the other nodes have {len(voters)}. For the other role, give {option}."
        terminal.echo(f"Role: {self.member_id} will be {role}.{reason}", err=True)
        if self.is_learner and len(voters - {self.member_id}) == 2:
            terminal.echo(TWO_VOTERS, err=True)

    def show(self, changed: Changed, headline: str, raft: str, api: str) -> None:
        """Write the folder, and print the result with the command that starts the node."""
        try:
            written = self._folder.write(raft, api, self.is_learner) if self._folder else None
        except FolderError as error:
            message = f"{error}; the membership has changed, so correct this and repeat the command"
            self._fail_if_folder_is_required(message)
            terminal.echo(f"No folder was written for the host: {message}.", err=True)
            written = None
        if written is None:
            context.show(changed, headline, *self._how_to_start_without_folder(raft, api))
            return
        command = f"deskraft node --config cluster.yml --id {self.member_id}"
        data = "its existing data folder" if self._keeps_disk else "an empty data folder"
        context.show(
            msgspec.to_builtins(changed)
            | {"folder": str(written.path), "command": command, "lacking": written.lacking},
            headline,
            f"Wrote {written.path}, which holds secrets. Copy it to the host, and run there, with {data}:",
            f"  {command}",
            *(f"The host also needs {name}." for name in written.lacking),
            self._role_text(),
        )

    def _role_text(self) -> str:
        if self._keeps_vote:
            return "It keeps voting."
        return "It stays a learner." if self.is_learner else "It votes when it has caught up."

    def _how_to_start_without_folder(self, raft: str, api: str) -> Iterator[str]:
        data = "its existing data folder" if self._keeps_disk else "an empty folder"
        yield f"Start it on its host with {data}, and copies of cluster.yml, the secret file and its certificates:"
        yield (
            f"  deskraft node --join {self._servers} --id {self.member_id} --raft {raft} --api {api} "
            f"--data-dir DIR --secret-file FILE --config cluster.yml{' --learner' if self.is_learner else ''}"
        )
        if not self.is_learner:
            yield "If cluster.yml lists the node at these addresses, and another listed node runs, its usual command also works."

    def _fail_if_folder_is_required(self, message: str) -> None:
        """Exit if an option asked for the folder. Otherwise the command also works on a machine without cluster.yml."""
        if self.config or self.out or self.learner is not None:
            context.fail(message)


def _names_voters(cluster: Cluster) -> bool:
    return all(member.voter is not None for member in cluster.members)


def _voters(cluster: Cluster) -> set[str]:
    return {member.id for member in cluster.members if member.voter}
