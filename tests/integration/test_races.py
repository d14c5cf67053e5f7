"""Tests of common booking races, repeated through different nodes of a real cluster. Each race must have one valid winner.

The tests are in one module because they share a cluster. The winner is determined from the responses and then checked against
the state on every node (`arena.py`). At the end, all acknowledged results are compared with the state of all nodes.

DESKRAFT_TEST_SEED repeats the order in which requests are sent, apart from process timing. Comments above the tests link to
reports of the same races in other systems.
"""

import asyncio
from collections.abc import AsyncIterator
from datetime import datetime, timedelta
from functools import partial
from typing import Any
from zoneinfo import ZoneInfo

import pytest
import pytest_asyncio

from scripts.tools.cluster.arena import Arena, new_key, only, order, place, running_arena
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import SPACES
from scripts.tools.cluster.raw import Raw, RawResponse, one_request, request_bytes

ROUNDS = 4
ROUNDS_OF_RULES = 2  # Fewer rounds for changes to rules, because each round takes several requests.
ROUNDS_OF_THE_CLOCK = 1
KILLS = 2
# Range of delays before the client drops its connection without reading the response.
CUT_SECONDS = (0.0, 0.02)
SPREAD_SECONDS = 0.05  # Time over which bookings are spread when they race a change that takes two requests.
SLOT = timedelta(minutes=5)
GRACE = timedelta(minutes=1)
BEFORE_THE_END_SECONDS = 4.0  # Margin before the check-in deadline, long enough for a slow machine.
AROUND_THE_END_SECONDS = 0.25
AFTER_THE_END_SECONDS = 1.0
GATE: dict[str, Any] = {
    "id": "gate",
    "name": "Open around the clock, by five minutes",
    "timezone": "Europe/Moscow",
    "opens": "00:00",
    "closes": "24:00",
    "slot_minutes": 5,
    "seats": [f"G{number}" for number in range(8)],
}
pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.timeout(240)]


@pytest.fixture(scope="module")
def clock(tmp_path_factory: pytest.TempPathFactory) -> Clock:
    """Return the adjustable clock that all nodes share."""
    return Clock(tmp_path_factory.mktemp("clock"))


@pytest_asyncio.fixture(scope="module", loop_scope="module")
async def arena(tmp_path_factory: pytest.TempPathFactory, clock: Clock) -> AsyncIterator[Arena]:
    """Yield the cluster that all tests in this module share."""
    folder = tmp_path_factory.mktemp("races")
    async with running_arena(
        folder, spaces=[*SPACES, GATE], environment_of=lambda _: clock.environment
    ) as running:
        yield running


# --- Several requests for one seat and time -----------------------------------------------------------------


# Reported elsewhere: two users reserve one resource at the same instant and both get a confirmation, but one has no booking.
# https://github.com/LibreBooking/librebooking/issues/147
# Reported elsewhere: two browser windows confirm the same hour one after the other, and both bookings are accepted.
# https://github.com/alextselegidis/easyappointments/issues/31
# Reported elsewhere: one slot of a popular event is confirmed two or three times when users book concurrently.
# https://github.com/calcom/cal.diy/issues/5820
async def test_concurrent_bookings_of_one_seat_have_one_winner(arena: Arena) -> None:
    """Six users, two per node, book the same slot at once. One succeeds, and the others are not offered the taken slot."""
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        want = place(day)
        nodes = arena.shuffled_nodes() * 2
        answers = await arena.at_once(
            *(partial(arena.book, person, want, via=node) for person, node in zip(arena.people, nodes, strict=True))
        )  # fmt: skip
        won = only(answers, 201)
        for response in answers:
            if response is not won:
                assert response.code == "seat-taken"
                offers = [(each["seat_id"], each["starts_at"]) for each in response.body["alternatives"]]
                assert offers and ("A1", want["starts_at"]) not in offers
        assert (await arena.booking(won.body["id"]))["status"] == "confirmed"
        assert await arena.row(day, "A1") == ["free"] * 2 + ["taken"] + ["free"] * 11


