"""Tests of the email for each event in both languages. An independent parser must accept each email, and user input must not
inject headers or markup.
"""

import random
from dataclasses import replace
from datetime import UTC, datetime
from email import message_from_bytes
from email.header import decode_header, make_header
from email.headerregistry import Address
from email.utils import parseaddr
from textwrap import wrap

import pytest
from msgspec import structs

from deskraft.node.delivery.icalendar import uid_of
from deskraft.node.delivery.localization import Language, Reader
from deskraft.node.delivery.mail import content as mail_content
from deskraft.node.delivery.mail.calendars import booking_part
from deskraft.node.delivery.mail.content import MailContent
from deskraft.node.delivery.mail.layout import html_of, plain_of
from deskraft.node.delivery.mail.mime import mail_of
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.booking.approval.model import BookingApproved, BookingDeclined, BookingRequested
from deskraft.statemachine.booking.bookings.model import (
    Booking,
    BookingAffected,
    BookingCancelled,
    SeatBooked,
)
from deskraft.statemachine.booking.checkin.model import (
    BookingCheckedIn,
    BookingReleased,
    CheckInRule,
    PendingCheckIn,
)
from deskraft.statemachine.booking.moves.model import BookingMoved
from deskraft.statemachine.booking.waitlist.model import WaiterPromoted
from deskraft.statemachine.cluster.organisation.model import Logo
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.record import CELL_MS
from deskraft.statemachine.spaces.spaces.model import Seat, Space
from deskraft.statemachine.state import State
from scripts.tools.seeds import seed_of_run
from scripts.tools.servers.mail_server import Received, received
from tests.node.transports.support.mail import BRAND, SENDER

SPACE = Space("hq", "Коворкинг на Мясницкой", "Europe/Moscow", 480, 1320, 60, (Seat("A1", "Стол 1"),), "1.0")
START_CELL = int(datetime(2030, 12, 2, 7, tzinfo=UTC).timestamp()) // 300
START_MS = START_CELL * CELL_MS
BOOKED_MS = START_MS - 86_400_000
BOOKING = Booking("b-1", "hq", "A1", "ann", START_CELL, START_CELL + 24, "confirmed", BOOKED_MS, 0, "70.1")
CANCELLED = structs.replace(BOOKING, status="cancelled", cancelled_at_ms=BOOKED_MS + 1, revision="80.0")
RELEASED = structs.replace(BOOKING, status="released", cancelled_at_ms=BOOKED_MS + 1, revision="81.0")
REQUESTED = structs.replace(BOOKING, status="requested")
DECLINED = structs.replace(BOOKING, status="declined", cancelled_at_ms=BOOKED_MS + 1, revision="82.0")
MOVED = structs.replace(BOOKING, start_cell=START_CELL + 24, end_cell=START_CELL + 36, revision="75.0")
TO = "ann@example.com"


def world(space: Space = SPACE) -> State:
    state = State()
    state.spaces.by_id[space.id] = space
    state.bookings.by_id[BOOKING.id] = BOOKING
    return state


def email_about(event: Event, language: Language, state: State | None = None) -> MailContent:
    email = mail_content.about(event, state or world(), Reader(language))
    assert email is not None
    return mail_content.with_footer(email, "https://desk.example.org")


def mailed(email: MailContent, booking: Booking | None = None, state: State | None = None) -> Received:
    """Serialise the email, check its line lengths and line endings, and return it as read by an independent parser."""
    part = None if booking is None else booking_part(state or world(), booking, BOOKED_MS)
    data = mail_of(email, SENDER, TO, "70.1.5", BOOKED_MS, thread="booking.b-1", calendar=part)
    assert all(len(line) <= 998 for line in data.split(b"\r\n")) and data.isascii()
    assert data.replace(b"\r\n", b"").count(b"\n") == data.replace(b"\r\n", b"").count(b"\r") == 0
    return received(SENDER.addr_spec, TO, data)


