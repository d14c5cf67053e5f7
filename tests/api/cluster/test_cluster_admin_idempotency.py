"""Cluster administration calls that act outside the state machine: they are idempotent under a key, even after a failure, and audited."""

import logging
from collections.abc import Callable
from typing import Any

import pytest
from aiohttp import ClientResponse

from deskraft.node.config.keyring import Keyring
from deskraft.node.raft.membership import MemberEntry
from deskraft.node.replica import UnavailableError
from tests.api.conftest import SECRET, Node, expect_problem
from tests.api.support.cluster import N4
from tests.api.support.paths import CLUSTER_MEMBERS, SNAPSHOT, TRANSFER

RELOAD = "/api/v1/cluster/reload"

KEYED: list[tuple[str, Any, Any, tuple[str, str]]] = [
    (CLUSTER_MEMBERS, N4, N4 | {"id": "n5"}, ("asked-to-add-member", "member-added")),
    (f"{CLUSTER_MEMBERS}/n2/promote", {}, None, ("asked-to-promote-member", "member-promoted")),
    (f"{CLUSTER_MEMBERS}/n2/replace", {}, {"incarnation": "x"}, ("asked-to-replace-disk", "disk-given-up")),
    (TRANSFER, {"to": "n3"}, {"to": "n2"}, ("asked-to-transfer-leadership", "leadership-transferred")),
    (SNAPSHOT, {}, None, ("asked-for-snapshot", "snapshot-written")),
    (RELOAD, {}, None, ("asked-to-reload", "configuration-reloaded")),
]


@pytest.fixture(autouse=True)
def secret_file(monkeypatch: pytest.MonkeyPatch) -> None:
    """Stub the loading of the secret file, which an in-memory node does not have."""
    monkeypatch.setattr(Keyring, "load", lambda _: SECRET)


async def read_response(answer: ClientResponse) -> tuple[int, Any, str]:
    return answer.status, await answer.json(), answer.headers["Deskraft-Index"]


def lose_the_end(node: Node) -> Callable[[], None]:
    """Make the replica unavailable right after the next membership change or leadership transfer. Return a function that restores it."""
    replica = node.replica
    originals = replica.change_members, replica.transfer_leadership

    def losing(original: Any) -> Any:
        async def act(*given: Any) -> Any:
            result = await original(*given)
            replica.failure = UnavailableError("nobody leads")
            return result

        return act

    replica.change_members, replica.transfer_leadership = map(losing, originals)  # type: ignore[method-assign]

    def undo() -> None:
        replica.change_members, replica.transfer_leadership = originals  # type: ignore[method-assign]
        replica.failure = None

    return undo


@pytest.mark.parametrize(("path", "body", "other", "records"), KEYED)
async def test_cluster_admin_retry_with_same_idempotency_key_returns_same_response(
    node: Node, path: str, body: Any, other: Any, records: tuple[str, str]
) -> None:
    admin = await node.admin()
    first = await read_response(await node.post(path, body, admin, Idempotency_Key="k"))
    assert first[0] in (200, 201), first
    done, leader = list(node.replica.changes), node.replica.leader_id
    node.replica.leader_id = "n1"
    assert await read_response(await node.post(path, body, admin, Idempotency_Key="k")) == first
    assert node.replica.changes == done
    assert node.replica.leader_id == "n1" or path != TRANSFER, leader
    audit = [(record.what, record.actor) for record in node.replica.state.audit]
    root = node.replica.state.user_by_login_key("admin")
    assert root is not None
    assert audit == [(what, root.id) for what in records]
    if other is not None:
        await expect_problem(await node.post(path, other, admin, Idempotency_Key="k"), 422, "key-reused")
    elsewhere = f"{CLUSTER_MEMBERS}/n3/promote"
    await expect_problem(await node.post(elsewhere, {}, admin, Idempotency_Key="k"), 422, "key-reused")
    assert node.replica.changes == done


async def test_node_removal_retry_with_idempotency_key_returns_same_response(node: Node) -> None:
    admin = await node.admin()
    headers = {"Authorization": f"Bearer {admin}", "Idempotency-Key": "k"}
    first = await read_response(await node.client.delete(f"{CLUSTER_MEMBERS}/n3", headers=headers))
    assert (first[0], first[1]["changed"]) == (200, True)
    assert await read_response(await node.client.delete(f"{CLUSTER_MEMBERS}/n3", headers=headers)) == first
    await expect_problem(await node.delete(f"{CLUSTER_MEMBERS}/n3", admin), 404, "unknown-member")


@pytest.mark.parametrize(
    ("method", "path", "body", "status"),
    [
        ("POST", CLUSTER_MEMBERS, N4, 201),
        ("DELETE", f"{CLUSTER_MEMBERS}/n3", None, 200),
        ("POST", f"{CLUSTER_MEMBERS}/n3/replace", {}, 200),
    ],
)
async def test_membership_change_retried_after_unknown_outcome_succeeds_without_applying_twice(
    node: Node, method: str, path: str, body: Any, status: int
) -> None:
    """The membership change succeeded but its completion was not recorded. A retry reports success and does not apply the change again."""
    admin = await node.admin()
    headers = {"Authorization": f"Bearer {admin}", "Idempotency-Key": "k"}
    undo = lose_the_end(node)
    answer = await node.client.request(method, path, json=body, headers=headers)
    await expect_problem(answer, 503, "outcome-unknown")
    undo()
    index = node.replica.configuration_index
    again = await read_response(await node.client.request(method, path, json=body, headers=headers))
    assert (again[0], again[1]["changed"]) == (status, True)
    assert node.replica.configuration_index == index
    assert await read_response(await node.client.request(method, path, json=body, headers=headers)) == again


