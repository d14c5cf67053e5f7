"""Tests of the requests and output of `deskraft space`, including changes that affect existing bookings."""

import json
from pathlib import Path
from typing import Any

import pytest

from deskraft.client._sync_client import Client
from tests.client.fake import BOOKING, FakeNode, no_content, ok, problem, tokens
from tests.client.support.samples import ADMIN_SPACES, HQ, MANAGED, SPACE, space_change
from tests.client.support.shell import Shell, stdout_of

TEN = {"opens": "10:00", "closes": "18:00"}


@pytest.mark.parametrize(
    ("line", "call", "body"),
    [
        (
            ["create", "roof", "--name", "Roof", "--timezone", "Europe/Berlin", "--seats", "R1, R2"],
            f"POST {ADMIN_SPACES}",
            {
                "id": "roof", "name": "Roof", "timezone": "Europe/Berlin", "opens": "08:00", "closes": "22:00",
                "slot_minutes": 60, "seats": [{"id": "R1"}, {"id": "R2"}],
            },
        ),
        (
            ["create", "--name", "Крыша", "--timezone", "UTC", "--seats", "B2-4", "--list", "Стол 1-2"],
            f"POST {ADMIN_SPACES}",
            {
                "name": "Крыша", "timezone": "UTC", "opens": "08:00", "closes": "22:00", "slot_minutes": 60,
                "seats": [{"id": "B2-4"}, {"label": "Стол 1"}, {"label": "Стол 2"}],
            },
        ),
        (["seat", "add", "hq", "Стол 3"], f"POST {HQ}/seats", {"label": "Стол 3", "zone": "", "attributes": []}),
        (
            ["seat", "add-many", "hq", "Booth", "--zone", "attic"],
            f"POST {HQ}/seat-changes",
            {"add": [{"label": "Booth", "zone": "attic", "attributes": []}]},
        ),
        (
            ["seat", "set-many", "hq", "A1-A2", "--retired"],
            f"POST {HQ}/seat-changes",
            {"change": [{"id": "A1", "retired": True}, {"id": "A2", "retired": True}]},
        ),
        (["seat", "delete", "hq", "A1", "Booth"], f"POST {HQ}/seat-changes", {"delete": ["A1", "Booth"]}),
        (["contact", "hq", "Room 1"], f"PATCH {HQ}", {"contact": "Room 1"}),
        (["rename", "hq", "Home"], f"PATCH {HQ}", {"name": "Home"}),
        (["retire", "hq", "--reason", "moved"], f"PATCH {HQ}", {"retired": True, "reason": "moved"}),
        (["restore", "hq"], f"PATCH {HQ}", {"retired": False}),
        (
            ["hours", "hq", "sat-mon=10:00-18:00", "tue=closed"],
            f"PATCH {HQ}",
            {"hours": {"sat": TEN, "sun": TEN, "mon": TEN, "tue": None}},
        ),
        (["close", "hq", "2026-12-31", "2027-01-08"], f"POST {HQ}/days", {"first": "2026-12-31", "last": "2027-01-08"}),
        (["open", "hq", "2026-12-31"], f"POST {HQ}/days", {"first": "2026-12-31", "usual": True}),
        (
            ["open", "hq", "2026-12-31", "--hours", "10:00-14:00"],
            f"POST {HQ}/days",
            {"first": "2026-12-31", "opens": "10:00", "closes": "14:00"},
        ),
        (
            ["policy", "hq", "--horizon-days", "30", "--many-seats-at-a-time"],
            f"PATCH {HQ}",
            {"policy": {"horizon_days": 30, "one_seat_at_a_time": False}},
        ),
        (
            ["policy", "hq", "--weekly-minutes", "1200", "--gap-minutes", "60", "--one-seat-everywhere"],
            f"PATCH {HQ}",
            {"policy": {"weekly_minutes": 1200, "gap_minutes": 60, "one_seat_everywhere": True}},
        ),
        (
            ["seat", "add", "hq", "N1", "--zone", "attic", "--attribute", "quiet", "--at", "3", "4"],
            f"POST {HQ}/seats",
            {"id": "N1", "zone": "attic", "attributes": ["quiet"], "x": 3, "y": 4},
        ),
        (["seat", "set", "hq", "A1", "--label", "Nook"], f"PATCH {HQ}/seats/A1", {"label": "Nook"}),
        (["seat", "retire", "hq", "A1"], f"PATCH {HQ}/seats/A1", {"retired": True}),
        (["seat", "restore", "hq", "A1"], f"PATCH {HQ}/seats/A1", {"retired": False}),
        (["seat", "back", "hq", "A1"], f"PATCH {HQ}/seats/A1", {"outages": []}),
    ],
)  # fmt: skip
def test_each_space_command_sends_expected_request(
    deskraft: Shell, node: FakeNode, line: list[str], call: str, body: dict[str, object]
) -> None:
    node.on(call, ok(space_change()))
    stdout_of(deskraft("space", *line))
    (asked,) = node.asked(call)
    consent = {"reason": "", "affected_token": "", "if_affected": "keep"}
    sent = dict(asked.body)
    assert {**consent, **body} == {**consent, **sent}
    assert asked.headers["idempotency-key"]


