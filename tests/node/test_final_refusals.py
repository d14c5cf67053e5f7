"""Tests that a command does not take effect after its client saw it refused. They hold messages and break links of stepped cores."""

from types import SimpleNamespace

import pytest

from deskraft.node.raft import messages as m
from deskraft.node.raft import refusals
from deskraft.node.raft.effects import CommandResult, Fail
from deskraft.node.raft.refusals import DEADLINE_SLACK_MS, PendingResults
from deskraft.statemachine.accounts.groups.model import PutGroup
from deskraft.statemachine.accounts.registration.model import RegisterUser
from deskraft.statemachine.accounts.sessions.model import OpenSession
from deskraft.statemachine.accounts.users.model import SetRole
from deskraft.statemachine.outcomes import Code, Outcome
from deskraft.statemachine.protocol import KEEP_CLIENT_KEY_MS, Command, Envelope, encode_envelope
from scripts.tools.members.harness import Table
from scripts.tools.members.virtual import ViolationError
from scripts.tools.simulator.workloads.clients import Clients, Operation

TIMEOUT_MS = 2_100
TEAM = PutGroup("team", "Team", True)


@pytest.fixture
def table() -> Table:
    """A cluster led by n1, with sessions of the administrator and of Ann, who may not create groups."""
    table = Table()
    table.bootstrapped("n1")
    assert table.execute("n1", 2, RegisterUser("ann", "ann", "ann", "hash-ann")).ok
    for request_id, user in enumerate(("root", "ann"), start=3):
        assert table.execute("n1", request_id, OpenSession(f"s-{user}", user, f"hash-{user}", "", 10**9)).ok
    return table


def send(
    table: Table, node_id: str, request_id: int, command: Command, user: str, behind_ms: int = 0
) -> None:
    """Submit a command with the user's only idempotency key, from a node whose clock is `behind_ms` behind."""
    core = table.core(node_id)
    deadline_ms = core.now_ms() - behind_ms + TIMEOUT_MS + DEADLINE_SLACK_MS
    envelope = Envelope(request_id, user, "k1", b"", KEEP_CLIENT_KEY_MS, deadline_ms, f"s-{user}", command)
    assert core.execute(request_id, encode_envelope(envelope), TIMEOUT_MS / 1000, user)


def result(table: Table, node_id: str, request_id: int) -> str:
    node = table.nodes[node_id]
    assert table.run(3.0, lambda: request_id in node.answers or request_id in node.failures)
    return node.answers[request_id].code if request_id in node.answers else node.failures[request_id]


def promote_ann(table: Table) -> None:
    send(table, "n1", 99, SetRole("ann", "admin"), "root")
    assert result(table, "n1", 99) == "ok"


def resend_around_promotion(table: Table) -> str:
    """Let n2 send Ann's command before and after she is promoted, and return the result that she gets."""
    table.hold = lambda _a, b, message: b == "n2" and isinstance(message, m.AppendEntries)
    send(table, "n2", 50, TEAM, "ann")
    table.run(0.02)
    promote_ann(table)
    table.break_links("n2")
    table.held.clear()
    table.connect("n2")
    table.hold = lambda *_: False
    reported = result(table, "n2", 50)
    table.run(1.0)
    assert "team" in table.core("n1").state.accounts.groups, "the second copy succeeds"
    return reported


def test_refusal_of_resent_command_is_reported_as_unknown(table: Table) -> None:
    assert resend_around_promotion(table) == "unknown"


@pytest.mark.slow
def test_simulator_notices_a_node_that_reports_such_a_refusal(table: Table, monkeypatch) -> None:
    monkeypatch.setattr(refusals, "PROVISIONAL", frozenset())
    assert resend_around_promotion(table) == "forbidden"
    operation = Operation("k1", "group", TEAM, 0.0, outcome=table.nodes["n2"].answers[50], scope="ann")
    with pytest.raises(ViolationError, match="k1 was refused with forbidden, and then got ok"):
        Clients.settle_refusals(SimpleNamespace(operations=[operation]), table.core("n1").state)


@pytest.mark.slow
def test_attempt_that_arrives_after_its_refused_retry_is_not_logged(table: Table) -> None:
    table.hold = lambda a, _b, message: a == "n2" and isinstance(message, m.Forward)
    send(table, "n2", 50, TEAM, "ann")
    assert result(table, "n2", 50) == "unknown"
    send(table, "n3", 60, TEAM, "ann")
    assert result(table, "n3", 60) == "forbidden"
    promote_ann(table)
    assert table.held
    table.wire += table.held
    table.run(1.0)
    assert "team" not in table.core("n1").state.accounts.groups


@pytest.mark.parametrize(
    ("behind_ms", "expected"), [(1_000, "forbidden"), (4_000, "unavailable"), (60_000, "deadline-passed")]
)
def test_command_from_node_with_late_clock_has_definite_result(
    table: Table, behind_ms: int, expected: str
) -> None:
    send(table, "n2", 50, TEAM, "ann", behind_ms)
    assert result(table, "n2", 50) == expected


@pytest.mark.parametrize("resent", [False, True])
@pytest.mark.parametrize(
    ("code", "holds_for_every_copy"),
    [
        ("ok", True),
        ("seat-taken", True),
        ("deadline-passed", True),
        ("rules-changed", True),
        ("booking-changed", True),
        ("forbidden", False),
        ("too-many-keys", False),
    ],
)
def test_outcome_is_withheld_only_if_another_copy_may_differ(
    code: Code, holds_for_every_copy: bool, resent: bool
) -> None:
    requests = PendingResults(lambda *_: None, lambda *_: [])
    requests.add(1, b"", 1.0, maybe_logged=resent)
    outcome = Outcome(code, 5, 0)
    is_reported = holds_for_every_copy or not resent
    assert requests.finish(1, outcome) == (CommandResult(1, outcome) if is_reported else Fail(1, "unknown"))
    assert requests.finish(1, outcome) is None
