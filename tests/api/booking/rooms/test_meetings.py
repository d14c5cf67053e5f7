"""Tests for attendees of room bookings: visibility, declining, mail and erasure."""

import re

import msgspec
import pytest
from icalendar import Calendar

from deskraft.api.delivery.calendars import selection
from deskraft.api.spaces.spaces import changes
from deskraft.statemachine.accounts.choices.model import OwnChoices
from deskraft.statemachine.delivery.notifications.model import Notifications
from deskraft.statemachine.limits import ERASED_MEETINGS_PER_ENTRY, MAX_ADDRESSES_PER_DAY
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import expect_problem
from tests.api.support.accounts import erase_account
from tests.api.support.delivery import calendar_path, open_mail_sink
from tests.api.support.invitations import ADA, import_people
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import PAGE_URL, VERA, book_meeting, december_at, fire_timers
from tests.node.transports.support.mail import ALL

SERIES = "/api/v1/series"


def stored(room_office):
    state = room_office.node.replica.state
    kept = list(state.meetings.by_booking.values()), list(state.bookings.details.values())
    return msgspec.json.encode([kept, state.feed.after((0, 0), 10_000)]).decode()


async def test_a_members_address_and_account_are_one_recipient(room_office, mails):
    admin = await room_office.node.admin()
    await import_people(room_office.node, admin)
    await open_mail_sink(room_office.node)
    ada_id = room_office.node.replica.state.user_by_address(ADA).id
    room_office.node.replica.state.accounts.put_choices(OwnChoices(ada_id, shown_to="everybody"))
    hidden = {"name": "Jo", "email": "jo@example.com"}
    attendees = [{"name": "Ada", "email": ADA}, {"user_id": ada_id}, hidden]
    path = await book_meeting(room_office, attendees=attendees)
    booking = await (await room_office.node.get(path, admin)).json()
    listed = [(attendee["user_id"], attendee["email_withheld"]) for attendee in booking["attendees"]]
    assert listed == [(ada_id, False), (None, False)]
    assert {address.lower() for address in await mails()} == {ADA, "jo@example.com"}
    changed = await room_office.node.put(
        f"{path}/attendees", {"attendees": [{"user_id": room_office.bob_id}]}, admin
    )
    assert [attendee["email_withheld"] for attendee in (await changed.json())["attendees"]] == [True]


async def test_attendees_see_the_meeting_but_cannot_change_it(room_office):
    node, path = room_office.node, await book_meeting(room_office)
    own = await room_office.get(path)
    assert [(each["name"], each["email"]) for each in own["attendees"]] == [
        ("bob", None),
        ("Vera", VERA["email"]),
    ]
    (seen,) = (await room_office.get(BOOKINGS, room_office.bob))["items"]
    assert seen == await room_office.get(path, room_office.bob)
    assert (seen["subject"], seen["note"], seen["organiser"]["login"]) == ("Budget", None, "alice")
    assert [each["email"] for each in seen["attendees"]] == [None, None]
    assert (await room_office.get(path, room_office.admin))["subject"] is None
    assert (await room_office.get(f"{BOOKINGS}?role=owner", room_office.bob))["items"] == []
    assert (await room_office.get("/api/v1/me/export", room_office.bob))["meetings"] == [seen]
    await expect_problem(await node.post(f"{path}/cancel", None, room_office.bob), 404, "booking-not-found")
    await expect_problem(
        await node.put(f"{path}/attendees", {"attendees": []}, room_office.bob), 404, "booking-not-found"
    )
    carol = await node.user("carol")
    await expect_problem(await node.get(path, carol), 404, "booking-not-found")
    await expect_problem(await node.post(f"{path}/attendees/decline", None, carol), 404, "booking-not-found")
    await expect_ok(await node.post(f"{path}/cancel", None, room_office.alice))
    assert [each["status"] for each in (await room_office.get(BOOKINGS, room_office.bob))["items"]] == [
        "cancelled"
    ]


