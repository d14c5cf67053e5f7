"""Emails and browser notifications about a meeting: to its attendees, and to the organiser when an attendee declines.

A guest's address is not confirmed, so a guest's email names no attendees. It names the organiser only if an administrator let
that user in, because anyone could register under a misleading name.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from deskraft.node.contacts import Contacts
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail import calendars
from deskraft.node.delivery.mail.changes import additions, in_words
from deskraft.node.delivery.mail.content import (
    Fact,
    MailContent,
    about,
    place_of,
    plain,
    reminding,
    title_of,
    with_address,
    with_series,
)
from deskraft.node.delivery.mail.disruptions import cause_of
from deskraft.node.delivery.mail.itip import CalendarPart, SeriesPart
from deskraft.node.delivery.mail.mailboxes import (
    attended_dates,
    attendees_of,
    cancelled_dates,
    entry_of,
    listed_dates,
)
from deskraft.node.delivery.mail.schedule import schedule_of
from deskraft.statemachine.accounts.users.admission import is_admitted
from deskraft.statemachine.booking.bookings.model import LIVE, Booking, BookingAffected
from deskraft.statemachine.booking.lost_time import troubled_place
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.rooms.invitations import title_checksum
from deskraft.statemachine.booking.rooms.model import (
    Alert,
    AttendeeAffected,
    AttendeeDeclined,
    AttendeeNotified,
    AttendeeReminded,
    Changes,
    InvitationDue,
    Notice,
)
from deskraft.statemachine.booking.rooms.rules import remaining_dates
from deskraft.statemachine.context import ApplyContext
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.state import State

# `AttendeeNotified` causes an email only before rules version 4.
InvitationEvent = InvitationDue | AttendeeNotified
MeetingEvent = InvitationEvent | AttendeeReminded | AttendeeAffected | AttendeeDeclined


class _Words(NamedTuple):
    subjects: dict[Notice, str]
    openings: dict[Notice, str]
    series_openings: dict[Notice, str]
    restored: str
    handed_over: tuple[str, str]  # The subject line and the opening sentence.
    date_cancelled: str
    series_gone: str
    you_declined: str
    uninvited: tuple[str, str]  # The openings for one meeting and for dates of a series.
    affected: tuple[str, str]  # The subject line and the opening sentence.
    all_affected: str
    and_more: str
    declined: tuple[str, str]
    declined_series: str
    unnamed: str
    # The labels for title, room, time, organiser, number of people and attendees, in this order.
    facts: tuple[str, ...]
    cancelled_dates: str
    reason: str
    unconfirmed: str
    how_to_decline: str
    view: str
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
            "invited": "You are invited to a recurring meeting.",
            "updated": "Your recurring meeting has changed.",
            "cancelled": "Your recurring meeting is cancelled on these dates.",
        },
        restored="The cancellation is undone, and the meeting takes place.",
        handed_over=(
            "New organiser: {what}",
            "This meeting has a new organiser, and takes place as planned. The next email replaces its entry in your calendar.",
        ),
        date_cancelled="One date of your recurring meeting is cancelled.",
        series_gone="This recurring meeting is cancelled on all its dates.",
        you_declined="You declined the invitation, and the organiser can see that.",
        uninvited=("You are no longer invited to this meeting.", "You are no longer invited to these dates of a recurring meeting."),
        affected=(
            "Room unavailable: {what}",
            "The room will be unavailable during this meeting. The booking still stands until the organiser moves or cancels it.",
        ),
        all_affected="This applies to all the dates below.",
        and_more="{usual} and {more} more",
        declined=("{who} declined: {what}", "{who} will not attend your meeting."),
        declined_series="{who} will not attend your recurring meeting on these dates.",
        unnamed="An attendee",
        facts=("Title", "Meeting room", "When", "Organiser", "People", "Attendees"),
        cancelled_dates="Cancelled dates",
        reason="Reason",
        unconfirmed="The room booking is still waiting for approval.",
        how_to_decline="If you cannot come, decline on the meeting’s page. A reply from your calendar does not reach the organiser.",
        view="View the invitation",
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
            "invited": "Вас приглашают на повторяющуюся встречу.",
            "updated": "Ваша повторяющаяся встреча изменилась.",
            "cancelled": "В эти дни повторяющаяся встреча отменена.",
        },
        restored="Отмена снята: встреча состоится.",
        handed_over=(
            "Новый организатор: {what}",
            "У встречи новый организатор, и она состоится, как намечено. Следующее письмо заменит её в вашем календаре.",
        ),
        date_cancelled="Одна из дат повторяющейся встречи отменена.",
        series_gone="Все даты этой повторяющейся встречи отменены.",
        you_declined="Вы отказались от приглашения, и организатор это видит.",
        uninvited=("Вы больше не участвуете в этой встрече.", "В эти дни вы больше не участвуете в повторяющейся встрече."),
        affected=(
            "Переговорная недоступна: {what}",
            "Во время этой встречи переговорная будет недоступна. Бронь остаётся в силе, пока организатор не перенесёт или не отменит её.",
        ),
        all_affected="Это касается всех дат ниже.",
        and_more="{usual} и ещё {more}",
        declined=("Отказ ({who}): {what}", "{who} не придёт на вашу встречу."),
        declined_series="{who} не придёт на вашу повторяющуюся встречу в эти дни.",
        unnamed="Участник",
        facts=("Тема", "Переговорная", "Когда", "Организатор", "Всего человек", "Участники"),
        cancelled_dates="Отменённые даты",
        reason="Причина",
        unconfirmed="Бронь переговорной ещё ждёт подтверждения.",
        how_to_decline="Если не сможете прийти, откажитесь на странице встречи. Ответ из календаря до организатора не дойдёт.",
        view="Открыть приглашение",
        opt_out="Больше не писать на этот адрес",
    ),
}  # fmt: skip


def meeting_email(
    event: MeetingEvent,
    state: State,
    reader: Reader,
    now_ms: int,
    invitation_url: str = "",
    opt_out_url: str = "",
) -> MailContent | None:
    """Build the email to one meeting participant, or return None if it is obsolete. `invitation_url` and `opt_out_url` are for guests."""
    texts = _WORDS[reader.language]
    if isinstance(event, AttendeeReminded):
        return reminding(event.booking, state, reader, now_ms)
    if isinstance(event, AttendeeDeclined):
        return _declined(event, state, reader)
    opt_out = Fact(texts.opt_out, opt_out_url) if opt_out_url else None
    if isinstance(event, AttendeeAffected):
        return _alert(Alert(event.reason, (event.booking.id,)), event.user_id, state, reader, opt_out)
    due = _as_due(event)
    if due.alert is not None:
        return _alert(due.alert, due.user_id, state, reader, opt_out)
    dates = listed_dates(state, due)
    is_cancelled = due.notice == "cancelled"
    if not dates:
        return None
    attended = attended_dates(state, due) if due.series_id else []
    is_zone_move = not is_cancelled and due.changes == Changes(("time-zone",))
    if is_zone_move and due.user_id == due.booking.user_id:  # The series may be a desk's.
        return about(BookingMoved(dates[0], dates[0], "", due.at_ms, "time-zone"), state, reader, dates)
    title = title_of(state, dates[0]) if due.series_id and not is_cancelled else _visible_title(due, state)
    summary, facts = _summary(state, reader, dates, title, due.user_id, people=not is_cancelled)
    if not is_cancelled:
        facts += _cancelled_row(state, reader, due, attended)
    notice, opening = _opening(due, dates, attended, state, reader)
    subject = texts.subjects[notice]
    if is_cancelled and due.changes is not None and "handed-over" in due.changes.kinds:
        subject, opening = texts.handed_over
    coming = dates
    if is_cancelled:
        coming = [date for date in attended if date.end_cell * CELL_MS > now_ms]
    page = Fact(texts.view, invitation_url) if invitation_url and coming else None
    remarks = []
    if not is_cancelled and any(date.status == "requested" for date in dates):
        remarks.append(texts.unconfirmed)
    can_decline = due.user_id != due.booking.user_id and bool(due.user_id or page)
    if not is_cancelled and not is_zone_move and can_decline:
        remarks.append(texts.how_to_decline)
    email = MailContent(
        reader.language,
        subject.format(what=summary),
        opening,
        facts,
        remarks=tuple(remarks),
        not_me=opt_out,
        page=page,
        booking_id=coming[0].id if coming else "",
    )
    return with_series(email, state, reader, dates, attended, due.at_ms)


def _cancelled_row(
    state: State, reader: Reader, due: InvitationDue, attended: Sequence[Booking]
) -> tuple[Fact, ...]:
    """Return the table row with the dates that an update also cancels, or () if there are none."""
    starts = {date.start_cell for date in attended}
    dates = [date for date in cancelled_dates(state, due) if date.start_cell not in starts]
    if not dates:
        return ()
    return (Fact(_WORDS[reader.language].cancelled_dates, plain(schedule_of(state, reader, dates).text)),)


def _opening(
    due: InvitationDue, dates: Sequence[Booking], attended: Sequence[Booking], state: State, reader: Reader
) -> tuple[Notice, str]:
    """Return the notice as the recipient sees it, and the sentences that say what has happened to `dates`."""
    texts = _WORDS[reader.language]
    notice = due.notice
    changes = due.changes or Changes()
    if due.declined:
        return notice, texts.you_declined
    if notice == "cancelled" and due.series_id and due.series_id not in state.series.by_id:
        return notice, texts.series_gone
    if notice == "cancelled" and any(date.status in LIVE for date in dates):
        return notice, texts.uninvited[bool(due.series_id)]
    ids = {date.id for date in dates}
    others = [date for date in attended if date.id not in ids]
    if notice == "invited" and "restored" not in changes.kinds:
        changes = additions(state, dates, others)
    elif notice == "cancelled":
        changes = Changes()
    if changes.kinds:
        notice = "updated"
    if changes == Changes(("time-zone",)):
        opening = ""  # The meeting itself has not changed.
    elif "restored" in changes.kinds:
        opening = texts.restored
    elif notice == "cancelled" and others and len(dates) == 1:
        opening = texts.date_cancelled
    elif due.series_id:
        opening = texts.series_openings[notice]
    else:
        opening = texts.openings[notice]
    words = in_words(state, reader, changes, dates, others, at_ms=due.at_ms)
    return notice, f"{opening} {words}".strip()


def _alert(
    alert: Alert, reader_id: str, state: State, reader: Reader, opt_out: Fact | None
) -> MailContent | None:
    """Build the one email about all the reader's bookings and meetings whose seats are unavailable. A series is one row."""
    texts = _WORDS[reader.language]
    stored = filter(None, map(state.bookings.by_id.get, dict.fromkeys(alert.booking_ids)))
    groups: dict[str, list[Booking]] = {}
    places = (troubled_place(state, date) for date in stored if date.status in LIVE)
    for date in sorted(places, key=lambda date: date.start_cell):
        groups.setdefault((state.series.of(date) or date).id, []).append(date)
    if not groups:
        return None
    reason = (Fact(texts.reason, plain(alert.reason)),) if alert.reason else ()
    first = min(groups.values(), key=lambda dates: dates[0].user_id != reader_id)
    if first[0].user_id == reader_id:
        email = about(BookingAffected(first[0], alert.reason, 0), state, reader, first)
    else:
        summary, facts = _summary(state, reader, first, title_of(state, first[0]), reader_id)
        subject, opening = texts.affected
        cause = cause_of(state, reader, first)
        email = MailContent(
            reader.language,
            subject.format(what=summary),
            opening,
            (*facts, *reason, *(Fact(*row) for row in (cause.rows if cause else ()))),
            not_me=opt_out,
            booking_id=first[0].id,
        )
    more = sum(map(len, groups.values())) - len(first) + alert.more
    if email is None or not more:
        return email
    rows = []
    for dates in groups.values():
        schedule = schedule_of(state, reader, dates)
        names = title_of(state, schedule.usual), place_of(state, schedule.usual)
        rows.append(Fact(" · ".join(filter(None, names)), plain(schedule.text)))
    return replace(
        email,
        subject=texts.and_more.format(usual=email.subject, more=more),
        opening=f"{email.opening} {texts.all_affected}",
        facts=(*reason, *rows),
        booking_id="",
    )


