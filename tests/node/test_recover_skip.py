"""Tests of `recover --skip`, which reports and skips only those steps of log entries that raise an exception."""

import time
from functools import partial
from unittest.mock import patch

import pytest
from msgspec.structs import replace

from deskraft.node.backup import recovery, skipping
from deskraft.node.backup.recovery import UnfitError, best_survivor
from deskraft.node.backup.verify import examine_directories, examine_directory
from deskraft.node.failed_steps import current_step
from deskraft.node.storage import new_cluster, snapshot_files
from deskraft.node.storage.read_only_disk import ReadOnlyDisk
from deskraft.node.storage.wal import SegmentedLog
from deskraft.statemachine.accounts.login_throttle import rules as login_throttle
from deskraft.statemachine.accounts.users import erasure
from deskraft.statemachine.archive import sweep
from deskraft.statemachine.booking.bookings import rules as bookings
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.booking.waitlist.store import WaitlistStore
from deskraft.statemachine.cluster.upgrades.model import RaiseVersion
from deskraft.statemachine.delivery.sinks import rules as sinks
from deskraft.statemachine.event_log import EventLog
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.registry import REGISTERED
from deskraft.statemachine.steps import ERASURE, EXPIRY, FEED_OVERFLOW, SWEEP
from deskraft.statemachine.versions import VERSIONS
from scripts.tools.model.builders import FREE_CELL, HOUR, World
from tests.node.support.data_directories import SEGMENT_BYTES, DirectoryBuilder, config_for, contents


def members(data, history, version=1, count=3):
    """Create `count` member directories whose logs all contain `history`. Return the directories and the last log index."""
    for number in range(1, count + 1):
        member = DirectoryBuilder(data / f"n{number}", number=number)
        for each in range(2, version + 1):
            assert member.world.do(RaiseVersion(each)).ok
        member.book(0)
        member.snapshot()
        history(member.world)
        member.close()
    return sorted(data.iterdir()), member.journal.last_index


def booking(world, name, hours):
    command = world.booking(name, start=FREE_CELL + hours * HOUR)
    return world.envelope(command, key=name, keep_ms=KEEP_CLIENT_KEY_MS, session="s-ann")


def with_a_bad_booking(world):
    world.batch(booking(world, "before", 1), booking(world, "bad", 2), booking(world, "after", 3))
    world.batch(booking(world, "later", 4))


def fail(*_):
    raise KeyError("planted")


def plant_in_booking(monkeypatch, defect=fail):
    """Make `BookSeat` call `defect` after it has changed the state, for booking IDs that start with "bad"."""

    def rule(tables, context, envelope, command):
        outcome = bookings.book_seat(tables, context, envelope, command)
        if command.booking_id.startswith("bad"):
            defect()
        return outcome

    monkeypatch.setitem(REGISTERED, BookSeat, replace(REGISTERED[BookSeat], apply=rule))


def recovered(folders, **options):
    """Run the recovery, and return a `World` over the state in the first new member's snapshot."""
    _, survivor = best_survivor(folders, SEGMENT_BYTES, **options)
    # Writing and scanning journal segments of the real size would take most of the time.
    with patch.object(new_cluster, "SegmentedLog", partial(SegmentedLog, segment_bytes=SEGMENT_BYTES)):
        made = recovery.recover(survivor, config_for(folders[0].parent)).directories
    assert [each.faults for each in examine_directories(made, SEGMENT_BYTES)] == [[]] * 3
    with ReadOnlyDisk(made[0]) as disk:
        _, state = snapshot_files.load(disk, snapshot_files.published(disk)[-1])
    world = World(state, populated=False)
    world.now_ms, world.requests = state.now_ms, 1000
    return world


def audited(world, what):
    return [(each.subject, each.detail) for each in world.state.audit if each.what == what]


@pytest.mark.system
@pytest.mark.parametrize("version", VERSIONS)
def test_recovery_skips_only_the_failing_command(tmp_path, monkeypatch, version):
    folders, last = members(tmp_path, with_a_bad_booking, version)
    plant_in_booking(monkeypatch)
    world = recovered(folders, skip={(last - 1, 1)})
    state = world.state
    assert list(state.bookings.by_id) == ["b0", "before", "after", "later"]
    assert state.version == version
    assert set(state.accounts.sessions) == {"s-root", "s-ann", "s-bob"}
    assert audited(world, "step-skipped") == [(f"{last - 1}.1", "the command BookSeat of user ann: KeyError")]
    assert world.batch(booking(world, "bad", 2))[0].code == "malformed", "a retry must not run the rule"
    assert world.book("good", start=FREE_CELL + 2 * HOUR).ok


def test_recovery_skip_list_must_name_exactly_the_operations_that_raise(tmp_path, monkeypatch):
    def history(world):
        world.batch(booking(world, "bad-1", 1))
        world.batch(booking(world, "good", 2), booking(world, "bad-2", 3))

    folders, last = members(tmp_path, history)
    plant_in_booking(monkeypatch)
    before = [contents(folder) for folder in folders]
    both = {(last - 1, 0), (last, 1)}
    for skip in (set(), {(last - 1, 0)}, {*both, (last, 0)}):
        with pytest.raises(UnfitError, match=f"repeat with --skip {last - 1}.0 --skip {last}.1 "):
            best_survivor(folders, SEGMENT_BYTES, skip=skip)
    (fault,) = examine_directory(folders[0], SEGMENT_BYTES).faults
    assert f"entry {last - 1}.0 (the command BookSeat of user ann) raises KeyError" in fault
    assert [contents(folder) for folder in folders] == before
    assert list(recovered(folders, skip=both).state.bookings.by_id) == ["b0", "good"]


