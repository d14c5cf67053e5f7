"""The "This was not me" page, linked from confirmation emails, for recipients who have no account and did not request a code.

Mail scanners follow every link, so a GET only shows a button; the button's POST performs the opt-out. Mail clients with
one-click unsubscribe send the same POST directly (RFC 8058), so it needs no cookie, login or body.
"""

from typing import Literal, NamedTuple

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.delivery.link_pages import explains_broken_link, language_of, plain_page
from deskraft.statemachine.delivery.address_consent.model import DeclineAddress
from deskraft.statemachine.delivery.address_consent.rules import names_unconfirmed


class _Words(NamedTuple):
    title: str
    question: str
    button: str
    done: str


_WORDS: dict[Literal["ru", "en"], _Words] = {
    "ru": _Words(
        "Это были не вы?",
        "Кто-то указал ваш адрес, чтобы получать письма о бронях или пригласить вас на встречу. "
        "Если это были не вы, нажмите кнопку, и полгода коды и приглашения сюда приходить не будут.",
        "Это не я",
        "Готово. Полгода коды и приглашения сюда приходить не будут. Страницу можно закрыть.",
    ),
    "en": _Words(
        "Didn’t request this?",
        "Someone entered your address to get emails about bookings, or to invite you to a meeting. "
        "If it wasn’t you, press the button and we will stop sending codes and invitations here for six months.",
        "This was not me",
        "Done. We will not send codes or invitations here for six months. You can close this page.",
    ),
}


ROUTES = Routes()


@ROUTES.get(
    "/not-me/{link}",
    "Show the page for opting out of confirmation codes",
    {200: str},
    access="node",
    problems=("not-found",),
    media_type="text/html",
    linked=True,
)
@explains_broken_link
async def confirmation_page(context: RequestContext, _: None) -> web.Response:
    """This request has no side effects, because mail scanners follow links."""
    read_link(context)
    labels = _words(context)
    return plain_page(context, labels.title, labels.question, labels.button)


@ROUTES.post(
    "/not-me/{link}",
    "Opt an address out of confirmation codes",
    {200: str},
    access="public",
    problems=("not-found",),
    media_type="text/html",
    linked=True,
    keyed=False,
)
async def decline(context: RequestContext, _: None) -> web.Response:
    """Blocks confirmation codes to the address for 180 days, and removes the address from the account unless it was confirmed.
    The account to which a staff list gives the address is exempt. Also handles one-click unsubscribe (RFC
    8058).
    """
    user_id, mailbox = read_link(context)
    state = context.services.replica.state
    if mailbox not in state.notifications.declined or names_unconfirmed(state, user_id, mailbox):
        outcome = await context.execute(
            DeclineAddress(user_id, mailbox), scope="not-me", key=None, body=EmptyBody(), session_id=""
        )
        if not outcome.ok:
            raise ApiError(outcome.code)
    labels = _words(context)
    return plain_page(context, labels.title, labels.done)


def read_link(context: RequestContext) -> tuple[str, str]:
    """Verify the signed link in the URL path and return its user id and mailbox. Raises `ApiError` if the link is invalid."""
    payload = context.services.refusal_links.read(context.request.match_info["link"])
    if payload is None:
        raise ApiError("not-found", "This link is incomplete. Copy all of it from the email.")
    return payload


def _words(context: RequestContext) -> _Words:
    return _WORDS[language_of(context)]