def meeting_calendar(event: InvitationEvent, state: State) -> CalendarPart | SeriesPart | None:
    """Return the calendar part with the invitation or its cancellation. A cancellation may affect only this attendee."""
    due = _as_due(event)
    revision = due.booking.revision
    is_cancelled = due.notice == "cancelled"
    dates = listed_dates(state, due)
    title = _visible_title(due, state)
    if not dates or due.alert is not None:
        return None
    if not due.series_id:
        return calendars.booking_part(state, due.booking, due.at_ms, title=title, uninvites=is_cancelled)
    series = state.series.by_id.get(due.series_id)
    cancelled = []
    changed_ids = set()
    if is_cancelled:
        cancelled = [
            calendars.booking_part(state, date, due.at_ms, title=title, uninvites=True) for date in dates
        ]
    else:
        changed_ids = {date.id for date in dates}
    if series is None or due.pattern is None:  # The series' owner has been erased.
        return calendars.whole_cancellation(cancelled[0], due.series_id, revision) if cancelled else None
    return calendars.series_part(
        state,
        series,
        pattern=due.pattern,
        dates=attended_dates(state, due),
        changed_ids=changed_ids,
        cancelled=cancelled,
        revision=revision,
        at_ms=due.at_ms,
    )


def _as_due(event: InvitationEvent) -> InvitationDue:
    if isinstance(event, InvitationDue):
        return event
    return InvitationDue(event.booking, event.user_id, event.number, event.notice, event.at_ms)


