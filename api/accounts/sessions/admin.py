"""The endpoint with which an administrator logs out all users."""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.statemachine.accounts.users.model import EndAllSessions


class EndAllSessionsBody(Body, frozen=True, omit_defaults=True):
    """The credentials to revoke besides sessions."""

    tokens: Annotated[
        bool,
        Meta(
            description="Also revoke all access tokens, including those of service accounts, "
            "and all password reset links."
        ),
    ] = False


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/end-sessions",
    "Log out all users",
    {204: None},
    body=EndAllSessionsBody,
    problems=("forbidden",),
    step_up="log",
    example={"tokens": True},
)
async def end_all(context: RequestContext, body: EndAllSessionsBody) -> web.Response:
    """Ends every session except the caller's. `tokens` also revokes all access tokens and password reset
    links. Open event streams close within about 15 seconds.
    """
    return await submit_no_content(context, EndAllSessions(body.tokens), body)
