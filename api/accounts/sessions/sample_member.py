"""The demo's "Try as a member": a log-in without a password, for a browser on the node's own machine.

The account is a sample user without any rights over others. A proxy on the same machine connects from a
loopback address too, so the log-in is refused if either the configuration or the request shows signs of one.
"""

from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.accounts.sessions.browser import refuse_foreign_page, signed_in
from deskraft.api.auth.login_names import login_key_of
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.auth.tokens import idle_ms
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.client_address import is_from_local_browser
from deskraft.api.core.uuid7 import uuid7
from deskraft.api.core.views.serializers import staff_of
from deskraft.api.sample_texts import DEMO, SAMPLE_CUSTOMER, SAMPLE_GROUP, SAMPLE_LOGIN
from deskraft.statemachine.accounts.sessions.model import OpenSession, Session
from deskraft.statemachine.accounts.users.model import NO_PASSWORD, User
from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.state import State
from deskraft.wire.accounts import PageTokenView

ROUTES = Routes()


class SampleBody(Body, frozen=True):
    """Which sample member to log in as."""

    customer: Annotated[
        bool, Meta(description="The hourly customer instead of the employee, if the sample data has one.")
    ] = False


def sample_member(context: RequestContext, state: State, *, as_customer: bool = False) -> User | None:
    """Return the sample user as whom this request may log in, or None.

    Blocking either sample user closes both log-ins.
    """
    config = context.services.config
    if config.cluster != DEMO or not is_from_local_browser(context.request, config.web):
        return None
    employee = state.user_by_login_key(login_key_of(SAMPLE_LOGIN))
    if employee is None or SAMPLE_GROUP not in state.accounts.groups_of(employee.id):
        return None
    customer = state.user_by_login_key(login_key_of(SAMPLE_CUSTOMER))
    # The sample data of earlier releases has no customer, so a person may have registered that login.
    if customer is None or customer.password_hash != NO_PASSWORD:
        customer = employee
    if _is_protected(state, employee) or _is_protected(state, customer):
        return None
    return customer if as_customer else employee


def _is_protected(state: State, user: User) -> bool:
    has_rights = user.role != "user" or bool(staff_of(state, user.id))
    return has_rights or is_blocked(state, user.id) or user.id in state.accounts.factors


@ROUTES.post(
    "/api/v1/auth/browser/sample",
    "Sign in to the demo as a sample member",
    {200: PageTokenView},
    access="page",
    body=SampleBody,
    example={"customer": True},
    body_optional=True,
    problems=("foreign-page", "forbidden"),
    keyed=False,
)
async def sign_in_as_sample(context: RequestContext, body: SampleBody) -> web.Response:
    """Works only in a demo with its sample data, from the node's own machine, and not through a proxy."""
    refuse_foreign_page(context)
    state = await context.read_state()
    if user := sample_member(context, state, as_customer=body.customer):
        command = OpenSession(
            session_id=uuid7(context.services.replica.now_ms()),
            user_id=user.id,
            verified_hash=user.password_hash,
            new_hash="",
            lifetime_ms=idle_ms(state, user.id),
        )
        outcome = await context.execute(
            command, scope=f"login:{user.login_key}", key=None, body=body, session_id=""
        )
        if isinstance(outcome.result, Session):
            return signed_in(context, outcome.result)
    raise ApiError("forbidden", "Only the demo offers a sample member, and only on its own machine.")
