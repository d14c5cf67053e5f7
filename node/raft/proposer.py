"""Decides which commands a leader queues, and when it appends an entry.

`node.raft.proposals` has the queue itself.
"""

from collections.abc import Callable
from typing import Protocol

from deskraft.node.raft import messages as m
from deskraft.node.raft.erased_entries import SETTLED_MS, wants_entry
from deskraft.node.raft.guards import Guard
from deskraft.node.raft.log import COMMAND, RaftLog
from deskraft.node.raft.membership import ConfigurationAt
from deskraft.node.raft.proposals import ProposalQueue
from deskraft.node.raft.refusals import is_abandoned
from deskraft.statemachine.dispatch import grows
from deskraft.statemachine.protocol import Envelope, decode_envelope, encode_batch
from deskraft.statemachine.state import State

# Limit on entries that are proposed but not yet applied. Further commands wait and are batched into the next
# entry.
MAX_ENTRIES_IN_FLIGHT = 32
# Limit on the size of entries that are proposed but not yet applied. The last entry may exceed it.
MAX_BYTES_IN_FLIGHT = 2 << 20
UNSPACED_ENTRIES = 2  # This many entries may be in flight before further proposals are spaced out.
# Minimum interval between proposals once UNSPACED_ENTRIES are in flight; just under the driver's tick
# interval.
ENTRY_SPACING_SECONDS = 0.009
FULL_ENTRY_COMMANDS = 32  # A batch of this many commands is proposed without waiting for more.


class Leader(Protocol):
    """The part of the core that the proposer uses."""

    @property
    def node_id(self) -> str: ...
    @property
    def guard(self) -> Guard: ...
    @property
    def journal(self) -> RaftLog: ...
    @property
    def queue(self) -> ProposalQueue: ...
    @property
    def state(self) -> State: ...
    @property
    def applied_index(self) -> int: ...
    @property
    def applied_membership(self) -> ConfigurationAt: ...
    @property
    def durable_index(self) -> int: ...
    @property
    def draining(self) -> bool: ...
    @property
    def linger_seconds(self) -> float: ...

    def own_term_applied(self) -> bool: ...
    def may_grow(self) -> bool: ...
    def may_stamp(self) -> bool: ...
    def now_ms(self) -> int: ...