async def test_idempotent_retry_hides_meeting_details_from_removed_attendee(room_office):
    node, path = room_office.node, await book_meeting(room_office)
    await expect_ok(await node.post(f"{path}/attendees/decline", None, room_office.bob, Idempotency_Key="k"))
    await expect_ok(await node.put(f"{path}/attendees", {"attendees": [VERA]}, room_office.alice))
    again = await expect_ok(
        await node.post(f"{path}/attendees/decline", None, room_office.bob, Idempotency_Key="k")
    )
    assert (again.get("attendees", []), again["note"], again["subject"]) == ([], None, None)


async def test_room_capacity_counts_organiser_but_not_declined_attendees(room_office):
    node, three = room_office.node, [{"user_id": room_office.bob_id}, VERA, {"name": "Oleg"}]
    assert (await room_office.refused("over-capacity", attendees=three, status=422))["limit"] == 3
    await room_office.refused("not-a-room", "A2", attendees=[VERA], status=422)
    large = await room_office.book("B1", 12, attendees=three)
    await expect_problem(
        await node.post(f"{large}/move", {"seat_id": "A1"}, room_office.admin), 422, "over-capacity"
    )
    taken = await room_office.refused("seat-taken", "B1", 12, attendees=three, token=room_office.admin)
    assert {each["seat_id"] for each in taken["alternatives"]} == {"B1"}
    path = await book_meeting(room_office)
    await expect_problem(
        await node.put(f"{path}/attendees", {"attendees": three}, room_office.alice), 422, "over-capacity"
    )
    for _ in range(2):
        await expect_ok(await node.post(f"{path}/attendees/decline", None, room_office.bob))
    changed = await expect_ok(await node.put(f"{path}/attendees", {"attendees": three}, room_office.alice))
    assert [each["status"] for each in changed["attendees"]] == ["declined", "invited", "invited"]
    assert [each["seat_id"] for each in (await room_office.get(BOOKINGS, room_office.bob))["items"]] == ["B1"]


async def test_attendee_validation_errors_point_to_the_bad_entries(room_office):
    attendees = [
        {"user_id": room_office.alice_id},
        {"name": " "},
        {"name": "V", "email": "v"},
        VERA,
        VERA | {"name": "V"},
    ]
    problem = await room_office.refused("invalid-body", "B1", attendees=attendees, status=422)
    pointers = [each["pointer"].partition("/attendees/")[2] for each in problem["errors"]]
    assert pointers == ["0/user_id", "1/name", "2/email", "4"]
    await room_office.refused("user-not-found", attendees=[{"user_id": "nobody"}], status=404)
    assert (await room_office.get(BOOKINGS))["items"] == []


@pytest.mark.parametrize("limit", [1, 2, 3, 7])
async def test_pagination_merges_own_bookings_and_invitations(room_office, limit):
    made = []
    for hour, kind in enumerate("mmoomom", 8):
        room_office.node.replica.advance(1)
        made.append(
            await (
                book_meeting(room_office, "A1", hour)
                if kind == "m"
                else room_office.book("A2", hour, token=room_office.bob)
            )
        )
    found, cursor = [], ""
    while cursor is not None:
        page = await room_office.get(f"{BOOKINGS}?limit={limit}{cursor}", room_office.bob)
        assert 0 < len(page["items"]) <= limit
        found += [f"{BOOKINGS}/{each['id']}" for each in page["items"]]
        cursor = page["next"] and f"&cursor={page['next']}"
    assert found == made[::-1]


async def test_invitee_search_returns_only_users_visible_to_caller(room_office):
    async def found(text, token=None):
        return [
            each["login"]
            for each in (await room_office.get(f"/api/v1/invitees?search={text}", token))["items"]
        ]

    node = room_office.node
    assert (await found("bo"), await found("bob"), await found("alice")) == ([], ["bob"], [])
    await expect_ok(await node.patch("/api/v1/admin/settings", {"registration": "closed"}, room_office.admin))
    assert (await found("bob"), await found("bo", room_office.admin)) == ([], ["bob"])
    await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, room_office.bob)
    assert (await found("bo"), await found("al", room_office.bob)) == (["bob"], [])
    await book_meeting(room_office)
    assert await found("al", room_office.bob) == ["alice"]