# Reported elsewhere: reloading the confirmation page creates a second booking.
# https://github.com/alextselegidis/easyappointments/issues/56
async def test_duplicate_requests_with_same_idempotency_key_book_once(arena: Arena) -> None:
    """The same request arrives twice on each node. One booking is created, and every copy gets the same response."""
    for _ in range(ROUNDS):
        day, key, person = arena.fresh_day(), new_key(), arena.rng.choice(arena.people)
        clicks = [partial(arena.book, person, place(day), via=node, key=key) for node in arena.nodes * 2]
        answers = await arena.at_once(*clicks)
        assert {response.status for response in answers} == {201}
        assert len({(response.body["id"], response.index) for response in answers}) == 1
        assert await arena.kinds(answers[0].body["id"]) == ["confirmed"]
        assert (await arena.row(day, "A1")).count("taken") == 1
        other = await arena.book(person, place(day, 11), key=key)
        assert (other.status, other.code) == (422, "key-reused"), "another place is another click"


async def test_retry_on_another_node_after_disconnect_is_idempotent(arena: Arena) -> None:
    """The client disconnects before the response. Retries on any node get one result, whether or not the first attempt arrived."""
    for _ in range(ROUNDS):
        day, key, person = arena.fresh_day(), new_key(), arena.rng.choice(arena.people)
        first, second, third = arena.shuffled_nodes()
        want = place(day)
        _, writer = await one_request(first)
        writer.write(request_bytes(first, "POST", "/api/v1/bookings", person.token, want, key))
        await writer.drain()
        if arena.rng.random() < 0.5:
            await asyncio.sleep(arena.rng.uniform(*CUT_SECONDS))
        writer.transport.abort()
        rival = arena.people[(arena.people.index(person) + 1) % len(arena.people)]
        retried, taken = await arena.at_once(
            partial(arena.book, person, want, via=second, key=key),
            partial(arena.book, rival, want, via=third),
        )
        won = only([retried, taken], 201)
        arena.ends["hung up: kept the seat" if won is retried else "hung up: too late"] += 1
        for node in (first, third):
            again = await arena.book(person, want, via=node, key=key)
            assert (again.status, again.body, again.index) == (retried.status, retried.body, retried.index)
        assert (await arena.booking(won.body["id"]))["status"] == "confirmed"
        assert (await arena.row(day, "A1")).count("taken") == 1


async def test_retry_after_node_kill_returns_same_booking(arena: Arena) -> None:
    """The node that received the request is killed: first the leader, then a follower.

    Retries on the other nodes, and on the restarted node, all return the same booking.
    """
    for round_ in range(KILLS):
        leader = await arena.cluster.wait_for_leader()
        victim = leader if round_ == 0 else next(node for node in arena.nodes if node is not leader)
        day, key, person = arena.fresh_day(), new_key(), arena.rng.choice(arena.people)
        want = place(day)
        _, writer = await one_request(victim)
        writer.write(request_bytes(victim, "POST", "/api/v1/bookings", person.token, want, key))
        await writer.drain()
        await asyncio.sleep(arena.rng.uniform(*CUT_SECONDS))
        victim.kill()
        writer.transport.abort()
        others = [node for node in arena.nodes if node is not victim]
        answers = await arena.at_once(
            *(partial(arena.book, person, want, via=node, key=key) for node in others)
        )
        victim.start()
        await arena.cluster.wait_until_ready()
        answers.append(await arena.book(person, want, via=victim, key=key))
        assert {response.status for response in answers} == {201}
        assert len({(response.body["id"], response.index) for response in answers}) == 1
        assert (await arena.row(day, "A1")).count("taken") == 1


