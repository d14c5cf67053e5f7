"""The Raft log as the consensus core sees it: entries in memory, and a list of changes to persist.

`RaftLog` replaces PySyncObj's own journal. It does no I/O: every change is recorded as an *operation*. The
driver takes all operations of a turn as one frame (`take_frames`), syncs the frame, and only then releases
the effects that depend on it. Loading replays the operations. Operations are msgpack arrays:

    ["a", index, term, command]     append an entry
    ["t", index]                    truncate the entries at and above index
    ["v", term, vote]               set the current term and vote
    ["c", index]                    entries up to index are committed
    ["p"]                           this member may vote and acknowledge: its disk has lost nothing
                                    (`node.raft.bootstrap`)
    ["r", [prev entry], [entry]]    reset to a snapshot: these two entries are the whole log

The log also tracks the cluster configuration: the base configuration (from cluster.yml or a snapshot) and
those in its entries. The newest configuration is in force from the moment it is appended until it is
truncated (`node.raft.membership`); both events call `on_membership`.

The commit index is volatile in the Raft paper (Ongaro & Ousterhout 2014, figure 2). Here it is persisted with
the next frame, without a sync of its own. So a restarted member applies committed entries immediately, and
stops if a leader tries to replace them. The recovered commit index may lag, and never exceeds the last entry
of the same journal.

Invariants: indexes are contiguous, and the entry before a snapshot's last entry is retained, because
PySyncObj compares both.
"""

from collections.abc import Callable, Iterator
from operator import itemgetter
from typing import Any, Final

import msgpack
import msgspec

from deskraft.node.errors import CorruptJournalError
from deskraft.node.raft.membership import ENTRY_PREFIX, Configuration, ConfigurationAt, decode_entry

Entry = tuple[bytes, int, int]
# The positions in an `Entry`, in PySyncObj's order.
COMMAND: Final = 0
INDEX: Final = 1
TERM: Final = 2

# Maximum number of entries in one AppendEntries message. Small, so that heartbeats and probes are not delayed
# on a slow link.
MESSAGE_ENTRIES = 128
MESSAGE_BYTES = 256 << 10
# A frame is closed when it reaches the journal's maximum frame size divided by this number, which gives
# 1 MiB.
FRAME_TARGET_SHARE = 4
# Default size at which a frame is closed, until the journal is opened and its segment size is known.
FRAME_TARGET_BYTES = 1 << 20
NO_OP = b"\x01"
FIRST_ENTRY: Entry = (NO_OP, 1, 0)  # Every log begins with this entry, so all logs match from the start.