async def test_calendar_feed_marks_room_as_busy_and_desk_as_free(room_office):
    await book_meeting(room_office)
    await room_office.book("A2", token=room_office.bob)
    for token, expected in ((room_office.alice, ["OPAQUE"]), (room_office.bob, ["OPAQUE", "TRANSPARENT"])):
        feed = await (await room_office.node.get(await calendar_path(room_office.node, token))).text()
        assert sorted(re.findall(r"TRANSP:(\w+)", feed)) == expected and "Budget" in feed


async def test_invitations_do_not_push_own_bookings_out_of_a_feed(room_office, monkeypatch):
    monkeypatch.setattr(selection, "MAX_EVENTS", 2)
    await room_office.book("A2", token=room_office.bob)
    room_office.node.replica.advance(1)
    await book_meeting(room_office)
    await book_meeting(room_office, "B1")
    feed = await (await room_office.node.get(await calendar_path(room_office.node, room_office.bob))).text()
    marker, *events = feed.split("BEGIN:VEVENT")[1:]
    assert "UID:limit-oldest" in marker
    assert sorted(re.findall(r"TRANSP:(\w+)", "".join(events))) == ["OPAQUE", "TRANSPARENT"]


@pytest.mark.slow
async def test_invitations_are_updated_and_cancelled_with_the_booking(room_office, mails):
    node = room_office.node
    settings = Notifications(room_office.bob_id, "bob@example.org", "ru", ALL, 0, True, 0, 0, "1.0")
    node.replica.state.notifications.put_settings(settings)
    path = await book_meeting(room_office)
    invited = await mails()
    bob, vera = invited["bob@example.org"], invited[VERA["email"]]
    assert bob.message["Subject"].startswith("Приглашение: Budget") and "alice" in bob.body("plain")
    for mail in (bob, vera):
        assert mail.event["METHOD"] == "REQUEST" and "TRANSP:OPAQUE" in mail.body("calendar")
    shown = vera.message["Subject"] + vera.body("plain") + vera.body("calendar")
    assert "Budget" in vera.message["Subject"] and not any(
        text in shown for text in ("alice", "Vera", "tea\n")
    )
    await expect_ok(await node.post(f"{path}/note", {"subject": "Plans"}, room_office.alice))
    assert {to for to, mail in (await mails()).items() if "Plans" in mail.event["SUMMARY"]} == set(invited)
    await expect_ok(await node.post(f"{path}/move", {"seat_id": "B1"}, room_office.alice))
    moved = (await mails())[VERA["email"]]
    assert moved.event["UID"] == vera.event["UID"] and moved.event["SEQUENCE"] > vera.event["SEQUENCE"]
    await expect_ok(
        await node.put(
            f"{path}/attendees", {"attendees": [{"user_id": room_office.bob_id}]}, room_office.alice
        )
    )
    assert {to: each.event["METHOD"] for to, each in (await mails()).items()} == {VERA["email"]: "CANCEL"}
    await expect_ok(await node.post(f"{path}/cancel", None, room_office.alice))
    assert {to: each.event["METHOD"] for to, each in (await mails()).items()} == {"bob@example.org": "CANCEL"}


async def test_guest_can_decline_or_opt_out_by_link(room_office, mails):
    node, path = room_office.node, await book_meeting(room_office)
    text = (await mails())[VERA["email"]].body("plain")
    decline, opt_out = (re.search(f"{PAGE_URL}(/{name}/\\S+)", text)[1] for name in ("decline", "not-me"))
    for method, status in (("GET", "invited"), ("POST", "declined"), ("POST", "declined")):
        assert (await node.client.request(method, decline)).status == 200
        assert (await room_office.get(path))["attendees"][1]["status"] == status
    assert (await mails())[VERA["email"]].event["METHOD"] == "CANCEL"
    assert (await node.client.post(opt_out)).status == 200
    assert (await room_office.get(await book_meeting(room_office, "B1")))["attendees"][1]["email_withheld"]
    assert await mails() == {}