async def test_at_most_one_concurrent_booking_gets_seat_that_is_being_cancelled(arena: Arena) -> None:
    """The owner cancels while four users book the seat. At most one of the bookings succeeds, and only after the cancellation."""
    owner, *others = arena.people[:5]
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        booking_id = await arena.booked(owner, place(day))
        cancelled, *answers = await arena.at_once(
            partial(arena.send, owner, f"/api/v1/bookings/{booking_id}/cancel", {}),
            *(partial(arena.book, person, place(day)) for person in others),
        )
        assert (cancelled.status, cancelled.body["status"]) == (200, "cancelled")
        won = [response for response in answers if response.status == 201]
        assert len(won) <= 1
        arena.ends["given back: taken at once" if won else "given back: nobody yet"] += 1
        assert all(order(response) > order(cancelled) for response in won), (
            "nobody had it before it was given back"
        )
        assert {response.code for response in answers if response.status != 201} <= {"seat-taken"}
        assert await arena.kinds(booking_id) == ["confirmed", "cancelled"]
        assert (await arena.row(day, "A1")).count("taken") == len(won)
        if not won:
            await arena.booked(others[0], place(day))


# --- Moves, baskets and series ------------------------------------------------------------------------------


# Reported elsewhere: moving one date of a series creates extra bookings. https://github.com/calcom/cal.diy/issues/12461
async def test_concurrent_moves_to_one_seat_have_one_winner(arena: Arena) -> None:
    """Three users move their bookings to the same free seat. One move succeeds, and the other bookings keep their seats."""
    movers = arena.people[:3]
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        ids = [await arena.booked(each, place(day, seat=f"A{n + 2}")) for n, each in enumerate(movers)]
        answers = await arena.at_once(
            *(
                partial(arena.send, each, f"/api/v1/bookings/{booking_id}/move", {"seat_id": "A1"})
                for each, booking_id in zip(movers, ids, strict=True)
            )
        )
        won = only(answers, 200)
        for number, (booking_id, response) in enumerate(zip(ids, answers, strict=True)):
            seat, kinds = (
                ("A1", ["confirmed", "moved"]) if response is won else (f"A{number + 2}", ["confirmed"])
            )
            assert ((await arena.booking(booking_id))["seat_id"], await arena.kinds(booking_id)) == (
                seat,
                kinds,
            )
            assert (await arena.row(day, f"A{number + 2}")).count("taken") == (response is not won)
        assert (await arena.row(day, "A1")).count("taken") == 1


async def test_concurrent_moves_cannot_swap_seats(arena: Arena) -> None:
    """Two moves to each other's seat both fail. A move to a seat that is being vacated succeeds only after the seat is free."""
    one, other, third = arena.people[:3]
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        ids = [await arena.booked(each, place(day, seat=seat)) for each, seat in ((one, "A1"), (other, "A2"))]
        answers = await arena.at_once(
            partial(arena.send, one, f"/api/v1/bookings/{ids[0]}/move", {"seat_id": "A2"}),
            partial(arena.send, other, f"/api/v1/bookings/{ids[1]}/move", {"seat_id": "A1"}),
        )
        assert [response.code for response in answers] == ["seat-taken"] * 2
        assert [(await arena.booking(each))["seat_id"] for each in ids] == ["A1", "A2"]
        ids.append(await arena.booked(third, place(day, seat="A3")))
        left, followed = await arena.at_once(
            partial(arena.send, one, f"/api/v1/bookings/{ids[0]}/move", {"seat_id": "A4"}),
            partial(arena.send, third, f"/api/v1/bookings/{ids[2]}/move", {"seat_id": "A1"}),
        )
        assert left.status == 200
        arena.ends[f"followed: {followed.status}"] += 1
        assert followed.status == 409 or (followed.status == 200 and order(followed) > order(left))
        assert (await arena.booking(ids[2]))["seat_id"] == ("A1" if followed.status == 200 else "A3")


