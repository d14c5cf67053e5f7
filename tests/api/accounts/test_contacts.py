"""A member learns a person's full name, desk or ledger details only while that person or a role allows it."""

import pytest

from tests.api.support.accounts import change_settings, id_of
from tests.api.support.bookings import post_booking
from tests.api.support.events import all_events, batched_events
from tests.api.support.passes import PassOffice
from tests.api.support.paths import BOOKINGS, HQ, PASSES
from tests.api.support.responses import expect_ok

ME, NAME = "/api/v1/me", "Robert Bergström"


@pytest.fixture
async def named(team):
    """Give Bob a full name. He shows himself to nobody."""
    assert (await team.node.put(f"{ME}/display-name", {"display_name": NAME}, team.tokens["bob"])).ok
    return team


async def found(team, text, by="alice"):
    items = (await team.get(f"/api/v1/invitees?search={text}", by))["items"]
    return [item.get("display_name") or item["login"] for item in items]


async def attendees(team, meeting, by):
    return [attendee["name"] for attendee in (await team.get(meeting, by))["attendees"]]


async def test_naming_a_deputy_reveals_neither_name_nor_address(named):
    node, alice = named.node, named.tokens["alice"]
    assert (await node.put(f"{ME}/deputies", {"logins": ["bob"]}, alice)).ok
    for path in f"{ME}/deputies", f"{ME}/export":
        assert NAME not in await (await node.get(path, alice)).text()
    assert [await found(named, text) for text in ("bob", "bob@example.org", "Robert")] == [["bob"], [], []]
    assert (await node.put(f"{ME}/deputies", {"logins": ["bob@example.org"]}, alice)).status == 404
    assert (await node.put(f"{ME}/deputies", {"logins": ["alice"]}, named.tokens["bob"])).ok
    assert await found(named, "bob@example.org") == [NAME]


@pytest.mark.slow
async def test_invitation_reveals_the_name_neither_to_the_organiser_nor_to_an_accomplice(named):
    meeting = await named.book("bob", "carol")
    await named.mails()
    assert NAME not in named.last["carol"].body("plain")
    await named.send("post", f"{meeting}/attendees/decline", {}, "bob")
    await named.mails()
    assert NAME not in named.last["alice"].body("plain")
    for reader in "alice", "carol":
        assert await attendees(named, meeting, reader) == ["bob", "carol"]
        assert await found(named, "Robert", reader) == await found(named, "bob@example.org", reader) == []
    assert [item["name"] for item in (await named.get(f"{ME}/inbox"))["items"] if item.get("name")] == ["bob"]
    assert await attendees(named, meeting, "admin") == [NAME, "carol"]


async def test_guest_address_beside_an_invited_stranger_does_not_show_whose_it_is(named):
    people = [*named.people("bob"), {"name": "Guest", "email": "bob@example.org"}]
    body = {
        "space_id": "berlin",
        "seat_id": "D1",
        "starts_at": "2026-12-01T10:00:00+01:00",
        "attendees": people,
    }
    assert len((await named.send("post", BOOKINGS, body))["attendees"]) == 2


@pytest.mark.slow
async def test_organiser_introduces_a_contact_to_the_other_attendees(named):
    assert (await named.node.put(f"{ME}/deputies", {"logins": ["alice"]}, named.tokens["bob"])).ok
    meeting = await named.book("bob", "carol")
    assert await attendees(named, meeting, "carol") == [NAME, "carol"]
    assert await found(named, "Robert", "carol") == [NAME]


@pytest.mark.slow
async def test_directory_shows_names_without_any_contact(named):
    await change_settings(named.node, named.tokens["admin"], directory="everyone")
    assert await attendees(named, await named.book("bob"), "alice") == [NAME]


@pytest.mark.parametrize("hidden_by", ["colleague", "space"])
async def test_hidden_colleagues_booking_leaves_the_followers_inbox_and_feed(node, hidden_by):
    alice, bob = await node.user(), await node.user("bob")
    await node.put(f"{ME}/visibility", {"shown_to": "everybody"}, bob)
    assert (await node.put(f"{ME}/colleagues", {"logins": ["bob"]}, alice)).ok
    await expect_ok(await post_booking(node, bob), 201)
    await batched_events(node, alice, "colleague-booked")

    async def shown():
        inbox = (await expect_ok(await node.get(f"{ME}/inbox", alice)))["items"]
        return [item for item in inbox + await all_events(node, alice) if "colleague-booked" in item["type"]]

    assert len(await shown()) == 2
    if hidden_by == "colleague":
        await node.put(f"{ME}/visibility", {"shown_to": "nobody"}, bob)
        signal = (await all_events(node, alice))[-1]
        assert (signal["type"], signal["data"]) == ("deskraft.user.visibility-narrowed", {})
    else:
        await expect_ok(await node.patch(HQ, {"anonymous": True}, await node.admin()))
    assert await shown() == []


@pytest.mark.parametrize(("staff_of", "is_shown"), [("hq", True), ("berlin", False)])
async def test_ledger_shows_where_and_when_only_to_staff_of_that_space(node, staff_of, is_shown):
    office = PassOffice(node)
    await office.open()
    await office.grant(5)
    booking_id = (await office.book(3)).rpartition("/")[2]
    path = f"/api/v1/admin/users/{await id_of(node, office.bob)}/staff"
    assert (await node.post(path, {"staff_of": [staff_of]}, office.admin)).ok
    for query in "", "?format=csv":
        answer = await node.get(f"{PASSES}/ledger{query}", office.bob)
        text = await answer.text()
        assert "spent" in text
        assert [detail in text for detail in ("hq", office.day(3), booking_id)] == [is_shown] * 3
