"""Replaces the files in one member's folder, in a way that can be interrupted at any point and run again.

All work stays inside the folder, which may be a mount point. `identity.json` determines which files are valid, and is replaced atomically:

| `identity.json` | Stage | What a rerun does |
|---|---|---|
| format 0 | `old`: the old files are in place, and the old release can still run on them | starts from the beginning |
| a marker that every release rejects | `interrupted`: the old files are moving to `before-migration/` | finishes the move, converts from there |
| current format | `current` | nothing |

Files that no node wrote, such as a secret kept in the folder, are not touched.
"""

import os
import shutil
from itertools import count
from pathlib import Path
from typing import Literal

import msgspec

from deskraft.migration import files0
from deskraft.migration.files0 import IDENTITY
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.operating_system import sync_directory_of, sync_file

KEPT = "before-migration"
_KEEPING = f"{KEPT}.part"
_DRAFT = "migration.part"
_MARKER_FORMAT = -1

Stage = Literal["old", "interrupted", "current"]


class _Owner(msgspec.Struct):
    """The fields of `identity.json` that can be read at every migration stage."""

    cluster: str
    node_id: str
    birth: ConfigurationAt | None = None
    format: int = 0


class Folder:
    """A member's data folder. Methods that modify it require the folder's lock and may raise OSError."""

    def __init__(self, path: Path) -> None:
        """Read the folder's `identity.json` to determine its migration stage. Raise StorageError or OSError on failure."""
        try:
            owner = msgspec.json.decode((path / IDENTITY).read_bytes(), type=_Owner)
        except FileNotFoundError:
            raise StorageError(f"{path} is not a node's folder: it has no {IDENTITY}") from None
        except ValueError as error:
            raise StorageError(f"{path / IDENTITY} is damaged: {error}") from None
        self.path, self.cluster, self.node_id = path, owner.cluster, owner.node_id
        self.cluster_id = owner.birth.configuration.founding if owner.birth else ""
        self.stage: Stage = (
            "interrupted" if owner.format == _MARKER_FORMAT else "old" if owner.format else "current"
        )

    @property
    def old_files(self) -> Path | None:
        """The directory that holds this member's format-0 files, or None if there are none."""
        if self.stage == "old":
            return self.path
        return self.path / KEPT if (self.path / KEPT / IDENTITY).exists() else None

    def resume(self) -> None:
        """Finish an interrupted move of the old files."""
        partial_dir, old_files_dir = self.path / _KEEPING, self.path / KEPT
        if self.stage != "interrupted" or not partial_dir.exists():
            return
        for file in _data_files(self.path):
            file.rename(partial_dir / file.name)
        sync_directory_of(partial_dir)
        # Left by an earlier migration that was rolled back by copying the old files back.
        if old_files_dir.exists() and any(old_files_dir.iterdir()):
            names = (self.path / f"{KEPT}.{number}" for number in count(1))
            old_files_dir.rename(next(name for name in names if not name.exists()))
        partial_dir.rename(old_files_dir)
        sync_directory_of(self.path)

    def empty_draft(self) -> Path:
        """Delete any leftover draft directory, and return the path to which the new files should be written."""
        draft = self.path / _DRAFT
        if draft.exists():
            shutil.rmtree(draft)
        return draft

    def install_draft(self, identity: files0.Identity) -> None:
        """Move the old files aside and the draft's files into place. `identity` is the member's format-0 identity."""
        draft = self.path / _DRAFT
        if self.stage == "old":
            (self.path / _KEEPING).mkdir(mode=0o700, exist_ok=True)
            self._give_to_owner(self.path / _KEEPING)
            self._write(self.path / _KEEPING / IDENTITY, (self.path / IDENTITY).read_bytes())
            sync_directory_of(self.path)
        marker = msgspec.structs.replace(identity, format=_MARKER_FORMAT)
        self._write(self.path / IDENTITY, msgspec.json.encode(marker))
        self.stage = "interrupted"
        self.resume()
        # These files were written by an interrupted migration, and no cluster has used them.
        for file in _data_files(self.path):
            file.unlink()
        for files in (_data_files(draft), [draft / IDENTITY]):
            for file in files:
                self._give_to_owner(file)
                file.rename(self.path / file.name)
            sync_directory_of(self.path)
        self.stage = "current"
        shutil.rmtree(draft)

    def _write(self, path: Path, data: bytes) -> None:
        part = path.with_name(f"{path.name}.part")
        with os.fdopen(os.open(part, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
            file.write(data)
            file.flush()
            sync_file(file.fileno())
        self._give_to_owner(part)
        part.rename(path)
        sync_directory_of(path.parent)

    def _give_to_owner(self, path: Path) -> None:
        """When running as root, chown `path` to the folder's owner, so that the node can open its files after `sudo deskraft migrate`."""
        if os.geteuid() == 0:
            status = self.path.stat()
            os.chown(path, status.st_uid, status.st_gid, follow_symlinks=False)


def _data_files(path: Path) -> list[Path]:
    return sorted([*path.glob("journal-*"), *path.glob("snapshot-*")])
