"""A user's limits go over their groups', and those over the space's, field by field."""

import pytest

from deskraft.statemachine.booking.policies import policy_for
from deskraft.statemachine.spaces.spaces.model import Policy
from tests.api.conftest import expect_problem
from tests.api.support.passes import PassOffice
from tests.api.support.paths import BOOKINGS, GROUPS, HQ

BAN = {"starts_at": "2027-01-01T00:00:00+00:00", "ends_at": "2027-01-02T00:00:00+00:00"}


@pytest.fixture
async def office(node):
    office = PassOffice(node)
    await office.open()
    await office.set(policy={"horizon_days": 30, "approval_minutes": 600, "one_seat_at_a_time": True})
    return office


async def post_limits(office, body):
    response = await office.node.post(f"/api/v1/admin/users/{office.alice_id}/limits", body, office.admin)
    assert response.status == 204, await response.text()


async def set_own(office, **policy):
    await post_limits(office, {"policies": [{"space_id": "hq", "policy": policy}]})


async def set_team(office, **policy):
    await office.set(group_policies=[{"group": "team", "policy": policy}])


async def read_own(office):
    return (await office.get(f"/api/v1/admin/users/{office.alice_id}", office.admin))["limits"]


def in_force(office):
    return policy_for(office.node.replica.state, office.alice_id, "hq")


@pytest.mark.parametrize("set_limits", [set_own, set_team])
async def test_one_limit_keeps_the_spaces_other_rules_and_follows_their_changes(office, set_limits):
    await set_limits(office, weekly_minutes=600)
    await office.refused(BOOKINGS, office.place(1))
    await office.set(policy={"horizon_days": 7})
    assert in_force(office) == Policy(
        horizon_days=7,
        one_seat_at_a_time=True,
        weekly_minutes=600,
        approval_minutes=600,
        passes_required=True,
    )
    report = await office.get("/api/v1/admin/reports/people?from=2026-12-01&to=2026-12-31", office.admin)
    assert report["rows"] == []


@pytest.mark.parametrize("set_limits", [set_own, set_team])
async def test_omitted_field_stays_and_null_inherits_again(office, set_limits):
    await set_limits(office, horizon_days=0, passes_required=False)
    await set_limits(office, weekly_minutes=600)
    assert (in_force(office).horizon_days, in_force(office).passes_required) == (0, False)
    await set_limits(office, horizon_days=None, passes_required=None)
    policy = in_force(office)
    assert (policy.horizon_days, policy.passes_required, policy.weekly_minutes) == (30, True, 600)


async def test_each_field_comes_from_the_first_group_that_sets_it(office):
    await office.post(GROUPS, {"id": "board", "name": "Board"}, status=201)
    await office.node.post(f"{GROUPS}/board/members", {"add": [office.alice_id]}, office.admin)
    team = {"group": "team", "policy": {"weekly_minutes": 60, "daily_bookings": 1}}
    board = {"group": "board", "policy": {"weekly_minutes": 120, "horizon_days": 90}}
    await office.set(group_policies=[team, board])
    await set_own(office, daily_bookings=3)
    policy = in_force(office)
    assert (policy.daily_bookings, policy.weekly_minutes, policy.horizon_days) == (3, 60, 90)


@pytest.mark.slow
async def test_writing_a_read_back_changes_nothing_even_in_a_new_entry(office):
    state = office.node.replica.state
    await set_team(office, approval_minutes=0)
    await set_own(office, weekly_minutes=600, passes_required=False)
    stored = state.accounts.own_limits[office.alice_id], state.spaces.rules["hq"].group_policies
    own, (team,) = await read_own(office), (await office.get(HQ, office.admin))["space"]["group_policies"]
    assert (team["policy"]["approval_minutes"], team["policy"]["inherited"]["horizon_days"]) == (0, 30)
    await office.set(policy={"horizon_days": 7}, group_policies=[])
    await post_limits(office, own)
    await set_team(office, **team["policy"])
    assert (state.accounts.own_limits[office.alice_id], state.spaces.rules["hq"].group_policies) == stored


async def test_edited_read_sets_the_field_that_was_inherited(office):
    await set_own(office, weekly_minutes=600)
    (entry,) = (await read_own(office))["policies"]
    await set_own(office, **entry["policy"] | {"horizon_days": 90})
    (entry,) = (await read_own(office))["policies"]
    assert entry["policy"]["horizon_days"] == 90 and "horizon_days" not in entry["policy"]["inherited"]


async def test_limits_and_ban_are_changed_apart(office):
    await post_limits(office, {"barred": BAN})
    await set_own(office, weekly_minutes=600)
    assert (await read_own(office))["barred"]
    await post_limits(office, {"barred": None})
    limits = await read_own(office)
    assert (len(limits["policies"]), limits["barred"]) == (1, None)


