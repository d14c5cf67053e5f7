"""Tests that a staff list asks instead of guessing a name, that a doubtful row can wait, and that nobody is locked out in silence."""

from __future__ import annotations

import asyncio
import json
from uuid import UUID

import pytest

from deskraft.api.app import SERVICES
from deskraft.client._async_client import Client
from deskraft.client.cli.commands.spaces import table_reading
from deskraft.node.delivery.mail import staff_lists
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.limits import MAX_HELD_ROWS, MAX_RESETS_PER_USER
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.import_ambiguities import send
from tests.api.support.personal_invitations import ACCEPT, invite, log_in
from tests.api.support.staff_list import (
    IDA,
    MAX,
    accounts,
    answered,
    blocked,
    confirms,
    id_of,
    joins,
    staff,
    tally,
)
from tests.api.support.staff_list_held import (
    UNKNOWN,
    codes,
    holding,
    notices,
    registers_outside_the_list,
    without_ids,
)
from tests.api.support.staff_list_rules import (  # noqa: F401
    HEAD,
    NEW,
    OTHERS,
    administer,
    cron,
    night,
    reset_goes_to,
    row,
    warned,
)
from tests.api.support.tables import IMPORT
from tests.client.support.cli import Shell

# ruff: noqa: F811 - the fixture `cron` is imported


async def advice_for(node, name):
    """Use "Forgot password", which must make no link. Return the address and the opening of the email, or None."""
    assert await reset_goes_to(node, name) is None
    state = node.replica.state
    index, position, event = state.feed.after((state.index, -1), 10)[0]
    to = addressee(state, (index, position), event)
    if to is None:
        return None
    mail = staff_lists.reset_advice(state, event.user_id, event.advice)
    assert (mail.page, mail.code) == (None, "")
    return to.address, mail.opening


@pytest.mark.parametrize(
    "table",
    [
        "Name,Email\n{},ida@example.com",
        "Username,Name,Email\nida,{},ida@example.com",
        "ID,Name,Email\n1,{},ida@example.com",
    ],
)
@pytest.mark.parametrize("name", ["Ivo Falk", "Ida Horn", "??? ????"])
async def test_changed_name_without_a_stable_id_is_a_question(node, table, name):
    await send(node, "people", table.format("Ida Falk"))
    assert codes((await send(node, "people", table.format(name)))["lines"]) == ["ambiguous-match"]


async def test_name_can_be_edited_in_deskrafts_own_export(node):
    await send(node, "people", "login,name\nida,Ida Falk")
    assert (
        tally(await send(node, "people", f"id,login,display_name\n{id_of(node, 'ida')},ida,Ida Horn"))[1] == 1
    )


@pytest.mark.parametrize("sync", [False, True])
@pytest.mark.parametrize(("choice", "opened"), [("new", "ida2"), ("same", "ida")])
async def test_inherited_address_opens_no_account_until_the_answer(node, sync, choice, opened):
    await holding(node, f"Ida Falk,{IDA}")
    await joins(node, "ida")
    await administer(node, "ida", "promote")
    await reset_goes_to(node, IDA)
    state = node.replica.state
    code = node.client.app[SERVICES].reset_secrets.new(state.accounts.resets[id_of(node, "ida")].id)

    (doubt,) = (await holding(node, f"Ivo Falk,{IDA}", sync=sync))["held"]
    assert not (
        await node.post("/api/v1/auth/reset/confirm", {"code": code, "new_password": "a new long phrase"})
    ).ok
    for unrelated in (staff(1), f"Email\n{IDA}", "login\nida"):
        await send(node, "people", unrelated, hold=True)
    for name in (IDA, "ida"):
        address, text = await advice_for(node, name)
        assert (address, "whose address this is" in text) == (IDA, True)
    assert (await log_in(node, "ida"), differences(state)) == ("ida", [])

    await holding(node, f"Ivo Falk,{IDA}", sync=sync, hold=False, answers={doubt["question"]: choice})
    assert (await reset_goes_to(node, IDA), state.held_rows.by_key) == (opened, {})
    assert await reset_goes_to(node, "ida") == ("ida" if choice == "same" else None)


