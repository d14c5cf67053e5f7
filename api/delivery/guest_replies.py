"""The page on which a guest declines a meeting, linked from their invitation. A GET changes nothing, because mail scanners follow links."""

from __future__ import annotations

from typing import Literal, NamedTuple

from aiohttp import web

from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.delivery.address_consent import language_of, plain_page, read_link
from deskraft.node.delivery.mail.address_confirmation import SERIES_MARK
from deskraft.node.delivery.mail.content import place_and_time
from deskraft.statemachine.booking.rooms.model import Attendee, DeclineAsGuest, Meeting
from deskraft.statemachine.booking.rooms.rules import remaining_dates
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.state import State


class _Words(NamedTuple):
    title: str
    question: str
    button: str
    all_dates: str
    one_date: str
    done: str
    gone: str


_WORDS: dict[Literal["ru", "en"], _Words] = {
    "ru": _Words(
        "Приглашение на встречу",
        "Не сможете прийти? Организатор увидит ваш отказ.",
        "Отказаться",
        "Отказаться от всех дат",
        "Только эта дата: {when}",
        "Вы отказались от приглашения. Страницу можно закрыть.",
        "Это приглашение больше не действует. Ничего делать не нужно.",
    ),
    "en": _Words(
        "Meeting invitation",
        "Can’t come? The organiser will see that you have declined.",
        "Decline",
        "Decline all dates",
        "Only this date: {when}",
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
    """Changes nothing, because mail scanners follow links. For a series it also offers each date."""
    command, language = _command(context), language_of(context)
    words, state = _WORDS[language], context.services.replica.state
    dates = [(meeting, guest) for meeting, guest in _dates(state, command) if guest.status == "invited"]
    if len(dates) <= 1:
        return plain_page(context, words.title, words.question, words.button)
    choices = [
        (
            words.one_date.format(
                when=place_and_time(state, language, state.bookings.by_id[meeting.booking_id])[1]
            ),
            context.services.refusal_links.of(f"{meeting.booking_id}-{guest.number}", guest.email),
        )
        for meeting, guest in dates
    ]
    return plain_page(context, words.title, words.question, words.all_dates, choices)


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
    statuses = {guest.status for _, guest in _dates(await context.read_state(), command)}
    declined = "declined" in statuses
    if "invited" in statuses:
        outcome = await context.execute(command, scope="guest", key=None, body=EmptyBody(), session_id="")
        declined = outcome.ok
    return plain_page(context, words.title, words.done if declined else words.gone)


def _dates(state: State, command: DeclineAsGuest) -> list[tuple[Meeting, Attendee]]:
    """The meetings that the link is for, each with the guest's entry."""
    meeting = state.meetings.by_booking.get(command.booking_id)
    guest = None if meeting is None else meeting.numbered(command.number)
    if meeting is None or guest is None:
        return []
    if not command.series:
        return [(meeting, guest)]
    booking = state.bookings.by_id[meeting.booking_id]
    return remaining_dates(state, ApplyContext(0, state.now_ms), booking, guest)


def _command(context: RequestContext) -> DeclineAsGuest:
    """Links in other mails are signed alike, but name no booking and number."""
    name = read_link(context)[0]
    booking_id, _, number = name.removesuffix(SERIES_MARK).rpartition("-")
    if not number.isdigit():
        raise ApiError("not-found")
    return DeclineAsGuest(booking_id, int(number), name.endswith(SERIES_MARK))
