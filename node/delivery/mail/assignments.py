"""Emails to the holder of a fixed desk."""

from datetime import date
from typing import NamedTuple

from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language, Reader, dates, weekdays
from deskraft.node.delivery.mail.content import Fact, MailContent, plain
from deskraft.node.delivery.mail.disruptions import closure_rows, outage_row
from deskraft.node.delivery.mail.wording import WORDS
from deskraft.statemachine import gates
from deskraft.statemachine.booking.assignments.model import (
    EVERY_WEEKDAY,
    NO_END,
    AssignmentAffected,
    AssignmentChange,
    AssignmentChanged,
)
from deskraft.statemachine.booking.passes.tariff import Tariff
from deskraft.statemachine.spaces.spaces.model import Space
from deskraft.statemachine.state import State


class _Words(NamedTuple):
    # The subject line and the opening sentence for each kind of change.
    changes: dict[AssignmentChange, tuple[str, str]]
    place: str
    weekdays: str
    first: str
    last: str
    dates: str
    every_day: str
    no_end: str
    hint: str
    affected: str
    closure: str
    outage: str
    outage_with_passes: str
    outage_by_staff: str  # Before FIXED_DESK_PAYS, only a desk that staff book is free.
    still_assigned: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        changes={
            "created": ("Your fixed desk: {place}", "This desk is assigned to you. You do not need to book it or check in."),
            "shortened": ("Your fixed desk has a new last day: {place}", "After this date, others can book the desk."),
            "ended": ("Your fixed desk has ended: {place}", "This desk is no longer assigned to you."),
            "released": ("Days given away: {place}", "Others can book your fixed desk on these dates."),
            "reclaimed": ("Days taken back: {place}", "Your fixed desk is yours again on these dates."),
        },
        place="Where",
        weekdays="Days",
        first="First day",
        last="Last day",
        dates="Dates",
        every_day="Every day",
        no_end="No end date",
        hint="When you are away, you can give days to others in “My bookings”.",
        affected="Please check your fixed desk: {place}",
        closure="The space will be closed, or have shorter hours, on days of your fixed desk.",
        outage="Your fixed desk will be out of service. You can book another desk for that time.",
        outage_with_passes="Your fixed desk will be out of service. Book another one: it is free for that time.",
        outage_by_staff="Your fixed desk will be out of service. Ask the front desk for another one: it is free for that time.",
        still_assigned="The desk stays assigned to you.",
    ),
    "ru": _Words(
        changes={
            "created": ("За вами закреплено место: {place}", "Это место закреплено за вами. Бронировать его и отмечаться не нужно."),
            "shortened": ("Срок закрепления изменён: {place}", "После этой даты место смогут бронировать другие."),
            "ended": ("Место откреплено: {place}", "Это место больше не закреплено за вами."),
            "released": ("Дни отданы: {place}", "В эти дни ваше закреплённое место могут забронировать другие."),
            "reclaimed": ("Дни возвращены: {place}", "В эти дни закреплённое место снова ваше."),
        },
        place="Где",
        weekdays="Дни недели",
        first="Первый день",
        last="Последний день",
        dates="Даты",
        every_day="Каждый день",
        no_end="Бессрочно",
        hint="Если вас не будет, отдайте эти дни другим в разделе «Мои брони».",
        affected="Проверьте закреплённое место: {place}",
        closure="В дни, на которые за вами закреплено место, коворкинг будет закрыт или сократит часы работы.",
        outage="Ваше закреплённое место будет недоступно. На это время можно забронировать другое.",
        outage_with_passes="Ваше закреплённое место будет недоступно. Забронируйте другое: на это время оно бесплатно.",
        outage_by_staff="Ваше закреплённое место будет недоступно. Попросите на ресепшене другое: на это время оно бесплатно.",
        still_assigned="Место остаётся закреплённым за вами.",
    ),
}  # fmt: skip


def assignment_email(event: AssignmentChanged, state: State, language: Language) -> MailContent:
    """Build the email about a change to a fixed desk."""
    texts, desk = _WORDS[language], event.assignment
    space = state.spaces.by_id.get(desk.space_id)
    label = label_of(state, desk.space_id, desk.seat_id)
    location = plain(f"{space.name if space else desk.space_id}, {label}")

    def span(first: int, last: int) -> str:
        return dates(language, date.fromordinal(first), date.fromordinal(last))

    facts = [Fact(texts.place, location), *(Fact(texts.dates, span(*day_range)) for day_range in event.days)]
    if event.what == "created":
        days = texts.every_day if desk.weekdays == EVERY_WEEKDAY else weekdays(language, desk.weekdays)
        facts += Fact(texts.weekdays, days), Fact(texts.first, span(desk.first_day, desk.first_day))
    if event.what in ("created", "shortened"):
        last = texts.no_end if desk.last_day == NO_END else span(desk.last_day, desk.last_day)
        facts.append(Fact(texts.last, last))
    subject, opening = texts.changes[event.what]
    remarks = (texts.hint,) if event.what == "created" else ()
    return MailContent(language, subject.format(place=location), opening, tuple(facts), remarks=remarks)


def disruption_email(event: AssignmentAffected, state: State, reader: Reader) -> MailContent:
    """Build the email about a closure or an outage that takes time from a fixed desk."""
    texts, desk = _WORDS[reader.language], event.assignment
    space = state.spaces.by_id[desk.space_id]
    location = plain(f"{space.name}, {label_of(state, desk.space_id, desk.seat_id)}")
    if event.outage is None:
        opening, rows = texts.closure, closure_rows(state, reader, space, *event.days)
    else:
        free = texts.outage_with_passes if state.version >= gates.FIXED_DESK_PAYS else texts.outage_by_staff
        opening = free if _charges_for_desks(state, desk.user_id, space) else texts.outage
        rows = [outage_row(reader, space, event.outage)]
    if event.reason:
        rows.append((WORDS[reader.language].reason, plain(event.reason)))
    facts = (Fact(texts.place, location), *(Fact(*row) for row in rows))
    subject = texts.affected.format(place=location)
    return MailContent(reader.language, subject, opening, facts, remarks=(texts.still_assigned,))


def _charges_for_desks(state: State, user_id: str, space: Space) -> bool:
    tariff = Tariff(state, user_id, space.id)
    return any(tariff.unit_of(seat.id) not in (None, "room_hour") for seat in space.seats)
