"""HTTP tests of fixed desks, which are assigned to one member for a range of dates."""

from typing import Any, NamedTuple

import pytest

from deskraft.node.config.delivery import Smtp
from deskraft.node.delivery.transports import Delivery
from deskraft.node.delivery.transports.mail import MailTransport
from deskraft.statemachine.delivery.notifications.model import Notifications
from scripts.tools.model.snapshot_roundtrip import differences
from scripts.tools.servers.mail_server import mail_server
from tests.api.conftest import SECRET, Node, expect_problem
from tests.api.support.accounts import create_clerk, id_of
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.delivery import calendar_events, calendar_path
from tests.api.support.paths import BOOKINGS, HQ
from tests.api.support.responses import expect_ok
from tests.node.transports.support.mail import ALL, SINK

ASSIGNMENTS = "/api/v1/spaces/hq/assignments"
TUESDAY, WEDNESDAY = "2026-12-01", "2026-12-02"


class FixedDeskOffice(NamedTuple):
    node: Node
    clerk: str
    alice: str
    bob: str
    body: dict[str, Any]

    async def assign(self, **more: Any) -> str:
        made = await expect_ok(await self.node.post(ASSIGNMENTS, self.body | more, self.clerk), 201)
        return f"{ASSIGNMENTS}/{made['id']}"

    async def read(self, path: str, token: str | None = None) -> Any:
        return await expect_ok(await self.node.get(path, token))

    async def states(self, day: str = TUESDAY, token: str | None = None) -> set[str]:
        seats = (await self.read(f"/api/v1/spaces/hq/availability?date={day}", token))["seats"]
        return set(seats[0]["slots"])

    async def present(self, day: str = TUESDAY) -> list[str | None]:
        items = (await self.read(f"/api/v1/spaces/hq/day?date={day}", await self.node.admin()))["items"]
        return [each["user"] and each["user"]["login"] for each in items]

    async def minutes(self, by: str = "day") -> int:
        path = f"/api/v1/admin/reports/occupancy?space_id=hq&from={TUESDAY}&to=2026-12-07&by={by}"
        return sum(row["taken_minutes"] for row in (await self.read(path, await self.node.admin()))["rows"])


@pytest.fixture
async def office(node: Node):
    alice, bob = await node.user(), await node.user("bob")
    body = {"seat_id": "A1", "user_id": await id_of(node, alice), "from": TUESDAY}
    yield FixedDeskOffice(node, await create_clerk(node), alice, bob, body)
    assert differences(node.replica.state) == []


async def test_permanently_assigned_desk_cannot_be_booked_through_any_route(office: FixedDeskOffice) -> None:
    node, bob = office.node, office.bob
    assert await office.states() == {"free"}
    await office.assign(weekdays=["tue"])
    assert await office.states() == await office.states(token=bob) == {"taken"}
    assert (
        await office.states(token=office.alice) == await office.states("2031-12-02", office.alice) == {"mine"}
    )
    assert await office.states(WEDNESDAY) == {"free"}
    for token in (bob, await node.admin()):
        refused = await expect_problem(await node.post(BOOKINGS, PLACE, token), 409, "seat-taken")
        assert not [e for e in refused["alternatives"] if e["seat_id"] == "A1" and TUESDAY in e["starts_at"]]
    await expect_problem(await node.post(BOOKINGS + "/basket", {"items": [PLACE]}, bob), 409, "seat-taken")
    series = PLACE | {"rrule": "FREQ=DAILY;COUNT=2", "mode": "free"}
    made = await expect_ok(await node.post("/api/v1/series", series, bob), 201)
    assert [each["code"] for each in made["items"]] == ["seat-taken", "ok"]
    other = await create_booking(node, bob, seat_id="B1")
    moved = await node.post(f"{BOOKINGS}/{other['id']}/move", {"seat_id": "A1"}, bob)
    await expect_problem(moved, 409, "seat-taken")
    refused = await expect_problem(
        await node.post(BOOKINGS, PLACE | {"seat_id": "B1"}, bob), 409, "seat-taken"
    )
    assert "A1" not in {each["seat_id"] for each in refused["alternatives"]}
    found = await office.read(f"/api/v1/suggestions?space_id=hq&date={TUESDAY}&time=10:00", bob)
    assert {each["seat_id"] for each in found["items"]} == {"A2", "A3"}
    anywhere = {"space_id": "hq", "starts_at": f"{TUESDAY}T15:00:00+03:00"}
    assert (await expect_ok(await node.post("/api/v1/waitlist", anywhere, bob), 201))["seat_id"] == "A2"


