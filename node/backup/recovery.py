"""Recovery from permanent quorum loss: builds a new cluster from the surviving disks.

**Which folders.** Those that the operator names, and every member's folder in `data_dir`: nothing is replaced unexamined.

**Which survivor.** The one whose log ends with the highest term, and of these the longest: the order by which Raft's voters check candidates
(Ongaro & Ousterhout 2014, 5.4.1). It has everything that any survivor knows to be confirmed. Its files are replayed and proved first
(`node.backup.verify`); those with a fault are left out. A damaged segment of the archive is taken from another survivor.
If none has it, the new cluster starts without that file, until an operator brings a copy or gives the segment up.

**What is lost.** Entries that only lost disks had, all of them later than the last one here. It is unknown how many there were, or whether
there were any. None were when fewer voters than a majority are lost: then there is nothing to recover, and the members are to be started.

**What is kept though it may never have been confirmed.** The last entries of the log that are not known to be committed. Their clients got
"outcome unknown" or no response, so either outcome is valid, and one of them may be the only trace of a confirmed booking.

**Steps that fail.** With `skip` the new cluster gets past commands or timers at which every member stops (`node.backup.skipping`); with
`resume` it runs suspended timers and upkeep again. Neither needs a lost majority, and both keep sessions and tokens.

**Nothing is overwritten.** The new folders are made whole under another name. Then those that are in their places are renamed, and the new ones
take these. Each step leaves every file that there was.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from deskraft.node.archive import segments
from deskraft.node.backup import skipping
from deskraft.node.backup.verify import Examined, Failure, Replayed, compare
from deskraft.node.config.cluster_file import Config
from deskraft.node.errors import StorageError
from deskraft.node.failed_steps import RUNBOOK, Position, skip_options
from deskraft.node.raft.membership import Configuration
from deskraft.node.storage import data_directory
from deskraft.node.storage.disk import sync_directory_of
from deskraft.node.storage.new_cluster import Made, Origin, make_members
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.wal import SEGMENT_BYTES
from deskraft.statemachine.accounts.revocation.model import Cause
from deskraft.statemachine.state import State

_SET_ASIDE = re.compile(r".+\.(old|new)-[0-9a-f]+")  # by an earlier recovery


@dataclass(frozen=True)
class Survivor:
    """The data to start a new cluster from. `index` and `term` are those of the last entry, `confirmed` the last that is known to be committed."""

    node_id: str
    cluster: str
    index: int
    term: int
    confirmed: int
    at: datetime
    members: Configuration
    lost: list[str]  # voters whose disks are not among the survivors
    state: State
    archive: list[Path | None]  # the folder that has each segment
    has_majority: bool = False  # of the voters' disks
    skipped: Sequence[Failure] = ()
    resumed: Sequence[str] = ()  # in words

    @property
    def missing_segments(self) -> list[int]:
        """Those of the archive of which no survivor has a sound copy."""
        return [number for number, folder in enumerate(self.archive) if folder is None]


class Recovered(NamedTuple):
    """The result of `recover`: the new folders, and where the replaced ones were moved."""

    made: Made
    directories: list[Path]
    kept: list[tuple[Path, Path]]


def folders_to_examine(named: Iterable[Path], config: Config) -> list[Path]:
    """The named folders or the members inside them, what a recovery would replace, and the other members in `data_dir`. Raises OSError."""
    folders = [folder for path in named for folder in _members_in(path) or [path]]
    places = (config.data_dir / node_id for node_id in sorted(config.nodes))
    folders += [place for place in places if place.is_dir() and any(place.iterdir())]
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
    """False for a copy under another name."""
    try:
        with ReadOnlyDisk(folder, lock=False) as disk:
            return data_directory.owner_of(disk).node_id == folder.name
    except StorageError:
        return True  # so that the fault is shown


def best_survivor(
    folders: Sequence[Path],
    segment_bytes: int = SEGMENT_BYTES,
    *,
    skip: Collection[Position] = (),
    resume: bool = False,
) -> tuple[list[Examined], Survivor]:
    """Replay and prove the folders of stopped members, and choose. Nothing there is changed.

    Raises UnfitError when none is sound, when they contradict each other, or when they are enough for the old cluster to go on;
    and unless `skip` names exactly the steps that fail.
    """
    examined: list[Examined] = []
    disks: set[tuple[str, str]] = set()  # the id of a member, and its incarnation
    clusters: dict[str, list[str]] = {}  # folders by cluster id
    best: Replayed | None = None
    skipped: list[Failure] = []
    for folder in folders:
        verdict, replayed, failures = skipping.replay_skipping(folder, segment_bytes, folders, skip)
        if replayed is None and failures:  # too many to list them all
            _check_skips(failures, skip, examined)
        examined.append(verdict)
        if replayed is None or verdict.faults:
            continue
        disks.add((replayed.identity.node_id, replayed.identity.incarnation))
        if cluster_id := replayed.journal.membership.configuration.founding:
            clusters.setdefault(cluster_id, []).append(str(folder))
        if best is None or _end(replayed) > _end(best):
            best, skipped = replayed, failures
    if best is None:
        raise UnfitError("none of these folders can be relied on", examined)
    if len(clusters) > 1:  # their terms and indexes cannot be compared
        groups = "; ".join(" and ".join(group) for group in clusters.values())
        raise UnfitError(
            f"these folders belong to different clusters, such as before and after a recovery: {groups}. Pass only those "
            "of one, and move the others out of data_dir",
            examined,
        )
    compare(intact := [each for each in examined if each.proved])
    if not all(each.proved for each in intact):
        raise UnfitError(
            "these members contradict each other: choose one of them, pass only its folder, and move the others out of data_dir",
            examined,
        )
    if best.state.index == 0:
        raise UnfitError("nothing has ever been written there", examined)
    _check_skips(skipped, skip, examined)
    survivor = replace(_survivor(best, disks), skipped=skipped)
    if resume:
        return examined, _resuming(survivor, examined)
    if survivor.has_majority and not skipped:
        voters = survivor.members.voters
        here = " and ".join(id_ for id_ in voters if id_ not in survivor.lost)
        raise UnfitError(
            f"nothing is lost: {here} are a majority of the voters {', '.join(voters)}. Start them as "
            "usual, and replace the others: deskraft cluster replace ID",
            examined,
        )
    return examined, survivor


def _check_skips(failures: list[Failure], skip: Collection[Position], examined: list[Examined]) -> None:
    """Raise UnfitError unless the operator has named every step that fails, and no other."""
    failing = {(each.step.entry, each.step.position) for each in failures}
    if failing == set(skip):
        return
    lines = [str(each) for each in failures]
    lines += [
        f"entry {index}.{position} is not in this log or does not fail, so it is not skipped: it may have been acknowledged"
        for index, position in sorted(set(skip) - failing)
    ]
    if failures:
        lines.append(
            f"To skip what fails, repeat with {skip_options(each.step for each in failures)} ({RUNBOOK})"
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
    survivor.state.timers.suspended.clear()  # loading the new snapshot sets their timers again
    return replace(survivor, resumed=resumed)


class UnfitError(StorageError):
    """No new cluster is to be made of these folders; `examined` says what was found in them."""

    def __init__(self, text: str, examined: list[Examined]) -> None:
        super().__init__(text)
        self.examined = examined


def _end(replayed: Replayed) -> tuple[int, int]:
    return replayed.journal.last_term, replayed.journal.last_index


def _survivor(best: Replayed, disks: Collection[tuple[str, str]]) -> Survivor:
    identity, journal, state, archive = best
    members = journal.membership.configuration
    here = {id_ for id_, incarnation in disks if id_ in members.voters and members.counts(id_, incarnation)}
    return Survivor(
        identity.node_id,
        identity.cluster,
        journal.last_index,
        journal.last_term,
        journal.commit_index,
        datetime.fromtimestamp(state.now_ms // 1000, UTC),
        members,
        [id_ for id_ in members.voters if id_ not in here],
        state,
        archive,
        len(here) >= members.majority,
    )


def recover(survivor: Survivor, config: Config) -> Recovered:
    """Make the folders of all nodes of cluster.yml for a new cluster that begins with the survivor's state, which is used up.

    Raises StorageError or OSError. Until all of them are whole, nothing that was there is touched.
    """
    if survivor.cluster != config.cluster:
        raise StorageError(
            f"the files belong to cluster {survivor.cluster}, and cluster.yml names {config.cluster}: they must be the same"
        )
    name = data_directory.random_incarnation()[:8]
    places = {node_id: config.data_dir / node_id for node_id in sorted(config.nodes)}
    refuse_running(places.values())
    drafts = {node_id: place.with_name(f"{node_id}.new-{name}") for node_id, place in places.items()}
    skipping.raise_version_if_needed(survivor.state)
    try:
        made = make_members(config, drafts, survivor.state, _origin(survivor), _segments(survivor))
        refuse_running(places.values())
    except (StorageError, OSError):
        for draft in drafts.values():
            shutil.rmtree(draft, ignore_errors=True)
        raise
    kept = []
    try:
        for node_id, place in places.items():
            if place.exists() and any(place.iterdir()):
                kept.append((place, place.rename(place.with_name(f"{node_id}.old-{name}"))))
            drafts[node_id].rename(place)
        sync_directory_of(config.data_dir)
    except OSError as error:  # it may be a disk of its own
        raise StorageError(
            f"{error.filename} cannot be renamed ({error.strerror}). The folders of the new members are "
            f"complete: {config.data_dir}/*.new-{name}. Move the old files away, then move the content of "
            "each new folder into place"
        ) from None
    return Recovered(made, list(places.values()), kept)


def _origin(survivor: Survivor) -> Origin:
    detail = f"from {survivor.node_id}, entry {survivor.index} of {survivor.at:%Y-%m-%d %H:%M:%S} UTC; lost: {', '.join(survivor.lost) or 'none'}"
    # An exception's text may quote personal data, so only its type is recorded.
    notes = [("step-skipped", each.step.name, f"{each.step.what}: {each.kind}") for each in survivor.skipped]
    notes += [("step-resumed", survivor.cluster, what) for what in survivor.resumed]
    return Origin(
        survivor.index, survivor.term, "cluster-recovered", detail, bool(notes), tuple(notes), Cause.RECOVER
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
    """Raise StorageError when a member runs in one of them."""
    for folder in folders:
        if folder.is_dir():
            ReadOnlyDisk(folder).close()
