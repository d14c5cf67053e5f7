"""Calendar feeds, checked with the third-party `icalendar` parser."""

import random
from datetime import UTC, date, datetime, timedelta
from itertools import product
from typing import Any

import icalendar
import pytest
from msgspec.structs import replace

from deskraft.api.auth.feed_secrets import FeedSecrets, hash_of
from deskraft.api.delivery.calendars import selection
from deskraft.node.config.keyring import Keyring
from deskraft.node.delivery.icalendar import content, sequence_of
from deskraft.node.delivery.icalendar import text as escaped
from deskraft.statemachine.accounts.users.model import GUEST
from deskraft.statemachine.booking.bookings.model import Booking
from deskraft.statemachine.delivery.calendars.model import CalendarFeed
from deskraft.statemachine.record import CELLS_PER_DAY
from deskraft.statemachine.spaces.spaces.model import Seat
from scripts.tools.seeds import seed_of_run
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import book_two_hours
from tests.api.support.delivery import calendar_events, calendar_path, create_calendar
from tests.api.support.paths import CALENDARS


async def mine(node: Node, token: str) -> list[dict[str, Any]]:
    found: list[dict[str, Any]] = (await (await node.get(CALENDARS, token)).json())["items"]
    return found


# Guards against a bug reported for Seatsurfing: the calendar file labelled local times as UTC.
# https://github.com/seatsurfing/seatsurfing/issues/1289
async def test_feed_url_shows_owners_bookings_without_login(node: Node) -> None:
    token, other = await node.user(), await node.user("bob")
    booking = await book_two_hours(node, token)
    await book_two_hours(node, other, "A2")
    found = await calendar_events(node, await calendar_path(node, token))
    (event,) = found.values()
    assert event["UID"] == f"{booking['id']}@demo.deskraft"
    assert event["SUMMARY"] == "Desk A1 – Коворкинг" and event["LOCATION"] == "Коворкинг, Desk A1"
    assert event["DTSTART"].dt == datetime(2026, 12, 1, 7, tzinfo=UTC)
    assert event["DTEND"].dt == datetime(2026, 12, 1, 9, tzinfo=UTC)
    assert (event["STATUS"], event["TRANSP"]) == ("CONFIRMED", "TRANSPARENT")
    assert event["X-MICROSOFT-CDO-BUSYSTATUS"] == event["X-MICROSOFT-CDO-INTENDEDSTATUS"] == "FREE"
    assert event["SEQUENCE"] == int(booking["revision"].split(".")[0])


async def test_cancelled_and_moved_events_keep_uid_and_increase_sequence(node: Node) -> None:
    token = await node.user()
    path = await calendar_path(node, token)
    one, two = await book_two_hours(node, token), await book_two_hours(node, token, day=2)
    before = await calendar_events(node, path)
    await node.post(f"/api/v1/bookings/{one['id']}/cancel", {}, token)
    move = {"seat_id": "A3", "starts_at": "2026-12-03T10:00:00+03:00", "slots": 1}
    moved = await node.post(f"/api/v1/bookings/{two['id']}/move", move, token)
    assert moved.status == 200, await moved.text()
    after = await calendar_events(node, path)
    assert before.keys() == after.keys()
    for uid in before:
        assert after[uid]["SEQUENCE"] > before[uid]["SEQUENCE"]
    cancelled, elsewhere = after[f"{one['id']}@demo.deskraft"], after[f"{two['id']}@demo.deskraft"]
    assert (cancelled["STATUS"], cancelled["TRANSP"]) == ("CANCELLED", "TRANSPARENT")
    assert elsewhere["DTSTART"].dt == datetime(2026, 12, 3, 7, tzinfo=UTC)
    node.replica.advance(selection.CANCELLED_DAYS * 86_400 + 60)
    assert list(await calendar_events(node, path)) == [f"{two['id']}@demo.deskraft"]
    node.replica.advance(selection.PAST_DAYS * 86_400)
    assert not await calendar_events(node, path)


