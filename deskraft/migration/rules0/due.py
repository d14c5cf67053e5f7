from __future__ import annotations

from deskraft.migration.rules0.checkin import nobody_came
from deskraft.migration.rules0.events import WaitingEnded
from deskraft.migration.rules0.limits import MAX_DUE_PER_ENTRY
from deskraft.migration.rules0.notifications import remind
from deskraft.migration.rules0.table_dues import REMINDER_DUE, WAITER_DUE
from deskraft.migration.rules0.tables import Entry, Tables


def carry_out(tables: Tables, entry: Entry) -> None:
    for _ in range(MAX_DUE_PER_ENTRY):
        due = tables.next_due(entry.now_ms)
        if due is None:
            return
        subject_id = due[len(WAITER_DUE) :]
        if due.startswith(WAITER_DUE):
            waiter = tables.waiters[subject_id]
            tables.drop_waiter(waiter)
            if waiter.status == "waiting":
                entry.record(WaitingEnded(waiter, "expired", entry.now_ms))
        elif due.startswith(REMINDER_DUE):
            remind(tables, entry, subject_id)
        else:
            nobody_came(tables, entry, subject_id)
