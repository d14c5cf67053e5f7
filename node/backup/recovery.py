"""Recovery from permanent quorum loss: builds a new cluster from the surviving disks.

**Folders examined.** Those that the operator names, and every member's folder in `data_dir`, so that nothing is replaced unexamined.

**Choice of survivor.** The member whose log ends with the highest term, and among those the longest: the order in which Raft's
voters compare candidates (Ongaro & Ousterhout 2014, 5.4.1). Its log has every entry that any survivor has seen committed. Each
survivor's files are first replayed and verified (`node.backup.verify`), and faulty ones are excluded. A damaged archive segment
is taken from another survivor. If none has it, the new cluster starts without that file, until an operator supplies a copy or
gives the segment up.

**Diverged folders.** A folder with a `diverged_mark` may hold a wrong row that no replay finds. It counts as
lost, unless no other folder is intact. Its node cannot start, so it never makes a recovery unnecessary.

**What is lost.** Entries that were only on the lost disks, all of them later than the survivor's last entry. Their number is
unknown and may be zero. If a majority of the voters survives, nothing is lost: no recovery is needed, and the members should
simply be started.

**New addresses.** A majority that has moved to new addresses cannot start, and so cannot record them. The new cluster then has
the new addresses and every committed entry, and keeps sessions and tokens.

**Old data.** A majority that was stopped for over MAX_LEAP_DAYS starts, but accepts no write. The new cluster then has every
committed entry, and the permit to continue from today (`node.raft.time_leap`).

**Uncommitted entries are kept.** The log's last entries may not have been committed. Their clients got "outcome unknown" or no
response, so either outcome is valid, and one of them may be the only record of a confirmed booking.

**Failing steps.** With `skip`, the new cluster gets past commands or timers that crash every member (`node.backup.skipping`);
with `resume`, it runs suspended timers and upkeep again. Neither needs a lost majority, and both keep sessions and tokens.

**Nothing is overwritten.** The new folders are built completely under temporary names. Then the existing folders are renamed
aside, and the new ones take their names. No step deletes an existing file.
"""

import re
import shutil
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from deskraft.node.archive import segments
from deskraft.node.backup import skipping
from deskraft.node.backup.verify import Examined, Failure, Replayed, compare
from deskraft.node.config.cluster_file import Config, NodeAddress
from deskraft.node.errors import StorageError
from deskraft.node.failed_steps import RUNBOOK, Position, skip_options
from deskraft.node.raft.membership import Configuration
from deskraft.node.raft.time_leap import TimeLeap, leap_to_today
from deskraft.node.storage import data_directory
from deskraft.node.storage.data_directory import DiskIdentity
from deskraft.node.storage.new_cluster import Made, Origin, make_members
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.wal import SEGMENT_BYTES
from deskraft.operating_system import sync_directory_of
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.state import State

# Matches the names of folders that an earlier recovery left behind.
_SET_ASIDE = re.compile(r".+\.(old|new)-[0-9a-f]+")


@dataclass(frozen=True)
class Survivor:
    """The surviving member's data from which a new cluster is started.

    `index` and `term` identify the last log entry, and `confirmed` is the last index known to be committed.
    """

    node_id: str
    cluster: str
    index: int
    term: int
    confirmed: int
    at: datetime
    members: Configuration
    lost: list[str]  # The voters whose disks are not among the survivors.
    state: State
    archive: list[Path | None]  # For each segment, a folder with an intact copy, or None.
    has_majority: bool = False  # Whether the disks of a majority of the voters survive.
    skipped: Sequence[Failure] = ()
    resumed: Sequence[str] = ()  # Descriptions of the timers and upkeep jobs that are resumed.
    holders: Collection[str] = ()  # The members of which an intact folder was found.
    diverged: str = ""  # The details of the survivor's `diverged_mark`, or "" if it has none.

    @property
    def keeps_sessions(self) -> bool:
        """Whether sessions and tokens stay valid, because no log-out can have been lost."""
        return self.has_majority or bool(self.skipped)

    @property
    def missing_segments(self) -> list[int]:
        """The numbers of the archive segments of which no survivor has an intact copy."""
        return [number for number, folder in enumerate(self.archive) if folder is None]