@pytest.mark.slow
def test_successful_command_cannot_be_skipped(tmp_path):
    folders, last = members(tmp_path, with_a_bad_booking)
    for position in ((last, 0), (last, 99), (last + 1, 0)):
        with pytest.raises(UnfitError, match="may have been acknowledged"):
            best_survivor(folders, SEGMENT_BYTES, skip={position})


@pytest.mark.slow
def test_recovery_error_truncates_long_list_of_failing_operations(tmp_path, monkeypatch):
    folders, last = members(tmp_path, lambda w: w.batch(*(booking(w, f"bad{n}", n) for n in range(1, 5))))
    plant_in_booking(monkeypatch)
    monkeypatch.setattr(skipping, "MAX_UNNAMED_FAILURES", 1)
    with pytest.raises(UnfitError, match=rf"--skip {last}.0 --skip {last}.1 \("):
        best_survivor(folders, SEGMENT_BYTES, skip=set())
    assert len(best_survivor(folders, SEGMENT_BYTES, skip={(last, n) for n in range(4)})[1].skipped) == 4


def test_recovery_can_skip_command_that_hangs(tmp_path, monkeypatch):
    folders, last = members(tmp_path, with_a_bad_booking, count=1)
    plant_in_booking(monkeypatch, lambda: time.sleep(30))
    monkeypatch.setattr(skipping, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(skipping, "NAMED_STALL_SECONDS", 0.1)
    skip = {(last - 1, 1)}
    with skipping.interrupting_hangs(skip):
        _, survivor = best_survivor(folders, SEGMENT_BYTES, skip=skip)
    assert [each.kind for each in survivor.skipped] == ["NoProgressError"]


@pytest.mark.system
@pytest.mark.parametrize("version", VERSIONS)
def test_timer_skipped_by_recovery_stays_suspended_until_resumed(tmp_path, monkeypatch, version):
    def history(world):
        assert world.do(JoinWaitlist("w1", world.booking("wanted")), session="s-bob").ok
        world.now_ms = (FREE_CELL + 1) * CELL_MS
        world.batch(booking(world, "beside", 2))

    folders, last = members(tmp_path, history, version)
    with monkeypatch.context() as defect:
        defect.setattr(WaitlistStore, "drop", fail)
        with pytest.raises(UnfitError, match=rf"entry {last}.2 \(the waiter timer w:w1\) raises KeyError"):
            best_survivor(folders, SEGMENT_BYTES)
        world = recovered(folders, skip={(last, 2)})
        assert world.state.version == max(version, 3)
        assert "beside" in world.state.bookings.by_id
        assert "w:w1" not in world.state.timers.due_ms
        assert world.book("next", start=FREE_CELL + 3 * HOUR).ok
    with pytest.raises(UnfitError, match="folders of a majority"):
        best_survivor(folders[:1], SEGMENT_BYTES, resume=True)
    world = recovered(folders, resume=True)
    assert audited(world, "step-resumed") == [("test", "the waiter timer w:w1")]
    assert "w1" in world.state.waitlist.by_id
    assert world.book("next", start=FREE_CELL + 3 * HOUR).ok
    assert "w1" not in world.state.waitlist.by_id
    with pytest.raises(UnfitError, match="nothing is suspended"):
        best_survivor(folders, SEGMENT_BYTES, resume=True)


@pytest.mark.parametrize(
    ("subject", "module", "function"),
    [
        (EXPIRY, login_throttle, "expire"),
        (ERASURE, erasure, "erase_bookings"),
        (SWEEP, sweep, "sweep"),
        (FEED_OVERFLOW, sinks, "make_room"),
    ],
)
def test_recovery_identifies_failing_maintenance_task_and_keeps_it_suspended(
    monkeypatch, subject, module, function
):
    def prepared():
        world = World()
        world.now_ms += 1
        if subject == ERASURE:
            world.state.accounts.erasing["bob"] = None
        return world

    broken, world = prepared(), prepared()
    monkeypatch.setattr(module, function, fail)
    with pytest.raises(KeyError):
        broken.book("b1")
    step = current_step(broken.state)
    assert step.what == f"the {subject}"
    world.state.steps.skip = {(step.entry, step.position)}
    assert world.book("b1").ok
    world.now_ms += 1
    assert world.book("b2", "A2").ok
    assert list(world.state.timers.suspended) == [subject]
    assert world.state.due_ms is None or world.state.due_ms > world.now_ms, "the leader would never rest"
    assert current_step(world.state) is None


def test_recovery_cannot_skip_exception_raised_while_finalising_log_entry(tmp_path, monkeypatch):
    folders, _ = members(tmp_path, with_a_bad_booking, count=1)
    monkeypatch.setattr(EventLog, "extend", fail)
    with pytest.raises(UnfitError) as refused:
        best_survivor(folders, SEGMENT_BYTES)
    assert "cannot be skipped" in refused.value.examined[0].faults[0]