@pytest.mark.slow
async def test_unchanged_feed_returns_304(node: Node) -> None:
    token = await node.user()
    path = await calendar_path(node, token)
    await book_two_hours(node, token)
    first = await node.get(path)
    tag = first.headers["ETag"]
    node.replica.advance(60)
    for given in (tag, f'"x", W/{tag}', "*"):
        again = await node.get(path, **{"If-None-Match": given})
        assert (again.status, again.headers["ETag"], await again.read()) == (304, tag, b"")
    await book_two_hours(node, token, day=2)
    changed = await node.get(path, **{"If-None-Match": tag})
    assert changed.status == 200 and changed.headers["ETag"] != tag
    calendar = icalendar.Calendar.from_ical(await changed.read())
    assert calendar["REFRESH-INTERVAL"].to_ical() == b"PT1H"
    assert str(calendar["NAME"]) == "Deskraft demo"


async def test_feed_url_can_be_replaced_and_revoked(node: Node) -> None:
    token = await node.user()
    assert await mine(node, token) == []
    first, of_seat = (
        await create_calendar(node, token),
        await create_calendar(node, token, {"space_id": "hq", "seat_id": "A1"}),
    )
    assert await mine(node, token) == [first, of_seat]
    second = await create_calendar(node, token)
    assert await mine(node, token) == [of_seat, second]
    await expect_problem(await node.get(first["path"]), 404, "not-found")
    assert (await node.get(second["path"])).status == 200
    for _ in range(2):
        assert (await node.delete(f"{CALENDARS}/{second['id']}", token)).status == 204
    await expect_problem(await node.get(second["path"]), 404, "not-found")
    assert (await node.get(of_seat["path"])).status == 200
    assert (await node.delete(f"{CALENDARS}/{of_seat['id']}", await node.user("bob"))).status == 204
    assert await mine(node, token) == [of_seat], "it is not his"
    await expect_problem(await node.post(CALENDARS, {}), 401, "unauthenticated")


async def test_space_and_seat_feeds_show_names_only_to_staff(node: Node) -> None:
    alice, clerk = await node.user(), await create_clerk(node)
    booking = await book_two_hours(node, alice)
    await book_two_hours(node, alice, "A2")
    guest = {
        "space_id": "hq",
        "seat_id": "A1",
        "starts_at": "2026-12-02T10:00:00+03:00",
        "guest": {"name": "Vera"},
    }
    assert (await node.post("/api/v1/bookings", guest, clerk)).status == 201
    given_up = await book_two_hours(node, alice, day=3)
    assert (await node.post(f"/api/v1/bookings/{given_up['id']}/cancel", None, alice)).status == 200

    place = {"space_id": "hq", "seat_id": "A1"}
    plain = (await create_calendar(node, await node.user("bob"), place))["path"]
    text = await (await node.get(plain)).text()
    assert "alice" not in text and "Vera" not in text and booking["id"] not in text
    assert text.count("TRANSP:OPAQUE") == 2 and "FREE" not in text
    assert [str(each["SUMMARY"]) for each in (await calendar_events(node, plain)).values()] == [
        "Desk A1 – Коворкинг"
    ] * 2

    refused = await node.post(CALENDARS, place | {"names": True}, alice)
    await expect_problem(refused, 403, "forbidden")
    named = (await create_calendar(node, clerk, {"space_id": "hq", "names": True}))["path"]
    summaries = [str(each["SUMMARY"]) for each in (await calendar_events(node, named)).values()]
    assert summaries == ["Desk A1 – alice", "Desk A2 – alice", "Desk A1 – Vera"]
    assert f"{booking['id']}@demo.deskraft" in await calendar_events(node, named)
    calendar = icalendar.Calendar.from_ical(await (await node.get(named)).read())
    assert str(calendar["NAME"]) == "Коворкинг"

    admin = await node.admin()
    audit = (await (await node.get("/api/v1/admin/audit", admin)).json())["items"]
    assert (audit[0]["what"], audit[0]["actor_login"], audit[0]["subject"]) == (
        "calendar-with-names",
        "clerk",
        "hq",
    )
    clerk_id = (await (await node.get("/api/v1/me", clerk)).json())["id"]
    assert (await node.post(f"/api/v1/admin/users/{clerk_id}/staff", {"staff_of": []}, admin)).status == 204
    text = await (await node.get(named)).text()
    assert "alice" not in text and text.count("BEGIN:VEVENT") == 3, "who is no longer staff sees what all see"


