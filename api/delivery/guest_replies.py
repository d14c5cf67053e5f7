"""The page, linked from an invitation, on which a guest can decline a meeting. A GET has no side effects, because mail scanners follow links."""

from typing import Literal, NamedTuple

from aiohttp import web

from deskraft.api.auth.booking_lookup import find_bookings
from deskraft.api.auth.request_context import RequestContext
from deskraft.api.core.problems import ApiError
from deskraft.api.core.routing.bodies import EmptyBody
from deskraft.api.core.routing.routes import Routes
from deskraft.api.delivery.address_consent import read_link
from deskraft.api.delivery.link_pages import explains_broken_link, language_of, plain_page
from deskraft.node.delivery.localization import reader_of
from deskraft.node.delivery.mail.address_confirmation import SERIES_MARK
from deskraft.node.delivery.mail.meetings import guest_facts
from deskraft.node.delivery.mail.schedule import schedule_of
from deskraft.node.replica import Replica
from deskraft.statemachine.booking.rooms.model import Attendee, DeclineAsGuest, Meeting
from deskraft.statemachine.booking.rooms.rules import remaining_dates
from deskraft.statemachine.booking.series.model import Series
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.delivery.address_consent.rules import mailbox_of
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
        "Отказаться только от одной даты",
        "Вы отказались от приглашения. Страницу можно закрыть.",
        "Это приглашение больше не действует. Ничего делать не нужно.",
    ),
    "en": _Words(
        "Meeting invitation",
        "Can’t come? The organiser will see that you have declined.",
        "Decline",
        "Decline all dates",
        "Decline only one date",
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
    linked=True,
)
@explains_broken_link
async def guest_reply_page(context: RequestContext, _: None) -> web.Response:
    """This request has no side effects, because mail scanners follow links. For a series, the page also has a button for each date."""
    command, language = await _command(context), language_of(context)
    labels, state = _WORDS[language], context.services.replica.state
    dates = [(meeting, guest) for meeting, guest in _dates(state, command) if guest.status == "invited"]
    if not dates:
        return plain_page(context, labels.title, labels.gone)
    dates.sort(key=lambda pair: state.bookings.by_id[pair[0].booking_id].start_cell)
    bookings = [state.bookings.by_id[meeting.booking_id] for meeting, _ in dates]
    reader = reader_of(state, language, bookings[0].user_id)
    facts = guest_facts(state, reader, bookings)
    if len(dates) == 1:
        return plain_page(context, labels.title, labels.question, labels.button, facts=facts)
    choices = [
        (
            schedule_of(state, reader, (booking,)).text,
            context.services.refusal_links.of(f"{booking.id}-{guest.number}", guest.email),
        )
        for booking, (_, guest) in zip(bookings, dates, strict=True)
    ]
    return plain_page(
        context,
        labels.title,
        labels.question,
        labels.all_dates,
        choices,
        choices_title=labels.one_date,
        facts=facts,
    )


@ROUTES.post(
    "/decline/{link}",
    "Decline a meeting as a guest",
    {200: str},
    access="public",
    problems=("not-found",),
    media_type="text/html",
    linked=True,
    keyed=False,
)
async def decline_as_guest(context: RequestContext, _: None) -> web.Response:
    """Frees the guest's place in the room and emails the guest a calendar cancellation."""
    state = await context.read_state()
    command, labels = await _command(context), _WORDS[language_of(context)]
    statuses = {guest.status for _, guest in _dates(state, command)}
    declined = "declined" in statuses
    if "invited" in statuses:
        outcome = await context.execute(command, scope="guest", key=None, body=EmptyBody(), session_id="")
        declined = outcome.ok
    return plain_page(context, labels.title, labels.done if declined else labels.gone)


def _dates(state: State, command: DeclineAsGuest) -> list[tuple[Meeting, Attendee]]:
    """Return the meetings that the decline link applies to, each with the guest's attendee record."""
    meeting = state.meetings.by_booking.get(command.booking_id)
    guest = None if meeting is None else meeting.numbered(command.number)
    if meeting is None or guest is None:
        return []
    if not command.series:
        return [(meeting, guest)]
    booking = state.bookings.by_id[meeting.booking_id]
    return remaining_dates(state, ApplyContext(0, state.now_ms), booking, guest)


async def _command(context: RequestContext) -> DeclineAsGuest:
    """Build the decline command from the signed link. Links from other emails have a valid signature but no booking id and
    guest number, so they get `not-found`.
    """
    name, mailbox = read_link(context)
    booking_id, _, number = name.removesuffix(SERIES_MARK).rpartition("-")
    if not number.isdigit():
        raise ApiError("not-found")
    command = DeclineAsGuest(booking_id, int(number), name.endswith(SERIES_MARK))
    replica = context.services.replica
    if command.series:
        for series in await _linked_series(replica, booking_id):
            for meeting in filter(
                None, map(replica.state.meetings.by_booking.get, reversed(series.booking_ids))
            ):
                for guest in meeting.attendees:
                    if guest.email and guest.status != "removed" and mailbox_of(guest.email) == mailbox:
                        return DeclineAsGuest(meeting.booking_id, guest.number, series=True)
    return command


async def _linked_series(replica: Replica, name: str) -> list[Series]:
    """Return the series that a link may refer to. A link names its series, or, if release 0.4.0 sent it, one of the first dates.

    That date may be archived and no longer listed in the series, but it has the same owner and time of creation.
    """
    if (series := replica.state.series.by_id.get(name)) is not None:
        return [series]
    matches = [
        series
        for booking in await find_bookings(replica, [name])
        for series in replica.state.series.by_user.get(booking.user_id, ())
        if series.created_at_ms == booking.created_at_ms
    ]
    return [series for series in matches if name in series.booking_ids] or matches
