"""Tests of the mail transport with the real state machine and a real SMTP server: recipients, wording and absence of duplicates."""

from collections.abc import AsyncIterator

import icalendar
import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.mail import deputy_limit
from deskraft.node.delivery.mail.address_confirmation import RefusalLinks
from deskraft.node.delivery.transports import Delivered, Delivery, Rejected, Retry
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.accounts.choices.model import SetDeputies
from deskraft.statemachine.booking.bookings.model import CancelBooking
from deskraft.statemachine.booking.front_desk.model import BookFor
from deskraft.statemachine.booking.moves.model import MoveBooking
from deskraft.statemachine.booking.waitlist.model import JoinWaitlist
from deskraft.statemachine.delivery.notifications.model import (
    AnnounceReports,
    ConfirmAddress,
    SetNotifications,
)
from deskraft.statemachine.protocol import encode_batch
from deskraft.statemachine.record import CELL_MS
from scripts.tools.model.builders import DAY_MS, FREE_CELL, HOUR, World
from scripts.tools.servers.calendar_client import CalendarClient
from scripts.tools.servers.mail_server import mail_server
from tests.node.transports.support.mail import ALL, SECRET, SINK, Post
from tests.statemachine.support.bookings import book_series, cancel_series, move_series
from tests.statemachine.support.worlds import upgraded

FRIDAYS = "Every Friday, 13:00–14:00, from {} January until 5 February 2027"


@pytest.fixture
async def post() -> AsyncIterator[Post]:
    async with mail_server() as server:
        smtp = Smtp("127.0.0.1", server.port, "none", "Дески <desk@example.org>")
        yield Post(World(), MailTransport("demo", smtp, SECRET), server)


async def test_book_move_and_cancel_emails_share_thread_and_calendar_event(post: Post) -> None:
    await post.listens("ann")
    (booked,) = await post.do(post.world.booking("b1"))
    state = post.world.state
    move = MoveBooking(state.bookings.by_id["b1"].revision, post.world.booking("b1", "A2", FREE_CELL + HOUR))
    (moved,) = await post.do(move)
    (cancelled,) = await post.do(CancelBooking("b1", "it is dark"), "root")
    subjects = [each.message["Subject"] for each in (booked, moved, cancelled)]
    assert subjects == [
        "Booked: A1, HQ · 15 January 2027, 13:00 (UTC+3)",
        "Moved: A2, HQ · 15 January 2027, 14:00 (UTC+3)",
        "Cancelled: A2, HQ · 15 January 2027, 14:00 (UTC+3)",
    ]
    events = [each.event for each in (booked, moved, cancelled)]
    assert [event["METHOD"] for event in events] == ["REQUEST", "REQUEST", "CANCEL"]
    assert len({event["UID"] for event in events}) == 1
    sequences = [event["SEQUENCE"] for event in events]
    assert sequences == sorted(set(sequences))
    assert "Reason: it is dark" in cancelled.body("plain")
    assert "A staff member cancelled your booking." in cancelled.body("html")
    assert len({each.message["Message-ID"] for each in (booked, moved, cancelled)}) == 3
    assert len({each.message["References"] for each in (booked, moved, cancelled)}) == 1
    assert {each.sender for each in post.server.received} == {"desk@example.org"}


async def test_monthly_report_email_summarises_bookings(post: Post) -> None:
    """The report covers January 2027 in the space's time zone, and excludes a booking that starts in February."""
    world = post.world
    assert await post.do(world.booking("b1", "A1", slots=2), "bob") == []
    assert await post.do(world.booking("b2", "A2")) == []
    assert await post.do(world.booking("b3", "A3")) == []
    assert await post.do(CancelBooking("b3")) == []
    first = FREE_CELL + 17 * 24 * HOUR
    assert await post.do(world.booking("b4", "A1", first, grid=world.grid((first, 2)))) == []
    await post.do(SetNotifications("root@example.com", "en", (), 0, "", 12 * 2027), "root")
    await post.do(ConfirmAddress("root@example.com"), "root")
    assert world.do(AnnounceReports(12 * 2027 + 1)).ok
    (mail,) = await post.carry()
    assert (mail.recipient, mail.message["Subject"]) == ("root@example.com", "Monthly report: January 2027")
    assert "HQ: 2 bookings, 2 people, 3 hours; no-shows: 0, cancelled: 1" in mail.body("plain")


