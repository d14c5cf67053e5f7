"""A user's language and time format, which the page and the emails share."""

from typing import Annotated, Literal

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import submit
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import empty_response, json_response
from deskraft.statemachine.accounts.choices.model import OwnChoices, SetLocale
from deskraft.statemachine.accounts.users.model import NO_PASSWORD
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.statemachine.state import State
from deskraft.wire.accounts import LocaleView

JOINING_MS = 10 * 60_000  # How long after the first single sign-on a user counts as joining.

ROUTES = Routes()


class LocaleBody(Body, frozen=True, omit_defaults=True):
    """The values to change. Omitted values stay as they are."""

    language: Annotated[Language | None, Meta(description="Also sets the language of emails.")] = None
    time_format: Literal["auto", "12", "24"] | None = None
    browser_time_format: Annotated[
        Literal["12", "24"] | None, Meta(description="The format that `auto` stands for in emails.")
    ] = None


def locale_view(state: State, user_id: str, now_ms: int) -> LocaleView:
    """Return the user's language and time formats."""
    choices = state.accounts.choices.get(user_id) or OwnChoices(user_id)
    linked = [identity.linked_at_ms for identity in state.sso.by_user.get(user_id, {}).values()]
    is_new = (
        state.accounts.users[user_id].password_hash == NO_PASSWORD
        and min(linked, default=0) > now_ms - JOINING_MS
    )
    return LocaleView(
        choices.language or None,
        choices.time_format or "auto",
        choices.browser_time_format or "24",
        joining=is_new and not choices.language,
    )


@ROUTES.get("/api/v1/me/locale", "Get my language and time format", {200: LocaleView})
async def get_locale(context: RequestContext, _: None) -> web.Response:
    state, user = await context.read_user()
    return json_response(locale_view(state, user.id, context.services.replica.now_ms()), context.index)


@ROUTES.patch(
    "/api/v1/me/locale",
    "Change my language or time format",
    {204: None},
    body=LocaleBody,
    problems=("no-room",),
    example={"time_format": "12"},
)
async def set_locale(context: RequestContext, body: LocaleBody) -> web.Response:
    command = SetLocale(
        language=body.language,
        time_format="" if body.time_format == "auto" else body.time_format,
        browser_time_format=body.browser_time_format,
    )
    return empty_response((await submit(context, command, body)).index)
