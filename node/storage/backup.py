"""Backups: the whole state at one index in one file, and data directories for a new cluster made from it.

Only the recovery key opens the file, and proves that members made it (`node.storage.backup_key` says how and why). Without the key one
can still see whether it is as it was written:

    "DKRBACK1" | frames | "DKRBEND1" | blake2b-256 of all before
    frame: length u32 | age message (any age program opens it, with the recovery key)

Opened, the first frame is msgpack of `BackupHead`, those between are the state stream of a snapshot (`statemachine.snapshot.codec`), and the last
holds the proofs: 32 bytes for each backup key of the member, over the content and order of all frames before. So frames that were
left out, changed places or came from another file are noticed. The proof is compared before anything else is decoded.

A restored cluster is a new one: `node.storage.new_cluster`. Passwords are those of the backup, and so is everything else but the sessions.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, datetime
from hashlib import blake2b
from itertools import chain
from pathlib import Path

import msgspec
from msgspec import Struct

from deskraft.node.config import sealing
from deskraft.node.config.cluster_file import Config
from deskraft.node.config.keyring import Keyring, SecretError
from deskraft.node.errors import StorageError
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.storage.backup_key import PROOF_BYTES, BackupKey, RecoveryError, RecoveryKey, seal
from deskraft.node.storage.new_cluster import Origin, make_members
from deskraft.statemachine.records.key_ring import DataKey
from deskraft.statemachine.records.sso import Sealed
from deskraft.statemachine.snapshot.codec import FrozenState, SnapshotError
from deskraft.statemachine.state import State, restore
from deskraft.statemachine.versions import UnknownVersionError

_MAGIC, _END = b"DKRBACK1", b"DKRBEND1"
_UNRELEASED = b"DSKBACK"  # how backups began before the first release
_HASH_BYTES = 32
_FOOTER_BYTES = len(_END) + _HASH_BYTES


class CorruptBackupError(StorageError):
    """The file is damaged, cut short, or no backup."""


class UnprovedBackupError(StorageError):
    """The recovery key does not open the file, or it was not made with the backup key that belongs to it."""


class BackupHead(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """What a backup says of itself. `index` and `term` are those of the last entry that its state reflects."""

    cluster: str
    node_id: str
    made_at_ms: int
    index: int
    term: int
    placed: ConfigurationAt

    @property
    def made_at(self) -> datetime:
        """When, by the clocks of the cluster."""
        return datetime.fromtimestamp(self.made_at_ms // 1000, UTC)


class Restored(Struct, frozen=True):
    """What `restore_cluster` made, and from a backup of when."""

    made_at: datetime
    founding: str
    index: int
    directories: list[Path]


def pieces(head: BackupHead, frozen: FrozenState, keys: Sequence[BackupKey]) -> Iterator[bytes]:
    """The file in pieces of some tens of KiB; an empty one says that looking took long enough."""
    assert keys, "a backup that nobody could open"
    checksum = blake2b(_MAGIC, digest_size=_HASH_BYTES)
    yield _MAGIC
    content = _Content()
    for piece in chain((msgspec.msgpack.encode(head),), frozen.chunks()):
        if piece:
            content.add(piece)
            frame = _frame(piece, keys)
            checksum.update(frame)
            yield frame
        else:
            yield b""
    frame = _frame(b"".join(key.prove(content.digest()) for key in keys), keys)
    checksum.update(frame + _END)
    yield frame + _END + checksum.digest()


def _frame(piece: bytes, keys: Sequence[BackupKey]) -> bytes:
    sealed = seal(piece, keys)
    return len(sealed).to_bytes(4, "little") + sealed


class _Content:
    """What the proofs are of: the pieces, their lengths and their order."""

    def __init__(self, pieces: Iterable[bytes] = ()) -> None:
        self._hash = blake2b(digest_size=_HASH_BYTES)
        for piece in pieces:
            self.add(piece)

    def add(self, piece: bytes) -> None:
        self._hash.update(len(piece).to_bytes(4, "little"))
        self._hash.update(piece)

    def digest(self) -> bytes:
        return self._hash.digest()


def check(path: Path) -> None:
    """Whether the file is whole and as it was written, which needs no key and proves nothing of who wrote it.

    Raises CorruptBackupError, or OSError when it cannot be read.
    """
    for _ in _frames(path):
        pass


def _frames(path: Path) -> Iterator[bytes]:
    """The age messages, in order. Raises CorruptBackupError, at the latest behind the last one."""
    left = path.stat().st_size - len(_MAGIC) - _FOOTER_BYTES
    with path.open("rb") as file:
        start = file.read(len(_MAGIC))
        if start.startswith(_UNRELEASED):
            raise CorruptBackupError(
                f"{path.name} was made before the first release: only the program that made it reads it"
            )
        if start != _MAGIC or left <= 0:
            raise CorruptBackupError(
                f"{path.name} is no whole backup: it does not begin like one, or is cut short"
            )
        checksum = blake2b(start, digest_size=_HASH_BYTES)
        while left > 0:
            length = file.read(4)
            frame = file.read(min(int.from_bytes(length, "little"), left))
            left -= 4 + len(frame)
            checksum.update(length + frame)
            yield frame
        checksum.update(_END)
        if left or file.read() != _END + checksum.digest():
            raise CorruptBackupError(
                f"{path.name} is no whole backup: it is damaged or cut short. Take another copy of it, or another backup"
            )


def read(path: Path, key: RecoveryKey) -> tuple[BackupHead, State]:
    """Open a backup, prove it, and read it whole.

    Raises CorruptBackupError, UnprovedBackupError, or OSError when it cannot be read.
    """
    check(path)  # first, because damage would look like another key
    try:
        *opened, proofs = [key.open(frame) for frame in _frames(path)]
    except RecoveryError as error:
        raise UnprovedBackupError(
            f"this recovery key does not open {path.name} ({error}): it was made for another key, or somebody has changed it. "
            "Try the recovery key that the cluster had then, or another backup"
        ) from None
    wanted = key.backup_key.prove(_Content(opened).digest())
    found = [proofs[at : at + PROOF_BYTES] for at in range(0, len(proofs), PROOF_BYTES)]
    if not any(hmac.compare_digest(wanted, proof) for proof in found):
        raise UnprovedBackupError(
            f"{path.name} is FORGED: it was sealed for this recovery key by somebody who is no member of the cluster. "
            "Do not use it; take a copy from where nobody could replace it"
        )
    try:
        return msgspec.msgpack.decode(opened[0], type=BackupHead), restore(iter(opened[1:]))
    except UnknownVersionError as error:
        raise StorageError(f"{path.name}: {error}") from None
    except (SnapshotError, IndexError, ValueError, msgspec.DecodeError) as error:
        raise CorruptBackupError(f"{path.name} is proved, and cannot be read: {error}") from error


def restore_cluster(path: Path, config: Config, key: RecoveryKey) -> Restored:
    """Make the data directories of all members that cluster.yml names, for a new cluster that begins with the backup.

    Raises StorageError (nothing has been made when a directory is in the way), or OSError.
    """
    folders = {node_id: config.data_dir / node_id for node_id in sorted(config.nodes)}
    for folder in folders.values():
        if folder.exists() and any(folder.iterdir()):
            raise StorageError(f"{folder} is not empty: a restore makes new members and never touches others")
    head, state = read(path, key)
    if head.cluster != config.cluster:
        raise StorageError(
            f"the backup is of cluster {head.cluster}, and cluster.yml names {config.cluster}: they must be the same"
        )
    origin = Origin(
        head.index, head.term, "cluster-restored", f"from a backup of {head.made_at:%Y-%m-%d %H:%M:%S} UTC"
    )
    _reseal(state, config, key)
    made = make_members(config, folders, state, origin)
    return Restored(head.made_at, made.founding, made.index, list(folders.values()))


def _reseal(state: State, config: Config, key: RecoveryKey) -> None:
    """Seal data keys and client secrets for the new cluster's secret file, which may share no line with the old one. Raises StorageError."""

    def anew(sealed: Sealed, label: str) -> Sealed:
        if str(key.backup_key.recipient) not in sealed.recipients:
            return sealed
        try:
            return sealing.seal(Keyring.load(config.secret_file), key.open(sealed.recovery), label)
        except (SecretError, RecoveryError) as error:
            raise StorageError(
                f"the keys in the backup have to be sealed for the new cluster; run deskraft init first: {error}"
            ) from None

    state.data_keys = {
        name: DataKey(name, anew(each.wrapped, name)) for name, each in state.data_keys.items()
    }
    for provider in tuple(state.sso.providers.values()):
        if provider.secret is not None:
            state.sso.put_provider(
                msgspec.structs.replace(provider, secret=anew(provider.secret, provider.issuer))
            )