def test_seat_outage_is_sent_in_time_zone_of_space(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED))
    node.on(f"PATCH {HQ}/seats/A1", ok(space_change()))
    line = ("--from", "2026-12-01 09:00", "--until", "2026-12-02 12:00", "--reason", "a new chair")
    stdout_of(deskraft("space", "seat", "out", "hq", "A1", *line))
    (asked,) = node.asked(f"PATCH {HQ}/seats/A1")
    (outage,) = asked.body["outages"]
    assert outage == {
        "starts_at": "2026-12-01T09:00:00+03:00", "ends_at": "2026-12-02T12:00:00+03:00", "reason": "a new chair",
    }  # fmt: skip
    assert asked.headers["if-match"] == '"7.0"'


def test_rejected_space_change_lists_bookings_it_would_affect(deskraft: Shell, node: FakeNode) -> None:
    affected = {"count": 1, "token": "abc", "index": 8, "bookings": [BOOKING]}
    node.on(f"POST {HQ}/days", problem(409, "affected-changed", affected=affected))
    result = deskraft("space", "close", "hq", "2026-12-01")
    assert result.exit_code == 1
    assert "b1" in result.stderr
    assert "--if-affected" in result.stderr


def test_space_change_that_cancels_affected_bookings_does_dry_run_first(
    deskraft: Shell, node: FakeNode
) -> None:
    seen = space_change(1, dry_run=True, token="abc", bookings=[BOOKING])
    node.on(f"POST {HQ}/days", ok(seen), ok(space_change(1, 1)))
    result = deskraft("space", "close", "hq", "2026-12-01", "--if-affected", "cancel")
    assert "1 bookings cancelled." in stdout_of(result)
    assert "b1" in result.stderr
    look, do = node.asked(f"POST {HQ}/days")
    assert look.query == {"dry_run": "true"}
    assert (do.body["affected_token"], do.body["if_affected"]) == ("abc", "cancel")
    node.on(f"POST {HQ}/days", ok(seen))
    assert "nothing was done" in stdout_of(deskraft("space", "close", "hq", "2026-12-01", "--dry-run"))
    assert (
        json.loads(stdout_of(deskraft("space", "close", "hq", "2026-12-01", "--dry-run", "--json")))["token"]
        == "abc"
    )


def test_spaces_are_listed_and_shown(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {ADMIN_SPACES}", ok({"items": [MANAGED, {**MANAGED, "retired": True}], "next": None}))
    assert stdout_of(deskraft("space", "list")).count("Europe/Moscow") == 1
    assert "retired" in stdout_of(deskraft("space", "list", "--all"))
    assert len(json.loads(stdout_of(deskraft("space", "list", "--json")))["items"]) == 1
    node.on(f"GET {HQ}", ok(MANAGED))
    shown = stdout_of(deskraft("space", "show", "hq"))
    for part in (
        "mon  08:00-22:00",
        "sun  closed",
        "2026-12-31 to 2027-01-08  closed  (New Year)",
        "horizon days 30",
        "1,2",
        "Z9",
    ):
        assert part in shown
    assert json.loads(stdout_of(deskraft("space", "show", "hq", "--json")))["space"]["zones"] == ["hall"]


@pytest.mark.parametrize(
    "line",
    [
        ["hours", "hq", "monday=10:00-18:00"],
        ["hours", "hq", "mon=10-18:03"],
        ["policy", "hq"],
        ["seat", "add", "hq", "N1", "--attribute", "red"],
    ],
)
def test_invalid_space_arguments_exit_with_code_2(deskraft: Shell, line: list[str]) -> None:
    assert deskraft("space", *line).exit_code == 2


def test_blocking_client_reads_and_revises_space(node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED))
    node.on(f"PATCH {HQ}", ok(space_change()))
    node.on("POST /api/v1/auth/login", tokens("one"))
    with Client(node.url) as client:
        client.login("admin", "pw")
        assert client.premises.space("hq").space.seats[0].zone == "hall"
        assert client.premises.revise("hq", name="Home", if_match="7.0").revision == "9.0"
    assert node.asked(f"PATCH {HQ}")[0].headers["if-match"] == '"7.0"'


