"""CLI tests, against a fake node, of booking shortcuts, favourites, deputies, colleagues and visibility."""

import json

import pytest

from tests.client.fake import BOOKING, SPACE, FakeNode, no_content, ok, problem
from tests.client.support.shell import Shell

BOB = {"id": "u2", "login": "bob"}


def suggestion(seat_id: str) -> dict[str, object]:
    times = {"starts_at": BOOKING["starts_at"], "ends_at": BOOKING["ends_at"]}
    return {"space_id": "hq", "seat_id": seat_id, "seat_label": seat_id, **times, "reasons": []}


def test_booking_any_seat_takes_one_write_and_asks_for_a_suggestion_only_without_a_space(
    shell: Shell, node: FakeNode
) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/suggestions", ok({"items": [suggestion("A2"), suggestion("A1")]}))
    node.on("POST /book", problem(409, "seat-taken", alternatives=[]), ok(BOOKING, 201))
    result = shell("book", "any", "2026-12-01", "10:00", "--space", "hq", "--with", "monitor")
    assert result.exit_code == 1
    assert "deskraft waitlist join any 2026-12-01 10:00 --space hq --with monitor" in result.stderr
    (asked,) = node.asked("POST /book")
    assert asked.body == {
        "any": {"attributes": ["monitor"]}, "date": "2026-12-01", "time": "10:00", "slots": 1, "space": "hq",
    }  # fmt: skip
    assert node.asked("GET /api/v1/suggestions") == []
    assert (
        shell("book", "any", "2026-12-01", "10:00", "--with", "screen>=27", "--with", "quiet").exit_code == 0
    )
    query = node.asked("GET /api/v1/suggestions")[-1].query
    assert (query["attributes"], query["fields"]) == ("quiet", "screen>=27")
    assert node.asked("POST /book")[-1].body["space"] == "hq"
    node.on("GET /api/v1/suggestions", ok({"items": []}))
    assert shell("book", "any", "2026-12-01", "10:00").exit_code == 1