async def test_retried_removal_is_logged_as_done(node: Node, caplog) -> None:
    admin = await node.admin()
    headers = {"Authorization": f"Bearer {admin}", "Idempotency-Key": "k"}
    undo = lose_the_end(node)
    await expect_problem(
        await node.client.delete(f"{CLUSTER_MEMBERS}/n3", headers=headers), 503, "outcome-unknown"
    )
    undo()
    caplog.clear()
    with caplog.at_level("INFO", "deskraft.audit"):
        await node.client.delete(f"{CLUSTER_MEMBERS}/n3", headers=headers)
    assert "change=remove member=n3 by=admin outcome=ok" in caplog.text
    assert "unknown-member" not in caplog.text


async def test_retried_disk_replacement_does_not_discard_new_disk(node: Node) -> None:
    """A replace request targets the member's disk at the time of the first attempt, even if it is retried after a new disk has joined."""
    admin = await node.admin()
    undo = lose_the_end(node)
    path = f"{CLUSTER_MEMBERS}/n3/replace"
    await expect_problem(await node.post(path, {}, admin, Idempotency_Key="k"), 503, "outcome-unknown")
    undo()
    old = node.replica.configuration
    seats = tuple(
        MemberEntry(seat.id, seat.raft, seat.api, voter=True, incarnation="new") if seat.id == "n3" else seat
        for seat in old.members
    )
    node.replica.configuration = type(old)(old.founding, seats)
    assert (await node.post(path, {}, admin, Idempotency_Key="k")).status == 200
    assert node.replica.configuration.by_id["n3"].incarnation == "new"


async def test_retried_leadership_transfer_happens_only_once(node: Node) -> None:
    admin = await node.admin()
    undo = lose_the_end(node)
    await expect_problem(await node.post(TRANSFER, {}, admin, Idempotency_Key="k"), 503, "outcome-unknown")
    undo()
    leader = node.replica.leader_id
    assert leader != "n1"
    again = await read_response(await node.post(TRANSFER, {}, admin, Idempotency_Key="k"))
    assert (again[1], node.replica.leader_id) == ({"leader_id": leader}, leader)


async def test_rejected_membership_change_can_succeed_on_retry_with_same_idempotency_key(node: Node) -> None:
    """The leader's refusal is not stored in the log, so a retry may succeed. The idempotency key stays bound to the original request."""
    admin = await node.admin()
    assert (await node.post(CLUSTER_MEMBERS, N4, admin)).status == 201
    path = f"{CLUSTER_MEMBERS}/n4/promote"
    await expect_problem(await node.post(path, {}, admin, Idempotency_Key="k"), 409, "not-caught-up")
    await expect_problem(await node.post(CLUSTER_MEMBERS, N4, admin, Idempotency_Key="k"), 422, "key-reused")
    old = node.replica.configuration
    here = MemberEntry("n4", N4["raft"], N4["api"], voter=False, incarnation="d4")
    node.replica.configuration = type(old)(old.founding, (*old.members[:3], here))
    assert (await node.post(path, {}, admin, Idempotency_Key="k")).status == 200
    whats = [record.what for record in node.replica.state.audit if record.subject == "n4"]
    assert whats[2:] == ["asked-to-promote-member", "member-promoted"]


async def test_member_add_without_idempotency_key_succeeds_if_final_audit_write_fails(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    """Without an idempotency key the client cannot safely retry, so the call succeeds and the missing audit record is logged as a warning."""
    admin = await node.admin()
    undo = lose_the_end(node)
    with caplog.at_level(logging.WARNING, "deskraft.audit"):
        assert (await node.post(CLUSTER_MEMBERS, N4, admin)).status == 201
    undo()
    assert [record.getMessage() for record in caplog.records] == [
        "event=unrecorded act=member-added subject=n4 reason=nobody leads"
    ]
    assert [record.what for record in node.replica.state.audit] == ["asked-to-add-member"]


async def test_member_change_is_not_made_if_audit_write_fails(node: Node) -> None:
    admin = await node.admin()
    execute = node.replica.execute

    async def unavailable(*given: Any, **named: Any) -> Any:
        raise UnavailableError("nobody leads")

    node.replica.execute = unavailable  # type: ignore[method-assign]
    await expect_problem(await node.post(CLUSTER_MEMBERS, N4, admin), 503, "unavailable")
    node.replica.execute = execute  # type: ignore[method-assign]
    assert node.replica.changes == []


async def test_admin_can_read_member_change_audit_records(node: Node) -> None:
    admin = await node.admin()
    await node.post(CLUSTER_MEMBERS, N4, admin)
    items = (await (await node.get("/api/v1/admin/audit?subject=n4", admin)).json())["items"]
    assert [item["what"] for item in items] == ["member-added", "asked-to-add-member"]
    assert items[0]["actor_login"] == "admin"
    assert items[0]["detail"] == '{"configuration_index":2,"changed":true}'
