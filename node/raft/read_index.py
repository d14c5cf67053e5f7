"""Linearizable reads: the read index (Ongaro's thesis, 6.4), shared by everything that waits at the same time.

On the leader a round goes: note the highest index that any member may have applied (`Guard.read_index`), *then* ask the voters whether they know
of a later term; a majority that does not proves that the noted index was the newest when the round began. Reads that arrive during a round
join the next one, because the round under way may have begun before a write that they must see. A leader that has not yet applied
an entry of its own term answers that it has no read index.

A follower asks the leader for such an index, with one question for all of its waiting reads. The question carries its term, and was sent after those
reads arrived, so it is a proof for them. Among three voters that makes a majority with the leader, who answers without a round.

Rounds and questions overlap when they take longer than OVERLAP_SECONDS, so a read does not wait for the end of the one before. A proof or an answer
also holds for everything that was asked earlier. Questions are numbered from a random number on:
the answer to one that this member asked before a restart, or before it installed a snapshot, may still come, and knows nothing of later writes.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from deskraft.node.raft.guards import Guard
from deskraft.node.raft.messages import Message, ReadAnswer, ReadProbe, ReadProof, ReadRequest, TermNotice

RESEND_SECONDS = 0.1  # an unanswered probe or question is sent again after that
NOT_YET_SECONDS = 0.01  # a leader that could not say yet is asked again after that
OVERLAP_SECONDS = 0.008
MAX_UNDER_WAY = 64  # rounds, and questions; more reads wait
UNKNOWN_INDEX = -1

OnIndex = Callable[[int], None]  # called with a log index, or UNKNOWN_INDEX


class _Round(NamedTuple):
    number: int
    read_index: int
    readers: list[OnIndex]


def _may_begin(under_way: int, waited_seconds: float) -> bool:
    return not under_way or (under_way < MAX_UNDER_WAY and waited_seconds >= OVERLAP_SECONDS)


class LeaderReads:
    """The leader's side: rounds of probes."""

    def __init__(
        self, guard: Guard, counts: Callable[[str], bool], send: Callable[[str, Message], None]
    ) -> None:
        self._guard = guard
        self._counts = counts
        self._send = send
        self._under_way: deque[_Round] = deque()
        self._proved: dict[str, int] = {}  # the newest round that each peer has answered
        self._waiting: list[OnIndex] = []
        self._sent_at = 0.0
        self.rounds = 0

    def request(self, on_index: OnIndex, own_term_applied: bool, now: float) -> None:
        """Answer `on_index` with an index that covers everything acknowledged before this call."""
        if not self._guard.leading or not own_term_applied:
            on_index(UNKNOWN_INDEX)
            return
        self._waiting.append(on_index)
        self._start(now)

    def on_request(self, peer_id: str, message: ReadRequest, own_term_applied: bool, now: float) -> bool:
        """A follower's question; whether it was answered without a round."""

        def respond(index: int) -> None:
            self._send(peer_id, ReadAnswer(message.request, index))

        if own_term_applied and message.term == self._guard.term and self._is_majority([peer_id]):
            respond(self._guard.read_index)
            return True
        self.request(respond, own_term_applied, now)
        return False

    @property
    def is_backed_up(self) -> bool:
        """Whether reads wait for their round to begin."""
        return bool(self._waiting)

    @property
    def is_under_way(self) -> bool:
        """Whether a round waits for proofs."""
        return bool(self._under_way)

    def purge(self, peer_id: str) -> None:
        """The member has another disk now, for which the proofs of the last one do not hold."""
        self._proved.pop(peer_id, None)

    def _is_majority(self, peer_ids: list[str]) -> bool:
        """With this member, by the configuration of now: it may have changed since the probe."""
        return sum(map(self._counts, peer_ids)) + 1 >= self._guard.journal.membership.configuration.majority

    def _start(self, now: float) -> None:
        if not self._waiting or not _may_begin(len(self._under_way), now - self._sent_at):
            return
        self.rounds += 1
        self._under_way.append(_Round(self.rounds, self._guard.read_index, self._waiting))
        self._waiting = []
        self._probe(now)
        self._conclude()  # a single voter needs nobody

    def _probe(self, now: float) -> None:
        self._sent_at = now
        message = ReadProbe(self._guard.term, self.rounds)
        for peer_id in self._guard.journal.membership.configuration.voters:
            if self._proved.get(peer_id) != self.rounds and peer_id != self._guard.node_id:
                self._send(peer_id, message)

    def on_proof(self, peer_id: str, message: ReadProof, now: float) -> None:
        """A voter knows of no later term."""
        if message.term == self._guard.term and self._proved.get(peer_id, 0) < message.round <= self.rounds:
            self._proved[peer_id] = message.round
            self._conclude()
            self._start(now)

    def _conclude(self) -> None:
        while self._under_way:
            oldest = self._under_way[0]
            if not self._is_majority(
                [peer_id for peer_id, number in self._proved.items() if number >= oldest.number]
            ):
                return
            self._under_way.popleft()
            for on_index in oldest.readers:
                on_index(oldest.read_index)

    def tick(self, now: float) -> None:
        """Called at every turn: repeat lost probes; when leadership is gone, say so."""
        if not self._under_way:
            return
        if not self._guard.leading:
            self.abandon()
            return
        if now - self._sent_at > RESEND_SECONDS:
            self._conclude()
            if self._under_way:
                self._probe(now)
        self._start(now)

    def abandon(self) -> None:
        """Abandon all pending reads."""
        answered = [reader for each in self._under_way for reader in each.readers] + self._waiting
        self._under_way.clear()
        self._waiting = []
        for on_index in answered:
            on_index(UNKNOWN_INDEX)


