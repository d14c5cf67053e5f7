"""Tests of the client's server list: parsing, node selection, and verification of discovered members."""

from random import Random
from typing import Any

import pytest

from deskraft.client._node_selection import MAX_PENALTY_SECONDS, NodeSelection, ServerListError, parse_servers

A, B, C = "http://10.0.0.1:8001", "http://10.0.0.2:8001", "http://10.0.0.3:8001"


class _First(Random):
    """A `Random` whose `choice` always returns the first item."""

    def choice(self, seq: Any) -> Any:
        return seq[0]


def _servers() -> NodeSelection:
    return NodeSelection([A, B, C], _First())


def test_bare_port_inherits_host_of_previous_server() -> None:
    """The input also has a host without a scheme, a trailing slash and a repeated port."""
    text = "http://127.0.0.1:8001,8002, 8003,desk.example:80,https://[::1]:1/,2,8002"
    expected = ["http://127.0.0.1:8001", "http://127.0.0.1:8002", "http://127.0.0.1:8003"]
    expected += ["http://desk.example:80", "https://[::1]:1", "https://[::1]:2", "http://8002"]
    assert parse_servers(text)[:6] == expected[:6]


def test_internationalised_host_is_converted() -> None:
    assert parse_servers("https://Столы.рф/desks/,8002,straße.de") == [
        "https://xn--k1afie1c.xn--p1ai/desks",
        "https://xn--k1afie1c.xn--p1ai:8002/desks",
        "http://xn--strae-oqa.de",
    ]
    with pytest.raises(ServerListError):
        parse_servers("https://столы..рф")


@pytest.mark.parametrize(
    "text", ["", ",", "ftp://x", "http://", "http://x:99999", "http://u:p@x", "http://x?y", "http://x#y"]
)
def test_invalid_server_list_is_rejected(text: str) -> None:
    """The error message must not reveal credentials from the URL."""
    with pytest.raises(ServerListError) as caught:
        parse_servers(text)
    assert "u:p" not in str(caught.value)


def test_client_keeps_preferred_server_until_it_fails() -> None:
    """Staying on one node keeps its connection warm, so a response from another node does not change a healthy preference."""
    servers = _servers()
    servers.answered(B)
    assert servers.healthy(0.0) == [A, B, C]
    servers.failed(A, 0.0, 1.0)
    servers.answered(B)
    assert servers.healthy(0.0) == [B, C]
    assert servers.healthy(2.0) == [B, C, A]
    servers.busy(B)
    assert servers.healthy(2.0) == [C, A, B]


def test_failed_server_is_avoided_with_exponential_backoff() -> None:
    """The penalty doubles up to `MAX_PENALTY_SECONDS`, and a successful response resets it."""
    servers = _servers()
    servers.failed(A, 100.0, 1.0)
    assert servers.healthy(100.5) == [B, C]
    assert servers.put_aside(100.5) == [A]
    assert servers.healthy(101.0) == [A, B, C]
    for _ in range(50):
        servers.failed(A, 200.0, 1.0)
    assert servers.healthy(200.0 + MAX_PENALTY_SECONDS - 0.1) == [B, C]
    assert servers.healthy(200.0 + MAX_PENALTY_SECONDS) == [A, B, C]
    servers.answered(A)
    servers.failed(A, 300.0, 1.0)
    assert servers.healthy(301.0) == [A, B, C]


def test_discovered_servers_follow_membership_changes() -> None:
    """Configured servers always stay in the list. A discovered server is dropped when it leaves the cluster."""
    servers = _servers()
    fourth, fifth = "http://10.0.0.4:8001", "http://10.0.0.5:8001"
    servers.learn(A, {"n1": "10.0.0.1:8001", "n4": "10.0.0.4:8001"})
    assert servers.urls == (A, B, C, fourth)
    servers.learn(A, {"n5": "10.0.0.5:8001", "n6": "not an address", "n7": "user:pw@evil:1"})
    assert servers.urls == (A, B, C, fifth)
    servers.learn(A, {}, discard=False)
    assert servers.urls == (A, B, C, fifth)


def test_discovered_server_is_tried_last_until_its_id_is_verified() -> None:
    """An address advertised by a node may belong to an unrelated host on the client's network."""
    servers = _servers()
    fourth = "http://10.0.0.4:8001"
    servers.learn(A, {"n4": "10.0.0.4:8001"})
    servers.measured(fourth, 0.1)
    assert servers.healthy(0.0) == [A, B, C, fourth]
    assert servers.foreign_urls() == [fourth]
    assert not servers.meet(fourth, "n9")
    assert servers.meet(fourth, "n4")
    assert servers.foreign_urls() == []
    assert servers.healthy(0.0) == [A, fourth, B, C]
    servers.learn(A, {"n5": "10.0.0.4:8001"})
    assert servers.foreign_urls() == [fourth], "another member has moved in"
    assert servers.meet(A, "whoever"), "a given one is trusted by whoever gave it"


