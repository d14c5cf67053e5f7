"""Two offices that differ only in a staff list's future dates give a member the same answers and emails.

The member calls every route that is not for administrators. A route without a call below is sent its example.
"""

import re

import pytest

from deskraft.api.app import API_ROUTES, SERVICES
from tests.api.conftest import PASSWORD
from tests.api.support.accounts import create_bot, id_of
from tests.api.support.delivery import open_mail_sink
from tests.api.support.leavers import LeaverOffice
from tests.api.support.passes import ROOM, change_space
from tests.api.support.paths import (
    AUTH,
    BOOKINGS,
    CALENDARS,
    EVENTS,
    ME,
    NOTIFICATIONS,
    PASSES,
    REQUIRED_QUERIES,
    SERIES,
    USERS,
    WEEK,
)
from tests.api.support.twin_offices import Call, day, twin_of

pytestmark = pytest.mark.system

SPACE = "/api/v1/spaces/hq"
DESKS = f"{SPACE}/assignments"
WAITLIST = "/api/v1/waitlist"
ALICE = {"user_id": "{alice}"}
MONTHLY = {"repeat": "monthly", "pays_for": "own-month"}
LIMITS = f"{USERS}/{{alice}}/limits"
FLAT_RATE = {"space_id": "hq", "policy": {"passes_required": False}}
# Each of these ends the session, so they come last.
ENDINGS = (
    Call(f"POST {AUTH}/logout"),
    Call(f"POST {AUTH}/logout-everywhere"),
    Call(f"DELETE {ME}", {"password": PASSWORD}),
)


def place(days, seat="A1", hour=10):
    return {"space_id": "hq", "seat_id": seat, "starts_at": f"{day(days)}T{hour}:00:00+03:00"}


def bookings(today, later):
    """Return calls that book for Alice. `later` begins two weeks after her last day that nothing uses yet."""
    weekly = ALICE | {"rrule": "FREQ=WEEKLY;COUNT=2"}
    longer = {"until": day(later + 16)}
    return [
        Call(f"POST {BOOKINGS}", place(later) | ALICE, "desk"),
        Call(f"POST {BOOKINGS}/{{desk}}/note", {"note": "tea"}),
        Call(f"POST {BOOKINGS}/{{desk}}/move", {"starts_at": place(later + 1)["starts_at"]}),
        Call(f"GET {BOOKINGS}/{{desk}}/refund"),
        Call("POST /cancel", {"booking_id": "{desk}"}),
        Call(f"POST {BOOKINGS}/{{desk}}/restore", {}),
        Call(f"POST {BOOKINGS}", place(later, ROOM) | ALICE, "meeting"),
        Call(f"POST {BOOKINGS}", place(today, ROOM) | ALICE | {"slots": 12}),  # No pass, until the renewal.
        Call("POST /book", {"space": "hq", "seat": "A1", "date": day(later + 3), "time": "10:00"} | ALICE),
        Call("POST /book", {"space": "hq", "any": {}, "date": day(later + 8), "time": "10:00"} | ALICE),
        Call(f"POST {BOOKINGS}/basket", {"items": [place(later + 4), place(later + 5)]}),
        Call(f"POST {BOOKINGS}/basket", {"items": [place(today, ROOM) | {"slots": 12}]}),
        Call(f"POST {SERIES}/preview", place(today, "A2") | ALICE | {"rrule": "FREQ=WEEKLY;COUNT=12"}),
        Call(f"POST {SERIES}", place(later + 2) | weekly, "series"),
        Call(f"POST {SERIES}/{{series}}/extend/preview", longer),
        Call(f"POST {SERIES}/{{series}}/extend", longer),
        Call(f"POST {SERIES}/{{series}}/move/preview", {"time": "12:00"}),
        Call(f"POST {SERIES}/{{series}}/move", {"time": "12:00"}),
        Call(f"POST {BOOKINGS}", place(later + 6, "A2") | ALICE),  # Bob has it, so alternatives are offered.
        Call(f"POST {WAITLIST}", place(later + 6, "A2") | ALICE, "waiting"),
        Call(f"POST {DESKS}/{{fixed_desk}}/release", {"first": day(later), "last": day(later + 1)}),
        Call(f"POST {DESKS}/{{fixed_desk}}/reclaim", {"first": day(later), "last": day(later)}),
        Call(f"POST {CALENDARS}", {}, "calendar"),
    ]


