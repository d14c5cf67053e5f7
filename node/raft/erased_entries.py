"""Tracks the first log entry from which no data of erased users remains: see `node.storage.erasure`."""

from __future__ import annotations

from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import ENTRY_PREFIX
from deskraft.statemachine.protocol import decode_batch
from deskraft.statemachine.state import State

SETTLED_MS = 60_000  # a request lives for seconds


def settled_ms(journal: RaftLog, state: State, index: int) -> int:
    """The log time up to which erased users have no data in the entry before `index` or any later one."""
    if index <= journal.first_index:
        return 0  # the entry before is no longer in memory: after the next one it will be
    for command, _, _ in (journal.entry_at(index - 1), journal.entry_at(index)):
        if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:  # others are of no person
            return decode_batch(command[1:]).stamp_ms - SETTLED_MS
    return state.now_ms - SETTLED_MS


def wants_entry(journal: RaftLog, state: State) -> bool:
    """Whether an idle log needs a new entry, SETTLED_MS after the last erasure, so that a snapshot at its tail is free of the erased data."""
    return settled_ms(journal, state, journal.last_index) < state.accounts.erased_at_ms[-1]
