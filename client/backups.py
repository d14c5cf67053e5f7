"""Downloads a backup of the cluster atomically, into a file that only its owner can read.

The file is written under another name, synced and renamed. Its last bytes are a checksum of all before; a transfer that was cut
lacks it. What is in the file is encrypted for the recovery key (`docs/internals/storage.md`); `deskraft cluster verify FILE --identity KEYFILE`
proves it.
"""

from __future__ import annotations

from hashlib import blake2b
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import Struct

from deskraft.client.errors import BadAnswer, NoNodeAnswers, Refused
from deskraft.client.private_files import PrivateFile

if TYPE_CHECKING:
    from deskraft.client._async_client import Client

_END_MARK = b"DKRBEND1"
_CHECKSUM_BYTES = 32
_END_BYTES = len(_END_MARK) + _CHECKSUM_BYTES


class Backup(Struct, frozen=True):
    """A backup that was taken. `index` is the last entry of the log that it reflects."""

    path: str
    server: str
    index: int
    size_bytes: int


class _Checksum:
    """Compares the checksum at the end of what passes by: the end is held back from the hash until it is known to be the end."""

    def __init__(self) -> None:
        self._hash = blake2b(digest_size=_CHECKSUM_BYTES)
        self._tail = b""
        self.size_bytes = 0

    def add(self, data: bytes) -> None:
        self.size_bytes += len(data)
        held = self._tail + data
        self._hash.update(held[:-_END_BYTES])
        self._tail = held[-_END_BYTES:]

    def check(self) -> None:
        """Raises BadAnswer unless all has come."""
        self._hash.update(self._tail[:-_CHECKSUM_BYTES])
        mark, checksum = self._tail[:-_CHECKSUM_BYTES], self._tail[-_CHECKSUM_BYTES:]
        if (mark, checksum) != (_END_MARK, self._hash.digest()):
            raise BadAnswer("the backup was interrupted")


async def fetch(client: Client, path: Path) -> Backup:
    """Have a node stream a backup into `path`, replacing what is there only by a whole one.

    A follower is asked before the leader, which has enough to do. Raises Refused, NoNodeAnswers, or OSError.
    """
    seen = await client.cluster()
    leader = client.member_urls(seen).get(seen.leader_id or "")
    servers = sorted(client.servers, key=lambda server: (server == leader, server))
    reasons: dict[str, str] = {}
    for server in servers:
        checksum = _Checksum()
        with PrivateFile(path) as file:

            def write(data: bytes, checksum: _Checksum = checksum, file: PrivateFile = file) -> None:
                checksum.add(data)
                file.write(data)

            try:
                index = await client.stream_backup(server, write)
                checksum.check()
                file.publish()
                return Backup(str(path), server, index, checksum.size_bytes)
            except (NoNodeAnswers, BadAnswer) as error:
                reasons[server] = str(error)
            except Refused as refused:
                if refused.status != 429:
                    raise
                reasons[server] = str(refused)
    raise NoNodeAnswers(reasons, "no node returned a complete backup")
