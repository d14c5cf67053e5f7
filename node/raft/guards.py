"""The guards between PySyncObj's core and the wire: every consensus message passes here, both ways.

The library's rules have gaps that lose acknowledged writes. Each guard closes one from outside; the letters are those of
`docs/internals/consensus.md`, where each has the scenario that goes wrong without it.

    F1   an acknowledgement counts only in the term it was given in, and never beyond our own log
    F2   entries that a follower has already are taken off the message, so that it never truncates what matches
    F3   the commit index a follower learns never exceeds what this very message has verified
    F4   a sender with a stale term is sent the new one, and steps down
    F5   one vote per voter and term, from voters only, and from the disk that is meant
    F9   the library's own forwarding of commands is not used
    F10  a rejected message rewinds the leader once, to the start of the conflicting term; older rejections are stale
    F11  a follower that needs a snapshot is hidden from the library until it has one
    F13  no more than a window of entries is in flight to a follower; its answers open it
    F14  where two voters are a majority, a follower commits what it acknowledges, and reads wait for what the leader has sent

(F6 and F12, elections, are in `node.raft.election`; F7, durable before visible, is the gate in `node.pipeline`; F8, reads, is
`node.raft.read_index`.)
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Any

import msgspec

from deskraft.node.errors import FailStopError
from deskraft.node.raft.backlog_throttle import BacklogThrottle
from deskraft.node.raft.engine import HEARTBEAT_SECONDS, LEADER, Engine
from deskraft.node.raft.log import NO_OP, Entry, RaftLog
from deskraft.node.raft.membership import decode_entry
from deskraft.node.raft.messages import (
    AppendAnswer,
    AppendEntries,
    Message,
    RequestVote,
    TermNotice,
    TimeoutNow,
    Vote,
)

REPEAT_ANSWER_SECONDS = 0.03  # an equal acknowledgement within that is not sent; heartbeats come more slowly
# Of entries on the way to one follower. More than all that a leader has in flight when nobody lags (`node.raft.core.MAX_BYTES_IN_FLIGHT` and one
# entry), so that a healthy follower never waits for it; far less than what breaks a link (`node.transport.connection.MAX_UNSENT_BYTES`).
WINDOW_BYTES = 4 << 20
FOLLOWER_COMMIT_VERSION = 2  # of the cluster: from then on every leader's reads allow for F14


class ProtocolError(Exception):
    """A peer sent what no correct member sends; its connection is closed."""


class _PeerProgress:
    """What the leader knows of one follower's log, and where its rejections stop being stale."""

    __slots__ = (
        "_unanswered", "match_index", "rewind_sequence", "sent_at", "sequence", "throttle", "unanswered_bytes",
    )  # fmt: skip

    def __init__(self) -> None:
        self.sequence = 0
        self.rewind_sequence = 0
        self.match_index = 0
        self.sent_at = float("-inf")  # when entries last went to it
        self._unanswered: deque[tuple[int, int]] = deque()  # (sequence, bytes) of messages with entries
        self.unanswered_bytes = 0
        self.throttle = BacklogThrottle()

    def sent(self, entries: list[Entry], now: float) -> None:
        self.sent_at = now
        size_bytes = sum(len(entry[0]) for entry in entries)
        self._unanswered.append((self.sequence, size_bytes))
        self.unanswered_bytes += size_bytes

    def answered(self, sequence: int) -> None:
        """Links keep the order, so whatever was sent before that message has arrived as well, or is lost."""
        while self._unanswered and self._unanswered[0][0] <= sequence:
            self.unanswered_bytes -= self._unanswered.popleft()[1]


