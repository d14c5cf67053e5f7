"""Emails and browser notifications about a meeting: to its attendees, and to the organiser when an attendee declines.

A guest's address is not confirmed, so a guest's email names no attendees. It names the organiser only if an administrator let
that user in, because anyone could register under a misleading name.
"""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail import calendars
from deskraft.node.delivery.mail.changes import additions, in_words
from deskraft.node.delivery.mail.content import (
    Fact,
    MailContent,
    about,
    place_and_time,
    plain,
    reminding,
    title_of,
    with_address,
)
from deskraft.node.delivery.mail.itip import CalendarPart, SeriesPart
from deskraft.node.delivery.mail.series import AND_MORE, date_facts
from deskraft.statemachine.accounts.users.admission import is_admitted
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingAffected
from deskraft.statemachine.booking.rooms.invitations import title_checksum
from deskraft.statemachine.booking.rooms.model import (
    Alert,
    Attendee,
    AttendeeAffected,
    AttendeeDeclined,
    AttendeeNotified,
    AttendeeReminded,
    Changes,
    InvitationDue,
    Notice,
)
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State

# `AttendeeNotified` causes an email only before rules version 4.
InvitationEvent = InvitationDue | AttendeeNotified
MeetingEvent = InvitationEvent | AttendeeReminded | AttendeeAffected | AttendeeDeclined


class _Words(NamedTuple):
    subjects: dict[Notice, str]
    openings: dict[Notice, str]
    series_openings: dict[Notice, str]
    you_declined: str
    uninvited: tuple[str, str]  # The openings for one meeting and for dates of a series.
    affected: tuple[str, str]  # The subject line and the opening sentence.
    all_affected: str
    declined: tuple[str, str]
    declined_series: str
    unnamed: str
    # The labels for title, organiser, room, time, number of people and attendees, in this order.
    facts: tuple[str, ...]
    reason: str
    unconfirmed: str
    how_to_decline: str
    decline: str
    opt_out: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        subjects={"invited": "Invitation: {what}", "updated": "Updated: {what}", "cancelled": "Cancelled: {what}"},
        openings={
            "invited": "You are invited to a meeting.",
            "updated": "Your meeting has changed.",
            "cancelled": "This meeting is cancelled.",
        },
        series_openings={
            "invited": "You are invited to a recurring meeting on these dates.",
            "updated": "Your recurring meeting has changed.",
            "cancelled": "Your recurring meeting is cancelled on these dates.",
        },
        you_declined="You declined the invitation, and the organiser can see that.",
        uninvited=("You are no longer invited to this meeting.", "You are no longer invited to these dates of a recurring meeting."),
        affected=(
            "Room unavailable: {what}",
            "The room will be unavailable during this meeting. The booking still stands until the organiser moves or cancels it.",
        ),
        all_affected="This applies to all the dates below.",
        declined=("{who} declined: {what}", "{who} will not attend your meeting."),
        declined_series="{who} declined the remaining dates of your recurring meeting, from this one on.",
        unnamed="An attendee",
        facts=("Title", "Organiser", "Meeting room", "When", "People", "Attendees"),
        reason="Reason",
        unconfirmed="The room booking is still waiting for approval.",
        how_to_decline="If you cannot come, decline in “My bookings”. A reply from your calendar does not reach the organiser.",
        decline="Decline the invitation",
        opt_out="Stop emails to this address",
    ),
    "ru": _Words(
        subjects={"invited": "Приглашение: {what}", "updated": "Изменено: {what}", "cancelled": "Отменено: {what}"},
        openings={
            "invited": "Вас приглашают на встречу.",
            "updated": "Ваша встреча изменилась.",
            "cancelled": "Встреча отменена.",
        },
        series_openings={
            "invited": "Вас приглашают на повторяющуюся встречу в эти дни.",
            "updated": "Ваша повторяющаяся встреча изменилась.",
            "cancelled": "В эти дни повторяющаяся встреча отменена.",
        },
        you_declined="Вы отказались от приглашения, и организатор это видит.",
        uninvited=("Вы больше не участвуете в этой встрече.", "В эти дни вы больше не участвуете в повторяющейся встрече."),
        affected=(
            "Переговорная недоступна: {what}",
            "Во время этой встречи переговорная будет недоступна. Бронь остаётся в силе, пока организатор не перенесёт или не отменит её.",
        ),
        all_affected="Это касается всех дат ниже.",
        declined=("Отказ ({who}): {what}", "{who} не придёт на вашу встречу."),
        declined_series="{who} не придёт на оставшиеся встречи серии, начиная с этой.",
        unnamed="Участник",
        facts=("Тема", "Организатор", "Переговорная", "Когда", "Всего человек", "Участники"),
        reason="Причина",
        unconfirmed="Бронь переговорной ещё ждёт подтверждения.",
        how_to_decline="Если не сможете прийти, откажитесь в разделе «Мои брони». Ответ из календаря до организатора не дойдёт.",
        decline="Отказаться от приглашения",
        opt_out="Больше не писать на этот адрес",
    ),
}  # fmt: skip