async def test_redelivered_email_has_same_message_id(post: Post) -> None:
    await post.listens("ann")
    (first,) = await post.do(post.world.booking("b1"))
    post.world.now_ms += 60_000
    (again,) = await post.carry()
    assert again.message["Message-ID"] == first.message["Message-ID"]


async def test_notifications_are_sent_only_to_confirmed_address(post: Post) -> None:
    (code,) = await post.do(SetNotifications("ann@example.com", "ru", ALL, 60))
    assert code.message["Content-Language"] == "ru" and "Ваш код: " in code.message["Subject"]
    assert await post.do(post.world.booking("b1")) == []
    (again,) = await post.do(SetNotifications("ann@example.com", "en", ALL, 60))
    assert again.message["Message-ID"] != code.message["Message-ID"]
    assert await post.do(ConfirmAddress("ann@example.com")) == []
    (result,) = await post.do(post.world.booking("b2", "A2"))
    assert result.recipient == "ann@example.com"
    assert await post.do(SetNotifications("", "en", ALL, 0)) == []
    assert await post.do(post.world.booking("b3", "A3")) == []


@pytest.mark.parametrize(
    ("page_url", "one_click"), [("https://desk.example.org", True), ("http://127.0.0.1:8001", False)]
)
async def test_confirmation_code_email_has_opt_out_link(post: Post, page_url: str, one_click: bool) -> None:
    """The link appears in the plain and HTML parts, and unbroken in the `List-Unsubscribe` header however long it is."""
    smtp = Smtp("127.0.0.1", post.server.port, "none", "desk@example.org", page_url=page_url)
    post.transport = MailTransport("demo", smtp, SECRET)
    (code,) = await post.do(SetNotifications("ann@example.com", "ru", ALL, 0))
    url = f"{page_url}/not-me/{RefusalLinks(SECRET).of('ann', 'ann@example.com')}"
    assert code.message["List-Unsubscribe"] == f"<{url}>"
    assert code.message["List-Unsubscribe-Post"] == ("List-Unsubscribe=One-Click" if one_click else None)
    assert f"Это не я: {url}" in code.body("plain")
    assert f'<a href="{url}" style="color:#5b6168">Это не я</a>' in code.body("html")
    assert await post.do(ConfirmAddress("ann@example.com")) == []
    (booked,) = await post.do(post.world.booking("b1"))
    assert "List-Unsubscribe" not in booked.message and "/not-me/" not in booked.body("html")


async def test_user_gets_only_subscribed_email_types_and_only_about_own_bookings(post: Post) -> None:
    await post.listens("ann", kinds=("cancelled",))
    assert await post.do(post.world.booking("b1")) == []
    assert len(await post.do(CancelBooking("b1", ""))) == 1
    assert await post.do(post.world.booking("b2"), "bob") == [], "of one's own bookings"


async def test_waitlist_promotion_sends_one_email(post: Post) -> None:
    await post.listens("bob", "ru")
    await post.listens("ann", kinds=("confirmed",))
    assert len(await post.do(post.world.booking("b1"))) == 1
    assert await post.do(JoinWaitlist("w1", post.world.booking("b2")), "bob") == []
    (result,) = await post.do(CancelBooking("b1", ""))
    assert result.recipient == "bob@example.com"
    assert result.message["Subject"] == "Место ваше: A1, HQ · 15 января 2027 г., 13:00 (UTC+3)"
    assert result.event["METHOD"] == "REQUEST"
    assert await post.do(JoinWaitlist("w2", post.world.booking("b3")), "ann") == []
    cancelled, booked = await post.do(CancelBooking("b2", ""), "root")
    assert (cancelled.recipient, booked.recipient) == ("bob@example.com", "ann@example.com")
    assert booked.message["Subject"].startswith("Booked: "), (
        "the user subscribed to bookings, not to promotions"
    )


