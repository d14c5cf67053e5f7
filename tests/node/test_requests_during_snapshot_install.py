"""Tests of requests that are pending on a member while it installs a snapshot."""

import pytest

from deskraft.node.raft.proposals import PendingCommands
from deskraft.statemachine.keys import key_name
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Envelope
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table, envelope, register
from tests.node.support.controls import planted, with_and_without_fix
from tests.node.support.stepped_clusters import install_snapshot


def behind(table: Table) -> tuple[str, str]:
    """Isolate n3 right after bootstrap and commit one command without it. Return the IDs of the leader and of n3."""
    leader = table.bootstrapped("n1")
    table.isolate("n3")
    assert table.execute("n1", 5, register("ann"), key="k").ok
    return leader.node_id, "n3"


def test_outcome_in_snapshot_resolves_only_matching_pending_request() -> None:
    """The snapshot stores an outcome by idempotency key. Only the request with the same fingerprint gets it; any other gets `key-reused`."""
    table = Table()
    leader_id, away = behind(table)
    node = table.nodes[away]
    for request_id, command, fingerprint in ((98, register("ann"), b"f"), (99, register("bob"), b"other")):
        data = envelope(request_id, command, key="k", fingerprint=fingerprint)
        assert node.alive.execute(request_id, data, 5.0)
    install_snapshot(table, away, table.core(leader_id))
    node.turn()
    assert node.answers[98] == table.nodes[leader_id].answers[5]
    assert node.answers[99].code == "key-reused"


@pytest.mark.parametrize("guarded", [True, False])
def test_forwarded_command_fails_as_unknown_after_snapshot_install(
    guarded: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The command was sent to the leader and may be in the log after the snapshot. `unavailable` would wrongly promise that
    nothing was done.
    """
    if not guarded:
        add = PendingCommands.add

        def certain(self: PendingCommands, request_id: int, data: bytes, deadline: float, **_: bool) -> bool:
            return add(self, request_id, data, deadline)

        monkeypatch.setattr(PendingCommands, "add", certain)
    table = Table()
    leader_id, away = behind(table)
    table.links.add((away, leader_id))
    table.hold = lambda _a, b, _message: b == away
    node = table.nodes[away]
    assert node.execute(99, register("bob"), timeout_seconds=1.0)
    snapshot = table.core(leader_id)
    install_snapshot(table, away, snapshot)
    table.crash(leader_id)
    table.run(2.0)
    assert node.failures == {99: "unknown" if guarded else "unavailable"}


@with_and_without_fix
def test_unchecked_idempotency_key_reuse_is_detected(guarded: bool) -> None:
    def repeated(self: State, envelope: Envelope, _: object) -> Outcome | None:
        known = self.idempotency.outcomes.get(key_name(envelope.scope, envelope.key))
        return None if known is None else known.outcome

    with planted(guarded, State, "repeated", repeated, "key-reused"):
        test_outcome_in_snapshot_resolves_only_matching_pending_request()
