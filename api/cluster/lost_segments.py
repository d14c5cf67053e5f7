"""Abandons an archive segment of which no member has an intact copy, so that snapshots, backups and adding members work again."""

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.node.archive.segments import name_of
from deskraft.node.errors import ArchiveUnavailableError
from deskraft.node.replica import Replica
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.wire.cluster import GivenUpSegmentView

POLL_SECONDS = 0.2
COMMIT_SECONDS = 0.7  # The part of the request timeout that is reserved for committing the command.


class GiveUpSegmentBody(Body, frozen=True):
    """The archive segment to abandon."""

    segment: Annotated[
        int, Meta(ge=0, description="The number in the segment's file name: 7 for archive-00000007.arc.")
    ]
    force: Annotated[
        bool, Meta(description="Proceed even if an unreachable node may have an intact copy.")
    ] = False


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/cluster/archive/give-up",
    "Give up a damaged segment of the archive",
    {200: GivenUpSegmentView},
    body=GiveUpSegmentBody,
    problems=("forbidden", "segment-not-lost"),
    # Check step-up authentication before querying other members. The state machine checks it again on apply.
    step_up="node",
    example={"segment": 7},
)
async def give_up(context: RequestContext, body: GiveUpSegmentBody) -> web.Response:
    """Permanently removes all bookings in the segment from history, reports and later backups, on every node.

    The request is rejected if this or any other reachable node has an intact copy.
    """
    await require_admin(context)
    replica, segment = context.services.replica, body.segment
    if segment not in (segments := replica.state.archive.view().segments):
        raise body_error("/segment", f"the archive has {len(segments)} segments, numbered from 0")
    if await _has_no_intact_copy(context, body):
        await submit(context, GiveUpSegment(segment), body)
    elif segment not in replica.state.archive.lost:
        raise ApiError(
            "segment-not-lost",
            f"{name_of(segment)} is intact on {context.services.node_id}. Other nodes fetch it from there.",
        )
    lost = replica.state.archive.lost[segment]
    return json_response(GivenUpSegmentView(segment, name_of(segment), lost.count), context.index)


async def _has_no_intact_copy(context: RequestContext, body: GiveUpSegmentBody) -> bool:
    """Return False once this node has an intact copy of the segment, or True once every reachable member has reported that it
    has none. Raises `ApiError`.
    """
    replica = context.services.replica
    while not await _is_intact_here(replica, body.segment):
        without = replica.members_without_segment(body.segment)
        pending = [member for member in replica.status().members if member.id not in without]
        names = ", ".join(member.id for member in pending)
        if not any(member.reachable or member.id == context.services.node_id for member in pending):
            if pending and not body.force:
                raise ApiError(
                    "segment-not-lost",
                    f"Unreachable nodes may have an intact copy: {names}. Start them, or repeat with force.",
                )
            return True
        if context.remaining_seconds() < POLL_SECONDS + COMMIT_SECONDS:
            raise ApiError("unavailable", f"Still asking {names} for a copy. Nothing was done; try again.")
        await asyncio.sleep(POLL_SECONDS)
    return False


async def _is_intact_here(replica: Replica, segment: int) -> bool:
    try:
        await replica.archive.segment(replica.state.archive.view(), segment)
    except ArchiveUnavailableError:
        return False
    return True