class Proposer:
    """Moves commands into the core's queue, and from there into the log."""

    def __init__(self, core: Leader, monotonic: Callable[[], float]) -> None:
        self._core = core
        self._monotonic = monotonic
        self._proposed_at = 0.0
        # Time of the last erasure for which the log needs no further entries; see `node.storage.erasure`.
        self._settled_erasure_ms = 0

    def submit(self, origin: str, request_ids: list[int], envelopes: list[bytes]) -> list[m.Refused]:
        """Queue the commands of the member `origin`, and return the refusals of those that are not queued."""
        core = self._core
        if not core.guard.leading or core.draining:
            return [m.Refused(request_ids, overloaded=False)]
        refusals: list[m.Refused] = []
        if origin != core.node_id and (late := _matching(request_ids, envelopes, self._is_abandoned)):
            refusals.append(m.Refused(late, overloaded=False))
        if not core.may_grow() and (growing := _matching(request_ids, envelopes, self._grows)):
            refusals.append(m.Refused(growing, overloaded=False, no_room=True))
        if refusals:
            dropped = {request_id for refusal in refusals for request_id in refusal.request_ids}
            remaining = [
                (request_id, envelope)
                for request_id, envelope in zip(request_ids, envelopes, strict=True)
                if request_id not in dropped
            ]
            request_ids = [request_id for request_id, _ in remaining]
            envelopes = [envelope for _, envelope in remaining]
        if (
            request_ids
            and (refused := core.queue.add(origin, request_ids, envelopes, self._monotonic())) is not None
        ):
            refusals.append(refused)
        return refusals

    def _grows(self, envelope: Envelope) -> bool:
        """Return whether the command would grow the state.

        A retry that already has a cached outcome does not.
        """
        return grows(envelope.command) and self._core.state.outcome_of(envelope.scope, envelope.key) is None

    def _is_abandoned(self, envelope: Envelope) -> bool:
        return is_abandoned(envelope, self._core.state.now_ms)

    def propose(self, take_batch: Callable[[], list[bytes]]) -> bool:
        """Append the batches that `take_batch` returns, or an empty entry for due work.

        Return whether anything was proposed.
        """
        core = self._core
        if not core.applied_membership.configuration.has_cluster_id:
            return False  # Client commands are logged only once the voters' disks are registered in the log.
        proposed = False
        while core.queue and core.guard.leading and self.may_propose() and core.may_stamp():
            if not (batch := take_batch()):
                break
            proposed = True
            self._proposed_at = self._monotonic()
            core.guard.engine.propose(encode_batch(core.now_ms(), batch))
            core.guard.engine.tick()
        if self._something_is_due():
            proposed = True
            core.guard.engine.propose(encode_batch(core.now_ms(), []))
            core.guard.engine.tick()
        return proposed

    def take_batch(self) -> list[bytes]:
        """Remove and return the queued commands for the next entry."""
        core = self._core
        return core.queue.take_batch(core.journal.last_index + 1, self._monotonic(), self._has_backlog)

    def _has_backlog(self) -> bool:
        """Return whether the last applied entry deferred work to the following entries."""
        state = self._core.state
        return (due_ms := state.due_ms) is not None and due_ms <= state.now_ms

    def may_propose(self) -> bool:
        """Return whether the queued commands may be proposed as a new entry now.

        An entry costs as much CPU as about fifteen commands, so few entries are kept in flight. More are
        allowed only while the leader is waiting for its peers, not for its own disk or state machine. On a
        high-latency link, a command then still takes only one round trip.
        """
        core = self._core
        in_flight = range(core.applied_index + 1, core.journal.last_index + 1)
        if len(in_flight) >= MAX_ENTRIES_IN_FLIGHT or (
            len(core.queue) < FULL_ENTRY_COMMANDS
            and self._monotonic() < self._proposed_at + core.linger_seconds
        ):
            return False
        return len(in_flight) < UNSPACED_ENTRIES or (
            self._monotonic() >= self._proposed_at + ENTRY_SPACING_SECONDS
            and core.durable_index >= in_flight[-1]
            and core.guard.commit_index <= core.applied_index
            and sum(len(core.journal.entry_at(index)[COMMAND]) for index in in_flight) < MAX_BYTES_IN_FLIGHT
        )

    def _something_is_due(self) -> bool:
        """Return whether the leader must propose an empty entry to run due timers or to complete an erasure.

        Such an entry is proposed only if no entry is in flight, because every entry runs the timers that are
        due at its timestamp.
        """
        core = self._core
        if not core.own_term_applied() or core.draining or core.journal.last_index != core.applied_index:
            return False
        due_ms = core.state.due_ms
        erased = core.state.accounts.erased_at_ms
        purges = bool(erased) and erased[-1] != self._settled_erasure_ms
        if (due_ms is None and not purges) or not core.may_stamp():
            return False
        now_ms = core.now_ms()
        if due_ms is not None and due_ms <= now_ms:
            return True
        if not purges or now_ms < erased[-1] + SETTLED_MS:
            return False
        if wants_entry(core.journal, core.state):
            return True
        self._settled_erasure_ms = erased[-1]
        return False


def _matching(
    request_ids: list[int], envelopes: list[bytes], matches: Callable[[Envelope], bool]
) -> list[int]:
    """Return the sorted request ids of the envelopes that match."""
    matching = []
    for request_id, data in zip(request_ids, envelopes, strict=True):
        try:
            envelope = decode_envelope(data)
        except ValueError:
            continue  # The state machine rejects malformed commands itself.
        if matches(envelope):
            matching.append(request_id)
    return sorted(matching)
