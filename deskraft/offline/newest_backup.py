"""`cluster restore --also`: finds the newest among scheduled and hand-made backups."""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from deskraft.client.cli import terminal
from deskraft.node.backup.locations import backups_in, location_of, name_of
from deskraft.node.config.backups import S3_SCHEME
from deskraft.node.config.cluster_file import Config
from deskraft.node.errors import StorageError
from deskraft.node.storage.backup import BackupHead, read_head
from deskraft.node.storage.backup_key import RecoveryKey

KeyFinder = Callable[[Path], RecoveryKey | None]


@dataclass(frozen=True, order=True)
class _Candidate:
    """A backup, with the facts that the name of a scheduled backup has. Newer backups sort last."""

    made_at: datetime
    index: int
    cluster_id: str
    source: str

    @classmethod
    def of(cls, scheduled_name: str, source: str) -> _Candidate:
        _, made_at, index, cluster_id = scheduled_name.removesuffix(".backup").rsplit("-", 3)
        return cls(datetime.fromisoformat(made_at), int(index), cluster_id, source)

    def __str__(self) -> str:
        return f"{self.source}, made {self.made_at:%Y-%m-%d %H:%M:%S} UTC at entry {self.index}"


def newest_backup(source: str, folders: Sequence[Path], config: Config, key_for: KeyFinder) -> str:
    """Return the path or URL of the newest backup among `source` and the `*.backup` files in `folders`.

    `source` is a file, or a folder or bucket with scheduled backups.
    Raises StorageError if there is no backup or if several clusters have one, and OSError.
    """
    files = [file for folder in folders for file in sorted(folder.glob("*.backup"))]
    candidates = []
    if Path(source).is_file():
        files.append(Path(source))
    else:
        candidates += _scheduled(source, config)
    candidates += _opened(files, config.cluster, key_for)
    by_cluster = {candidate.cluster_id: candidate for candidate in sorted(candidates)}
    if not by_cluster:
        raise StorageError(f"no backup of the cluster {config.cluster} was found that this key opens")
    if len(by_cluster) > 1:
        lines = "".join(f"\n  {candidate}" for candidate in sorted(by_cluster.values()))
        raise StorageError(f"several clusters have backups; name one of these files, without --also:{lines}")
    (newest,) = by_cluster.values()
    terminal.echo(f"The newest backup is {newest}.", err=True)
    return newest.source


def _scheduled(source: str, config: Config) -> list[_Candidate]:
    is_bucket = source.startswith(S3_SCHEME) and not source.endswith(".backup")
    if not (is_bucket or Path(source).is_dir()):
        raise StorageError(
            f"--also compares a local file, a folder or a bucket, and {source} is none of these"
        )
    names = backups_in(location_of(source, config.s3), config.cluster)
    if not names:
        terminal.echo(
            f"WARNING: there is no scheduled backup of the cluster {config.cluster} in {source}. "
            "If it had a schedule, mount or copy its backups there, and repeat the command.",
            err=True,
        )
    return [_Candidate.of(name, f"{source.rstrip('/')}/{name}") for name in names]


def _opened(files: Sequence[Path], cluster: str, key_for: KeyFinder) -> Iterator[_Candidate]:
    """Yield the backups of the named cluster, dated by their headers: a copy changes a file's own time."""
    for file in files:
        try:
            head = _head_of(file, key_for(file))
        except (StorageError, OSError) as error:
            terminal.echo(f"WARNING: {file} is left out, and may be newer: {error}", err=True)
            continue
        if head.cluster == cluster:
            yield _Candidate.of(name_of(head), str(file))


def _head_of(file: Path, key: RecoveryKey | None) -> BackupHead:
    if key is None:
        raise StorageError("it requires the recovery key, which --identity names")
    return read_head(file, key)
