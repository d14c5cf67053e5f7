"""One request books the best desk that the member may use, and `end_time` books exactly the given hours."""

import asyncio
from random import Random
from typing import NamedTuple

import pytest

from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import Node, expect_problem
from tests.api.support.accounts import create_bot, create_clerk, id_of, scoped_token, show_to
from tests.api.support.bookings import create_booking
from tests.api.support.paths import ADMIN_SPACES, BOOKINGS, GROUPS, HQ, ME, PASSES
from tests.api.support.responses import expect_ok, expect_success, get_items
from tests.api.support.spaces import FOUNDERS, create_space, define_seat_fields, reserve_attic

DAY = "2026-12-01"
ANY = {"any": {}, "space": "hq", "date": DAY, "time": "10:00"}
OUTAGE = [{"starts_at": f"{DAY}T00:00:00Z", "ends_at": f"{DAY}T23:00:00Z"}]
ZONES = {
    "open": {},
    "paid": {"passes_required": True},
    "checked": {"approval_minutes": 60},
    "paid and checked": {"passes_required": True, "approval_minutes": 60},
    "reserved": {"groups": ["founders"]},
    "hidden": {"groups": ["founders"], "hidden": True},
}


class Desk(NamedTuple):
    id: str
    zone: str
    state: str  # One of "free", "taken", "broken" and "room".

    @property
    def drawbacks(self) -> tuple[bool, bool]:
        return "paid" in self.zone, "checked" in self.zone


async def random_office(node: Node, rng: Random) -> list[Desk]:
    """Create the space "s" with random zones, rooms, outages and bookings."""
    admin, path = await node.admin(), f"{ADMIN_SPACES}/s"
    states = ("free", "free", "taken", "taken", "broken", "room")
    desks = [Desk(f"S{number + 1}", rng.choice(list(ZONES)), rng.choice(states)) for number in range(6)]
    await create_space(node, "UTC", seats=len(desks))
    await expect_success(await node.post(GROUPS, FOUNDERS, admin))
    for desk in desks:
        details = {"room": {"kind": "room", "capacity": 4}, "broken": {"outages": OUTAGE}}.get(desk.state, {})
        await expect_ok(await node.patch(f"{path}/seats/{desk.id}", {"zone": desk.zone} | details, admin))
        if desk.state == "taken":
            place = {"space_id": "s", "seat_id": desk.id, "starts_at": f"{DAY}T10:00:00Z"}
            await create_booking(node, admin, guest={"name": "Vera"}, **place)
    rules = [
        {"zone": zone, "groups": []} | ZONES[zone]
        for zone in sorted({desk.zone for desk in desks} - {"open"})
    ]
    await expect_ok(await node.patch(path, {"zone_rules": rules}, admin))
    return desks


