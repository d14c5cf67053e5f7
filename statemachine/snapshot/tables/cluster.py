"""The snapshot tables of the cluster's settings and keys."""

from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.statemachine.cluster.flags import FLAGS
from deskraft.statemachine.cluster.keys.model import DataKey, SigningKey
from deskraft.statemachine.cluster.organisation.model import Organisation
from deskraft.statemachine.snapshot.frames import require
from deskraft.statemachine.snapshot.personal_data import NOT_PERSONAL
from deskraft.statemachine.snapshot.tables.registry import table
from deskraft.statemachine.store.frozen_view import listed
from deskraft.statemachine.store.tables import Tables


@table("backup_schedule", BackupSchedule, lambda tables, _: listed(tables.backup_schedule), NOT_PERSONAL)
def _load_backup_schedule(tables: Tables, schedule: BackupSchedule) -> None:
    require(not tables.backup_schedule, "duplicate backup schedule")
    tables.backup_schedule = [schedule]


@table("organisation", Organisation, lambda tables, _: listed(tables.organisations), NOT_PERSONAL)
def _load_organisation(tables: Tables, organisation: Organisation) -> None:
    require(not tables.organisations, "duplicate organisation")
    tables.organisations = [organisation]


@table("cluster_flags", str, lambda tables, _: listed(tables.cluster_flags), NOT_PERSONAL)
def _load_cluster_flag(tables: Tables, flag: str) -> None:
    require(flag in FLAGS and flag not in tables.cluster_flags, "unknown or duplicate flag")
    tables.set_flag(flag, on=True)


@table("suspended_steps", str, lambda tables, _: listed(tables.timers.suspended), NOT_PERSONAL)
def _load_suspended(tables: Tables, subject: str) -> None:
    require(subject not in tables.timers.suspended, "duplicate suspension")
    tables.timers.suspend(subject)


@table("data_keys", DataKey, lambda tables, _: listed(tables.data_keys.values()), NOT_PERSONAL)
def _load_data_key(tables: Tables, key: DataKey) -> None:
    require(key.id not in tables.data_keys, "duplicate data key")
    tables.data_keys[key.id] = key


@table("signing_keys", SigningKey, lambda tables, _: listed(tables.signing_keys), NOT_PERSONAL)
def _load_signing_key(tables: Tables, key: SigningKey) -> None:
    require(all(existing.id != key.id for existing in tables.signing_keys), "duplicate signing key")
    tables.signing_keys.append(key)