def test_nearest_server_is_preferred_with_hysteresis() -> None:
    """The first measurement round picks the nearest server. Switching later needs a much nearer server in two consecutive
    rounds; one good sample cancels the switch.
    """
    servers = _servers()
    assert servers.undecided
    for url, milliseconds in ((A, 80.0), (B, 30.0), (C, 20.0)):
        servers.measured(url, milliseconds)
    servers.settle()
    assert servers.preferred == C
    assert servers.healthy(0.0) == [C, B, A]
    assert not servers.undecided
    for _ in range(9):  # C slows down for enough samples to raise its minimum recent latency.
        servers.measured(C, 60.0)
    servers.settle()
    assert servers.preferred == C
    assert servers.undecided
    servers.measured(C, 34.0)
    servers.settle()
    assert servers.preferred == C, "34 ms are near enough to 30"
    for _ in range(9):
        servers.measured(C, 60.0)
    servers.settle()
    servers.settle()
    assert servers.preferred == B


def test_clients_spread_randomly_over_equally_near_servers() -> None:
    """Clients configured with the same address pick randomly among nearby nodes, and never pick the distant node."""
    chosen = set()
    for seed in range(40):
        servers = NodeSelection([A], Random(seed))
        servers.learn(A, {"n1": "10.0.0.1:8001", "n2": "10.0.0.2:8001", "n3": "10.0.0.3:8001"})
        servers.meet(B, "n2")
        servers.meet(C, "n3")
        for url, milliseconds in ((A, 1.0), (B, 4.0), (C, 40.0)):
            servers.measured(url, milliseconds)
        servers.settle()
        chosen.add(servers.preferred)
    assert chosen == {A, B}


def test_nearest_server_is_preferred_again_after_recovery() -> None:
    """The client switches back two measurement rounds after the server becomes reachable again."""
    servers = _servers()
    for url, milliseconds in ((A, 1.0), (B, 50.0), (C, 90.0)):
        servers.measured(url, milliseconds)
    servers.settle()
    servers.failed(A, 0.0, 1.0)
    servers.answered(B)
    assert servers.preferred == B
    assert servers.undecided
    servers.settle()
    assert servers.preferred == B, "it has not been reached again"
    servers.measured(A, 1.0)
    servers.settle()
    servers.settle()
    assert servers.preferred == A


def test_loopback_member_address_is_accepted_only_from_loopback_server() -> None:
    """Otherwise a remote node advertising 127.0.0.1 could direct the client to an unrelated program on the client's machine."""
    servers = _servers()
    servers.learn(A, {"n1": "127.0.0.1:8001", "n2": "localhost:8002", "n3": "[::1]:8003"})
    assert servers.urls == (A, B, C)
    local = NodeSelection(["http://localhost:8001"], Random(1))
    local.learn("http://localhost:8001", {"n1": "127.0.0.1:8002"})
    assert local.urls == ("http://localhost:8001", "http://127.0.0.1:8002")


def test_member_url_never_downgrades_https_to_http() -> None:
    """A member advertises either a full URL or a host and port."""
    plain, secure = (NodeSelection([url], Random(1)) for url in ("http://a.example:1", "https://a.example"))
    for result, by_http, by_https in (
        ("https://b.example", "https://b.example", "https://b.example"),
        ("http://b.example", "http://b.example", "https://b.example"),
        ("b.example:2", "http://b.example:2", "https://b.example:2"),
    ):
        assert (plain.member_url(result), secure.member_url(result)) == (by_http, by_https)
    secure.learn("https://a.example", {"n1": "https://b.example", "n2": "http://c.example"})
    assert secure.urls == ("https://a.example", "https://b.example", "https://c.example")


def test_search_for_a_job_reaches_the_most_distant_server_and_skips_a_failed_one() -> None:
    servers = _servers()
    for url, milliseconds in ((A, 1.0), (B, 2.0), (C, 90.0)):
        servers.measured(url, milliseconds)
    servers.pass_on(A, 0.0)
    servers.pass_on(servers.preferred, 0.0)
    assert servers.preferred == C
    servers.failed(A, 0.0, 1.0)
    servers.pass_on(C, 0.0)
    assert servers.preferred == B
