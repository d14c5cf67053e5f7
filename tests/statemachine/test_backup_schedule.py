"""Tests of the automatic backup schedule, which administrators set and snapshots preserve."""

import pytest

from deskraft.statemachine.cluster.backups.model import BackupSchedule, ScheduleBackups
from deskraft.statemachine.cluster.backups.rules import OFF
from deskraft.statemachine.state import restore
from scripts.tools.model.builders import World
from tests.statemachine.support.operations import DAILY


def test_admin_sets_schedule_and_it_survives_restore() -> None:
    made = World()
    assert made.do(DAILY, session="s-ann").code == "forbidden" and made.state.backup_schedule == []
    for _ in range(2):  # Setting the same schedule again succeeds too.
        assert made.do(DAILY, session="s-root").ok
    restored = restore(made.state.freeze().chunks())
    assert restored.backup_schedule == [BackupSchedule(1_440, 7, "/var/backups/deskraft")]
    assert restored.checksum() == made.state.checksum()
    assert made.do(OFF, session="s-root").ok and made.state.backup_schedule == []
    result = [(each.what, each.detail) for each in made.state.audit]
    assert result[-2:] == [
        ("backups-scheduled", "every 1440 minutes to /var/backups/deskraft, 7 kept"),
        ("backups-ended", ""),
    ]


@pytest.mark.parametrize(
    "wrong",
    [
        ScheduleBackups(0, 7, "/b"),
        ScheduleBackups(50_000, 7, "/b"),
        ScheduleBackups(60, 0, "/b"),
        ScheduleBackups(60, 10_001, "/b"),
        ScheduleBackups(60, 7, "b"),
        ScheduleBackups(60, 7, "/" + "b" * 500),
    ],
)
def test_invalid_backup_schedule_is_malformed(wrong: ScheduleBackups) -> None:
    assert World().do(wrong, session="s-root").code == "malformed"
