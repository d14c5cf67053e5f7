"""Formats a booking event as one line in the payload format of a chat webhook.

Everybody in the chat reads it, so it says where and when, and never who. Names of spaces and seats come from people: where a chat takes some
characters for more than text they are taken out of that.
"""

from __future__ import annotations

import re
from typing import Any
from urllib.parse import parse_qs, urlsplit

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language
from deskraft.node.delivery.mail.content import plain
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import BookingCheckedIn, BookingReleased
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.delivery.sinks.model import Chat
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State

_WORDS: dict[type, dict[Language, str]] = {
    SeatBooked: {"en": "Booked", "ru": "Забронировано"},
    BookingRequested: {"en": "Waiting for approval", "ru": "Ждёт подтверждения"},
    BookingApproved: {"en": "Approved", "ru": "Подтверждено"},
    BookingDeclined: {"en": "Declined", "ru": "Отклонено"},
    BookingMoved: {"en": "Moved", "ru": "Перенесено"},
    BookingCancelled: {"en": "Cancelled", "ru": "Отменено"},
    BookingReleased: {"en": "No-show, desk released", "ru": "Неявка, место освобождено"},
    BookingAffected: {
        "en": "Booked, but closed or out of service",
        "ru": "Забронировано, но закрыто или недоступно",
    },
    BookingCheckedIn: {"en": "Checked in", "ru": "Отметка о приходе"},
}
_CAUSES: dict[str, dict[Language, str]] = {
    "ended": {"en": "Ended early", "ru": "Завершено досрочно"},
    "declined": {"en": "Change declined", "ru": "Изменение отклонено"},
}
_TEST: dict[Language, str] = {"en": "Deskraft: this is a test.", "ru": "Deskraft: это проверка."}
_MARKS = re.compile(r"([\\`*_{}\[\]()#+.!|~<>@-])")  # of Markdown, and what mentions somebody


def has_message(event: Event) -> bool:
    """Whether there is something to say about an event."""
    return type(event) in _WORDS


def line_about(event: Event, state: State, language: Language) -> str | None:
    """The text that is posted for an event; None when nothing is."""
    words = _WORDS.get(type(event))
    booking: Booking | None = getattr(event, "booking", None)
    if words is None or booking is None:
        return None
    if isinstance(event, BookingMoved) and event.cause:
        words = _CAUSES[event.cause]
    line = f"{words[language]}: {_place(state, booking, language)}"
    before: Booking | None = getattr(event, "before", None)
    return line if before is None else f"{line} ← {_place(state, before, language)}"


def test_line(language: Language) -> str:
    """The test message."""
    return _TEST[language]


def payload_of(chat: Chat, line: str, url: str) -> dict[str, Any]:
    """The JSON that the incoming webhook of a chat takes. That of Telegram is `sendMessage` of a bot, with `chat_id` in its address."""
    match chat:
        case "slack":
            return {"text": line.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
        case "mattermost":  # it finds mentions after unescaping, so the word has to be broken
            return {"text": _MARKS.sub(r"\\\1", line).replace("@", "@\N{ZERO WIDTH SPACE}")}
        case "telegram":
            chats = parse_qs(urlsplit(url).query).get("chat_id", [""])
            return {"chat_id": chats[0], "text": line}
    card = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.2",
        # A TextRun is not Markdown. A TextBlock is, and phones show most of its escapes as backslashes.
        "body": [{"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]}],
    }
    attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "content": card}
    return {"type": "message", "attachments": [attachment]}


def _place(state: State, booking: Booking, language: Language) -> str:
    space = state.spaces.by_id.get(booking.space_id)
    when = localization.when(language, booking, space.timezone if space else "UTC")
    name = plain(space.name if space else booking.space_id)
    return f"{plain(label_of(space, booking.seat_id))}, {name} · {when}"