# Reported elsewhere: booking is slow and fails to acquire the database's exclusive lock.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/449
async def test_overlapping_multi_seat_bookings_do_not_deadlock(arena: Arena) -> None:
    """Three baskets overlap in a cycle that would deadlock per-seat locks. One is booked in full, and the other two not at all."""
    seats = [("A1", "A2"), ("A2", "A3"), ("A3", "A1")]
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        answers = await arena.at_once(
            *(
                partial(arena.send, person, "/api/v1/bookings/basket", {"items": [place(day, seat=seat) for seat in pair]})
                for person, pair in zip(arena.people, seats, strict=False)
            )
        )  # fmt: skip
        won = only(answers, 201)
        pair = seats[answers.index(won)]
        assert [each["seat_id"] for each in won.body["items"]] == list(pair)
        for response in answers:
            assert response is won or "seat-taken" in [each["code"] for each in response.body["items"]]
        for seat in ("A1", "A2", "A3"):
            assert (await arena.row(day, seat)).count("taken") == (seat in pair)


# Reported elsewhere: a series is accepted although it overlaps a single booking.
# https://github.com/meeting-room-booking-system/mrbs-code/issues/544
# Reported elsewhere: only the first dates of a weekly series are checked, so later dates overlap other users' bookings.
# https://github.com/calcom/cal.diy/issues/15997
@pytest.mark.parametrize("mode", ["all", "free"])
async def test_concurrent_recurring_and_single_bookings_do_not_double_book(arena: Arena, mode: str) -> None:
    """A four-week series races a single booking for its third week.

    In mode `all`, exactly one of the two requests succeeds. In mode `free`, the series skips that week if it loses the race.
    """
    planner, single = arena.people[:2]
    for round_ in range(ROUNDS):
        # All rounds use the same days, so each round gets its own hour and each mode its own seat.
        first = datetime(2039, 5, 1, 8 + round_, tzinfo=ZoneInfo("Europe/Moscow"))
        days = [(first + timedelta(weeks=week)).date().isoformat() for week in range(4)]
        seat = "A1" if mode == "all" else "A2"
        series = place(days[0], first.hour, seat) | {"rrule": "FREQ=WEEKLY;COUNT=4", "mode": mode}
        planned, booked = await arena.at_once(
            partial(arena.send, planner, "/api/v1/series", series),
            partial(arena.book, single, place(days[2], first.hour, seat)),
        )
        if mode == "all":
            only([planned, booked], 201)
        else:
            assert planned.status == 201
            codes = [each["code"] for each in planned.body["items"]]
            third = "ok" if booked.status == 409 else "seat-taken"
            assert codes == ["ok", "ok", third, "ok"]
        whole = planned.status == 201
        arena.ends[f"series ({mode}) against one: {planned.status}, {booked.status}"] += 1
        taken = [(await arena.row(day, seat))[round_] for day in days]
        others = "taken" if whole else "free"
        assert taken == [others, others, "taken", others]


# --- The waitlist -----------------------------------------------------------------------------------------


# Reported elsewhere: two concurrent confirmations both pass the conflict check and are both accepted.
# https://github.com/calcom/cal.diy/issues/29958
# Reported elsewhere: two conflicting pending requests can both be confirmed. https://github.com/calcom/cal.diy/issues/10789
async def test_cancelled_seat_goes_to_waitlisted_user_not_to_concurrent_bookings(arena: Arena) -> None:
    """A seat with two waiters is cancelled while other users try to book it. The first waiter always gets the seat."""
    owner, first, second, *snipers = arena.people
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        booking_id = await arena.booked(owner, place(day))
        for waiter in (first, second):
            assert (await arena.send(waiter, "/api/v1/waitlist", place(day))).status == 201
        shots = [partial(arena.book, each, place(day), via=node) for each in snipers for node in arena.nodes]
        at = arena.rng.randrange(len(shots))
        shots.insert(at, partial(arena.send, owner, f"/api/v1/bookings/{booking_id}/cancel", {}))
        answers = await arena.at_once(*shots)
        assert answers.pop(at).status == 200
        assert {response.code for response in answers} == {"seat-taken"}, "nobody is quicker than the line"
        (got,) = await arena.waits(first, day)
        assert got["status"] == "promoted"
        arena.acknowledged[first.user_id][got["booking_id"]] = "confirmed"
        assert await arena.kinds(got["booking_id"]) == ["promoted"]
        (waiting,) = await arena.waits(second, day)
        assert (waiting["status"], waiting["position"]) == ("waiting", 1)
        gone = await arena.send(first, f"/api/v1/bookings/{got['booking_id']}/cancel", {})
        assert gone.status == 200
        (got,) = await arena.waits(second, day)
        arena.acknowledged[second.user_id][got["booking_id"]] = "confirmed"
        assert (got["status"], (await arena.row(day, "A1")).count("taken")) == ("promoted", 1)