def at_flat_rate(later):
    """Return bookings that the end of a flat rate makes payable. The plan cannot pay for the meeting."""
    return [place(later + 10), place(later + 11, ROOM) | {"slots": 12}]


def front_desk(later):
    """Return the calls in which Alice, as a receptionist, serves herself."""
    desk = ALICE | {"seat_id": "D1", "from": day(later), "until": day(later + 1)}
    hours = ALICE | {"unit": "desk_hour"}
    return [
        Call("POST /api/v1/spaces/berlin/assignments", desk),
        Call(f"POST {DESKS}", desk | {"seat_id": "A3"}),  # Her fixed desk has that seat.
        Call(f"POST {PASSES}", hours | MONTHLY | {"amount": 5, "starts_on": day(later)}),
        Call(f"POST {PASSES}/stop-plan", hours),
        Call(f"POST {PASSES}", ALICE | {"unit": "room_hour", "amount": 1}),
        Call(f"POST {PASSES}/corrections", ALICE | {"unit": "room_hour", "amount": -1, "reason": "Wrong"}),
        Call(f"PATCH {DESKS}/{{fixed_desk}}", {"until": day(300 - later)}),
        Call(f"GET {PASSES}"),
        Call(f"GET {PASSES}?user_id={{alice}}&format=csv"),
        Call(f"GET {PASSES}/plan-change?user_id={{alice}}&unit=day&amount=20"),
        Call(f"GET {PASSES}/plan-change?user_id={{alice}}&unit=room_hour&amount=1"),
    ]


def reads(today, later):
    paths = [
        f"{ME}/passes?user_id={{alice}}",
        f"{ME}/security-log?limit=200",
        f"{ME}/security-log?what=last-day-set",
        f"{BOOKINGS}?user_id={{alice}}&limit=200",
        f"{BOOKINGS}?limit=200",
        "/api/v1/assignments?user_id={alice}",
        f"{WEEK}?space_id=hq&user_id={{alice}}",
        f"{WEEK}?space_id=berlin&user_id={{alice}}",
        f"{EVENTS}?after=0&limit=200&type=deskraft.user,deskraft.passes,deskraft.assignment",
        "{calendar}",
    ]
    for days in today, later + 7:
        when = f"date={day(days)}&time=12:00&space_id=hq"
        paths += [
            f"{SPACE}/availability?date={day(days)}&user_id={{alice}}",
            f"{SPACE}/availability?date={day(days)}&booking_id={{desk}}",
            f"{SPACE}/cost?seat_id={ROOM}&starts_at={day(days)}T07:00:00Z&slots=12&user_id={{alice}}",
            f"{SPACE}/people?date={day(days)}",
            f"/api/v1/suggestions?{when}&user_id={{alice}}",
            f"/api/v1/suggestions?{when}&booking_id={{desk}}",
            f"/api/v1/rooms?{when}&user_id={{alice}}",
            f"/api/v1/rooms?{when}&booking_id={{meeting}}",
        ]
    return [Call(f"GET {path}") for path in paths]


def examples(*methods):
    """Return a call for each route that a member or a receptionist can reach, with Alice's objects."""
    names = {
        "space_id": "hq",
        "seat_id": "A3",
        "login": "alice",
        "booking_id": "{meeting}",
        "series_id": "{series}",
        "waiting_id": "{waiting}",
        "assignment_id": "{fixed_desk}",
    }
    calls = []
    for route in API_ROUTES:
        is_for_operators = route.access == "node" or "/cluster" in route.path
        is_for_administrators = "/admin/" in route.path and not route.path.startswith(PASSES)
        if route.method not in methods or route.streamed or is_for_operators or is_for_administrators:
            continue
        path = re.sub(r"\{(\w+)\}", lambda name: names.get(name[1], "unknown"), route.path)
        request = f"{route.method} {path}{REQUIRED_QUERIES.get(route.path, '')}"
        if all(request != ending.request for ending in ENDINGS):
            calls.append(Call(request, route.example))
    return calls


