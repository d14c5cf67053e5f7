"""An operator's request that outlasts its first attempt is neither refused nor carried out twice."""

import asyncio

import pytest

from deskraft.node import admin_requests
from deskraft.node.raft import membership_changes
from deskraft.node.raft import messages as m
from deskraft.node.raft.membership import Change
from deskraft.node.replica import ChangeRefusedError
from scripts.tools.ports import free_ports
from tests.node.support.trio import BOUND_SECONDS, wait_until

pytestmark = pytest.mark.system

ROUND_TRIP_SECONDS = 0.3


@pytest.fixture
async def leader(trio):
    await trio.start()
    await trio.bootstrapped()
    await trio.final_digest()
    return trio.leader()


def followers(trio):
    return [member for member in trio.members.values() if member is not trio.leader()]


def delay_messages(member, seconds, is_lost=lambda _: False):
    """Delay all that the member sends, and drop the messages for which `is_lost` is true."""
    driver = member._driver
    send = driver.send
    loop = asyncio.get_running_loop()
    queue = asyncio.Queue()

    async def carry():
        while True:
            due_at, peer_id, payload = await queue.get()
            await asyncio.sleep(due_at - loop.time())
            send(peer_id, payload)
            driver.flush()

    def enqueue(peer_id, payload):
        if not is_lost(m.decode(payload)):
            queue.put_nowait((loop.time() + seconds, peer_id, payload))

    driver.spawn(carry())
    driver.send = enqueue


@pytest.fixture
async def repeated_early(trio, leader, monkeypatch):
    """Put the members at the supported distance, and repeat each request before its response can arrive."""
    monkeypatch.setattr(admin_requests, "ATTEMPT_SECONDS", 0.1)
    for member in trio.members.values():
        delay_messages(member, ROUND_TRIP_SECONDS / 2)


@pytest.mark.parametrize("is_named", [True, False])
@pytest.mark.parametrize("through_leader", [True, False])
async def test_repeated_transfer_succeeds(trio, leader, repeated_early, is_named, through_leader):
    origin, target = followers(trio)
    member = leader if through_leader else origin
    leader_id = await member.transfer_leadership(target.node_id if is_named else None, BOUND_SECONDS)
    assert leader_id == target.node_id if is_named else leader_id != leader.node_id


async def test_transfer_whose_response_is_lost_moves_the_leader_once(trio, leader):
    term = leader.status().term
    origin = followers(trio)[0]
    delay_messages(leader, 0.0, lambda message: isinstance(message, m.ChangeAnswer))
    leader_id = await origin.transfer_leadership(None, BOUND_SECONDS)
    assert leader_id != leader.node_id
    assert origin.status().term == term + 1


async def test_repeated_changes_of_the_members_succeed(trio, leader, repeated_early):
    origin = followers(trio)[0]
    raft, api = (f"127.0.0.1:{port}" for port in free_ports(2))
    await leader.change_members(Change("add", "n4", raft, api), BOUND_SECONDS)
    result = await leader.change_members(Change("remove", "n4"), BOUND_SECONDS)
    await wait_until(lambda: origin.applied_index >= result.index, "the removal is applied")
    assert [member.id for member in origin.status().members] == ["n1", "n2", "n3"]


async def test_refusal_arrives_over_a_round_trip_that_is_longer_than_an_attempt(trio, leader, repeated_early):
    with pytest.raises(ChangeRefusedError, match="no node n9"):
        await followers(trio)[0].transfer_leadership("n9", BOUND_SECONDS)


async def test_repetition_of_a_failed_transfer_is_refused_and_holds_up_no_writes(trio, leader, monkeypatch):
    monkeypatch.setattr(membership_changes, "FAILED_TRANSFER_SECONDS", BOUND_SECONDS)
    deaf, other = followers(trio)
    monkeypatch.setattr(deaf._driver.core.elections, "on_timeout_now", lambda *_: None)
    with pytest.raises(ChangeRefusedError, match="did not take over"):
        await other.transfer_leadership(deaf.node_id, BOUND_SECONDS)
    with pytest.raises(ChangeRefusedError, match="did not take over"):
        await leader.transfer_leadership(deaf.node_id, membership_changes.HAND_OVER_SECONDS - 0.1)
    assert not leader._driver.core.draining
    assert await leader.transfer_leadership(other.node_id, BOUND_SECONDS) == other.node_id
