"""Forwarding and batching of commands on their way into the log.

`PendingCommands` holds the commands of this node's clients. Each goes to the leader, and is resent whenever
the leader or the connection changes; its idempotency key makes that safe. The leader sends no result: this
node applies the entry and finds its request id there, so the caller's next read sees the write. At its
deadline a command ends as *unknown* if it may be in a log, else as *unavailable*.

`ProposalQueue` holds commands on the leader until `Core.propose` puts a batch of them (`take_batch`) into one
entry. A command that has waited MAX_QUEUED_SECONDS is refused. Otherwise a long queue sustains itself:
callers time out and retry while the leader works on abandoned requests. (Bronson et al., "Metastable Failures
in Distributed Systems", HotOS 2021.)
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from itertools import repeat
from typing import Literal

from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.messages import Forward, Message, Refused

MAX_PENDING = 8_192  # commands of this node's own clients; beyond: overloaded
MAX_QUEUED = 32_768  # commands waiting on the leader; beyond: overloaded
MAX_QUEUED_BYTES = 32 << 20
# Well below what a request may take (`api.core.dispatcher`), and below the time in which a leader that hands over must have emptied its queue.
MAX_QUEUED_SECONDS = 0.5
MAX_COMMAND_BYTES = 256 << 10
MAX_BATCH_COMMANDS = 2_048  # beyond it: the rest waits for the next entry
MAX_BATCH_BYTES = 1 << 20  # beyond it: the rest waits for the next entry
REFUSED_RETRY_SECONDS = 0.02  # after a refusal, unless a new leader is heard of first

Failure = Literal["unavailable", "unknown", "overloaded", "no-room"]


class _Pending:
    __slots__ = ("deadline", "envelope", "maybe_logged", "overloaded", "sent_to")

    def __init__(self, envelope: bytes, deadline: float, maybe_logged: bool) -> None:
        self.envelope = envelope
        self.deadline = deadline
        self.sent_to: tuple[str, int] | None = None  # (leader, term) of the attempt under way
        self.maybe_logged = maybe_logged  # some attempt was neither refused nor answered
        self.overloaded = False


class PendingCommands:
    """This node's own commands, by request id."""

    def __init__(
        self, send: Callable[[str, Message], None], submit: Callable[[list[int], list[bytes]], list[Refused]]
    ) -> None:
        self._send = send
        self._submit = submit
        self._pending: dict[int, _Pending] = {}
        self._unsent: dict[int, None] = {}  # of the pending ones, in the order in which they go out
        self._retry_at = 0.0
        self._target: tuple[str, int] | None = None
        self.failed: list[tuple[int, Failure]] = []  # filled here, taken by the driver

    def __len__(self) -> int:
        return len(self._pending)

    def add(self, request_id: int, envelope: bytes, deadline: float, *, maybe_logged: bool = False) -> bool:
        """Take a command; False when too many are pending. `maybe_logged`: an earlier attempt may be in a log."""
        if len(self._pending) >= MAX_PENDING:
            return False
        self._pending[request_id] = _Pending(envelope, deadline, maybe_logged)
        self._unsent[request_id] = None
        return True

    def done(self, request_id: int) -> bool:
        """The command's entry was applied here; True when it was one of ours and nobody has answered it yet."""
        if self._pending.pop(request_id, None) is None:
            return False
        self._unsent.pop(request_id, None)
        return True

    def remaining(self, now: float) -> list[tuple[int, bytes, float]]:
        """(request id, envelope, seconds left) of all pending: a snapshot that was installed may hold the answers."""
        return [
            (request_id, pending.envelope, pending.deadline - now)
            for request_id, pending in self._pending.items()
        ]

    def on_refused(self, message: Refused, now: float) -> None:
        """The member we sent these to did not take them; another attempt of the same command may still be in a log."""
        for request_id in message.request_ids:
            pending = self._pending.get(request_id)
            if pending is not None and pending.sent_to is not None:
                if message.no_room and not pending.maybe_logged:
                    del self._pending[request_id]
                    self.failed.append((request_id, "no-room"))
                    continue
                pending.sent_to = None
                pending.overloaded = message.overloaded
                self._unsent[request_id] = None
        self._retry_at = now + REFUSED_RETRY_SECONDS

    def link_changed(self, peer_id: str) -> None:
        """The connection to a peer broke: what was sent over it may be lost."""
        if self._target is not None and self._target[0] == peer_id:
            self._forget_attempts()

    def _forget_attempts(self) -> None:
        self._target = None
        for request_id, pending in self._pending.items():
            if pending.sent_to is not None:
                pending.sent_to = None
                pending.maybe_logged = True
                self._unsent[request_id] = None

    def tick(self, leader_id: str | None, term: int, node_id: str, linked: set[str], now: float) -> None:
        """Called at every turn: send what is unsent to the leader, and again when it changed."""
        target = None if leader_id is None else (leader_id, term)
        if self._target is not None and target != self._target:
            self._forget_attempts()
        if not self._unsent or target is None or now < self._retry_at:
            return
        if leader_id is None or (leader_id != node_id and leader_id not in linked):
            return
        self._target = target
        unsent, self._unsent = self._unsent, {}
        ids: list[int] = []
        envelopes: list[bytes] = []
        size_bytes = 0
        for request_id in unsent:
            pending = self._pending[request_id]
            if pending.deadline <= now:
                continue  # another attempt would only make the outcome unknown; `expire` is about to fail it
            pending.sent_to = target
            ids.append(request_id)
            envelopes.append(pending.envelope)
            size_bytes += len(pending.envelope)
            if size_bytes >= MAX_BATCH_BYTES:
                self._deliver(leader_id, node_id, ids, envelopes, now)
                ids, envelopes, size_bytes = [], [], 0
        if ids:
            self._deliver(leader_id, node_id, ids, envelopes, now)

    def _deliver(
        self, leader_id: str, node_id: str, ids: list[int], envelopes: list[bytes], now: float
    ) -> None:
        if leader_id != node_id:
            self._send(leader_id, Forward(ids, envelopes))
            return
        for refused in self._submit(ids, envelopes):
            self.on_refused(refused, now)

    def expire(self, now: float) -> None:
        """End what is past its deadline. Called a few times a second."""
        over = [request_id for request_id, pending in self._pending.items() if pending.deadline <= now]
        self.failed.extend((request_id, self.give_up(request_id)) for request_id in over)

    def give_up(self, request_id: int) -> Failure:
        """End a command now and return its failure. "unknown" also covers a result that has not been delivered yet."""
        pending = self._pending.get(request_id)
        if (
            not self.done(request_id)
            or pending is None
            or pending.maybe_logged
            or pending.sent_to is not None
        ):
            return "unknown"
        return "overloaded" if pending.overloaded else "unavailable"