@pytest.mark.slow
async def test_mail_to_guests_has_daily_limits(room_office, mails):
    guests = [{"name": "G", "email": f"g{number}@example.org"} for number in range(MAX_ADDRESSES_PER_DAY + 1)]
    path = await room_office.book("B1", attendees=guests)
    assert len(await mails()) == MAX_ADDRESSES_PER_DAY
    assert [each["email_withheld"] for each in (await room_office.get(path))["attendees"]][-2:] == [
        False,
        True,
    ]
    await expect_ok(await room_office.node.put(f"{path}/attendees", {"attendees": guests}, room_office.admin))
    assert list(await mails()) == [guests[-1]["email"]]
    withheld = []
    for hour in range(12, 18):
        made = await room_office.book("A1", hour, attendees=[VERA], token=room_office.admin)
        withheld.append((await room_office.get(made, room_office.admin))["attendees"][0]["email_withheld"])
    assert withheld == [False] * 5 + [True]


async def test_attendee_list_is_deleted_a_month_after_meeting(room_office):
    await book_meeting(room_office)
    for now, is_kept in (("2026-12-31T12:00:00+00:00", True), ("2027-01-01T00:00:01+00:00", False)):
        room_office.node.replica.set_clock(now)
        await fire_timers(room_office)
        assert ("Vera" in stored(room_office), VERA["email"] in stored(room_office)) == (is_kept, is_kept)
    assert room_office.node.replica.state.accounts.guests_forgotten


async def test_erased_attendee_is_removed_from_all_meetings(room_office):
    paths = [
        await room_office.book(
            "A1", 8 + number % 10, 1 + number // 10, attendees=[{"user_id": room_office.bob_id}]
        )
        for number in range(ERASED_MEETINGS_PER_ENTRY + 1)
    ]
    assert (await erase_account(room_office.node, room_office.bob)).status == 204
    assert (await room_office.get(paths[-1]))["attendees"] == []
    assert differences(room_office.node.replica.state) == []
    await fire_timers(room_office)
    state = room_office.node.replica.state
    assert not state.meetings.by_member and not state.accounts.erasing
    assert (
        stored(room_office).count(room_office.bob_id) == 1
    )  # The only remaining mention is the erasure event.


async def test_erasing_organiser_cancels_meeting_and_deletes_guest_data(room_office, mails):
    await book_meeting(room_office)
    await mails()
    assert (await erase_account(room_office.node, room_office.alice)).status == 204
    assert (await mails())[VERA["email"]].event["METHOD"] == "CANCEL"
    (seen,) = (await room_office.get(BOOKINGS, room_office.bob))["items"]
    assert (seen["status"], seen["subject"], seen["organiser"]) == ("cancelled", None, None)
    assert "Vera" not in stored(room_office) and "Budget" not in stored(room_office)
    room_office.node.replica.advance(3601)
    await fire_timers(room_office)
    assert VERA["email"] not in stored(room_office)


def weekly(**more):
    place = {"space_id": "hq", "seat_id": "B1", "starts_at": december_at(10), "rrule": "FREQ=WEEKLY;COUNT=3"}
    return place | more


async def test_series_invites_attendees_to_each_booked_date(room_office):
    node, three = room_office.node, [{"user_id": room_office.bob_id}, VERA, {"name": "Oleg"}]
    await room_office.book("B1", 10, 8, token=room_office.admin)
    body = weekly(subject="Standup", attendees=three)
    refused = await expect_problem(await node.post(SERIES, body, room_office.alice), 409, "seat-taken")
    assert {each["seat_id"] for each in refused["items"][1]["alternatives"]} == {"B1"}
    assert not node.replica.state.meetings.by_booking
    made = await expect_ok(await node.post(SERIES, body | {"mode": "free"}, room_office.alice), 201)
    assert [each["booking"] and len(each["booking"]["attendees"]) for each in made["items"]] == [3, None, 3]
    assert [each["subject"] for each in (await room_office.get(BOOKINGS, room_office.bob))["items"]] == [
        "Standup"
    ] * 2
    await expect_ok(await node.post(f"{SERIES}/{made['id']}/cancel", None, room_office.alice))
    assert {each["status"] for each in (await room_office.get(BOOKINGS, room_office.bob))["items"]} == {
        "cancelled"
    }