@pytest.mark.parametrize("hold", [False, True])
async def test_doubt_ends_when_the_complete_list_no_longer_has_its_row(node, hold):
    await holding(node, f"Ida Falk,{IDA}")
    await holding(node)
    await administer(node, "ida", "unblock")
    await holding(node, f"Ivo Falk,{IDA}")
    assert await reset_goes_to(node, IDA) is None
    await holding(node, hold=hold)
    assert (blocked(node), await reset_goes_to(node, IDA)) == ([], "ida")


async def test_advice_is_in_the_members_language(node):
    await night(node, row())
    await node.put("/api/v1/me/notifications", {"address": IDA, "language": "ru"}, await joins(node, "ida"))
    await night(node, row(address=NEW))
    assert "войдите как ida" in (await advice_for(node, NEW))[1]


async def test_invitation_to_an_address_in_doubt_does_not_work(node):
    await holding(node, f"Ida Falk,{IDA}")
    code = (await invite(node, node.importer))["ida"]["code"]
    await holding(node, f"Ivo Falk,{IDA}")
    await expect_problem(
        await node.post(ACCEPT, {"code": code, "password": PASSWORD}), 403, "invitation-ended"
    )
    assert (await invite(node, node.importer), await reset_goes_to(node, IDA)) == ({}, None)


async def test_saved_answer_about_a_marriage_does_not_let_in_a_successor(node):
    await holding(node, f"Ida Falk,{IDA}")
    answers = {(await holding(node, f"Ida Horn,{IDA}"))["held"][0]["question"]: "same"}
    assert tally(await holding(node, f"Ida Horn,{IDA}", answers=answers))[1] == 1
    assert codes((await holding(node, f"Ivo Horn,{IDA}", answers=answers))["held"]) == ["ambiguous-match"]


@pytest.mark.parametrize(
    ("before", "after", "is_question"),
    [
        ("Ida Falk", "Ida Horn", True),
        ("Ida Falk", "Ida Falk-Horn", True),
        ("Ida Falk", "Max Horn", False),
        ("Орлова Вера Ивановна", "Белова Вера Ивановна", True),
        ("Орлова Вера Ивановна", "Белова Анна Ивановна", False),
    ],
)
async def test_missing_person_beside_a_new_row_is_a_question_if_it_may_be_her(
    node, before, after, is_question
):
    await holding(node, f"{before},{IDA}")
    view = await holding(node, f"{after},{NEW}")
    assert (len(view["held"]), view["added"], view["left"]) == ((1, 0, 0) if is_question else (0, 1, 1))


async def test_open_marriage_keeps_no_later_leaver_in_and_can_be_answered_without_sync(node):
    await holding(node, f"Ida Falk,{IDA}", "Ida Berg,berg@example.com")
    await holding(node, f"Ida Horn,{NEW}", "Ida Berg,berg@example.com")
    await holding(node, f"Ida Horn,{NEW}")
    assert (blocked(node), (await advice_for(node, NEW))[0]) == (["berg"], NEW)
    await answered(node, without_ids(f"Ida Horn,{NEW}"), "same")
    assert (accounts(node)["ida"], await reset_goes_to(node, NEW)) == (("Ida Horn", NEW, (), False), "ida")


