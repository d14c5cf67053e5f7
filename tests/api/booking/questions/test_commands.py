"""Questions and answers on the command line and in the Python client, against an in-memory node."""

import asyncio
import json
import shlex

import pytest

from deskraft import AsyncClient
from deskraft.client.errors import Refused
from deskraft.client.models import Question
from tests.api.conftest import PASSWORD
from tests.api.support.paths import BOOKINGS, USERS
from tests.api.support.questions import WAITLIST
from tests.client.support.shell import Shell


@pytest.fixture
async def run(office, tmp_path):
    """Return a function that runs a command line as Alice, who is an administrator, and returns its output."""
    assert (await office.node.post(f"{USERS}/{office.alice_id}/promote", {}, office.admin)).ok
    shell = Shell(tmp_path, str(office.node.client.make_url("")))

    async def command(line, status=0):
        result = await asyncio.to_thread(shell, *shlex.split(line), DESKRAFT_PASSWORD=PASSWORD)
        assert result.exit_code == status, result.output
        return result.output

    await command("login alice")
    return command


async def test_owner_adds_changes_and_removes_questions(run):
    assert await run("space question hq") == "hq asks no questions.\n"
    await run("space question hq Plate --hint 'By car?' --asked-for desks")
    await run("space question hq Team --option Sales --option R&D --required")
    await run("space question hq Tea --option Yes")
    await run("space question hq plate --rename Car --required")
    assert (await run("space question hq")).splitlines() == [
        "Car (any text; required; for desks) By car?",
        "Team (one of: Sales, R&D; required; for desks and rooms)",
        "Tea (a tick box: Yes; optional; for desks and rooms)",
    ]
    await run("space question hq Team --text --optional")
    for _ in range(2):
        await run("space question hq Tea --remove --key once")
    assert "its questions are: Car, Team" in await run("space question hq Tea --remove", 1)
    assert "Question: Team (any text; optional; for desks and rooms)" in await run("space show hq")
    for wrong in "--required", "Car --remove --required", "Car --text --option a":
        await run(f"space question hq {wrong}", 2)


@pytest.mark.parametrize(
    "line",
    [
        "book A1 {day} 10",
        "book any {day} 10 --space hq",
        "waitlist join A1 {day} 10",
        "waitlist join any {day} 10 --space hq",
        "series book A1 {day} 10 --rule FREQ=DAILY;COUNT=2",
        "room book {day} 10:00",
        "room book {day} 10:00 --rule FREQ=DAILY;COUNT=2",
    ],
)
async def test_every_command_that_books_takes_answers(office, run, line):
    await office.ask([{"name": "a=b", "required": True}, {"name": "Plate"}])
    line = line.format(day=office.day(1))
    refusal = await run(f"{line} --answer Plate=B", 1)
    assert "a=b: is required" in refusal and "deskraft space question SPACE" in refusal
    await run(rf"{line} --answer 'a\=b=c=d'")
    assert (await office.get(BOOKINGS))["items"][0]["answers"] == {"a=b": "c=d"}


async def test_answers_are_edited_and_shown_without_touching_the_note(office, run):
    await office.ask([{"name": "Plate", "required": True}, {"name": "Team"}])
    booking_id = json.loads(await run(f"book A1 {office.day(1)} 10 --note late --json"))["id"]
    assert (
        await run(f"note {booking_id} --answer 'Plate=[red]B 1' --answer Team=X")
        == "Plate: [red]B 1\nTeam: X\n"
    )
    await run(f"note {booking_id} --answer Team=")
    assert "late; Plate: [red]B 1 " in await run(f"space day hq {office.day(1)}")
    for wrong in "Plate", "=x", "Team=a --answer Team=b":
        await run(f"note {booking_id} --answer {wrong}", 2)
    series = await office.post(*office.request("series", 2, 10, "A1"), 201)
    changed = json.loads(await run(f"series change {series['id']} --answer Team=Y --json"))
    assert [date["answers"] for date in changed["items"]] == 3 * [{"Team": "Y"}]


async def test_commands_suggested_for_a_taken_seat_repeat_the_answers(office, run):
    await office.ask([{"name": "Plate"}])
    await office.book(1, token=office.bob)
    refusal = await run(f"book A1 {office.day(1)} 10 --answer 'Plate=B 1'", 1)
    suggested = [line.partition("deskraft ")[2] for line in refusal.splitlines() if "deskraft " in line]
    assert len(suggested) > 1 and all("--answer 'Plate=B 1'" in line for line in suggested)
    await run(suggested[-1])
    assert (await office.get(WAITLIST))["items"][0]["answers"] == {"Plate": "B 1"}


async def test_client_is_bound_by_a_required_question_only_if_it_passes_answers(office, run):
    async with AsyncClient([str(office.node.client.make_url(""))]) as client:
        await client.login("alice", PASSWORD)
        await client.premises.revise("hq", questions=[Question("Plate", required=True)])
        assert (await client.space("hq")).questions == [Question("Plate", required=True)]
        with pytest.raises(Refused, match="/answers/Plate: is required"):
            await client.book_local("A1", office.day(1), "10:00", answers={})
        assert (await client.book_local("A1", office.day(1), "10:00")).answers == {}