@pytest.mark.parametrize(("day", "hours"), [("2027-03-28", 23), ("2027-10-31", 25)])
async def test_fixed_desk_covers_whole_local_day_on_dst_change(
    office: FixedDeskOffice, day: str, hours: int
) -> None:
    node, admin = office.node, await office.node.admin()
    body = office.body | {"seat_id": "D1", "weekdays": ["sun"]}
    await expect_ok(await node.post("/api/v1/spaces/berlin/assignments", body, admin), 201)
    seen = await office.read(f"/api/v1/spaces/berlin/availability?date={day}")
    assert seen["seats"][0]["slots"] == ["taken"] * hours
    await create_booking(
        node, office.bob, space_id="berlin", seat_id="D1", starts_at=seen["slots"][-1]["ends_at"]
    )
    eve = f"{day[:-2]}{int(day[-2:]) - 1}T23:00:00{seen['slots'][0]['starts_at'][-6:]}"
    late = await create_booking(node, office.bob, space_id="berlin", seat_id="D1", starts_at=eve)
    longer = await node.post(f"{BOOKINGS}/{late['id']}/move", {"slots": 2}, office.bob)
    await expect_problem(longer, 409, "seat-taken")


@pytest.mark.parametrize(("fate", "status"), [("keep", "confirmed"), ("cancel", "cancelled")])
async def test_assigning_desk_that_has_bookings_requires_confirmation(
    office: FixedDeskOffice, fate: str, status: str
) -> None:
    node = office.node
    booking = await create_booking(node, office.bob)
    await create_booking(node, office.bob, starts_at=f"{WEDNESDAY}T10:00:00+03:00")
    waiting = await expect_ok(await node.post("/api/v1/waitlist", PLACE, office.clerk), 201)
    answer = await node.post(ASSIGNMENTS, office.body | {"weekdays": ["tue"]}, office.clerk)
    affected = (await expect_problem(answer, 409, "affected-changed"))["affected"]
    assert [each["id"] for each in affected["bookings"]] == [booking["id"]]
    await office.assign(weekdays=["tue"], affected_token=affected["token"], if_affected=fate)
    assert (await office.read(f"{BOOKINGS}/{booking['id']}", office.bob))["status"] == status
    await expect_ok(await node.post(f"{BOOKINGS}/{booking['id']}/cancel", None, office.bob))
    assert (await office.read(f"/api/v1/waitlist/{waiting['id']}", office.clerk))["status"] == "waiting"
    assert await office.states(token=office.alice) == {"mine"}


async def test_day_given_up_by_desk_assignee_goes_to_waitlist_and_is_reclaimable_only_if_free(
    office: FixedDeskOffice,
) -> None:
    node, alice, path = office.node, office.alice, await office.assign()
    waiting = await expect_ok(await node.post("/api/v1/waitlist", PLACE, office.bob), 201)
    both = {"first": TUESDAY, "last": WEDNESDAY}
    await expect_problem(await node.post(path + "/release", both, office.bob), 404, "assignment-not-found")
    released = (await expect_ok(await node.post(path + "/release", both, alice)))["released"]
    assert released == [both | {"booked": [TUESDAY]}]
    assert (await office.read(f"/api/v1/waitlist/{waiting['id']}", office.bob))["status"] == "promoted"
    assert (await office.present(), await office.states(WEDNESDAY)) == (["bob"], {"free"})
    await expect_problem(await node.post(path + "/reclaim", both, alice), 409, "day-booked")
    await expect_ok(await node.post(path + "/reclaim", {"first": WEDNESDAY}, alice))
    assert await office.states(WEDNESDAY, alice) == {"mine"}
    await expect_problem(await node.post(path + "/release", {"first": "2020-01-01"}, alice), 422, "past")