@pytest.mark.parametrize("seed", range(40))
async def test_any_desk_is_the_members_best_suggestion_whoever_asks(node, seed):
    rng = Random(seed)
    desks = await random_office(node, rng)
    alice, admin = await node.user(), await node.admin()
    alice_id, can_pay = await id_of(node, alice), rng.random() < 0.6
    if can_pay:
        await expect_success(
            await node.post(PASSES, {"user_id": alice_id, "unit": "day", "amount": 1}, admin)
        )
    usable = [desk for desk in desks if "groups" not in ZONES[desk.zone] and desk.state != "room"]
    favourites = [{"space_id": "s", "seat_id": desk.id} for desk in rng.sample(usable, len(usable) // 2)]
    assert (await node.put(f"{ME}/favourites", {"seats": favourites}, alice)).ok
    caller = rng.choice((alice, admin, await create_clerk(node, "s"), await create_bot(node, "s")))
    suggested = await get_items(node, f"/api/v1/suggestions?space_id=s&date={DAY}&time=10:00", alice)

    response = await node.post("/book", ANY | {"space": "s", "user_id": alice_id}, caller)

    free = [desk for desk in usable if desk.state == "free"]
    working = [desk for desk in usable if desk.state != "broken"]
    if suggested:
        booking = await expect_ok(response, 201)
        assert booking["seat_id"] == suggested[0]["seat_id"]
        (booked,) = (desk for desk in free if desk.id == booking["seat_id"])
        assert booked.drawbacks == min(desk.drawbacks for desk in free)
    elif not usable:
        await expect_problem(response, 422, "unknown-seat")
    elif not can_pay and (free or all("paid" in desk.zone for desk in working or usable)):
        await expect_problem(response, 409, "no-pass")
    else:
        await expect_problem(response, 409, "seat-taken" if working else "out-of-service")
    assert differences(node.replica.state) == []


@pytest.mark.slow
async def test_simultaneous_requests_fill_the_office_and_each_key_keeps_its_answer(node):
    await create_space(node, "UTC", seats=20)
    bot = await create_bot(node, "s")
    members = [await node.register(f"member{number}") for number in range(21)]

    async def answers():
        requests = (
            node.post("/book", ANY | {"space": "s", "user_id": member}, bot, Idempotency_Key=member)
            for member in members
        )
        return [await response.json() for response in await asyncio.gather(*requests)]

    first = await answers()
    booked = [answer for answer in first if "seat_id" in answer]
    assert len({booking["seat_id"] for booking in booked}) == len(booked) == 20
    assert [answer["status"] for answer in first if answer not in booked] == [409]
    await expect_ok(await node.post("/cancel", {"booking_id": booked[0]["id"]}, bot))
    assert await answers() == first


async def test_hidden_zone_gets_the_stored_answer_of_an_unknown_zone(node):
    admin, alice = await reserve_attic(node, hidden=True), await node.user()

    async def refusal(zone):
        response = await node.post("/book", ANY | {"any": {"zone": zone}}, alice, Idempotency_Key=zone)
        return await expect_problem(response, 422, "unknown-seat")

    first = await refusal("attic")
    assert first == await refusal("cellar")
    await expect_ok(await node.patch(HQ, {"zone_rules": []}, admin))
    assert await refusal("attic") == first


async def test_stranger_learns_nothing_about_the_members_zones(node):
    await reserve_attic(node)
    body, eve = ANY | {"user_id": await node.register("alice")}, await node.user("eve")
    for zone in "attic", "cellar":
        await expect_problem(await node.post("/book", body | {"any": {"zone": zone}}, eve), 403, "forbidden")


@pytest.mark.parametrize("whom", [{}, {"guest": {"name": "Vera"}}], ids=["themselves", "guest"])
async def test_staff_get_no_reserved_desk_without_naming_it(node, whom):
    admin = await reserve_attic(node)
    assert (await expect_ok(await node.post("/book", ANY | whom, admin), 201))["seat_id"] == "A2"


async def test_administrators_plain_token_pays_no_pass_while_a_desk_is_free(node):
    admin = await reserve_attic(node, groups=[], passes_required=True)
    token = await scoped_token(node, admin, "bookings:write")
    own = await expect_ok(await node.post("/book", ANY, token), 201)
    assert own["seat_id"] == "A2"


@pytest.mark.parametrize("zone_rules", [[], [{"zone": "attic", "groups": ["founders"]}]])
async def test_holder_gets_the_own_desk_that_was_given_away_before_a_paid_one(node, zone_rules):
    admin, alice = await reserve_attic(node), await node.user()
    await expect_ok(
        await node.patch(HQ, {"policy": {"passes_required": True}, "zone_rules": zone_rules}, admin)
    )
    desks = "/api/v1/spaces/hq/assignments"
    terms = {"seat_id": "A3", "user_id": await id_of(node, alice), "from": DAY}
    desk = await expect_ok(await node.post(desks, terms, admin), 201)
    await expect_success(await node.post(f"{desks}/{desk['id']}/release", {"first": DAY}, alice))
    assert (await expect_ok(await node.post("/book", ANY, alice), 201))["seat_id"] == "A3"


async def test_released_zone_is_open_to_any_desk(node):
    await reserve_attic(node, release_minutes=30 * 24 * 60)
    assert (await expect_ok(await node.post("/book", ANY, await node.user()), 201))["seat_id"] == "A1"


async def test_suggestions_for_another_follow_their_habits_and_end_with_closed_desks(node):
    await reserve_attic(node)
    alice, clerk = await node.user(), await create_clerk(node)
    await create_booking(node, alice, seat_id="B1")
    await create_booking(node, clerk, seat_id="A3")
    path = "/api/v1/suggestions?space_id=hq&date=2026-12-02&time=10:00"
    for query, expected in (
        (f"user_id={await id_of(node, alice)}", "B1 A2 A3 A1"),
        ("guest=true", "A2 A3 B1 A1"),
    ):
        assert [
            item["seat_id"] for item in await get_items(node, f"{path}&{query}", clerk)
        ] == expected.split()


async def test_switching_desks_suggests_approval_last_unless_the_zone_is_approved(node):
    admin, alice = await reserve_attic(node, groups=[], approval_minutes=60), await node.user()
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"zone": "attic"}, admin))
    for hour, seat_id, expected in (10, "A3", "B1 A1 A2"), (12, "A1", "A3 A2 B1"):
        place = {"seat_id": seat_id, "starts_at": f"{DAY}T{hour}:00:00+03:00"}
        booking = await create_booking(node, admin, user_id=await id_of(node, alice), **place)
        path = f"/api/v1/suggestions?date={DAY}&time={hour}:00&booking_id={booking['id']}"
        assert [item["seat_id"] for item in await get_items(node, path, alice)] == expected.split()


