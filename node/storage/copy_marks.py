"""Records whose state a data directory holds a copy of, so that a restart does not make the copy a witness.

Each source has an empty file `copy-of-<id>.mark`. The marks are durable before a fetched snapshot is
published, and are removed once the copy is confirmed (`node.raft.digest_check`). A crash can therefore leave
a mark too many, which the next confirmation removes, but never one too few. Earlier releases ignore these
files.
"""

from collections.abc import Iterable
from urllib.parse import quote, unquote

from deskraft.node.storage.disk import Disk

_PREFIX = "copy-of-"
_SUFFIX = ".mark"


def sources(disk: Disk) -> tuple[str, ...]:
    """Return the ids of the marked sources."""
    return tuple(unquote(name[len(_PREFIX) : -len(_SUFFIX)]) for name in _marks(disk))


def add(disk: Disk, source_ids: Iterable[str]) -> None:
    """Durably mark these members as sources. Blocks."""
    for source_id in sorted(source_ids):
        disk.create(_PREFIX + quote(source_id, safe="") + _SUFFIX).close()  # The id comes from the network.
    disk.sync_directory()


def clear(disk: Disk) -> None:
    """Durably remove all marks. Blocks."""
    for name in _marks(disk):
        disk.remove(name)
    disk.sync_directory()


def _marks(disk: Disk) -> list[str]:
    return [name for name in disk.names() if name.startswith(_PREFIX) and name.endswith(_SUFFIX)]