# --- Quotas and administrative changes ----------------------------------------------------------------------


async def test_quota_holds_for_concurrent_bookings_from_two_devices(arena: Arena) -> None:
    """With a quota of one booking, one user books two seats at once through two nodes. Exactly one request succeeds."""
    neva = "/api/v1/admin/spaces/neva"
    person = arena.people[0]
    credentials = {"login": "person0", "password": "a long pass phrase"}
    second = await person.post_with_retries(
        arena.nodes, "/api/v1/auth/login", credentials, new_key(), rng=arena.rng
    )
    devices = [person, Raw(arena.cluster.session, second.body["access_token"], person.user_id)]
    response = await arena.send(arena.admin, neva, {"policy": {"live_bookings": 1}}, method="PATCH")
    assert response.status == 200
    for _ in range(ROUNDS):
        day = arena.fresh_day()
        first, other, _ = arena.shuffled_nodes()
        answers = await arena.at_once(
            partial(arena.book, devices[0], place(day, 12, "W1", "neva"), via=first),
            partial(arena.book, devices[1], place(day, 12, "W2", "neva"), via=other),
        )
        won = only(answers, 201)
        assert {reply.code for reply in answers if reply is not won} == {"too-many-live"}
        taken = [(await arena.row(day, seat, "neva")).count("taken") for seat in ("W1", "W2")]
        assert sorted(taken) == [0, 1]
        assert (await arena.send(person, f"/api/v1/bookings/{won.body['id']}/cancel", {})).status == 200
    response = await arena.send(arena.admin, neva, {"policy": {"live_bookings": 0}}, method="PATCH")
    assert response.status == 200


async def _insist(
    arena: Arena, path: str, body: dict[str, Any], method: str, named: dict[str, Any]
) -> tuple[RawResponse, set[str]]:
    """Apply a change that cancels the affected bookings, retrying with the updated list whenever that list has changed.

    Return the final response and the ids of the bookings in the last confirmed list.
    """
    while True:
        agreed = body | {
            "affected_token": named["token"],
            "if_affected": "cancel",
            "reason": "a pipe has burst",
        }
        response = await arena.send(arena.admin, path, agreed, method=method)
        if response.code != "affected-changed":
            return response, {each["id"] for each in named["bookings"]}
        named = response.body["affected"]


