"""The backup schedule and the commands that change it. The leader takes the backups."""

from deskraft.statemachine.record import Record

# Matches an absolute path, or an S3 bucket with an optional prefix. The storage endpoint and credentials are not in the state.
LOCATION_PATTERN = r"^(/|s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/|$))"


class BackupSchedule(Record, frozen=True):
    """The backup schedule: every `every_minutes`, the leader writes a backup to `folder` (a path or bucket) and keeps the newest `keep`."""

    every_minutes: int
    keep: int
    folder: str


class ScheduleBackups(Record, frozen=True, tag=78):
    """Set the backup schedule. Zero for `every_minutes` and `keep`, with an empty `folder`, disables scheduled backups."""

    every_minutes: int
    keep: int
    folder: str


class SeedBackups(Record, frozen=True, tag=131):
    """Set the initial schedule from `bootstrap.backup` in cluster.yml. Proposed only by the leader.

    Ignored if a schedule was ever set or disabled.
    """

    schedule: BackupSchedule


BackupCommand = ScheduleBackups | SeedBackups