@pytest.mark.slow
async def test_email_names_the_bot_as_a_deputy_and_not_as_staff(team):
    assert (await team.node.put(f"{ME}/deputies", {"logins": ["bob"]}, team.tokens["alice"])).ok
    callers = team.tokens["bob"], await create_bot(team.node), team.tokens["admin"]
    openings = []
    for hour, caller in enumerate(callers, 10):
        body = ANY | {"time": f"{hour}:00", "user_id": team.ids["alice"]}
        await expect_ok(await team.node.post("/book", body, caller), 201)
        await team.mails()
        openings.append(team.server.received[-1].body("plain").splitlines()[0])
    by_deputy, by_bot, by_staff = openings
    assert by_deputy == by_bot != by_staff


async def test_unknown_member_is_named_as_such(office):
    node = office.node
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"kind": "room", "capacity": 4}, office.admin))
    for caller in office.admin, await create_bot(node):
        await expect_problem(
            await node.post("/book", ANY | {"user_id": "nobody"}, caller), 404, "user-not-found"
        )
    for read in "suggestions?time=10:00&", "rooms?time=10:00&", "spaces/hq/availability?":
        response = await node.get(f"/api/v1/{read}date={DAY}&user_id=nobody", office.admin)
        await expect_problem(response, 404, "user-not-found")


async def test_filters_choose_the_desk_on_both_endpoints(node):
    admin, alice, bob = await define_seat_fields(node), await node.user(), await node.user("bob")
    await expect_ok(await node.patch(f"{HQ}/seats/B1", {"zone": "Loft", "attributes": ["quiet"]}, admin))
    await show_to(node, bob, "everybody")
    await create_booking(node, bob, seat_id="B1", starts_at=f"{DAY}T13:00:00+03:00")
    cases = [({"fields": ["screen>=27"]}, "A2"), ({"zone": "loft"}, "B1"), ({"attributes": ["quiet"]}, "B1")]
    for hour, (filters, expected) in enumerate([*cases, ({"near": "bob"}, "A3")], 10):
        body = {"space_id": "hq", "any": filters, "starts_at": f"{DAY}T{hour}:00:00+03:00"}
        assert (await expect_ok(await node.post(BOOKINGS, body, alice), 201))["seat_id"] == expected


async def test_version_12_books_the_first_choice_with_the_old_command(node):
    alice = await node.user()
    node.replica.state.version = 12
    for seat_id in "A1", "A2", "A3", "B1":
        booking = await expect_ok(await node.post("/book", ANY, await node.user(f"user{seat_id}")), 201)
        assert booking["seat_id"] == seat_id
    await expect_problem(await node.post("/book", ANY, alice), 409, "seat-taken")
    await expect_problem(
        await node.post("/book", ANY | {"any": {"zone": "none"}}, alice), 422, "unknown-seat"
    )


