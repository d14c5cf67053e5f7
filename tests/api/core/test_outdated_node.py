"""A node that lacks a recent change refuses no write that the change has made valid."""

from contextlib import contextmanager

import pytest

from deskraft.node import time_zones
from deskraft.node.replica import NotYetError, UnavailableError
from deskraft.statemachine.spaces.time_zones.model import NoteZoneData
from deskraft.statemachine.state import restore
from deskraft.statemachine.versions import SINCE, needed
from tests.api.conftest import expect_problem
from tests.api.support.bookings import PLACE, create_booking
from tests.api.support.invitations import ADA, import_people
from tests.api.support.paths import ADMIN_SPACES, BERLIN, BOOKINGS, GROUPS, HQ, PASSES, SERIES, USERS
from tests.api.support.responses import expect_ok
from tests.api.support.spaces import SEAT_FIELDS, reserve_attic

DAY = {"space": "hq", "seat": "A1", "date": "2026-12-01"}
WEEKLY = PLACE | {"rrule": "FREQ=WEEKLY;COUNT=2", "mode": "all"}
NEW_SPACE = {"id": "s", "name": "S", "opens": "08:00", "closes": "20:00", "slot_minutes": 60}
NEW_SPACE |= {"timezone": "UTC", "seats": [{"id": "S1"}]}


class Follower:
    """The node under test as a follower. A barrier or a proposal gives it the entries that it has missed."""

    def __init__(self, node, admin, member, monkeypatch):
        self.node, self.admin, self.member, self.monkeypatch = node, admin, member, monkeypatch
        self.member_id = node.replica.state.user_by_login_key("alice").id
        self.is_cut_off = False
        self.barriers = 0
        self._current = None
        replica, execute = node.replica, node.replica.execute

        async def read_index(_timeout_seconds):
            self.barriers += 1
            return self._catch_up().index

        async def propose(command, **terms):
            if (version := needed(command, replica.state.version)) > replica.state.version:
                raise NotYetError(version, [])
            self._catch_up()
            return await execute(command, **terms)

        replica.read_index, replica.execute = read_index, propose

    def _catch_up(self):
        if self.is_cut_off:
            raise UnavailableError("no leader is known")
        if self._current is not None:
            self.node.replica.state, self._current = self._current, None
        return self.node.replica.state

    @contextmanager
    def missing(self):
        """Leave the node without the changes that the block makes."""
        replica = self.node.replica
        outdated = restore(replica.state.freeze().chunks())
        yield
        self._current, replica.state = replica.state, outdated
        self.barriers = 0

    async def change(self, method, path, body=None, token=None):
        response = await self.send(method, path, body, token or self.admin)
        assert response.ok, await response.text()
        return await response.json() if response.status != 204 else None

    async def send(self, method, path, body, token, headers=()):
        headers = {"Authorization": f"Bearer {token}", **dict(headers)}
        return await self.node.client.request(method, path, json=body, headers=headers)


@pytest.fixture
async def follower(node, monkeypatch):
    return Follower(node, await node.admin(), await node.user(), monkeypatch)


# Each case makes a change that the follower misses, and returns a request that only this change makes valid.


async def new_day_part(follower):
    with follower.missing():
        part = {"name": "Morning", "starts": "09:00", "ends": "13:00"}
        await follower.change("PATCH", HQ, {"day_parts": [part]})
    return "POST", "/book", DAY | {"part": "Morning"}, follower.member


async def longer_opening_hours(follower):
    await follower.change("POST", f"{HQ}/days", {"first": DAY["date"], "opens": "20:00", "closes": "22:00"})
    await follower.change("PATCH", HQ, {"day_parts": [{"name": "Noon", "starts": "12:00", "ends": "14:00"}]})
    with follower.missing():
        await follower.change("POST", f"{HQ}/days", {"first": DAY["date"], "usual": True})
    return "POST", "/book", DAY | {"part": "Noon"}, follower.member


async def shorter_slots(follower):
    with follower.missing():
        await follower.change("PATCH", HQ, {"slot_minutes": 30})
    return "POST", "/book", DAY | {"time": "10:00", "end_time": "10:30"}, follower.member


async def zone_without_a_clock_change(follower):
    with follower.missing():
        await follower.change("PATCH", BERLIN, {"timezone": "UTC"})
    item = {"space_id": "berlin", "seat_id": "D1", "date": "2027-03-28", "time": "02:00"}
    return "POST", f"{BOOKINGS}/basket", {"items": [item]}, follower.member


async def seat_name_that_became_unique(follower):
    with follower.missing():
        await follower.change("DELETE", f"{ADMIN_SPACES}/york/seats/D1")
    return "POST", "/book", {"seat": "D1", "date": DAY["date"], "time": "10:00"}, follower.member


