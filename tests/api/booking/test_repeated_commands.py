"""A command that is repeated with its `--key` succeeds, and changes nothing."""

import asyncio
import re
import shlex

import pytest

from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.responses import expect_ok
from tests.client.support.shell import Shell

# Each line relies on those before it. {id} is the last id that a command has printed.
STORIES = {
    "desks": """
        book any 2026-12-01 10:00 --space hq
        book any 2026-12-01 10:00 --space hq --guest Vera
        book any 2026-12-01 10:00 --space hq --for alice
        book A1 2026-12-02 10:00 --space hq
        cancel A1 2026-12-02
        cancel A1
        series book A1 2026-12-03 10:00 --space hq --rule FREQ=WEEKLY;COUNT=3 --free
        away 2026-12-10
        waitlist join A2 2026-12-01 10:00 --space hq
        favourites --add A1 --space hq
        favourites --remove A1 --space hq
        assignment add hq A2 admin 2026-12-07
        assignment release 2026-12-08
        assignment reclaim 2026-12-08
    """,
    "rooms": """
        space seat add hq R1 --kind room --capacity 4
        space seat add hq R2 --kind room --capacity 4
        room book 2026-12-01 10:00 --space hq
        room book 2026-12-01 10:00 --space hq --guest Vera
        room invite {id} --remove Vera
        room book 2026-12-02 10:00 --space hq --rule FREQ=WEEKLY;COUNT=3
    """,
    "spaces": """
        space seat add-many hq "Desk 1-3" --zone attic
        space seat set-many hq "Desk 1-2" --attribute monitor
        space seat retire hq A3
        space seat restore hq A3
        space seat retire hq "Desk 2"
        space seat delete hq "Desk 3"
        group create founders Founders
        group add founders alice
        space zone hq attic --group founders
        space policy hq --group founders --weekly-minutes 2400
        space policy hq --group founders --as-others
        space close hq 2026-12-24
        space open hq 2026-12-24
        space create roof --name Roof --timezone Europe/Berlin --seats R1,R2
        space retire Roof
        space restore roof
        space delete Roof
    """,
    "people": """
        space policy hq --passes-required
        passes grant 10 --user alice --unit day
        passes grant 5 --user alice --unit day --repeat monthly --pays-for own-month
        passes stop-plan --user alice --unit day
        user limit alice hq --weekly-minutes 2400
        deputies --add alice
        deputies --remove alice
        service add lobby
        service remove lobby
        assignment add hq A2 alice 2026-12-07
        book A1 2026-12-01 10:00 --space hq --for alice
        book A1 2026-12-02 10:00 --space hq --for alice
        user block alice --cancel-bookings
        user delete alice --yes
    """,
}


@pytest.fixture
async def run(node, tmp_path):
    """Return a function that runs a command line as the administrator."""
    await node.user()
    shell = Shell(tmp_path, str(node.client.make_url("")))
    token = await node.admin()

    async def command(line):
        return await asyncio.to_thread(
            shell, *shlex.split(line), DESKRAFT_TOKEN=token, DESKRAFT_PASSWORD=PASSWORD
        )

    return command


@pytest.mark.parametrize("story", STORIES)
async def test_repeated_command_succeeds_and_changes_nothing(node, run, story):
    ids = [""]
    for number, template in enumerate(STORIES[story].strip().splitlines()):
        line = f"{template.format(id=ids[-1])} --key key{number}"
        first = await run(line)
        assert first.exit_code == 0, (line, first.output)
        events = node.replica.state.feed.after((0, 0), 10_000)
        repeat = await run(line)
        assert repeat.exit_code == 0, (line, repeat.output)
        assert node.replica.state.feed.after((0, 0), 10_000) == events, line
        if "book" in line.split():
            assert repeat.output == first.output
        ids += re.findall(r"[0-9a-f-]{36}", first.output)


@pytest.mark.slow
async def test_key_of_another_request_is_refused(run):
    assert (await run("book any 2026-12-01 10:00 --space hq --key once")).exit_code == 0
    other = await run("book any 2026-12-02 10:00 --space hq --key once")
    assert other.exit_code == 1
    assert "different request" in other.output


@pytest.mark.parametrize(
    "line",
    [
        "user block bbob",
        "user promote bbob",
        "group add founders bbob",
        "book Nowhere 2026-12-01 10:00 --space hq",
        "space rename Nowhere Roof",
        "token revoke 1 --service nobody",
        "cancel A1",  # Its object is not missing, but ambiguous.
    ],
)
async def test_key_of_another_command_turns_no_mistake_into_success(run, line):
    for day in (1, 2):
        assert (await run(f"book A1 2026-12-0{day} 10:00 --space hq --key day{day}")).exit_code == 0
    result = await run(f"{line} --key day1")
    assert result.exit_code in (1, 2)
    assert "Usage:" not in result.output or re.search("no service account|several", result.output)


@pytest.mark.slow
async def test_repeat_without_a_space_keeps_the_first_space_and_outcome(run):
    for number in range(3):
        assert (await run(f"book A{number + 1} 2026-12-01 10:00 --space hq --guest Vera")).exit_code == 0
    first = await run("book any 2026-12-01 10:00 --key last")
    assert "B1" in first.output
    assert (await run("book any 2026-12-01 10:00 --key last")).output == first.output
    # This attempt chose the space before its last desk went, and the repeat would now choose another.
    assert (await run("book any 2026-12-01 10:00 --space hq --key race")).exit_code == 1
    repeat = await run("book any 2026-12-01 10:00 --key race")
    assert (repeat.exit_code, "You already have Desk B1" in repeat.output) == (1, True)


async def test_outcome_is_shown_only_to_callers_who_could_have_made_the_write(node, run):
    assert (await run("book A1 2026-12-01 10:00 --space hq --key mine")).exit_code == 0
    admin = await node.admin()
    path = "/api/v1/outcome?key=mine"
    await expect_problem(await node.get(path, await node.user("bob")), 404, "not-found")
    for access, is_shown in (
        ({"scopes": ["bookings:write"], "space_ids": ["hq"]}, True),
        ({"scopes": ["bookings:write"], "space_ids": ["berlin"]}, False),
        ({"scopes": ["admin:events"]}, False),
    ):
        made = await expect_ok(await node.post("/api/v1/me/tokens", {"name": "Script", **access}, admin), 201)
        outcome = await expect_ok(await node.get(path, made["token"]))
        assert (outcome["code"], outcome["booking"] is not None) == ("ok", is_shown)


async def test_setup_offers_limits_until_the_space_has_them(run):
    (offer,) = re.findall(r"deskraft (space policy hq .*\d)", (await run("space setup")).output)
    assert (await run(offer)).exit_code == 0
    assert "space policy hq" not in (await run("space setup")).output