def respond_to_probe(
    guard: Guard, peer_id: str, message: ReadProbe, send: Callable[[str, Message], None]
) -> None:
    """A voter's answer to a leader's probe: proof, or the later term that it knows of."""
    if guard.term <= message.term:
        send(peer_id, ReadProof(message.term, message.round))
    else:
        send(peer_id, TermNotice(guard.term))


class PendingReads:
    """Every member's side: the local reads that wait for an index and then for it to be applied."""

    def __init__(
        self,
        send: Callable[[str, Message], None],
        request_locally: Callable[[OnIndex], None],
        term: Callable[[], int],
        first_request: int,
    ) -> None:
        self._send = send
        self._request_locally = request_locally
        self._request = first_request
        self._term = term
        self._asking: dict[int, list[int]] = {}  # the reads of each question under way
        self._waiting: list[int] = []
        self._asked: str | None = None
        self._asked_in_term = 0
        self._asked_at = self._retry_at = 0.0
        self._to_apply: list[tuple[int, list[int]]] = []
        self.done: list[tuple[int, int]] = []  # (token, index) of reads that may be served now

    def add(self, token: int) -> None:
        """A local read identified by `token`; it appears in `done` when the state may answer it."""
        self._waiting.append(token)

    def drop(self, token: int) -> None:
        """Drop a read whose caller no longer waits."""
        for tokens in (*self._asking.values(), self._waiting):
            if token in tokens:
                tokens.remove(token)
        self._asking = {request: tokens for request, tokens in self._asking.items() if tokens}

    @property
    def is_backed_up(self) -> bool:
        """Whether reads wait for their question to be asked, or asked again soon."""
        return bool(self._waiting) or (
            bool(self._asking) and self._retry_at < self._asked_at + RESEND_SECONDS
        )

    @property
    def is_under_way(self) -> bool:
        """Whether a question waits for its answer."""
        return bool(self._asking)

    def _unanswered(self) -> list[int]:
        return [token for tokens in self._asking.values() for token in tokens] + self._waiting

    def tokens(self) -> list[int]:
        """All reads that have not been answered, for a core that replaces this one."""
        return self._unanswered() + [token for _, tokens in self._to_apply for token in tokens]

    def tick(self, leader_id: str | None, node_id: str, now: float) -> None:
        """Called at every turn: ask the leader when there is something to ask, or repeat the newest question."""
        if (self._asking or self._to_apply) and self._term() != self._asked_in_term:
            # An index that the last leader had not committed may never be reached.
            self._waiting, self._asking, self._to_apply = self.tokens(), {}, []
        if self._asking and leader_id != self._asked:
            # The leader has changed: resend all pending reads.
            self._waiting, self._asking = self._unanswered(), {}
        if leader_id is None:
            return
        if self._waiting and _may_begin(len(self._asking), now - self._asked_at):
            self._request += 1
            self._asking[self._request], self._waiting = self._waiting, []
            self._asked_in_term = self._term()
        elif not self._asking or now < self._retry_at:
            return
        self._asked, self._asked_at, self._retry_at = leader_id, now, now + RESEND_SECONDS
        if leader_id == node_id:
            request = self._request
            self._request_locally(lambda index: self.on_answer(node_id, ReadAnswer(request, index)))
        else:
            self._send(leader_id, ReadRequest(self._request, self._term()))

    def on_answer(self, peer_id: str, message: ReadAnswer) -> None:
        """The leader's answer; an outdated or negative one leaves the reads waiting for the next tick."""
        if peer_id != self._asked or message.request > self._request:
            return
        answered = [request for request in self._asking if request <= message.request]
        if message.index != UNKNOWN_INDEX:
            self._to_apply += [(message.index, self._asking.pop(request)) for request in answered]
        elif answered:
            self._retry_at = self._asked_at + NOT_YET_SECONDS

    def applied(self, index: int) -> None:
        """The state has moved to `index`."""
        if not self._to_apply:
            return
        later: list[tuple[int, list[int]]] = []
        for needed, tokens in self._to_apply:
            if needed <= index:
                self.done.extend((token, index) for token in tokens)
            else:
                later.append((needed, tokens))
        self._to_apply = later
