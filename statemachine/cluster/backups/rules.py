"""The rule for setting the backup schedule, by administrators. Setting the current value is a no-op and is not audited."""

import re

from deskraft.statemachine.accounts.audit import rules as audit
from deskraft.statemachine.accounts.audit.model import ActNoted
from deskraft.statemachine.cluster.backups.model import (
    LOCATION_PATTERN,
    BackupSchedule,
    ScheduleBackups,
    SeedBackups,
)
from deskraft.statemachine.cluster.flags import BACKUPS_CHOSEN
from deskraft.statemachine.limits import (
    MAX_BACKUP_FOLDER_CHARS,
    MAX_BACKUP_MINUTES,
    MAX_BACKUPS_KEPT,
    MIN_BACKUP_MINUTES,
)
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.registry import rule
from deskraft.statemachine.store.tables import ApplyContext, Tables

OFF = ScheduleBackups(every_minutes=0, keep=0, folder="")
_AUDITED = re.compile(r"every (\d+) minutes to (.*), (\d+) kept", re.DOTALL)


@rule(ScheduleBackups, step_up=True, grows=False)
def schedule_backups(
    tables: Tables, context: ApplyContext, envelope: Envelope, command: ScheduleBackups
) -> Outcome:
    """Set or disable the backup schedule. Administrators only."""
    actor_id = tables.accounts.sessions[envelope.session_id].user_id
    if tables.accounts.users[actor_id].role != "admin":
        return context.refuse("forbidden")
    return _schedule(tables, context, actor_id, command)


@rule(SeedBackups, session=False, grows=False)
def seed_backups(tables: Tables, context: ApplyContext, _: Envelope, command: SeedBackups) -> Outcome:
    """Set the initial backup schedule, with no actor, unless a schedule was ever set or disabled."""
    if BACKUPS_CHOSEN in tables.cluster_flags:
        return Outcome("ok", context.index, len(context.events))
    seed = command.schedule
    return _schedule(tables, context, "", ScheduleBackups(seed.every_minutes, seed.keep, seed.folder))


def _schedule(tables: Tables, context: ApplyContext, actor_id: str, command: ScheduleBackups) -> Outcome:
    if command != OFF and not (
        MIN_BACKUP_MINUTES <= command.every_minutes <= MAX_BACKUP_MINUTES
        and 1 <= command.keep <= MAX_BACKUPS_KEPT
        and re.match(LOCATION_PATTERN, command.folder)
        and len(command.folder) <= MAX_BACKUP_FOLDER_CHARS
    ):
        return context.refuse("malformed")
    tables.set_flag(BACKUPS_CHOSEN, on=True)
    new_schedule = (
        [] if command == OFF else [BackupSchedule(command.every_minutes, command.keep, command.folder)]
    )
    if new_schedule == tables.backup_schedule:
        return Outcome("ok", context.index, len(context.events))
    tables.backup_schedule = new_schedule
    what = "backups-scheduled" if new_schedule else "backups-ended"
    position = context.record(ActNoted(what, context.now_ms))
    detail = (
        f"every {command.every_minutes} minutes to {command.folder}, {command.keep} kept"
        if new_schedule
        else ""
    )
    audit.record(tables, context.index, position, actor_id, what, "", detail)
    return Outcome("ok", context.index, position)


def audited_schedules(tables: Tables) -> list[BackupSchedule]:
    """Return the schedules that the audit log still has, oldest first."""
    details = (record.detail for record in tables.audit if record.what == "backups-scheduled")
    matches = filter(None, map(_AUDITED.fullmatch, details))
    return [BackupSchedule(int(match[1]), int(match[3]), match[2]) for match in matches]
