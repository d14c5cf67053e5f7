"""A service account with `as_deputy` gets what a named deputy gets, and never more than a staff token."""

import re

import pytest

from deskraft.api.app import API_ROUTES
from deskraft.statemachine.accounts.service_accounts.model import AddServiceAccount
from deskraft.statemachine.versions import needed
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import expect_problem
from tests.api.support.accounts import create_bot, id_of, scoped_token
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.callers import ADMIN, BOT, DEPUTY, OWNER, STAFF, place
from tests.api.support.paths import BOOKINGS, HQ, ME, REQUIRED_QUERIES, USERS
from tests.api.support.responses import expect_ok, expect_success, get_items
from tests.api.support.spaces import FOUNDERS

SERVICES = "/api/v1/admin/service-accounts"
FOR_ALICE = {"user_id": "{alice}"}
AT_NOON = "date=2026-12-01&time=12:00&space_id=hq"
COST = "/api/v1/spaces/hq/cost?seat_id=A1&starts_at=2026-12-07T09:00:00Z"
# Each request with the code or status that a named deputy gets in the strict space.
AS_A_DEPUTY = [
    ("POST /api/v1/bookings", place("A1", "12-07") | FOR_ALICE, "confirmed"),
    ("POST /api/v1/bookings", place("A3", "12-07") | FOR_ALICE, "requested"),
    ("POST /api/v1/bookings", place("A2", "12-07") | FOR_ALICE, "reserved"),
    ("POST /api/v1/bookings", place("A1", "12-30") | FOR_ALICE, "beyond-horizon"),
    ("POST /api/v1/bookings", place("A1", "11-22", 16) | FOR_ALICE, "past"),
    ("POST /api/v1/bookings", place("A1", "12-07") | {"guest": {"name": "Vera"}}, "forbidden"),
    (
        "POST /book",
        {"any": {}, "space": "hq", "date": "2026-12-03", "time": "10:00"} | FOR_ALICE,
        "requested",
    ),
    ("POST /api/v1/bookings/{desk}/move", {"seat_id": "A3"}, "requested"),
    ("POST /api/v1/bookings/{desk}/move", {"seat_id": "A2"}, "reserved"),
    ("POST /api/v1/bookings/{desk}/cancel", {}, "cancelled"),
    ("POST /api/v1/bookings/{soon}/cancel", {}, "too-late-to-cancel"),
    ("POST /api/v1/bookings/{cancelled}/restore", {}, "confirmed"),
    ("POST /api/v1/series/preview", place("A1", "12-16") | FOR_ALICE | {"rrule": "FREQ=WEEKLY;COUNT=3"}, ""),
    ("GET /api/v1/bookings/{desk}/refund", None, ""),
    ("GET /api/v1/bookings/{soon}/refund", None, ""),
    ("GET /api/v1/bookings?user_id={alice}", None, ""),
    ("GET /api/v1/spaces/hq/availability?date=2026-12-30&user_id={alice}", None, ""),
    ("GET /api/v1/spaces/hq/availability?date=2026-12-08&booking_id={desk}", None, ""),
    (f"GET /api/v1/suggestions?{AT_NOON}&user_id={{alice}}", None, ""),
    (f"GET /api/v1/rooms?{AT_NOON}&user_id={{alice}}", None, ""),
    (f"GET {COST}&user_id={{alice}}", None, ""),
]


@pytest.fixture
async def strict(callers):
    """The office, with passes, a horizon and a cutoff. A2 is reserved, and A3 needs approval."""
    node, admin = callers.node, callers.tokens[ADMIN]
    for name, day in ("desk", "12-08"), ("soon", "11-23"):
        callers.ids[name] = (await create_booking(node, callers.tokens[OWNER], **place("A1", day)))["id"]
    await expect_success(await node.post("/api/v1/admin/groups", FOUNDERS, admin))
    await expect_success(await node.patch(f"{HQ}/seats/A2", {"zone": "attic"}, admin))
    rules = {
        "policy": {"passes_required": True, "horizon_days": 30, "cancel_cutoff_minutes": 1440},
        "zone_rules": [
            {"zone": "quiet", "groups": [], "approval_minutes": 1440},
            {"zone": "attic", "groups": ["founders"]},
        ],
    }
    await expect_success(await node.patch(HQ, rules, admin))
    callers.keep_state()
    return callers


async def test_bot_gets_the_results_and_charges_of_a_named_deputy(strict):
    async def result(caller, request, body):
        response = await strict.send(caller, request, body)
        answer = await response.json()
        passes = await expect_ok(await strict.node.get(f"{ME}/passes", strict.tokens[OWNER]))
        word = answer.get("status", "") if response.ok else answer["type"].rpartition(":")[2]
        varying = r"'[0-9a-f-]{36}'|'revision': '[0-9.]+'"
        return word, re.sub(varying, "", str(answer)), passes["balances"]

    for request, body, expected in AS_A_DEPUTY:
        by_deputy = await result(DEPUTY, request, body)
        assert by_deputy[0] == expected, request
        assert await result(BOT, request, body) == by_deputy, request


