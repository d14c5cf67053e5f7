"""The page on which a guest declines a meeting, linked from their invitation. A GET changes nothing, because mail scanners follow links."""

from __future__ import annotations

from typing import Literal, NamedTuple

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.delivery.address_consent import language_of, plain_page, read_link
from deskraft.statemachine.booking.rooms.model import DeclineAsGuest


class _Words(NamedTuple):
    title: str
    question: str
    button: str
    done: str
    gone: str


_WORDS: dict[Literal["ru", "en"], _Words] = {
    "ru": _Words(
        "Приглашение на встречу",
        "Не сможете прийти? Организатор увидит ваш отказ.",
        "Отказаться",
        "Вы отказались от приглашения. Страницу можно закрыть.",
        "Это приглашение больше не действует. Ничего делать не нужно.",
    ),
    "en": _Words(
        "Meeting invitation",
        "Can’t come? The organiser will see that you have declined.",
        "Decline",
        "You have declined the invitation. You can close this page.",
        "This invitation is no longer active. There is nothing to do.",
    ),
}

ROUTES = Routes()


@ROUTES.get(
    "/decline/{link}",
    "Show the page on which a guest declines a meeting",
    {200: str},
    access="node",
    problems=("not-found",),
    media_type="text/html",
)
async def guest_reply_page(context: RequestContext, _: None) -> web.Response:
    """Changes nothing, because mail scanners follow links."""
    _command(context)
    words = _WORDS[language_of(context)]
    return plain_page(context, words.title, words.question, words.button)


@ROUTES.post(
    "/decline/{link}",
    "Decline a meeting as a guest",
    {200: str},
    access="public",
    problems=("not-found",),
    media_type="text/html",
    keyed=False,
)
async def decline_as_guest(context: RequestContext, _: None) -> web.Response:
    """The guest's place in the room is free, and they are sent a cancellation for their calendar."""
    command, words = _command(context), _WORDS[language_of(context)]
    state = await context.read_state()
    meeting = state.meetings.by_booking.get(command.booking_id)
    guest = None if meeting is None else meeting.numbered(command.number)
    declined = guest is not None and guest.status == "declined"
    if guest is not None and guest.status == "invited":
        outcome = await context.execute(command, scope="guest", key=None, body=EmptyBody(), session_id="")
        declined = outcome.ok
    return plain_page(context, words.title, words.done if declined else words.gone)


def _command(context: RequestContext) -> DeclineAsGuest:
    """Links in other mails are signed alike, but name no booking and number."""
    booking_id, _, number = read_link(context)[0].rpartition("-")
    if not number.isdigit():
        raise ApiError("not-found")
    return DeclineAsGuest(booking_id, int(number))