class Recovered(NamedTuple):
    """The result of `recover`: the new folders, and where the replaced ones were moved."""

    made: Made
    directories: list[Path]
    kept: list[tuple[Path, Path]]


def folders_to_examine(named: Iterable[Path], config: Config | None) -> list[Path]:
    """Return the member folders at or inside the named paths, those that a recovery would replace, and the other members in `data_dir`.

    Raises OSError.
    """
    folders = [folder for path in named for folder in _members_in(path) or [path]]
    if config is not None:
        targets = (config.data_dir / node_id for node_id in sorted(config.nodes))
        folders += [target for target in targets if target.is_dir() and data_directory.holds_files(target)]
        folders += [folder for folder in _members_in(config.data_dir) if _is_in_its_place(folder)]
    unique: dict[Path, Path] = {}
    for folder in folders:
        unique.setdefault(folder.resolve(), folder)
    return list(unique.values())


def _members_in(path: Path) -> list[Path]:
    if (path / data_directory.IDENTITY).exists():
        return [path]
    folders = sorted(file.parent for file in path.glob(f"*/{data_directory.IDENTITY}"))
    return [folder for folder in folders if not _SET_ASIDE.fullmatch(folder.name)]


def _is_in_its_place(folder: Path) -> bool:
    """Return whether the folder is named after its node id, which is false for a copy under another name."""
    try:
        with ReadOnlyDisk(folder, lock=False) as disk:
            return data_directory.owner_of(disk).node_id == folder.name
    except StorageError:
        return True  # Include an unreadable folder, so that its fault is reported.


def best_survivor(
    folders: Sequence[Path],
    segment_bytes: int = SEGMENT_BYTES,
    *,
    skip: Collection[Position] = (),
    resume: bool = False,
    may_leap: bool = False,
    new_addresses: Callable[[Configuration, State], Mapping[str, NodeAddress]] = lambda *_: {},
) -> tuple[list[Examined], Survivor]:
    """Replay and verify the folders of stopped members, and choose the best survivor. The folders are not modified.

    Raises UnfitError if no folder is intact, if the folders contradict each other, if they suffice for the old cluster to
    continue at the `new_addresses` of its members, or if `skip` does not name exactly the failing steps. Data that is too old to
    continue is accepted with `may_leap`, which means that the caller can permit a leap of log time.
    """
    examined: list[Examined] = []
    intact: list[tuple[Examined, DiskIdentity]] = []
    clusters: dict[str, list[str]] = {}  # Folder paths by cluster id.
    best: Replayed | None = None
    best_report = Examined("")
    skipped: list[Failure] = []
    for folder in folders:
        verdict, replayed, failures = skipping.replay_skipping(folder, segment_bytes, folders, skip)
        if replayed is None and failures:  # The replay was abandoned because too many steps fail.
            _check_skips(failures, skip, examined)
        examined.append(verdict)
        if replayed is None or verdict.faults:
            continue
        intact.append((verdict, replayed.identity))
        if cluster_id := replayed.journal.membership.configuration.founding:
            clusters.setdefault(cluster_id, []).append(str(folder))
        if best is None or _rank(replayed, verdict) > _rank(best, best_report):
            best, best_report, skipped = replayed, verdict, failures
    if best is None:
        raise UnfitError("none of these folders can be relied on", examined)
    if len(clusters) > 1:  # Terms and indexes of different clusters cannot be compared.
        groups = "; ".join(" and ".join(group) for group in clusters.values())
        raise UnfitError(
            f"these folders belong to different clusters, such as before and after a recovery: {groups}. Pass only those "
            "of one, and move the others out of data_dir",
            examined,
        )
    if not best_report.diverged:
        intact = _without_diverged(intact)
    compare([report for report, _ in intact])
    if not all(report.proved for report, _ in intact):
        raise UnfitError(
            "these nodes contradict each other: choose one of them, pass only its folder, and move the others out of data_dir",
            examined,
        )
    if best.state.index == 0:
        raise UnfitError("nothing has ever been written there", examined)
    _check_skips(skipped, skip, examined)
    disks = {(identity.node_id, identity.incarnation) for _, identity in intact}
    survivor = replace(_survivor(best, disks), skipped=skipped, diverged=best_report.diverged)
    if resume:
        return examined, _resuming(survivor, examined)
    voters = survivor.members.voters
    moved = moved_members(survivor.members, new_addresses(survivor.members, survivor.state))
    in_place = [id_ for id_ in voters if id_ not in survivor.lost and id_ not in moved]
    if len(in_place) < survivor.members.majority or skipped or survivor.diverged:
        return examined, survivor
    leap = leap_to_today(survivor.state)
    if leap is None:
        raise UnfitError(
            f"nothing is lost: {' and '.join(in_place)} are a majority of the voters {', '.join(voters)}. Start them as "
            "usual, and use deskraft cluster replace or move for the others. If their own addresses have changed, "
            "repeat with --host ID=HOST for each, and --out DIR",
            examined,
        )
    if not may_leap:
        raise UnfitError(
            f"nothing is lost, but {leap.describe()}. If that date is right, repeat with --allow-time-leap",
            examined,
        )
    return examined, survivor


