"""How soon, and with how many probes, the client leaves a hung node of five. The times are virtual."""

import asyncio
import time
from collections.abc import Iterator
from random import Random

import pytest

from deskraft.client._node_selection import NodeSelection
from deskraft.client._transport import Call, Transport
from tests.client.support.virtual_network import VirtualNetwork

BUSY_SECONDS = 0.03
PATIENCE_SECONDS = 30


class Caller:
    """A client that tries the nodes in their order, and whose attempts never time out."""

    def __init__(self, network: VirtualNetwork, runner: asyncio.Runner) -> None:
        self.network = network
        self.nodes = network.nodes
        self._runner = runner
        servers = NodeSelection([node.url for node in self.nodes], Random(2))
        assert servers.preferred == self.nodes[0].url
        self.transport = Transport(servers, Random(1), attempt_seconds=PATIENCE_SECONDS)

    def call(self) -> float:
        """Make a call, and return its virtual seconds."""
        began = self.network.now
        self._runner.run(self.transport.call(Call("GET", "/history"), PATIENCE_SECONDS))
        return self.network.now - began

    def call_hung_node(self) -> float:
        """Get used to the first node, let it hang, and return the seconds of the next call."""
        for _ in range(3):
            self.call()
        for node in self.nodes:
            node.probes = 0
        self.nodes[0].is_hung = True
        return self.call()


@pytest.fixture
def caller(monkeypatch: pytest.MonkeyPatch) -> Iterator[Caller]:
    network = VirtualNetwork(5)
    monkeypatch.setattr(time, "monotonic", lambda: network.now)
    with asyncio.Runner(loop_factory=lambda: asyncio.SelectorEventLoop(network)) as runner:
        caller = Caller(network, runner)
        yield caller
        runner.run(caller.transport.close())


@pytest.mark.parametrize(("busy_seconds", "limit_seconds"), [(0, 0.75), (BUSY_SECONDS, 1.5)])
def test_hung_node_is_left_with_three_probes(
    caller: Caller, busy_seconds: float, limit_seconds: float
) -> None:
    caller.network.busy_seconds = busy_seconds
    assert caller.call_hung_node() <= limit_seconds
    assert [node.probes for node in caller.nodes] == [1, 2, 0, 0, 0]


def test_distance_that_a_busy_client_measured_does_not_delay_leaving(caller: Caller) -> None:
    caller.transport.servers.measured(caller.nodes[0].url, 400)
    assert caller.call_hung_node() <= 0.75


def test_killed_second_node_costs_no_time(caller: Caller) -> None:
    caller.network.kill(caller.nodes[1])
    assert caller.call_hung_node() <= 0.75


def test_each_of_two_hung_nodes_is_left_as_soon_as_one(caller: Caller) -> None:
    caller.nodes[1].is_hung = True
    assert caller.call_hung_node() <= 2 * 0.72
    assert caller.nodes[1].probes == 2  # Once as a witness, and once as a suspect.


@pytest.mark.slow
def test_slow_line_waits_for_no_single_witness(caller: Caller) -> None:
    for node in caller.nodes:
        node.round_trip_seconds = 0.3
    # The node gets four round trips; then a probe and the repeated call take one each.
    assert caller.call_hung_node() == pytest.approx(0.2 + 6 * 0.3, abs=0.02)
    assert [node.probes for node in caller.nodes] == [1, 2, 2, 2, 2]


def test_busy_client_on_a_slow_line_sends_a_slow_call_once(caller: Caller) -> None:
    caller.network.busy_seconds = BUSY_SECONDS
    for node in caller.nodes:
        node.round_trip_seconds = 0.6
    caller.nodes[0].handshake_seconds = 3 * 0.6
    caller.nodes[0].work_seconds = 2
    caller.call()
    assert [node.calls for node in caller.nodes] == [1, 0, 0, 0, 0]