@pytest.mark.parametrize(
    "doubtful",
    [
        row(team="Design", status=UNKNOWN),
        row(7),
        row(status="Terminated") + row(7),
        row(team="Design") + row(status="Terminated"),
        row(address=f"{NEW};falk@example.com"),
        row(name="Falk, Ida"),
        row("#REF!", "#REF!", "#REF!") + row(2, "Max Horn", MAX, status="Terminated"),
        row(name="Ida" * 100) + row(2, "Max Horn", MAX, status="Terminated"),
    ],
)
async def test_doubtful_row_refuses_the_file_and_with_hold_only_waits(node, doubtful):
    await night(node, row(), row(2, "Max Horn", MAX))
    before = accounts(node)
    rows = doubtful, row(3, "Jon Berg", "jon@example.com")
    assert (await night(node, *rows))["lines"]
    assert (await night(node, *rows, hold=True, dry=True))["held"]
    assert (accounts(node), await notices(node)) == (before, [])
    view = await night(node, *rows, hold=True)
    assert (tally(view)[:3], blocked(node), accounts(node)["ida"]) == ((1, 0, 1), ["max"], before["ida"])


async def test_row_that_would_take_a_held_accounts_address_waits_too(node):
    await night(node, row(), row(2, "Max Horn", MAX))
    before = accounts(node)
    view = await night(node, row(address=MAX, status=UNKNOWN), row(2, "Max Horn", IDA), hold=True)
    assert (codes(view["held"]), accounts(node)) == (["ambiguous-leaver", "depends-on-held"], before)
    assert [await reset_goes_to(node, address) for address in (IDA, MAX)] == [None, None]


async def test_administrators_hear_of_each_doubt_once(node):
    await night(node, row())
    await night(node, row(status=UNKNOWN), hold=True)
    await night(node, row(2, "Max Horn", MAX), row(status=UNKNOWN), hold=True)
    assert (await notices(node), await reset_goes_to(node, IDA)) == ([1], "ida")
    await night(node, row(2, "Max Horn", MAX, status=UNKNOWN), row(status=UNKNOWN), hold=True)
    assert await notices(node) == [1, 2]
    facts = staff_lists.rows_held(node.replica.state, "en").facts
    assert [tuple(fact)[:2] for fact in facts] == [
        ("Line 8", f"{MAX} (account: max)"),
        ("Line 9", f"{IDA} (account: ida)"),
    ]


@pytest.mark.parametrize(
    ("table", "code"),
    [
        (HEAD + OTHERS + "1,Ida", "file-cut"),
        (HEAD + row(), "many-leavers"),
        (HEAD + OTHERS + ",Former employees,,,\n" + row(), "ambiguous-row"),
        (
            HEAD + "".join(row(f"E{n}", f"P {n}", "", status=UNKNOWN) for n in range(MAX_HELD_ROWS + 1)),
            "too-many-held",
        ),
    ],
    ids=lambda text: text[-13:],
)
async def test_doubt_about_the_whole_file_stops_it(node, table, code):
    await night(node, row())
    before = accounts(node)
    assert code in codes((await send(node, "people", table, sync=True, hold=True))["lines"])
    assert (accounts(node), node.replica.state.held_rows.by_key) == (before, {})


async def test_hold_needs_people_and_rules_version_7(node):
    token = await node.admin()
    await expect_problem(
        await node.post(IMPORT, {"what": "seats", "csv": "seat\nA9", "hold": True}, token),
        422,
        "invalid-body",
    )
    node.replica.state.version = 6
    await expect_problem(
        await node.post(IMPORT, {"what": "people", "csv": staff(1), "hold": True}, token), 409, "not-yet"
    )


@pytest.mark.system
async def test_job_holds_rows(node):
    await holding(node, f"Ida Falk,{IDA}")
    jobs = []
    async with Client(str(node.client.make_url("")), token=node.importer) as client:
        table = staff(*range(210)) + f"Ivo Falk,{IDA}\n"
        result = await client.import_table(
            "people", table, sync=True, hold=True, atomic=False, progress=jobs.append
        )
    assert (jobs[-1].status, result.added, result.skipped_by_reason) == ("done", 200, {"held": 1})
    assert (await notices(node), await reset_goes_to(node, IDA)) == ([1], None)


