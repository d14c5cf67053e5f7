"""Cluster administration endpoints: membership, leadership and snapshots.

A membership change is a log entry, but not a state machine command. `recorded_actions.once` wraps it in replicated audit
records, which also enforce the `Idempotency-Key`.

The administrator role is checked after a linearizable read, so that other users cannot cause log writes, and again when the
audit record is applied. Every decision is also logged locally (logger `deskraft.audit`).
"""

import asyncio
import logging
from collections.abc import Iterator
from contextlib import contextmanager

import msgspec
from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.cluster.members.schemas import AddMemberBody, ReplaceBody, TransferBody
from deskraft.api.cluster.recorded_actions import RecordedAction, RecordedTarget, once
from deskraft.api.core.problems import ApiError, body_error, parameter_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.endpoint import Parameter
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.node.config.cluster_file import member_address
from deskraft.node.config.yaml_source import ConfigValueError
from deskraft.node.raft.membership import Change, ChangeKind
from deskraft.node.replica import ChangeRefusedError, DiskFullError, OutcomeUnknownError, UnavailableError
from deskraft.statemachine.accounts.users.model import User
from deskraft.wire.cluster import ChangeView, LeaderView, SnapshotView

CHANGE_PROBLEMS = (
    "unknown-member",
    "change-pending",
    "not-caught-up",
    "would-lose-quorum",
    "wrong-clock",
    "member-exists",
    "address-taken",
    "too-many-members",
    "too-many-voters",
    "member-alive",
    "not-a-voter",
    "change-refused",
)

_COMMON_PROBLEMS = ("change-pending", "change-refused", "forbidden")
# The longest `moves_to` of a removal. With the other fields, it must fit into the detail of an audit record.
MAX_MOVES_TO_CHARACTERS = 440

_RECORDS: dict[ChangeKind, tuple[str, str]] = {
    "add": ("asked-to-add-member", "member-added"),
    "promote": ("asked-to-promote-member", "member-promoted"),
    "remove": ("asked-to-remove-member", "member-removed"),
    "replace": ("asked-to-replace-disk", "disk-given-up"),
}

audit = logging.getLogger("deskraft.audit")


ROUTES = Routes()


def _parse_moves_to(text: str) -> str:
    raft, _, api = text.partition(",")
    if len(text) > MAX_MOVES_TO_CHARACTERS:
        raise parameter_error("moves_to", f"must have {MAX_MOVES_TO_CHARACTERS} characters at most")
    try:
        address = member_address("any", raft, api)
    except ConfigValueError as error:
        raise parameter_error("moves_to", f"must be two addresses, RAFT,API: {error.text}") from None
    return f"{address.raft},{address.api}"


MOVES_TO = Parameter(
    "moves_to",
    "The addresses `RAFT,API` at which the node will be added again. A backup from before that addition then has the node.",
    {"type": "string", "maxLength": MAX_MOVES_TO_CHARACTERS},
    _parse_moves_to,
)


@ROUTES.post(
    "/api/v1/cluster/members",
    "Add a node",
    {201: ChangeView, 200: ChangeView},
    body=AddMemberBody,
    problems=("member-exists", "address-taken", "too-many-members", *_COMMON_PROBLEMS),
    step_up="node",
    example={"id": "n4", "raft": "10.0.0.4:7001", "api": "10.0.0.4:8001"},
)
async def add(context: RequestContext, body: AddMemberBody) -> web.Response:
    """The new node starts as a learner.

    Like all membership changes, this request is idempotent: `changed` is false if there was nothing to do, and true once the
    change is committed. The audit log has separate records for the request and its completion.
    """
    _state, user = await require_admin(context)
    try:
        address = member_address(body.id, body.raft, body.api)
    except ConfigValueError as error:
        raise body_error("/" + error.key, error.text) from None
    return await _change(context, user, body, Change("add", body.id, address.raft, address.api))


@ROUTES.post(
    "/api/v1/cluster/members/{id}/promote",
    "Promote a learner to a voter",
    {200: ChangeView},
    body=EmptyBody,
    problems=("unknown-member", "not-caught-up", "too-many-voters", *_COMMON_PROBLEMS),
    step_up="node",
)
async def promote(context: RequestContext, body: EmptyBody) -> web.Response:
    _state, user = await require_admin(context)
    return await _change(context, user, body, Change("promote", context.request.match_info["id"]))


@ROUTES.delete(
    "/api/v1/cluster/members/{id}",
    "Remove a node",
    {200: ChangeView},
    query=(MOVES_TO,),
    problems=("unknown-member", "would-lose-quorum", *_COMMON_PROBLEMS),
    step_up="node",
)
async def remove(context: RequestContext, _: None) -> web.Response:
    _state, user = await require_admin(context)
    return await _change(context, user, EmptyBody(), Change("remove", context.request.match_info["id"]))


@ROUTES.post(
    "/api/v1/cluster/members/{id}/replace",
    "Replace the disk of a node",
    {200: ChangeView},
    body=ReplaceBody,
    body_optional=True,
    problems=("unknown-member", "would-lose-quorum", "member-alive", *_COMMON_PROBLEMS),
    step_up="node",
    example={"incarnation": "0123456789abcdef0123456789abcdef"},
)
async def replace(context: RequestContext, body: ReplaceBody) -> web.Response:
    """Revokes the node's disk, so that the node can rejoin with an empty disk.

    If `incarnation` is given and the node already has a different disk, nothing changes.
    """
    _state, user = await require_admin(context)
    change = Change("replace", context.request.match_info["id"], disk=body.incarnation or "")
    return await _change(context, user, body, change)


