"""Giving up a segment of the archive of which no member has an intact copy, so that snapshots, backups and new members work again."""

from __future__ import annotations

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import require_admin, submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.node.archive.segments import name_of
from deskraft.node.errors import ArchiveUnavailableError
from deskraft.node.replica import Replica
from deskraft.statemachine.cluster.lost_segments.model import GiveUpSegment
from deskraft.wire.cluster import GivenUpSegmentView

POLL_SECONDS = 0.2
COMMIT_SECONDS = 0.7  # of the request's time, kept for the command


class GiveUpSegmentBody(Body, frozen=True):
    """Which segment."""

    segment: Annotated[
        int, Meta(ge=0, description="The number in the name of its file: 7 for archive-00000007.arc.")
    ]
    force: Annotated[
        bool, Meta(description="Proceed even if an unreachable member may have an intact copy.")
    ] = False


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/cluster/archive/give-up",
    "Give up a damaged segment of the archive",
    {200: GivenUpSegmentView},
    body=GiveUpSegmentBody,
    problems=("forbidden", "segment-not-lost"),
    step_up="node",  # before it asks other members; the log checks again
    example={"segment": 7},
)
async def give_up(context: RequestContext, body: GiveUpSegmentBody) -> web.Response:
    """Drop all bookings of a segment from history, reports and later backups, on every member. It cannot be undone.

    Refused while this node or a reachable member has an intact copy.
    """
    await require_admin(context)
    replica, segment = context.services.replica, body.segment
    if segment not in (known := replica.state.archive.view().segments):
        raise ApiError(
            "invalid-body", errors=[("/segment", f"the archive has {len(known)} segments, numbered from 0")]
        )
    if await _has_no_intact_copy(context, body):
        await submit(context, GiveUpSegment(segment), body)
    elif segment not in replica.state.archive.lost:
        raise ApiError(
            "segment-not-lost",
            f"{name_of(segment)} is intact on {context.services.node_id}. Other members fetch it from there.",
        )
    lost = replica.state.archive.lost[segment]
    return json_response(GivenUpSegmentView(segment, name_of(segment), lost.count), context.index)


async def _has_no_intact_copy(context: RequestContext, body: GiveUpSegmentBody) -> bool:
    """Waits until this node has fetched a sound copy, or has asked every reachable member. Raises `ApiError`."""
    replica = context.services.replica
    while not await _is_intact_here(replica, body.segment):
        without = replica.members_without_segment(body.segment)
        unasked = [each for each in replica.status().members if each.id not in without]
        names = ", ".join(each.id for each in unasked)
        if not any(each.reachable or each.id == context.services.node_id for each in unasked):
            if unasked and not body.force:
                raise ApiError(
                    "segment-not-lost",
                    f"Unreachable members may have an intact copy: {names}. Start them, or repeat with force.",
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