async def test_ending_desk_assignment_gives_desk_to_waitlisted_user_and_keeps_past_days(
    office: FixedDeskOffice,
) -> None:
    node, path = office.node, await office.assign()
    assert await office.minutes() == await office.minutes("group") == 7 * 14 * 60
    later = PLACE | {"starts_at": "2026-12-05T10:00:00+03:00"}
    await expect_ok(await node.post("/api/v1/waitlist", later, office.bob), 201)
    await expect_problem(await node.delete(path, office.alice), 403, "forbidden")
    assert (await expect_ok(await node.patch(path, {"until": "2026-12-04"}, office.clerk)))[
        "until"
    ] == "2026-12-04"
    assert await office.present("2026-12-05") == ["bob"]
    node.replica.set_clock("2026-12-03T09:00:00+03:00")
    clerk = (await node.tokens("clerk"))["access_token"]
    for _ in range(2):
        assert (await node.delete(path, clerk)).status == 204
    assert await office.minutes() == (2 * 14 + 1 + 1) * 60
    assert (await office.present(), await office.present("2026-12-04")) == (["alice"], [])
    assert (await office.read(ASSIGNMENTS, clerk))["items"] == []
    assert [each["status"] for each in (await office.read(ASSIGNMENTS + "?when=past", clerk))["items"]] == [
        "ended"
    ]


async def test_users_assigned_same_desk_on_different_weekdays_see_only_own_assignment(
    office: FixedDeskOffice,
) -> None:
    node, bob_id = office.node, await id_of(office.node, office.bob)
    await office.assign(weekdays=["mon", "tue"])
    clash = office.body | {"user_id": bob_id, "weekdays": ["tue", "wed"]}
    await expect_problem(await node.post(ASSIGNMENTS, clash, office.clerk), 409, "seat-assigned")
    await expect_problem(await node.post(ASSIGNMENTS, clash, office.bob), 403, "forbidden")
    await office.assign(user_id=bob_id, weekdays=["wed"])
    for path in (ASSIGNMENTS, "/api/v1/assignments"):
        assert [each["user_id"] for each in (await office.read(path, office.bob))["items"]] == [bob_id]
    assert len((await office.read("/api/v1/me/export", office.bob))["assignments"]) == 1
    people = f"/api/v1/spaces/hq/people?date={TUESDAY}"
    assert (await office.read(people, office.bob))["items"] == []
    await node.put("/api/v1/me/visibility", {"shown_to": "everybody"}, office.alice)
    assert [each["login"] for each in (await office.read(people, office.bob))["items"]] == ["alice"]


@pytest.mark.parametrize(
    ("change", "status", "code"),
    [
        ({"until": "2026-11-30"}, 422, "invalid-body"),
        ({"from": "1 Dec"}, 422, "invalid-body"),
        ({"weekdays": []}, 422, "invalid-body"),
        ({"until": TUESDAY, "weekdays": ["fri"]}, 422, "invalid-body"),
        ({"from": "2020-01-01", "until": "2020-02-01"}, 422, "past"),
        ({"seat_id": "Z9"}, 422, "unknown-seat"),
        ({"user_id": "nobody"}, 404, "user-not-found"),
    ],
)
async def test_invalid_desk_assignment_is_rejected(
    office: FixedDeskOffice, change: dict[str, Any], status: int, code: str
) -> None:
    await expect_problem(
        await office.node.post(ASSIGNMENTS, office.body | change, office.clerk), status, code
    )