FIELDS: list[dict[str, Any]] = [
    {"id": "screen", "name": "Screen", "kind": "number", "unit": "inches", "options": []},
    {"id": "side", "name": "Side", "kind": "choice", "unit": None, "options": ["north", "27"]},
]


@pytest.mark.slow
def test_seat_fields_are_added_changed_and_removed(deskraft: Shell, node: FakeNode) -> None:
    """Other fields keep their order, and If-Match prevents overwriting a concurrent change."""
    managed = MANAGED | {"space": SPACE | {"seat_fields": FIELDS}}
    node.on(f"GET {HQ}", ok(managed))
    node.on(f"PATCH {HQ}", ok(space_change()))
    sent = [each | {"unit": each["unit"] or ""} for each in FIELDS]
    standing_field = {"id": "standing", "name": "Standing desk", "kind": "flag", "unit": "", "options": []}
    stdout_of(deskraft("space", "field", "hq", "standing", "--name", "Standing desk"))
    stdout_of(deskraft("space", "field", "hq", "screen", "--name", "Display", "--number"))
    stdout_of(deskraft("space", "field", "hq", "screen", "--remove"))
    asked = node.asked(f"PATCH {HQ}")
    assert [each.body["seat_fields"] for each in asked] == [
        [*sent, standing_field],
        [sent[0] | {"name": "Display", "unit": ""}, sent[1]],
        sent[1:],
    ]
    assert asked[0].headers["if-match"] == '"7.0"'
    for wrong in ([], ["--name", "x", "--remove"], ["--name", "x", "--number", "--option", "a"]):
        assert deskraft("space", "field", "hq", "x", *wrong).exit_code == 2
    assert "Field of seats: screen: Screen (a number in inches)" in stdout_of(deskraft("space", "show", "hq"))


def test_custom_seat_field_values_are_parsed_according_to_field_type(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED | {"space": SPACE | {"seat_fields": FIELDS}}))
    node.on(f"PATCH {HQ}/seats/A1", ok(space_change()))
    given = ("--field", "standing", "--field", "screen=27", "--field", "side=27", "--field", "old=")
    stdout_of(deskraft("space", "seat", "set", "hq", "A1", *given))
    (asked,) = node.asked(f"PATCH {HQ}/seats/A1")
    assert asked.body["fields"] == {"standing": True, "screen": 27, "side": "27", "old": None}


@pytest.mark.slow
def test_floor_plan_picture_is_uploaded_removed_and_downloaded(
    deskraft: Shell, node: FakeNode, tmp_path: Path
) -> None:
    (tmp_path / "plan.png").write_bytes(b"PNG")
    node.on(f"PUT {HQ}/picture", no_content)
    node.on(f"DELETE {HQ}/picture", no_content)
    plan = str(tmp_path / "plan.png")
    stdout_of(deskraft("space", "picture", "hq", plan, "--units", "16", "--floor", "2"))
    (asked,) = node.asked(f"PUT {HQ}/picture")
    assert (asked.query, asked.body) == ({"floor": "2"}, {"content": "UE5H", "units": 16})
    assert stdout_of(deskraft("space", "picture", "hq", "--remove")) == "The floor plan has no image.\n"
    node.on("GET /api/v1/spaces/hq/picture", ok({"as": "bytes"}))
    stdout_of(deskraft("space", "picture", "hq", "--save", str(tmp_path / "saved")))
    assert json.loads((tmp_path / "saved").read_bytes()) == {"as": "bytes"}
    result = deskraft("space", "picture", "hq", "--save", str(tmp_path / "missing/saved"))
    assert result.exit_code == 2 and "saved: cannot be written: No such file" in result.stderr
    for wrong in ([], [plan], ["--units", "1"], [plan, "--units", "1", "--remove"]):
        assert deskraft("space", "picture", "hq", *wrong).exit_code == 2


