"""Tests that a series' invitation has the right dates in a model of Outlook, and that the model refuses what Outlook refuses."""

import random
from datetime import UTC, datetime, timedelta
from importlib.resources import files
from itertools import islice
from zoneinfo import ZoneInfo

import pytest
from dateutil.rrule import rrulestr

from deskraft.node.delivery.mail import itip
from deskraft.node.delivery.mail.content import MailContent
from deskraft.node.delivery.mail.itip import CalendarPart, Occurrence, SeriesPart
from deskraft.node.delivery.mail.mime import mail_of
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.record import CELL_SECONDS
from scripts.tools.servers.calendar_client import CalendarClient
from scripts.tools.servers.mail_server import Received, received
from scripts.tools.servers.outlook_calendar import OutlookCalendar
from tests.node.transports.support.mail import SENDER


def bundled_zone(name: str) -> ZoneInfo:
    with (files("tzdata") / "zoneinfo" / name).open("rb") as file:
        return ZoneInfo.from_file(file, name)


def starts_of(rule: str, first: str, count: int, zone: str = "Europe/Berlin") -> list[datetime]:
    start = datetime.fromisoformat(f"{first}T10:00").replace(tzinfo=bundled_zone(zone))
    return list(islice(rrulestr(rule, dtstart=start), count))


def invitation(rule: str, pattern: datetime, starts: list[datetime]) -> Received:
    """Build the invitation to a series with these dates, and assert that both calendars show exactly these dates."""

    def part(start: datetime) -> CalendarPart:
        cell = int(start.timestamp()) // CELL_SECONDS
        return CalendarPart(
            Booking("s1", "hq", "A1", "ann", cell, cell + 6, "confirmed", 0, 0, "7.0"), None, 0
        )

    series = SeriesPart(
        part(pattern), tuple(Occurrence(part(start)) for start in starts), rule, str(pattern.tzinfo)
    )
    data = mail_of(MailContent("en", "Invitation", ""), SENDER, "ann@example.org", "7.0", 0, calendar=series)
    mail, outlook = received("", "ann@example.org", data), OutlookCalendar()
    expected = sorted(start.astimezone(UTC) for start in starts)
    assert [date.start for date in CalendarClient([mail]).appointments] == expected
    outlook.apply(mail)
    assert [date.start for date in outlook.appointments] == expected
    return mail