def _visible_title(due: InvitationDue, state: State) -> str:
    """Return the meeting's title, or "" for a removed attendee if the title has changed since the event."""
    entry = entry_of(state, due.booking, due.number)
    is_listed = due.user_id == due.booking.user_id or (entry is not None and entry.status != "removed")
    is_unchanged = due.title_checksum == title_checksum(state, due.booking)
    return title_of(state, due.booking) if is_listed or is_unchanged else ""


def _summary(
    state: State,
    reader: Reader,
    dates: Sequence[Booking],
    title: str,
    reader_id: str,
    *,
    people: bool = False,
) -> tuple[str, tuple[Fact, ...]]:
    """Return the meeting's description for a subject line, and its table rows. Attendees are named only to registered users (`reader_id`)."""
    first = dates[0]
    headline, time, usual = schedule_of(state, reader, dates)
    location = place_of(state, usual)
    organiser = ""
    if reader_id or is_admitted(state, first.user_id):
        organiser = _user_name(state, first.user_id)
    attendees = [entry for entry in attendees_of(state, first) if people and entry.status == "invited"]
    headcount = ""
    names = ""
    if reader_id:
        contacts = Contacts(state, reader_id)
        names = ", ".join(
            entry.name or _attendee_name(state, contacts, entry.user_id, first) for entry in attendees
        )
    elif attendees:
        headcount = str(len(attendees) + 1)
    values = title, location, time, organiser, headcount, names
    rows = zip(_WORDS[reader.language].facts, values, strict=True)
    short_time = headline if len(dates) > 1 else time
    summary = f"{title or location} · {short_time}"
    return summary, tuple(Fact(name, plain(value)) for name, value in rows if value)