async def _against_bookings(
    arena: Arena, day: str, seat: str, change: tuple[str, dict[str, Any], str], refusal: str
) -> None:
    """Race bookings against a change that closes the day or retires the seat, after a dry run of that change.

    Every booking accepted before the change must be in the administrator's confirmed list and be cancelled. No booking may be
    accepted after the change.
    """
    path, body, method = change
    early = await arena.booked(arena.people[0], place(day, 12, seat, "neva"))
    looked = await arena.send(arena.admin, f"{path}?dry_run=true", body, method=method)
    assert [each["id"] for each in looked.body["bookings"]] == [early]
    agreed: set[str] = set()

    async def insist() -> RawResponse:
        response, named = await _insist(arena, path, body, method, looked.body)
        agreed.update(named)
        return response

    done, *answers = await arena.at_once(
        insist,
        *(
            partial(arena.book, person, place(day, 13 + number, seat, "neva"))
            for number, person in enumerate(arena.people[1:])
        ),
        spread_seconds=SPREAD_SECONDS,
    )
    assert done.status == 200, done
    got = [response for response in answers if response.status == 201]
    assert all(order(response) < order(done) for response in got)
    assert {response.code for response in answers if response.status != 201} <= {refusal}
    arena.ends[f"{refusal}: {len(got)} got in"] += 1
    assert agreed == {early, *(response.body["id"] for response in got)}, (
        "nothing was cancelled that nobody had looked at"
    )
    assert done.body["affected"] == done.body["cancelled"] == len(agreed)
    for booking_id in agreed:
        assert (await arena.booking(booking_id))["status"] == "cancelled"
        assert await arena.kinds(booking_id) == ["confirmed", "cancelled"]
        arena.acknowledged[(await arena.booking(booking_id))["user_id"]][booking_id] = "cancelled"
    assert await arena.row(day, seat, "neva") == []
    late = await arena.book(arena.people[0], place(day, 20, seat, "neva"))
    assert (late.status, late.code) == (422, refusal)


async def test_closing_a_day_cancels_or_rejects_concurrent_bookings(arena: Arena) -> None:
    """An administrator closes a day while five users book that day."""
    for _ in range(ROUNDS_OF_RULES):
        day = arena.fresh_day()
        change = ("/api/v1/admin/spaces/neva/days", {"first": day}, "POST")
        await _against_bookings(arena, day, "W1", change, "closed")


async def test_retiring_seat_cancels_or_refuses_concurrent_bookings(arena: Arena) -> None:
    """An administrator retires a seat while five users book that seat."""
    for _ in range(ROUNDS_OF_RULES):
        path = "/api/v1/admin/spaces/neva/seats/W8"
        await _against_bookings(
            arena, arena.fresh_day(), "W8", (path, {"retired": True}, "PATCH"), "unknown-seat"
        )
        assert (await arena.send(arena.admin, path, {"retired": False}, method="PATCH")).status == 200


async def test_no_booking_is_accepted_after_concurrent_user_block(arena: Arena) -> None:
    """A user is blocked while booking through every node. Every accepted booking precedes the block in the log."""
    strangers = []
    for round_ in range(ROUNDS_OF_RULES):
        day = arena.fresh_day()
        stranger = await arena.newcomer(f"stranger{round_}")
        strangers.append(stranger)
        act = f"/api/v1/admin/users/{stranger.user_id}"
        answers = await arena.at_once(
            partial(arena.send, arena.admin, f"{act}/block"),
            *(
                partial(arena.book, stranger, place(day, 10, f"A{number + 1}"), via=node)
                for number, node in enumerate(arena.nodes * 2)
            ),
        )
        blocked, *booked = answers
        assert blocked.status == 204
        assert {response.status for response in booked} <= {201, 401}
        got = [response for response in booked if response.status == 201]
        assert all(response.index <= blocked.index for response in got)
        arena.ends[f"blocked: {len(got)} got in"] += 1
        taken = [(await arena.row(day, f"A{number + 1}")).count("taken") for number in range(6)]
        assert taken == [int(response.status == 201) for response in booked]
        for node in arena.nodes:
            assert (await arena.book(stranger, place(day, 11), via=node)).status == 401
        assert (await arena.send(arena.admin, f"{act}/unblock")).status == 204
        await arena.log_in(stranger, f"stranger{round_}")
    await arena.audit(strangers)


# --- Check-in deadlines (must run last, because it sets the clocks of all nodes forward) ----------------------


