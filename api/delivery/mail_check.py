"""The test email endpoint. The node that receives the request sends the email directly, without retries and without a log entry."""

import asyncio
from typing import Annotated

from aiohttp import web
from msgspec import Meta

from deskraft.api.auth.handlers import require_admin
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError, body_error
from deskraft.api.core.routing.bodies import Body
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.core.uuid7 import uuid7
from deskraft.node.delivery.brand import brand_of
from deskraft.node.delivery.mail.address_confirmation import is_address
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.wire.mail_texts import MailTestView

TEST_MAIL_SECONDS = 20.0  # How long to wait for the mail server to accept a test email.


class MailTestBody(Body, frozen=True, omit_defaults=True):
    """The recipient and language of the test email."""

    address: Annotated[str, Meta(max_length=254)]
    language: Language = "en"


ROUTES = Routes()


@ROUTES.post(
    "/api/v1/admin/test-mail",
    "Send a test email now",
    {200: MailTestView},
    body=MailTestBody,
    keyed=False,
    problems=("forbidden", "no-mail"),
    outside_seconds=TEST_MAIL_SECONDS,
    example={"address": "ada@example.org"},
)
async def send(context: RequestContext, body: MailTestBody) -> web.Response:
    """Uses this node's `smtp` settings, even while email delivery is paused, and returns the mail server's reply. The request
    can take up to 20 seconds.
    """
    state, _user = await require_admin(context)
    if not is_address(body.address):
        raise body_error("/address", "is not an email address")
    outbox = context.services.outbox
    transport = outbox.transport("mail") if outbox else None
    if not isinstance(transport, MailTransport):
        raise ApiError("no-mail")
    now_ms, loop = context.services.replica.now_ms(), asyncio.get_running_loop()
    began = loop.time()
    try:
        async with asyncio.timeout(TEST_MAIL_SECONDS):
            accepted, reply = await transport.send_test(
                body.address, body.language, uuid7(now_ms), now_ms, brand_of(state)
            )
    except TimeoutError:
        accepted, reply = False, f"the mail server has not finished within {TEST_MAIL_SECONDS:g} s"
    return json_response(MailTestView(accepted, reply, int(1000 * (loop.time() - began))), context.index)
