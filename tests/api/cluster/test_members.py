"""Tests for cluster membership changes over HTTP: authorisation, responses, errors, and CORS for new members."""

import logging
from typing import Any

import pytest
from aiohttp import ClientResponse

from deskraft.api.cluster import upgrades
from deskraft.api.cluster.members import routes as members
from deskraft.api.core.routing.openapi import document
from deskraft.api.core.transport.cors import MIN_REFRESH_SECONDS
from deskraft.node.raft.membership import MAX_MEMBERS, MAX_VOTERS, Change, MemberEntry
from deskraft.node.replica import (
    ChangeRefusedError,
    ChangeResult,
    DiskFullError,
    OutcomeUnknownError,
    UnavailableError,
)
from deskraft.statemachine.versions import VERSION
from tests.api.conftest import Node, expect_problem
from tests.api.support.cluster import N4
from tests.api.support.paths import CLUSTER_MEMBERS, SNAPSHOT, TRANSFER

UPGRADE = "/api/v1/cluster/upgrade"
EVERY_CALL: list[tuple[str, str, Any]] = [
    ("POST", CLUSTER_MEMBERS, N4),
    ("POST", f"{CLUSTER_MEMBERS}/n2/promote", None),
    ("DELETE", f"{CLUSTER_MEMBERS}/n2", None),
    ("POST", f"{CLUSTER_MEMBERS}/n2/replace", None),
    ("POST", TRANSFER, None),
    ("POST", SNAPSHOT, None),
    ("POST", UPGRADE, {"held": True}),
]


async def request(node: Node, method: str, path: str, body: Any, token: str | None) -> ClientResponse:
    if method == "DELETE":
        return await node.delete(path, token)
    return await node.post(path, body, token)


async def view(answer: ClientResponse, status: int = 200) -> dict[str, Any]:
    assert answer.status == status, await answer.text()
    body: dict[str, Any] = await answer.json()
    return body


async def recorded(node: Node) -> dict[str, dict[str, Any]]:
    """Return the members listed by GET /api/v1/cluster, keyed by id."""
    cluster = await (await node.get("/api/v1/cluster", await node.admin())).json()
    return {member["id"]: member for member in cluster["members"]}


@pytest.mark.parametrize(("method", "path", "body"), EVERY_CALL)
async def test_cluster_change_routes_require_admin(node: Node, method: str, path: str, body: Any) -> None:
    await expect_problem(await request(node, method, path, body, None), 401, "unauthenticated")
    await expect_problem(await request(node, method, path, body, await node.user()), 403, "forbidden")
    assert node.replica.changes == []
    assert (await request(node, method, path, body, await node.admin())).status in {200, 201}


async def test_member_is_added_promoted_replaced_and_removed(node: Node) -> None:
    admin = await node.admin()
    answer = await node.post(CLUSTER_MEMBERS, N4, admin)
    assert await view(answer, 201) == {"configuration_index": 2, "changed": True}
    assert answer.headers["Location"] == "/api/v1/cluster"
    learner = (await recorded(node))["n4"]
    assert (learner["voter"], learner["incarnation"], learner["role"]) == (False, "", "learner")
    assert await view(await node.post(CLUSTER_MEMBERS, N4, admin)) == {
        "configuration_index": 2,
        "changed": False,
    }

    await expect_problem(await node.post(f"{CLUSTER_MEMBERS}/n4/promote", None, admin), 409, "not-caught-up")
    configuration = node.replica.configuration
    seats = [
        *configuration.members[:3],
        MemberEntry("n4", N4["raft"], N4["api"], voter=False, incarnation="d4"),
    ]
    node.replica.configuration = type(configuration)(configuration.founding, tuple(seats))
    assert (await view(await node.post(f"{CLUSTER_MEMBERS}/n4/promote", None, admin)))["changed"]
    assert not (await view(await node.post(f"{CLUSTER_MEMBERS}/n4/promote", {}, admin)))["changed"]
    assert (await recorded(node))["n4"]["voter"]

    assert (await view(await node.post(f"{CLUSTER_MEMBERS}/n4/replace", None, admin)))["changed"]
    assert (await recorded(node))["n4"]["incarnation"] == ""
    assert (await view(await node.delete(f"{CLUSTER_MEMBERS}/n4", admin)))["changed"]
    assert sorted(await recorded(node)) == ["n1", "n2", "n3"]
    await expect_problem(await node.delete(f"{CLUSTER_MEMBERS}/n4", admin), 404, "unknown-member")