@pytest.mark.parametrize(
    ("change", "is_limited"),
    [
        ({"policy": {"passes_required": True}}, True),
        ({"zone_rules": [{"zone": "attic", "groups": [], "passes_required": True}]}, True),
        ({"group_policies": [{"group": "team", "policy": {"passes_required": True}}]}, True),
        ({"policy": {"passes_required": True, "one_seat_at_a_time": False}}, False),
        ({"policy": {"passes_required": True, "desks_by_hour": True}}, False),
    ],
)
async def test_desk_days_turn_one_seat_at_a_time_on_unless_the_request_sets_it(office, change, is_limited):
    await office.set(policy={"passes_required": False, "one_seat_at_a_time": False})
    await office.set(**change)
    assert in_force(office).one_seat_at_a_time == is_limited


async def test_passes_for_all_desks_turn_one_seat_at_a_time_on_beside_a_paid_zone(office):
    paid_zone = {"zone": "attic", "groups": [], "passes_required": True}
    await office.node.patch(f"{HQ}/seats/A1", {"zone": "attic"}, office.admin)
    await office.set(policy={"passes_required": False, "one_seat_at_a_time": False}, zone_rules=[paid_zone])
    await office.set(policy={"passes_required": True})
    assert in_force(office).one_seat_at_a_time


@pytest.mark.parametrize("set_limits", [set_own, set_team])
@pytest.mark.parametrize(
    ("limits", "change", "is_limited"),
    [
        ({"passes_required": True}, {"desks_by_hour": False}, True),
        ({"passes_required": True}, {"desks_by_hour": False, "one_seat_at_a_time": False}, False),
        ({"weekly_minutes": 600}, {"passes_required": True}, False),
    ],
)
async def test_desk_days_that_begin_by_inheritance_turn_one_seat_at_a_time_on(
    office, set_limits, limits, change, is_limited
):
    await office.set(policy={"passes_required": False, "desks_by_hour": True, "one_seat_at_a_time": False})
    await set_limits(office, **limits)
    assert not in_force(office).one_seat_at_a_time
    await office.set(policy=change)
    assert in_force(office).one_seat_at_a_time == is_limited
    if set_limits is set_team:
        assert not office.node.replica.state.spaces.rules["hq"].policy.one_seat_at_a_time


@pytest.mark.parametrize("set_limits", [set_own, set_team])
async def test_desk_days_that_begin_by_joining_a_group_book_one_seat(office, set_limits):
    await office.post(GROUPS, {"id": "paying", "name": "Paying"}, status=201)
    await office.set(policy={"passes_required": False, "desks_by_hour": True, "one_seat_at_a_time": False})
    await set_limits(office, desks_by_hour=False)
    groups = [{"group": "team", "policy": {}}, {"group": "paying", "policy": {"passes_required": True}}]
    await office.set(group_policies=groups)
    await office.node.post(f"{GROUPS}/paying/members", {"add": [office.alice_id]}, office.admin)
    assert in_force(office).passes_required and in_force(office).one_seat_at_a_time


async def test_desk_days_that_begin_by_leaving_a_group_book_one_seat(office):
    await office.set(policy={"passes_required": False, "one_seat_at_a_time": False})
    await set_team(office, desks_by_hour=True)
    await set_own(office, passes_required=True)
    await office.node.post(f"{GROUPS}/team/members", {"remove": [office.alice_id]}, office.admin)
    assert not in_force(office).desks_by_hour and in_force(office).one_seat_at_a_time


@pytest.mark.parametrize("set_limits", [set_own, set_team])
async def test_flat_rate_that_names_desk_days_keeps_several_seats(office, set_limits):
    await office.set(policy={"desks_by_hour": True, "one_seat_at_a_time": False})
    await set_limits(office, passes_required=False, desks_by_hour=False)
    assert not in_force(office).one_seat_at_a_time


async def test_one_desk_day_books_one_desk_after_a_switch_from_hours(office):
    await office.set(policy={"desks_by_hour": True, "one_seat_at_a_time": False, "approval_minutes": 0})
    await set_own(office, desks_by_hour=False)
    await office.grant(1)
    await office.book(1)
    response = await office.node.post(BOOKINGS, office.place(1, seat="A2"), office.alice)
    await expect_problem(response, 409, "seated-elsewhere")


async def test_cluster_at_rules_version_10_copies_the_inherited_values(office):
    office.node.replica.state.version = 10
    await set_own(office, weekly_minutes=600)
    await set_team(office, daily_bookings=1)
    (entry,) = (await read_own(office))["policies"]
    assert entry["policy"]["passes_required"] and entry["policy"]["inherited"] == {}