async def test_erasing_user_frees_their_assigned_desk_and_anonymizes_past_days(
    office: FixedDeskOffice,
) -> None:
    node, user_id = office.node, office.body["user_id"]
    await office.assign()
    node.replica.set_clock("2026-12-02T07:00:00+03:00")
    admin = await node.admin()
    assert (await node.delete(f"/api/v1/admin/users/{user_id}", admin)).status == 204
    assert (await office.present(), await office.states(WEDNESDAY)) == ([None], {"free"})
    assert await office.minutes() == 14 * 60
    events = (await office.read("/api/v1/events?after=0&limit=200", admin))["items"]
    assert [e["data"]["user_id"] for e in events if ".assignment." in e["type"]] == [None, None]


@pytest.mark.slow
async def test_desk_assignment_follows_time_zone_change_and_ends_when_seat_is_retired(
    office: FixedDeskOffice,
) -> None:
    node, admin = office.node, await office.node.admin()
    await expect_ok(
        await node.post(HQ + "/seats", {"id": "R1", "label": "Room", "kind": "room", "capacity": 4}, admin),
        201,
    )
    await expect_problem(
        await node.post(ASSIGNMENTS, office.body | {"seat_id": "R1"}, admin), 422, "not-a-desk"
    )
    await office.assign(weekdays=["tue"])
    await expect_problem(await node.delete(HQ + "/seats/A1", admin), 409, "in-use")
    await expect_ok(await node.patch(HQ, {"timezone": "America/Los_Angeles"}, admin))
    assert (await office.states(), await office.states(WEDNESDAY)) == ({"taken"}, {"free"})
    preview = await expect_ok(await node.patch(HQ + "/seats/A1?dry_run=true", {"retired": True}, admin))
    await expect_ok(
        await node.patch(HQ + "/seats/A1", {"retired": True, "affected_token": preview["token"]}, admin)
    )
    assert (await office.read(ASSIGNMENTS, admin))["items"] == []


async def test_assignments_round_trip_through_csv_import_and_export(office: FixedDeskOffice) -> None:
    node, admin = office.node, await office.node.admin()

    async def send(table: str, query: str = "") -> Any:
        body = {"what": "assignments", "csv": table, "space_id": "hq"}
        return await node.post("/api/v1/admin/import" + query, body, admin)

    head = "Стол;Логин;С;По;Дни недели;released\n"
    await create_booking(node, office.bob)
    wrong = f"A1;alice;{TUESDAY};;;\nA2;bob;;;пн-ср;\nA2;alice;;;ср;\nA3;bob;;;never;\n"
    lines = (await expect_ok(await send(head + wrong, "?dry_run=true")))["lines"]
    assert [each["code"] for each in lines] == ["seat-taken", "seat-assigned", "invalid-weekday"]
    await expect_problem(await send(head + wrong), 422, "import-refused")
    assert (await office.read(ASSIGNMENTS, admin))["items"] == []
    table = (
        head
        + f"A1;alice;{TUESDAY};31.12.2026;пт - вт;{TUESDAY}\nA2;bob;;;;\nA3;bob;2020-01-01;2020-02-01;;\n"
    )
    assert [(await expect_ok(await send(table)))["added"] for _ in range(2)] == [2, 0]
    exported = await (await node.get("/api/v1/admin/export?what=assignments", admin)).text()
    assert f"hq,A1,alice,{TUESDAY},2026-12-31,mon tue fri sat sun,{TUESDAY}/{TUESDAY},active" in exported
    assert (await expect_ok(await send(exported)))["unchanged"] == 2
    rows = f"seat,starts_at,ends_at,login\nA2,{TUESDAY} 12:00,{TUESDAY} 13:00,alice\n"
    answer = await node.post(
        "/api/v1/admin/import", {"what": "bookings", "csv": rows, "space_id": "hq"}, admin
    )
    assert (await expect_problem(answer, 422, "import-refused"))["lines"][0]["code"] == "seat-taken"