async def test_retried_disk_replacement_request_does_not_unregister_new_disk(node: Node) -> None:
    """The request names the disk incarnation to replace, and is a no-op if the member's incarnation has since changed."""
    admin = await node.admin()
    disk = (await recorded(node))["n3"]["incarnation"]
    body = {"incarnation": disk}
    assert (await view(await node.post(f"{CLUSTER_MEMBERS}/n3/replace", body, admin)))["changed"]
    before = node.replica.configuration_index
    again = await view(await node.post(f"{CLUSTER_MEMBERS}/n3/replace", body, admin))
    assert (again["changed"], node.replica.configuration_index) == (False, before)
    await expect_problem(
        await node.post(f"{CLUSTER_MEMBERS}/n9/replace", {"incarnation": "x"}, admin), 404, "unknown-member"
    )


@pytest.mark.parametrize(
    ("changed", "pointer", "text"),
    [
        ({"id": "N4"}, "/id", "'N4' is not allowed"),
        ({"id": "n4/../x"}, "/id", "is not allowed"),
        ({"raft": "127.0.0.1"}, "/raft", 'is not "host:port"'),
        ({"raft": "127.0.0.1:0"}, "/raft", "bad port"),
        ({"api": "0.0.0.0:8004"}, "/api", "cannot be dialled"),
        ({"api": "::1:8004"}, "/api", "needs brackets"),
        ({"api": "127.0.0.1:7004"}, "/api", "duplicate address 127.0.0.1:7004"),
        ({"raft": 7004}, "/raft", "Expected `str`"),
        ({"voter": True}, "/voter", "is not a known field"),
        ({"api": "h" * 400 + ":1"}, "/api", "length <= 300"),
    ],
)
async def test_member_id_and_addresses_are_validated_like_cluster_yml(
    node: Node, changed: dict[str, Any], pointer: str, text: str
) -> None:
    answer = await node.post(CLUSTER_MEMBERS, N4 | changed, await node.admin())
    problem = await expect_problem(answer, 422, "invalid-body")
    (error,) = problem["errors"]
    assert (error["pointer"], text in error["detail"]) == (pointer, True), problem
    assert node.replica.changes == []


async def test_member_addresses_are_normalised(node: Node) -> None:
    admin = await node.admin()
    body = {"id": "n4", "raft": "Desk-4.Example:7001", "api": "[0:0::1]:8001"}
    await view(await node.post(CLUSTER_MEMBERS, body, admin), 201)
    change = node.replica.changes[0]
    assert (change.raft, change.api) == ("desk-4.example:7001", "[::1]:8001")


async def test_invalid_membership_changes_are_rejected(node: Node) -> None:
    """Each change that `node.raft.membership` rejects is mapped to its HTTP status and problem code."""
    admin = await node.admin()
    await expect_problem(await node.post(CLUSTER_MEMBERS, N4 | {"id": "n2"}, admin), 409, "member-exists")
    taken = await node.post(CLUSTER_MEMBERS, N4 | {"raft": "127.0.0.1:8001"}, admin)
    problem = await expect_problem(taken, 409, "address-taken")
    assert problem["detail"] == "127.0.0.1:8001 belongs to n1"
    for path in ("promote", "replace"):
        await expect_problem(
            await node.post(f"{CLUSTER_MEMBERS}/n9/{path}", None, admin), 404, "unknown-member"
        )
    configuration = node.replica.configuration
    lonely = tuple(seat for seat in configuration.members if seat.id == "n1")
    node.replica.configuration = type(configuration)("f0", lonely)
    await expect_problem(await node.delete(f"{CLUSTER_MEMBERS}/n1", admin), 409, "would-lose-quorum")
    await expect_problem(
        await node.post(f"{CLUSTER_MEMBERS}/n1/replace", None, admin), 409, "would-lose-quorum"
    )
    many = tuple(
        MemberEntry(f"m{i:02}", f"h:{i + 1}", f"h:{i + 100}", voter=True, incarnation="d")
        for i in range(MAX_MEMBERS)
    )
    node.replica.configuration = type(configuration)("f0", many)
    await expect_problem(await node.post(CLUSTER_MEMBERS, N4, admin), 409, "too-many-members")
    voters = (*many[:MAX_VOTERS], MemberEntry("n4", "h:90", "h:91", voter=False, incarnation="d"))
    node.replica.configuration = type(configuration)("f0", voters)
    await expect_problem(
        await node.post(f"{CLUSTER_MEMBERS}/n4/promote", None, admin), 409, "too-many-voters"
    )