async def test_series_title_and_attendee_change_is_atomic(room_office):
    node, bob = room_office.node, {"user_id": room_office.bob_id}
    made = await expect_ok(
        await node.post(SERIES, weekly(subject="Old", attendees=[VERA]), room_office.alice), 201
    )
    path, ids = f"{SERIES}/{made['id']}", [item["booking"]["id"] for item in made["items"]]

    def lists(series):
        return [
            (item["subject"], [person["name"] for person in item["attendees"]]) for item in series["items"]
        ]

    body = {"subject": "New", "attendees": [VERA, bob], "from_booking_id": ids[1]}
    changed = lists(await expect_ok(await node.patch(path, body, room_office.alice)))
    assert changed == [("Old", ["Vera"]), ("New", ["Vera", "bob"]), ("New", ["Vera", "bob"])]
    await expect_ok(await node.post(f"{BOOKINGS}/{ids[2]}/move", {"seat_id": "A1"}, room_office.alice))
    for body, token, status, code in (
        (
            {"subject": "X", "attendees": [VERA, bob, {"name": "Oleg"}]},
            room_office.alice,
            422,
            "over-capacity",
        ),
        ({"subject": "X", "attendees": [{"user_id": "unknown"}]}, room_office.alice, 404, "user-not-found"),
        ({"subject": "X", "from_booking_id": "unknown"}, room_office.alice, 404, "booking-not-found"),
        ({"subject": "X"}, room_office.bob, 404, "series-not-found"),
        ({"attendees": [{"user_id": room_office.alice_id}]}, room_office.bob, 404, "series-not-found"),
        ({}, room_office.alice, 422, "invalid-body"),
    ):
        await expect_problem(await node.patch(path, body, token), status, code)
    assert lists(await room_office.get(path)) == changed
    await expect_ok(
        await node.post(f"{BOOKINGS}/{ids[1]}/attendees/decline", {"series": True}, room_office.bob)
    )
    assert (await room_office.get(BOOKINGS, room_office.bob))["items"] == []
    await expect_ok(await node.post(f"{path}/cancel", None, room_office.alice))
    await expect_problem(
        await node.patch(path, {"subject": "X"}, room_office.alice), 409, "booking-completed"
    )


async def test_organiser_cannot_be_added_as_attendee(room_office):
    node, body = room_office.node, {"attendees": [{"user_id": room_office.alice_id}]}
    assert (await node.put("/api/v1/me/deputies", {"logins": ["bob"]}, room_office.alice)).status < 300
    path, series = (
        await room_office.book(),
        await expect_ok(await node.post(SERIES, weekly(), room_office.alice), 201),
    )
    for token in (room_office.alice, room_office.bob, room_office.admin):
        await expect_problem(await node.put(f"{path}/attendees", body, token), 422, "invalid-body")
        await expect_problem(await node.patch(f"{SERIES}/{series['id']}", body, token), 422, "invalid-body")
    await expect_problem(
        await node.put(f"{path}/attendees", body, await node.user("eve")), 404, "booking-not-found"
    )


async def test_series_validates_attendees_like_a_single_booking(room_office):
    many = [{"name": f"Guest {number}"} for number in range(40)]
    for body, status, code in (
        (weekly(seat_id="A2", attendees=[VERA]), 422, "not-a-room"),
        (weekly(attendees=many[:8]), 422, "over-capacity"),
        (weekly(attendees=[{"user_id": "nobody"}]), 404, "user-not-found"),
        (weekly(attendees=many, rrule="FREQ=DAILY;COUNT=60"), 422, "invalid-body"),
        (weekly(seat_id="A2", user_id=room_office.bob_id, subject="Private"), 403, "forbidden"),
    ):
        await expect_problem(await room_office.node.post(SERIES, body, room_office.admin), status, code)
    assert not room_office.node.replica.state.bookings.by_id


