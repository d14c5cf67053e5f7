"""Kiosks: screens at the door that show which seats are currently free. Staff set them up; a screen needs only its key, not a login.

The key is a capability in a URL, generated and stored like a calendar feed's secret (`api/delivery/calendars/routes.py`). The
kiosk page has the key in its URL fragment, so browsers send it only in API requests to the cluster, and proxies do not log it
as part of the page's URL.
"""

import re
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.feed_secrets import hash_of
from deskraft.api.auth.handlers import path_id, submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.rights import acts_as_staff
from deskraft.api.auth.secret_visibility import may_read_kiosk_key
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody, Name
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.pacing import paced
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.serializers import is_retired
from deskraft.api.spaces.now import now_view
from deskraft.api.spaces.qr_codes import code_of_place, page_address, qr_code
from deskraft.statemachine.limits import MAX_ID_CHARS, MAX_KIOSK_NAME_CHARS
from deskraft.statemachine.spaces.kiosks.model import AddKiosk, Kiosk, RemoveKiosk
from deskraft.wire.door import KioskNowView, KiosksView, KioskView

_KEY = re.compile(r"[A-Za-z0-9_-]{43}")


class KioskBody(Body, frozen=True, omit_defaults=True):
    """The settings of a new kiosk screen."""

    name: Annotated[
        str,
        Meta(
            max_length=MAX_KIOSK_NAME_CHARS,
            pattern=r"\S",
            description="The kiosk's location, such as Lobby.",
            examples=["Lobby"],
        ),
    ]
    seat_id: Annotated[
        Name | None, Meta(description="The only seat that the kiosk shows; null: all seats.")
    ] = None
    initials: Annotated[
        bool, Meta(description="Show people's initials. Only administrators can allow it.")
    ] = False


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/spaces/{space_id}/kiosks",
    "List the kiosks of a space, for staff",
    {200: KiosksView},
    problems=("forbidden", "not-found"),
)
async def list_kiosks(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    space_id = context.request.match_info["space_id"]
    if space_id not in state.spaces.by_id:
        raise ApiError("not-found")
    if not acts_as_staff(state, user, space_id):
        raise ApiError("forbidden", "Only the staff of the space may see this.")
    kiosks = list(state.spaces.kiosks.get(space_id, {}).values())
    # Yield after every two kiosks, because each QR code takes milliseconds to generate.
    items = [_view(context, kiosk) async for kiosk in paced(kiosks, 2)]
    return json_response(KiosksView(items), context.index)


@ROUTES.post(
    "/api/v1/spaces/{space_id}/kiosks",
    "Set up a kiosk",
    {201: KioskView},
    body=KioskBody,
    problems=("forbidden", "unknown-space", "unknown-seat", "too-many-kiosks", "no-room"),
    example={"name": "Lobby"},
)
async def add(context: RequestContext, body: KioskBody) -> web.Response:
    """The kiosk's key gives read-only access without a login. Only administrators may enable `initials`, and doing so is audited."""
    services = context.services
    kiosk_id = uuid7(services.replica.now_ms())
    secret_hash = hash_of(services.feed_secrets.new(kiosk_id))
    space_id = _space_in_path(context)
    command = AddKiosk(kiosk_id, space_id, body.seat_id or "", body.name, body.initials, secret_hash)
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, Kiosk)
    view = _view(context, outcome.result)
    location = (("Location", f"/api/v1/kiosks/{view.key}"),) if view.key else ()
    return json_response(view, outcome.index, status=201, extra=location)


@ROUTES.delete(
    "/api/v1/spaces/{space_id}/kiosks/{kiosk_id}",
    "Remove a kiosk",
    {204: None},
    problems=("forbidden", "unknown-space"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    kiosk_id = context.request.match_info["kiosk_id"][: MAX_ID_CHARS + 1]
    return await submit_no_content(context, RemoveKiosk(_space_in_path(context), kiosk_id), EmptyBody())


@ROUTES.get(
    "/api/v1/kiosks/{key}",
    "Get the content of a kiosk's screen",
    {200: KioskNowView},
    access="public",
    problems=("not-found",),
)
async def show(context: RequestContext, _: None) -> web.Response:
    key = context.request.match_info["key"]
    state = await context.read_state()
    kiosk = state.spaces.kiosks_by_hash.get(hash_of(key)) if _KEY.fullmatch(key) else None
    if kiosk is None or is_retired(state, kiosk.space_id):
        raise ApiError("not-found")
    space, now_ms = state.spaces.by_id[kiosk.space_id], context.services.replica.now_ms()
    now = now_view(state, space, now_ms, kiosk.seat_id, initials=kiosk.initials)
    code = code_of_place(context, space.id, kiosk.seat_id)
    return json_response(KioskNowView(kiosk.name, kiosk.seat_id or None, now, code), context.index)


def _space_in_path(context: RequestContext) -> str:
    return path_id(context, "space_id", "unknown-space", ascii_only=False)


def _view(context: RequestContext, kiosk: Kiosk) -> KioskView:
    key = context.services.feed_secrets.of(kiosk) if may_read_kiosk_key(context, kiosk) else None
    return KioskView(
        id=kiosk.id,
        space_id=kiosk.space_id,
        seat_id=kiosk.seat_id or None,
        name=kiosk.name,
        initials=kiosk.initials,
        created_at=instant_of_ms(kiosk.created_at_ms),
        key=key,
        link=None if key is None else qr_code(page_address(context, "door/kiosk", key=key)),
    )