def moved_members(members: Configuration, addresses: Mapping[str, NodeAddress]) -> list[str]:
    """Return the members for which `addresses` differs from their registered addresses."""
    return [
        member.id
        for member in members.members
        if (new := addresses.get(member.id)) and (new.raft, new.api) != (member.raft, member.api)
    ]


def _check_skips(failures: list[Failure], skip: Collection[Position], examined: list[Examined]) -> None:
    """Raise UnfitError unless the operator has named every step that fails, and no other."""
    failing = {(failure.step.entry, failure.step.position) for failure in failures}
    if failing == set(skip):
        return
    lines = [str(failure) for failure in failures]
    lines += [
        f"entry {index}.{position} is not in this log or does not fail, so it is not skipped: it may have been acknowledged"
        for index, position in sorted(set(skip) - failing)
    ]
    if failures:
        lines.append(
            f"To skip what fails, repeat with {skip_options(failure.step for failure in failures)} ({RUNBOOK})"
        )
    else:
        lines.append("Nothing fails under this release. If the nodes run the same one, start them as usual")
    raise UnfitError("\n".join(lines), examined)


def _resuming(survivor: Survivor, examined: list[Examined]) -> Survivor:
    resumed = skipping.suspended(survivor.state)
    if not resumed:
        raise UnfitError("nothing is suspended: start the nodes as usual", examined)
    if not survivor.has_majority:
        raise UnfitError(
            f"this requires the folders of a majority of the voters: add --from for {' or '.join(survivor.lost)}",
            examined,
        )
    survivor.state.timers.suspended.clear()  # Loading the new snapshot schedules these timers again.
    return replace(survivor, resumed=resumed)


class UnfitError(StorageError):
    """These folders cannot be used for a recovery. `examined` holds the report on each folder."""

    def __init__(self, text: str, examined: list[Examined]) -> None:
        super().__init__(text)
        self.examined = examined


def _rank(replayed: Replayed, report: Examined) -> tuple[bool, bool, int, int]:
    """Order the survivors: those with data, then those that have not diverged, then by the end of the log."""
    journal = replayed.journal
    return replayed.state.index > 0, not report.diverged, journal.last_term, journal.last_index


def _without_diverged(intact: list[tuple[Examined, DiskIdentity]]) -> list[tuple[Examined, DiskIdentity]]:
    """Leave out the diverged folders, and say so in their reports."""
    for report, _ in intact:
        if report.diverged:
            report.notes.append("not used, because another folder is intact")
    return [(report, identity) for report, identity in intact if not report.diverged]