class ProposalQueue:
    """Commands waiting on the leader for the next entry, each with the member that sent it."""

    def __init__(self) -> None:
        self._queue: deque[tuple[str, int, bytes, float]] = deque()  # the last is when it was taken
        self._size_bytes = 0

    def __len__(self) -> int:
        return len(self._queue)

    def add(self, origin: str, request_ids: list[int], envelopes: list[bytes], now: float) -> Refused | None:
        """Take commands of a member, or refuse all of them when there is no room. Raises ProtocolError."""
        if len(request_ids) != len(envelopes) or max(map(len, envelopes), default=0) > MAX_COMMAND_BYTES:
            # One command over its limit would make an entry that neither a frame nor a message can carry.
            raise ProtocolError(f"{origin} forwarded commands without ids or over the limit")
        size_bytes = sum(map(len, envelopes))
        if len(self._queue) + len(envelopes) > MAX_QUEUED or self._size_bytes + size_bytes > MAX_QUEUED_BYTES:
            return Refused(request_ids, overloaded=True)
        self._queue.extend(zip(repeat(origin), request_ids, envelopes, repeat(now)))
        self._size_bytes += size_bytes
        return None

    def take_batch(self) -> list[bytes]:
        """The next entry's envelopes, oldest first. The last one may take it past MAX_BATCH_BYTES."""
        batch: list[bytes] = []
        size_bytes = 0
        while self._queue and len(batch) < MAX_BATCH_COMMANDS and size_bytes < MAX_BATCH_BYTES:
            _, _, envelope, _ = self._queue.popleft()
            size_bytes += len(envelope)
            batch.append(envelope)
        self._size_bytes -= size_bytes
        return batch

    def refuse_all(self) -> list[tuple[str, Refused]]:
        """Empty the queue after losing leadership; return the refusal for each sender."""
        return self._refuse(float("inf"), overloaded=False)

    def refuse_overdue(self, now: float, *, overloaded: bool) -> list[tuple[str, Refused]]:
        """Refuse commands that have waited too long. `overloaded`: load caused the wait."""
        return self._refuse(now - MAX_QUEUED_SECONDS, overloaded=overloaded)

    def _refuse(self, taken_before: float, *, overloaded: bool) -> list[tuple[str, Refused]]:
        by_origin: dict[str, list[int]] = {}
        while self._queue and self._queue[0][3] < taken_before:
            origin, request_id, envelope, _ = self._queue.popleft()
            self._size_bytes -= len(envelope)
            by_origin.setdefault(origin, []).append(request_id)
        return [(origin, Refused(ids, overloaded=overloaded)) for origin, ids in by_origin.items()]
