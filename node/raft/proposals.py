"""Forwarding and batching of commands on their way into the log.

`PendingCommands` holds the commands of this node's clients. Each goes to the leader, and is resent whenever
the leader or the connection changes; its idempotency key makes that safe. The leader sends no result: this
node applies the entry and finds its request id there, so the caller's next read sees the write. At its
deadline a command ends as *unknown* if it may be in a log, else as *unavailable*.

`ProposalQueue` holds commands on the leader until `Core.propose` puts a batch of them (`take_batch`) into one
entry. It is the cluster's admission control, since the commands of all nodes pass through it. Accounts are
served in turn, each in its own order, and each has only a limited estimated cost in flight
(`node.raft.command_costs`). An entry takes about as much as its work budget allows, so `busy` is rare. A
command that got it is logged once more, in a place where it can start.

In both, an account may take as much space as stays free (`QUEUE_SHARE`), so others always find some.

A command that has waited MAX_QUEUED_SECONDS is refused. Otherwise a long queue sustains itself:
callers time out and retry while the leader works on abandoned requests. (Bronson et al., "Metastable Failures
in Distributed Systems", HotOS 2021.)
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from itertools import takewhile
from typing import Literal, NamedTuple

from deskraft.node.raft.command_costs import WORK_SECONDS, Cost, CostTable, EntryMeter
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.messages import Forward, Message, Refused
from deskraft.statemachine.limits import ENTRY_WORK
from deskraft.statemachine.shares import exceeds_share
from deskraft.statemachine.state import Applied

MAX_PENDING = 8_192  # commands of this node's own clients; beyond: overloaded
MAX_QUEUED = 32_768  # commands waiting on the leader; beyond: overloaded
MAX_QUEUED_BYTES = 32 << 20
QUEUE_SHARE = 1  # of those three, one account may hold as much as stays free; beyond: overloaded
# Well below what a request may take (`api.core.routing.dispatcher`), and below the time in which a leader that hands over must empty its queue.
MAX_QUEUED_SECONDS = 0.5
MAX_COMMAND_BYTES = 256 << 10
MAX_BATCH_COMMANDS = 2_048  # beyond it: the rest waits for the next entry
MAX_BATCH_BYTES = 1 << 20  # beyond it: the rest waits for the next entry
REFUSED_RETRY_SECONDS = 0.02  # after a refusal, unless a new leader is heard of first
# With less time left, a command that was refused for load is not sent again: it could expire on the leader, with an unknown outcome.
MIN_RETRY_SECONDS = MAX_QUEUED_SECONDS + 0.45
MAX_BUSY_OUTCOMES = 2  # of one request; then: overloaded
MAX_BUSY_IDS = 8_192  # that the leader remembers; beyond it: the oldest is dropped
BACKLOG_WAIT_SECONDS = 1.0  # at most, for the deferred work that made a command `busy`
# The estimated cost of one entry's commands follows the allowances of `statemachine.budget`. The last command may exceed it.
ENTRY_BULK_SECONDS = ENTRY_WORK * WORK_SECONDS
ENTRY_SECONDS = 2 * ENTRY_BULK_SECONDS
ACCOUNT_SECONDS = 0.02  # estimated cost of one account's commands in flight; beyond it: the next one waits
# the least that a command counts for until its account has sent one like it
UNMEASURED_SECONDS = ACCOUNT_SECONDS / 4
MAX_ACCOUNT_BATCH = 64  # commands of one account in an entry; beyond it: the rest waits for the next entry
MAX_PAUSE_SECONDS = 0.25  # an account that took over ACCOUNT_SECONDS of an entry pauses as long, up to this

Failure = Literal["unavailable", "unknown", "overloaded", "no-room"]


class _Pending:
    __slots__ = ("account", "busy_outcomes", "deadline", "envelope", "maybe_logged", "overloaded", "sent_to")

    def __init__(self, envelope: bytes, deadline: float, maybe_logged: bool, account: str) -> None:
        self.account = account
        self.envelope = envelope
        self.deadline = deadline
        self.sent_to: tuple[str, int] | None = None  # (leader, term) of the attempt under way
        self.maybe_logged = maybe_logged  # some attempt was neither refused nor answered
        self.overloaded = False
        self.busy_outcomes = 0


class PendingCommands:
    """This node's own commands, by request id."""

    def __init__(
        self, send: Callable[[str, Message], None], submit: Callable[[list[int], list[bytes]], list[Refused]]
    ) -> None:
        self._send = send
        self._submit = submit
        self._pending: dict[int, _Pending] = {}
        self._counts: dict[str, int] = {}  # of the pending ones, by account
        self._unsent: dict[int, None] = {}  # of the pending ones, in the order in which they go out
        self._retry_at = 0.0
        # refused for load, and when each is sent again: the others do not wait
        self._delayed: dict[int, float] = {}
        self._target: tuple[str, int] | None = None
        self.failed: list[tuple[int, Failure]] = []  # filled here, taken by the driver

    def __len__(self) -> int:
        return len(self._pending)

    def add(
        self,
        request_id: int,
        envelope: bytes,
        deadline: float,
        *,
        maybe_logged: bool = False,
        account: str = "",
    ) -> bool:
        """Take a command; False when too many are pending, in all or of a named account. `maybe_logged`: an earlier attempt may be in a log."""
        count = self._counts.get(account, 0) + 1
        if exceeds_share(count if account else 0, len(self._pending) + 1, MAX_PENDING, QUEUE_SHARE):
            return False
        self._counts[account] = count
        self._pending[request_id] = _Pending(envelope, deadline, maybe_logged, account)
        self._unsent[request_id] = None
        return True

    def done(self, request_id: int) -> bool:
        """The command's entry was applied here; True when it was one of ours and nobody has answered it yet."""
        if (pending := self._pending.pop(request_id, None)) is None:
            return False
        if count := self._counts.pop(pending.account) - 1:
            self._counts[pending.account] = count
        self._unsent.pop(request_id, None)
        self._delayed.pop(request_id, None)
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
                    self.done(request_id)
                    self.failed.append((request_id, "no-room"))
                    continue
                pending.sent_to = None
                pending.overloaded = message.overloaded
                if not message.overloaded:
                    self._unsent[request_id] = None
                elif pending.maybe_logged or (
                    pending.busy_outcomes < MAX_BUSY_OUTCOMES and pending.deadline - now >= MIN_RETRY_SECONDS
                ):
                    self._delayed[request_id] = now + REFUSED_RETRY_SECONDS
                else:
                    self.failed.append((request_id, self.give_up(request_id)))
        if not message.overloaded:
            self._retry_at = now + REFUSED_RETRY_SECONDS

    def on_busy(self, request_id: int, now: float) -> None:
        """The command's entry was applied here, and the command was not started."""
        if (pending := self._pending.get(request_id)) is not None:
            pending.busy_outcomes += 1
            self.on_refused(Refused([request_id], overloaded=True), now)

    def link_changed(self, peer_id: str) -> None:
        """The connection to a peer broke: what was sent over it may be lost."""
        if self._target is not None and self._target[0] == peer_id:
            self._clear_attempts()

    def _clear_attempts(self) -> None:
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
            self._clear_attempts()
        if self._delayed:
            for request_id in list(takewhile(lambda delayed: self._delayed[delayed] <= now, self._delayed)):
                del self._delayed[request_id]
                self._unsent[request_id] = None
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


