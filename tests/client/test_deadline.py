"""The client blames no node for its own deadline, or for a wait for its own connections."""

import asyncio
import json
import time
from contextlib import suppress
from math import inf
from random import Random

import pytest

from deskraft.client import _transport
from deskraft.client._async_client import Client
from deskraft.client._connection_slot import ConnectionQueue
from deskraft.client._node_selection import NodeSelection
from deskraft.client._transport import ATTEMPT_SECONDS, Call, Transport
from deskraft.client.errors import NoNodeAnswers, OutcomeUnknown, Refused
from deskraft.client.models import Cluster
from tests.client.fake import cluster, ok, problem
from tests.client.support.virtual_network import VirtualNetwork

READ = Call("GET", "/history")
WRITE = Call("POST", "/book", key="key")
UNAVAILABLE = b'{"type": "urn:deskraft:problem:unavailable", "detail": "no leader"}'


class Caller:
    """A client with two connections to one node. The times are virtual."""

    def __init__(self, network, runner):
        self._nodes = network.nodes
        self.node = network.nodes[0]
        self.transport = Transport(NodeSelection([self.node.url], Random(1)), Random(1))
        self._runner = runner

    def use_all_nodes(self, work_seconds):
        """Give the client five nodes, and return them with the nearest first."""
        servers = NodeSelection([node.url for node in self._nodes], Random(1))
        for number, node in enumerate(self._nodes):
            node.work_seconds = work_seconds
            servers.measured(node.url, milliseconds=10 * number)
        servers.settle()
        self.transport = Transport(servers, Random(1))
        return self._nodes

    def gather(self, *calls):
        """Start the calls at once, and return their responses or errors."""

        async def gather():
            return await asyncio.gather(*calls, return_exceptions=True)

        return self._runner.run(gather())

    @property
    def avoids_node(self):
        return bool(self.transport.servers.put_aside(time.monotonic()))


@pytest.fixture
def caller(monkeypatch):
    network = VirtualNetwork(5)
    monkeypatch.setattr(time, "monotonic", lambda: network.now)
    monkeypatch.setattr(_transport, "MAX_CONNECTIONS", 2)
    with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(network)) as runner:
        caller = Caller(network, runner)
        yield caller
        runner.run(caller.transport.close())


@pytest.mark.parametrize("call", [READ, WRITE])
def test_deadline_keeps_the_last_response_of_a_node_without_majority(caller, call):
    caller.node.work_seconds = 2.5
    caller.node.status = 503
    caller.node.body = UNAVAILABLE
    [error] = caller.gather(caller.transport.call(call, 10))
    assert (type(error), error.reasons) == (NoNodeAnswers, {caller.node.url: "no leader"})
    assert ("it was not done" in str(error)) == (call is WRITE)
    assert "majority" in str(error) and "no node answers" not in str(error)
    assert not caller.avoids_node


def refuse(node, seconds, status=503, body=UNAVAILABLE):
    node.work_seconds, node.status, node.body = seconds, status, body


def write_and_change(caller, deadline_seconds, after_seconds, change):
    """Return the result of a write during which `change` is called."""

    async def later():
        await asyncio.sleep(after_seconds)
        change()

    return caller.gather(caller.transport.call(WRITE, deadline_seconds), later())[0]


@pytest.mark.parametrize("deadline_seconds", [2.2, 5, 7.5, 10])
@pytest.mark.parametrize(("status", "kind"), [(503, NoNodeAnswers), (429, Refused)])
def test_write_that_every_attempt_refused_is_not_in_doubt(caller, status, kind, deadline_seconds):
    refuse(caller.node, 2.1, status)
    [error] = caller.gather(caller.transport.call(WRITE, deadline_seconds))
    assert (type(error), caller.transport.is_in_doubt(WRITE)) == (kind, False)


def test_write_is_sent_again_while_the_last_refusal_would_fit(caller):
    refuse(caller.node, 2.1)
    assert write_and_change(caller, 4.4, 1, lambda: refuse(caller.node, 2.1, 200)).status == 200


def test_node_that_has_not_refused_gets_the_rest_of_the_time(caller):
    nearest, *_ = caller.use_all_nodes(work_seconds=0.1)
    refuse(nearest, 2.1)
    [answer] = caller.gather(caller.transport.call(WRITE, 2.5))
    assert answer.status == 200


def test_one_unknown_outcome_leaves_the_doubt_and_every_attempt(caller):
    refuse(caller.node, 2.1, body=UNAVAILABLE.replace(b"unavailable", b"outcome-unknown"))
    error = write_and_change(caller, 5, 3, lambda: refuse(caller.node, 2.1))
    assert (type(error), caller.node.calls) == (OutcomeUnknown, 3)


def test_lost_answer_after_a_refusal_leaves_the_doubt(caller):
    refuse(caller.node, 2.1)
    error = write_and_change(caller, 5, 1, lambda: setattr(caller.node, "is_hung", True))
    assert type(error) is OutcomeUnknown


