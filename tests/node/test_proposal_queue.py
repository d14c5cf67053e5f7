"""Unit tests of the leader's proposal queue and its cost estimates. Boundary tests use times that are exact in binary floating point."""

from itertools import count
from random import Random
from types import SimpleNamespace

import pytest

from deskraft.node.raft import command_costs, proposals
from deskraft.node.raft.command_costs import (
    DECAY,
    INITIAL_WINDOW,
    MAX_WINDOW,
    UNKNOWN_SECONDS,
    WINDOW_GROWTH,
    WINDOW_IDLE_SECONDS,
    WORK_SECONDS,
    Cost,
    CostTable,
    EntryMeter,
    account_name,
)
from deskraft.node.raft.guards import ProtocolError
from deskraft.node.raft.messages import Refused
from deskraft.node.raft.proposals import (
    ACCOUNT_SECONDS,
    BACKLOG_WAIT_SECONDS,
    MAX_ACCOUNT_BATCH,
    MAX_COMMAND_BYTES,
    MAX_PAUSE_SECONDS,
    MAX_QUEUED_SECONDS,
    ProposalQueue,
)
from deskraft.statemachine.accounts.sessions.model import CloseSession
from deskraft.statemachine.accounts.tokens.model import RevokeToken
from deskraft.statemachine.accounts.users.model import EndSessions
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.series.model import GiveUpDays
from deskraft.statemachine.protocol import Envelope, decode_envelope, encode_envelope
from deskraft.statemachine.state import Applied

ORDINARY = CancelBooking("b", "")
BULK = GiveUpDays((), "")
TICK = 2.0**-10


def encoded(account: str, command=ORDINARY, request_id: int = 1_000) -> bytes:
    return encode_envelope(Envelope(request_id, account, "k", b"", 1, 1 << 50, "session", command))


class Leader:
    """A test driver that uses a `ProposalQueue` the way `Core` does."""

    def __init__(self) -> None:
        self.queue = ProposalQueue()
        self.now = 8.0
        self.index = 0
        self.has_backlog = False
        self.entries: dict[int, list[int]] = {}
        self.refused: list[int] = []
        self._ids = count(1_000)

    def add(self, account: str, number: int = 1, command=ORDINARY, origin: str = "n2") -> list[int]:
        ids = [next(self._ids) for _ in range(number)]
        self.resend(account, ids, command, origin)
        return ids

    def resend(self, account: str, ids: list[int], command=ORDINARY, origin: str = "n2") -> None:
        envelopes = [encoded(account, command, request_id) for request_id in ids]
        if refusal := self.queue.add(origin, ids, envelopes, self.now):
            assert refusal.overloaded
            self.refused += refusal.request_ids

    def cost(self, account: str, command=ORDINARY) -> Cost:
        return self.queue.costs.row(encoded(account, command))

    def set_cost(self, account: str, seconds: float | None, command=ORDINARY) -> None:
        """Set the cost estimate, and open the admission window fully so that only the other limits apply."""
        cost = self.cost(account, command)
        cost.seconds, cost.window, cost.measured_at = seconds, MAX_WINDOW, self.now

    def take(self) -> list[int]:
        batch = self.queue.take_batch(self.index + 1, self.now, lambda: self.has_backlog)
        ids = [decode_envelope(data).request_id for data in batch]
        if ids:
            self.index += 1
            self.entries[self.index] = ids
        return ids

    def apply(self, seconds: float = 0.0, code: str = "", *, over_budget: bool = False) -> None:
        """Apply the oldest entry in flight; each of its commands takes `seconds`."""
        index = min(self.entries)
        ids = self.entries.pop(index)
        meter = EntryMeter(lambda: 0.0)
        meter.seconds = dict.fromkeys(range(len(ids)), seconds)
        meter.over_budget = set(meter.seconds) if over_budget else set()
        results = [(request_id, "", "", SimpleNamespace(code=code)) for request_id in ids]
        self.queue.measured(index, Applied(results, []), meter, self.now)
        self.queue.release(index)

    def expire(self) -> list[tuple[str, Refused]]:
        return self.queue.refuse_overdue(self.now, overloaded=True)