def meeting_email(
    event: MeetingEvent,
    state: State,
    language: Language,
    now_ms: int,
    decline_url: str = "",
    opt_out_url: str = "",
) -> MailContent | None:
    """Build the email to one meeting participant, or return None if it is obsolete. `decline_url` and `opt_out_url` are for guests."""
    texts = _WORDS[language]
    if isinstance(event, AttendeeReminded):
        return reminding(event.booking, state, language, now_ms)
    if isinstance(event, AttendeeDeclined):
        return _declined(event, state, language)
    opt_out = Fact(texts.opt_out, opt_out_url) if opt_out_url else None
    if isinstance(event, AttendeeAffected):
        return _alert(Alert(event.reason, (event.booking.id,)), event.user_id, state, language, opt_out)
    due = _as_due(event)
    if due.alert is not None:
        return _alert(due.alert, due.user_id, state, language, opt_out)
    dates, is_cancelled = _listed_dates(due, state), due.notice == "cancelled"
    if not dates:
        return None
    title = title_of(state, dates[0]) if due.series_id and not is_cancelled else _visible_title(due, state)
    summary, facts = _summary(state, language, dates, title, due.user_id, people=not is_cancelled)
    notice, opening = _opening(due, dates, state, language)
    remarks = []
    if not is_cancelled and any(date.status == "requested" for date in dates):
        remarks.append(texts.unconfirmed)
    if not is_cancelled and due.user_id not in ("", due.booking.user_id):
        remarks.append(texts.how_to_decline)
    is_attending = not is_cancelled or any(
        date.end_cell * CELL_MS > now_ms for date in _attended_dates(due, state)
    )
    return MailContent(
        language,
        texts.subjects[notice].format(what=summary),
        opening,
        facts,
        remarks=tuple(remarks),
        not_me=opt_out,
        page=Fact(texts.decline, decline_url) if decline_url and is_attending else None,
    )


def _opening(
    due: InvitationDue, dates: tuple[Booking, ...], state: State, language: Language
) -> tuple[Notice, str]:
    """Return the notice as the recipient sees it, and the sentences that say what has happened to `dates`."""
    texts, notice, changes = _WORDS[language], due.notice, due.changes or Changes()
    if due.declined:
        return notice, texts.you_declined
    if notice == "cancelled" and any(date.status in LIVE for date in dates):
        return notice, texts.uninvited[bool(due.series_id)]
    others = [date for date in _attended_dates(due, state) if date not in dates]
    if notice == "invited":
        changes = additions(state, dates, others)
        notice = "updated" if changes.kinds else notice
    opening = (texts.series_openings if due.series_id else texts.openings)[notice]
    words = in_words(
        state, language, Changes() if notice == "cancelled" else changes, dates, others, at_ms=due.at_ms
    )
    return notice, f"{opening} {words}".strip()


def _alert(
    alert: Alert, reader_id: str, state: State, language: Language, opt_out: Fact | None
) -> MailContent | None:
    """Build the one email about all the reader's bookings and meetings whose seats are unavailable."""
    texts = _WORDS[language]
    stored = filter(None, map(state.bookings.by_id.get, dict.fromkeys(alert.booking_ids)))
    dates = sorted((date for date in stored if date.status in LIVE), key=lambda date: date.start_cell)
    if not dates:
        return None
    reason = (Fact(texts.reason, plain(alert.reason)),) if alert.reason else ()
    if own := [date for date in dates if date.user_id == reader_id]:
        email = about(BookingAffected(own[0], alert.reason, 0), state, language)
    else:
        summary, facts = _summary(state, language, (dates[0],), title_of(state, dates[0]), reader_id)
        subject, opening = texts.affected
        email = MailContent(language, subject.format(what=summary), opening, facts + reason, not_me=opt_out)
    if email is None or not (more := len(dates) - 1 + alert.more):
        return email
    rows = (
        Fact(row.name, " · ".join(filter(None, (title_of(state, date), row.value))))
        for date, row in zip(dates, date_facts(dates, state, language), strict=True)
    )
    subject = AND_MORE[language].format(usual=email.subject, more=more)
    return replace(
        email, subject=subject, opening=f"{email.opening} {texts.all_affected}", facts=(*reason, *rows)
    )


def meeting_calendar(event: InvitationEvent, state: State) -> CalendarPart | SeriesPart | None:
    """Return the calendar part with the invitation or its cancellation. A cancellation may affect only this attendee."""
    due = _as_due(event)
    revision, is_cancelled = due.booking.revision, due.notice == "cancelled"
    dates, title = _listed_dates(due, state), _visible_title(due, state)
    if not dates or due.alert is not None:
        return None
    if not due.series_id:
        return calendars.booking_part(state, due.booking, due.at_ms, title=title, uninvites=is_cancelled)
    series = state.bookings.series.get(due.series_id)
    cancelled = [
        calendars.booking_part(state, date, due.at_ms, title=title, uninvites=True)
        for date in (dates if is_cancelled else ())
    ]
    if series is None or due.pattern is None:  # The series' owner has been erased.
        return calendars.whole_cancellation(cancelled[0], due.series_id, revision) if cancelled else None
    attended, changed_ids = _attended_dates(due, state), () if is_cancelled else {date.id for date in dates}
    return calendars.series_part(
        state, series, due.pattern, attended, changed_ids, cancelled, revision, due.at_ms
    )


