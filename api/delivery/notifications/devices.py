"""Web Push subscriptions: the browsers that receive a user's reminders, and notices when other users change their bookings.

Push requires an HTTPS `public_url` in cluster.yml, because a browser's subscription is bound to a single origin.
"""

from collections.abc import Callable
from hashlib import blake2b
from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import submit, submit_no_content
from deskraft.api.auth.key_upkeep import store_key
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.node.delivery.transports.factory import can_push
from deskraft.node.delivery.transports.push_encryption import (
    AUTH_BYTES,
    PushKeys,
    is_point,
    to_bytes,
    to_text,
)
from deskraft.node.delivery.transports.ssrf_guard import AllowedHosts, BadUrlError, refuse_literal, target_of
from deskraft.statemachine.accounts.choices.model import AddDevice, Device, RemoveDevice
from deskraft.statemachine.limits import MAX_DEVICE_CHARS, MAX_ID_CHARS
from deskraft.statemachine.state import State
from deskraft.wire.accounts import DevicesView, DeviceView

ID_BYTES = 12


class DeviceBody(Body, frozen=True):
    """A browser's push subscription (from `PushSubscription.toJSON()`) and the language for its notifications."""

    endpoint: Annotated[str, Meta(max_length=MAX_DEVICE_CHARS)]
    p256dh: Annotated[str, Meta(max_length=MAX_DEVICE_CHARS)]
    auth: Annotated[str, Meta(max_length=MAX_DEVICE_CHARS)]
    language: Literal["ru", "en"] = "en"


ROUTES = Routes()


@ROUTES.get("/api/v1/me/devices", "List my push subscriptions", {200: DevicesView})
async def get_devices(context: RequestContext, _: None) -> web.Response:
    """`public_key` is the Web Push `applicationServerKey`; it is null unless `public_url` uses HTTPS."""
    state, user = await context.read_user()
    keys = PushKeys(context.services.secret)
    key = to_text(keys.public(keys.active_kid)) if can_push(context.services.config.web.public_url) else None
    return json_response(DevicesView(key, devices_of(state, user.id)), context.index)


def devices_of(state: State, user_id: str) -> list[DeviceView]:
    """Return a user's push subscriptions, oldest first."""
    choices = state.accounts.choices.get(user_id)
    return [
        DeviceView(device.id, device.endpoint, device.language)
        for device in (() if choices is None else choices.devices)
    ]


@ROUTES.post(
    "/api/v1/me/devices",
    "Add a push subscription",
    {201: DeviceView},
    body=DeviceBody,
    problems=("no-push", "no-room"),
    example={
        "endpoint": "https://push.example/send/c1KrmpTuRm",
        "p256dh": "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4",
        "auth": "BTBZMqHH6r4Tts7J_aSIgg",
    },
)
async def add_device(context: RequestContext, body: DeviceBody) -> web.Response:
    """Accepts the fields of `PushSubscription.toJSON()`. A user can have five devices; adding a sixth replaces the oldest."""
    services = context.services
    if not can_push(services.config.web.public_url):
        raise ApiError("no-push")
    errors = []
    try:
        target = target_of(body.endpoint)
        refuse_literal(target, AllowedHosts.of(services.config.outbox.webhook_allow))
        if target.url.scheme != "https":
            errors.append(("/endpoint", "must start with https://"))
    except BadUrlError as error:
        errors.append(("/endpoint", str(error)))
    if not _is(body.p256dh, is_point):
        errors.append(("/p256dh", "is not the public key of a browser"))
    if not _is(body.auth, lambda raw: len(raw) == AUTH_BYTES):
        errors.append(("/auth", f"is not {AUTH_BYTES} bytes in base64url"))
    if errors:
        raise ApiError("invalid-body", errors=errors)
    device_id = blake2b(body.endpoint.encode(), digest_size=ID_BYTES).hexdigest()
    device = Device(
        device_id, body.endpoint, body.p256dh, body.auth, body.language, services.secret.active_kid
    )
    await store_key(services, "push", device.kid, context.remaining_seconds())
    outcome = await submit(context, AddDevice(device), body)
    return json_response(DeviceView(device_id, body.endpoint, body.language), outcome.index, status=201)


@ROUTES.delete("/api/v1/me/devices/{device_id}", "Remove a push subscription", {204: None})
async def remove_device(context: RequestContext, _: None) -> web.Response:
    command = RemoveDevice(context.request.match_info["device_id"][: MAX_ID_CHARS + 1])
    return await submit_no_content(context, command, EmptyBody())


def _is(text: str, check: Callable[[bytes], bool]) -> bool:
    try:
        return check(to_bytes(text))
    except ValueError:
        return False
