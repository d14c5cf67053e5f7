"""Compares the members' states row by row, in addition to the digests of their applied entries.

**Why.** Memory errors and bugs can change rows without a log entry. A digest that is computed from the
entries cannot detect that, and the next snapshot would propagate the wrong row. CockroachDB's consistency
checker and etcd's corruption check exist for the same reason.

**How.** All members hash (*walk*) the rows of a frozen view of the state at the same log index, and exchange
the hashes (`node.raft.digest_check` handles a mismatch). The indexes depend only on the log and the state:
- each multiple of `entries_between`, which grows with the state, so that one check finishes before the next
  is due;
- the current index of an idle cluster, every CHECK_AT_REST_SECONDS. In this case the hash for the same index
  is recomputed each time.

A member that is still hashing when the next index is reached skips that check. A member that has restarted or
installed a snapshot takes part from the next check on.

**Limitations.** A wrong row is served until the next check, and a leader may send it to other members in a
snapshot. Such copies cannot outvote a correct member. But if every other member installs the row, none is
left to detect it.
"""

from collections.abc import Callable, Iterator

from deskraft.node.raft.digest_check import DigestCheck
from deskraft.statemachine.state import FrozenState, State

CHECK_EVERY_ENTRIES = 256  # Log entries between two consistency checks while the state is small.
CHECK_AT_REST_SECONDS = 300.0
# From this many rows on, checks become rarer, so that hashing costs at most 64 rows (under 0.1 ms) per entry.
SMALL_ROWS = 16_384
# A state of up to this many rows, about two chunks, is hashed one whole chunk per step.
SHORT_WALK_ROWS = 1_024
STEPS_PER_CHUNK = 8  # A larger state is hashed in this many steps per chunk, unless the next check is near.


def entries_between(state: State) -> int:
    """Return the number of log entries between two consistency checks.

    The result is 256 times a power of two, so members that disagree about the size of the state still share
    every other check. For up to two million rows, checks are more frequent than snapshots.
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
    """Decides when to freeze the state for a consistency check, and records the resulting hash.

    `node.pipeline` runs the hashing.
    """

    def __init__(self, state: Callable[[], State], is_alone: Callable[[], bool], hashes: DigestCheck) -> None:
        self._state = state
        self._is_alone = is_alone  # Returns True if there is no other member to compare with.
        # The last applied index, and since when it has been unchanged.
        self._rests_at = 0
        self._rests_since = 0.0
        self._walking = 0  # Log index of the view that is being hashed; 0 if no check is running.
        self._view: FrozenState | None = None
        self._copied_from: tuple[str, ...] = ()
        self.hashes = hashes

    @property
    def sources(self) -> tuple[str, ...]:
        """The members of whose state this state is an unconfirmed copy; see `node.raft.digest_check`."""
        return () if self.hashes.was_confirmed else self._copied_from

    def loaded_copy(self, sources: tuple[str, ...]) -> None:
        """Record the sources of the snapshot that the state was loaded from.

        Call this before the first check.
        """
        self._copied_from = sources

    def applied(self, index: int) -> None:
        """Start a consistency check if one is due at `index`.

        Call this after applying each entry, before applying the next.
        """
        if index % entries_between(self._state()) == 0:
            self._freeze(index)

    def tick(self, index: int, now: float) -> None:
        """Start a consistency check if the applied `index` has not changed for CHECK_AT_REST_SECONDS."""
        if index != self._rests_at:
            self._rests_at = index
            self._rests_since = now
        elif now >= self._rests_since + CHECK_AT_REST_SECONDS:
            self._rests_since = now
            self._freeze(index)

    def _freeze(self, index: int) -> None:
        if not self._walking and not self._is_alone():
            self._walking = index
            self._view = self._state().freeze()

    def take_view(self) -> FrozenState | None:
        """Return the frozen view that is due for hashing, once, or None.

        The caller must report the view's hash to `walked`.
        """
        view, self._view = self._view, None
        return view

    def steps(self, view: FrozenState) -> Iterator[bytes | None]:
        """Hash the view incrementally: yield None wherever the driver should pause, and finally the hash.

        All members hash at the same time, so a write may wait for one step on each hop. Steps are therefore
        short until half of the entries before the next check have been applied, and whole chunks after that.
        """
        is_short = sum(table.length for table in view.tables.values()) <= SHORT_WALK_ROWS
        per_chunk = 1 if is_short else STEPS_PER_CHUNK
        hurry_from = view.index + entries_between(self._state()) // 2
        for number, state_hash in enumerate(view.hashing(per_chunk)):
            if state_hash is not None or number % per_chunk == 0 or self._state().index < hurry_from:
                yield state_hash

    def walked(self, state_hash: bytes) -> None:
        """Record the finished hash of the view and compare it with the peers' hashes.

        Raises FailStopError.
        """
        index = self._walking
        self._walking = 0
        self.hashes.reached(index, state_hash)