@pytest.fixture(autouse=True)
def same_zone_data(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(itip, "zone_of", bundled_zone)


@pytest.mark.parametrize(
    ("rule", "first", "written"),
    [
        ("FREQ=DAILY;BYDAY=MO,TU,WE,TH,FR", "2027-03-16", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR;"),
        ("FREQ=DAILY;INTERVAL=3;BYDAY=MO,TU,FR", "2027-03-16", "FREQ=DAILY;INTERVAL=3;"),
        ("rrule:freq=weekly;interval=2;byday=SU,TU", "2027-03-16", "FREQ=WEEKLY;BYDAY=SU,TU;INTERVAL=2;"),
        ("FREQ=WEEKLY", "2027-03-16", "FREQ=WEEKLY;BYDAY=TU;"),
        ("FREQ=MONTHLY;BYDAY=+3TU;INTERVAL=2", "2027-03-16", "FREQ=MONTHLY;BYDAY=TU;BYSETPOS=3;INTERVAL=2;"),
        ("FREQ=MONTHLY;BYDAY=5TU", "2027-03-30", "FREQ=MONTHLY;BYDAY=TU;BYSETPOS=-1;"),
        ("FREQ=MONTHLY;BYMONTHDAY=-1", "2027-03-31", "FREQ=MONTHLY;BYMONTHDAY=-1;"),
        ("FREQ=MONTHLY", "2026-12-31", "FREQ=MONTHLY;BYMONTHDAY=31;"),
        ("FREQ=MONTHLY;BYMONTHDAY=30", "2026-12-30", "FREQ=MONTHLY;BYMONTHDAY=30;"),
        # Rules version 4 made one calendar entry for these rules too.
        ("FREQ=MONTHLY;BYDAY=1TU,3TU", "2027-03-16", "FREQ=WEEKLY;BYDAY=TU;"),
        ("FREQ=MONTHLY;BYMONTHDAY=1,16", "2027-03-16", "FREQ=WEEKLY;"),
    ],
)
def test_rule_is_written_as_template_whichever_dates_are_moved_or_cancelled(
    rule: str, first: str, written: str
) -> None:
    starts, rng = starts_of(rule, first, 8), random.Random(rule)
    mail = invitation(rule, starts[0], starts)
    assert f"RRULE:{written}" in calendar_text(mail)
    for _ in range(3):
        moved = (
            start + timedelta(rng.choice((0, 0, 0, -2, 1, 9)), hours=rng.randint(0, 1)) for start in starts
        )
        invitation(rule, starts[0], rng.sample(list({start.date(): start for start in moved}.values()), 4))


@pytest.mark.parametrize("rule", ["FREQ=DAILY", "FREQ=WEEKLY;BYDAY=TU,FR", "FREQ=MONTHLY;BYDAY=1TU,3TU"])
@pytest.mark.parametrize("years", [(0, 0, 69), (0, 69, 69), (0, 0, 0, 30, 69), (0, 30, 69)])
def test_size_of_invitation_does_not_follow_the_span_of_its_dates(rule: str, years: tuple[int, ...]) -> None:
    starts = starts_of(rule, "2027-03-16", len(years))
    far = [start + timedelta(365 * more) for start, more in zip(starts, years, strict=True)]
    assert len(calendar_text(invitation(rule, starts[0], far))) < 1000 + 700 * len(years)


def calendar_text(mail: Received) -> str:
    parts = mail.message.walk()
    return str(next(part for part in parts if part.get_content_type() == "text/calendar").get_content())


def test_series_moved_to_thursday_recurs_on_thursdays_only() -> None:
    tuesdays = starts_of("FREQ=WEEKLY", "2027-03-02", 8)
    starts = [day + timedelta(0 if number in (0, 1, 4) else 2) for number, day in enumerate(tuesdays)]
    text = calendar_text(invitation("FREQ=WEEKLY;BYDAY=TH", starts[2], starts))
    assert "RRULE:FREQ=WEEKLY;BYDAY=TH;" in text and "EXDATE" not in text and text.count("RECURRENCE-ID") == 3


@pytest.mark.parametrize(
    ("zone", "first", "parts"),
    [
        ("Europe/Berlin", "2027-01-03", ["DAYLIGHT", "STANDARD"]),
        ("America/Santiago", "2028-08-06", ["DAYLIGHT", "STANDARD"]),
        ("Australia/Lord_Howe", "2027-01-03", ["DAYLIGHT", "STANDARD"]),
        ("Africa/Casablanca", "2024-01-07", ["DAYLIGHT", "STANDARD"]),
        ("Asia/Kolkata", "2027-01-03", ["STANDARD"]),
        ("America/Vancouver", "2027-01-03", ["STANDARD"]),
        ("America/Vancouver", "2026-01-04", ["STANDARD"]),  # The series spans the last clock change.
        ("America/Mexico_City", "2022-09-04", ["STANDARD"]),
    ],
)
def test_zone_has_at_most_one_part_of_each_kind_and_all_dates_are_right(
    zone: str, first: str, parts: list[str]
) -> None:
    if zone == "America/Vancouver" and starts_of("FREQ=DAILY", "2027-07-01", 1, zone)[0].dst():
        pytest.skip("this edition of tzdata predates the end of Vancouver's clock changes")
    starts = starts_of("FREQ=WEEKLY", first, 60, zone)
    (written,) = invitation("FREQ=WEEKLY", starts[0], starts).calendar.walk("VTIMEZONE")
    assert sorted(part.name for part in written.subcomponents) == parts


def test_two_dates_on_one_day_are_right_by_the_rfc_but_beyond_outlook() -> None:
    starts = starts_of("FREQ=DAILY", "2027-03-02", 3)
    with pytest.raises(AssertionError, match="an RDATE adds no date"):
        invitation("FREQ=DAILY", starts[0], [starts[1] - timedelta(hours=1), *starts[1:]])


def message(method: str, sequence: int, *events: str, zone: str = "STANDARD 20260101T000000 -0700") -> str:
    """Build an iTIP message. `zone` lists the kind, start and offset of each part of the time zone."""
    words = zone.split()
    lines = [f"METHOD:{method}"]
    for kind, start, offset in zip(words[::3], words[1::3], words[2::3], strict=True):
        lines += [f"BEGIN:{kind}", f"DTSTART:{start}", f"TZOFFSETTO:{offset}", f"END:{kind}"]
    for event in events:
        common = f"UID:s1 SEQUENCE:{sequence} SUMMARY:Budget LOCATION:HQ DURATION:PT30M"
        lines += ["BEGIN:VEVENT", *common.split(), *event.split(), "END:VEVENT"]
    return "\r\n".join(["BEGIN:VCALENDAR", *lines, "END:VCALENDAR"])


WEEKLY = "DTSTART:20270105T100000 RRULE:FREQ=WEEKLY;UNTIL=20270126T180000Z"


@pytest.mark.parametrize(
    ("sequence", "events", "error"),
    [
        (1, [WEEKLY], "SEQUENCE is not higher"),
        (2, [WEEKLY.replace("WEEKLY", "DAILY;BYDAY=MO,TU")], "fits no template"),
        (2, [WEEKLY.replace("WEEKLY", "MONTHLY;BYDAY=1TU,3TU")], "fits no template"),
        (2, [WEEKLY.replace("WEEKLY", "MONTHLY;BYMONTHDAY=5,20")], "fits no template"),
        (2, [WEEKLY, "RECURRENCE-ID:20270105T100000 DTSTART:20270114T170000Z"], "passes or overlaps"),
        (2, [WEEKLY, "RECURRENCE-ID:20270105T100000 DTSTART:20270112T150000Z"], "on the same day"),
    ],
)
def test_model_refuses_message_that_outlook_does_not_import(
    sequence: int, events: list[str], error: str
) -> None:
    outlook = OutlookCalendar()
    outlook.read(message("REQUEST", 1, WEEKLY))
    with pytest.raises(AssertionError, match=error):
        outlook.read(message("REQUEST", sequence, *events))


def test_model_cancels_only_first_date_of_cancellation() -> None:
    outlook = OutlookCalendar()
    outlook.read(message("REQUEST", 1, WEEKLY))
    outlook.read(message("CANCEL", 2, "RECURRENCE-ID:20270119T100000", "RECURRENCE-ID:20270126T100000"))
    assert [date.start.day for date in outlook.appointments] == [5, 12, 26]


def test_model_repeats_clock_changes_that_have_ended() -> None:
    outlook = OutlookCalendar()
    outlook.read(
        message("REQUEST", 1, WEEKLY, zone="STANDARD 20251102T020000 -0800 DAYLIGHT 20260308T020000 -0700")
    )
    assert {date.start.hour for date in outlook.appointments} == {18}, "10:00 in Vancouver is 17:00 UTC"