@pytest.mark.parametrize("deadline_seconds", [0.3, 10])
def test_hung_node_is_blamed(caller, deadline_seconds):
    caller.node.is_hung = True
    [error] = caller.gather(caller.transport.call(READ, deadline_seconds))
    assert str(error) == f"no node answers ({caller.node.url}: the request timed out)"
    assert caller.avoids_node


def test_queued_calls_are_sent_once_and_end_at_their_deadline_without_blame(caller):
    caller.node.work_seconds = 2.2
    began_at = time.monotonic()
    results = caller.gather(*(caller.transport.call(READ, 10) for _ in range(14)))
    assert time.monotonic() - began_at == pytest.approx(10, abs=0.1)
    assert [answer.status for answer in results[:8]] == [200] * 8
    for error in results[8:]:
        assert type(error) is NoNodeAnswers and "this client's 2 connections" in str(error)
    assert (caller.node.calls, caller.avoids_node) == (10, False)


@pytest.mark.parametrize(("deadline_seconds", "was_sent"), [(1, False), (3, True)])
def test_queued_write_has_an_unknown_outcome_but_is_in_doubt_only_if_sent(caller, deadline_seconds, was_sent):
    caller.node.work_seconds = 2
    call = caller.transport.call
    *_, error = caller.gather(call(READ, 10), call(READ, 10), call(WRITE, deadline_seconds))
    assert (type(error), error.key) == (OutcomeUnknown, WRITE.key)
    assert "this client's 2 connections" in str(error)
    assert caller.transport.is_in_doubt(WRITE) == was_sent


@pytest.mark.parametrize("status", [429, 503])
def test_write_whose_retry_runs_out_of_time_in_the_queue_has_an_unknown_outcome(caller, status):
    async def write_before_two_slow_reads():
        caller.node.status = status
        write = asyncio.create_task(caller.transport.call(WRITE, 2))
        await asyncio.sleep(0.5)
        caller.node.work_seconds = 2.5
        reads = [caller.transport.call(READ, 3) for _ in range(2)]
        return await asyncio.gather(write, *reads, return_exceptions=True)

    [[error, *_]] = caller.gather(write_before_two_slow_reads())
    assert (type(error), caller.transport.is_in_doubt(WRITE)) == (OutcomeUnknown, False)


@pytest.mark.slow
@pytest.mark.parametrize("cut_off_count", [1, 2])
@pytest.mark.parametrize("task_count", [3, 7])
def test_busy_client_leaves_the_nearest_nodes_if_they_are_cut_off(caller, cut_off_count, task_count):
    nodes = caller.use_all_nodes(work_seconds=0.4)
    served_at = []

    async def work(start_seconds, ends_at):
        await asyncio.sleep(start_seconds)
        while time.monotonic() < ends_at:
            with suppress(NoNodeAnswers):
                await caller.transport.call(READ, 2)
                served_at.append(time.monotonic())

    async def cut_off():
        await asyncio.sleep(2)
        for node in nodes[:cut_off_count]:
            node.work_seconds = 2.4
            node.status = 503

    ends_at = time.monotonic() + 2 + 4 * cut_off_count
    caller.gather(cut_off(), *(work(number * 0.13, ends_at) for number in range(task_count)))
    assert served_at[-1] > ends_at - 1


@pytest.mark.slow
@pytest.mark.parametrize("own_timeout_seconds", [None, 2, 1.6])
def test_calls_keep_succeeding_under_lasting_overload(caller, own_timeout_seconds):
    caller.node.work_seconds = 0.4

    async def call_after(seconds):
        await asyncio.sleep(seconds)
        async with asyncio.timeout(own_timeout_seconds):
            return await caller.transport.call(READ, 2)

    results = caller.gather(*(call_after(number / 10) for number in range(80)))
    served = [result for result in results[40:] if not isinstance(result, Exception)]
    assert len(served) >= 18  # Two connections serve 20 calls in these four seconds.


def order_of_batch(caller):
    """Run 14 tasks of two calls each, and return the tasks' numbers in the order of their responses.

    In order of arrival, a call waits for up to 6 of its 10 seconds.
    """
    caller.node.work_seconds = 1
    order = []

    async def work(number):
        await asyncio.sleep(number / 100)
        for _ in range(2):
            await caller.transport.call(READ, 10)
            order.append(number)

    caller.gather(*map(work, range(14)))
    return order


@pytest.mark.slow
def test_calls_that_fit_their_deadline_are_served_in_order_of_arrival(caller):
    assert order_of_batch(caller) == [*range(14)] * 2


@pytest.mark.slow
@pytest.mark.parametrize(("pause_seconds", "keeps_order"), [(0, False), (5, True)])
def test_newest_call_goes_first_for_one_deadline_after_a_queued_call_ran_out(
    caller, pause_seconds, keeps_order
):
    caller.node.work_seconds = 2.2
    *_, error = caller.gather(*(caller.transport.call(READ, 10) for _ in range(11)))
    assert isinstance(error, NoNodeAnswers)
    caller.gather(asyncio.sleep(pause_seconds))  # The batch's first calls become late after another 5 s.
    assert (order_of_batch(caller) == [*range(14)] * 2) == keeps_order


