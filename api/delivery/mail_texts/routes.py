"""Endpoints to read, preview and set custom email templates, globally or per space. Placeholders are validated here, before the
template is written to the log.
"""

from typing import get_args

from aiohttp import web

from deskraft.api.auth.handlers import require_admin, submit_no_content
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.endpoint import SPACE
from deskraft.api.core.routing.routes import Routes
from deskraft.api.core.transport.responses import json_response
from deskraft.api.delivery.mail_texts.schemas import MailTextBody
from deskraft.node.delivery.brand import brand_of
from deskraft.node.delivery.mail.content import sample, usual_words, with_address, with_contact, with_footer
from deskraft.node.delivery.mail.layout import html_of, plain_of
from deskraft.node.delivery.mail.templates import validate_template
from deskraft.statemachine.delivery.mail_texts.model import MailText, PutMailText, TextKind
from deskraft.statemachine.delivery.notifications.model import Language
from deskraft.wire.mail_texts import MailPreviewView, MailTextsView, MailTextView

ROUTES = Routes()


@ROUTES.get(
    "/api/v1/admin/mail-texts",
    "List the email templates",
    {200: MailTextsView},
    query=(SPACE,),
    problems=("forbidden", "unknown-space"),
)
async def mail_texts(context: RequestContext, _: None) -> web.Response:
    state, _user = await require_admin(context)
    space_id = context.query.get("space_id", "")
    if space_id and space_id not in state.spaces.by_id:
        raise ApiError("unknown-space")
    views = []
    language: Language
    kind: TextKind
    for language in get_args(Language):
        for kind in get_args(TextKind):
            custom = state.notifications.texts.get((space_id, language, kind))
            inherited = None if custom else state.notifications.text_for(space_id, language, kind)
            subject, opening = usual_words(language, kind)
            views.append(
                MailTextView(
                    language,
                    kind,
                    custom.subject if custom else "",
                    custom.opening if custom else "",
                    subject,
                    opening,
                    inherited.subject if inherited else "",
                    inherited.opening if inherited else "",
                )
            )
    return json_response(MailTextsView(space_id or None, views), context.index)


@ROUTES.put(
    "/api/v1/admin/mail-texts",
    "Customise or reset an email template",
    {204: None},
    body=MailTextBody,
    problems=("forbidden", "unknown-space", "no-room"),
    example={"language": "en", "kind": "confirmed", "opening": "{usual} The door code is 4711."},
)
async def put_mail_text(context: RequestContext, body: MailTextBody) -> web.Response:
    """The placeholders `{seat}`, `{space}`, `{when}` and `{reason}` are filled in, and `{usual}` expands to the default text.
    Any other braces are rejected. An empty field restores the default. A space's template overrides the global template.
    """
    return await submit_no_content(context, PutMailText(_checked(body)), body)


@ROUTES.post(
    "/api/v1/admin/mail-texts/preview",
    "Preview an email template",
    {200: MailPreviewView},
    body=MailTextBody,
    keyed=False,
    problems=("forbidden", "unknown-space"),
    example={"language": "en", "kind": "confirmed", "opening": "{usual} The door code is 4711."},
)
async def preview(context: RequestContext, body: MailTextBody) -> web.Response:
    state, _user = await require_admin(context)
    text = _checked(body)
    space = (
        state.spaces.by_id.get(text.space_id)
        if text.space_id
        else next(iter(state.spaces.by_id.values()), None)
    )
    if space is None:
        raise ApiError("unknown-space")
    if text.space_id and not text.subject and not text.opening:
        text = state.notifications.text_for("", text.language, text.kind) or text
    email = sample(state, space, text, context.services.replica.now_ms())
    email = with_footer(with_contact(with_address(email, space), space), "")
    brand = brand_of(state)
    html = html_of(email, brand, context.services.config.web.base_path + brand.logo_path)
    return json_response(MailPreviewView(email.subject, plain_of(email, brand), html), context.index)


def _checked(body: MailTextBody) -> MailText:
    faults = [(f"/{name}", validate_template(getattr(body, name))) for name in ("subject", "opening")]
    errors = [(pointer, fault) for pointer, fault in faults if fault is not None]
    if errors:
        raise ApiError("invalid-body", errors=errors)
    return MailText(body.space_id or "", body.language, body.kind, body.subject.strip(), body.opening.strip())
