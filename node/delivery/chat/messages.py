"""Formats a booking event as one line in the payload format of a chat webhook.

Everyone in the chat can read the line, so it gives the seat and time but never the user. Space and seat names are user input,
so characters that a chat treats as markup are escaped.
"""

import re
from typing import Any
from urllib.parse import parse_qs, urlsplit

from deskraft.node.delivery import localization
from deskraft.node.delivery.icalendar import label_of
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail.content import plain
from deskraft.node.delivery.visits import as_early_end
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
_MARKS = re.compile(r"([\\`*_{}\[\]()#+.!|~<>@-])")  # Characters that start Markdown formatting or a mention.


def has_message(event: Event) -> bool:
    """Return whether a chat message exists for this type of event."""
    return type(event) in _WORDS


def line_about(event: Event, state: State, language: Language) -> str | None:
    """Return the chat message for an event, or None if the event has none."""
    event = as_early_end(state, event)
    labels = _WORDS.get(type(event))
    booking: Booking | None = getattr(event, "booking", None)
    if labels is None or booking is None:
        return None
    if isinstance(event, BookingMoved) and event.cause == "time-zone":
        return None  # The local time is unchanged, and a whole office's bookings would flood the chat.
    if isinstance(event, BookingMoved) and event.cause:
        labels = _CAUSES[event.cause]
    elif isinstance(event, BookingMoved) and booking.status == "requested":
        labels = _WORDS[BookingRequested]
    line = f"{labels[language]}: {_place(state, booking, language)}"
    before: Booking | None = getattr(event, "before", None)
    return line if before is None else f"{line} ← {_place(state, before, language)}"


def test_line(language: Language) -> str:
    """Return the text of the test message in this language."""
    return _TEST[language]


def payload_of(chat: Chat, line: str, url: str) -> dict[str, Any]:
    """Return the JSON payload for a chat's incoming webhook. Telegram uses a bot's `sendMessage`, with `chat_id` taken from the URL."""
    match chat:
        case "slack":
            return {"text": line.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")}
        # Mattermost detects mentions after unescaping, so a zero-width space must follow each @.
        case "mattermost":
            return {"text": _MARKS.sub(r"\\\1", line).replace("@", "@\N{ZERO WIDTH SPACE}")}
        case "telegram":
            chats = parse_qs(urlsplit(url).query).get("chat_id", [""])
            return {"chat_id": chats[0], "text": line}
    card = {
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.2",
        # Use a TextRun, which is plain text. A TextBlock is Markdown, and mobile clients show most of its escapes as backslashes.
        "body": [{"type": "RichTextBlock", "inlines": [{"type": "TextRun", "text": line}]}],
    }
    attachment = {"contentType": "application/vnd.microsoft.card.adaptive", "content": card}
    return {"type": "message", "attachments": [attachment]}


def _place(state: State, booking: Booking, language: Language) -> str:
    space = state.spaces.by_id.get(booking.space_id)
    when = localization.when(Reader(language), booking, space.timezone if space else "UTC")
    name = plain(space.name if space else booking.space_id)
    return f"{plain(label_of(state, booking.space_id, booking.seat_id))}, {name} · {when}"