TABLE_RU = (
    "Где: Коворкинг на Мясницкой, Стол 1\n"
    "Когда: понедельник, 2 декабря 2030 г., 10:00–12:00 (Москва, UTC+3)\n"
    "Длительность: 2 часа\n"
    "Номер брони: b-1"
)
TABLE_EN = (
    "Where: Коворкинг на Мясницкой, Стол 1\n"
    "When: Monday, 2 December 2030, 10:00–12:00 (Moscow, UTC+3)\n"
    "Duration: 2 hours\n"
    "Booking ID: b-1"
)
END_RU = (
    "Открыть бронь: https://desk.example.org/#/booking?id=b-1\n\n-- \nKanal Hub\n"
    "Вы получили это письмо, потому что включили уведомления. "
    "Настроить или отключить их можно в аккаунте.\n"
)
END_EN = (
    "Open the booking: https://desk.example.org/#/booking?id=b-1\n\n-- \nKanal Hub\n"
    "You received this email because you turned on notifications. "
    "You can manage them or unsubscribe in your account.\n"
)
WHAT_RU = "Стол 1, Коворкинг на Мясницкой · 2 декабря 2030 г., 10:00 (UTC+3)"
WHAT_EN = "Стол 1, Коворкинг на Мясницкой · 2 December 2030, 10:00 (UTC+3)"


