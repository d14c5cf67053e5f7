"""Tests of disaster recovery after a lost majority: the most up-to-date survivor seeds a new cluster, never while the old
cluster is viable.
"""

import json
import shutil
from contextlib import closing
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import pytest
from click.testing import CliRunner, Result

from deskraft.console import main
from deskraft.node.archive import segments
from deskraft.node.backup import recovery
from deskraft.node.backup.recovery import UnfitError, best_survivor
from deskraft.node.backup.verify import examine_directories
from deskraft.node.errors import StorageError
from deskraft.node.raft import time_leap
from deskraft.node.raft.membership import Configuration, Introduction, MemberEntry, check_admission
from deskraft.node.storage import data_directory, diverged_mark
from deskraft.node.storage.disk import RealDisk
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.event_log import INDEX_STRIDE
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, NOW_MS
from tests.node.support.data_directories import (
    BOOTSTRAPPED,
    SEATS,
    SEGMENT_BYTES,
    DirectoryBuilder,
    config_for,
    contents,
    directory_with_bookings,
    flip_bit,
    open_directory,
)

FIVE = Configuration(
    "f1",
    (*SEATS, *(MemberEntry(f"n{i}", f"h:{7000 + i}", f"h:{8000 + i}", True, f"{i:032x}") for i in (4, 5))),
)


@pytest.fixture(autouse=True)
def clock_of_the_data(monkeypatch: pytest.MonkeyPatch) -> None:
    """The directories have a fixed date, and recovery treats data that is far behind the machine's clock differently."""
    monkeypatch.setattr(time_leap, "time", SimpleNamespace(time_ns=lambda: NOW_MS * 1_000_000))


def test_survivor_with_longest_log_is_chosen(tmp_path: Path) -> None:
    folders = [
        directory_with_bookings(tmp_path, 1, 2, members=FIVE),
        directory_with_bookings(tmp_path, 2, 3, members=FIVE),
    ]
    for given in (folders, folders[::-1]):
        examined, survivor = best_survivor(given, SEGMENT_BYTES)
        assert all(each.proved for each in examined)
        assert (survivor.node_id, len(survivor.state.bookings.by_id)) == ("n2", 3)
        assert survivor.lost == ["n3", "n4", "n5"]
        assert survivor.at.timestamp() == survivor.state.now_ms // 1000


def test_survivor_with_later_term_is_preferred_to_longer_log(tmp_path: Path) -> None:
    """The longer log ends with entries from a leader that had lost its majority."""
    longer = directory_with_bookings(tmp_path, 1, 3, members=FIVE)
    member = DirectoryBuilder(tmp_path / "n2", number=2, bootstrapped=FIVE)
    member.journal.setCurrentTerm(2, "n2")
    member.journal.add(b"\x01", member.journal.last_index + 1, 2)
    member.opened.log.append([member.journal.take_frames()[0][0]], member.journal.last_index, b"")
    member.close()
    assert best_survivor([longer, member.folder], SEGMENT_BYTES)[1].node_id == "n2"


def test_recovery_is_refused_while_majority_survives(tmp_path: Path) -> None:
    folders = [directory_with_bookings(tmp_path, 1, 1), directory_with_bookings(tmp_path, 2, 1)]
    with pytest.raises(UnfitError, match="nothing is lost: n1 and n2 are a majority"):
        best_survivor(folders, SEGMENT_BYTES)
    assert best_survivor(folders[:1], SEGMENT_BYTES)[1].lost == ["n2", "n3"]


def recover(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: str, *flags: str) -> Result:
    """Run `deskraft cluster recover --from source` for a stopped cluster of n1 to n3."""
    monkeypatch.setattr("deskraft.offline.recover.read_config", lambda _: config_for(tmp_path / "data"))
    monkeypatch.setattr("deskraft.offline.recover._refuse_running", lambda *_: None)
    monkeypatch.setattr(
        "deskraft.offline.recover.best_survivor", partial(best_survivor, segment_bytes=SEGMENT_BYTES)
    )
    return CliRunner().invoke(main, ["cluster", "recover", "--from", str(tmp_path / source), "--yes", *flags])


@pytest.mark.system
@pytest.mark.parametrize("source", ["data/n1", "data", "copy"])
def test_recovery_is_refused_if_majority_survives_in_directories_not_given_as_source(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, source: str
) -> None:
    """All three directories are intact, but n1 lacks the last booking. Backup directories from an earlier recovery are also present."""
    data = tmp_path / "data"
    folders = [directory_with_bookings(data, number, 1 if number == 1 else 2) for number in (1, 2, 3)]
    shutil.copytree(folders[0], tmp_path / "copy")
    for made in recovery.recover(
        best_survivor(folders[:1], SEGMENT_BYTES)[1], config_for(tmp_path / "other")
    ).directories:
        made.rename(data / f"{made.name}.old-0a1b2c3d")
    before = sorted(data.iterdir())
    result = recover(tmp_path, monkeypatch, source)
    assert result.exit_code == 1 and "nothing is lost: n1 and n2 and n3" in result.output, result.output
    result = recover(tmp_path, monkeypatch, "data/n1.old-0a1b2c3d")
    assert result.exit_code == 1 and "belong to different clusters" in result.output, result.output
    assert sorted(data.iterdir()) == before


