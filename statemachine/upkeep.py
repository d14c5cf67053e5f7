"""Fires the timers that are due.

Time comes only from the log: timers fire on an entry's timestamp, never on a local clock. The leader makes an empty entry when
something is due and no other entry comes (`node/raft/core.py`), and `carry_out` fires the timers due at the stamp of *any* entry,
before its commands: so each fires once, on every member at the same index, under any leader. At most MAX_DUE_PER_ENTRY timers fire in
one entry, and from version 3 on no more than its work budget allows (`budget.py`); the rest stay due, and the leader proposes another entry.
"""

from __future__ import annotations

from deskraft.statemachine.accounts.deletion import rules as deletion
from deskraft.statemachine.booking.approval.rules import lapse
from deskraft.statemachine.booking.checkin.rules import nobody_came
from deskraft.statemachine.booking.front_desk.rules import forget_guest
from deskraft.statemachine.booking.waitlist import rechecks
from deskraft.statemachine.booking.waitlist.model import WaitingEnded
from deskraft.statemachine.booking.waitlist.rules import serve_postponed
from deskraft.statemachine.delivery.notifications import bursts
from deskraft.statemachine.delivery.notifications.rules import remind
from deskraft.statemachine.limits import MAX_DUE_PER_ENTRY
from deskraft.statemachine.store.tables import ApplyContext, Tables
from deskraft.statemachine.store.timers import (
    BURST_DUE,
    GUEST_DUE,
    LAPSE_DUE,
    POSTPONED_DUE,
    RECHECK_DUE,
    REMINDER_DUE,
    REQUEST_DUE,
    SECURITY_DUE,
    WAITER_DUE,
)


def carry_out(tables: Tables, context: ApplyContext) -> None:
    """Do what is due, the earliest first."""
    for _ in range(MAX_DUE_PER_ENTRY):
        first = tables.timers.first()
        if first is None or first[0] > context.now_ms or context.exhausted:
            return
        due = first[1]
        subject_id = due[len(WAITER_DUE) :]
        if not tables.steps.upkeep(due):
            if due.startswith(RECHECK_DUE):
                # Only this recheck is given up: left in place, it would hold up that day's waitlist for ever.
                tables.waitlist.drop_recheck(subject_id)
                tables.timers.resume(due)
            continue
        if due.startswith(WAITER_DUE):
            waiter = tables.waitlist.by_id[subject_id]
            tables.waitlist.drop(waiter)
            if waiter.status == "waiting":
                context.record(WaitingEnded(waiter, "expired", context.now_ms))
        elif due.startswith(REMINDER_DUE):
            remind(tables, context, subject_id)
        elif due.startswith(GUEST_DUE):
            forget_guest(tables, context, subject_id)
        elif due.startswith(SECURITY_DUE):
            tables.security.expire(subject_id, context.now_ms)
        elif due == LAPSE_DUE:
            deletion.sweep(tables, context)
        elif due.startswith(REQUEST_DUE):
            lapse(tables, context, subject_id)
        elif due.startswith(BURST_DUE):
            bursts.notify(tables, context, subject_id)
        elif due.startswith(POSTPONED_DUE):
            serve_postponed(tables, context, tables.waitlist.by_id[subject_id])
        elif due.startswith(RECHECK_DUE):
            rechecks.resume(tables, context, subject_id)
        else:
            nobody_came(tables, context, subject_id)
