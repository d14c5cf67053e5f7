"""Tests of peer admission over real sockets: the handshake, authenticated admission verdicts and runtime changes to the peer set."""

import asyncio
import dataclasses
from collections.abc import AsyncIterator
from contextlib import suppress
from unittest.mock import ANY

import pytest

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import AdmissionDecision, Introduction
from deskraft.node.transport.handshake import MAX_ANSWER_BYTES
from scripts.tools.members.mesh import (
    LINES,
    STRANGER,
    WELCOME,
    Net,
    hello_bytes,
    read_until_closed,
    response_bytes,
    until,
)
from scripts.tools.ports import free_port


@pytest.fixture
async def net() -> AsyncIterator[Net]:
    net = Net()
    yield net
    await net.close()


async def test_handshake_sends_disk_id_and_config_index_and_returns_accept_or_reject(net: Net) -> None:
    """The listener receives the dialler's disk incarnation and configuration index, and the dialler receives the verdict. Each
    dial sends a fresh introduction.
    """
    one, two = await net.end("n1"), await net.end("n2")
    await until(lambda: "n2" in one.up and "n1" in two.up and one.accepted and two.accepted)
    assert one.accepted == [Introduction("n2", "disk of n2", "f" * 32, ANY, two.raft, hears_listener=ANY)]
    assert two.greeted == [("n1", WELCOME)]
    two.mesh.redial("n1")
    await until(lambda: len(one.accepted) == 2 and two.ups == 2)
    first, second = one.accepted
    assert second.configuration_index > first.configuration_index


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_rejected_peer_receives_the_reason_but_no_connection(
    net: Net, caplog: pytest.LogCaptureFixture
) -> None:
    """The dialler retries with backoff and gets the refusal each time. No connection comes up, and each side logs the reason once."""
    one = await net.end("n1", refuses={"disk of n2": STRANGER})
    began = asyncio.get_running_loop().time()
    two = await net.end("n2")
    await until(lambda: len(two.greeted) == 4)
    # The backoff delays are 0.2, 0.4 and 0.8 seconds, minus jitter.
    assert asyncio.get_running_loop().time() - began > 1.0
    assert two.greeted == [("n1", STRANGER)] * 4
    assert not two.up
    assert not one.accepted
    assert not one.silent
    assert one.mesh.refused == 0, "a member is no stranger"
    assert caplog.text.count("refused the node n2: not a node of the cluster") == 1
    assert caplog.text.count("refuses this node: not a node of the cluster") == 1
    one.refuses.clear()
    await until(lambda: "n1" in two.up and one.accepted)
    assert two.greeted[4:] == [("n1", WELCOME)]


async def test_authenticated_non_member_receives_rejection_in_handshake(net: Net) -> None:
    """The peer has the cluster secret, so it receives a verdict, but it is not dialled back."""
    one = await net.end("n1", refuses={"n9": STRANGER})
    addresses = {**net.addresses, "n9": ("127.0.0.1", free_port())}
    nine = await net.end("n9", addresses=addresses)
    await until(lambda: ("n1", STRANGER) in nine.greeted)
    assert "n9" not in one.mesh._dialling
    assert not nine.accepted