def guest_facts(state: State, reader: Reader, dates: Sequence[Booking]) -> tuple[Fact, ...]:
    """Return the table rows that describe a meeting to a guest. `dates` are sorted by start."""
    facts = _summary(state, reader, dates, title_of(state, dates[0]), "")[1]
    space = state.spaces.by_id.get(dates[0].space_id)
    return with_address(MailContent(reader.language, subject="", opening="", facts=facts), space).facts


def _declined(event: AttendeeDeclined, state: State, reader: Reader) -> MailContent:
    texts = _WORDS[reader.language]
    booking = event.booking
    entry = entry_of(state, booking, event.number)
    dates = [booking]
    if entry is not None and event.others:
        remaining = remaining_dates(state, ApplyContext(0, event.at_ms), booking, entry)
        declined = (
            state.bookings.by_id[date.booking_id] for date, own in remaining if own.status == "declined"
        )
        dates = sorted(declined, key=lambda date: date.start_cell) or dates
    guest_name = entry.name if entry else ""
    member_name = _attendee_name(state, Contacts(state, booking.user_id), event.user_id, booking)
    name = plain(member_name or guest_name) or texts.unnamed
    summary, facts = _summary(state, reader, dates, title_of(state, booking), booking.user_id, people=True)
    subject, opening = texts.declined
    if event.others:
        opening = texts.declined_series
    return MailContent(
        reader.language,
        subject.format(who=name, what=summary),
        opening.format(who=name),
        facts,
        booking_id=booking.id,
    )


def _attendee_name(state: State, contacts: Contacts, user_id: str, booking: Booking) -> str:
    user = state.accounts.users.get(user_id)
    return "" if user is None else contacts.name_in_meeting(user, booking.user_id)


def _user_name(state: State, user_id: str) -> str:
    user = state.accounts.users.get(user_id)
    return "" if user is None else user.display_name or user.login
