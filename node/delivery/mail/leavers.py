"""The email that tells an administrator whose desks will be freed because their memberships have ended."""

from datetime import date
from heapq import nlargest
from typing import NamedTuple

from deskraft.node.delivery import localization
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.content import Fact, MailContent, plain
from deskraft.statemachine.accounts.departures import desks
from deskraft.statemachine.accounts.departures.model import Departure
from deskraft.statemachine.state import State

_LEAVERS_SHOWN = 20


class _Words(NamedTuple):
    subject: str
    opening: str
    leaver: str
    if_wrong: str
    meetings: str
    open_people: str


_WORDS: dict[Language, _Words] = {
    "en": _Words(
        subject="Leavers whose desks will be freed: {count}",
        opening="These people's memberships have ended, and their accounts are blocked. Seven days after the block, "
        "their desk bookings after the last day are cancelled and refunded, and their fixed desks end.",
        leaver="last day {day}; desk bookings: {bookings}, fixed desks: {desks}, meetings: {meetings}",
        if_wrong="If somebody has not left, unblock the account within those days, and nothing is lost.",
        meetings="Their later meetings stay, and may be invoiced. Hand them over or cancel them on the person's page.",
        open_people="Open People",
    ),
    "ru": _Words(
        subject="Ушедшие, чьи места освободятся: {count}",
        opening="У этих людей прошёл последний день, и их аккаунты заблокированы. Через семь дней после блокировки "
        "их брони мест после последнего дня будут отменены с возвратом, а закреплённые места освободятся.",
        leaver="последний день — {day}; броней мест: {bookings}, закреплённых мест: {desks}, встреч: {meetings}",
        if_wrong="Если человек не ушёл, разблокируйте аккаунт за эти дни, и ничего не пропадёт.",
        meetings="Их встречи после последнего дня остаются и могут попасть в счёт. Передайте или отмените их на странице человека.",
        open_people="Открыть список людей",
    ),
}


def leavers_blocked(state: State, language: Language) -> MailContent | None:
    """Build the notice, with the latest leavers first. Return None if no leaver's desks are held any more."""
    texts = _WORDS[language]
    departures = [state.departures.by_user[user_id] for user_id in state.departures.holding]
    if not departures:
        return None
    latest = nlargest(_LEAVERS_SHOWN, departures, key=lambda each: (each.last_day, each.due_ms, each.user_id))
    return MailContent(
        language,
        subject=texts.subject.format(count=len(departures)),
        opening=texts.opening,
        facts=tuple(_fact(state, language, departure) for departure in latest),
        remarks=(texts.if_wrong, texts.meetings),
        page=Fact(texts.open_people, "#/admin/people"),
    )


def _fact(state: State, language: Language, departure: Departure) -> Fact:
    user = state.accounts.users[departure.user_id]
    text = _WORDS[language].leaver.format(
        day=localization.day(language, date.fromordinal(departure.last_day)),
        bookings=len(desks.bookings_after(state, user.id, departure.last_day)),
        desks=len(desks.fixed_desks_after(state, user.id, departure.last_day)),
        meetings=len(desks.meetings_after(state, user.id, departure.last_day)),
    )
    return Fact(plain(user.display_name or user.login), text)
