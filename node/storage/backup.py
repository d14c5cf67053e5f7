"""Writes the whole state at one log index to a backup file, and restores a new cluster from such a file.

Only the recovery key can decrypt the file and verify that a member wrote it (see `node.storage.backup_key`).
The file's integrity can be checked without the key:

    "DKRBACK1" | frames | "DKRBEND1" | blake2b-256 of all preceding bytes
    frame: length u32 | age message (any age tool can decrypt it with the recovery key)

The decrypted frames are, in order:
- `BackupHead`, as msgpack;
- the state stream of a snapshot (`statemachine.snapshot.codec`);
- one frame for each archive segment (`node.archive.segments`), identified by its first bytes;
- the *proofs*: a 32-byte MAC for each backup key of the member, over the content and order of all preceding
  frames.

The proofs detect frames that were omitted, reordered or taken from another file. They are verified before
anything is decoded.

A cluster without a recovery key uses keys derived from its secret instead: see `node.storage.backup_secret`.

A restore creates a new cluster (`node.storage.new_cluster`). It has all data of the backup, including
passwords, but not the sessions.
"""

import asyncio
import hmac
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator, Sequence
from datetime import UTC, datetime
from hashlib import blake2b
from itertools import chain, pairwise
from pathlib import Path

import msgspec
from msgspec import Struct

from deskraft.node.archive import segments
from deskraft.node.config import sealing
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import Configuration, ConfigurationAt
from deskraft.node.raft.time_leap import TimeLeap
from deskraft.node.storage.backup_key import PROOF_BYTES, BackupKey, RecoveryError, RecoveryKey, seal
from deskraft.node.storage.data_directory import holds_files
from deskraft.node.storage.new_cluster import Origin, make_members
from deskraft.node.storage.restored_access import RestoredAccess, access_in
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.archive.rows import ArchiveView
from deskraft.statemachine.cluster.keys.model import DataKey
from deskraft.statemachine.snapshot.codec import FrozenState, SnapshotError
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.versions import UnknownVersionError

_MAGIC = b"DKRBACK1"
_END = b"DKRBEND1"
FORMAT_0_MAGIC = b"DSKBACK1"  # Marks backups in the oldest format, which `deskraft.migration` converts.
_LENGTH_BYTES = 4
_HASH_BYTES = 32
_FOOTER_BYTES = len(_END) + _HASH_BYTES


class CorruptBackupError(StorageError):
    """The file is damaged, truncated, or not a backup."""


class UnprovedBackupError(StorageError):
    """The recovery key cannot decrypt the file, or the file's MAC was not made with its backup key."""


