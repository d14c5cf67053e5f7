"""Evicts the waitlist entries of blocked users when a full waitlist needs room for a new entry."""

from collections.abc import Sequence

from deskraft.statemachine.booking.waitlist.model import WaitingEnded, WaitlistEntry
from deskraft.statemachine.store.tables import ApplyContext, Tables

ENTRIES_PER_WORK = 4  # Waitlist entries examined per work unit.
DROP_WORK = 10


def displace_blocked(tables: Tables, context: ApplyContext, *queues: tuple[Sequence[str], int]) -> bool:
    """End just enough waitlist entries of blocked users, newest first. Return False, and change nothing, if there are too few.

    Each queue is a pair of entry ids and the number of entries to remove. Entries removed for one queue also count for later queues.
    """
    displaced: dict[str, WaitlistEntry] = {}
    for entry_ids, excess in queues:
        if len(displaced) >= excess:
            continue
        context.work += len(entry_ids) // ENTRIES_PER_WORK
        for entry_id in reversed(entry_ids):
            entry = tables.waitlist.by_id[entry_id]
            account_status = tables.accounts.statuses.get(entry.user_id)
            if account_status is not None and account_status.blocked_at_ms:
                displaced[entry_id] = entry
                if len(displaced) >= excess:
                    break
        else:
            return False
    for entry in displaced.values():
        context.work += DROP_WORK
        tables.waitlist.drop(entry)
        context.record(WaitingEnded(entry, "left", context.now_ms))
    return True