@pytest.mark.parametrize(
    ("failure", "status", "code", "retry"),
    [
        (ChangeRefusedError("change-pending", "entry 7 is not applied yet"), 409, "change-pending", "1"),
        (ChangeRefusedError("not-caught-up", "n4 is 70 entries behind"), 409, "not-caught-up", "1"),
        (ChangeRefusedError("would-lose-quorum", "n2 is not reachable"), 409, "would-lose-quorum", None),
        (ChangeRefusedError("unknown-member", "the cluster has no node n2"), 404, "unknown-member", None),
        (ChangeRefusedError("phase-of-the-moon", "not today"), 409, "change-refused", None),
        (ChangeRefusedError("not-leader", "n3 leads"), 503, "unavailable", "1"),
        (UnavailableError("leadership is being handed over"), 503, "unavailable", "1"),
    ],
)
async def test_membership_change_failures_map_to_status_and_retry_after(
    node: Node, failure: Exception, status: int, code: str, retry: str | None
) -> None:
    admin = await node.admin()
    node.replica.change_failure = failure
    paths = {"not-caught-up": (TRANSFER,), "would-lose-quorum": (f"{CLUSTER_MEMBERS}/n2/replace",)}
    for path in paths.get(code, (f"{CLUSTER_MEMBERS}/n2/replace", TRANSFER)):
        answer = await node.post(path, None, admin)
        problem = await expect_problem(answer, status, code)
        assert answer.headers.get("Retry-After") == retry
        assert str(failure) in problem["detail"]


