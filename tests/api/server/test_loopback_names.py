"""Tests that a node whose own name resolves to loopback names the address and the cure."""

from dataclasses import replace

import msgspec
import pytest

from deskraft.api.app import SERVICES
from deskraft.api.server.loopback_names import find_loopback_name, report_loopback_name
from deskraft.client import doctor
from deskraft.client.models import Diagnosis
from deskraft.node.config.cluster_file import NodeAddress
from tests.api.conftest import Node
from tests.name_server import NameServer

NAMED = NodeAddress("own.test", 7001, "own.test", 8001)
BOTH = 'bind: {raft: "0.0.0.0:7001", api: "0.0.0.0:8001"}'


@pytest.fixture(autouse=True)
def hosts_file(name_server: NameServer) -> None:
    name_server.ips |= {
        "own.test": ["127.0.1.1"],
        "twice.test": ["127.0.1.1", "192.0.2.1"],
        "peer.test": ["192.0.2.2"],
        "unknown.test": [],
    }


@pytest.mark.parametrize(
    ("address", "peer", "bind", "affects_peers"),
    [
        (NAMED, "peer.test:7001", BOTH, True),
        (NAMED, "https://peer.test:8001", BOTH, True),
        (NAMED, "unknown.test:7001", BOTH, True),
        (NAMED, "[2001:db8::2]:7001", 'bind: {raft: "[::]:7001", api: "[::]:8001"}', True),
        (replace(NAMED, api_host="127.0.0.1"), "192.0.2.2:7001", 'bind: {raft: "0.0.0.0:7001"}', True),
        (
            replace(NAMED, bind_raft=("192.0.2.1", 7)),
            "peer.test:7001",
            'bind: {raft: "192.0.2.1:7", api: "0.0.0.0:8001"}',
            False,
        ),
    ],
)
async def test_bind_line_widens_only_the_affected_listeners(
    address: NodeAddress, peer: str, bind: str, affects_peers: bool
) -> None:
    loopback = await find_loopback_name(address, [peer])
    assert (loopback.address, loopback.bind, loopback.affects_peers) == ("127.0.1.1", bind, affects_peers)


@pytest.mark.parametrize(
    ("address", "peer"),
    [
        (NAMED, "own.test:7002"),
        (NodeAddress("twice.test", 7001, "localhost", 8001), "peer.test:7001"),
        (replace(NAMED, bind_raft=("127.0.0.1", 7), bind_api=("192.0.2.1", 8)), "peer.test:7001"),
    ],
    ids=["one machine", "also a real address", "bind"],
)
async def test_working_or_deliberate_listeners_are_not_reported(address: NodeAddress, peer: str) -> None:
    assert await find_loopback_name(address, [peer]) is None


async def test_log_and_doctor_name_address_and_bind_line(
    node: Node, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    services = node.client.app[SERVICES]
    monkeypatch.setitem(services.config.nodes, services.node_id, NAMED)
    status = node.replica.status()
    members = [msgspec.structs.replace(member, raft="peer.test:7001") for member in status.members]
    monkeypatch.setattr(node.replica, "status", lambda: msgspec.structs.replace(status, members=members))
    await report_loopback_name(services)
    assert "listens on 127.0.1.1" in caplog.text and BOTH in caplog.text

    response = await node.get("/api/v1/cluster/diagnosis")
    diagnosis = msgspec.json.decode(await response.read(), type=Diagnosis)
    nodes = {
        "n1": doctor.Node("http://own.test:8001", diagnosis=diagnosis),
        "n2": doctor.Node("http://peer.test:8001", silent_because="refused"),
        "n3": doctor.Node("http://192.0.2.3:8001", silent_because="refused"),
    }
    own, named, numbered = [
        item for item in doctor.findings(doctor.Examined(nodes)) if item.about == "address"
    ]
    assert own.level == "fault" and "127.0.1.1" in own.found and BOTH in own.fix
    assert "127.0.1.1" in named.fix and "127.0.1.1" not in numbered.fix
