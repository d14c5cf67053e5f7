"""Mails to the attendees of a meeting.

A guest's address is not confirmed, so their mail has the room and the time, but neither the title nor anybody's name (`mail_content.py`).
"""

from __future__ import annotations

from typing import NamedTuple

from msgspec.structs import replace

from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.content import Fact, MailContent, place_and_time, plain
from deskraft.node.delivery.mail.mime import CalendarPart
from deskraft.statemachine.booking.rooms.model import AttendeeNotified, Notice
from deskraft.statemachine.state import State


class _Words(NamedTuple):
    notices: dict[Notice, tuple[str, str]]  # subject, opening
    facts: tuple[str, str, str, str]  # title, organiser, place, time
    unconfirmed: str
    how_to_decline: str
    decline: str
    opt_out: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        notices={
            "invited": ("Invitation: {what}", "You are invited to a meeting."),
            "updated": ("Updated: {what}", "A meeting that you are invited to has changed."),
            "cancelled": ("Cancelled: {what}", "This meeting is cancelled, or you are no longer attending it."),
        },
        facts=("Title", "Organiser", "Where", "When"),
        unconfirmed="The room booking is still waiting for approval.",
        how_to_decline="If you cannot come, decline in “My bookings”.",
        decline="Decline the invitation",
        opt_out="Stop emails to this address",
    ),
    "ru": _Words(
        notices={
            "invited": ("Приглашение: {what}", "Вас приглашают на встречу."),
            "updated": ("Изменено: {what}", "Встреча, на которую вас пригласили, изменилась."),
            "cancelled": ("Отменено: {what}", "Встреча отменена, или вы в ней больше не участвуете."),
        },
        facts=("Тема", "Организатор", "Где", "Когда"),
        unconfirmed="Бронь переговорной ещё ждёт подтверждения.",
        how_to_decline="Если не сможете прийти, откажитесь в разделе «Мои брони».",
        decline="Отказаться от приглашения",
        opt_out="Больше не писать на этот адрес",
    ),
}  # fmt: skip


def title_of(event: AttendeeNotified, state: State) -> str:
    """The title that the recipient may read: none for a guest, or for a member who is no longer on the list."""
    meeting = state.meetings.by_booking.get(event.booking.id)
    details = state.bookings.details.get(event.booking.id)
    return details.subject if details and meeting and meeting.member(event.user_id) else ""


def meeting_email(
    event: AttendeeNotified, state: State, language: Language, decline_url: str = "", opt_out_url: str = ""
) -> MailContent:
    """The mail to one attendee. The links are for a guest."""
    words, is_off = _WORDS[language], event.notice == "cancelled"
    subject, opening = words.notices[event.notice]
    place, time = place_and_time(state, language, event.booking)
    organiser = state.accounts.users.get(event.booking.user_id) if event.user_id else None
    title = plain(title_of(event, state))
    values = title, "" if organiser is None else plain(organiser.display_name or organiser.login), place, time
    remarks = [words.unconfirmed] if event.booking.status == "requested" and not is_off else []
    if event.user_id and not is_off:
        remarks.append(words.how_to_decline)
    return MailContent(
        language,
        subject.format(what=f"{title or place} · {time}"),
        opening,
        tuple(Fact(name, value) for name, value in zip(words.facts, values, strict=True) if value),
        remarks=tuple(remarks),
        not_me=Fact(words.opt_out, opt_out_url) if opt_out_url else None,
        page=Fact(words.decline, decline_url) if decline_url and not is_off else None,
    )


def meeting_calendar(event: AttendeeNotified, state: State) -> CalendarPart:
    """The invitation, or its cancellation: the booking may go on without this attendee."""
    booking = replace(event.booking, status="cancelled") if event.notice == "cancelled" else event.booking
    space = state.spaces.by_id.get(booking.space_id)
    return CalendarPart(booking, space, event.at_ms, busy=True, title=plain(title_of(event, state)))