async def test_space_feed_is_limited_by_date_range_and_event_count(
    node: Node, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = await node.user()
    path = (await create_calendar(node, token, {"space_id": "hq"}))["path"]
    for day in (1, 2, 3):
        await book_two_hours(node, token, day=day)
    assert len(await calendar_events(node, path)) == 3
    monkeypatch.setattr(selection, "MAX_SPACE_EVENTS", 3)
    assert len(await calendar_events(node, path)) == 3, "a feed that just fits has no mark"
    monkeypatch.setattr(selection, "MAX_SPACE_EVENTS", 2)
    mark, *events = (await calendar_events(node, path)).values()
    assert [event["DTSTART"].dt.day for event in events] == [1, 2]
    today = datetime.fromtimestamp(node.replica.now_ms() / 1000, UTC).date()
    assert (mark["DTSTART"].dt, mark["DTEND"].dt) == (date(2026, 12, 3), today + timedelta(93))
    assert mark["SUMMARY"].startswith("Too many bookings")
    node.replica.set_clock("2026-12-03T20:00:00+03:00")
    assert [each["DTSTART"].dt.day for each in (await calendar_events(node, path)).values()] == [2, 3]
    monkeypatch.setattr(selection, "DAYS_AHEAD", -1)
    assert [each["DTSTART"].dt.day for each in (await calendar_events(node, path)).values()] == [2], (
        "yesterday alone"
    )


@pytest.mark.slow
async def test_space_feed_has_every_day_of_two_hundred_desks(node: Node) -> None:
    token, state = await node.user(), node.replica.state
    state.put_space(
        replace(state.spaces.by_id["hq"], seats=tuple(Seat(f"S{n}", f"S{n}") for n in range(200)))
    )
    path = (await create_calendar(node, token, {"space_id": "hq"}))["path"]
    today = node.replica.now_ms() // selection.DAY_MS
    for seat, day, hour in product(range(200), range(today - 1, today + 93), (7, 11)):
        start = day * CELLS_PER_DAY + hour * 12
        name = f"b{seat}-{start}"
        state.bookings.add(
            Booking(name, "hq", f"S{seat}", GUEST, start, start + 48, "confirmed", 0, 0, "1.0")
        )
    feed = await (await node.get(path)).read()
    assert feed.count(b"BEGIN:VEVENT") == 200 * 94 * 2 and b"UID:limit-" not in feed


async def test_fixed_desks_count_towards_the_limit_of_a_space_feed(node: Node, monkeypatch) -> None:
    token, admin = await node.user(), await node.admin()
    desk = {"seat_id": "A1", "user_id": await id_of(node, token), "from": "2026-12-01"}
    assert (await node.post("/api/v1/spaces/hq/assignments", desk, admin)).status == 201
    path = (await create_calendar(node, token, {"space_id": "hq"}))["path"]
    monkeypatch.setattr(selection, "MAX_SPACE_EVENTS", 2)
    mark, *events = (await calendar_events(node, path)).values()
    assert ([event["DTSTART"].dt.day for event in events], mark["DTSTART"].dt) == ([1, 2], date(2026, 12, 3))


@pytest.mark.parametrize("limit", ["MAX_EVENTS", "MAX_SCANNED"])
async def test_own_feed_is_marked_only_if_a_limit_cuts_it(node: Node, monkeypatch, limit: str) -> None:
    token = await node.user()
    path = await calendar_path(node, token)
    monkeypatch.setattr(selection, limit, 2)
    for day, marks in ((1, 0), (2, 0), (3, 1)):
        await book_two_hours(node, token, day=day)
        uids = list(await calendar_events(node, path))
        assert (len(uids), sum(uid.startswith("limit-") for uid in uids)) == (min(day, 2) + marks, marks)


async def test_feed_for_invalid_space_or_seat_is_rejected(node: Node) -> None:
    token = await node.user()
    for body, code in (
        ({"space_id": "none"}, "unknown-space"),
        ({"space_id": "hq", "seat_id": "none"}, "unknown-seat"),
        ({"seat_id": "A1"}, "invalid-body"),
    ):
        await expect_problem(await node.post(CALENDARS, body, token), 422, code)


async def test_booking_downloads_as_icalendar_file(node: Node) -> None:
    """The file contains the same event as the feed, so a calendar app that reads both shows the booking once."""
    token = await node.user()
    booking = await book_two_hours(node, token)
    path = f"/api/v1/bookings/{booking['id']}/calendar"
    answer = await node.get(path, token)
    assert (answer.status, answer.content_type, answer.headers["Cache-Control"]) == (
        200,
        "text/calendar",
        "no-store",
    )
    (event,) = icalendar.Calendar.from_ical(await answer.read()).walk("VEVENT")
    assert (await calendar_events(node, await calendar_path(node, token)))[str(event["UID"])] == event
    await expect_problem(await node.get(path, await node.user("bob")), 404, "booking-not-found")
    await expect_problem(await node.get(path), 401, "unauthenticated")


async def test_calendar_feed_creation_retry_with_idempotency_key_returns_same_url(node: Node) -> None:
    token = await node.user()
    key = {"Idempotency-Key": "k1"}
    assert await calendar_path(node, token, **key) == await calendar_path(node, token, **key)


async def test_state_stores_only_hash_of_feed_secret(node: Node) -> None:
    token = await node.user()
    secret = (await calendar_path(node, token)).removeprefix("/calendar/").removesuffix(".ics")
    assert len(secret) == 43
    written = b"".join(node.replica.state.freeze().chunks())
    assert secret.encode() not in written
    assert hash_of(secret) in written


@pytest.mark.parametrize("name", ["x", "a" * 43, "a" * 44, "%00" * 43, "..%2f..%2fme"])
async def test_guessed_feed_url_returns_404(node: Node, name: str) -> None:
    await expect_problem(await node.get(f"/calendar/{name}.ics"), 404, "not-found")


async def test_blocked_users_feed_returns_404(node: Node) -> None:
    token = await node.user()
    path = await calendar_path(node, token)
    (user_id,) = node.replica.state.accounts.calendars
    admin = await node.admin()
    assert (await node.post(f"/api/v1/admin/users/{user_id}/block", None, admin)).status == 204
    await expect_problem(await node.get(path), 404, "not-found")


def test_calendar_feed_secret_can_still_be_derived_during_cluster_secret_rotation() -> None:
    old, new = "an old secret of the tests, long enough", "a new secret of the tests, long enough"
    secret = FeedSecrets(Keyring([old])).new("f1")
    feed = CalendarFeed("ann", "f1", hash_of(secret), 0, "1.0")
    assert FeedSecrets(Keyring([new, old])).of(feed) == secret
    assert FeedSecrets(Keyring([new])).of(feed) is None


def test_text_round_trips_through_folding_and_escaping() -> None:
    """Folded lines are at most 75 octets, never split a UTF-8 character, and parse back to the original text."""
    rng = random.Random(seed_of_run())
    for _ in range(200):
        text = "".join(rng.choice('aNnЖ漢😀,;\\\n: "') for _ in range(rng.randrange(1, 120))).strip() or "x"
        lines = [
            "BEGIN:VCALENDAR",
            "BEGIN:VEVENT",
            f"SUMMARY:{escaped(text)}",
            "END:VEVENT",
            "END:VCALENDAR",
        ]
        data = content(lines)
        assert all(len(line) <= 75 for line in data.split(b"\r\n"))
        assert all(line.decode() is not None for line in data.split(b"\r\n"))
        (event,) = icalendar.Calendar.from_ical(data).walk("VEVENT")
        assert str(event["SUMMARY"]) == text


def test_icalendar_sequence_number_is_capped_at_int32_max() -> None:
    assert sequence_of("4711.3") == 4711
    assert sequence_of(f"{10**12}.0") == 2**31 - 1
