"""Determines whether the log's tail can still contain data of erased users; see `node.storage.erasure`."""

from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ENTRY_PREFIX
from deskraft.statemachine.protocol import decode_batch
from deskraft.statemachine.state import State

# This long after a user's erasure, none of their requests can still reach the log; a request lasts only
# seconds.
SETTLED_MS = 60_000


def settled_ms(journal: RaftLog, state: State, index: int) -> int:
    """Return the latest log time T such that users erased by T have no data from entry `index - 1` on."""
    if index <= journal.first_index:
        # Entry `index - 1` was trimmed from memory, so the result is unknown until the next entry is applied.
        return 0
    for command, _, _ in (journal.entry_at(index - 1), journal.entry_at(index)):
        # Only command batches can contain personal data.
        if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:
            return decode_batch(command[1:]).stamp_ms - SETTLED_MS
    return state.now_ms - SETTLED_MS


def wants_entry(journal: RaftLog, state: State) -> bool:
    """Return whether an idle log needs a new entry so that a snapshot at its end contains no erased data.

    The leader calls this SETTLED_MS after the last erasure.
    """
    return settled_ms(journal, state, journal.last_index) < state.accounts.erased_at_ms[-1]
