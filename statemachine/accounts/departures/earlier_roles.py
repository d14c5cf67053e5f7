"""The step into rules version 12: find the staff roles of leavers who are within their seven days.

Earlier rules revoked the roles after an administrator's last day, so only the audit log still has them.
"""

from msgspec.structs import replace

from deskraft.statemachine.accounts.departures.rules import DEPARTURE_WORK
from deskraft.statemachine.limits import DESKS_HELD_MS, MAX_AUDIT_DETAIL_CHARS
from deskraft.statemachine.store.tables import ApplyContext, Tables

# The step takes one entry, so it reads only the newest records, and stops at this many leavers with a role.
RECORDS_READ = 20_000
LEAVERS_RECALLED = 200
RECORDS_PER_WORK = 8


def recall(tables: Tables, context: ApplyContext) -> None:
    """Store the roles that an administrator's last day has revoked, so that unblocking gives them back.

    The search goes back in time, and ends at an evicted record, which may have taken a role away.
    """
    departures = tables.departures
    if not departures.holding:
        return
    revoked_ids: set[str] = set()
    closed_ids: set[str] = set()
    leavers = 0
    for age in range(RECORDS_READ):
        record = tables.audit.numbered(tables.audit.count - age)
        if record is None or leavers == LEAVERS_RECALLED:
            return
        context.work += age % RECORDS_PER_WORK == 0
        if record.what in ("space-retired", "space-deleted"):
            closed_ids.add(record.subject)
        if record.what != "staff-changed" or record.subject not in departures.holding:
            continue
        departure = departures.by_user[record.subject]
        if record.subject in revoked_ids:
            revoked_ids.remove(record.subject)
            leavers += 1
            context.work += DEPARTURE_WORK
            if len(record.detail) < MAX_AUDIT_DETAIL_CHARS:  # A truncated id may be another space's.
                staff_of = tuple(space_id for space_id in record.detail.split() if space_id not in closed_ids)
                departures.put(replace(departure, staff_of=staff_of))
        elif not (record.actor or departure.by_list) and record.at_ms + DESKS_HELD_MS == departure.due_ms:
            revoked_ids.add(record.subject)