@pytest.mark.parametrize("limit", ["MAX_QUEUED", "MAX_QUEUED_BYTES"])
@pytest.mark.parametrize("seed", range(4))
def test_random_traffic_preserves_account_quotas_order_and_counts(monkeypatch, limit, seed):
    """A command is admitted exactly when its account's quota allows. It leaves the queue once, in FIFO order within its account."""
    capacity = 12 + seed
    monkeypatch.setattr(proposals, limit, capacity * (1 if limit == "MAX_QUEUED" else len(encoded("a"))))
    random, leader = Random(seed), Leader()
    queued: dict[str, list[int]] = {account: [] for account in "abc"}

    def leave(ids: list[int]) -> None:
        for request_id in ids:
            (line,) = (line for line in queued.values() if line[:1] == [request_id])
            line.pop(0)

    for _ in range(400):
        leader.now += random.choice([0, 0, 0.125])
        action = random.random()
        if action < 0.5:
            account = random.choice("aabc")
            for request_id in leader.add(account, random.randint(1, 8)):
                free = capacity - sum(map(len, queued.values())) - 1
                fits = len(queued[account]) + 1 <= free
                assert (request_id not in leader.refused) == fits
                queued[account] += [request_id] * fits
        elif action < 0.7:
            leave(leader.take())
        elif action < 0.85 and leader.entries:
            leader.apply(random.choice([0.0001, 0.004, 0.03]))
        else:
            leave([request_id for _, refusal in leader.expire() for request_id in refusal.request_ids])
        assert len(leader.queue) == sum(map(len, queued.values()))
    leave([request_id for _, refusal in leader.queue.refuse_all() for request_id in refusal.request_ids])
    assert not any(queued.values())
    assert (leader.queue._size_bytes, leader.queue._accounts, leader.queue._waiting) == (0, {}, {})
    assert [leader.cost(account).in_flight for account in queued] == [0, 0, 0]


def test_oversized_command_or_missing_id_raises_protocol_error():
    queue = ProposalQueue()
    for ids, envelopes in [([1, 2], [b"x"]), ([1, 2], [b"x", b"x" * (MAX_COMMAND_BYTES + 1)])]:
        with pytest.raises(ProtocolError):
            queue.add("n2", ids, envelopes, 0.0)
    assert queue.add("n2", [], [], 0.0) is None
    assert queue.add("n2", [1], [b"x" * MAX_COMMAND_BYTES], 0.0) is None
    assert len(queue) == 1


def test_accounts_are_served_round_robin_within_and_across_entries(monkeypatch):
    monkeypatch.setattr(proposals, "MAX_BATCH_COMMANDS", 4)
    leader = Leader()
    lines = []
    for account in "abc":
        leader.set_cost(account, 0.0)
        lines.append(leader.add(account, 4))
    in_turn = [request_id for turn in zip(*lines, strict=True) for request_id in turn]
    assert [leader.take() for _ in range(3)] == [in_turn[:4], in_turn[4:8], in_turn[8:]]


@pytest.mark.parametrize(("excess_bytes", "taken"), [(0, 3), (1, 4)])
def test_entry_ends_with_the_command_that_reaches_the_byte_limit(monkeypatch, excess_bytes, taken):
    monkeypatch.setattr(proposals, "MAX_BATCH_BYTES", 3 * len(encoded("a")) + excess_bytes)
    leader = Leader()
    leader.set_cost("a", 0.0)
    ids = leader.add("a", 10)
    assert leader.take() == ids[:taken]


def test_entry_takes_a_limited_number_of_commands_from_one_account():
    leader = Leader()
    leader.set_cost("a", 0.0)
    ids = leader.add("a", MAX_ACCOUNT_BATCH + 1)
    assert [leader.take(), leader.take()] == [ids[:-1], ids[-1:]]


def test_bulk_and_ordinary_commands_have_separate_time_budgets(monkeypatch):
    monkeypatch.setattr(proposals, "ENTRY_BULK_SECONDS", 2 * TICK)
    monkeypatch.setattr(proposals, "ENTRY_SECONDS", 4 * TICK)
    leader = Leader()
    leader.set_cost("a", TICK, BULK)
    leader.set_cost("b", TICK)
    bulk, ordinary = leader.add("a", 9, BULK), leader.add("b", 9)
    assert sorted(leader.take()) == bulk[:2] + ordinary[:4]


def test_account_at_its_cpu_cost_limit_waits_until_its_earlier_entry_finishes(monkeypatch):
    monkeypatch.setattr(proposals, "ACCOUNT_SECONDS", 4 * TICK)
    monkeypatch.setattr(proposals, "MAX_BATCH_COMMANDS", 2)
    leader = Leader()
    leader.set_cost("a", TICK)
    ids = leader.add("a", 20)
    assert [leader.take() for _ in range(3)] == [ids[:2], ids[2:4], []]
    other = leader.add("b")
    assert leader.take() == other
    leader.queue.release(1)
    assert [leader.take() for _ in range(2)] == [ids[4:6], []]
    leader.queue.release(leader.index)
    assert [leader.take() for _ in range(3)] == [ids[6:8], ids[8:10], []]