@pytest.mark.slow
def test_cancellation_in_the_queue_and_timeout_of_an_unqueued_call_keep_the_order(caller):
    caller.node.work_seconds = 20
    caller.transport = Transport(caller.transport.servers, Random(1), attempt_seconds=10)
    call = caller.transport.call
    errors = caller.gather(call(READ, 10), call(READ, 10), asyncio.wait_for(call(READ, 10), 6))
    assert list(map(type, errors)) == [NoNodeAnswers, NoNodeAnswers, TimeoutError]
    assert order_of_batch(caller) == [*range(14)] * 2


async def test_call_that_is_cancelled_as_it_gets_a_connection_passes_it_on():
    queue = ConnectionQueue(1)
    await queue.acquire(inf)
    waiting = asyncio.create_task(queue.acquire(inf))
    await asyncio.sleep(0)
    queue.release()
    waiting.cancel()
    await asyncio.wait([waiting])
    assert queue.free == 1


@pytest.mark.slow
def test_burst_stays_with_a_healthy_node(caller):
    nodes = caller.use_all_nodes(work_seconds=2.2)
    caller.gather(*(caller.transport.call(READ, 10) for _ in range(14)))
    assert (caller.transport.servers.preferred, caller.avoids_node) == (nodes[0].url, False)


def test_cancellation_at_the_moment_of_an_attempts_timeout_ends_the_call(caller):
    caller.node.is_hung = True

    async def call_with_a_timeout():
        async with asyncio.timeout(ATTEMPT_SECONDS):
            await caller.transport.call(READ, 10)

    [error] = caller.gather(call_with_a_timeout())
    assert (type(error), caller.node.calls) == (TimeoutError, 1)


@pytest.mark.parametrize(
    ("timeout_seconds", "kind"), [(0, Cluster), (-0.1, NoNodeAnswers), (1, NoNodeAnswers)]
)
def test_status_of_one_node_has_no_time_limit_only_for_zero(caller, timeout_seconds, kind):
    caller.node.work_seconds = 60
    caller.node.body = json.dumps(cluster("n1", [])).encode()

    async def ask():
        async with Client(caller.node.url) as client:
            return await client.cluster_as_seen_by(caller.node.url, timeout_seconds)

    [result] = caller.gather(ask())
    assert type(result) is kind


def test_queued_request_to_one_node_does_not_blame_it(caller):
    caller.node.work_seconds = 2
    results = caller.gather(*(caller.transport.ask_one(caller.node.url, READ, 3) for _ in range(5)))
    assert ["this client's 2 connections" in str(result) for result in results] == [False] * 2 + [True] * 3


def test_calls_that_wait_out_a_refusal_hold_no_connection(caller):
    caller.node.status = 429
    caller.gather(*(asyncio.wait_for(caller.transport.call(READ, 10), 0.5) for _ in range(6)))
    assert caller.node.calls == 6


def test_retry_waits_for_a_connection(caller):
    async def retry_while_two_reads_hold_the_connections():
        caller.node.status = 429
        retried = asyncio.create_task(caller.transport.call(READ, 2))
        await asyncio.sleep(0.5)
        caller.node.status = 200
        caller.node.work_seconds = 2.5
        reads = [caller.transport.call(READ, 10) for _ in range(2)]
        await asyncio.gather(retried, *reads, return_exceptions=True)

    caller.gather(retry_while_two_reads_hold_the_connections())
    assert caller.node.calls == 3


def test_closed_client_queues_calls_in_another_event_loop(node, monkeypatch):
    monkeypatch.setattr(_transport, "MAX_CONNECTIONS", 1)
    node.on("GET /history", ok({}))
    transport = Transport(NodeSelection([node.url], Random(1)), Random(1))

    async def read_twice():
        async with transport:
            return await asyncio.gather(transport.call(READ, 10), transport.call(READ, 10))

    for _ in range(2):
        assert [answer.status for answer in asyncio.run(read_twice())] == [200, 200]


def test_cancelled_calls_return_their_connections(caller):
    caller.node.work_seconds = 2
    caller.gather(*(asyncio.wait_for(caller.transport.call(READ, 10), 1) for _ in range(6)))
    results = caller.gather(*(caller.transport.call(READ, 3) for _ in range(3)))
    assert [isinstance(result, NoNodeAnswers) for result in results] == [False, False, True]


@pytest.mark.parametrize(
    ("command", "call", "code"),
    [
        ("seats", "GET /api/v1/spaces", "unavailable"),
        ("cluster transfer", "POST /api/v1/cluster/transfer", "outcome-unknown"),
    ],
)
def test_command_points_to_the_status_if_a_node_is_unavailable(
    deskraft, node, monkeypatch, command, call, code
):
    monkeypatch.setattr(_transport, "FIRST_PAUSE_SECONDS", 60)  # No second attempt fits before the deadline.
    node.on(call, problem(503, code))
    result = deskraft(*command.split())
    assert result.exit_code == 3
    assert "A majority of the nodes may be missing. To see: deskraft cluster status" in result.stderr
    assert "Check that the cluster is running" not in result.stderr
