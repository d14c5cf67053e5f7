"""Webhook administration endpoints. The outbox (`node/delivery/outbox.py`) delivers the events.

A secret appears only in the response to the request that created it, and in retries of that request with the same
`Idempotency-Key`. A retry can return it because the secret is derived from a key name that the state stores
(`node/delivery/transports/webhook_signature.py`).

The node that receives a test request sends the test event directly, without retries and without a log entry.
"""

import asyncio

import msgspec
from aiohttp import web
from msgspec import UNSET

from deskraft.api.auth.handlers import path_id, require_admin, submit, submit_no_content
from deskraft.api.auth.key_upkeep import store_webhook_key, stored_url
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.secret_visibility import webhook_url
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.delivery.sinks.errors import current_error
from deskraft.api.delivery.sinks.schemas import NewWebhookBody, RotateBody, WebhookChangeBody
from deskraft.api.delivery.sinks.webhook_tools import WebhookTools
from deskraft.node.delivery.chat.messages import test_line
from deskraft.node.delivery.chat.urls import LOST, masked_url, unsealed
from deskraft.node.delivery.cloudevents import place_text
from deskraft.node.delivery.security_stream import SECURITY_TYPE
from deskraft.node.delivery.transports import Delivered
from deskraft.node.delivery.transports.webhook import PostFailedError, WebhookMessage, chat_message, result_of
from deskraft.statemachine.delivery.sinks.model import (
    CreateWebhook,
    RemoveSink,
    ReviseWebhook,
    RotateWebhook,
    SetSink,
    Sink,
    Webhook,
)
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State
from deskraft.wire.webhooks import WebhooksView, WebhookTestView, WebhookView, WebhookWithSecretView

TEST_TYPE = "deskraft.webhook.test"
ANSWER_SECONDS = 0.1  # The part of the request timeout that is reserved for returning a test's result.
HOUR_MS = 3_600_000


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/webhooks", "List webhooks, oldest first", {200: WebhooksView}, problems=("forbidden",)
)
async def list_all(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    views = [
        _view(context, sink, sink.webhook) for sink in state.outbox.sinks.values() if sink.webhook is not None
    ]
    return json_response(WebhooksView(views, None), context.index)


@ROUTES.get(
    "/api/v1/admin/webhooks/{webhook_id}",
    "Get a webhook",
    {200: WebhookView},
    problems=("sink-not-found", "forbidden"),
)
async def get(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    sink, webhook = _found(state, context)
    return json_response(_view(context, sink, webhook), context.index)


@ROUTES.post(
    "/api/v1/admin/webhooks",
    "Create a webhook",
    {201: WebhookWithSecretView},
    body=NewWebhookBody,
    problems=("too-many-sinks", "no-room", "forbidden"),
    # Requires recent authentication, because a webhook keeps exporting data after the session ends.
    step_up="node",
    example={
        "url": "https://hooks.example.org/deskraft",
        "description": "Lights on the second floor",
        "types": ["deskraft.booking.confirmed", "deskraft.booking.cancelled"],
    },
)
async def create(context: RequestContext, body: NewWebhookBody) -> web.Response:
    """The webhook receives the events that occur after its creation.

    Each entry of `types` matches a whole event type or a prefix that ends before a dot. If `space_ids` is set, events of other
    spaces and events without a space are excluded. The secret is returned only in this response.
    """
    state, _user = await require_admin(context)  # authorise before any DNS lookup
    _check_spaces(state, body.space_ids)
    _check_security(body.types, is_narrowed=bool(body.space_ids or body.chat))
    tools = context.services.features[WebhookTools]
    await tools.check(body.url)
    sink_id = uuid7(context.services.replica.now_ms())
    url, sealed = await stored_url(
        context.services, sink_id, body.url, body.chat or "", context.remaining_seconds()
    )
    command = CreateWebhook(
        sink_id,
        url,
        body.description,
        body.types,
        body.space_ids,
        await _new_key_name(context),
        body.chat or "",
        body.language if body.chat else "",
        sealed,
    )
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, Sink)
    location = (("Location", f"{_PATH}/{outcome.result.id}"),)
    view = msgspec.structs.replace(_with_secret(context, outcome.result), url=body.url)
    return json_response(view, context.index, status=201, extra=location)


@ROUTES.patch(
    "/api/v1/admin/webhooks/{webhook_id}",
    "Change, pause or resume a webhook",
    {200: WebhookView},
    body=WebhookChangeBody,
    problems=("sink-not-found", "no-room", "forbidden"),
    step_up="node",
    example={"state": "paused"},
)
async def revise(context: RequestContext, body: WebhookChangeBody) -> web.Response:
    state, _user = await require_admin(context)
    sink, webhook = _found(state, context)
    command: Command
    if body.state is not UNSET:
        if body != WebhookChangeBody(state=body.state):
            raise body_error("/state", "cannot be combined with other fields")
        command = SetSink(sink.id, body.state)
    else:
        # A client may send back the masked URL from an earlier response; treat that as unchanged.
        url = webhook.url if body.url is UNSET or body.url == masked_url(webhook.url) else body.url
        space_ids = webhook.space_ids if body.space_ids is UNSET else body.space_ids
        description = webhook.description if body.description is UNSET else body.description
        types = webhook.types if body.types is UNSET else body.types
        _check_spaces(state, space_ids)
        _check_security(types, is_narrowed=bool(space_ids or webhook.chat))
        sealed = webhook.sealed_url
        if url != webhook.url:
            await context.services.features[WebhookTools].check(url)
            url, sealed = await stored_url(
                context.services, sink.id, url, webhook.chat, context.remaining_seconds()
            )
        command = ReviseWebhook(sink.id, url, description, types, space_ids, sealed)
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, Sink)
    assert outcome.result.webhook is not None
    return json_response(_view(context, outcome.result, outcome.result.webhook), context.index)