def _survivor(best: Replayed, disks: Collection[tuple[str, str]]) -> Survivor:
    identity, journal, state, archive = best
    members = journal.membership.configuration
    surviving = {
        id_ for id_, incarnation in disks if id_ in members.voters and members.counts(id_, incarnation)
    }
    return Survivor(
        node_id=identity.node_id,
        cluster=identity.cluster,
        index=journal.last_index,
        term=journal.last_term,
        confirmed=journal.commit_index,
        at=datetime.fromtimestamp(state.now_ms // 1000, UTC),
        members=members,
        lost=[id_ for id_ in members.voters if id_ not in surviving],
        state=state,
        archive=archive,
        has_majority=len(surviving) >= members.majority,
        holders=sorted({id_ for id_, _ in disks if id_ in members.by_id}),
    )


def recover(survivor: Survivor, config: Config, leap: TimeLeap | None = None) -> Recovered:
    """Create the folders of all nodes of `config` for a new cluster that starts from the survivor's state. The state is consumed.

    `leap` is the leap of log time to permit. Existing folders are not touched until all new ones are complete.

    Raises StorageError or OSError.
    """
    if survivor.cluster != config.cluster:
        raise StorageError(
            f"the files belong to cluster {survivor.cluster}, and cluster.yml names {config.cluster}: they must be the same"
        )
    suffix = data_directory.random_incarnation()[:8]
    targets = {node_id: config.data_dir / node_id for node_id in sorted(config.nodes)}
    refuse_running(targets.values())
    drafts = {node_id: target.with_name(f"{node_id}.new-{suffix}") for node_id, target in targets.items()}
    skipping.raise_version_if_needed(survivor.state)
    try:
        new_cluster = make_members(
            config, drafts, survivor.state, _origin(survivor, leap), _segments(survivor)
        )
        refuse_running(targets.values())
    except StorageError, OSError:
        for draft in drafts.values():
            shutil.rmtree(draft, ignore_errors=True)
        raise
    renamed = []
    try:
        for node_id, target in targets.items():
            if target.exists() and any(target.iterdir()):
                renamed.append((target, target.rename(target.with_name(f"{node_id}.old-{suffix}"))))
            drafts[node_id].rename(target)
        sync_directory_of(config.data_dir)
    except OSError as error:  # A member's folder may be a mount point, which cannot be renamed.
        raise StorageError(
            f"{error.filename} cannot be renamed ({error.strerror}). The folders of the new nodes are "
            f"complete: {config.data_dir}/*.new-{suffix}. Move the old files away, then move the content of "
            "each new folder into place"
        ) from None
    return Recovered(new_cluster, list(targets.values()), renamed)


def _origin(survivor: Survivor, leap: TimeLeap | None) -> Origin:
    detail = f"from {survivor.node_id}, entry {survivor.index} of {survivor.at:%Y-%m-%d %H:%M:%S} UTC; lost: {', '.join(survivor.lost) or 'none'}"
    # An exception's text may quote personal data, so only its type is recorded.
    notes = [
        ("step-skipped", failure.step.name, f"{failure.step.what}: {failure.kind}")
        for failure in survivor.skipped
    ]
    notes += [("step-resumed", survivor.cluster, job) for job in survivor.resumed]
    return Origin(
        index=survivor.index,
        term=survivor.term,
        act="cluster-recovered",
        detail=detail,
        keeps_sessions=survivor.keeps_sessions,
        notes=tuple(notes),
        cause=Cause.RECOVER,
        leap=leap,
    )


def _segments(survivor: Survivor) -> Iterator[bytes]:
    view = survivor.state.archive.view()
    for number, folder in zip(view.segments, survivor.archive, strict=True):
        if folder is None:
            yield b""
            continue
        with ReadOnlyDisk(folder) as disk:
            data = segments.content(disk, view, number)
        yield data


def refuse_running(folders: Iterable[Path]) -> None:
    """Raise StorageError if a running member holds the lock of one of these folders."""
    for folder in folders:
        if folder.is_dir():
            ReadOnlyDisk(folder).close()