@pytest.mark.slow
async def test_bot_does_not_see_the_events_that_staff_see(strict):
    for caller, sees in (STAFF, True), (BOT, False):
        response = await strict.send(caller, "GET /api/v1/events?after=0&limit=200&type=deskraft.booking")
        assert (strict.ids["alice"] in await response.text()) == sees


@pytest.mark.slow
async def test_bot_does_not_learn_the_name_of_a_hidden_zone(strict):
    rules = {"zone_rules": [{"zone": "attic", "groups": ["founders"], "hidden": True}]}
    await expect_success(await strict.node.patch(HQ, rules, strict.tokens[ADMIN]))
    strict.keep_state()
    for caller, zones in (STAFF, ["attic"]), (BOT, []):
        person = await expect_ok(await strict.send(caller, "GET /api/v1/people/alice?space_id=hq"))
        assert person["closed_zones"] == zones


@pytest.mark.system
async def test_bot_is_refused_wherever_a_staff_token_is(strict):
    strict.tokens[STAFF] = await create_bot(strict.node, login="tablet", as_deputy=False)
    strict.keep_state()
    names = {"space_id": "hq", "seat_id": "A1", "user_id": "{alice}", "booking_id": "{desk}"}
    names |= {"series_id": "{series}", "waiting_id": "{waiting}", "login": "alice"}
    refusals = 0
    for route in API_ROUTES:
        if route.access not in ("user", "optional") or route.streamed:
            continue
        path = re.sub(r"\{(\w+)\}", lambda name: names.get(name[1], "unknown"), route.path)
        path += REQUIRED_QUERIES.get(route.path, "")
        if "user_id" in route.parameters:
            path += f"{'&' if '?' in path else '?'}user_id={{alice}}"
        request = f"{route.method} {path}"
        if not (await strict.send(STAFF, request, route.example)).ok:
            refusals += 1
            assert not (await strict.send(BOT, request, route.example)).ok, request
    assert refusals > 150


async def test_member_undoes_the_bots_cancellation_but_not_that_of_staff(node):
    alice = await node.user()
    for as_deputy, status in (True, 200), (False, 403):
        bot = await create_bot(node, login=f"bot{status}", as_deputy=as_deputy)
        booking = await create_booking(node, alice, starts_at=f"2026-12-0{status // 100}T10:00:00+03:00")
        await expect_ok(await node.post(f"{BOOKINGS}/{booking['id']}/cancel", {}, bot))
        assert (await node.post(f"{BOOKINGS}/{booking['id']}/restore", {}, alice)).status == status
    assert differences(node.replica.state) == []


async def test_bot_acts_only_in_its_spaces_and_only_for_accounts(node):
    alice, bot = await node.user(), await create_bot(node)
    alice_id = await id_of(node, alice)
    berlin = {"space_id": "berlin", "seat_id": "D1"}
    await create_booking(node, alice, **berlin)
    await expect_problem(
        await node.post(BOOKINGS, PLACE | berlin | {"user_id": alice_id}, bot), 403, "forbidden"
    )
    await expect_problem(await node.post(BOOKINGS, PLACE | {"user_id": "alice"}, bot), 404, "user-not-found")
    await create_booking(node, await node.admin(), guest={"name": "Vera"})
    for owner_id in alice_id, "guest":
        assert await get_items(node, f"{BOOKINGS}?user_id={owner_id}", bot) == []
    spaces = await get_items(node, f"/api/v1/spaces?user_id={alice_id}", bot)
    assert [space["id"] for space in spaces if space.get("represented_policy")] == ["hq"]


async def test_bot_never_becomes_an_administrator(node):
    admin, bot_id = await node.admin(), await id_of(node, await create_bot(node))
    refusal = await expect_problem(await node.post(f"{USERS}/{bot_id}/promote", {}, admin), 403, "forbidden")
    assert "acts as a deputy" in refusal["detail"]
    body = {"login": "other", "role": "admin", "as_deputy": True}
    await expect_problem(await node.post(SERVICES, body, admin), 422, "invalid-body")
    assert [(bot["role"], bot["as_deputy"]) for bot in await get_items(node, SERVICES, admin)] == [
        ("user", True)
    ]


def test_only_the_new_option_needs_version_13():
    commands = (AddServiceAccount("id", "bot", "bot", "user", "", as_deputy) for as_deputy in (False, True))
    assert [needed(command, 12) for command in commands] == [12, 13]


async def test_named_deputys_token_lists_but_does_not_change_deputies(node):
    alice, bob, path = await node.user(), await node.user("bob"), f"{ME}/deputies"
    assert (await node.put(path, {"logins": ["bob"]}, alice)).ok
    token = await scoped_token(node, bob, "bookings:read", "bookings:write")
    assert [owner["login"] for owner in (await expect_ok(await node.get(path, token)))["represents"]] == [
        "alice"
    ]
    await expect_problem(await node.put(path, {"logins": ["alice"]}, token), 403, "not-in-scope")


async def test_unknown_login_is_not_sent_back_to_the_same_call(node):
    lookup = await node.get("/api/v1/people/nobody", await create_bot(node))
    naming = await node.put(f"{ME}/deputies", {"logins": ["nobody"]}, await node.user())
    for response in lookup, naming:
        assert "Check the spelling" in (await expect_problem(response, 404, "user-not-found"))["detail"]
