"""Tests of `deskraft assignment` against a fake node."""

import pytest

from tests.client.fake import BOOKING, FakeNode, ok, problem
from tests.client.support.samples import ANN, SPACE, USERS
from tests.client.support.shell import Shell

ALL = "/api/v1/spaces/hq/assignments"
DESK = {
    "id": "f1", "space_id": "hq", "seat_id": "A1", "user_id": "u1", "user": {"id": "u1", "login": "annie"}, "from": "2026-12-01",
    "until": None, "weekdays": ["mon", "tue"], "status": "active", "revision": "7.0",
    "released": [{"first": "2026-12-07", "last": "2026-12-08", "booked": ["2026-12-07"]}],
}  # fmt: skip


def test_assigning_fixed_desk_over_existing_bookings_requires_if_affected_option(
    deskraft: Shell, node: FakeNode
) -> None:
    affected = {"count": 1, "token": "t", "index": 7, "bookings": [BOOKING]}
    node.on("GET /api/v1/people/annie", ok({"id": "u1", "login": "annie"}))
    node.on(f"POST {ALL}", problem(409, "affected-changed", affected=affected))
    words = "assignment", "add", "hq", "A1", "annie", "2026-12-01", "--weekdays", "Mon,tue"
    refused = deskraft(*words)
    assert refused.exit_code == 1 and BOOKING["id"] in refused.stderr and "--if-affected" in refused.stderr
    deskraft(*words, "--if-affected", "cancel")
    sent = node.asked(f"POST {ALL}")[-1].body
    assert (sent["affected_token"], sent["if_affected"], sent["weekdays"]) == ("t", "cancel", ["mon", "tue"])
    assert deskraft(*words[:-1], "someday").exit_code == 2


@pytest.mark.slow
def test_freeing_fixed_desk_for_a_day_needs_no_id_if_only_one_assignment_matches(
    deskraft: Shell, node: FakeNode
) -> None:
    node.on("GET /api/v1/assignments", ok({"items": [DESK]}))
    node.on(f"POST {ALL}/f1/release", ok(DESK))
    assert "mon tue" in deskraft("assignment", "list").stdout
    assert "(booked: 2026-12-07)" in deskraft("assignment", "release", "2026-12-07", "2026-12-08").stdout
    node.on("GET /api/v1/assignments", ok({"items": [DESK, DESK | {"id": "f2"}]}))
    assert deskraft("assignment", "release", "2026-12-07").exit_code == 2
    others = [DESK | {"id": "f2", "weekdays": ["wed"]}, DESK | {"id": "f3", "from": "2027-01-01"}]
    node.on("GET /api/v1/assignments", ok({"items": [*others, DESK]}))
    assert deskraft("assignment", "release", "2026-12-07", "2026-12-08").exit_code == 0


def test_assigning_a_leavers_desk_says_that_it_is_shortened(deskraft: Shell, node: FakeNode) -> None:
    leavers = DESK | {"holders_last_day": "2026-12-10"}
    node.on("GET /api/v1/people/bob", ok({"id": "u2", "login": "bob"}))
    node.on("GET /api/v1/spaces/hq", ok(SPACE))
    node.on(f"GET {ALL}", ok({"items": [leavers]}))
    node.on(f"POST {ALL}", ok(DESK))
    words = "assignment", "add", "hq", "A1", "bob", "2026-12-11"
    assert "shortens the fixed desk of annie, whose last day is 2026-12-10" in deskraft(*words).stderr
    assert "shortens" not in deskraft(*words, "--weekdays", "fri").stderr


def test_last_day_lists_the_later_desks_and_bookings(deskraft: Shell, node: FakeNode) -> None:
    user = f"{USERS}/u-1"
    node.on(f"GET {USERS}", ok({"items": [ANN], "next": None}))
    node.on(f"POST {user}/last-day", ok({}))
    node.on(
        "GET /api/v1/assignments", ok({"items": [DESK | {"seat_id": "F1", "holders_last_day": "2026-01-01"}]})
    )
    node.on(f"GET {user}/bookings", ok({"items": [BOOKING], "next": None}))
    day = BOOKING["starts_at"][:10]
    earlier = deskraft("user", "last-day", "annie", "2026-01-01").stdout
    assert "hq/F1, a fixed desk" in earlier and day in earlier
    assert f", {day}" not in deskraft("user", "last-day", "annie", day).stdout