def test_command_of_unknown_cost_counts_as_quarter_of_accounts_cost_limit():
    leader = Leader()
    leader.set_cost("a", None)
    ids = leader.add("a", 20)
    assert leader.take() == ids[:4]


def test_account_with_empty_queue_is_still_limited_by_commands_in_flight():
    leader = Leader()
    leader.set_cost("a", ACCOUNT_SECONDS)
    leader.add("a")
    leader.take()
    leader.expire()
    leader.add("a")
    assert leader.take() == []
    leader.queue.release(leader.index)
    leader.queue.refuse_overdue(leader.now + 1, overloaded=True)
    assert not leader.queue._accounts


@pytest.mark.parametrize(
    ("total_seconds", "pause_seconds"), [(ACCOUNT_SECONDS, 0.0), (0.125, 0.125), (4.0, MAX_PAUSE_SECONDS)]
)
def test_account_is_paused_for_as_long_as_its_expensive_entry_took_to_apply(total_seconds, pause_seconds):
    leader = Leader()
    leader.add("a", 2)
    leader.take()
    leader.apply(total_seconds / 2)
    leader.expire()
    assert bool(leader.queue._accounts) == bool(pause_seconds)
    ids = leader.add("a")
    if pause_seconds:
        leader.now += pause_seconds - TICK
        assert leader.take() == []
        leader.now += TICK
    assert leader.take() == ids


def test_idle_account_is_removed_from_queue_when_its_throttling_ends():
    leader = Leader()
    leader.add("a")
    leader.take()
    leader.apply(0.125)
    leader.now += 0.125
    leader.expire()
    assert not leader.queue._accounts


def test_entry_of_earlier_leader_does_not_change_cost_estimate():
    leader = Leader()
    leader.index = 5
    leader.add("a")
    leader.take()
    leader.entries[5] = [1]
    leader.apply(1.0)
    assert leader.cost("a").seconds is None
    leader.apply(TICK)
    assert leader.cost("a").seconds == TICK


def busy_command(leader: Leader, account: str = "a", *, over_budget: bool = False) -> list[int]:
    ids = leader.add(account)
    assert leader.take() == ids
    leader.apply(code="busy", over_budget=over_budget)
    return ids


def test_command_over_work_budget_is_retried_as_first_of_new_entry():
    leader = Leader()
    busy = busy_command(leader, over_budget=True)
    assert leader.cost("a").seconds is None, "a command that did not start is no sample"
    leader.has_backlog = True
    other = leader.add("b")
    leader.resend("a", busy)
    assert [leader.take(), leader.take()] == [other, busy]
    assert not leader.queue._busy


@pytest.mark.parametrize("backlog_ends", [False, True])
def test_retry_of_busy_command_waits_limited_time_for_state_machines_deferred_work(backlog_ends):
    leader = Leader()
    busy = busy_command(leader)
    leader.has_backlog = True
    leader.now += BACKLOG_WAIT_SECONDS - TICK
    leader.resend("a", busy)
    assert leader.take() == []
    if backlog_ends:
        leader.has_backlog = False
    else:
        leader.now += TICK
    assert leader.take() == busy


def test_ids_of_busy_commands_are_bounded_and_cleared_on_leadership_loss(monkeypatch):
    monkeypatch.setattr(proposals, "MAX_BUSY_IDS", 2)
    leader = Leader()
    ids = [busy_command(leader)[0] for _ in range(3)]
    assert list(leader.queue._busy) == ids[1:]
    leader.queue.refuse_all()
    assert not leader.queue._busy


@pytest.mark.parametrize("end", ["backlog", "leadership"])
def test_nothing_is_proposed_until_backlog_of_expired_records_is_cleared(end):
    leader = Leader()
    leader.has_backlog = True
    first = leader.add("a")
    assert leader.take() == first
    meter = EntryMeter(lambda: 0.0)
    meter.expiring = True
    leader.queue.measured(0, Applied([], []), meter, leader.now)
    ids = leader.add("b")
    assert leader.take() == []
    if end == "backlog":
        leader.has_backlog = False
    else:
        assert leader.queue.refuse_all() == [("n2", Refused(ids, overloaded=False))]
        leader.resend("b", ids)
    assert leader.take() == ids