async def seat_name_that_became_visible(follower):
    await reserve_attic(follower.node, hidden=True)
    with follower.missing():
        await follower.change("POST", f"{GROUPS}/founders/members", {"add": [follower.member_id]})
    return "POST", "/book", DAY | {"seat": "Desk A1", "time": "10:00"}, follower.member


async def new_seat_field(follower):
    await create_booking(follower.node, follower.admin)
    with follower.missing():
        await follower.change("PATCH", HQ, {"seat_fields": SEAT_FIELDS})
        await follower.change("PATCH", HQ + "/seats/A1", {"fields": {"standing": True}})
    wish = {"space_id": "hq", "starts_at": PLACE["starts_at"], "fields": ["standing"]}
    return "POST", "/api/v1/waitlist", wish, follower.member


async def end_after_an_earlier_start(follower):
    path = f"{BOOKINGS}/{(await create_booking(follower.node, follower.member))['id']}/move"
    with follower.missing():
        await follower.change("POST", path, {"date": DAY["date"], "time": "08:00"}, follower.member)
    return "POST", path, {"end_time": "10:00"}, follower.member


async def ask_new_question(follower):
    with follower.missing():
        await follower.change("PATCH", HQ, {"questions": [{"name": "Project"}]})
    return {"answers": {"Project": "Apollo"}}


async def answer_on_a_booking(follower):
    return "POST", BOOKINGS, PLACE | await ask_new_question(follower), follower.member


async def answer_on_a_series(follower):
    return "POST", SERIES, WEEKLY | await ask_new_question(follower), follower.member


async def answer_on_a_wait(follower):
    await create_booking(follower.node, follower.admin)
    return "POST", "/api/v1/waitlist", PLACE | await ask_new_question(follower), follower.member


async def later_answer_on_a_booking(follower):
    booking = await create_booking(follower.node, follower.member)
    return "POST", f"{BOOKINGS}/{booking['id']}/note", await ask_new_question(follower), follower.member


async def later_answer_on_a_series(follower):
    series = await follower.change("POST", SERIES, WEEKLY, follower.member)
    return "PATCH", f"{SERIES}/{series['id']}", await ask_new_question(follower), follower.member


async def cancelled_date_of_a_series(follower):
    series = await follower.change("POST", SERIES, WEEKLY, follower.member)
    booking_id = series["items"][0]["booking"]["id"]
    with follower.missing():
        await follower.change("POST", f"{BOOKINGS}/{booking_id}/cancel", {}, follower.member)
    return "POST", f"{SERIES}/{series['id']}/restore", {"booking_id": booking_id}, follower.member


async def first_renewal_of_a_plan(follower):
    plan = await space_in_a_zone_where_it_is_tomorrow(follower)
    return "POST", PASSES, plan | {"renews_on": "2026-12-23"}, follower.admin


async def start_of_a_plan(follower):
    plan = await space_in_a_zone_where_it_is_tomorrow(follower)
    return "POST", PASSES, plan | {"starts_on": "2027-11-23"}, follower.admin


async def space_in_a_zone_where_it_is_tomorrow(follower):
    with follower.missing():
        await follower.change("POST", ADMIN_SPACES, NEW_SPACE | {"timezone": "Pacific/Kiritimati"})
    return {"user_id": follower.member_id, "amount": 5, "unit": "day", "repeat": "monthly"}


async def note_zone_that_this_host_lacks(follower):
    zone, own_zone = "Asia/Dubai", time_zones.own_zone
    with follower.missing():
        await follower.change("POST", ADMIN_SPACES, NEW_SPACE | {"id": "dubai", "timezone": zone})
        command = NoteZoneData(zone, time_zones.own_offsets(zone))
        await follower.node.replica.execute(
            command, scope="zones:", key=None, fingerprint=b"", session_id="", timeout_seconds=1
        )
    follower.monkeypatch.setattr(time_zones, "own_zone", lambda name: own_zone(name.replace(zone, "None")))
    return {"timezone": zone}


async def new_space_in_a_zone_from_the_log(follower):
    return "POST", ADMIN_SPACES, NEW_SPACE | await note_zone_that_this_host_lacks(follower), follower.admin


async def change_to_a_zone_from_the_log(follower):
    return "PATCH", BERLIN, await note_zone_that_this_host_lacks(follower), follower.admin


async def raised_cluster_version(follower):
    with follower.missing():
        pass
    follower.node.replica.state.version = SINCE["SetListed"] - 1
    return "PUT", "/api/v1/me/directory", {"listed": True}, follower.member


CASES = [
    new_day_part,
    longer_opening_hours,
    shorter_slots,
    zone_without_a_clock_change,
    seat_name_that_became_unique,
    seat_name_that_became_visible,
    new_seat_field,
    end_after_an_earlier_start,
    answer_on_a_booking,
    answer_on_a_series,
    answer_on_a_wait,
    later_answer_on_a_booking,
    later_answer_on_a_series,
    cancelled_date_of_a_series,
    first_renewal_of_a_plan,
    start_of_a_plan,
    new_space_in_a_zone_from_the_log,
    change_to_a_zone_from_the_log,
    raised_cluster_version,
]


