"""Compares the state itself between members, row by row, not only the applied entries.

**Why.** Memory errors and bugs change rows without an entry. No digest that is kept up to date by the entries can see that, and the next
snapshot would hand the wrong row on. CockroachDB's consistency checker and etcd's corruption check exist for the same reason.

**How.** All members *walk* the rows of a frozen view of the state as of the same log index and exchange the hash
(`node.raft.digest_check` says what a difference leads to). The indexes follow from the log and the state alone:

- each multiple of `entries_between`, which grows with the state, so that a walk is over before the next is due;
- whatever index a cluster at rest stands at, every CHECK_AT_REST_SECONDS. There the same index gets a new value each time.

A member that is still walking when the next index comes passes it over; one that was restarted or installed a snapshot joins at the next.

**What it cannot do.** Until the next comparison a wrong row is served, and a leader may send it to others in a snapshot. If that makes a
majority wrong before any comparison, the right ones are taken for the wrong ones.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from deskraft.node.raft.digest_check import DigestCheck
from deskraft.statemachine.state import FrozenState, State

CHECK_EVERY_ENTRIES = 256  # in a small state
CHECK_AT_REST_SECONDS = 300.0
SMALL_ROWS = 16_384  # from here on comparisons are rarer, so that each entry pays for at most 64 rows, less than 0.1 ms
SHORT_WALK_ROWS = 1_024  # about two chunks
STEPS_PER_CHUNK = 8  # of a longer walk, while it has time


def entries_between(state: State) -> int:
    """How many entries lie between two comparisons: 256 times a power of two, so that members that differ about the size of the state share
    every other index. Up to two million rows it is less than lie between two snapshots.
    """
    rows = (
        len(state.accounts.users)
        + len(state.bookings.by_id)
        + len(state.idempotency.outcomes)
        + len(state.feed)
        + len(state.security.records)
    )
    return CHECK_EVERY_ENTRIES << (rows // SMALL_ROWS).bit_length()


class ConsistencyCheck:
    """Decides when the state is frozen for a comparison, and takes the hash. The walk is the driver's: `node.pipeline`."""

    def __init__(self, state: Callable[[], State], is_alone: Callable[[], bool], hashes: DigestCheck) -> None:
        self._state = state
        self._is_alone = is_alone  # nobody is there to compare with
        self._rests_at, self._rests_since = 0, 0.0  # index and time
        self._walking = 0  # the index of the view that is being walked; 0: none is
        self._view: FrozenState | None = None
        self.hashes = hashes

    def applied(self, index: int) -> None:
        """An entry has been applied, and the next has not."""
        if index % entries_between(self._state()) == 0:
            self._freeze(index)

    def tick(self, index: int, now: float) -> None:
        """Let time take effect, with everything applied through `index`."""
        if index != self._rests_at:
            self._rests_at, self._rests_since = index, now
        elif now >= self._rests_since + CHECK_AT_REST_SECONDS:
            self._rests_since = now
            self._freeze(index)

    def _freeze(self, index: int) -> None:
        if not self._walking and not self._is_alone():
            self._walking, self._view = index, self._state().freeze()

    def take_view(self) -> FrozenState | None:
        """The view that is to be walked now; once, and then `walked` is owed."""
        view, self._view = self._view, None
        return view

    def steps(self, view: FrozenState) -> Iterator[bytes | None]:
        """The walk: None wherever the driver is to pause, and at last the hash.

        All members walk at once, and a write waits for a step on each hop. So steps are short until half of the entries before the next
        comparison have come, and whole chunks after that.
        """
        is_short = sum(table.length for table in view.tables.values()) <= SHORT_WALK_ROWS
        per_chunk = 1 if is_short else STEPS_PER_CHUNK
        hurry_from = view.index + entries_between(self._state()) // 2
        for number, state_hash in enumerate(view.hashing(per_chunk)):
            if state_hash is not None or number % per_chunk == 0 or self._state().index < hurry_from:
                yield state_hash

    def walked(self, state_hash: bytes) -> None:
        """All rows of the view have been walked. Raises FailStopError."""
        index, self._walking = self._walking, 0
        self.hashes.reached(index, state_hash)