class BackupHead(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The header of a backup. `index` and `term` are those of the last entry that its state reflects."""

    cluster: str
    node_id: str
    made_at_ms: int
    index: int
    term: int
    placed: ConfigurationAt

    @property
    def made_at(self) -> datetime:
        """When the backup was made, by the cluster's clock."""
        return datetime.fromtimestamp(self.made_at_ms // 1000, UTC)


class Restored(Struct, frozen=True):
    """The result of `restore_cluster`, with the time of the backup."""

    made_at: datetime
    founding: str
    index: int
    directories: list[Path]
    access: RestoredAccess


def chunks(
    head: BackupHead, frozen: FrozenState, keys: Sequence[BackupKey], archive: Iterable[bytes] = ()
) -> Iterator[bytes]:
    """Yield the backup file in chunks of some tens of KiB.

    An empty chunk only gives the caller a chance to pause. `archive` supplies the content of each archive
    segment.
    """
    writer = _Writer(keys)
    yield from writer.begin(head, frozen)
    for _, data in zip(frozen.archive.segments, archive, strict=True):
        yield writer.add(data)
    yield writer.end()


async def stream(
    head: BackupHead,
    frozen: FrozenState,
    keys: Sequence[BackupKey],
    segment: Callable[[ArchiveView, int], Awaitable[bytes]],
) -> AsyncIterator[bytes]:
    """Yield the chunks of a backup file in a running member.

    Archive segments are read and encrypted off the event loop.
    """
    writer = _Writer(keys)
    view = frozen.archive
    for chunk in writer.begin(head, frozen):
        yield chunk
    del frozen  # Release the frozen view early: while it exists, changes to the state use extra memory.
    for number in view.segments:
        yield await asyncio.to_thread(writer.add, await segment(view, number))
    yield writer.end()


class _Writer:
    """Encrypts the chunks of a backup, and computes the content hash and the file checksum for its end."""

    def __init__(self, keys: Sequence[BackupKey]) -> None:
        assert keys, "a backup needs a key that can open it"
        self._keys = keys
        self._checksum = blake2b(_MAGIC, digest_size=_HASH_BYTES)
        self._content = _Content()

    def begin(self, head: BackupHead, frozen: FrozenState) -> Iterator[bytes]:
        yield _MAGIC
        for chunk in chain((msgspec.msgpack.encode(head),), frozen.chunks()):
            yield chunk and self.add(chunk)

    def add(self, chunk: bytes) -> bytes:
        self._content.add(chunk)
        frame = _frame(chunk, self._keys)
        self._checksum.update(frame)
        return frame

    def end(self) -> bytes:
        proofs = b"".join(key.prove(self._content.digest()) for key in self._keys)
        frame = _frame(proofs, self._keys)
        self._checksum.update(frame + _END)
        return frame + _END + self._checksum.digest()


def _frame(chunk: bytes, keys: Sequence[BackupKey]) -> bytes:
    sealed = seal(chunk, keys)
    return len(sealed).to_bytes(_LENGTH_BYTES, "little") + sealed


class _Content:
    """The input of the backup's MAC: a running hash of the plaintext chunks, their lengths and order."""

    def __init__(self) -> None:
        self._hash = blake2b(digest_size=_HASH_BYTES)

    def add(self, chunk: bytes) -> None:
        self._hash.update(len(chunk).to_bytes(_LENGTH_BYTES, "little"))
        self._hash.update(chunk)

    def digest(self) -> bytes:
        return self._hash.digest()


def check(path: Path, progress: Callable[[], None] = lambda: None) -> None:
    """Verify the backup file's checksum. This needs no key, and does not authenticate the file's author.

    `progress` is called after each frame. Raises CorruptBackupError, or OSError if the file cannot be read.
    """
    for _ in _frames(path):
        progress()


def _frames(path: Path) -> Iterator[bytes]:
    """Yield the file's age messages in order.

    Raises CorruptBackupError, possibly only after the last message.
    """
    left = path.stat().st_size - len(_MAGIC) - _FOOTER_BYTES
    with path.open("rb") as file:
        start = file.read(len(_MAGIC))
        if start == FORMAT_0_MAGIC:
            raise CorruptBackupError(
                f"{path.name} is a backup of release a7b097a: deskraft cluster verify and deskraft cluster restore read it"
            )
        if start != _MAGIC or left <= 0:
            raise CorruptBackupError(
                f"{path.name} is not a complete backup: it has no backup header, or is truncated"
            )
        checksum = blake2b(start, digest_size=_HASH_BYTES)
        while left > 0:
            length = file.read(_LENGTH_BYTES)
            frame = file.read(min(int.from_bytes(length, "little"), left))
            left -= _LENGTH_BYTES + len(frame)
            checksum.update(length + frame)
            yield frame
        checksum.update(_END)
        if left or file.read() != _END + checksum.digest():
            raise CorruptBackupError(
                f"{path.name} is not a complete backup: it is damaged or truncated. Take another copy of it, or another backup"
            )


def is_format_0(path: Path) -> bool:
    """Return whether the file starts like a backup of release a7b097a. Raises OSError."""
    with path.open("rb") as file:
        return file.read(len(FORMAT_0_MAGIC)) == FORMAT_0_MAGIC


def opens(path: Path, key: RecoveryKey) -> bool:
    """Return whether the key can decrypt the backup's first frame. Raises CorruptBackupError or OSError."""
    try:
        key.open(next(_frames(path)))
    except RecoveryError:
        check(path)  # Rule out corruption, which would look like a wrong key.
        return False
    return True


def read_head(path: Path, key: RecoveryKey) -> BackupHead:
    """Decrypt only the backup's header, which `read` has yet to authenticate.

    Raises StorageError or OSError.
    """
    try:
        return msgspec.msgpack.decode(key.open(next(_frames(path))), type=BackupHead)
    except RecoveryError, msgspec.DecodeError:
        raise UnprovedBackupError(f"{path.name} is damaged, or was made for another key") from None


def read(path: Path, key: RecoveryKey) -> tuple[BackupHead, State]:
    """Decrypt and authenticate a backup, and return its header and state.

    `archive_of` reads its archive segments.

    Raises CorruptBackupError, UnprovedBackupError, or OSError if the file cannot be read.
    """
    check(path)  # Verify the checksum first, because corruption would look like a wrong key.
    content = _Content()
    opened = []
    proofs = b""
    try:
        for chunk, following in pairwise(map(key.open, _frames(path))):
            content.add(chunk)
            proofs = following  # The last frame holds the proofs, and is not part of the content.
            if not chunk.startswith(segments.MAGIC):
                opened.append(chunk)
    except RecoveryError as error:
        raise UnprovedBackupError(
            f"this recovery key does not open {path.name} ({error}): it was made for another key, or has "
            "been modified. Try the recovery key that the cluster had then, or another backup"
        ) from None
    expected_proof = key.backup_key.prove(content.digest())
    file_proofs = [proofs[at : at + PROOF_BYTES] for at in range(0, len(proofs), PROOF_BYTES)]
    if not any(hmac.compare_digest(expected_proof, proof) for proof in file_proofs):
        raise UnprovedBackupError(
            f"{path.name} is FORGED: it is encrypted for this recovery key, but was not written by a "
            "node of the cluster. Do not use it; take a copy from trusted storage"
        )
    try:
        return msgspec.msgpack.decode(opened[0], type=BackupHead), restore(iter(opened[1:]))
    except UnknownVersionError as error:
        raise StorageError(f"{path.name}: {error}") from None
    except (SnapshotError, IndexError, ValueError, msgspec.DecodeError) as error:
        raise CorruptBackupError(f"{path.name} is authentic, but cannot be read: {error}") from error


def archive_of(path: Path, key: RecoveryKey, state: State) -> Iterator[bytes]:
    """Yield the backup's archive segments, each verified against its hash in the authenticated `state`.

    Raises CorruptBackupError.
    """
    view = state.archive.view()
    segment_chunks = (chunk for chunk in map(key.open, _frames(path)) if chunk.startswith(segments.MAGIC))
    try:
        for number in view.segments:
            yield segments.checked(view, number, next(segment_chunks, b""))
    except (segments.DamagedSegmentError, RecoveryError) as error:
        raise CorruptBackupError(f"the archive in {path.name} cannot be read: {error}") from error


def restore_cluster(
    path: Path,
    config: Config,
    key: RecoveryKey,
    *,
    revoke_access: bool = True,
    choose_members: Callable[[Configuration, State], Config] | None = None,
    confirm: Callable[[Config, datetime], None] = lambda *_: None,
    permit_leap: Callable[[State], TimeLeap | None] = lambda _: None,
) -> Restored:
    """Restore a backup as a new cluster: create the data directories of all members in cluster.yml.

    - `revoke_access` revokes the calendar feeds and kiosks in the backup, and pauses its webhooks.
    - `choose_members` gets the backup's members and state, and returns the configuration to use in place of
      `config`.
    - `confirm` gets that configuration and the backup's time, and may raise an exception to stop before
      anything is written.
    - `permit_leap` returns the leap of log time to permit, if any.

    Raises StorageError or OSError. If a data directory is not empty, nothing is created.
    """
    head, state = read(path, key)
    if head.cluster != config.cluster:
        raise StorageError(
            f"the backup is of cluster {head.cluster}, and cluster.yml names {config.cluster}: they must be the same"
        )
    if choose_members is not None:
        config = choose_members(head.placed.configuration, state)
    folders = {node_id: config.data_dir / node_id for node_id in sorted(config.nodes)}
    for folder in folders.values():
        if holds_files(folder):
            raise StorageError(
                f"{folder} is not empty: a restore creates new nodes and never overwrites existing data"
            )
    confirm(config, head.made_at)
    detail = f"from a backup of {head.made_at:%Y-%m-%d %H:%M:%S} UTC"
    access = access_in(state)
    if revoke_access:
        detail += f"; feeds ended: {len(access.feeds)}, kiosks ended: {len(access.kiosks)}"
    cause = Cause.REVOKE_ACCESS if revoke_access else Cause.RESTORE
    origin = Origin(
        head.index, head.term, act="cluster-restored", detail=detail, cause=cause, leap=permit_leap(state)
    )
    _reseal(state, config, key)
    new_cluster = make_members(config, folders, state, origin, archive_of(path, key, state))
    return Restored(head.made_at, new_cluster.founding, new_cluster.index, list(folders.values()), access)


def _reseal(state: State, config: Config, key: RecoveryKey) -> None:
    """Re-encrypt data keys and client secrets for the new cluster's secret file.

    That file may share no key with the old file. Raises StorageError.
    """

    def anew(sealed: Sealed, label: str) -> Sealed:
        try:
            if key.unseal is not None:
                plain = key.unseal(sealed, label)
            elif str(key.backup_key.recipient) in sealed.recipients:
                plain = key.open(sealed.recovery)
            else:
                plain = None
            return sealed if plain is None else sealing.seal(Keyring.load(config.secret_file), plain, label)
        except (SecretError, RecoveryError) as error:
            raise StorageError(
                f"the keys in the backup have to be sealed for the new cluster; run deskraft init first: {error}"
            ) from None

    state.data_keys = {
        name: DataKey(name, anew(data_key.wrapped, name)) for name, data_key in state.data_keys.items()
    }
    for provider in tuple(state.sso.providers.values()):
        if provider.secret is not None:
            secret = anew(provider.secret, provider.issuer)
            state.sso.put_provider(msgspec.structs.replace(provider, secret=secret))