@pytest.mark.parametrize(
    ("event", "russian", "english"),
    [
        (
            SeatBooked(BOOKING, 5),
            (f"Забронировано: {WHAT_RU}", "Место забронировано.", TABLE_RU),
            (f"Booked: {WHAT_EN}", "Your desk is booked.", TABLE_EN),
        ),
        (
            BookingRequested(REQUESTED, 5),
            (
                f"Ждёт подтверждения: {WHAT_RU}",
                "Вашу бронь должен подтвердить сотрудник. До его ответа место остаётся за вами.",
                TABLE_RU,
            ),
            (
                f"Waiting for approval: {WHAT_EN}",
                "Your booking needs staff approval. We will hold the desk in the meantime.",
                TABLE_EN,
            ),
        ),
        (
            BookingApproved(BOOKING, "clerk", 5),
            (f"Подтверждено: {WHAT_RU}", "Ваша бронь подтверждена.", TABLE_RU),
            (f"Approved: {WHAT_EN}", "Your booking has been approved.", TABLE_EN),
        ),
        (
            BookingDeclined(DECLINED, "clerk", 5, "a workshop"),
            (
                f"Отклонено: {WHAT_RU}",
                "Сотрудник отклонил вашу бронь.",
                f"{TABLE_RU}\nПричина: a workshop",
            ),
            (
                f"Declined: {WHAT_EN}",
                "A staff member declined your booking.",
                f"{TABLE_EN}\nReason: a workshop",
            ),
        ),
        (
            BookingDeclined(DECLINED, "", 5),
            (
                f"Отклонено: {WHAT_RU}",
                "Заявку не подтвердили вовремя, поэтому бронь снята.",
                TABLE_RU,
            ),
            (
                f"Declined: {WHAT_EN}",
                "Your request expired before it was approved, so the desk was released.",
                TABLE_EN,
            ),
        ),
        (
            SeatBooked(BOOKING, 5, "clerk"),
            (f"Забронировано: {WHAT_RU}", "Сотрудник забронировал для вас место.", TABLE_RU),
            (f"Booked: {WHAT_EN}", "A staff member booked this desk for you.", TABLE_EN),
        ),
        (
            BookingCancelled(CANCELLED, "ann", 5),
            (f"Отменено: {WHAT_RU}", "Вы отменили бронь.", TABLE_RU),
            (f"Cancelled: {WHAT_EN}", "You cancelled your booking.", TABLE_EN),
        ),
        (
            BookingCancelled(CANCELLED, "root", 5, "Ремонт\r\nBcc: eve@example.com"),
            (
                f"Отменено: {WHAT_RU}",
                "Сотрудник отменил вашу бронь.",
                f"{TABLE_RU}\nПричина: Ремонт Bcc: eve@example.com",
            ),
            (
                f"Cancelled: {WHAT_EN}",
                "A staff member cancelled your booking.",
                f"{TABLE_EN}\nReason: Ремонт Bcc: eve@example.com",
            ),
        ),
        (
            BookingReleased(RELEASED, 5),
            (
                f"Бронь снята: {WHAT_RU}",
                "Вы не отметились вовремя, поэтому бронь снята.",
                TABLE_RU,
            ),
            (
                f"Released: {WHAT_EN}",
                "You did not check in on time, so your desk was released.",
                TABLE_EN,
            ),
        ),
        (
            BookingAffected(BOOKING, "Санитарный день", 5),
            (
                f"Проверьте бронь: {WHAT_RU}",
                "Во время вашей брони коворкинг будет закрыт или место будет недоступно.",
                f"{TABLE_RU}\nПричина: Санитарный день",
                "Бронь остаётся в силе. В разделе «Мои брони» можно сменить место, перенести или отменить бронь.",
            ),
            (
                f"Please check: {WHAT_EN}",
                "The space will be closed, or your desk out of service, during your booking.",
                f"{TABLE_EN}\nReason: Санитарный день",
                "Your booking still stands. You can switch desks, move it or cancel it in “My bookings”.",
            ),
        ),
        (
            BookingMoved(BOOKING, MOVED, "ann", 5, "ended"),
            (
                f"Завершено досрочно: {WHAT_RU}",
                "Бронь завершена досрочно. Оставшееся время могут занять другие.",
                TABLE_RU,
                "Было:\nГде: Коворкинг на Мясницкой, Стол 1\nКогда: понедельник, 2 декабря 2030 г., 12:00–13:00 (Москва, UTC+3)",
            ),
            (
                f"Ended early: {WHAT_EN}",
                "Your booking was ended early. The desk is now available to others.",
                TABLE_EN,
                "Before:\nWhere: Коворкинг на Мясницкой, Стол 1\nWhen: Monday, 2 December 2030, 12:00–13:00 (Moscow, UTC+3)",
            ),
        ),
        (
            BookingMoved(BOOKING, MOVED, "", 5, "declined"),
            (
                f"Изменение отклонено: {WHAT_RU}",
                "Изменение не подтвердили вовремя. Прежняя бронь остаётся в силе.",
                TABLE_RU,
            ),
            (
                f"Change declined: {WHAT_EN}",
                "The change was not approved in time. Your original booking still stands.",
                TABLE_EN,
            ),
        ),
        (
            BookingMoved(BOOKING, MOVED, "root", 5),
            (
                f"Перенесено: {WHAT_RU}",
                "Сотрудник перенёс вашу бронь.",
                TABLE_RU,
                "Было:\nГде: Коворкинг на Мясницкой, Стол 1\nКогда: понедельник, 2 декабря 2030 г., 12:00–13:00 (Москва, UTC+3)",
            ),
            (
                f"Moved: {WHAT_EN}",
                "A staff member moved your booking.",
                TABLE_EN,
                "Before:\nWhere: Коворкинг на Мясницкой, Стол 1\nWhen: Monday, 2 December 2030, 12:00–13:00 (Moscow, UTC+3)",
            ),
        ),
    ],
    ids=lambda value: type(value).__name__,
)
def test_event_email_has_expected_text_in_both_languages(
    event: Event, russian: tuple[str, ...], english: tuple[str, ...]
) -> None:
    for language, expected, end in (("ru", russian, END_RU), ("en", english, END_EN)):
        email = email_about(event, language)  # type: ignore[arg-type]  # `language` is "ru" or "en".
        subject, *blocks = expected
        assert email.subject == subject
        assert plain_of(email, BRAND) == "\n\n".join([*blocks, end])
        mail = mailed(email)
        assert mail.message["Subject"] == subject
        assert mail.body("plain") == "\n\n".join([*blocks, end])
        repeated = mail.body("html")
        for fact in email.facts:
            assert f">{fact.value}</span></p>" in repeated
        assert (
            f'<html lang="{language}">' in repeated
            and '<a href="https://desk.example.org/#/booking?id=b-1"' in repeated
        )


