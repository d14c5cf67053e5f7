"""Taking a backup: the whole state of this node at one index, as one file streamed over HTTP.

The state is frozen after a linearizable read, so everything acknowledged before the request is in the file. Freezing copies nothing;
the file is encoded incrementally between other requests, as fast as the client takes it and no faster than PAUSE_SECONDS allow.
Meanwhile each change costs some extra memory (`statemachine.store.frozen_view`), so one backup at a time is served, with a time limit.

It is encrypted in chunks for the recovery key, which no node has; without one, under keys derived from the cluster secret.

The response starts within the request timeout and may outlast it. A node that fails in between cuts the connection; the file's end
then lacks its checksum, so that truncation is always detected (`node.storage.backup`).
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator

from aiohttp import web

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.cluster.recorded_actions import noted
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.concurrency_limits import ConcurrencyLimits
from deskraft.api.core.transport.responses import content_response
from deskraft.node.replica import UnavailableError
from deskraft.node.storage import backup as backups
from deskraft.node.storage.backup_secret import backup_keys_of

PAUSE_SECONDS = 0.002  # after each chunk, for everybody else
MAX_BACKUP_SECONDS = 3600.0  # then the connection is cut
MEDIA_TYPE = "application/octet-stream"

audit = logging.getLogger("deskraft.audit")


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/cluster/backup",
    "Download an encrypted backup",
    {200: bytes},
    # Only nodes of earlier releases answer `no-backup-key`.
    problems=("forbidden", "no-backup-key", "outcome-unknown"),
    media_type=MEDIA_TYPE,
    streamed=True,
    step_up="node",
)
async def backup(context: RequestContext, _: None) -> web.Response:
    """A node that fails midway closes the connection, and the file then lacks its final checksum."""
    _state, user = await require_admin(context)
    services = context.services
    if services.concurrency.backup:
        raise ApiError(
            "overloaded",
            "Another backup is being downloaded from this node. Try another node, or try again later.",
        )
    for segment in services.replica.statistics().archive_damaged:  # a stream that is cut cannot say why
        await services.replica.archive.segment(services.replica.state.archive.view(), segment)
    if context.request.method == "GET":
        # On all members, and in the file itself. What cannot be recorded is not done, so a cluster without a leader gives none.
        await noted(context, "backup-taken", services.node_id, "")
    head, frozen = services.replica.backup()
    audit.info("event=backup by=%s index=%d", user.login, head.index)
    name = f"deskraft-{head.cluster}-{head.index}.backup"
    extra = (("Content-Disposition", f'attachment; filename="{name}"'),)
    answer = content_response(b"", MEDIA_TYPE, head.index, extra=extra)
    answer.headers["Cache-Control"] = "no-store"
    answer.body = _paced(
        services.concurrency,
        backups.stream(head, frozen, backup_keys_of(services.secret), services.replica.archive.segment),
    )
    return answer


async def _paced(concurrency: ConcurrencyLimits, chunks: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    loop = asyncio.get_running_loop()
    give_up_at = loop.time() + MAX_BACKUP_SECONDS
    concurrency.backup = True
    try:
        async for chunk in chunks:
            if loop.time() > give_up_at:
                raise ConnectionError(f"the backup was not taken within {MAX_BACKUP_SECONDS:.0f} s")
            if chunk:
                yield chunk
            await asyncio.sleep(PAUSE_SECONDS)
    except UnavailableError as error:
        raise ConnectionError(f"the backup was interrupted: {error}") from None
    finally:
        concurrency.backup = False