class _Queued(NamedTuple):
    origin: str  # the member that sent it
    request_id: int
    envelope: bytes
    queued_at: float
    cost: Cost


class _Account:
    """The commands of one account on the leader."""

    __slots__ = ("in_flight", "in_flight_seconds", "name", "paused_until", "queue", "size_bytes")

    def __init__(self, name: str) -> None:
        self.name = name
        self.queue: deque[_Queued] = deque()
        self.size_bytes = 0  # of the queue
        self.in_flight = 0
        self.in_flight_seconds = 0.0  # estimated
        self.paused_until = 0.0


_Proposed = list[
    tuple[_Account, Cost, float]
]  # by position in the entry, with the seconds charged to the account


class ProposalQueue:
    """Commands waiting on the leader for an entry, by account. See the module."""

    def __init__(self) -> None:
        self.costs = CostTable()
        self.waited_seconds = 0.0  # by the oldest command of the last batch
        self._accounts: dict[str, _Account] = {}  # with commands queued or in flight, or paused
        self._waiting: dict[str, _Account] = {}  # with commands queued, the least recently served first
        self._proposed: deque[tuple[int, _Proposed]] = deque()  # by log index
        # request ids that got `busy`, and until when they wait for deferred work
        self._busy: dict[int, float] = {}
        self._expiring = False  # by the last entry: every command would get `busy`
        self._count = 0
        self._size_bytes = 0

    def __len__(self) -> int:
        return self._count

    def add(self, origin: str, request_ids: list[int], envelopes: list[bytes], now: float) -> Refused | None:
        """Take commands of a member, and refuse those for which their account has no room. Raises ProtocolError."""
        if len(request_ids) != len(envelopes) or max(map(len, envelopes), default=0) > MAX_COMMAND_BYTES:
            # One command over its limit would make an entry that neither a frame nor a message can carry.
            raise ProtocolError(f"{origin} forwarded commands without ids or over the limit")
        # Up to half, no account can exceed its share.
        is_crowded = self._count + len(envelopes) > MAX_QUEUED // (QUEUE_SHARE + 1) or self._size_bytes + sum(
            map(len, envelopes)
        ) > MAX_QUEUED_BYTES // (QUEUE_SHARE + 1)
        refused: list[int] = []
        for request_id, envelope in zip(request_ids, envelopes, strict=True):
            cost = self.costs.row(envelope)
            if (account := self._accounts.get(cost.account)) is None:
                account = self._accounts[cost.account] = _Account(cost.account)
            size_bytes = len(envelope)
            if is_crowded and not self._has_room(account, size_bytes):
                refused.append(request_id)
                continue
            account.queue.append(_Queued(origin, request_id, envelope, now, cost))
            account.size_bytes += size_bytes
            self._waiting[account.name] = account
            self._count += 1
            self._size_bytes += size_bytes
        return Refused(refused, overloaded=True) if refused else None

    def _has_room(self, account: _Account, size_bytes: int) -> bool:
        return not (
            exceeds_share(len(account.queue) + 1, self._count + 1, MAX_QUEUED, QUEUE_SHARE)
            or exceeds_share(
                account.size_bytes + size_bytes, self._size_bytes + size_bytes, MAX_QUEUED_BYTES, QUEUE_SHARE
            )
        )

    def take_batch(self, index: int, now: float, has_backlog: Callable[[], bool]) -> list[bytes]:
        """The envelopes of the entry at `index`, from each account in turn; none when all have to wait.

        The last one may take the entry past MAX_BATCH_BYTES. `has_backlog`: whether the state has deferred work left.
        """
        if self._expiring and has_backlog():
            return []
        batch: list[bytes] = []
        proposed: _Proposed = []
        oldest = now
        size_bytes = 0
        spent = {False: 0.0, True: 0.0}  # estimated seconds, by `Cost.bulk`
        turns = deque((account, 1) for account in self._waiting.values())
        while turns and len(batch) < MAX_BATCH_COMMANDS and size_bytes < MAX_BATCH_BYTES:
            account, turn = turns.popleft()
            command = account.queue[0]
            cost = command.cost
            if (
                spent[cost.bulk] >= (ENTRY_BULK_SECONDS if cost.bulk else ENTRY_SECONDS)
                or account.in_flight_seconds >= ACCOUNT_SECONDS
                or now < account.paused_until
                or not cost.has_room(now)
            ):
                continue
            if (wait_until := self._busy.get(command.request_id)) is not None:
                # The first command of its allowance always starts.
                if spent[cost.bulk] or (now < wait_until and has_backlog()):
                    continue
                del self._busy[command.request_id]
            seconds = max(cost.estimate(), WORK_SECONDS)
            spent[cost.bulk] += seconds
            if cost.seconds is None:
                seconds = max(seconds, UNMEASURED_SECONDS)
            cost.in_flight += 1
            account.in_flight += 1
            account.in_flight_seconds += seconds
            proposed.append((account, cost, seconds))
            batch.append(command.envelope)
            size_bytes += len(command.envelope)
            oldest = min(oldest, command.queued_at)
            self._take(account)
            if account.queue and turn < MAX_ACCOUNT_BATCH:
                turns.append((account, turn + 1))
        self._count -= len(batch)
        self._size_bytes -= size_bytes
        if batch:
            self._proposed.append((index, proposed))
            self.waited_seconds = now - oldest
        return batch

    def _take(self, account: _Account) -> None:
        """Remove the account's first command, and move the account to the back of the line."""
        account.size_bytes -= len(account.queue.popleft().envelope)
        del self._waiting[account.name]
        if account.queue:
            self._waiting[account.name] = account

    def measured(self, index: int, applied: Applied, meter: EntryMeter, now: float) -> None:
        """Learn from the entry at `index`, which this leader has just applied."""
        self._expiring = meter.expiring
        if not self._proposed or self._proposed[0][0] != index:
            return
        samples: dict[Cost, list[float]] = {}
        totals: dict[_Account, float] = {}
        commands = zip(self._proposed[0][1], applied.results, strict=False)
        for position, ((account, cost, _), (request_id, _, _, outcome)) in enumerate(commands):
            seconds = meter.seconds.get(position, 0.0)
            totals[account] = totals.get(account, 0.0) + seconds
            if outcome.code != "busy":
                samples.setdefault(cost, []).append(seconds)
                continue
            self._busy[request_id] = now if position in meter.over_budget else now + BACKLOG_WAIT_SECONDS
            if len(self._busy) > MAX_BUSY_IDS:
                del self._busy[next(iter(self._busy))]
        for cost, times in samples.items():
            cost.record(len(times), sum(times), now)
        for account, seconds in totals.items():
            if seconds > ACCOUNT_SECONDS:
                account.paused_until = now + min(seconds, MAX_PAUSE_SECONDS)

    def release(self, through_index: float) -> None:
        """The entries up to that index are no longer in flight."""
        while self._proposed and self._proposed[0][0] <= through_index:
            for account, cost, seconds in self._proposed.popleft()[1]:
                cost.in_flight -= 1
                account.in_flight -= 1
                account.in_flight_seconds = account.in_flight_seconds - seconds if account.in_flight else 0.0

    def refuse_all(self) -> list[tuple[str, Refused]]:
        """Empty the queue after losing leadership; return the refusal for each sender."""
        self.release(float("inf"))
        self._busy.clear()
        self._expiring = False
        return self.refuse_overdue(float("inf"), overloaded=False)

    def refuse_overdue(self, now: float, *, overloaded: bool) -> list[tuple[str, Refused]]:
        """Refuse commands that have waited too long, and drop idle accounts. `overloaded`: load caused the wait."""
        by_origin: dict[str, list[int]] = {}
        for account in list(self._accounts.values()):
            while account.queue and account.queue[0].queued_at < now - MAX_QUEUED_SECONDS:
                command = account.queue.popleft()
                self._count -= 1
                self._size_bytes -= len(command.envelope)
                account.size_bytes -= len(command.envelope)
                by_origin.setdefault(command.origin, []).append(command.request_id)
            if not account.queue:
                self._waiting.pop(account.name, None)
                if not account.in_flight and account.paused_until <= now:
                    del self._accounts[account.name]
        return [(origin, Refused(ids, overloaded=overloaded)) for origin, ids in by_origin.items()]