@pytest.mark.parametrize("forgery", ["invented", "repeated", "changed", "too long", "no answer"])
async def test_forged_handshake_rejection_is_ignored(net: Net, forgery: str) -> None:
    """A refusal can stop a member, so the dialler ignores any verdict that is forged, replayed or modified in transit."""
    secret = Keyring(LINES[:1])
    others = hello_bytes()[2:-32]  # A hello from a different handshake, whose authentic refusal is replayed.
    repeated = response_bytes(secret, others, STRANGER)
    tries = 0

    async def forger(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal tries
        heard = await reader.read(4096)
        true = response_bytes(secret, heard[2:-32], WELCOME)
        writer.write(
            {
                "invented": response_bytes(Keyring(LINES[1:2]), heard[2:-32], STRANGER),
                "repeated": repeated,
                "changed": true[:-33] + bytes([true[-33] ^ 1]) + true[-32:],
                "too long": (MAX_ANSWER_BYTES + 1).to_bytes(2, "little") + bytes(40),
                "no answer": true + b"x",
            }[forgery]
        )
        with suppress(ConnectionError):
            assert await reader.read(4096) == b"", "nothing is said to it"
        tries += 1
        writer.close()

    server = await asyncio.start_server(forger, *net.addresses["n1"])
    two = await net.end("n2")
    await until(lambda: tries >= 3)
    server.close()
    assert not two.greeted
    assert not two.up


async def test_correctly_signed_handshake_rejection_takes_effect(net: Net) -> None:
    """Control for the forged refusals: a refusal signed with the cluster secret for the current hello is accepted."""

    async def listener(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        heard = await reader.read(4096)
        writer.write(response_bytes(Keyring(LINES[:1]), heard[2:-32], STRANGER))
        with suppress(ConnectionError):
            await reader.read(4096)
        writer.close()

    server = await asyncio.start_server(listener, *net.addresses["n1"])
    two = await net.end("n2")
    await until(lambda: two.greeted)
    server.close()
    assert two.greeted[0] == ("n1", STRANGER)


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_replayed_hello_has_no_effect(net: Net) -> None:
    """A replayed hello has a valid signature and gets a verdict, but its sender is neither accepted nor dialled back."""
    one = await net.end("n1")
    reader, writer = await net.stranger()
    writer.write(hello_bytes(sender="n8"))
    response = await read_until_closed(reader)
    writer.close()
    assert 64 < len(response) <= 2 + MAX_ANSWER_BYTES + 32
    assert not one.accepted
    assert "n8" not in one.mesh._dialling
    assert not one.silent


async def test_connections_are_rechecked_after_configuration_change(net: Net) -> None:
    """A newly refused peer is disconnected at once, gets the verdict on its next dial, and reconnects once it is admitted again."""
    one, two = await net.end("n1"), await net.end("n2")
    await net.end("n3")
    await until(lambda: {"n2", "n3"} <= {who.member_id for who in one.accepted} and "n1" in two.up)
    one.mesh.rejudge()
    one.refuses["disk of n2"] = STRANGER
    one.mesh.rejudge()
    await until(lambda: one.silent == ["n2"] and two.downs == 1 and ("n1", STRANGER) in two.greeted)
    one.refuses.clear()
    await until(lambda: "n1" in two.up)
    assert one.silent == ["n2"], "the others were left alone"


async def test_peer_refused_during_handshake_is_not_accepted(net: Net) -> None:
    """If the configuration changes between the welcome verdict and the first frame, the listener does not accept the connection."""
    one = await net.end("n1")
    proxy = await net.proxy("n1")
    checked = one.mesh.party.check_admission
    verdicts = [WELCOME, STRANGER]
    one.mesh.party = dataclasses.replace(
        one.mesh.party,
        check_admission=lambda who: verdicts.pop(0) if verdicts and who.member_id == "n2" else checked(who),
    )
    two = await net.end("n2", through={"n1": proxy})
    await until(lambda: two.ups == 2 and one.accepted)
    assert two.downs == 1
    assert len(one.accepted) == 1
    assert not one.silent, "what never was up did not go down"


async def test_peer_set_can_change_at_runtime(net: Net) -> None:
    """An added peer is dialled, a removed peer is not dialled again, and a moved peer is dialled at its new address."""
    one, two = await net.end("n1"), await net.end("n2")
    three = await net.end("n3")
    await until(lambda: one.up == {"n2", "n3"} and "n1" in two.up and "n1" in three.up)
    for end in (one, two):
        # A configuration that removes n3 from the peer set also refuses its connections.
        end.refuses["n3"] = STRANGER
        end.mesh.set_peers({"n1": net.addresses["n1"], "n2": net.addresses["n2"]})
        end.mesh.rejudge()
    three.mesh.set_peers({})
    await until(lambda: one.up == {"n2"} and two.up == {"n1"} and not three.up)
    # A member dials back for as long as a peer's inbound connection is open, which may outlast its own.
    await until(lambda: not three.mesh._dialling)
    one.refuses.clear()
    proxy = await net.proxy("n2")
    one.mesh.set_peers({"n2": ("127.0.0.1", proxy.port), "n3": net.addresses["n3"]})
    await until(lambda: one.up == {"n2", "n3"} and proxy.recorded)
    one.send("n2", b"moved")
    await until(lambda: two.payloads("n1") == [b"moved"])
    assert b"moved" in proxy.recorded[0]


async def test_accepted_peer_missing_from_local_config_gets_return_connection(net: Net) -> None:
    """The peer has a newer configuration. It is dialled at its advertised address for as long as its inbound connection stays open."""
    known = {"n1": net.addresses["n1"]}
    one = await net.end("n1", addresses=known)
    addresses = {"n9": ("127.0.0.1", free_port()), **known}
    nine = await net.end("n9", addresses=addresses)
    await until(lambda: one.up == {"n9"} and nine.up == {"n1"})
    one.send("n9", b"hello, whoever you are")
    await until(lambda: nine.payloads("n1"))
    await nine.close()
    await until(lambda: one.silent == ["n9"] and not one.up)
    assert not one.mesh._dialling


@pytest.mark.parametrize(
    "raft", ["", "nowhere", "host:", ":7000", "host:0", "host:99999", "host:-1", "a..b:7000", "host:\u0661"]
)
async def test_invalid_advertised_address_is_not_dialled(net: Net, raft: str) -> None:
    """A peer's inbound connection still works if its advertised address is invalid, and no dialling task crashes."""
    known = {"n1": net.addresses["n1"]}
    one = await net.end("n1", addresses=known)
    nine = await net.end("n9", addresses={"n9": ("127.0.0.1", free_port()), **known}, raft=raft)
    await until(lambda: one.accepted)
    nine.send("n1", b"here")
    await until(lambda: one.payloads("n9") == [b"here"])
    assert not one.up
    assert all(not dialling._task.done() for dialling in one.mesh._dialling.values())


async def test_moved_peer_is_dialled_at_its_advertised_address(net: Net) -> None:
    """The configured address is outdated. While the peer's inbound connection is open, its advertised address is tried too."""
    old = {**net.addresses, "n2": ("127.0.0.1", free_port())}
    one = await net.end("n1", addresses=old)
    await net.end("n2")
    await until(lambda: "n2" in one.up)


@pytest.mark.slow
async def test_moved_peer_is_found_although_another_program_listens_at_its_old_address(net: Net) -> None:
    async with await asyncio.start_server(lambda _, writer: writer.close(), "127.0.0.1", 0) as other:
        one = await net.end("n1", addresses={**net.addresses, "n2": other.sockets[0].getsockname()})
        await net.end("n2")
        await until(lambda: "n2" in one.up)


async def test_working_configured_address_is_preferred_to_advertised(net: Net) -> None:
    """A peer's advertised address may be reachable only from its own machine, so it is unused while the configured address works."""
    one, two = await net.end("n1"), await net.end("n2")
    two.raft = f"127.0.0.1:{free_port()}"
    await until(lambda: "n2" in one.up and "n1" in two.up)
    one.mesh.redial("n2")
    await until(lambda: one.downs == 1 and "n2" in one.up)


async def test_peers_with_incompatible_state_machine_rules_refuse_each_other(
    net: Net, caplog: pytest.LogCaptureFixture
) -> None:
    """The two releases would apply the same entries differently. Each side logs the remedy once."""
    other = AdmissionDecision("other-rules", final=False, index=1)
    one = await net.end("n1", refuses={"n2": other})
    two = await net.end("n2", refuses={"n1": other})
    await until(lambda: len(one.greeted) > 1 and len(two.greeted) > 1)
    assert {verdict for _, verdict in one.greeted + two.greeted} == {other}
    assert not (one.up or two.up or one.accepted or two.accepted)
    for node_id in ("n1", "n2"):
        assert caplog.text.count(f"refused the node {node_id}: its build applies commands") == 1
    assert caplog.text.count("refuses this node: its build applies commands") == 2
    assert "Install compatible releases on all nodes" in caplog.text
