"""Additions and removals change each date's own attendee list."""

import pytest

from deskraft.api.booking.bookings.attendees import as_one_list
from deskraft.statemachine.booking.attendee_edits.model import AttendeeEdit
from deskraft.statemachine.booking.rooms.model import Invitations, Invitee
from tests.api.conftest import expect_problem
from tests.api.support.paths import BOOKINGS
from tests.api.support.responses import expect_ok
from tests.api.support.rooms import VERA, book_meeting, december_at

NORA = {"name": "Nora", "email": "nora@example.org"}
VICTOR = {"name": "Victor", "email": "victor@example.org"}


class Weekly:
    """Four weekly meetings with Vera. She is left out of the second, and Victor comes to the third."""

    async def open(self, office, seat_id="B1", *, alike=False):
        self.office, self.node = office, office.node
        body = {"space_id": "hq", "seat_id": seat_id, "starts_at": december_at(10), "attendees": [VERA]}
        response = await self.node.post(
            "/api/v1/series", body | {"rrule": "FREQ=WEEKLY;COUNT=4"}, office.alice
        )
        series = await expect_ok(response, 201)
        self.path = f"/api/v1/series/{series['id']}"
        self.dates = [f"{BOOKINGS}/{item['booking']['id']}" for item in series["items"]]
        for date, people in () if alike else ((1, []), (2, [VERA, VICTOR])):
            await expect_ok(
                await self.node.put(f"{self.dates[date]}/attendees", {"attendees": people}, office.alice)
            )
        return self

    async def edit(self, path="", **body):
        return await self.node.patch(path or self.path, body, self.office.alice)

    async def names(self):
        meetings = [await self.office.get(date) for date in self.dates]
        return [" ".join(each["name"] for each in meeting["attendees"]) for meeting in meetings]


async def test_addition_to_all_dates_keeps_each_list_and_cancels_nobody(room_office, mails):
    weekly = await Weekly().open(room_office)
    await mails()
    await expect_ok(await weekly.edit(add_attendees=[NORA]))
    assert await weekly.names() == ["Vera Nora", "Nora", "Vera Victor Nora", "Vera Nora"]
    sent = await mails()
    assert NORA["email"] in sent
    assert not [mail for mail in sent.values() if mail.calendar["METHOD"] == "CANCEL"]


@pytest.mark.slow
async def test_removal_and_addition_apply_together_and_reach_cancelled_dates(room_office):
    weekly = await Weekly().open(room_office)
    await expect_ok(await weekly.node.post(f"{weekly.dates[2]}/cancel", None, room_office.alice))
    await expect_ok(await weekly.edit(add_attendees=[NORA], remove_attendees=[{"email": "VERA@example.org"}]))
    assert await weekly.names() == ["Nora", "Nora", "Victor Nora", "Nora"]


async def test_empty_edit_changes_no_date(room_office):
    weekly = await Weekly().open(room_office)
    before = await room_office.get(weekly.path)
    assert await expect_ok(await weekly.edit(add_attendees=[], remove_attendees=[NORA])) == before


async def test_one_full_date_refuses_the_whole_edit(room_office):
    weekly = await Weekly().open(room_office, "A1")
    await expect_problem(await weekly.edit(add_attendees=[NORA]), 422, "over-capacity")
    assert await weekly.names() == ["Vera", "", "Vera Victor", "Vera"]


async def test_edit_of_one_booking_keeps_the_others_and_their_answers(room_office):
    path, node = await book_meeting(room_office, "B1"), room_office.node
    await expect_ok(await node.post(f"{path}/attendees/decline", None, room_office.bob))
    body = {"add_attendees": [NORA], "remove_attendees": [VERA]}
    meeting = await expect_ok(await node.patch(f"{path}/attendees", body, room_office.alice))
    assert [(each["name"], each["status"]) for each in meeting["attendees"]] == [
        ("bob", "declined"),
        ("Nora", "invited"),
    ]
    await expect_problem(
        await node.patch(f"{path}/attendees", body, room_office.bob), 404, "booking-not-found"
    )