@pytest.mark.slow
async def test_fixed_desk_counts_toward_one_seat_at_a_time_policy(office: FixedDeskOffice) -> None:
    node, alice, admin = office.node, office.alice, await office.node.admin()
    hot_desk, day = PLACE | {"seat_id": "B1"}, {"first": TUESDAY}
    await expect_ok(await node.patch(HQ, {"policy": {"one_seat_at_a_time": True}}, admin))
    availability = f"/api/v1/spaces/hq/availability?date={TUESDAY}"
    assert "refusals" not in await office.read(availability, alice)
    desk = await office.assign(weekdays=["tue"])
    assert {each["code"] for each in (await office.read(availability, alice))["refusals"]} == {
        "seated-elsewhere"
    }
    await expect_problem(await node.post(BOOKINGS, hot_desk, alice), 409, "seated-elsewhere")
    await create_booking(node, alice, seat_id="B1", starts_at=f"{WEDNESDAY}T10:00:00+03:00")
    assert (await expect_ok(await node.post("/api/v1/waitlist", hot_desk, alice), 201))["status"] == "waiting"
    await expect_ok(await node.post(desk + "/release", day, alice))
    promoted = next(
        each for each in (await office.read(BOOKINGS, alice))["items"] if TUESDAY in each["starts_at"]
    )
    await expect_problem(await node.post(desk + "/reclaim", day, alice), 409, "seated-elsewhere")
    await expect_ok(await node.post(f"{BOOKINGS}/{promoted['id']}/cancel", None, alice))
    await expect_ok(await node.post(desk + "/reclaim", day, alice))


async def test_user_can_book_another_seat_while_their_assigned_desk_is_occupied(
    office: FixedDeskOffice,
) -> None:
    node = office.node
    await expect_ok(await node.patch(HQ, {"policy": {"one_seat_at_a_time": True}}, await node.admin()))
    await create_booking(node, office.bob)
    problem = await expect_problem(
        await node.post(ASSIGNMENTS, office.body, office.clerk), 409, "affected-changed"
    )
    await office.assign(affected_token=problem["affected"]["token"], if_affected="keep")
    longer = PLACE | {"seat_id": "B1", "slots": 3}
    await expect_problem(await node.post(BOOKINGS, longer, office.alice), 409, "seated-elsewhere")
    await create_booking(node, office.alice, seat_id="B1")


async def test_assigned_desk_prevents_booking_in_other_spaces_only_during_opening_hours(
    office: FixedDeskOffice,
) -> None:
    node, admin = office.node, await office.node.admin()
    space = {"id": "night", "name": "Night", "timezone": "Europe/Moscow", "opens": "00:00", "closes": "24:00"}
    await expect_ok(
        await node.post("/api/v1/admin/spaces", space | {"slot_minutes": 60, "seats": [{"id": "A1"}]}, admin),
        201,
    )
    await expect_ok(await node.patch(HQ, {"policy": {"one_seat_everywhere": True}}, admin))
    await office.assign()
    there = PLACE | {"space_id": "night"}
    await expect_problem(await node.post(BOOKINGS, there, office.alice), 409, "seated-in-another-space")
    await create_booking(node, office.alice, space_id="night", starts_at=f"{TUESDAY}T22:00:00+03:00")


async def test_user_cannot_be_on_waitlist_for_their_own_assigned_desk(office: FixedDeskOffice) -> None:
    node, alice = office.node, office.alice
    await create_booking(node, office.bob)
    await expect_ok(await node.post("/api/v1/waitlist", PLACE, alice), 201)
    problem = await expect_problem(
        await node.post(ASSIGNMENTS, office.body, office.clerk), 409, "affected-changed"
    )
    desk = await office.assign(affected_token=problem["affected"]["token"], if_affected="cancel")
    assert (await office.read("/api/v1/waitlist", alice))["items"] == []
    await expect_problem(await node.post("/api/v1/waitlist", PLACE, alice), 409, "booked-already")
    await expect_ok(await node.post(desk + "/release", {"first": TUESDAY}, alice))
    assert await office.states() == {"free"}


