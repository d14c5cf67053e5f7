"""Downloads a backup of the cluster atomically, into a file that only its owner can read.

The file is written under a temporary name, synced and renamed. It ends with a checksum of all preceding bytes, which reveals a
truncated transfer. The content is encrypted to the recovery key (`docs/internals/storage.md`); `deskraft cluster verify FILE
--identity KEYFILE` verifies it.
"""

from pathlib import Path
lazy from hashlib import blake2b

from msgspec import Struct

from deskraft.client.errors import BadAnswer, NoNodeAnswers, Refused
lazy from deskraft.client._async_client import Client
lazy from deskraft.client.private_files import PrivateFile

_END_MARK = b"DKRBEND1"
_CHECKSUM_BYTES = 32
_END_BYTES = len(_END_MARK) + _CHECKSUM_BYTES


class Backup(Struct, frozen=True):
    """A downloaded backup. `index` is the index of the last log entry that it includes."""

    path: str
    server: str
    index: int
    size_bytes: int


class _Checksum:
    """Verifies the checksum at the end of a backup stream. The latest bytes are buffered and not hashed, because they may be the trailer."""

    def __init__(self) -> None:
        self._hash = blake2b(digest_size=_CHECKSUM_BYTES)
        self._tail = b""
        self.size_bytes = 0

    def add(self, data: bytes) -> None:
        self.size_bytes += len(data)
        buffered = self._tail + data
        self._hash.update(buffered[:-_END_BYTES])
        self._tail = buffered[-_END_BYTES:]

    def check(self) -> None:
        """Raise BadAnswer unless the stream ended with the end mark and a matching checksum."""
        self._hash.update(self._tail[:-_CHECKSUM_BYTES])
        mark, checksum = self._tail[:-_CHECKSUM_BYTES], self._tail[-_CHECKSUM_BYTES:]
        if (mark, checksum) != (_END_MARK, self._hash.digest()):
            raise BadAnswer("the backup was interrupted")


async def fetch(client: Client, path: Path) -> Backup:
    """Download a backup to `path`. An existing file is replaced only when the download is complete.

    Followers are tried first, to keep load off the leader. Raises Refused, NoNodeAnswers, or OSError.
    """
    cluster = await client.cluster()
    leader_url = client.member_urls(cluster).get(cluster.leader_id or "")
    servers = sorted(client.servers, key=lambda server: (server == leader_url, server))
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