async def test_reminder_is_sent_at_configured_lead_time(post: Post) -> None:
    await post.listens("ann", kinds=())
    world = post.world
    assert await post.do(SetNotifications("ann@example.com", "en", (), 60)) == []
    assert await post.do(world.booking("b1")) == []
    world.now_ms = FREE_CELL * CELL_MS - 60 * 60_000 - 1
    world.raw(encode_batch(world.now_ms, []))
    assert await post.carry() == []
    world.now_ms += 1
    world.raw(encode_batch(world.now_ms, []))
    world.now_ms += 9 * 60_000  # Simulate a nine-minute outage of the mail server.
    (result,) = await post.carry()
    assert "Your booking starts in 51 minutes." in result.body("plain")
    assert result.message["Subject"].startswith("Starting soon: A1, HQ") and not result.has_event


async def test_smtp_reply_determines_delivery_result(post: Post) -> None:
    await post.listens("ann")
    post.server.refusals = {"RCPT": "550 5.1.1 <{}> unknown"}
    assert await post.do(post.world.booking("b1")) == []
    assert [type(each) for each in post.results] == [Rejected]
    post.server.refusals = {"RCPT": "450 4.2.1 <{}> greylisted"}
    await post.carry()
    (retry,) = post.results
    assert isinstance(retry, Retry) and not retry.away and "ann@" not in retry.why
    post.server.refusals = {}
    await post.carry()
    assert post.results == [Delivered()]
    await post.transport.close()


async def test_queued_email_is_skipped_and_marked_delivered_if_user_unsubscribes(post: Post) -> None:
    """The user's notification settings may change between `wants` and `deliver`."""
    await post.listens("ann")
    world = post.world
    assert world.book("b1").ok
    state, (position, event) = world.state, world.applied.events[0]
    place = (state.index, position)
    assert world.do(SetNotifications("", "en", (), 0), scope="ann", session="s-ann").ok
    delivery = Delivery(SINK, place, event, {}, 1, world.now_ms, state)
    assert await post.transport.deliver(delivery) == Delivered()
    assert [each.has_event for each in post.server.received] == [False]


@pytest.mark.slow
async def test_recurring_booking_made_before_rules_upgrade_gets_one_update_email_per_date(post: Post) -> None:
    post = Post(World(version=1), post.transport, post.server)
    await post.listens("ann")
    assert book_series(post.world).ok
    (mail,) = await post.carry()
    assert mail.message["Subject"] == f"Booked: A1, HQ · {FRIDAYS.format(15)}"
    assert f"Where: HQ, A1\nWhen: {FRIDAYS.format(15)} (Moscow time).\n" in mail.body("plain")
    (file,) = mail.message.iter_attachments()
    events = icalendar.Calendar.from_ical(file.get_content()).walk("VEVENT")
    uids = [f"s1-{week}@demo.deskraft" for week in range(4)]
    assert [event["UID"] for event in events] == uids
    assert {event["TRANSP"] for event in events} == {"TRANSPARENT"}
    upgraded(post.world)
    for change, method in (
        (lambda: move_series(post.world, "A2"), "REQUEST"),
        (lambda: cancel_series(post.world), "CANCEL"),
    ):
        assert change().ok
        changed = [mail.event for mail in await post.carry()]
        assert [(event["UID"], event["METHOD"]) for event in changed] == [(uid, method) for uid in uids]
        assert changed[0]["SEQUENCE"] > events[0]["SEQUENCE"]


