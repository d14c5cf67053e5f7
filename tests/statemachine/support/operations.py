"""Commands that configure backups and keys."""

from deskraft.statemachine.accounts.sso_settings.model import Sealed
from deskraft.statemachine.cluster.backups.model import BackupSchedule, ScheduleBackups, SeedBackups
from deskraft.statemachine.cluster.keys.model import (
    DataKey,
    SigningKey,
)

DAILY = ScheduleBackups(1_440, 7, "/var/backups/deskraft")


SEED = SeedBackups(BackupSchedule(60, 3, "s3://backups/deskraft"))


A, B, C = (DataKey("storage.1", Sealed((("1", box),), (), b"")) for box in (b"a", b"b", b"c"))


def key(name: str) -> SigningKey:
    return SigningKey(name, "EdDSA", b"box", 1000)