async def test_terminal_saves_answers_and_lets_a_question_wait(node, tmp_path, monkeypatch):
    await night(node, row(), row(2, "Max Horn", MAX))
    (tmp_path / "staff.csv").write_text(
        HEAD + OTHERS + row(status=UNKNOWN) + row(2, "Max Horn", MAX, status="Gone")
    )
    choices = iter(["later", "left"])
    monkeypatch.setattr(table_reading, "is_interactive", lambda: True)
    monkeypatch.setattr(table_reading.click, "prompt", lambda *_, **__: next(choices))
    monkeypatch.setenv("DESKRAFT_TOKEN", node.importer)
    arguments = f"import people {tmp_path}/staff.csv --sync --hold --answers {tmp_path}/answers.json".split()
    result = await asyncio.to_thread(Shell(tmp_path, str(node.client.make_url(""))), *arguments)
    assert (result.exit_code, "held, line 8" in result.output) == (0, True), result.output
    assert json.loads((tmp_path / "answers.json").read_text()) == {"left-status-gone": "left"}
    assert (blocked(node), await notices(node)) == (["max"], [1])


@pytest.mark.parametrize(
    ("heading", "cells", "expected"),
    [
        ("ObjectGUID", UUID(int=7), str(UUID(int=7))),
        ("objectGUID,EmployeeID", f"{UUID(int=7)},", str(UUID(int=7))),
        ("ObjectGUID,EmployeeID", f"{UUID(int=7)},E1", "E1"),
        ("ObjectGUID", "System.Byte[]", None),
    ],
)
async def test_object_guid_is_the_id_where_the_list_has_no_other(node, heading, cells, expected):
    view = await send(node, "people", f"{heading},Name,Email\n{cells},Ida Falk,{IDA}", dry=True)
    assert view["preview"][0]["values"].get("employee_id") == expected


@pytest.mark.parametrize("name", ["??? ?????", "Ida F?lk"])
async def test_name_with_lost_letters_is_warned_of_and_replaces_no_name(node, name):
    await night(node, row())
    assert (warned(await night(node, row(name=name))), accounts(node)["ida"][0]) == (
        [("letters-lost", name)],
        "Ida Falk",
    )


@pytest.mark.parametrize("later_rows", [[row(), ""], [row(status="Terminated")]])
async def test_absence_blocks_once_until_the_list_has_the_person_again(node, later_rows):
    await night(node, row())
    await night(node)
    await administer(node, "ida", "unblock")
    for _ in range(2):
        assert (warned(await night(node)), blocked(node)) == ([("missing-unblocked", "ida (Ida Falk)")], [])
    for later in later_rows:
        await night(node, later)
    assert blocked(node) == ["ida"]


async def test_changed_address_is_told_what_to_do_until_it_gets_links(node):
    await night(node, row())
    token = await joins(node, "ida")
    await night(node, row(address=NEW))
    for name in (NEW.upper(), IDA, "ida"):
        address, text = await advice_for(node, name)
        assert (address, "log in as ida" in text) == (NEW, True)
    await confirms(node, token, NEW)
    for _ in range(MAX_RESETS_PER_USER - 3):
        assert "tomorrow" in (await advice_for(node, NEW))[1]
    assert await advice_for(node, NEW) is None
    node.replica.advance(86_401)
    assert await reset_goes_to(node, NEW) == "ida"


async def test_leaver_and_stranger_get_no_advice(node):
    await night(node, row())
    await night(node)
    assert [await advice_for(node, address) for address in (IDA, NEW)] == [None, None]


async def test_address_that_the_token_cannot_give_an_administrator_is_announced(node, cron):
    await night(node, row(address=NEW), hold=True)
    assert (await advice_for(node, NEW))[0] == NEW
    assert [held.user_ids for held in node.replica.state.held_rows.by_key.values()] == [(id_of(node, "ida"),)]


@pytest.mark.parametrize("rows_between", [0, 30])
async def test_namesake_gets_no_link_while_her_predecessors_status_is_unknown(node, rows_between):
    between = [
        row(100 + number, f"Person {number}", f"p{number}@example.com") for number in range(rows_between)
    ]
    await night(node, row(), *between)
    await joins(node, "ida")
    view = await night(node, row(status=UNKNOWN), *between, row(employee_id=2), hold=True)
    assert await reset_goes_to(node, IDA) is None
    assert codes(view["held"]) == ["ambiguous-leaver", "ambiguous-match"]


