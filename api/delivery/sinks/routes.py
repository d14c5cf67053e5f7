"""Admin endpoints for every kind of sink: inspect, pause, resume and remove sinks, and manage their dead letters. `webhooks.py`
creates webhooks.

Each action is one command, which is authorised and audited when it is applied.
"""

from collections.abc import Callable
from typing import Annotated

from aiohttp import web
from msgspec import UNSET, Meta, UnsetType

from deskraft.api.auth.handlers import path_id, require_admin, submit, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.secret_visibility import webhook_url
from deskraft.api.core.local_time import instant_of_ms
from deskraft.api.core.problems import ApiError, body_error, parameter_error
from deskraft.api.core.routing.bodies import Body, EmptyBody
from deskraft.api.core.routing.endpoint import CURSOR, DEFAULT_LIMIT, LIMIT
from deskraft.api.core.routing.paging import page_response
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.delivery.sinks.errors import current_error
from deskraft.api.delivery.sinks.pending import pending_count
from deskraft.node.delivery.cloudevents import cloud_event, place_from, place_text, to_public_event
from deskraft.statemachine.delivery.sinks.model import (
    DropLetters,
    EventPosition,
    Letters,
    RemoveSink,
    ReplayLetters,
    SetSink,
    Sink,
)
from deskraft.statemachine.delivery.sinks.undelivered import PendingRetry
from deskraft.statemachine.outcomes import Outcome
from deskraft.statemachine.protocol import Command
from deskraft.statemachine.state import State
from deskraft.wire.sinks import MAX_LETTERS_NAMED, CountView, LettersView, LetterView, SinksView, SinkView

EventId = Annotated[str, Meta(pattern=r"^[0-9]{1,15}\.[0-9]{1,9}$")]


