"""The leader admits commands by measured cost, so a burst from one account never produces a slow log entry, even if the rules
count no work.

A stub that consumes simulated CPU time replaces the state machine's rules. A command's `reason` field gives its cost in milliseconds.
"""

from collections import Counter
from itertools import count

import pytest

from deskraft.node.raft import command_costs, proposals
from deskraft.node.raft.command_costs import INITIAL_WINDOW, CostTable
from deskraft.node.raft.proposals import PendingCommands, ProposalQueue
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.series.model import GiveUpDays
from deskraft.statemachine.protocol import Envelope, encode_envelope
from deskraft.statemachine.state import State
from scripts.tools.members.harness import Table

TIMEOUT_SECONDS = 2.1


def ordinary(cost_ms: float, padding: int = 0) -> CancelBooking:
    return CancelBooking("b" + "x" * padding, f"{cost_ms:06.2f}")


def bulk(cost_ms: float) -> GiveUpDays:
    return GiveUpDays((), f"{cost_ms:06.2f}")


def encoded(request_id: int, scope: str, command, session: str = "s") -> bytes:
    return encode_envelope(Envelope(request_id, scope, f"k{request_id}", b"", 1, 1 << 50, session, command))


class Cluster:
    """A three-member cluster led by n1, with stubbed rules. With `charges`, the stub also charges its cost to the work budget."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, *, charges: bool = False) -> None:
        self.table = Table()
        self.leader = self.table.bootstrapped("n1")
        self.cpu_seconds = 0.0
        self.entry_ms: Counter[int] = Counter()  # Simulated CPU milliseconds, by log index.
        self.logged: Counter[int] = Counter()  # How often each request ID was logged.
        self._ids = count(1_000)

        def decide(state, envelope, context):
            is_leader = state is self.leader.state
            self.logged[envelope.request_id] += is_leader
            if not context.may_start:
                return context.refuse("busy")
            cost_ms = float(envelope.command.reason)
            context.work += int(cost_ms * 1000) if charges else 0
            if is_leader:
                self.cpu_seconds += cost_ms / 1000
                self.entry_ms[context.index] += cost_ms
            return context.refuse("malformed")

        monkeypatch.setattr(State, "_decide", decide)
        monkeypatch.setattr(self.leader, "_cpu_seconds", lambda: self.cpu_seconds)

    def send(self, scope: str, command, number: int = 1, nodes=("n1", "n2", "n3"), session="s") -> list[int]:
        ids = [next(self._ids) for _ in range(number)]
        for request_id in ids:
            core = self.table.nodes[nodes[request_id % len(nodes)]].alive
            data = encoded(request_id, scope.format(request_id), command, session)
            assert core.execute(request_id, data, TIMEOUT_SECONDS)
        return ids

    def results(self, ids: list[int]) -> Counter[str]:
        """Run until all requests in `ids` have finished, and return the count of each outcome."""

        def ended() -> dict[int, str]:
            results = {}
            for node in self.table.nodes.values():
                results |= dict.fromkeys(node.answers, "applied") | node.failures
            return results

        assert self.table.run(TIMEOUT_SECONDS + 0.2, lambda: ended().keys() >= set(ids))
        results = ended()
        return Counter(results[request_id] for request_id in ids)


@pytest.mark.system
@pytest.mark.parametrize(
    ("warm_up", "parallel", "costly"),
    [
        (None, 0, ordinary(22)),
        (None, 0, bulk(22)),
        (ordinary(0.05), 100, bulk(22)),
        (bulk(0.05), 100, bulk(22)),
        (ordinary(0.05), 100, ordinary(22, padding=500)),
        (ordinary(0.05), 1, ordinary(22)),
    ],
    ids=["ordinary", "bulk", "another type", "the same bulk type", "another size", "warmed up one by one"],
)
def test_burst_of_commands_with_unreported_cpu_cost_creates_no_slow_to_apply_entry(
    monkeypatch, warm_up, parallel, costly
):
    cluster = Cluster(monkeypatch)
    for _ in range(5 if parallel else 0):
        assert cluster.results(cluster.send("eve", warm_up, parallel)) == {"applied": parallel}
    burst = cluster.send("eve", costly, 200)
    cluster.table.run(0.1)
    started_at = cluster.table.now
    assert cluster.results(
        cluster.send("ann", ordinary(0.05)) + cluster.send("outbox:", ordinary(0.05), session="")
    )
    assert cluster.table.now - started_at <= 0.02, "others are served in turn"
    results = cluster.results(burst)
    assert max(cluster.entry_ms.values()) < 100
    assert results.keys() == {"applied", "overloaded"}, "no outcome is unknown"
    assert sum(cluster.logged[request_id] for request_id in burst) == results["applied"]


def test_command_burst_creates_slow_to_apply_entry_if_admission_limits_are_disabled(monkeypatch):
    monkeypatch.setattr(command_costs, "INITIAL_WINDOW", 1_000)
    monkeypatch.setattr(proposals, "UNMEASURED_SECONDS", 0.0)
    cluster = Cluster(monkeypatch)
    cluster.results(cluster.send("eve", ordinary(22), 200))
    assert max(cluster.entry_ms.values()) > 200


@pytest.mark.slow
def test_accounts_limit_on_commands_in_flight_resets_after_idle_period(monkeypatch):
    cluster = Cluster(monkeypatch)
    cluster.results(cluster.send("eve", ordinary(0.05), 300))
    cluster.table.run(command_costs.WINDOW_IDLE_SECONDS + 0.1)
    cluster.results(cluster.send("eve", ordinary(22), 200))
    assert max(cluster.entry_ms.values()) == 22 * INITIAL_WINDOW


@pytest.mark.slow
def test_unauthenticated_commands_share_one_admission_quota(monkeypatch):
    cluster = Cluster(monkeypatch)
    cluster.results(cluster.send("login:{}", ordinary(22), 50, session=""))
    assert max(cluster.entry_ms.values()) == 22 * INITIAL_WINDOW


def test_cheap_commands_of_one_account_are_batched(monkeypatch):
    cluster = Cluster(monkeypatch)
    cluster.results(cluster.send("program", ordinary(0.08), 100, ("n1",)))
    index, started_at = cluster.leader.applied_index, cluster.table.now
    assert cluster.results(cluster.send("program", ordinary(0.08), 100, ("n1",))) == {"applied": 100}
    assert (cluster.leader.applied_index - index, cluster.table.now) == (2, started_at)


@pytest.mark.slow
@pytest.mark.parametrize("scope", ["eve", "user{}"])
@pytest.mark.parametrize("command", [bulk(8), ordinary(8)], ids=["bulk", "ordinary"])
def test_commands_exceeding_entrys_work_budget_rarely_need_second_log_entry(monkeypatch, scope, command):
    cluster = Cluster(monkeypatch, charges=True)
    assert cluster.results(cluster.send(scope, command, 100))["applied"] >= 50
    assert max(cluster.logged.values()) <= 2
    assert cluster.logged.total() <= 130


def test_follower_applies_costly_entries_over_several_ticks(monkeypatch):
    cluster = Cluster(monkeypatch)
    table = cluster.table
    table.isolate("n3")
    cluster.results(cluster.send("eve", bulk(1), 20, ("n1",)))
    follower, steps = table.nodes["n3"].alive, []
    monkeypatch.setattr(follower, "_cpu_seconds", lambda: follower.commands_applied * 0.022)
    tick = follower.tick

    def counted_tick():
        before = follower.commands_applied
        tick()
        steps.append(follower.commands_applied - before)

    monkeypatch.setattr(follower, "tick", counted_tick)
    table.heal()
    assert table.run(5.0, table.agreed)
    assert (sum(steps), max(steps)) == (20, INITIAL_WINDOW)


def test_leaders_per_account_cost_estimates_and_queues_use_bounded_memory(monkeypatch):
    monkeypatch.setattr(command_costs, "MAX_COST_ROWS", 10)
    costs, queue = CostTable(), ProposalQueue()
    for number in range(100):
        data = encoded(number, f"user{number}", ordinary(1))
        costs.row(data)
        queue.add("n1", [number], [data], 0.0)
    assert len(costs) == 10
    assert queue.take_batch(5, 0.0, lambda: False)
    queue.refuse_all()
    assert not queue
    assert not queue._accounts


@pytest.mark.system
def test_entry_apply_time_stays_bounded_when_cheap_command_type_becomes_expensive(monkeypatch):
    cluster = Cluster(monkeypatch, charges=True)
    for _ in range(5):
        cluster.results(cluster.send("eve", ordinary(0.05), 300))
    cluster.results(cluster.send("eve", ordinary(22), 300))
    assert max(cluster.entry_ms.values()) == 22


def test_one_account_cannot_fill_the_pending_commands_of_a_node():
    pending = PendingCommands(lambda *_: None, lambda *_: [])
    ids = count()

    def fill(account: str) -> int:
        return sum(pending.add(next(ids), b"x", 1.0, account=account) for _ in range(proposals.MAX_PENDING))

    for _ in range(2):
        assert (fill("eve"), fill("bob")) == (proposals.MAX_PENDING // 2, proposals.MAX_PENDING // 4)
        pending.expire(1.0)
        assert not pending._counts


@pytest.mark.parametrize("limit", ["MAX_QUEUED", "MAX_QUEUED_BYTES"])
def test_one_account_cannot_fill_the_leaders_queue(monkeypatch, limit):
    scopes = ["eve"] * 30 + ["ann"]
    ids = list(range(1_000, 1_000 + len(scopes)))
    envelopes = [
        encoded(request_id, scope, ordinary(1)) for request_id, scope in zip(ids, scopes, strict=True)
    ]
    monkeypatch.setattr(proposals, limit, 20 if limit == "MAX_QUEUED" else 20 * len(envelopes[0]))
    queue = ProposalQueue()
    for index in range(2):
        assert queue.add("n2", ids, envelopes, 0.0).request_ids == ids[10:30]
        assert envelopes[-1] in queue.take_batch(index, 0.0, lambda: False)
        queue.refuse_overdue(1.0, overloaded=True)
        queue.release(index)