def test_book_command_accepts_named_part_of_day_instead_of_times(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("POST /book", ok(BOOKING, 201))
    assert shell("book", "A1", "2026-12-01", "--part", "day").exit_code == 0
    assert node.asked("POST /book")[0].body == {"seat": "A1", "date": "2026-12-01", "part": "day"}
    assert shell("book", "A1", "2026-12-01").exit_code == 2
    assert shell("book", "A1", "2026-12-01", "10:00", "--part", "day").exit_code == 2
    assert shell("book", "A1", "2026-12-01", "10:00", "--with", "monitor").exit_code == 2


def test_booking_subject_and_note_are_sent(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("POST /book", ok(BOOKING, 201))
    assert shell("book", "A1", "2026-12-01", "10:00", "--subject", "Interview").exit_code == 0
    assert node.asked("POST /book")[0].body["subject"] == "Interview"
    node.on("POST /api/v1/bookings/b1/note", ok(BOOKING))
    assert shell("note", "b1", "--subject", "Talk").stdout == "Subject: Talk\n"
    assert shell("note", "b1").stdout == "The note is removed.\n"
    assert [each.body for each in node.asked("POST /api/v1/bookings/b1/note")] == [
        {"subject": "Talk"},
        {"note": ""},
    ]


@pytest.mark.slow
def test_favourites_are_listed_added_and_removed(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    first = {"space_id": "hq", "seat_id": "A2", "seat_label": "By the window"}
    node.on("GET /api/v1/me/favourites", ok({"items": [first]}))
    assert "By the window" in shell("favourites").stdout
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("PUT /api/v1/me/favourites", no_content)
    assert shell("favourites", "--add", "A1").exit_code == 0
    assert shell("favourites", "--remove", "A2").exit_code == 0
    a1, a2 = ({"space_id": "hq", "seat_id": seat} for seat in ("A1", "A2"))
    asked = [each.body for each in node.asked("PUT /api/v1/me/favourites")]
    assert asked == [{"seats": [a1, a2]}, {"seats": []}]


@pytest.mark.slow
def test_users_with_delegated_access_are_listed_added_and_removed(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/me/deputies", ok({"deputies": [BOB], "represents": [BOB | {"login": "eve"}]}))
    result = shell("deputies")
    assert result.stdout == "Can book for you: bob\nYou can book for: eve\n"
    node.on("PUT /api/v1/me/deputies", no_content)
    assert shell("deputies", "--add", "carl", "--remove", "Bob").exit_code == 0
    assert node.asked("PUT /api/v1/me/deputies")[0].body == {"logins": ["carl"]}
    node.on("GET /api/v1/invitees", ok({"items": []}))
    result = shell("deputies", "--remove", "bob@example.org")
    assert result.exit_code == 1 and "matches nobody on the list, which has: bob" in result.stderr
    assert len(node.asked("PUT /api/v1/me/deputies")) == 1
    assert shell("deputies", "--remove", "nobody").exit_code == 0


def test_followed_colleagues_are_listed_and_added(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/me/colleagues", ok({"colleagues": [BOB], "followers": [BOB | {"login": "eve"}]}))
    assert shell("colleagues").stdout == "You are notified when they book: bob\nNotified when you book: eve\n"
    node.on("PUT /api/v1/me/colleagues", no_content)
    assert shell("colleagues", "--add", "carl").exit_code == 0
    assert node.asked("PUT /api/v1/me/colleagues")[0].body == {"logins": ["bob", "carl"]}


def test_near_option_is_sent_only_when_booking_any_free_seat(shell: Shell, node: FakeNode) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/suggestions", ok({"items": [suggestion("A2")]}))
    node.on("POST /book", ok(BOOKING, 201))
    assert shell("book", "any", "2026-12-01", "10:00", "--near", "bob").exit_code == 0
    assert node.asked("GET /api/v1/suggestions")[0].query["near"] == "bob"
    assert node.asked("POST /book")[0].body["any"] == {"near": "bob"}
    assert shell("book", "A1", "2026-12-01", "10:00", "--near", "bob").exit_code == 2


def test_booking_for_colleague_resolves_login_even_if_user_lookup_is_forbidden(
    shell: Shell, node: FakeNode
) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/people/bob", problem(403, "forbidden"))
    node.on("GET /api/v1/me/deputies", ok({"deputies": [], "represents": [BOB]}))
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("POST /book", ok(BOOKING, 201))
    assert shell("book", "A1", "2026-12-01", "10:00", "--for", "bob").exit_code == 0
    assert node.asked("POST /book")[0].body["user_id"] == "u2"
    node.on("GET /api/v1/bookings", ok({"items": [BOOKING], "next": None}))
    assert shell("history", "--of", "bob").exit_code == 0
    assert node.asked("GET /api/v1/bookings")[0].query["user_id"] == "u2"


def test_away_command_cancels_days_and_moving_series_reports_result_per_date(
    shell: Shell, node: FakeNode
) -> None:
    shell("login", "ada")
    node.on("POST /api/v1/bookings/cancel-days", ok({"cancelled": [BOOKING], "kept": []}))
    assert (
        shell("away", "2026-12-01", "2026-12-08", "--reason", "holiday").stdout == "Cancelled 1 bookings.\n"
    )
    (asked,) = node.asked("POST /api/v1/bookings/cancel-days")
    assert asked.body == {"first": "2026-12-01", "last": "2026-12-08", "reason": "holiday"}
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    items: list[dict[str, object]] = [
        {"code": code, "booking": BOOKING, "alternatives": []} for code in ("ok", "seat-taken")
    ]
    node.on("POST /api/v1/series/s1/move", ok({"items": items}))
    lines = shell("series", "move", "s1", "--seat", "A2", "--from", "b1").stdout.splitlines()
    assert [line.partition(" A1")[0] for line in lines] == ["Moved to", "Stays (seat-taken):"]
    assert node.asked("POST /api/v1/series/s1/move")[0].body == {"from_booking_id": "b1", "seat_id": "A2"}
    assert shell("series", "move", "s1").exit_code == 2


def test_space_parts_command_defines_named_parts_of_day(shell: Shell, node: FakeNode) -> None:
    shell("login", "root")
    change = {
        "dry_run": False,
        "index": 7,
        "space_id": "hq",
        "seat_id": None,
        "revision": "7.0",
        "affected": 0,
        "cancelled": 0,
    }
    node.on("PATCH /api/v1/admin/spaces/hq", ok(change))
    assert shell("space", "parts", "hq", "Morning=08:00-13:00").exit_code == 0
    (asked,) = node.asked("PATCH /api/v1/admin/spaces/hq")
    assert asked.body["day_parts"] == [{"name": "Morning", "starts": "08:00", "ends": "13:00"}]
    assert json.loads(shell("space", "parts", "hq", "--json").stdout)["space_id"] == "hq"


def test_visibility_to_colleagues_is_shown_and_set_and_who_command_lists_colleagues(
    shell: Shell, node: FakeNode
) -> None:
    shell("login", "ada")
    node.on("GET /api/v1/me/visibility", ok({"shown_to": "groups"}))
    node.on("PUT /api/v1/me/visibility", no_content)
    assert shell("visibility").stdout == "Who sees where you sit: groups, and staff.\n"
    assert not node.asked("PUT /api/v1/me/visibility")
    assert shell("visibility", "groups").exit_code == 0
    assert node.asked("PUT /api/v1/me/visibility")[0].body == {"shown_to": "groups"}
    bob = {"login": "bob", "seat_id": "A2", "starts_at": BOOKING["starts_at"], "ends_at": BOOKING["ends_at"]}
    day = {"space_id": "hq", "date": "2026-12-01", "timezone": "Europe/Moscow"}
    node.on("GET /api/v1/spaces/hq/people", ok(day | {"items": [bob]}), ok(day | {"items": []}))
    assert "bob" in shell("who", "hq", "2026-12-01").stdout
    assert shell("who", "hq", "2026-12-01").stdout == "No colleagues are visible to you.\n"