class Guard:
    """Owns the engine and translates between it and the typed messages of `node.raft.messages`."""

    def __init__(
        self,
        node_id: str,
        journal: RaftLog,
        restored: tuple[Entry, Entry] | None,
        send: Callable[[str, Message], None],
        on_state: Callable[[int, int], None],
        monotonic: Callable[[], float],
        counts: Callable[[str], bool],
        commits_with: Callable[[str], bool],
    ) -> None:
        self._monotonic = monotonic
        self._answered: tuple[str, int, int] | None = None  # (leader, term, next index) of the last success
        self._answered_at = 0.0
        self.node_id = node_id
        self.journal = journal
        self._send = send
        self._on_state = on_state
        # Whether that peer is a voter, with the disk that is meant (`node.raft.membership`).
        self._counts = counts
        self._commits_with = commits_with  # whether a copy here and one on that peer commit an entry
        self._sent_index = 0  # the highest that this leader has sent to anybody
        self._progress: dict[str, _PeerProgress] = {}
        self._votes: set[tuple[str, int]] = set()
        self._answering: tuple[int, int] | None = None  # (sequence answered, highest index verified)
        self.window_bytes = WINDOW_BYTES
        self.needs_snapshot: set[str] = set()
        self.state = 0
        self.leading = False  # what this member believes; it may be wrong: see `node.raft.read_index`
        voter_ids = journal.membership.configuration.voters
        self.engine = Engine(node_id, voter_ids, journal, restored, self._outgoing, self._state_changed)

    @property
    def term(self) -> int:
        """The current term."""
        term: int = self.engine.raftCurrentTerm
        return term

    @property
    def commit_index(self) -> int:
        """The highest index known to be committed."""
        index: int = self.engine.raftCommitIndex
        return index

    @property
    def read_index(self) -> int:
        """On a leader that has applied an entry of its term: no member has applied more than this.

        F14: a follower may have committed what it was sent, before its acknowledgement is here.
        """
        membership, commit_index = self.journal.membership, self.commit_index
        if membership.configuration.majority > 2 and membership.index <= commit_index:
            return commit_index
        return max(commit_index, self._sent_index)

    def match_index(self, peer_id: str) -> int:
        """On the leader: the highest index known to be on that follower's disk."""
        return self._progress_of(peer_id).match_index

    def backlog_index(self, peer_id: str) -> int:
        """On the leader: the entry from which that follower is being sent a backlog; 0 when it has none, or needs a snapshot first."""
        return 0 if peer_id in self.needs_snapshot else self._progress_of(peer_id).throttle.next_index

    def snapshot_shipped(self, peer_id: str, index: int) -> None:
        """The peer has everything through `index`: its backlog continues behind it."""
        self.needs_snapshot.discard(peer_id)
        throttle = self._progress_of(peer_id).throttle
        if index < self.journal.last_index:
            throttle.restart_from(index + 1, self._monotonic())
        else:
            throttle.next_index = 0
        self.engine.acknowledge(peer_id, index + 1, reset=True, success=False)

    def _progress_of(self, peer_id: str) -> _PeerProgress:
        progress = self._progress.get(peer_id)
        if progress is None:
            progress = self._progress[peer_id] = _PeerProgress()
        return progress

    def purge(self, peer_id: str) -> None:
        """The member has another disk now, or was removed: nothing that was known of the old one holds."""
        self._progress.pop(peer_id, None)
        self.needs_snapshot.discard(peer_id)

    def _state_changed(self, old: int, new: int) -> None:
        self.state = new
        self.leading = new == LEADER
        if old == LEADER:
            # F6: out of sight in the same moment. The library's own timer has long run out while it led; with the others still in
            # sight its next tick would campaign without a pre-vote, and depose the leader that was just announced.
            for peer_id in self.engine.shown():
                self.engine.hide(peer_id)
        if new == LEADER:
            self._sent_index = 0
            for progress in self._progress.values():
                progress.answered(progress.sequence)
                progress.match_index = 0
                progress.throttle = BacklogThrottle()
                progress.rewind_sequence = progress.sequence + 1
        self._on_state(old, new)

    # Outgoing: what the library wants to say.

    def _outgoing(self, peer_id: str, message: dict[str, Any]) -> None:
        match message["type"]:
            case "append_entries":
                self._outgoing_append(peer_id, message)
            case "next_node_idx":
                self._outgoing_response(peer_id, message)
            case "request_vote":
                self._send(
                    peer_id,
                    RequestVote(message["term"], message["last_log_index"], message["last_log_term"]),
                )
            case "response_vote":
                self._send(peer_id, Vote(message["term"]))
            case "timeout_now":
                self._send(peer_id, TimeoutNow(message["term"]))
            case "apply_command":
                pass  # F9: proposed just as leadership went; its owner sends it again to the next leader
            case other:
                raise AssertionError(f"the library sent an unexpected {other!r}")

    def _outgoing_append(self, peer_id: str, message: dict[str, Any]) -> None:
        if "serialized" in message:
            # F11 (and F3): never sent. The follower is behind the start of our log and gets a snapshot by our own channel.
            self.needs_snapshot.add(peer_id)
            self._progress_of(peer_id).throttle.restart_from(self.journal.first_index, self._monotonic())
            self.engine.hide(peer_id)
            return
        if "transmission" in message:
            raise AssertionError(
                "an entry reached the library's chunked path (H12); the batch limit is broken"
            )
        progress = self._progress_of(peer_id)
        entries, now = message["entries"], self._monotonic()
        if not entries and now < progress.sent_at + HEARTBEAT_SECONDS / 2 and self._commits_with(peer_id):
            return  # F14: it would only pass on the commit index, which that follower finds by itself
        progress.sequence += 1
        count = 0
        if entries and progress.unanswered_bytes < self.window_bytes:
            count = progress.throttle.admitted(entries, self.journal, self.commit_index, now)
        if count < len(entries):
            # F13: a part, or a heartbeat instead. Its answer covers all that was sent before, or shows that some of it was lost.
            self.engine.hold_back(peer_id, entries[count][1])
            entries = entries[:count]
        if entries:
            progress.sent(entries, now)
            self._sent_index = max(self._sent_index, entries[-1][1])
        self._send(
            peer_id,
            AppendEntries(
                message["term"],
                progress.sequence,
                message["commit_index"],
                message["prevLogIdx"],
                message["prevLogTerm"],
                entries,
            ),
        )

    def _outgoing_response(self, peer_id: str, message: dict[str, Any]) -> None:
        assert self._answering is not None, "the library answers nothing but append_entries"
        sequence, verified_index = self._answering
        next_index = message["next_node_idx"]
        if message["success"]:
            next_index = min(next_index, verified_index + 1)  # F2
            if self._was_just_sent(peer_id, next_index):
                return
        elif next_index <= self.journal.last_index:
            # F10: skip the whole conflicting term at once, but never below what is committed.
            conflict = max(next_index, self.journal.first_index)
            next_index = max(self.commit_index + 1, self.journal.first_index_of_term_at(conflict))
        self._send(
            peer_id, AppendAnswer(self.term, sequence, next_index, message["reset"], message["success"])
        )

    def acknowledged(self, leader_id: str, answer: AppendAnswer) -> bool:
        """Follower: F14. This answer leaves now, so what it acknowledges is on this disk; and a leader sends only what is on its own.

        Whether that has committed something. As on a leader, copies are counted only for an entry of the current term (Ongaro &
        Ousterhout 2014, 5.4.2).
        """
        index = answer.next_index - 1
        commits = (
            answer.success
            and index > self.commit_index
            and self.journal.term_at(index) == answer.term == self.term
            and self._commits_with(leader_id)
        )
        if commits:
            self.engine.commit_through(index)
        return commits

    def _was_just_sent(self, peer_id: str, next_index: int) -> bool:
        """Whether the leader has this very acknowledgement already: a message that only moves its commit index needs none."""
        answer = (peer_id, self.term, next_index)
        now = self._monotonic()
        if answer == self._answered and now - self._answered_at < REPEAT_ANSWER_SECONDS:
            return True
        self._answered, self._answered_at = answer, now
        return False

    # Incoming: what peers say.

    def on_append_entries(self, peer_id: str, message: AppendEntries) -> bool:
        """Follower: F2, F3, F4. False when the sender is not a leader of our term."""
        if message.term < self.term:
            self._send(peer_id, TermNotice(self.term))
            return False
        if self.leading and message.term == self.term:
            raise FailStopError(f"two leaders in term {self.term}: this member and {peer_id}")
        _check_entries(message)
        previous_index, previous_term, entries = self._strip(message)
        verified_index = message.previous_index + len(message.entries)
        matches = self.journal.term_at(previous_index) == previous_term
        if not matches and previous_index <= self.commit_index:
            raise FailStopError(
                f"leader {peer_id} of term {message.term} disagrees about entry {previous_index}, which is committed "
                f"here (commit index {self.commit_index}): a member has lost data it had acknowledged"
            )
        if matches:
            if entries and entries[0][1] <= self.commit_index:
                raise FailStopError(
                    f"leader {peer_id} of term {message.term} wants to replace entry {entries[0][1]}, which is "
                    f"committed here (commit index {self.commit_index}): a member has lost data it had acknowledged"
                )
            if not entries:
                # All of it matches; what we have beyond is neither confirmed nor refuted, so it must not be truncated.
                previous_index, previous_term = self.journal.last_index, self.journal.last_term
        self._answering = (message.sequence, verified_index)
        try:
            self.engine.feed(
                peer_id,
                {
                    "type": "append_entries",
                    "term": message.term,
                    "commit_index": min(message.commit_index, verified_index) if matches else 0,
                    "entries": entries if matches else [],
                    "prevLogIdx": previous_index,
                    "prevLogTerm": previous_term,
                },
            )
        finally:
            self._answering = None
        return True

    def _strip(self, message: AppendEntries) -> tuple[int, int, list[Entry]]:
        """F2: (previous index, previous term, entries) without the prefix that is already in our log."""
        journal = self.journal
        previous_index, previous_term, entries = (
            message.previous_index,
            message.previous_term,
            message.entries,
        )
        skip = 0
        if previous_index < journal.first_index:
            # Below our log's start everything is committed, so it matches by Leader Completeness.
            skip = min(len(entries), journal.first_index - previous_index)
            if previous_index + skip < journal.first_index:
                return journal.last_index, journal.last_term, []
            previous_index, previous_term = journal.first_index, journal.entries[0][2]
        elif journal.term_at(previous_index) != previous_term:
            return previous_index, previous_term, entries
        while skip < len(entries) and journal.term_at(entries[skip][1]) == entries[skip][2]:
            _, previous_index, previous_term = entries[skip]
            skip += 1
        return previous_index, previous_term, entries[skip:]

    def on_append_answer(self, peer_id: str, message: AppendAnswer) -> bool:
        """Leader: F1, F10. Whether something can be done about it at once: an entry may be committed now, or more be sent."""
        if not self.leading or message.term != self.term or not self._heeds(peer_id):
            return False
        if message.next_index - 1 > self.journal.last_index and message.success:
            raise ProtocolError(
                f"{peer_id} acknowledged entry {message.next_index - 1}, which we do not have"
            )
        progress = self._progress_of(peer_id)
        is_news = (
            message.reset
            or not message.success
            or message.next_index - 1 > max(progress.match_index, self.commit_index)
            or progress.unanswered_bytes >= self.window_bytes
        )
        progress.answered(message.sequence)
        reset = message.reset
        if reset:
            if message.sequence < progress.rewind_sequence:
                reset = False
            else:
                progress.rewind_sequence = progress.sequence + 1
        if message.success:
            progress.match_index = max(progress.match_index, message.next_index - 1)
        next_index = min(message.next_index, self.journal.last_index + 1)
        self.engine.acknowledge(peer_id, next_index, reset=reset, success=message.success)
        return is_news

    def _heeds(self, peer_id: str) -> bool:
        """Whether an acknowledgement of that peer is one: of a voter that counts, or of a learner that gets entries."""
        if peer_id in self.journal.membership.configuration.voters:
            return self._counts(peer_id)
        return self.engine.hears(peer_id)

    def on_request_vote(self, peer_id: str, message: RequestVote) -> None:
        """Voter. The library grants at most one vote a term and keeps it by the journal."""
        if message.term < self.term:
            self._send(peer_id, TermNotice(self.term))
            return
        self.engine.feed(
            peer_id,
            {
                "type": "request_vote",
                "term": message.term,
                "last_log_index": message.last_log_index,
                "last_log_term": message.last_log_term,
            },
        )

    def on_vote(self, peer_id: str, message: Vote) -> None:
        """Candidate: F5."""
        if message.term != self.term or (peer_id, message.term) in self._votes or not self._counts(peer_id):
            return
        self._votes = {vote for vote in self._votes if vote[1] == message.term}
        self._votes.add((peer_id, message.term))
        self.engine.feed(peer_id, {"type": "response_vote", "term": message.term})

    def on_term_notice(self, peer_id: str, message: TermNotice) -> None:
        """F4: somebody knows a later term."""
        if message.term > self.term:
            self.engine.adopt_term(peer_id, message.term)

    def heard_from(self, peer_id: str) -> None:
        """Leader: any proof of life in our own term keeps CheckQuorum content (a peer that is installing answers nothing else)."""
        if self.leading and self._heeds(peer_id):
            self.engine.acknowledge(peer_id, 0, reset=False, success=False)


def _check_entries(message: AppendEntries) -> None:
    """Refuse what no leader sends: gaps, terms that fall, kinds of entry that the library would unpickle (H9)."""
    expected, term = message.previous_index, message.previous_term
    for command, index, entry_term in message.entries:
        expected += 1
        if index != expected or entry_term < term or entry_term > message.term:
            raise ProtocolError(f"append_entries with entry {index} of term {entry_term} out of order")
        if command[:1] != b"\x00" and command != NO_OP:
            raise ProtocolError("append_entries with an unknown kind of entry")
        try:
            decode_entry(command)
        except msgspec.DecodeError as error:
            raise ProtocolError(
                f"append_entries with a configuration that cannot be read: {error}"
            ) from error
        term = entry_term
