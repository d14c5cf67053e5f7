"""What `cluster add`, `replace` and `move` do after the change: write the member's folder, and print how to start its node.

Reading cluster.yml and issuing certificates needs the server's code, so the console script supplies the `Folder` class.
"""

from __future__ import annotations

import asyncio
import os
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple, Protocol

import click
import msgspec

from deskraft.client.cli import context
from deskraft.client.cli.context import AnyCommand
from deskraft.client.models import Changed, Cluster

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

# The key in click's `Context.meta` of the function that creates a `Folder`.
FOLDER_CLASS = "deskraft.member_folder"


class FolderError(Exception):
    """The member's folder cannot be written. The message is one line."""


class Written(NamedTuple):
    """A folder that was written. `lacking` lists the files that cluster.yml names and the folder does not have."""

    path: Path
    lacking: list[str]
    learner: bool


class Folder(Protocol):
    """A member's folder whose sources have been checked."""

    def write(self, raft: str, api: str, learner: bool | None) -> Written:
        """Write the folder. Raises `FolderError`."""


def with_folder_options(command: AnyCommand) -> AnyCommand:
    """Add `--config`, `--out` and `--learner` to a command."""
    command = click.option(
        "--learner/--voter",
        default=None,
        help="Whether the node stays a learner, which never votes. [default: as in its earlier folder, or voter]",
    )(command)
    command = click.option(
        "--out",
        type=click.Path(path_type=Path, file_okay=False),
        help="The folder to write for the node's host. [default: members/ID next to cluster.yml]",
    )(command)
    return click.option(
        "--config",
        type=click.Path(path_type=Path, dir_okay=False),
        help="The cluster's configuration file. [default: cluster.yml]",
    )(command)


@dataclass
class Joining:
    """One command's way to start a member. Call `prepare` before the membership changes, and `show` afterwards."""

    member_id: str
    config: Path | None
    out: Path | None
    learner: bool | None
    _folder: Folder | None = None
    _why_no_folder: str = ""
    _servers: str = ""

    async def prepare(self, client: Client) -> None:
        """Check the folder's sources."""
        self._servers = ",".join(client.servers)
        config = self.config or Path("cluster.yml")
        if not await asyncio.to_thread(os.path.exists, config):
            self._go_without_folder(f"there is no {config}", "nothing was changed")
            return
        create: Callable[[Path, Path | None, str, Cluster], Folder]
        create = click.get_current_context().meta[FOLDER_CLASS]
        try:
            self._folder = create(config, self.out, self.member_id, await client.cluster())
        except FolderError as error:
            self._go_without_folder(error, "nothing was changed")

    def show(self, changed: Changed, headline: str, raft: str, api: str) -> None:
        """Write the folder, and print the result with the command that starts the node."""
        try:
            written = self._folder.write(raft, api, self.learner) if self._folder else None
        except FolderError as error:
            self._go_without_folder(
                error, "the membership has changed, so correct this and repeat the command"
            )
            written = None
        if written is None:
            context.show(
                changed,
                headline,
                "Start it on its host with an empty folder, and copies of cluster.yml, the secret file and its certificates:",
                f"  deskraft node --join {self._servers} --id {self.member_id} --raft {raft} --api {api} "
                "--data-dir DIR --secret-file FILE --config cluster.yml",
                "If cluster.yml lists the node at these addresses, and another listed node runs, its usual command also works.",
                hint=f"No folder was written for the host ({self._why_no_folder}). To get one, repeat this with --config.",
            )
            return
        command = f"deskraft node --config cluster.yml --id {self.member_id}"
        context.show(
            msgspec.to_builtins(changed)
            | {"folder": str(written.path), "command": command, "lacking": written.lacking},
            headline,
            f"Wrote {written.path}, which holds secrets. Copy it to the host, and run there, with an empty data folder:",
            f"  {command}",
            *(f"The host also needs {name}." for name in written.lacking),
            "It stays a learner." if written.learner else "It votes when it has caught up.",
        )

    def _go_without_folder(self, error: FolderError | str, outcome: str) -> None:
        """Exit if an option asked for the folder. Otherwise the command also works on a machine without cluster.yml."""
        if self.config or self.out or self.learner is not None:
            context.fail(f"{error}; {outcome}")
        self._why_no_folder = str(error)