@ROUTES.post(
    "/api/v1/cluster/transfer",
    "Make another node the leader",
    {200: LeaderView},
    body=TransferBody,
    body_optional=True,
    problems=("unknown-member", "not-caught-up", "not-a-voter", "wrong-clock", *_COMMON_PROBLEMS),
    example={"to": "n2"},
)
async def transfer(context: RequestContext, body: TransferBody) -> web.Response:
    _state, user = await require_admin(context)
    replica = context.services.replica

    async def carry_out(target: RecordedTarget) -> LeaderView:
        leader_id = replica.status().leader_id
        if body.to is None and leader_id and target.leader not in ("", leader_id):
            # Leadership has already moved since the first attempt of this request.
            return LeaderView(leader_id)
        with _audited(user, "transfer", body.to or "-"):
            leader_id = await replica.transfer_leadership(body.to, context.remaining_seconds())
        _note(user, "transfer", leader_id, "ok")
        return LeaderView(leader_id)

    act = RecordedAction("asked-to-transfer-leadership", "leadership-transferred", body.to or "")
    target = RecordedTarget(leader=replica.status().leader_id or "")
    view = await once(context, body, act, target, carry_out, LeaderView)
    return json_response(view, context.index)


@ROUTES.post(
    "/api/v1/cluster/snapshot",
    "Write a snapshot on this node",
    {200: SnapshotView},
    body=EmptyBody,
    problems=("forbidden", "no-room"),
)
async def snapshot(context: RequestContext, body: EmptyBody) -> web.Response:
    """After a 503 response the node keeps writing the snapshot; retry the request."""
    _state, user = await require_admin(context)
    replica, node_id = context.services.replica, context.services.node_id

    async def carry_out(_: RecordedTarget) -> SnapshotView:
        with _audited(user, "snapshot", node_id):
            index = await replica.write_snapshot(context.remaining_seconds())
        _note(user, "snapshot", node_id, "ok", index)
        return SnapshotView(node_id, index)

    act = RecordedAction("asked-for-snapshot", "snapshot-written", node_id)
    view = await once(context, body, act, RecordedTarget(), carry_out, SnapshotView)
    return json_response(view, context.index)


async def _change(context: RequestContext, user: User, body: Body, change: Change) -> web.Response:
    replica = context.services.replica
    status = replica.status()
    member = next((candidate for candidate in status.members if candidate.id == change.member_id), None)
    disk = change.disk or (member and member.incarnation) or ""
    target = RecordedTarget(
        status.configuration_index,
        disk if change.kind == "replace" else "",
        member is not None,
        moves_to=context.query.get("moves_to", ""),
    )

    async def carry_out(target: RecordedTarget) -> ChangeView:
        pinned_change = msgspec.structs.replace(change, disk=target.disk)
        with _audited(user, change.kind, change.member_id):
            try:
                result = await replica.change_members(pinned_change, context.remaining_seconds())
            except ChangeRefusedError as refusal:
                if not (change.kind == "remove" and refusal.code == "unknown-member" and target.known):
                    raise
                # The member existed at the first attempt of this request and has since been removed.
                index = replica.status().configuration_index
                _note(user, change.kind, change.member_id, "ok", index)
                return ChangeView(index, True)
        changed = result.index > target.entry
        _note(user, change.kind, change.member_id, "ok" if changed else "so-already", result.index)
        context.index = max(result.index, replica.applied_index)
        return ChangeView(result.index, changed)

    act = RecordedAction(*_RECORDS[change.kind], change.member_id)
    view = await once(context, body, act, target, carry_out, ChangeView)
    status_code = 201 if view.changed and change.kind == "add" else 200
    extra = (("Location", "/api/v1/cluster"),) if status_code == 201 else ()
    return json_response(view, context.index, status=status_code, extra=extra)


@contextmanager
def _audited(user: User, change: str, member_id: str) -> Iterator[None]:
    """Write any failure of the block to the local audit log, and convert a refusal to `ApiError`."""
    try:
        yield
    except ChangeRefusedError as error:
        _note(user, change, member_id, error.code)
        raise _api_error(error) from None
    except DiskFullError as error:
        _note(user, change, member_id, "no-room")
        raise ApiError("no-room", str(error)) from None
    except UnavailableError:
        _note(user, change, member_id, "unavailable")
        raise
    except OutcomeUnknownError, asyncio.CancelledError:
        # The dispatcher cancels the handler when the request times out.
        _note(user, change, member_id, "outcome-unknown")
        raise


def _api_error(error: ChangeRefusedError) -> ApiError:
    # The leader changed again, and the request has no time left for another retry.
    if error.code == "not-leader":
        return ApiError("unavailable", error.detail)
    if error.code not in CHANGE_PROBLEMS:
        # Report any code without its own problem type as the generic `change-refused`.
        return ApiError("change-refused", f"{error.detail} ({error.code})")
    return ApiError(error.code, error.detail)


def _note(user: User, change: str, member_id: str, outcome: str, index: int = 0) -> None:
    audit.info(
        "event=membership change=%s member=%s by=%s outcome=%s index=%d",
        change, member_id, user.login, outcome, index,
    )  # fmt: skip