def test_overdue_commands_are_refused_and_newer_commands_stay_queued():
    leader = Leader()
    from_n2, from_n3 = leader.add("a"), leader.add("a", origin="n3")
    leader.now += TICK
    newer = leader.add("a")
    leader.now += MAX_QUEUED_SECONDS
    assert leader.expire() == [
        ("n2", Refused(from_n2, overloaded=True)),
        ("n3", Refused(from_n3, overloaded=True)),
    ]
    latest = leader.add("a")
    assert leader.queue.waited_seconds == 0
    assert leader.take() == newer + latest
    assert leader.queue.waited_seconds == MAX_QUEUED_SECONDS


def test_cost_estimate_rises_at_once_but_falls_gradually():
    cost = Cost("a", bulk=False)
    cost.record(2, 2.0, 0.0)
    cost.record(1, 5.0, 0.0)
    assert cost.estimate() == 5.0
    cost.record(3, 3.0, 0.0)
    assert cost.estimate() == pytest.approx(1.0 + 4.0 * DECAY**3)


def test_new_accounts_cost_estimate_starts_at_average_of_other_accounts():
    costs = CostTable()
    assert costs.row(encoded("a")).estimate() == UNKNOWN_SECONDS
    costs.row(encoded("a")).record(1, 1.0, 0.0)
    costs.row(encoded("b")).record(1, 2.0, 0.0)
    assert costs.row(encoded("c")).estimate() == pytest.approx(2.0 - DECAY)
    assert costs.row(encoded("c", BULK)).estimate() == UNKNOWN_SECONDS


@pytest.mark.parametrize("bulk", [False, True])
@pytest.mark.parametrize("in_flight", [1, 5, MAX_WINDOW])
def test_limit_on_commands_in_flight_grows_with_use_and_resets_only_when_idle(bulk, in_flight):
    cost = Cost("a", bulk=bulk)
    cost.in_flight = in_flight
    cost.record(1, 0.0, 8.0)
    window = INITIAL_WINDOW if bulk else min(MAX_WINDOW, WINDOW_GROWTH * in_flight)
    for cost.in_flight in (window - 1, window):
        assert cost.has_room(100.0) == (cost.in_flight < window)
    cost.in_flight = 0
    cost.has_room(8.0 + WINDOW_IDLE_SECONDS)
    assert cost.window == window
    cost.has_room(8.0 + WINDOW_IDLE_SECONDS + TICK)
    assert cost.window == INITIAL_WINDOW


def test_least_recently_used_cost_estimate_is_evicted(monkeypatch):
    monkeypatch.setattr(command_costs, "MAX_COST_ROWS", 2)
    costs = CostTable()
    rows = {account: costs.row(encoded(account)) for account in "abac"}
    assert costs.row(encoded("a")) is rows["a"]
    assert costs.row(encoded("c")) is rows["c"]
    assert costs.row(encoded("b")) is not rows["b"]


def test_undecodable_commands_share_one_cost_estimate_and_are_not_treated_as_bulk():
    costs = CostTable()
    assert costs.row(b"x") is costs.row(b"yy")
    assert not costs.row(b"x").bulk


def test_entry_cost_is_larger_of_measured_cpu_time_and_work_reported_by_state_machine():
    readings = iter([1.0, 3.0, 3.0, 7.0, 8.0])
    meter = EntryMeter(lambda: next(readings))
    assert not meter.expiring
    for position, work, may_start in [
        (None, 0, True),
        (0, 100, True),
        (1, 200, True),
        (None, 700, False),
        (None, 800, False),
        (2, 900, True),
        (None, 900, True),
    ]:
        meter.observe(SimpleNamespace(work=work, may_start=may_start, expiring=work == 900), position)
    assert meter.seconds == {0: 2.0, 1: 500 * WORK_SECONDS, 2: 1.0}
    assert meter.over_budget == {1}
    assert meter.expiring


def test_unauthenticated_commands_share_quota_only_if_idempotency_scope_prefix_matches():
    def name(scope: str, session: str = "") -> str:
        return account_name(Envelope(1, scope, "k", b"", 1, 1 << 50, session, ORDINARY))

    assert name("login:ann") == name("login:bob")
    assert len({name("login:ann"), name("outbox:ann"), name("login", "session"), name("ann", "session")}) == 4


@pytest.mark.parametrize("revocation", [RevokeToken("t"), CloseSession(), EndSessions("")])
def test_revocation_does_not_queue_behind_its_own_accounts_flood(revocation):
    leader = Leader()
    leader.add("eve", 400, BULK)
    leader.add("eve", 1, revocation)
    batch = leader.queue.take_batch(1, leader.now, lambda: False)
    assert revocation in [decode_envelope(envelope).command for envelope in batch]
    assert len(batch) < 10