def test_emails_for_self_moved_booking_and_booking_from_waitlist_have_own_wording() -> None:
    own = BookingMoved(BOOKING, MOVED, "ann", 5)
    assert [email_about(own, each).opening for each in ("ru", "en")] == [
        "Вы перенесли бронь.",
        "You moved your booking.",
    ]
    promoted = WaiterPromoted(None, BOOKING, 5)  # type: ignore[arg-type]  # The email does not use the waitlist entry.
    assert email_about(promoted, "en").subject == f"The desk is yours: {WHAT_EN}"
    assert (
        email_about(promoted, "ru").opening
        == "Место, которое вы ждали, освободилось и забронировано для вас."
    )
    asked = WaiterPromoted(None, REQUESTED, 5)  # type: ignore[arg-type]  # The email does not use the waitlist entry.
    assert email_about(asked, "en").subject == f"Waiting for approval: {WHAT_EN}"
    assert email_about(asked, "en").opening.startswith(
        "A desk you were waiting for opened up. The booking needs staff approval"
    )


def test_email_does_not_attribute_action_by_users_delegate_to_staff() -> None:
    state = world()
    state.accounts.put_choices(OwnChoices("ann", deputies=("bob",)))
    events = (
        SeatBooked(BOOKING, 5, "bob"),
        BookingMoved(BOOKING, MOVED, "bob", 5),
        BookingCancelled(CANCELLED, "bob", 5, ""),
    )
    for event in events:
        emails = (
            mail_content.about(event, state, Reader("en")),
            mail_content.about(event, state, Reader("ru")),
        )
        english, russian = (email.opening for email in emails if email is not None)
        assert english.endswith(" by someone you authorised.")
        assert russian.endswith("человек, которому вы доверили бронирование.")


def test_check_in_event_produces_no_email() -> None:
    assert mail_content.about(BookingCheckedIn(BOOKING, "ann", 5), world(), Reader("en")) is None


def test_reminder_gives_time_until_start_and_check_in_window() -> None:
    state = world()
    for before_minutes, english, russian in (
        (60, "in 1 hour", "через 1 час"),
        (21, "in 21 minutes", "через 21 минуту"),
        (24 * 60, "in 1 day", "через 1 день"),
    ):
        now_ms = START_MS - before_minutes * 60_000
        for language, response in (
            ("en", f"Your booking starts {english}."),
            ("ru", f"Ваша бронь начнётся {russian}."),
        ):
            email = mail_content.reminding(BOOKING, state, Reader(language), now_ms)  # type: ignore[arg-type]  # `language` is "ru" or "en".
            assert email is not None and email.opening == response and not email.remarks
    state.check_ins.put_rule(CheckInRule(BOOKING.space_id, 20, "1.0"))
    state.check_ins.expected[BOOKING.id] = PendingCheckIn(BOOKING.id, START_MS + 20 * 60_000)
    email = mail_content.reminding(BOOKING, state, Reader("en"), START_MS + 1)
    assert email is not None and email.opening == "Your booking has started."
    assert email.remarks == (
        "Check in on time, or your booking will be released: Monday, 2 December 2030, 09:45–10:20 (Moscow, UTC+3)",
    )
    assert email_about(SeatBooked(BOOKING, START_MS - 1), "en", state).remarks == email.remarks


def test_no_reminder_for_ended_cancelled_changed_or_deleted_booking() -> None:
    state = world()
    assert mail_content.reminding(BOOKING, state, Reader("en"), BOOKING.end_cell * CELL_MS) is None
    for other in (CANCELLED, structs.replace(BOOKING, revision="90.0")):
        state.bookings.by_id[BOOKING.id] = other
        assert mail_content.reminding(BOOKING, state, Reader("en"), BOOKED_MS) is None
    del state.bookings.by_id[BOOKING.id]
    assert mail_content.reminding(BOOKING, state, Reader("en"), BOOKED_MS) is None