# Reported elsewhere: the check-in grace period passes without a check-in, but the seat stays blocked for others.
# https://github.com/LibreBooking/librebooking/issues/65
async def test_booking_at_check_in_deadline_is_checked_in_or_released(arena: Arena, clock: Clock) -> None:
    """Eight bookings get check-in requests around the end of their grace period.

    Each booking is either checked in, or released with its remaining time going to the waiter. All nodes show the same result.
    """
    owners = arena.people[1:]
    # Each seat has its own waiter, because a promotion ends the same person's overlapping entries.
    waiters = {f"waiter{seat}": await arena.newcomer(f"waiter{seat}") for seat in GATE["seats"]}
    rule = await arena.send(arena.admin, "/api/v1/admin/spaces/gate/checkin", {"grace_minutes": 1})
    assert rule.status == 200
    for round_ in range(ROUNDS_OF_THE_CLOCK):
        await arena.log_in_again()  # The clock may have advanced past the lifetime of the access tokens.
        for login, waiter in waiters.items():
            await arena.log_in(waiter, login)
        now = clock.now()
        start = now.replace(minute=0, second=0, microsecond=0) + SLOT * (now.minute // 5 + 2)
        held = [
            (await arena.booked(owner, _gate(seat, start, slots=2)), owner, seat)
            for owner, seat in zip(owners * 2, GATE["seats"], strict=False)
        ]
        lines = [
            await arena.send(waiter, "/api/v1/waitlist", _gate(seat, start + SLOT))
            for waiter, (_, _, seat) in zip(waiters.values(), held, strict=True)
        ]
        assert {reply.body["status"] for reply in lines} == {"waiting"}
        clock.jump_to(start + GRACE - timedelta(seconds=BEFORE_THE_END_SECONDS))
        await arena.cluster.wait_until_ready()
        around = [arena.rng.uniform(-1, 1) * AROUND_THE_END_SECONDS for _ in held[2:]]
        offsets = [-BEFORE_THE_END_SECONDS, *around, AFTER_THE_END_SECONDS]
        moments = [start + GRACE + timedelta(seconds=offset) for offset in offsets]
        answers = await asyncio.gather(
            *(_check_in(arena, clock, each, moment) for each, moment in zip(held, moments, strict=True))
        )
        assert (answers[0].status, answers[-1].code) == (200, "booking-cancelled")
        for (booking_id, owner, _), waiter, line, response in zip(
            held, waiters.values(), lines, answers, strict=True
        ):
            came = response.status == 200
            arena.ends["checked in" if came else "released"] += 1
            assert came or (response.status, response.code) == (409, "booking-cancelled")
            status, kind = ("confirmed", "checked-in") if came else ("released", "released")
            assert ((await arena.booking(booking_id))["status"], await arena.kinds(booking_id)) == (
                status,
                ["confirmed", kind],
            )
            # The next round starts when this round's bookings end, which marks the checked-in bookings as completed.
            over = came and round_ + 1 < ROUNDS_OF_THE_CLOCK
            arena.acknowledged[owner.user_id][booking_id] = "completed" if over else status
            waiting = await arena.everywhere(waiter, f"/api/v1/waitlist/{line.body['id']}")
            assert waiting["status"] == ("waiting" if came else "promoted")
            if not came:
                assert (
                    await arena.send(waiter, f"/api/v1/bookings/{waiting['booking_id']}/cancel")
                ).status == 200


def _gate(seat: str, start: datetime, slots: int = 1) -> dict[str, Any]:
    return {"space_id": "gate", "seat_id": seat, "starts_at": start.isoformat(), "slots": slots}


async def _check_in(arena: Arena, clock: Clock, held: tuple[str, Raw, str], moment: datetime) -> RawResponse:
    booking_id, owner, _ = held
    node = arena.rng.choice(arena.nodes)
    await asyncio.sleep(max(0.0, (moment - clock.now()).total_seconds()))
    return await arena.send(owner, f"/api/v1/bookings/{booking_id}/checkin", via=node)