@pytest.mark.parametrize(
    ("heading", "username"),
    [("User ID", "ifalk"), ("ID", "ifalk2"), ("ID", "if1984"), ("User ID", "if1984@example.com")],
)
async def test_username_in_an_id_column_is_no_stable_id(node, heading, username):
    table = f"{heading},Name,Email\n{{}},{{}},if1984@example.com"
    await send(node, "people", table.format(username, "Ida Falk"))
    for employee_id, name in ((username, "Ivo Falk"), ("ifalk3", "Ida Falk")):
        view = await send(node, "people", table.format(employee_id, name))
        assert codes(view["lines"]) == ["ambiguous-match"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (f"ifalk,,{IDA}", f"ifalk,,{NEW}"),
        (f"ifalk,Ida Falk,{IDA}", f"ifalk,Ida Falk,{NEW}"),
        (f"U024BE7LH,Ida Falk,{IDA}", f"U024BE7LH,Ida Horn,{NEW}"),
        (f"17,Ida Falk,{IDA}", f"17,Ida Horn,{NEW}"),
    ],
)
async def test_user_id_column_follows_its_person_to_a_new_address(node, before, after):
    await send(node, "people", f"User ID,Name,Email\n{before}")
    assert tally(await send(node, "people", f"User ID,Name,Email\n{after}")) == (0, 1, 0, 0)


@pytest.mark.parametrize("was_held", [False, True])
async def test_new_colleague_gets_no_link_to_the_account_that_keeps_his_address(node, was_held):
    await registers_outside_the_list(node)
    successor = f"Ivo Falk,{IDA}"
    await holding(node, successor, hold=was_held)
    view = await answered(node, without_ids(successor), "new")
    assert ("email-taken", IDA) in warned(view)
    assert await reset_goes_to(node, IDA) is None
    assert tally(await holding(node, successor, hold=False))[:3] == (0, 0, 0)
    assert await reset_goes_to(node, IDA) is None


async def test_answer_new_applies_before_rows_can_be_held(node):
    await registers_outside_the_list(node)
    node.replica.state.version = 6
    assert tally(await answered(node, f"Name,Email\nIvo Falk,{IDA}", "new"))[0] == 1


async def test_row_that_applied_without_its_address_finds_its_account_again(node):
    rows = f"Ida Falk,{IDA}", f"Max Horn,{IDA}"
    await holding(node, rows[0])
    assert tally(await holding(node, *rows))[0] == 1
    view = await holding(node, *rows)
    assert (view["held"], tally(view)[:3], await notices(node)) == ([], (0, 0, 0), [1])


@pytest.mark.parametrize("was_blocked", [False, True])
async def test_question_about_a_new_id_stays_open_when_the_person_marries(node, was_blocked):
    await night(node, row())
    if was_blocked:
        await night(node)
    await night(node, row(2), hold=True)
    before = accounts(node)
    married = row(2, "Ida Horn", NEW)
    for _ in range(2):
        view = await night(node, married, hold=True)
        assert codes(view["held"]) == ["ambiguous-match"]
        assert accounts(node) == before
    await night(node, married, hold=True, answers={view["held"][0]["question"]: "same"})
    assert accounts(node).keys() == before.keys()
    assert (accounts(node)["ida"][0], blocked(node)) == ("Ida Horn", [])


@pytest.mark.parametrize("newcomer", [row(3, "Ida Horn", NEW), row(2, "Max Horn", NEW)])
async def test_question_about_a_new_id_does_not_pass_to_another_person(node, newcomer):
    await night(node, row())
    await night(node, row(2), hold=True)
    view = await night(node, newcomer, hold=True)
    assert (view["held"], view["added"], blocked(node)) == ([], 1, ["ida"])