@pytest.mark.parametrize("violation", ["kept booking", "outage"])
async def test_user_leaves_waitlist_when_their_assigned_desk_becomes_usable(
    office: FixedDeskOffice, violation: str
) -> None:
    node, admin = office.node, await office.node.admin()
    if violation == "outage":
        outage = {"starts_at": f"{TUESDAY}T08:00:00+03:00", "ends_at": f"{TUESDAY}T20:00:00+03:00"}
        await expect_ok(await node.patch(HQ + "/seats/A1", {"outages": [outage]}, admin))
        await office.assign()
    else:
        kept = await create_booking(node, office.bob)
        problem = await (await node.post(ASSIGNMENTS, office.body, office.clerk)).json()
        await office.assign(affected_token=problem["affected"]["token"], if_affected="keep")
    others = [await create_booking(node, office.bob, seat_id=seat_id) for seat_id in ("A2", "A3", "B1")]
    anywhere = {"space_id": "hq", "starts_at": PLACE["starts_at"]}
    assert (await expect_ok(await node.post("/api/v1/waitlist", anywhere, office.alice), 201))[
        "status"
    ] == "waiting"
    if violation == "outage":
        await expect_ok(await node.patch(HQ + "/seats/A1", {"outages": []}, admin))
    else:
        await expect_ok(await node.post(f"{BOOKINGS}/{kept['id']}/cancel", None, office.bob))
    await expect_ok(await node.post(f"{BOOKINGS}/{others[0]['id']}/cancel", None, office.bob))
    for path in "/api/v1/waitlist", BOOKINGS:
        assert (await office.read(path, office.alice))["items"] == []


async def test_desk_assignment_conflicts_with_booking_whose_move_to_other_desk_awaits_approval(
    office: FixedDeskOffice,
) -> None:
    node = office.node
    made = await create_booking(node, office.bob)
    await expect_ok(await node.patch(HQ, {"policy": {"approval_minutes": 600}}, await node.admin()))
    elsewhere = {"seat_id": "B1", "starts_at": f"{WEDNESDAY}T10:00:00+03:00"}
    await expect_ok(await node.post(f"{BOOKINGS}/{made['id']}/move", elsewhere, office.bob))
    problem = await expect_problem(
        await node.post(ASSIGNMENTS, office.body, office.clerk), 409, "affected-changed"
    )
    assert [each["id"] for each in problem["affected"]["bookings"]] == [made["id"]]
    await office.assign(affected_token=problem["affected"]["token"], if_affected="cancel")
    assert await office.states(token=office.alice) == {"mine"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("language", "words"),
    [
        (
            "en",
            [
                "Tuesday, Friday",
                "Tuesday, 1 December 2026",
                "Thursday, 31 December 2026",
                "no longer assigned",
            ],
        ),
        (
            "ru",
            [
                "вторник, пятница",
                "вторник, 1 декабря 2026",
                "четверг, 31 декабря 2026",
                "больше не закреплено",
            ],
        ),
    ],
)
async def test_user_is_emailed_when_staff_change_their_desk_assignment(
    office: FixedDeskOffice, language: Any, words: list[str]
) -> None:
    node, state = office.node, office.node.replica.state
    settings = Notifications(office.body["user_id"], "alice@example.org", language, ALL, 0, True, 0, 0, "1.0")
    state.notifications.put_settings(settings)
    desk = await office.assign(weekdays=["fri", "tue"])
    await expect_ok(await node.post(desk + "/release", {"first": TUESDAY}, office.alice))
    await expect_ok(await node.post(desk + "/reclaim", {"first": TUESDAY}, office.clerk))
    await expect_ok(await node.patch(desk, {"until": "2026-12-31"}, office.clerk))
    assert (await node.delete(desk, office.clerk)).status == 204
    async with mail_server() as server:
        transport = MailTransport("demo", Smtp("127.0.0.1", server.port, "none", "desk@example.org"), SECRET)
        for index, position, event in state.feed.after((0, 0), 1_000):
            if transport.wants(SINK, (index, position), event, state):
                await transport.deliver(Delivery(SINK, (index, position), event, {}, 1, state.now_ms, state))
    for mail, expected in zip(server.received, words, strict=True):
        assert expected in mail.body("plain")


