"""Keeps a node from starting again on data that differed from a majority's.

A supervisor restarts a node that has stopped. If its snapshot holds the wrong row, the node would serve that
row until the next comparison. The mark's existence alone counts, so a crash or a full disk that leaves it
empty does no harm. Its one line is for the operator. Releases up to 0.10.2 ignore the file.
"""

from contextlib import closing
from datetime import UTC, datetime
from pathlib import Path

from deskraft.node.errors import DivergedDataError
from deskraft.node.storage.disk import Disk

NAME = "diverged.mark"


def add(disk: Disk, release: str, index: int) -> None:
    """Durably record that the state differed at this log index. Blocks. Raises OSError."""
    line = f"release {release}, entry {index}, {datetime.now(UTC):%Y-%m-%d %H:%M:%S} UTC\n"
    with closing(disk.create(NAME)) as file:
        disk.sync_directory()
        file.write_durably(line.encode(), 0)


def read(disk: Disk) -> str:
    """Return the mark's release, entry and time, or "" if the directory has no mark. Raises OSError."""
    if NAME not in disk.names():
        return ""
    return " ".join(disk.read(NAME).decode(errors="replace").split()) or "no details were recorded"


def refuse_start(disk: Disk, folder: Path, node_id: str) -> None:
    """Raise DivergedDataError if the directory has the mark. `folder` is the directory's path."""
    if details := read(disk):
        raise DivergedDataError(
            f"this node stopped because its state differed from a majority's ({details}), so it does not "
            f"start on this data again. Move {folder} away (in a container, remove the node's volume), run "
            f"deskraft cluster replace {node_id} on another node, and start this one again. Do not delete "
            f"{folder / NAME}: the leader's state would overwrite this data. If the majority may be wrong, "
            "keep the data and follow docs/operating/runbook.md#nodes-disagree"
        )
