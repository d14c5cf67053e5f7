"""A blocked user keeps their waitlist entries only until a full waitlist needs the space."""

from __future__ import annotations

from collections.abc import Sequence

from deskraft.statemachine.booking.waitlist.model import WaitingEnded, WaitlistEntry
from deskraft.statemachine.store.tables import ApplyContext, Tables

ENTRIES_PER_WORK = 4  # examined
DROP_WORK = 10


def displace_blocked(tables: Tables, context: ApplyContext, *queues: tuple[Sequence[str], int]) -> bool:
    """End just enough entries of blocked users, the newest first. Returns False, and changes nothing, if there are too few.

    Each queue is the ids of its entries and how many of them must go. What goes for one queue also counts for the later ones.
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