async def open_original(node, role):
    """Give Alice plans, a fixed desk and a deputy, Dora, to whom she has handed over a meeting."""
    office = LeaverOffice(node)
    await office.open()
    await open_mail_sink(node)
    ids = {"alice": office.alice_id, "dora": await node.register("dora")}
    await change_space(office, f"/seats/{ROOM}", {"kind": "room", "capacity": 4})
    await office.grant(20, **MONTHLY)
    await office.grant(6, unit="room_hour", **MONTHLY)
    await office.grant(5, user_id=office.bob_id)
    await office.book(34, 10, ROOM)
    await office.post(f"{office.person}/transfer", {"to": ids["dora"], "meetings_only": True})
    await office.book(35, 10, ROOM)
    for later in 40, 70:
        ids[f"bobs_{later}"] = await office.book(later + 6, 10, "A2", token=office.bob)
    desk = {"seat_id": "A3", "user_id": office.alice_id, "from": day(6), "weekdays": ["sat", "sun"]}
    ids["fixed_desk"] = (await office.post(DESKS, desk, status=201))["id"]
    assert (await node.put(f"{ME}/deputies", {"logins": ["dora"]}, office.alice)).ok
    if role == "receptionist":
        await office.act("staff", {"staff_of": ["berlin", "hq"]})
    if role == "bot":
        ids["bots_token"] = await create_bot(node, "hq", "berlin")
    for login in "alice", "dora":
        await confirm_address(node, login)
    return ids


async def confirm_address(node, login):
    token = (await node.tokens(login))["access_token"]
    settings = {"address": f"{login}@example.org", "language": "en", "remind_minutes": 60}
    assert (await node.put(NOTIFICATIONS, settings, token)).ok
    code = node.client.app[SERVICES].address_codes.code(await id_of(node, token), settings["address"])
    assert (await node.post(f"{NOTIFICATIONS}/confirm", {"code": code}, token)).ok


async def play(twin, role, *, has_dates):
    """Make all calls long before the list's date, and again on that date, after the list has moved it."""
    login = {"deputy": "dora", "bot": "bot"}.get(role, "alice")

    async def send(calls, login=login):
        token = twin.ids["bots_token"] if login == "bot" else (await twin.node.tokens(login))["access_token"]
        for call in calls:
            await twin.send(token, call)

    for listed_on, last_day, today, later in (0, 4, 0, 40), (3, 12, 12, 70):
        await twin.go_to(listed_on, "08:00")
        await twin.send_list(last_day if has_dates else None)
        await twin.go_to(today, "09:00")
        await send(bookings(today, later) + front_desk(later))
        await send([Call(f"POST {{bobs_{later}}}/cancel", {})], "bob")  # This promotes Alice.
        await twin.administer(LIMITS, {"policies": [FLAT_RATE]})
        await send([Call(f"POST {BOOKINGS}", wish | ALICE) for wish in at_flat_rate(later)])
        await twin.administer(LIMITS, {"policies": []})
        await send(reads(today, later))
        # Dora can now pay for the meeting that Alice's plan has paid for.
        await twin.administer(PASSES, {"user_id": "{dora}", "unit": "room_hour", "amount": 1})
        await send(examples("GET"))
    await twin.go_to(12, "23:00")
    await send(examples("POST", "PUT", "PATCH") + examples("DELETE") + examples("GET"))
    for call in ENDINGS:
        await send([call])


@pytest.mark.parametrize("role", ["member", "deputy", "bot", "receptionist"])
async def test_lists_future_date_changes_no_answer_and_no_email(node, role):
    ids = await open_original(node, role)
    async with twin_of(node, ids) as staying, twin_of(node, ids) as leaving:
        await play(staying, role, has_dates=False)
        await play(leaving, role, has_dates=True)
        differing = [pair for pair in zip(staying.seen, leaving.seen, strict=True) if pair[0] != pair[1]]
        assert not differing, [request for (request, _, _), _ in differing]
        assert staying.emails() == leaving.emails()
        assert len(staying.emails()) > 10
    if role == "receptionist":
        calls = bookings(0, 40) + front_desk(40) + reads(0, 40)
        assert {call.request for call in calls} <= staying.succeeded
        assert any("renews_on" in text for _, status, text in staying.seen if status == 409)
        assert any('"unpaid":12' in text for _, _, text in staying.seen)