@pytest.mark.slow
async def test_creating_moving_or_cancelling_recurring_booking_sends_one_email_each(post: Post) -> None:
    await post.listens("ann")
    assert book_series(post.world).ok
    (booked,) = await post.carry()
    assert move_series(post.world, "A2").ok
    (moved,) = await post.carry()
    assert moved.message["Subject"] == f"Moved: A2, HQ · {FRIDAYS.format(15)}"
    assert [date.location for date in CalendarClient((booked, moved)).appointments] == ["HQ, A2"] * 4
    assert cancel_series(post.world, start="s1-1").ok
    (cancelled,) = await post.carry()
    assert cancelled.message["Subject"].endswith(FRIDAYS.format(22)) and "moving away" in cancelled.body(
        "plain"
    )
    calendar = CalendarClient((booked, moved, cancelled))
    assert [date.start.day for date in calendar.appointments] == [15]
    assert cancelled.event["METHOD"] == "REQUEST", "Outlook would read only one date of a CANCEL"
    (last,) = await post.do(CancelBooking("s1-0"))
    calendar.apply(last)
    assert (list(calendar.entries), calendar.appointments) == (["s1@demo.deskraft"], [])


@pytest.mark.parametrize("second", ["s1-1", "s1-2"])
async def test_two_changes_in_one_log_entry_send_one_calendar_part(post: Post, second: str) -> None:
    await post.listens("ann")
    world = post.world
    assert book_series(world).ok
    mails = await post.carry()
    before = world.state.bookings.by_id["s1-1"]
    grid = world.grid((before.start_cell, 1))
    move = MoveBooking(before.revision, world.booking("s1-1", "A2", before.start_cell, grid=grid))
    commands = (
        world.envelope(command, scope="ann", session="s-ann") for command in (move, CancelBooking(second))
    )
    assert all(outcome.ok for outcome in world.batch(*commands))
    changes = await post.carry()
    assert [mail.has_event for mail in changes] == [False, True]
    seats = [date.location[-2:] for date in CalendarClient(mails + changes).appointments]
    assert seats == ["A1", "A1" if second == "s1-1" else "A2", "A1"]


async def test_email_about_cancelled_recurring_booking_has_reason_but_no_booking_id(post: Post) -> None:
    await post.listens("ann")
    assert book_series(post.world).ok and cancel_series(post.world).ok
    (mail,) = await post.carry()
    assert "moving away" in mail.body("plain")
    assert "Booking ID" not in mail.body("plain")


async def test_delayed_email_about_moved_recurring_booking_lists_remaining_dates(post: Post) -> None:
    await post.listens("ann")
    assert book_series(post.world).ok and move_series(post.world, "A2").ok
    world, (position, event) = post.world, post.world.applied.events[0]
    place = (world.state.index, position)
    await post.do(CancelBooking("s1-0"))
    await post.transport.deliver(Delivery(SINK, place, event, {}, 2, world.now_ms, world.state))
    assert f"HQ, A2\nWhen: {FRIDAYS.format(22)}" in post.server.received[-1].body("plain")


async def test_delayed_email_about_new_recurring_booking_omits_cancelled_dates(post: Post) -> None:
    await post.listens("ann")
    assert book_series(post.world).ok
    world, (position, event) = post.world, post.world.applied.events[0]
    place = (world.state.index, position)
    await post.do(CancelBooking("s1-0"))
    await post.transport.deliver(Delivery(SINK, place, event, {}, 2, world.now_ms, world.state))
    subject = post.server.received[-1].message["Subject"]
    assert subject == f"Booked: A1, HQ · {FRIDAYS.format(22)}"


@pytest.mark.slow
async def test_user_booking_on_behalf_of_another_cannot_flood_their_mailbox(
    post: Post, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(deputy_limit, "MAX_DEPUTY_MAILS_PER_USER", 2)
    await post.listens("ann")
    await post.do(SetDeputies(("bob",)))

    async def book_and_cancel(booking_id: str, user: str) -> int:
        mails = await post.do(BookFor("ann", "", "", post.world.booking(booking_id)), user)
        return len(mails + await post.do(CancelBooking(booking_id), user))

    assert [await book_and_cancel(f"bob{number}", "bob") for number in range(2)] == [2, 0]
    assert post.results == [Rejected(deputy_limit.OVER_DEPUTY_LIMIT)]
    post.world.now_ms += DAY_MS
    assert len(await post.carry()) == 1, "a replay on the next day"
    post.world.now_ms -= DAY_MS
    for user in "ann", "root":
        assert [await book_and_cancel(f"{user}{number}", user) for number in range(2)] == [2, 2]