class RaftLog:
    """Implements the interface of `pysyncobj.journal.Journal` over a plain list, and records operations."""

    def __init__(self) -> None:
        self.entries: list[Entry] = [FIRST_ENTRY]
        self.size_bytes = len(NO_OP)  # Total size of the entries in memory.
        self.term = 0
        self.vote: str | None = None
        self.commit_index = 1
        self.may_promise = False  # Whether this member may vote and acknowledge; see `node.raft.bootstrap`.
        self.frame_target_bytes = FRAME_TARGET_BYTES
        self.message_bytes = MESSAGE_BYTES
        # The configuration before the first entry; set when the journal is opened.
        self.base = ConfigurationAt(index=0, configuration=Configuration(founding="", members=()))
        self.on_membership: Callable[[], None] = lambda: None
        # The configurations in the log's entries, oldest first.
        self._memberships: list[ConfigurationAt] = []
        self._operations: list[list[Any]] = []
        self._noted_commit_index = 1

    # Called by PySyncObj, which defines these names.

    def add(self, command: bytes, idx: int, term: int) -> None:
        last_index = self.entries[-1][INDEX]
        if idx != last_index + 1:
            raise AssertionError(f"entry {idx} does not follow {last_index}")
        self.entries.append((command, idx, term))
        self.size_bytes += len(command)
        self._operations.append(["a", idx, term, command])
        if command[:2] == ENTRY_PREFIX:
            self._note_membership()
            self.on_membership()

    def clear(self) -> None:
        raise AssertionError("the log is never cleared: snapshots are installed by rebuilding the core")

    def deleteEntriesFrom(self, entryFrom: int) -> None:  # noqa: N802, N803 - PySyncObj's name
        if entryFrom < len(self.entries):
            first_gone = self.entries[entryFrom][INDEX]
            self._operations.append(["t", first_gone])
            self._purge(entryFrom, len(self.entries))
            if self._memberships and self._memberships[-1].index >= first_gone:
                self._memberships = [
                    membership for membership in self._memberships if membership.index < first_gone
                ]
                self.on_membership()

    def deleteEntriesTo(self, entryTo: int) -> None:  # noqa: N802, N803 - PySyncObj's name
        raise AssertionError("the log is trimmed by its owner, after a snapshot is durable")

    def __getitem__(self, item: Any) -> Any:
        if isinstance(item, slice) and item.stop is None:
            return self._next_message(item.start)
        return self.entries[item]

    def _next_message(self, position: int) -> list[Entry]:
        """Return as many entries from `position` on as fit into one message.

        PySyncObj requests the whole tail of the log, either to send it or to check whether it has more than
        one entry.
        """
        entries = self.entries[position : position + MESSAGE_ENTRIES]
        size_bytes = 0
        for count, entry in enumerate(entries, 1):
            size_bytes += len(entry[COMMAND])
            if size_bytes >= self.message_bytes and count > 1:
                return entries[:count]
        return entries

    def __len__(self) -> int:
        return len(self.entries)

    def setRaftCommitIndex(self, raftCommitIndex: int) -> None:  # noqa: N802, N803 - PySyncObj's name
        """Set the commit index, which is persisted with the next frame (`take_frames`)."""
        self.commit_index = raftCommitIndex

    def getRaftCommitIndex(self) -> int:  # noqa: N802 - PySyncObj's name
        return self.commit_index

    def setCurrentTerm(self, term: int, votedForNodeId: str | None) -> None:  # noqa: N802, N803 - PySyncObj's name
        if (term, votedForNodeId) != (self.term, self.vote):
            self.term = term
            self.vote = votedForNodeId
            self._operations.append(["v", term, votedForNodeId])

    def getCurrentTerm(self) -> int:  # noqa: N802 - PySyncObj's name
        return self.term

    def getVotedForNodeId(self) -> str | None:  # noqa: N802 - PySyncObj's name
        return self.vote

    def onOneSecondTimer(self) -> None:  # noqa: N802 - PySyncObj's name
        """Do nothing: this journal has no deferred writes."""

    def _destroy(self) -> None:
        """Do nothing: the driver owns and closes the files."""

    # Called by the rest of the node.

    @property
    def first_index(self) -> int:
        """Index of the oldest entry in memory. Only the entries *after* it can be sent to followers."""
        return self.entries[0][INDEX]

    @property
    def last_index(self) -> int:
        """Index of the newest entry."""
        return self.entries[-1][INDEX]

    @property
    def last_term(self) -> int:
        """Term of the newest entry."""
        return self.entries[-1][TERM]

    @property
    def membership(self) -> ConfigurationAt:
        """The configuration in force: the newest in the log, committed or not."""
        if self._memberships and self._memberships[-1].index > self.base.index:
            return self._memberships[-1]
        return self.base

    def membership_at(self, index: int) -> ConfigurationAt:
        """Return the configuration in force at `index`, which must not precede the base configuration."""
        for membership in reversed(self._memberships):
            if self.base.index < membership.index <= index:
                return membership
        return self.base

    def _note_membership(self) -> None:
        command, index, _ = self.entries[-1]
        configuration = decode_entry(command)
        assert configuration is not None
        self._memberships.append(ConfigurationAt(index, configuration))

    def _find_memberships(self) -> None:
        self._memberships = [
            ConfigurationAt(index, configuration)
            for command, index, _ in self.entries
            if (configuration := decode_entry(command)) is not None
        ]

    def term_at(self, index: int) -> int | None:
        """Return the term of the entry at `index`, or None if the entry is not in memory."""
        position = index - self.entries[0][INDEX]
        return self.entries[position][TERM] if 0 <= position < len(self.entries) else None

    def entry_at(self, index: int) -> Entry:
        """Return the entry at `index`. Raises IndexError if the entry is not in memory."""
        position = index - self.entries[0][INDEX]
        if position < 0:
            raise IndexError(index)
        return self.entries[position]

    def first_index_of_term_at(self, index: int) -> int:
        """Return the index of the first in-memory entry that has the same term as the entry at `index`."""
        position = index - self.entries[0][INDEX]
        term = self.entries[position][TERM]
        while position > 0 and self.entries[position - 1][TERM] == term:
            position -= 1
        return self.entries[position][INDEX]

    def bytes_between(self, after: int, through: int) -> int:
        """Return the size of the entries after one index in memory, up to and including another."""
        start = 1 - self.first_index
        return sum(map(len, map(itemgetter(COMMAND), self.entries[start + after : start + through])))

    def trim_to(self, index: int) -> None:
        """Drop the entries below `index` from memory. A durable snapshot must already cover them."""
        position = min(index - self.entries[0][INDEX], len(self.entries))
        if position > 0:
            self._purge(0, position)

    def trim_behind(self, index: int, max_entries: int, max_bytes: int) -> None:
        """Drop the entries below `index` from memory, except a tail within `max_entries` and `max_bytes`."""
        first = max(index - max_entries, self.first_index)
        kept_bytes = 0
        for entry in reversed(self.entries[first - self.first_index : max(0, index - self.first_index)]):
            kept_bytes += len(entry[COMMAND])
            if kept_bytes > max_bytes:
                break
            index -= 1
        self.trim_to(index)

    def _purge(self, start: int, end: int) -> None:
        self.size_bytes -= sum(len(entry[COMMAND]) for entry in self.entries[start:end])
        del self.entries[start:end]

    def _begin_with(self, entries: list[Entry]) -> None:
        self.entries = entries
        self.size_bytes = sum(len(entry[COMMAND]) for entry in entries)

    def promise(self) -> None:
        """Persist with the next frame that this member may vote and acknowledge: its disk lost nothing."""
        if not self.may_promise:
            self.may_promise = True
            self._operations.append(["p"])

    def take_frames(self) -> list[tuple[bytes, int]]:
        """Remove the pending operations, and return them as (payload, highest index) frames.

        There is one frame, or several if the operations are large.
        """
        frames: list[tuple[bytes, int]] = []
        if not self._operations:
            return frames
        if self.commit_index > self._noted_commit_index:
            self._noted_commit_index = self.commit_index
            self._operations.append(["c", self.commit_index])
        while self._operations:
            taken = 0
            size_bytes = 0
            max_index = 0
            for operation in self._operations:
                if size_bytes >= self.frame_target_bytes:
                    break
                taken += 1
                if operation[0] == "a":
                    _, index, _, command = operation
                    size_bytes += len(command)
                    max_index = max(max_index, index)
            frames.append((msgpack.packb(self._operations[:taken]), max_index))
            self._operations = self._operations[taken:]
        return frames

    def preamble(self) -> bytes:
        """Return the term-and-vote record that starts each segment.

        It keeps the journal readable after older segments are deleted.
        """
        result: bytes = msgpack.packb([["v", self.term, self.vote]])
        return result

    def reset_frame(self, previous: Entry, last: Entry) -> bytes:
        """Return a frame that resets the log to a snapshot's two entries, preserving term and vote."""
        term, vote = self._term_and_vote_after(last)
        operations = [["v", term, vote], ["r", list(previous), list(last)]]
        result: bytes = msgpack.packb(operations)
        return result

    def _term_and_vote_after(self, last: Entry) -> tuple[int, str | None]:
        """Return the term and vote that follow a snapshot ending with `last`. A later term has no vote."""
        if last[TERM] > self.term:
            return last[TERM], None
        return self.term, self.vote

    def repeating_frame(self, index: int) -> bytes:
        """Return a frame that repeats the log from `index` on, with term, vote and commit index.

        Replayed after the older frames it changes nothing, and it can also be replayed without them.
        """
        operations: list[list[Any]] = [["v", self.term, self.vote], ["t", index]]
        operations += [
            ["a", at, term, command] for command, at, term in self.entries[index - self.first_index :]
        ]
        operations.append(["c", self.commit_index])
        if self.may_promise:
            operations.append(["p"])
        result: bytes = msgpack.packb(operations)
        return result

    @classmethod
    def rebased(cls, old: RaftLog, previous: Entry, last: Entry, membership: ConfigurationAt) -> RaftLog:
        """Return the log that results from writing the `reset_frame` of `old`.

        `membership` is the snapshot's configuration.
        """
        journal = cls()
        journal.base = membership if membership.index >= old.base.index else old.base
        journal._begin_with([previous, last])
        journal.commit_index = last[INDEX]
        journal._noted_commit_index = last[INDEX]
        journal.may_promise = old.may_promise
        journal.frame_target_bytes = old.frame_target_bytes
        journal.term, journal.vote = old._term_and_vote_after(last)
        return journal

    @classmethod
    def replay(cls, payloads: list[bytes]) -> tuple[RaftLog, list[int]]:
        """Rebuild the log from frames, and also return the highest index that each frame appended.

        Raises CorruptJournalError.
        """
        journal = cls()
        entries: list[Entry] = []
        highest: list[int] = []
        for payload in payloads:
            top = 0
            for operation in operations(payload):
                match operation:
                    case ["a", index, term, command]:
                        if entries and index != entries[-1][INDEX] + 1:
                            raise CorruptJournalError(f"entry {index} follows entry {entries[-1][INDEX]}")
                        entries.append((command, index, term))
                        top = max(top, index)
                    case ["t", index]:
                        if entries and index <= entries[0][INDEX] and index > 1:
                            entries.clear()
                        elif entries:
                            del entries[index - entries[0][INDEX] :]
                    case ["v", term, vote]:
                        journal.term = term
                        journal.vote = vote
                    case ["r", previous, last]:
                        entries[:] = [tuple(previous), tuple(last)]
                        top = max(top, last[INDEX])
                        journal.commit_index = last[INDEX]
                    case ["c", index]:
                        journal.commit_index = index
                    case ["p"]:
                        journal.may_promise = True
                    case _:
                        raise CorruptJournalError(f"unknown journal operation {operation[:1]!r}")
            highest.append(top)
        if entries and entries[0][INDEX] == FIRST_ENTRY[INDEX] + 1:
            entries.insert(0, FIRST_ENTRY)
        if entries:
            journal._begin_with(entries)
        try:
            journal._find_memberships()
        except msgspec.DecodeError as error:
            raise CorruptJournalError(f"an entry with a configuration cannot be read: {error}") from error
        journal.commit_index = min(journal.commit_index, journal.last_index)
        journal._noted_commit_index = journal.commit_index
        return journal, highest

    def align(self, previous: Entry, last: Entry) -> bool:
        """Make the log begin with the last two entries of a snapshot.

        Return False if the snapshot supersedes the whole log. Raises CorruptJournalError if entries between
        the snapshot and the journal are missing.
        """
        _, snapshot_index, snapshot_term = last
        self.commit_index = max(self.commit_index, snapshot_index)
        if self.term_at(snapshot_index) == snapshot_term:
            self.trim_to(snapshot_index)
            self._begin_with([previous, last, *self.entries[1:]])
            return True
        if self.first_index == snapshot_index + 1 and self.first_index != 1:
            self._begin_with([previous, last, *self.entries])
            return True
        if self.first_index > snapshot_index and self.first_index != 1:
            raise CorruptJournalError(
                f"the snapshot ends at entry {snapshot_index} and the journal begins at {self.first_index}"
            )
        self._begin_with([previous, last])
        self.commit_index = snapshot_index
        self._find_memberships()
        self.term, self.vote = self._term_and_vote_after(last)
        return False


def operations(payload: bytes) -> Iterator[Any]:
    """Yield the operations in a frame's payload.

    With group commit, a frame holds one msgpack array for each batched turn.
    """
    unpacker = msgpack.Unpacker(max_buffer_size=len(payload))
    unpacker.feed(payload)
    for operations in unpacker:
        yield from operations
