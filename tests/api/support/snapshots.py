"""Starts the offices that many tests share from a snapshot, which costs less than their requests."""

from collections.abc import Awaitable, Callable
from itertools import count

from deskraft.node.raft.digest_history import DigestHistory
from deskraft.statemachine.state import restore
from tests import steady_clock
from tests.api.fake_replica import FakeReplica

PEOPLE = ("admin", "alice", "bob", "alice_id", "bob_id")
_snapshots = {}


async def furnish_once(office, replica: FakeReplica, furnish: Callable[[], Awaitable[None]]) -> None:
    """Run `furnish`, or restore the state and the office's people that it made from the same state before."""
    if not steady_clock.clock:  # In a browser's test, an open page may already read the state.
        await furnish()
        return
    key = furnish.__qualname__, replica.state.digest, replica.state.version, replica.clock_ms
    if key not in _snapshots:
        await furnish()
        people = {name: getattr(office, name) for name in PEOPLE}
        _snapshots[key] = list(replica.state.freeze().chunks()), people, next(replica._request_ids)
    chunks, people, next_request_id = _snapshots[key]
    # The first test runs on the snapshot too, so that no test depends on its place in the run.
    replica.state = restore(chunks)
    replica.receipts = DigestHistory(replica.state.index, replica.state.digest)
    replica._request_ids = count(next_request_id)
    vars(office).update(people)