@pytest.mark.slow
@pytest.mark.parametrize("other", [2, 4], ids=["in cluster.yml", "joined later"])
def test_recovery_prefers_longer_log_found_in_data_directory(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, other: int
) -> None:
    directory_with_bookings(tmp_path / "data", 1, 1, members=FIVE)
    directory_with_bookings(tmp_path / "data", other, 2, members=FIVE)
    result = recover(tmp_path, monkeypatch, "data/n1")
    assert result.exit_code == 0 and f"n{other} has the longest log" in result.output, result.output
    assert examine_directories([tmp_path / "data/n1"])[0].bookings == 2


def test_recovery_finds_members_current_disk_even_if_its_old_disk_is_present(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    folders = [directory_with_bookings(tmp_path, 1, 1), directory_with_bookings(tmp_path, 2, 1)]
    read_identity = data_directory.read_identity
    monkeypatch.setattr(
        data_directory, "read_identity", lambda *args: read_identity(*args[:-1], lambda: "e" * 32)
    )
    earlier = directory_with_bookings(tmp_path / "earlier", 2, 0)
    with pytest.raises(UnfitError, match="nothing is lost") as refused:
        best_survivor([*folders, earlier], SEGMENT_BYTES)
    assert all(report.proved for report in refused.value.examined)


@pytest.mark.system
def test_survivor_with_damaged_archive_still_provides_newest_entries(tmp_path: Path) -> None:
    folders = [tmp_path / "data" / name for name in ("n1", "n2")]
    for number, folder in enumerate(folders, 1):
        member = DirectoryBuilder(folder, number=number, bootstrapped=FIVE)
        member.world.do(RaiseVersion(2))
        member.book(0)
        member.world.now_ms += 9 * DAY_MS
        for _ in range(number):
            member.world.batch()
        segments.write(member.disk, 0, segments.content(member.disk, member.world.state.archive.view(), 0))
        member.snapshot()
        member.close()
    (folders[1] / segments.name_of(0)).write_bytes(b"bit rot")
    _, alone = best_survivor(folders[1:], SEGMENT_BYTES)
    assert alone.missing_segments == [0]
    for each in examine_directories(recovery.recover(alone, config_for(tmp_path / "alone")).directories):
        (fault,) = each.faults
        assert "is missing" in fault and fault.endswith("deskraft cluster give-up-segment 0")
    _, survivor = best_survivor(folders, SEGMENT_BYTES)
    assert survivor.node_id == "n2"
    made = recovery.recover(survivor, config_for(tmp_path / "data")).directories
    assert [(each.faults, each.bookings) for each in examine_directories(made)] == [([], 1)] * 3


def test_survivor_with_damaged_journal_is_skipped(tmp_path: Path) -> None:
    folders = [
        directory_with_bookings(tmp_path, 1, 1, members=FIVE),
        directory_with_bookings(tmp_path, 2, 2, members=FIVE),
    ]
    flip_bit(folders[1] / "journal-0000000001.seg", b"key-0")
    examined, survivor = best_survivor(folders, SEGMENT_BYTES)
    assert survivor.node_id == "n1" and [each.proved for each in examined] == [True, False]
    with pytest.raises(UnfitError, match="none of these"):
        best_survivor(folders[1:], SEGMENT_BYTES)


@pytest.mark.system
def test_recovered_cluster_has_the_state_and_refuses_old_members(tmp_path: Path) -> None:
    data = tmp_path / "data"
    folder = directory_with_bookings(data, 1, 2)
    (data / "n2").mkdir()
    (data / "n2" / "what-is-left").write_bytes(b"mine")
    before = contents(folder)
    _, survivor = best_survivor([folder], SEGMENT_BYTES)
    recovered = recovery.recover(survivor, config_for(data))

    assert [old.name for old, _ in recovered.kept] == ["n1", "n2"]
    (_, kept), (_, rest) = recovered.kept
    assert contents(kept) == before and (rest / "what-is-left").read_bytes() == b"mine"
    # Three new member directories and the two old directories that were set aside.
    assert len(list(data.iterdir())) == 5
    assert all(each.proved for each in examine_directories(recovered.directories))
    placed = set()
    for place in recovered.directories:
        content, identity = open_directory(place, place.name)
        assert len(content.state.bookings.by_id) == 2 and not content.state.accounts.sessions
        assert content.journal.membership.index == recovered.made.index == INDEX_STRIDE
        assert content.journal.membership.configuration.by_id[place.name].incarnation == identity.incarnation
        record = list(content.state.audit)[-1]
        assert (record.what, record.actor, record.index) == ("cluster-recovered", "", INDEX_STRIDE)
        assert f"from n1, entry {survivor.index} " in record.detail and "lost: n2, n3" in record.detail
        placed.add(content.journal.membership)
    (one,) = placed
    for seat in SEATS:
        dead = Introduction(seat.id, seat.incarnation, "f1", 2, seat.raft)
        assert check_admission(one, one, dead).code == "other-founding"


def test_recovery_changes_nothing_if_a_member_is_running(tmp_path: Path) -> None:
    data = tmp_path / "data"
    folder = directory_with_bookings(data, 1, 1)
    _, survivor = best_survivor([folder], SEGMENT_BYTES)
    before = contents(folder)
    running = RealDisk(data / "n3")
    with pytest.raises(StorageError, match="in use by a running node"):
        recovery.recover(survivor, config_for(data))
    running.close()
    assert sorted(path.name for path in data.iterdir()) == ["n1", "n3"] and contents(folder) == before


def test_recovery_changes_nothing_if_disk_fills_up(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    data = tmp_path / "data"
    folder = directory_with_bookings(data, 1, 1)
    _, survivor = best_survivor([folder], SEGMENT_BYTES)
    create = RealDisk.create

    def full(disk: RealDisk, name: str, zeroed_bytes: int = 0) -> object:
        if "n3" in str(disk._path):
            raise OSError(28, "No space left on device")
        return create(disk, name, zeroed_bytes)

    monkeypatch.setattr(RealDisk, "create", full)
    with pytest.raises(OSError, match="No space left"):
        recovery.recover(survivor, config_for(data))
    assert [path.name for path in data.iterdir()] == ["n1"]


def diverged_directory(data: Path, number: int, bookings: int) -> Path:
    """Create a marked directory. Its bookings differ from those of `directory_with_bookings`."""
    member = DirectoryBuilder(data / f"n{number}", number=number)
    for position in range(bookings):
        member.book(100 + position, FREE_CELL + position * HOUR)
    diverged_mark.add(member.disk, "1.2.3", 7)
    member.close()
    return member.folder


def test_verification_replays_diverged_directory_and_names_its_mark(tmp_path: Path) -> None:
    (report,) = examine_directories([diverged_directory(tmp_path, 1, 2)], SEGMENT_BYTES)
    assert report.bookings == 2
    assert any("diverged.mark" in note and "release 1.2.3, entry 7, " in note for note in report.notes)


def test_diverged_directory_counts_as_lost_if_another_is_intact(tmp_path: Path) -> None:
    """The diverged directory has the longer log, contradicts the other, and would complete a majority."""
    folders = [diverged_directory(tmp_path, 1, 3), directory_with_bookings(tmp_path, 2, 2)]
    for order in (folders, folders[::-1]):
        reports, survivor = best_survivor(order, SEGMENT_BYTES)
        assert (survivor.node_id, survivor.lost, survivor.keeps_sessions) == ("n2", ["n1", "n3"], False)
        assert "not used, because another folder is intact" in reports[order.index(folders[0])].notes


def test_diverged_majority_is_recovered_because_it_cannot_start(tmp_path: Path) -> None:
    folders = [diverged_directory(tmp_path, number, number) for number in (1, 2)]
    assert best_survivor(folders, SEGMENT_BYTES)[1].node_id == "n2"


@pytest.mark.slow
@pytest.mark.parametrize("other", ["damaged", "empty"])
def test_diverged_directory_is_used_with_a_warning_if_no_other_has_intact_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, other: str
) -> None:
    data = tmp_path / "data"
    diverged_directory(data, 1, 1)
    if other == "damaged":
        flip_bit(directory_with_bookings(data, 2, 2) / data_directory.IDENTITY, b"test")
    else:
        with closing(RealDisk(data / "n2")) as disk:
            data_directory.read_identity(disk, "test", "n2", BOOTSTRAPPED)
    result = recover(tmp_path, monkeypatch, "data")
    assert result.exit_code == 0 and "DIVERGED: the state of n1 differed" in result.output, result.output
    (report,) = examine_directories([data / "n1"])
    assert (report.bookings, report.diverged) == (1, "")


@pytest.mark.slow
def test_recovery_names_the_marks_in_json(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    folder = diverged_directory(tmp_path / "data", 1, 1)
    result = recover(tmp_path, monkeypatch, "data", "--json")
    assert json.loads(result.stdout)["diverged"][str(folder)].startswith("release 1.2.3, entry 7, ")