@pytest.mark.parametrize("in_parts", [False, True])
@pytest.mark.parametrize(("change", "then"), [({"capacity": 2}, "keep"), ({"kind": "desk"}, "cancel")])
@pytest.mark.parametrize("in_bulk", [False, True])
async def test_shrinking_room_reports_meetings_that_no_longer_fit(
    room_office, monkeypatch, in_bulk, change, then, in_parts
):
    if in_parts:
        monkeypatch.setattr(changes, "MAX_AFFECTED", 0)
    node, large, alone = room_office.node, await book_meeting(room_office), await room_office.book("A1", 12)

    async def send(**more):
        if in_bulk:
            body = {"change": [{"id": "A1"} | change, {"id": "A3", "retired": True}]}
            return await node.post(f"{HQ}/seat-changes", body | more, room_office.admin)
        return await node.patch(f"{HQ}/seats/A1", change | more, room_office.admin)

    affected = (await expect_problem(await send(), 409, "affected-changed"))["affected"]
    assert [f"{BOOKINGS}/{each['id']}" for each in affected["bookings"]] == [large]
    await expect_ok(await send(affected_token=affected["token"], if_affected=then))
    await fire_timers(room_office)
    seen = [await room_office.get(each) for each in (large, alone)]
    expected = ("confirmed", True) if then == "keep" else ("cancelled", False)
    assert [(each["status"], each["seat_unavailable"]) for each in seen] == [expected, ("confirmed", False)]


async def test_import_cannot_shrink_room_below_meeting_size(room_office):
    await book_meeting(room_office)
    body = {"what": "seats", "space_id": "hq", "csv": "seat,capacity\nA1,2\nB1,2"}
    refused = await (await room_office.node.post("/api/v1/admin/import", body, room_office.admin)).json()
    assert [(each["line"], each["code"]) for each in refused["lines"]] == [(2, "meetings-too-large")]


async def test_attendee_can_check_in_for_meeting(room_office):
    node = room_office.node
    await expect_ok(await node.post(f"{HQ}/checkin", {"grace_minutes": 15}, room_office.admin))
    attended, declined = await book_meeting(room_office), await book_meeting(room_office, "B1")
    await expect_ok(await node.post(f"{declined}/attendees/decline", None, room_office.bob))
    node.replica.set_clock(december_at(10))
    bob = (await node.tokens("bob"))["access_token"]
    assert (await room_office.get(BOOKINGS, bob))["items"][0]["check_in_by"]
    seen = await expect_ok(await node.post(f"{attended}/checkin", None, bob))
    assert (seen["note"], seen["attendees"][1]["email"], seen["check_in_by"]) == (None, None, None)
    await expect_problem(await node.post(f"{declined}/checkin", None, bob), 404, "booking-not-found")
    for _ in range(4):
        node.replica.advance(5 * 60)
        await fire_timers(room_office)
    alice = (await node.tokens("alice"))["access_token"]
    assert [(await room_office.get(each, alice))["status"] for each in (attended, declined)] == [
        "confirmed",
        "released",
    ]


async def test_special_characters_are_escaped_in_mails_and_feeds(room_office, mails):
    settings = Notifications(room_office.bob_id, "bob@example.org", "en", ALL, 0, True, 0, 0, "1.0")
    room_office.node.replica.state.notifications.put_settings(settings)
    odd = 'a;b,c\\ "<b>" Bcc: x@example.org'
    await book_meeting(
        room_office, subject=odd, attendees=[{"user_id": room_office.bob_id}, VERA | {"name": odd}]
    )
    sent = await mails()
    assert sent.keys() == {"bob@example.org", VERA["email"]}
    feed = await (await room_office.node.get(await calendar_path(room_office.node, room_office.bob))).text()
    for calendar in (feed, *(each.body("calendar") for each in sent.values())):
        (event,) = Calendar.from_ical(calendar).walk("VEVENT")
        assert odd in event["SUMMARY"]
    assert not any(each.message["Bcc"] or "<b>" in each.body("html") for each in sent.values())