class LettersBody(Body, frozen=True):
    """The event ids of the dead letters to act on. If `ids` is omitted, the action applies to all of the sink's dead letters."""

    ids: Annotated[tuple[EventId, ...], Meta(min_length=1, max_length=MAX_LETTERS_NAMED)] | UnsetType = UNSET


ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/sinks",
    "List the sinks that events are delivered to",
    {200: SinksView},
    problems=("forbidden",),
)
async def sinks(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    views = [await sink_view(context, sink) for sink in tuple(state.outbox.sinks.values())]
    return json_response(SinksView(views), context.index)


@ROUTES.get(
    "/api/v1/admin/sinks/{sink_id}", "Get a sink", {200: SinkView}, problems=("sink-not-found", "forbidden")
)
async def sink(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    return json_response(await sink_view(context, _found(context, state)), context.index)


@ROUTES.post(
    "/api/v1/admin/sinks/{sink_id}/pause",
    "Pause a sink",
    {200: SinkView},
    body=EmptyBody,
    problems=("sink-not-found", "forbidden"),
)
async def pause(context: RequestContext, body: EmptyBody) -> web.Response:
    """No events are delivered to the sink until it is resumed."""
    return await _shown(context, await submit(context, SetSink(_sink_id(context), "paused"), body))


@ROUTES.post(
    "/api/v1/admin/sinks/{sink_id}/resume",
    "Resume a sink",
    {200: SinkView},
    body=EmptyBody,
    problems=("sink-not-found", "forbidden"),
)
async def resume(context: RequestContext, body: EmptyBody) -> web.Response:
    """Resumes a sink that was paused, or was disabled by a 410 response. Delivery continues from where it stopped."""
    return await _shown(context, await submit(context, SetSink(_sink_id(context), "active"), body))


@ROUTES.delete(
    "/api/v1/admin/sinks/{sink_id}",
    "Remove a sink and its pending events",
    {204: None},
    problems=("forbidden", "sink-not-found"),
)
async def remove(context: RequestContext, _: None) -> web.Response:
    return await submit_no_content(context, RemoveSink(_sink_id(context)), EmptyBody())


@ROUTES.get(
    "/api/v1/admin/sinks/{sink_id}/dead-letters",
    "List a sink's dead letters",
    {200: LettersView},
    query=(LIMIT, CURSOR),
    problems=("sink-not-found", "forbidden"),
)
async def letters(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    target_sink = _found(context, state)
    after: EventPosition = (-1, 0)
    if "cursor" in context.query:
        position = place_from(context.query["cursor"])
        if position is None:
            raise parameter_error("cursor", "is not a cursor returned by this endpoint")
        after = position
    limit = context.query.get("limit", DEFAULT_LIMIT)
    rows = [row for place, row in sorted(state.outbox.dead_letters[target_sink.id].items()) if place > after]
    cluster = context.services.config.cluster
    items = []
    for row in rows[:limit]:
        public_event = to_public_event(row.event)
        event = cloud_event(cluster, row.place, public_event, public_event)
        items.append(
            LetterView(place_text(row.place), row.attempts, instant_of_ms(row.at_ms), row.why, event)
        )
    cursor = items[-1].id if len(rows) > limit else None
    return page_response(context, LettersView(items, cursor), cursor)


@ROUTES.post(
    "/api/v1/admin/sinks/{sink_id}/dead-letters/replay",
    "Retry dead letters",
    {200: CountView},
    body=LettersBody,
    body_optional=True,
    problems=("sink-not-found", "forbidden"),
    example={"ids": ["1204.0"]},
)
async def replay(context: RequestContext, body: LettersBody) -> web.Response:
    """Without `ids`, retries as many dead letters as fit in the sink's retry queue. An empty `ids` list is rejected."""
    return await _to_letters(context, body, lambda places: ReplayLetters(_sink_id(context), places))


@ROUTES.post(
    "/api/v1/admin/sinks/{sink_id}/dead-letters/drop",
    "Delete dead letters",
    {200: CountView},
    body=LettersBody,
    body_optional=True,
    problems=("sink-not-found", "forbidden"),
    example={"ids": ["1204.0"]},
)
async def drop(context: RequestContext, body: LettersBody) -> web.Response:
    return await _to_letters(context, body, lambda places: DropLetters(_sink_id(context), places))


async def _to_letters(
    context: RequestContext, body: LettersBody, made: Callable[[tuple[EventPosition, ...]], Command]
) -> web.Response:
    places = () if body.ids is UNSET else tuple(_place(event_id, at) for at, event_id in enumerate(body.ids))
    outcome = await submit(context, made(places), body)
    assert isinstance(outcome.result, Letters)
    return json_response(CountView(outcome.result.count), context.index)


def _place(event_id: str, at: int) -> EventPosition:
    place = place_from(event_id)
    # The schema's pattern is not enough, because `$` also matches before a trailing newline.
    if place is None:
        raise body_error(f"/ids/{at}", "is not the id of an event")
    return place


async def sink_view(context: RequestContext, sink: Sink) -> SinkView:
    """Return the admin API view of a sink, without its signing keys."""
    state = context.services.replica.state
    retries, now_ms = state.outbox.held.get(sink.id, {}), context.services.replica.now_ms()
    return SinkView(
        id=sink.id,
        kind=sink.kind,
        state=sink.state,
        created_at=instant_of_ms(sink.created_at_ms),
        cursor=place_text(sink.cursor),
        behind=state.feed.count_after(sink.cursor),
        held=len(retries),
        dead_letters=len(state.outbox.dead_letters.get(sink.id, ())),
        delivered=sink.delivered,
        missed=sink.missed,
        dropped=sink.dropped,
        troubled_since=instant_of_ms(sink.troubled_ms) if sink.troubled_ms else None,
        why=current_error(state, sink),
        next_attempt_at=instant_of_ms(max(_next_due_ms(retries), now_ms)) if retries else None,
        revision=sink.revision,
        url=webhook_url(context, sink.id, sink.webhook) if sink.webhook is not None else None,
        pending=await pending_count(state, sink),
    )


def _next_due_ms(retries: dict[EventPosition, PendingRetry]) -> int:
    """Return when the next retry is due. An event waits for the earlier events of its subject."""
    first_due: dict[str, int] = {}
    for place in sorted(retries):
        first_due.setdefault(to_public_event(retries[place].event).subject, retries[place].due_ms)
    return min(first_due.values())


async def _shown(context: RequestContext, outcome: Outcome) -> web.Response:
    assert isinstance(outcome.result, Sink)
    view = await sink_view(context, outcome.result)
    return json_response(view, context.index)


def _found(context: RequestContext, state: State) -> Sink:
    match = state.outbox.sinks.get(context.request.match_info["sink_id"])
    if match is None:
        raise ApiError("sink-not-found")
    return match


def _sink_id(context: RequestContext) -> str:
    return path_id(context, "sink_id", "sink-not-found")