@pytest.mark.parametrize("headers", [{}, {"Idempotency-Key": "k"}], ids=["plain", "keyed"])
@pytest.mark.parametrize("case", CASES)
async def test_newly_valid_write_gets_503_while_the_node_is_cut_off_and_then_succeeds(
    follower, case, headers
):
    request = await case(follower)
    follower.is_cut_off = True
    await expect_problem(await follower.send(*request, headers), 503, "unavailable")
    follower.is_cut_off = False
    response = await follower.send(*request, headers)
    assert response.ok, await response.text()


async def test_move_with_a_newer_etag_keeps_the_seat_of_that_revision(follower):
    path = f"{BOOKINGS}/{(await create_booking(follower.node, follower.member))['id']}/move"
    with follower.missing():
        moved = await follower.node.post(path, {"seat_id": "A2"}, follower.member)
    response = await follower.node.post(path, {"slots": 2}, follower.member, If_Match=moved.headers["ETag"])
    assert (await expect_ok(response))["seat_id"] == "A2"


async def test_days_off_include_a_space_that_the_node_has_missed(follower):
    with follower.missing():
        await follower.change("POST", ADMIN_SPACES, NEW_SPACE)
        booking = await create_booking(
            follower.node, follower.member, space_id="s", seat_id="S1", starts_at="2026-12-01T10:00:00Z"
        )
    await follower.change("POST", f"{BOOKINGS}/cancel-days", {"first": DAY["date"]}, follower.member)
    shown = await follower.change("GET", f"{BOOKINGS}/{booking['id']}", token=follower.member)
    assert shown["status"] == "cancelled"


@pytest.mark.parametrize(("path", "body"), [(BOOKINGS, PLACE), (SERIES, WEEKLY)])
async def test_address_of_a_member_whom_the_node_has_missed_invites_no_guest(follower, path, body):
    await follower.change("PATCH", f"{HQ}/seats/{PLACE['seat_id']}", {"kind": "room", "capacity": 3})
    with follower.missing():
        await import_people(follower.node, follower.admin)
    await follower.change("POST", path, body | {"attendees": [{"name": "Ada", "email": ADA}]})
    state = follower.node.replica.state
    invited = {
        person.user_id for meeting in state.meetings.by_booking.values() for person in meeting.attendees
    }
    assert invited == {state.user_by_address(ADA).id}


async def test_valid_write_takes_no_barrier(follower):
    await create_booking(follower.node, follower.member)
    assert follower.barriers == 0


@pytest.mark.parametrize("headers", [{}, {"Idempotency-Key": "k"}], ids=["plain", "keyed"])
@pytest.mark.parametrize("seat", [{"seat": "A1"}, {"any": {}}], ids=["in-the-check", "before-the-check"])
async def test_invalid_write_is_refused_after_one_barrier(follower, seat, headers):
    body = {"space": "hq", "date": DAY["date"], "part": "Night"} | seat
    await expect_problem(
        await follower.send("POST", "/book", body, follower.member, headers), 422, "invalid-body"
    )
    assert follower.barriers == 1


async def test_cut_off_node_refuses_malformed_requests_and_invalid_tokens(follower):
    series = f"{SERIES}/{(await follower.change('POST', SERIES, WEEKLY))['id']}"
    booking = await create_booking(follower.node, follower.admin, seat_id="B1")
    limits = f"{USERS}/{follower.member_id}/limits"
    policy = {"space_id": "hq", "policy": {}}
    bad_date = {"exceptions": [{"date": "soon", "skip": True}]}
    follower.is_cut_off = True
    for path, body in [
        ("/book", DAY | {"time": "noon"}),
        (f"{BOOKINGS}/{booking['id']}/move", {"end_time": "noon"}),
        (SERIES, WEEKLY | bad_date),
        (BOOKINGS, PLACE | {"attendees": [{"name": "Ada", "email": ADA}] * 2}),
        (f"{series}/extend", {"until": "soon"}),
        (f"{series}/extend", {"until": "2027-01-01"} | bad_date),
        (f"{series}/move", {"seat_id": "A2"} | bad_date),
        (ADMIN_SPACES, NEW_SPACE | {"seats": [{"id": "S1"}, {"id": "S1"}]}),
        (limits, {"policies": [policy, policy]}),
        (limits, {"policies": [policy | {"policy": {"one_seat_everywhere": True}}]}),
        (limits, {"barred": {"starts_at": "2026-12-02T00:00:00Z", "ends_at": "2026-12-01T00:00:00Z"}}),
    ]:
        await expect_problem(await follower.node.post(path, body, follower.admin), 422, "invalid-body")
    await expect_problem(await follower.node.post(BOOKINGS, PLACE, "no-token"), 401, "unauthenticated")
