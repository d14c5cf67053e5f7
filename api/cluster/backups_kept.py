"""How many backups a new schedule keeps if the request gives no number."""

from deskraft.api.core.problems import ApiError
from deskraft.node.config.backups import DEFAULT_KEPT
from deskraft.statemachine.cluster.backups.rules import audited_schedules
from deskraft.statemachine.cluster.flags import BACKUPS_CHOSEN
from deskraft.statemachine.state import State


def default_kept(state: State, folder: str) -> int:
    """Return a number that deletes no backup which the latest schedule, or the folder's latest, has kept.

    Turning backups off deletes the schedule, so earlier schedules come from the audit log. Raises `ApiError`
    if the latest one has left that log.
    """
    schedules = [*audited_schedules(state), *state.backup_schedule]
    has_lost_records = len(state.audit) < state.audit.count
    if not schedules and has_lost_records and BACKUPS_CHOSEN in state.cluster_flags:
        detail = "The number of backups that were kept before is not known. Give `keep`, or --keep."
        raise ApiError("invalid-body", detail, errors=[("/backups/keep", "is needed")])
    in_folder = [schedule for schedule in schedules if schedule.folder.rstrip("/") == folder.rstrip("/")]
    return max([DEFAULT_KEPT, *(schedule.keep for schedule in schedules[-1:] + in_folder[-1:])])