def _as_due(event: InvitationEvent) -> InvitationDue:
    if isinstance(event, InvitationDue):
        return event
    return InvitationDue(event.booking, event.user_id, event.number, event.notice, event.at_ms)


def _listed_dates(due: InvitationDue, state: State) -> tuple[Booking, ...]:
    """Return the bookings that the email covers. For a series, an invitation or update covers only those that the recipient still attends."""
    series = state.bookings.series.get(due.series_id)
    if series is None:
        return () if due.series_id and due.notice != "cancelled" else (due.booking,)
    ids = series.ids_in(due.dates)
    if due.notice != "cancelled":
        return tuple(date for date in _attended_dates(due, state) if date.id in ids)
    return tuple(
        date for date in map(state.bookings.by_id.get, series.booking_ids) if date and date.id in ids
    )


def _attended_dates(due: InvitationDue, state: State) -> list[Booking]:
    """Return the live occurrences that the recipient's calendar should contain under the series' `UID`."""
    series, recipient = state.bookings.series.get(due.series_id), _entry(state, due.booking, due.number)
    address = "" if recipient is None else recipient.email.lower()

    def attends(attendee: Attendee) -> bool:
        is_recipient = (
            attendee.user_id == due.user_id
            if due.user_id
            else attendee.mailed and attendee.email.lower() == address
        )
        return is_recipient and attendee.status == "invited" and attendee.series is not None

    return [
        date
        for date in filter(None, map(state.bookings.by_id.get, () if series is None else series.booking_ids))
        if date.status in LIVE and (date.user_id == due.user_id or any(map(attends, _attendees(state, date))))
    ]


def _visible_title(due: InvitationDue, state: State) -> str:
    """Return the meeting's title, or "" for a removed attendee if the title has changed since the event."""
    entry = _entry(state, due.booking, due.number)
    is_listed = due.user_id == due.booking.user_id or (entry is not None and entry.status != "removed")
    is_unchanged = due.title_checksum == title_checksum(state, due.booking)
    return title_of(state, due.booking) if is_listed or is_unchanged else ""


def _summary(
    state: State,
    language: Language,
    dates: tuple[Booking, ...],
    title: str,
    reader_id: str,
    *,
    people: bool = False,
) -> tuple[str, tuple[Fact, ...]]:
    """Return the meeting's description for a subject line, and its table rows. Attendees are named only to registered users (`reader_id`)."""
    first, more = dates[0], len(dates) - 1
    location, time = place_and_time(state, language, first)
    summary = f"{title or location} · {time}"
    attendees = (
        [attendee for attendee in _attendees(state, first) if attendee.status == "invited"] if people else []
    )
    names = (
        [attendee.name or _user_name(state, attendee.user_id) for attendee in attendees] if reader_id else []
    )
    values = (
        title,
        _user_name(state, first.user_id) if reader_id or is_admitted(state, first.user_id) else "",
        location,
        "" if more else time,
        str(len(attendees) + 1) if attendees and not reader_id else "",
        ", ".join(names),
    )
    facts = [
        Fact(name, plain(value)) for name, value in zip(_WORDS[language].facts, values, strict=True) if value
    ]
    if not more:
        return summary, tuple(facts)
    return AND_MORE[language].format(usual=summary, more=more), (*facts, *date_facts(dates, state, language))


def guest_facts(state: State, language: Language, booking: Booking) -> tuple[Fact, ...]:
    """Return the table rows that describe one date of a meeting to a guest."""
    facts = _summary(state, language, (booking,), title_of(state, booking), "")[1]
    return with_address(MailContent(language, "", "", facts), state.spaces.by_id.get(booking.space_id)).facts


def _declined(event: AttendeeDeclined, state: State, language: Language) -> MailContent:
    texts, booking = _WORDS[language], event.booking
    guest = _entry(state, booking, event.number)
    attendee_name = plain(_user_name(state, event.user_id) or (guest.name if guest else "")) or texts.unnamed
    summary, facts = _summary(
        state, language, (booking,), title_of(state, booking), booking.user_id, people=True
    )
    opening = texts.declined_series if event.others else texts.declined[1]
    return MailContent(
        language,
        texts.declined[0].format(who=attendee_name, what=summary),
        opening.format(who=attendee_name),
        facts,
    )


def _attendees(state: State, booking: Booking) -> tuple[Attendee, ...]:
    meeting = state.meetings.by_booking.get(booking.id)
    return () if meeting is None else meeting.attendees


def _entry(state: State, booking: Booking, number: int) -> Attendee | None:
    meeting = state.meetings.by_booking.get(booking.id)
    return None if meeting is None else meeting.numbered(number)


def _user_name(state: State, user_id: str) -> str:
    user = state.accounts.users.get(user_id)
    return "" if user is None else user.display_name or user.login