def test_seat_set_sends_floor_and_rotation(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"PATCH {HQ}/seats/A1", ok(space_change()))
    stdout_of(deskraft("space", "seat", "set", "hq", "A1", "--floor", "2", "--turn", "90"))
    body = node.asked(f"PATCH {HQ}/seats/A1")[0].body
    assert (body["floor"], body["turn"]) == ("2", 90)


def test_two_spans_for_one_day_are_refused(deskraft: Shell, node: FakeNode) -> None:
    weekday = ("hours", "hq", "sat-sun=00:00-02:00", "sat=10:00-18:00")
    for line in weekday, ("open", "hq", "2026-12-31", "--hours", "0-2", "--hours", "10-18"):
        result = deskraft("space", *line)
        assert result.exit_code == 2 and "only one" in result.stderr
    node.on(f"PATCH {HQ}", ok(space_change()))
    stdout_of(deskraft("space", "hours", "hq", "sat-sun=10:00-18:00", "sun=closed"))
    assert [each.body["hours"] for each in node.asked(f"PATCH {HQ}")] == [{"sat": TEN, "sun": None}]


def test_open_names_the_days_that_stay_closed_and_opens_them_on_request(
    deskraft: Shell, node: FakeNode
) -> None:
    christmas = {
        "first": "2026-12-25",
        "last": "2026-12-25",
        "opens": None,
        "closes": None,
        "reason": "Christmas",
    }
    days = {"stay_closed": [christmas], "opened": [], "longer": [], "stay_open": []}
    node.on(f"POST {HQ}/days", ok(space_change() | {"days": days}))
    line = ("space", "open", "hq", "2026-12-21", "2026-12-31")
    assert "--open-closed: 2026-12-25  closed  (Christmas)" in stdout_of(deskraft(*line))
    stdout_of(deskraft(*line, "--open-closed"))
    assert [each.body.get("open_closed") for each in node.asked(f"POST {HQ}/days")] == [None, True]


def test_renamed_seat_field_keeps_its_kind(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED | {"space": SPACE | {"seat_fields": FIELDS}}))
    node.on(f"PATCH {HQ}", ok(space_change()))
    stdout_of(deskraft("space", "field", "hq", "screen", "--name", "Display"))
    assert node.asked(f"PATCH {HQ}")[0].body["seat_fields"][0] == FIELDS[0] | {"name": "Display"}


OUTAGE = {"starts_at": "2030-12-02T09:00:00+03:00", "ends_at": "2030-12-02T12:00:00+03:00", "reason": "Leak"}
BROKEN = SPACE | {"seats": [{"id": "A1", "label": "Corner", "outages": [OUTAGE]}]}


def test_outage_of_a_seat_given_by_name_keeps_its_other_outages(deskraft: Shell, node: FakeNode) -> None:
    node.on(f"GET {HQ}", ok(MANAGED | {"space": BROKEN}))
    node.on(f"PATCH {HQ}/seats/corner", ok(space_change()))
    times = ("--from", "2030-12-05 09:00", "--until", "2030-12-05 12:00")
    stdout_of(deskraft("space", "seat", "out", "hq", "corner", *times))
    assert [outage["reason"] for outage in node.asked(f"PATCH {HQ}/seats/corner")[0].body["outages"]] == [
        "Leak",
        "",
    ]


def test_approval_shows_the_outage_of_the_seat(deskraft: Shell, node: FakeNode) -> None:
    times = {name: OUTAGE[name] for name in ("starts_at", "ends_at")}
    request = BOOKING | times | {"id": "b1", "seat_id": "A1", "status": "requested", "seat_unavailable": True}
    node.on("GET /api/v1/bookings/b1", ok(request))
    node.on("GET /api/v1/spaces/hq", ok(BROKEN))
    node.on("POST /api/v1/bookings/b1/approve", ok(request))
    result = deskraft("space", "approve", "b1")
    assert result.exit_code == 0 and "Corner is out of service" in result.stderr and "(Leak)" in result.stderr