async def test_removing_and_adding_invites_again_as_far_as_the_room_allows(room_office):
    path, node = await book_meeting(room_office, "B1"), room_office.node
    bob = {"user_id": room_office.bob_id}
    again = {"add_attendees": [bob], "remove_attendees": [bob]}

    async def edit(body):
        return await node.patch(f"{path}/attendees", body, room_office.alice)

    await expect_ok(await node.post(f"{path}/attendees/decline", None, room_office.bob))
    assert (await expect_ok(await edit({"add_attendees": [bob]})))["attendees"][0]["status"] == "declined"
    capacity = node.replica.state.spaces.details_of("hq", "B1").capacity
    others = [{"name": f"Guest {number}"} for number in range(capacity - 2)]
    await expect_ok(await edit({"add_attendees": others}))
    await expect_problem(await edit(again), 422, "over-capacity")
    await expect_ok(await edit({"remove_attendees": others}))
    assert (await expect_ok(await edit(again)))["attendees"][0]["status"] == "invited"


@pytest.mark.slow
async def test_removing_and_adding_a_guest_renames_them_on_every_date_and_cancels_nothing(room_office, mails):
    weekly = await Weekly().open(room_office)
    await mails()
    await expect_ok(await weekly.edit(add_attendees=[VERA | {"name": "Veronica"}], remove_attendees=[VERA]))
    assert await weekly.names() == ["Veronica", "Veronica", "Victor Veronica", "Veronica"]
    assert not [mail for mail in (await mails()).values() if mail.calendar["METHOD"] == "CANCEL"]


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({"attendees": [], "add_attendees": [NORA]}, "/attendees"),
        ({"add_attendees": [{"name": "Nora", "email": "nora"}]}, "/add_attendees/0/email"),
        ({"remove_attendees": [{}]}, "/remove_attendees/0"),
    ],
)
async def test_invalid_edit_names_its_field(room_office, body, field):
    weekly = await Weekly().open(room_office)
    problem = await expect_problem(await weekly.edit(**body), 422, "invalid-body")
    assert problem["errors"][0]["pointer"].endswith(field)


async def test_extension_preview_names_whom_the_new_dates_invite(room_office):
    weekly = await Weekly().open(room_office)
    await expect_ok(await weekly.edit(add_attendees=[VICTOR]))
    response = await weekly.node.post(
        f"{weekly.path}/extend/preview", {"until": "2027-01-10"}, room_office.alice
    )
    assert [each["name"] for each in (await expect_ok(response))["attendees"]] == ["Vera", "Victor"]


async def test_rules_version_10_edits_equal_lists_and_keeps_lists_that_differ(room_office):
    room_office.node.replica.state.version = 10
    weekly = await Weekly().open(room_office, alike=True)
    await expect_ok(await weekly.edit(add_attendees=[NORA]))
    await expect_ok(await weekly.edit(f"{weekly.dates[1]}/attendees", remove_attendees=[VERA]))
    assert await weekly.names() == ["Vera Nora", "Nora", "Vera Nora", "Vera Nora"]
    state = room_office.node.replica.state
    edit = AttendeeEdit(Invitations((Invitee(**VICTOR),)))
    assert as_one_list(state, list(state.bookings.by_id.values()), edit) is None


@pytest.mark.parametrize(("by", "is_merged"), [("alice", False), ("admin", True)])
async def test_added_member_stays_a_guest_only_for_a_caller_who_knows_the_member(team, by, is_merged):
    meeting = await team.book()
    guest = {"name": "Somebody", "email": "bob@example.org"}
    await team.send("put", f"{meeting}/attendees", {"attendees": [guest]})
    edited = await team.send("patch", f"{meeting}/attendees", {"add_attendees": team.people("bob")}, by)
    assert len(edited["attendees"]) == (1 if is_merged else 2)