@ROUTES.post(
    "/api/v1/admin/webhooks/{webhook_id}/rotate",
    "Rotate the secret of a webhook",
    {200: WebhookWithSecretView},
    body=RotateBody,
    body_optional=True,
    problems=("sink-not-found", "no-room", "signing-key-lost", "forbidden"),
    step_up="log",
    example={"overlap_hours": 24},
)
async def rotate(context: RequestContext, body: RotateBody) -> web.Response:
    """For `overlap_hours`, deliveries are signed with both the old and the new secret."""
    await require_admin(context)  # Naming the new key may write to the log.
    name = await _new_key_name(context)
    command = RotateWebhook(_sink_id(context), name, body.overlap_hours * HOUR_MS)
    outcome = await submit(context, command, body)
    assert isinstance(outcome.result, Sink)
    return json_response(_with_secret(context, outcome.result), context.index)


@ROUTES.delete(
    "/api/v1/admin/webhooks/{webhook_id}",
    "Remove a webhook",
    {204: None},
    problems=("sink-not-found", "forbidden"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    """The webhook's pending events and dead letters are discarded."""
    return await submit_no_content(context, RemoveSink(_sink_id(context)), EmptyBody())


@ROUTES.post(
    "/api/v1/admin/webhooks/{webhook_id}/test",
    "Send a test event now",
    {200: WebhookTestView},
    body=EmptyBody,
    keyed=False,
    problems=("sink-not-found", "signing-key-lost", "forbidden"),
)
async def test(context: RequestContext, _: EmptyBody) -> web.Response:
    """Sends the event even if the webhook is paused or disabled, and returns the delivery result."""
    state, _user = await require_admin(context)
    sink, stored = _found(state, context)
    services = context.services
    webhook = unsealed(services.secret, state, sink.id, stored)
    if webhook is None:
        return json_response(WebhookTestView(False, None, LOST, 0), context.index)
    now_ms = services.replica.now_ms()
    names = webhook.keys_at(now_ms)
    keys = [
        key
        for name in names
        if (key := services.features[WebhookTools].keys.raw(sink.id, name, state)) is not None
    ]
    if not keys:
        raise ApiError("signing-key-lost")
    event_id = f"test-{uuid7(now_ms)}"
    message = WebhookMessage(event_id, now_ms, _test_event(context, sink.id, event_id, now_ms))
    if webhook.chat:
        message = chat_message(webhook, event_id, now_ms, test_line(webhook.language or "en"))
    loop = asyncio.get_running_loop()
    begun = loop.time()
    status, failure = None, None
    try:
        async with asyncio.timeout(max(context.remaining_seconds() - ANSWER_SECONDS, 0)):
            response = await services.features[WebhookTools].poster.post(webhook.url, message, keys)
        status, result = response.status, result_of(response, webhook)
        failure = None if isinstance(result, Delivered) else result.why
    except PostFailedError as error:
        failure = str(error)
    except TimeoutError:
        failure = f"no answer within {loop.time() - begun:.1f} s"
    duration_ms = int(1000 * (loop.time() - begun))
    return json_response(WebhookTestView(failure is None, status, failure, duration_ms), context.index)


async def _new_key_name(context: RequestContext) -> str:
    name = context.services.features[WebhookTools].keys.new_name()
    await store_webhook_key(context.services, name, context.remaining_seconds())
    return name


def _test_event(context: RequestContext, sink_id: str, event_id: str, now_ms: int) -> bytes:
    return msgspec.json.encode(
        {
            "specversion": "1.0",
            "id": event_id,
            "source": f"/deskraft/{context.services.config.cluster}",
            "type": TEST_TYPE,
            "subject": f"webhooks/{sink_id}",
            "time": instant_of_ms(now_ms).text,
            "datacontenttype": "application/json",
            "data": {"webhook_id": sink_id},
        }
    )


def _sink_id(context: RequestContext) -> str:
    """Return the webhook id from the URL path. Reject the id of any other kind of sink, but accept an unknown id, because this
    node may not have applied the webhook's creation yet.
    """
    sink_id = path_id(context, "webhook_id", "sink-not-found")
    sink = context.services.replica.state.outbox.sinks.get(sink_id)
    if sink is not None and sink.webhook is None:
        raise ApiError("sink-not-found")
    return sink_id


def _found(state: State, context: RequestContext) -> tuple[Sink, Webhook]:
    sink = state.outbox.sinks.get(context.request.match_info["webhook_id"])
    if sink is None or sink.webhook is None:
        raise ApiError("sink-not-found")
    return sink, sink.webhook


def _check_security(types: tuple[str, ...], *, is_narrowed: bool) -> None:
    """Require a separate, unfiltered webhook for security events, because their hash chains can be verified only if no event is missing."""
    if any(event_type.startswith(SECURITY_TYPE) for event_type in types) and (
        is_narrowed or types != (SECURITY_TYPE,)
    ):
        reason = f"{SECURITY_TYPE} needs a webhook of its own, without other types, spaces or a chat"
        raise body_error("/types", reason)


def _check_spaces(state: State, space_ids: tuple[str, ...]) -> None:
    errors = [
        (f"/space_ids/{number}", "there is no such space")
        for number, space_id in enumerate(space_ids)
        if space_id not in state.spaces.by_id
    ]
    if errors:
        raise ApiError("invalid-body", errors=errors)


def _with_secret(context: RequestContext, sink: Sink) -> WebhookWithSecretView:
    assert sink.webhook is not None
    secret = context.services.features[WebhookTools].keys.shown(
        sink.id, sink.webhook.keys[0].name, context.services.replica.state
    )
    # This request is a retry, and the line that the secret was derived from has since been removed from the secret file.
    if secret is None:
        raise ApiError("signing-key-lost")
    view = _view(context, sink, sink.webhook)
    return WebhookWithSecretView(**msgspec.structs.asdict(view), secret=secret)


def _view(context: RequestContext, sink: Sink, webhook: Webhook) -> WebhookView:
    state = context.services.replica.state
    until_ms = webhook.keys[1].until_ms if len(webhook.keys) > 1 else 0
    return WebhookView(
        id=sink.id,
        url=webhook_url(context, sink.id, webhook),
        description=webhook.description,
        types=webhook.types,
        space_ids=webhook.space_ids,
        state=sink.state,
        created_at=instant_of_ms(sink.created_at_ms),
        told_through=place_text(sink.cursor),
        delivered=sink.delivered,
        waiting=len(state.outbox.held.get(sink.id, ())),
        dead_letters=len(state.outbox.dead_letters.get(sink.id, ())),
        missed=sink.missed,
        dropped=sink.dropped,
        troubled_since=instant_of_ms(sink.troubled_ms) if sink.troubled_ms else None,
        why=current_error(state, sink) or None,
        old_secret_until=instant_of_ms(until_ms) if until_ms else None,
        chat=webhook.chat or None,
    )


_PATH = "/api/v1/admin/webhooks"
