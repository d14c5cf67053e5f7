"""The backup schedule, and the commands that change it. The leader takes the backups."""

from __future__ import annotations

from deskraft.statemachine.record import Record

# An absolute path, or a bucket of S3 with an optional prefix. Address and credentials of the storage are no part of the state.
LOCATION_PATTERN = r"^(/|s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/|$))"


class BackupSchedule(Record, frozen=True):
    """A backup every so many minutes, into a folder or bucket, by whichever member leads then, which keeps the newest there."""

    every_minutes: int
    keep: int
    folder: str


class ScheduleBackups(Record, frozen=True, tag=78):
    """Make backups by that schedule from now on. With 0 for `every_minutes` and `keep`, and no folder: backups are off."""

    every_minutes: int
    keep: int
    folder: str


class SeedBackups(Record, frozen=True, tag=131):
    """The schedule of `bootstrap.backup` in cluster.yml. It counts only where none was ever set or ended. Proposed by the leader alone."""

    schedule: BackupSchedule


BackupCommand = ScheduleBackups | SeedBackups
