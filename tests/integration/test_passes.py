"""Tests of prepaid passes on real nodes: a race for the last pass, and a leader kill during grants, bookings and renewals."""

import asyncio
from collections import Counter
from datetime import timedelta
from functools import partial

import pytest

from scripts.tools.chaos.passes import PASSES, TEAM, find_violations
from scripts.tools.cluster.arena import Arena, new_key, place, read, running_arena
from scripts.tools.cluster.clocks import Clock
from scripts.tools.cluster.cluster import running_cluster


@pytest.mark.timeout(180)
async def test_last_prepaid_pass_is_spent_once_and_failover_loses_no_pass(tmp_path) -> None:
    async with running_arena(tmp_path) as arena:
        admin, people = arena.admin, arena.people
        required = {"policy": {"passes_required": True, "one_seat_at_a_time": False}}
        response = await arena.send(admin, "/api/v1/admin/spaces/hq", required, method="PATCH")
        assert response.status == 200, response
        await arena.send(admin, "/api/v1/admin/groups", {"id": TEAM, "name": TEAM})
        await arena.send(
            admin, f"/api/v1/admin/groups/{TEAM}/members", {"add": [each.user_id for each in people]}
        )
        one, key = {"group_id": TEAM, "unit": "day", "amount": 1}, new_key()
        await arena.at_once(
            *(partial(arena.send, admin, PASSES, one, via=node, key=key) for node in arena.nodes)
        )

        wishes = [(people[number % len(people)], place(arena.fresh_day())) for number in range(100)]
        answers = await arena.at_once(*(partial(arena.book, *wish) for wish in wishes))
        assert Counter(each.code or each.status for each in answers) == {201: 1, "no-pass": 99}

        async def settle(person, path, body, delay):
            await asyncio.sleep(delay)
            arena.note(
                person, await person.post_with_retries(arena.nodes, path, body, new_key(), rng=arena.rng)
            )

        await arena.send(admin, PASSES, one | {"amount": 20})
        leader = await arena.cluster.wait_for_leader()
        async with asyncio.TaskGroup() as tasks:
            for number in range(50):
                delay = number * 0.004
                tasks.create_task(
                    settle(people[number % len(people)], "/api/v1/bookings", place(arena.fresh_day()), delay)
                )
                if number % 5 == 0:
                    tasks.create_task(settle(admin, PASSES, one, delay))
            await asyncio.sleep(0.1)
            leader.kill()
        leader.start()
        await arena.cluster.wait_until_ready()
        for node in arena.nodes:
            (balance,) = (await read(admin, node, PASSES))["items"]
            bookings = [each for person in people for each in await person.all_bookings(node)]
            assert find_violations(balance, bookings, 31, 31) == []
            assert len(bookings) >= 21


@pytest.mark.timeout(180)
async def test_monthly_plans_renew_once_when_the_leader_dies_as_they_fall_due(tmp_path) -> None:
    clock = Clock(tmp_path)
    async with running_cluster(tmp_path, environment_of=lambda _: clock.environment) as cluster:
        arena = Arena(cluster, seed=1)
        await arena.fill()
        for person in arena.people:
            plan = {"user_id": person.user_id, "unit": "desk_hour", "amount": 40, "repeat": "monthly"}
            assert (await arena.send(arena.admin, PASSES, plan)).status == 201
        for renewals, delay in enumerate((0, 0.1), 1):
            leader = await cluster.wait_for_leader()
            clock.jump(timedelta(days=70))
            await asyncio.sleep(delay)
            leader.kill()
            leader.start()
            await cluster.wait_until_ready()
            await arena.log_in_again()
            lines = (await arena.everywhere(arena.admin, f"{PASSES}/ledger?limit=200"))["items"]
            grants = Counter(line["user"]["id"] for line in lines if line["kind"] == "granted")
            assert grants == {person.user_id: 1 + renewals for person in arena.people}
        cluster.assert_no_traceback()


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"spent": 0, "balance": 2, "lots": [{"amount": 2}]}, "paid for other than"),
        ({"granted": 3, "balance": 2, "lots": [{"amount": 2}]}, "were not granted"),
        ({"expired": 1}, "do not add up"),
        ({"corrected": -2, "balance": -1, "lots": [{"amount": -1}]}, "are negative"),
    ],
)
def test_consistency_check_detects_wrong_prepaid_pass_balance(change, expected) -> None:
    balance = {"granted": 2, "corrected": 0, "spent": 1, "expired": 0, "balance": 1, "lots": [{"amount": 1}]}
    bookings = [{"user_id": "ann", "starts_at": "2026-12-01T10:00:00Z", "status": "confirmed"}]
    assert find_violations(balance, bookings, 2, 2) == []
    (found,) = find_violations(balance | change, bookings, 2, 2)
    assert expected in found