@pytest.mark.parametrize(
    ("change", "code", "pointer"),
    [
        ({"any": None}, "invalid-body", "/seat"),
        ({"seat": "A1"}, "invalid-body", "/any"),
        ({"any": {"fields": ["size=2"]}}, "invalid-body", "/any/fields"),
        ({"attendees": [{"name": "Vera"}]}, "invalid-body", "/attendees"),
        ({"space": None}, "space-needed", "/space"),
        ({"space": "moon"}, "unknown-space", None),
        ({"time": "03:00"}, "closed", None),
        ({"slots": 288}, "off-grid", None),
        ({"date": "2026-11-01"}, "past", None),
        ({"end_time": "10:00"}, "invalid-body", "/end_time"),
        ({"end_time": "00:00"}, "invalid-body", "/end_time"),
        ({"end_time": "24:05"}, "invalid-body", "/end_time"),
        ({"end_time": "12:00", "slots": 2}, "invalid-body", "/end_time"),
        ({"end_time": "11:30"}, "off-grid", "/end_time"),
        ({"end_time": "11:01"}, "off-grid", "/end_time"),
        ({"end_time": "23:00"}, "off-grid", None),
        (
            {"space": "berlin", "date": "2027-03-28", "time": "01:00", "end_time": "02:00"},
            "nonexistent-time",
            "/end_time",
        ),
        (
            {"space": "berlin", "date": "2027-10-31", "time": "01:00", "end_time": "02:00"},
            "ambiguous-time",
            "/end_time",
        ),
    ],
)
async def test_impossible_request_gets_422(office, change, code, pointer):
    refusal = await expect_problem(await office.node.post("/book", ANY | change, office.alice), 422, code)
    assert [error["pointer"].lstrip("#") for error in refusal.get("errors", ())] == (
        [pointer] if pointer else []
    )


async def test_versioned_endpoint_needs_either_a_seat_or_any(node):
    alice, body = await node.user(), {"space_id": "hq", "starts_at": f"{DAY}T10:00:00+03:00"}
    for wrong in body, body | {"seat_id": "A1", "any": {}}:
        await expect_problem(await node.post(BOOKINGS, wrong, alice), 422, "invalid-body")


@pytest.mark.parametrize(
    ("seat", "day", "start", "end", "ends_at"),
    [
        ("A1", DAY, "10:00", "14:00", f"{DAY}T14:00:00+03:00"),
        ("K1", DAY, "10:00", "11:30:00", f"{DAY}T11:30:00+05:30"),
        ("D2", DAY, "22:00", "24:00", "2026-12-02T00:00:00+01:00"),
        ("D2", "2027-03-28", "00:00", "24:00", "2027-03-29T00:00:00+02:00"),
        ("D2", "2027-10-31", "01:00", "04:00", "2027-10-31T04:00:00+01:00"),
    ],
)
async def test_end_time_books_exactly_those_hours(node, seat, day, start, end, ends_at):
    body = {"seat": seat, "date": day, "time": start, "end_time": end}
    booking = await expect_ok(await node.post("/book", body, await node.user()), 201)
    assert (booking["starts_at"][:16], booking["ends_at"]) == (f"{day}T{start}", ends_at)


async def offered(node, token, **filters):
    problem = await expect_problem(await node.post("/book", ANY | {"any": filters}, token), 409, "seat-taken")
    return {place["seat_id"] for place in problem.get("alternatives", ())}


@pytest.mark.parametrize("fixed", ["A1", "A2", "A3", "B1"])
async def test_full_office_offers_other_hours_whichever_desk_is_fixed(node, fixed):
    admin, bob = await node.admin(), await node.user("bob")
    terms = {"seat_id": fixed, "user_id": await node.register("holder"), "from": "2026-11-25"}
    await expect_ok(await node.post("/api/v1/spaces/hq/assignments", terms, admin), 201)
    others = {"A1", "A2", "A3", "B1"} - {fixed}
    for seat_id in others:
        await create_booking(node, bob, seat_id=seat_id)
    seat_ids = await offered(node, await node.user())
    assert seat_ids and seat_ids <= others


async def test_office_of_broken_and_fixed_desks_is_full_and_not_out_of_service(node):
    admin = await node.admin()
    for seat_id in "A1", "A2", "A3":
        await expect_ok(await node.patch(f"{HQ}/seats/{seat_id}", {"outages": OUTAGE}, admin))
    terms = {"seat_id": "B1", "user_id": await node.register("holder"), "from": "2026-11-25"}
    await expect_ok(await node.post("/api/v1/spaces/hq/assignments", terms, admin), 201)
    assert await offered(node, await node.user()) == set()


@pytest.mark.parametrize("filters", [{"fields": ["screen>=27"]}, {"zone": "loft"}, {"attributes": ["quiet"]}])
async def test_alternatives_match_the_filters(node, filters):
    admin = await define_seat_fields(node)
    await expect_ok(await node.patch(f"{HQ}/seats/A2", {"zone": "Loft", "attributes": ["quiet"]}, admin))
    await create_booking(node, await node.user("bob"), seat_id="A2")
    assert await offered(node, await node.user(), **filters) == {"A2"}