@pytest.mark.system
@pytest.mark.usefixtures("fast_forward")
async def test_membership_change_with_unknown_outcome_is_reported_as_such(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    admin = await node.admin()
    node.replica.change_failure = OutcomeUnknownError("the leader is gone")
    await expect_problem(await node.post(CLUSTER_MEMBERS, N4, admin), 503, "outcome-unknown")
    node.replica.change_failure = None
    hang = 5.0
    original = node.replica.change_members

    async def slow(change: Change, timeout_seconds: float) -> ChangeResult:
        node.replica.hang_seconds = hang
        return await original(change, timeout_seconds)

    node.replica.change_members = slow  # type: ignore[method-assign]  # Only the change hangs, not the read before it.
    with caplog.at_level(logging.INFO, "deskraft.audit"):
        await expect_problem(await node.delete(f"{CLUSTER_MEMBERS}/n2", admin), 503, "outcome-unknown")
    line = "event=membership change=remove member=n2 by=admin outcome=outcome-unknown index=0"
    assert [record.getMessage() for record in caplog.records if record.name == "deskraft.audit"] == [line]


async def test_leadership_is_transferred(node: Node) -> None:
    admin = await node.admin()
    assert await view(await node.post(TRANSFER, {"to": "n3"}, admin)) == {"leader_id": "n3"}
    assert (await view(await node.post(TRANSFER, None, admin)))["leader_id"] != "n3"
    await expect_problem(await node.post(TRANSFER, {"to": "n9"}, admin), 404, "unknown-member")
    await expect_problem(await node.post(TRANSFER, {"to": ""}, admin), 422, "invalid-body")


async def test_snapshot_route_returns_snapshot_index_or_503(node: Node) -> None:
    admin = await node.admin()
    answer = await node.post(SNAPSHOT, None, admin)
    # The request commits one audit entry before the snapshot and one after it.
    assert await view(answer) == {"node_id": "n1", "index": node.replica.state.index - 1}
    node.replica.change_failure = UnavailableError("the snapshot takes longer")
    await expect_problem(await node.post(SNAPSHOT, None, admin), 503, "unavailable")


async def test_snapshot_on_full_disk_is_refused_with_507_and_the_free_space(node: Node) -> None:
    admin = await node.admin()
    node.replica.change_failure = DiskFullError("the disk has 1 MiB left")
    answer = await node.post(SNAPSHOT, None, admin)
    await expect_problem(answer, 507, "no-room")
    assert (await answer.json())["detail"] == "the disk has 1 MiB left"


async def test_each_membership_request_writes_one_audit_log_line(
    node: Node, caplog: pytest.LogCaptureFixture
) -> None:
    admin = await node.admin()
    with caplog.at_level(logging.INFO, "deskraft.audit"):
        await node.post(CLUSTER_MEMBERS, N4, admin)
        await node.post(CLUSTER_MEMBERS, N4, admin)
        await node.post(f"{CLUSTER_MEMBERS}/n9/promote", None, admin)
        await node.post(TRANSFER, {"to": "n2"}, admin)
    assert [record.getMessage() for record in caplog.records] == [
        "event=membership change=add member=n4 by=admin outcome=ok index=2",
        "event=membership change=add member=n4 by=admin outcome=so-already index=2",
        "event=membership change=promote member=n9 by=admin outcome=unknown-member index=0",
        "event=membership change=transfer member=n2 by=admin outcome=ok index=0",
    ]


async def test_cors_and_csp_follow_membership_changes(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    """The allowed origins come from the cluster's current configuration, not from cluster.yml."""
    monkeypatch.setattr("deskraft.api.core.transport.cors.MIN_REFRESH_SECONDS", 0.0)
    monkeypatch.setattr("deskraft.api.core.transport.cors.REFRESH_EVERY_SECONDS", 0.0)
    allowed = "Access-Control-Allow-Origin"
    origin = "http://localhost:8004"
    assert allowed not in (await node.get("/livez", Origin=origin)).headers
    await view(await node.post(CLUSTER_MEMBERS, N4, await node.admin()), 201)
    assert (await node.get("/livez", Origin=origin)).headers[allowed] == origin
    assert "http://127.0.0.1:8004" in (await node.get("/")).headers["Content-Security-Policy"]
    await view(await node.delete(f"{CLUSTER_MEMBERS}/n4", await node.admin()))
    assert allowed not in (await node.get("/livez", Origin=origin)).headers
    assert MIN_REFRESH_SECONDS > 0
    wanted = {"Access-Control-Request-Method": "DELETE", "Origin": "http://127.0.0.1:8002"}
    answer = await node.client.options(f"{CLUSTER_MEMBERS}/n4", headers=wanted)
    assert answer.headers["Access-Control-Allow-Methods"] == "DELETE, OPTIONS"


def test_openapi_documents_all_membership_routes_and_errors() -> None:
    paths = document((*members.ROUTES, *upgrades.ROUTES), "test")["paths"]
    assert len(paths) == len(EVERY_CALL)
    text = ""
    for operations in paths.values():
        for operation in operations.values():
            assert operation["security"] == [{"bearer": ["admin:cluster"]}]
            assert {"401", "403", "503"} <= set(operation["responses"])
            assert "Idempotency-Key" in {each["name"] for each in operation["parameters"]}
            text += str(operation["responses"])
    for code in members.CHANGE_PROBLEMS:
        assert f"urn:deskraft:problem:{code}`" in text, code


async def test_admin_can_pause_rules_version_upgrades(node: Node) -> None:
    """The hold is a state machine command, so it is audited and idempotent under an Idempotency-Key."""
    await expect_problem(await node.post(UPGRADE, {"held": True}, await node.user()), 403, "forbidden")
    admin = await node.admin()
    for _ in range(2):
        answer = await node.post(UPGRADE, {"held": True}, admin, Idempotency_Key="hold")
        assert await answer.json() == {"version": VERSION, "held": True}
    assert (await (await node.get("/api/v1/cluster", admin)).json())["upgrades_held"]
    assert [record.what for record in node.replica.state.audit] == ["upgrades-held"]