async def test_holder_gets_one_email_about_a_closure(office: FixedDeskOffice) -> None:
    node, state = office.node, office.node.replica.state
    settings = Notifications(
        office.body["user_id"], "alice@example.org", "ru", ("affected",), 0, True, 0, 0, "1.0"
    )
    state.notifications.put_settings(settings)
    await office.assign()
    closure = {"first": TUESDAY, "last": WEDNESDAY, "reason": "Ремонт"}
    await expect_ok(await node.post(HQ + "/days", closure, await node.admin()))
    async with mail_server() as server:
        transport = MailTransport("demo", Smtp("127.0.0.1", server.port, "none", "desk@example.org"), SECRET)
        for index, position, event in state.feed.after((0, 0), 1_000):
            if transport.wants(SINK, (index, position), event, state):
                await transport.deliver(Delivery(SINK, (index, position), event, {}, 1, state.now_ms, state))
    (mail,) = server.received
    assert "Закрыто" in mail.body("plain") and "Ремонт" in mail.body("plain")


async def test_calendar_feeds_include_fixed_desk_days(office: FixedDeskOffice) -> None:
    node = office.node
    own = await calendar_path(node, office.alice)
    of_space = (
        await expect_ok(await node.post("/api/v1/me/calendars", {"space_id": "hq"}, office.bob), 201)
    )["path"]
    desk = await office.assign(weekdays=["tue"], until="2026-12-14")
    before = await calendar_events(node, own)
    assert [each["DTSTART"].dt.isoformat() for each in before.values()] == [
        "2026-12-01T05:00:00+00:00", "2026-12-08T05:00:00+00:00",
    ]  # fmt: skip
    await expect_ok(await node.post(desk + "/release", {"first": TUESDAY}, office.alice))
    after = await calendar_events(node, own)
    assert [after[uid]["STATUS"] for uid in before] == ["CANCELLED", "CONFIRMED"]
    assert all(after[uid]["SEQUENCE"] > before[uid]["SEQUENCE"] for uid in before)
    (taken,) = (await calendar_events(node, of_space)).values()
    assert "alice" not in str(taken) and desk.rpartition("/")[2] not in str(taken)


async def test_fixed_desks_event_gets_a_new_sequence_whenever_its_times_change(
    office: FixedDeskOffice,
) -> None:
    node, admin = office.node, await office.node.admin()
    own = await calendar_path(node, office.alice)
    kept = await create_booking(node, office.bob, starts_at=f"{TUESDAY}T10:00:00+03:00")
    refusal = await (await node.post(ASSIGNMENTS, office.body | {"until": TUESDAY}, office.clerk)).json()
    await office.assign(until=TUESDAY, affected_token=refusal["affected"]["token"], if_affected="keep")
    seen = await calendar_events(node, own)
    for send, path, body in (
        (node.post, f"{BOOKINGS}/{kept['id']}/move", {"seat_id": "A2"}),
        (node.patch, HQ, {"hours": {"tue": {"opens": "08:00", "closes": "20:00"}}}),
        (node.post, HQ + "/days", {"first": TUESDAY, "opens": "09:00", "closes": "15:00"}),
    ):
        await expect_ok(await send(path, body, admin))
        ((uid, event),) = (await calendar_events(node, own)).items()
        assert uid not in seen or event["SEQUENCE"] > seen[uid]["SEQUENCE"]
        seen[uid] = event


@pytest.mark.parametrize("by", ["day", "seat", "zone", "group", "space", "lead"])
async def test_bookings_report_counts_fixed_desk_days(office: FixedDeskOffice, by: str) -> None:
    desk = await office.assign(weekdays=["tue", "wed", "thu"])
    await expect_ok(await office.node.post(desk + "/release", {"first": TUESDAY}, office.alice))
    await create_booking(office.node, office.bob)
    path = f"/api/v1/admin/reports/bookings?space_id=hq&from={TUESDAY}&to=2026-12-07&by={by}"
    report = await office.read(path, await office.node.admin())
    total = [report["total"][name] for name in ("bookings", "fixed_days", "people", "minutes")]
    assert total == [1, 2, 2, await office.minutes()]
    assert sum(row["fixed_days"] for row in report["rows"]) == 2