def test_confirmation_code_email_contains_no_user_supplied_text() -> None:
    email = mail_content.with_footer(mail_content.with_code("en", "7K2M9-QX4TD"), "https://desk.example.org")
    assert plain_of(email, BRAND) == (
        "Use this code to confirm your address and get emails about your desk bookings:\n\n    7K2M9-QX4TD\n\n"
        "Enter it in your account under “Email notifications”, or run: deskraft notifications confirm 7K2M9-QX4TD\n\n"
        "If you did not request this, ignore this email. You will not be subscribed.\n\n-- \nKanal Hub\n"
    )
    assert "<strong>7K2M9-QX4TD</strong>" in html_of(email, BRAND, "")
    assert mail_content.with_code("en", "x", "", "https://a.example/d").page == (
        "Enter the code",
        "https://a.example/d/#/account?part=notifications",
    )
    assert mail_content.with_code("ru", "7K2M9-QX4TD").subject == "Ваш код: 7K2M9-QX4TD"
    assert not mailed(email).has_event


def test_notification_has_expected_headers_and_mime_parts() -> None:
    mail = mailed(email_about(SeatBooked(BOOKING, 5), "ru"), BOOKING)
    message = mail.message
    assert str(message["From"]) == '"Дески, Инк." <desk@example.org>' and message["To"] == TO
    assert message["Message-ID"] == "<70.1.5.demo.deskraft@example.org>"
    assert message["References"] == "<booking.b-1.demo.deskraft@example.org>"
    assert message["Auto-Submitted"] == "auto-generated"
    assert message["Date"].datetime == datetime.fromtimestamp(BOOKED_MS // 1000, UTC)
    assert message["Content-Language"] == "ru"
    kinds = [part.get_content_type() for part in message.walk()]
    assert kinds == [
        "multipart/mixed", "multipart/alternative", "text/plain", "text/html", "text/calendar", "application/ics",
    ]  # fmt: skip


@pytest.mark.parametrize("length", [11, 19, 41, 63, 180])
def test_long_ids_and_addresses_are_neither_encoded_nor_folded(length: int) -> None:
    domain = ".".join(wrap("d" * (length - 4), 60)) + ".org"
    brand = BRAND._replace(logo=Logo("image/png", 80, 40, bytes(200)))
    sender = replace(SENDER, address=Address("Desk", "desk", domain), brand=brand)
    recipient, thread = f"{'a' * 64}@{domain}", "booking.01920f3e-7c1a-7b52-9d44-5f0c2a6e8b17"
    email = email_about(SeatBooked(BOOKING, 5), "en")
    data = mail_of(email, sender, recipient, f"70.1.{BOOKED_MS}", BOOKED_MS, thread=thread)
    lines = data.decode().split("\r\n")
    assert f"To: {recipient}" in lines
    assert f"Message-ID: <70.1.{BOOKED_MS}.demo.deskraft@{domain}>" in lines
    assert f"References: <{thread}.demo.deskraft@{domain}>" in lines
    assert f"Content-ID: <logo.70.1.{BOOKED_MS}.demo.deskraft@{domain}>" in lines
    # Quoted-printable and base64 bodies must keep their short lines (RFC 2045, 6.7 and 6.8).
    bodies = [part.get_payload() for part in message_from_bytes(data).walk() if not part.is_multipart()]
    assert max(len(line) for body in bodies for line in body.splitlines()) <= 78


@pytest.mark.parametrize(("length", "is_plain"), [(66, True), (67, False)])
def test_ascii_subject_is_encoded_only_when_its_line_is_too_long(length: int, is_plain: bool) -> None:
    email = replace(email_about(SeatBooked(BOOKING, 5), "en"), subject="x" * length)
    data = mail_of(email, SENDER, TO, "70.1.5", BOOKED_MS)
    assert (f"\r\nSubject: {email.subject}\r\n".encode() in data) == is_plain
    assert mailed(email).message["Subject"] == email.subject


def test_calendar_invitation_and_cancellation_refer_to_same_event() -> None:
    request = mailed(email_about(SeatBooked(BOOKING, 5), "ru"), BOOKING).event
    assert (request["METHOD"], request["STATUS"]) == ("REQUEST", "CONFIRMED")
    assert request["UID"] == uid_of("b-1", "demo")
    assert (request["DTSTART"].dt, request["DTEND"].dt) == (
        datetime(2030, 12, 2, 7, tzinfo=UTC),
        datetime(2030, 12, 2, 9, tzinfo=UTC),
    )
    assert request["SUMMARY"] == "Стол 1 – Коворкинг на Мясницкой"
    assert (
        request["ORGANIZER"] == "mailto:desk@example.org"
        and request["ORGANIZER"].params["CN"] == "Дески, Инк."
    )
    assert request["ATTENDEE"] == "mailto:ann@example.com"
    assert (request["ATTENDEE"].params["PARTSTAT"], request["ATTENDEE"].params["RSVP"]) == (
        "ACCEPTED",
        "FALSE",
    )
    for gone, event in (
        (CANCELLED, BookingCancelled(CANCELLED, "ann", 6)),
        (RELEASED, BookingReleased(RELEASED, 6)),
    ):
        cancel = mailed(email_about(event, "ru"), gone).event
        assert (cancel["METHOD"], cancel["STATUS"]) == ("CANCEL", "CANCELLED")
        assert cancel["UID"] == request["UID"] and cancel["ORGANIZER"] == request["ORGANIZER"]
        assert cancel["SEQUENCE"] > request["SEQUENCE"]


NASTY = "aЖ漢😀,;:\\\"'<>&=?_{}%\r\n\t\0\x7f\u2028\u202e @"


@pytest.mark.system
def test_hostile_names_cannot_inject_headers_or_html() -> None:
    """For any space name, seat label and reason, the email has the same headers and structure, and each value stays on one line."""
    rng = random.Random(seed_of_run())
    usual = [name for name, _ in mailed(email_about(SeatBooked(BOOKING, 5), "en"), BOOKING).message.items()]
    for _ in range(150):
        name, label, reason = (
            "".join(rng.choice(NASTY) for _ in range(rng.randrange(1, 130))) for _ in range(3)
        )
        state = world(structs.replace(SPACE, name=name, seats=(Seat("A1", label),)))
        email = email_about(BookingCancelled(CANCELLED, "root", 5, reason), "en", state)
        clean = [email.subject, *(fact.value for fact in email.facts)]
        assert all(each.isprintable() for each in clean), clean
        mail = mailed(email, CANCELLED, state)
        assert [each for each, _ in mail.message.items()] == usual
        assert mail.message["Subject"] == email.subject
        assert email.facts[0].value in mail.body("plain")
        html = mail.body("html")
        assert html.count("<br><span>") == len(email.facts) and "<script" not in html
        assert mail.event["STATUS"] == "CANCELLED"


@pytest.mark.parametrize(
    "address", ["ann@example.com\r\nBcc: eve@example.com", "a@b\n", "ann", "a b@example.com"]
)
def test_invalid_recipient_address_raises_value_error(address: str) -> None:
    with pytest.raises(ValueError):
        mail_of(mail_content.with_code("en", "x"), SENDER, address, "1.0.0", 0)


@pytest.mark.parametrize(
    "name",
    [
        "Desk",
        'Desk "on", Ltd. <x@y>',
        "Д" * 90,
        "Коворкинг на Мясницкой, 20 «у (трёх) дубов» <eve@example.com>; и ещё слова",
        "=?utf-8?q?x?=",
    ],
)
def test_sender_display_name_round_trips(name: str) -> None:
    sender = replace(SENDER, address=Address(name, "desk", "example.org"))
    data = mail_of(mail_content.with_code("ru", "x"), sender, TO, "1.0.0", 0)
    # Use the legacy email parser, because the newer parser inserts spaces between encoded words (CPython issue 92081).
    phrase, address = parseaddr(message_from_bytes(data)["From"])
    assert (str(make_header(decode_header(phrase))), address) == (name, "desk@example.org")
    (parsed,) = received("", TO, data).message["From"].addresses
    assert parsed.addr_spec == "desk@example.org"


def test_sender_name_with_line_break_is_rejected() -> None:
    with pytest.raises(ValueError):
        replace(SENDER, address=Address("Desk\r\nBcc: eve@example.com", "desk", "example.org"))
