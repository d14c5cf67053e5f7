"""Tests for the `deskraft room …` commands, against an in-memory node."""

import asyncio
import json

import pytest

from tests.api.conftest import PASSWORD
from tests.api.support.paths import HQ
from tests.api.support.responses import expect_ok
from tests.client.support.shell import Shell

WHEN = "2026-12-01", "14:00"


@pytest.fixture
async def run(room_office, tmp_path):
    """Return a function that runs a CLI command as alice or bob and returns its output."""
    await expect_ok(await room_office.node.patch(f"{HQ}/seats/B1", {"label": "Big Loft"}, room_office.admin))
    shells = {
        each: Shell(tmp_path / each, str(room_office.node.client.make_url(""))) for each in ("alice", "bob")
    }

    async def command(*words, by="alice", status=0, **environment):
        result = await asyncio.to_thread(shells[by], *words, **environment)
        assert result.exit_code == status, result.output
        return result.output

    for login in shells:
        await command("login", login, by=login, DESKRAFT_PASSWORD=PASSWORD)
    return command


async def test_cli_finds_books_edits_and_declines_meeting(run):
    found = await run("room", "find", *WHEN, "--people", "6")
    assert "Big Loft" in found and "A1" not in found
    assert "bob" in await run("room", "people", "bob")
    people = "--with", "bob", "--guest", "Vera <vera@example.org>", "--guest", "[red]Oleg"
    made = json.loads(await run("room", "book", *WHEN, "--title", "Budget", *people, "--json"))
    assert made["seat_id"] == "B1", "the smallest that holds four"
    assert "Budget" in await run("room", "invitations", by="bob")
    assert "Big Loft" in await run("room", "decline", made["id"], by="bob")
    assert "No invitations" in await run("room", "invitations", by="bob")
    shown = await run("room", "invite", made["id"], "--remove", "vera@example.org", "--guest", "Ada")
    assert all(each in shown for each in ("declined", "[red]Oleg", "Ada")) and "Vera" not in shown
    again = ("room", "book", *WHEN, "--room", "big loft")
    assert "You already have Big Loft" in await run(*again, status=1)
    assert "taken" in await run(*again, by="bob", status=1)
    assert "no user with the login" in await run("room", "book", *WHEN, "--with", "carol", status=1)
    assert "there is no room" in await run("room", "book", *WHEN, "--room", "A2", status=2)


@pytest.mark.slow
async def test_cli_weekly_meeting_skips_taken_dates(run, room_office):
    await room_office.book("A1", 14, 8, token=room_office.bob)
    shown = await run("room", "book", *WHEN, "--with", "bob", "--rule", "FREQ=WEEKLY;COUNT=3")
    assert shown.count("Booked Desk A1") == 2 and "Not 2026-12-08 14:00: seat-taken" in shown
    assert len(json.loads(await run("room", "invitations", "--json", by="bob"))["items"]) == 2


@pytest.mark.slow
async def test_cli_changes_and_declines_whole_meeting_series(run):
    made = json.loads(
        await run("room", "book", *WHEN, "--guest", "Ada", "--rule", "FREQ=WEEKLY;COUNT=3", "--json")
    )
    second = made["items"][1]["booking"]["id"]
    change = "room", "change", made["id"]
    shown = await run(*change, "--title", "Plans", "--with", "bob", "--remove", "Ada", "--from", second)
    assert "2026-12-08" in shown and "bob" in shown and "Ada" not in shown
    assert (await run("room", "invitations", by="bob")).count("Plans") == 2
    assert "all dates" in await run("room", "decline", second, "--series", by="bob")
    assert "No invitations" in await run("room", "invitations", by="bob")
    assert "give --title" in await run(*change, status=2)
    assert "has no booking" in await run(*change, "--with", "bob", "--from", "b1", status=2)


@pytest.mark.slow
async def test_cli_booking_of_specific_room_checks_capacity_and_skips_taken_date(run, room_office):
    await room_office.book("A1", 14, token=room_office.bob)
    crowd = "--guest", "Ada", "--guest", "Vera", "--guest", "Oleg"
    assert "holds 3 people" in await run("room", "book", *WHEN, "--room", "A1", *crowd, status=1)
    shown = await run("room", "book", *WHEN, "--room", "A1", "--rule", "FREQ=WEEKLY;COUNT=2")
    assert "Not 2026-12-01 14:00: seat-taken" in shown and "2026-12-08 14:00–15:00" in shown


@pytest.mark.slow
async def test_cli_shows_room_limits_and_labels(run, room_office):
    await room_office.set(room_gap_minutes=15, room_policy={"longest_minutes": 60})
    shown = await run("space", "show", "hq", DESKRAFT_TOKEN=room_office.admin)
    assert all(each in shown for each in ("room for 8", "rooms: longest minutes 60", "empty for 15"))
    assert "empty for 15 minutes" in await run("room", "limits", "hq")
    await run("room", "limits", "hq", "--empty-minutes", "0", status=1)
    await run("room", "find", *WHEN, "--minutes", "120", status=1)
    assert "Booked Big Loft in" in await run("book", "B1", *WHEN)
    assert "Big Loft" in await run("history")


@pytest.mark.slow
async def test_cli_search_suggests_nearest_times_and_explains_missing_users(run):
    await run("room", "book", *WHEN, "--room", "B1")
    output = await run("room", "find", *WHEN, "--people", "6")
    assert "nearest times" in output and "13:00" in output and "15:00" in output
    guests = [word for name in "abcd" for word in ("--guest", name)]
    assert "B1 in hq" in await run("room", "book", *WHEN, *guests, status=1)
    assert "08:00" in await run("room", "find", WHEN[0], "06:00", status=1)
    assert "deskraft directory everyone" in await run("room", "people", "bo")
    await run("directory", "everyone", status=1)
    assert "You have opted out" in await run("directory", "--unlisted")


@pytest.mark.slow
@pytest.mark.parametrize(("name", "status"), [("Nobody", 1), ("bob", 2)])
async def test_removing_unknown_name_is_refused_and_uninvited_user_is_usage_error(run, name, status):
    booking = json.loads(await run("room", "book", *WHEN, "--guest", "Vera", "--json"))
    output = await run("room", "invite", booking["id"], "--remove", name, status=status)
    assert f"{name} is not on the list" in output
