"""Tests that a staff list asks instead of guessing a name, that a doubtful row can wait, and that nobody is locked out in silence."""

import asyncio
import json
from uuid import UUID

import pytest

from deskraft.api.app import SERVICES
from deskraft.client._async_client import Client
from deskraft.client.cli.commands.imports import table_reading
from deskraft.node.delivery.mail import staff_lists
from deskraft.statemachine.limits import MAX_HELD_ROWS, MAX_RESETS_PER_USER
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.imports import import_table
from tests.api.support.invitations import invite_people, try_log_in
from tests.api.support.paths import ACCEPT_INVITATION, IMPORT
from tests.api.support.staff_lists import (
    HEAD,
    IDA,
    MAX,
    NEW_ADDRESS,
    OTHERS,
    UNKNOWN_STATUS,
    accept_invitation,
    account_summaries,
    administer,
    advice_for,
    blocked_logins,
    confirm_idas_address,
    held_row_notices,
    id_by_login,
    import_with_answers,
    line_codes,
    people_counts,
    register_outside_the_list,
    reset_goes_to,
    staff_row,
    staff_table,
    sync_list,
    sync_with_hold,
    table_without_ids,
    warnings_of,
)
from tests.client.support.shell import Shell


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
    await import_table(node, "people", table.format("Ida Falk"))
    assert line_codes((await import_table(node, "people", table.format(name)))["lines"]) == [
        "ambiguous-match"
    ]


async def test_name_can_be_edited_in_deskrafts_own_export(node):
    await import_table(node, "people", "login,name\nida,Ida Falk")
    assert (
        people_counts(
            await import_table(
                node, "people", f"id,login,display_name\n{id_by_login(node, 'ida')},ida,Ida Horn"
            )
        )[1]
        == 1
    )


@pytest.mark.slow
@pytest.mark.parametrize("sync", [False, True])
@pytest.mark.parametrize(("choice", "opened"), [("new", "ida2"), ("same", "ida")])
async def test_inherited_address_opens_no_account_until_the_answer(node, sync, choice, opened):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    await accept_invitation(node, "ida")
    await administer(node, "ida", "promote")
    await reset_goes_to(node, IDA)
    state = node.replica.state
    code = node.client.app[SERVICES].reset_secrets.new(state.accounts.resets[id_by_login(node, "ida")].id)

    (doubt,) = (await sync_with_hold(node, f"Ivo Falk,{IDA}", sync=sync))["held"]
    assert not (
        await node.post("/api/v1/auth/reset/confirm", {"code": code, "new_password": "a new long phrase"})
    ).ok
    for unrelated in (staff_table(1), f"Email\n{IDA}", "login\nida"):
        await import_table(node, "people", unrelated, hold=True)
    for name in (IDA, "ida"):
        address, text = await advice_for(node, name)
        assert (address, "whose address this is" in text) == (IDA, True)
    assert (await try_log_in(node, "ida"), differences(state)) == ("ida", [])

    await sync_with_hold(node, f"Ivo Falk,{IDA}", sync=sync, hold=False, answers={doubt["question"]: choice})
    assert (await reset_goes_to(node, IDA), state.held_rows.by_key) == (opened, {})
    assert await reset_goes_to(node, "ida") == ("ida" if choice == "same" else None)


@pytest.mark.slow
@pytest.mark.parametrize("hold", [False, True])
async def test_doubt_ends_when_the_complete_list_no_longer_has_its_row(node, hold):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    await accept_invitation(node, "ida")
    await sync_with_hold(node)
    await administer(node, "ida", "unblock")
    token = (await node.tokens("ida"))["access_token"]
    await confirm_idas_address(node, token, IDA)
    await sync_with_hold(node, f"Ivo Falk,{IDA}")
    assert await reset_goes_to(node, IDA) is None
    await sync_with_hold(node, hold=hold)
    assert (blocked_logins(node), await reset_goes_to(node, IDA)) == ([], "ida")


async def test_advice_is_in_the_members_language(node):
    await sync_list(node, staff_row())
    await node.put(
        "/api/v1/me/notifications", {"address": IDA, "language": "ru"}, await accept_invitation(node, "ida")
    )
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    assert "войдите как ida" in (await advice_for(node, NEW_ADDRESS))[1]


async def test_invitation_to_an_address_in_doubt_does_not_work(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    code = (await invite_people(node, node.importer))["ida"]["code"]
    await sync_with_hold(node, f"Ivo Falk,{IDA}")
    await expect_problem(
        await node.post(ACCEPT_INVITATION, {"code": code, "password": PASSWORD}), 403, "invitation-ended"
    )
    assert (await invite_people(node, node.importer), await reset_goes_to(node, IDA)) == ({}, None)


async def test_saved_answer_about_a_marriage_does_not_let_in_a_successor(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    answers = {(await sync_with_hold(node, f"Ida Horn,{IDA}"))["held"][0]["question"]: "same"}
    assert people_counts(await sync_with_hold(node, f"Ida Horn,{IDA}", answers=answers))[1] == 1
    assert line_codes((await sync_with_hold(node, f"Ivo Horn,{IDA}", answers=answers))["held"]) == [
        "ambiguous-match"
    ]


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
    await sync_with_hold(node, f"{before},{IDA}")
    view = await sync_with_hold(node, f"{after},{NEW_ADDRESS}")
    assert (len(view["held"]), view["added"], view["left"]) == ((1, 0, 0) if is_question else (0, 1, 1))


async def test_open_marriage_keeps_no_later_leaver_in_and_can_be_answered_without_sync(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}", "Ida Berg,berg@example.com")
    await sync_with_hold(node, f"Ida Horn,{NEW_ADDRESS}", "Ida Berg,berg@example.com")
    await sync_with_hold(node, f"Ida Horn,{NEW_ADDRESS}")
    assert (blocked_logins(node), (await advice_for(node, NEW_ADDRESS))[0]) == (["berg"], NEW_ADDRESS)
    await import_with_answers(node, table_without_ids(f"Ida Horn,{NEW_ADDRESS}"), "same")
    assert (account_summaries(node)["ida"], await reset_goes_to(node, NEW_ADDRESS)) == (
        ("Ida Horn", NEW_ADDRESS, (), False),
        "ida",
    )


@pytest.mark.parametrize(
    "doubtful",
    [
        staff_row(team="Design", status=UNKNOWN_STATUS),
        staff_row(7),
        staff_row(status="Terminated") + staff_row(7),
        staff_row(team="Design") + staff_row(status="Terminated"),
        staff_row(address=f"{NEW_ADDRESS};falk@example.com"),
        staff_row(name="Falk, Ida"),
        staff_row("#REF!", "#REF!", "#REF!") + staff_row(2, "Max Horn", MAX, status="Terminated"),
        staff_row(name="Ida" * 100) + staff_row(2, "Max Horn", MAX, status="Terminated"),
    ],
)
async def test_doubtful_row_refuses_the_file_and_with_hold_only_waits(node, doubtful):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    before = account_summaries(node)
    rows = doubtful, staff_row(3, "Jon Berg", "jon@example.com")
    assert (await sync_list(node, *rows, hold=True, dry=True))["held"]
    assert await held_row_notices(node) == []
    assert (await sync_list(node, *rows))["lines"]
    assert account_summaries(node) == before
    view = await sync_list(node, *rows, hold=True)
    assert (people_counts(view)[:3], blocked_logins(node), account_summaries(node)["ida"]) == (
        (1, 0, 1),
        ["max"],
        before["ida"],
    )


async def test_row_that_would_take_a_held_accounts_address_waits_too(node):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    before = account_summaries(node)
    view = await sync_list(
        node, staff_row(address=MAX, status=UNKNOWN_STATUS), staff_row(2, "Max Horn", IDA), hold=True
    )
    assert (line_codes(view["held"]), account_summaries(node)) == (
        ["ambiguous-leaver", "depends-on-held"],
        before,
    )
    assert [await reset_goes_to(node, address) for address in (IDA, MAX)] == [None, None]


async def test_administrators_hear_of_each_doubt_once(node):
    await sync_list(node, staff_row())
    await sync_list(node, staff_row(status=UNKNOWN_STATUS), hold=True)
    await sync_list(node, staff_row(2, "Max Horn", MAX), staff_row(status=UNKNOWN_STATUS), hold=True)
    assert (await held_row_notices(node), await reset_goes_to(node, IDA)) == ([1], "ida")
    await sync_list(
        node,
        staff_row(2, "Max Horn", MAX, status=UNKNOWN_STATUS),
        staff_row(status=UNKNOWN_STATUS),
        hold=True,
    )
    assert await held_row_notices(node) == [1, 2]
    facts = staff_lists.rows_held(node.replica.state, "en").facts
    assert [tuple(fact)[:2] for fact in facts] == [
        ("Line 8", f"{MAX} (account: max)"),
        ("Line 9", f"{IDA} (account: ida)"),
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("table", "code"),
    [
        (HEAD + OTHERS + "1,Ida", "file-cut"),
        (HEAD + staff_row(), "many-leavers"),
        (HEAD + OTHERS + ",Former employees,,,\n" + staff_row(), "ambiguous-row"),
        (
            HEAD
            + "".join(
                staff_row(f"E{n}", f"P {n}", "", status=UNKNOWN_STATUS) for n in range(MAX_HELD_ROWS + 1)
            ),
            "too-many-held",
        ),
    ],
    ids=lambda text: text[-13:],
)
async def test_doubt_about_the_whole_file_stops_it(node, table, code):
    await sync_list(node, staff_row())
    before = account_summaries(node)
    assert code in line_codes((await import_table(node, "people", table, sync=True, hold=True))["lines"])
    assert (account_summaries(node), node.replica.state.held_rows.by_key) == (before, {})


async def test_hold_needs_people_and_rules_version_7(node):
    token = await node.admin()
    await expect_problem(
        await node.post(IMPORT, {"what": "seats", "csv": "seat\nA9", "hold": True}, token),
        422,
        "invalid-body",
    )
    node.replica.state.version = 6
    await expect_problem(
        await node.post(IMPORT, {"what": "people", "csv": staff_table(1), "hold": True}, token),
        409,
        "not-yet",
    )


@pytest.mark.system
async def test_job_holds_rows(node):
    await sync_with_hold(node, f"Ida Falk,{IDA}")
    jobs = []
    async with Client(str(node.client.make_url("")), token=node.importer) as client:
        table = staff_table(*range(210)) + f"Ivo Falk,{IDA}\n"
        result = await client.import_table(
            "people", table, sync=True, hold=True, atomic=False, progress=jobs.append
        )
    assert (jobs[-1].status, result.added, result.skipped_by_reason) == ("done", 200, {"held": 1})
    assert (await held_row_notices(node), await reset_goes_to(node, IDA)) == ([1], None)


@pytest.mark.slow
async def test_terminal_saves_answers_and_lets_a_question_wait(node, tmp_path, monkeypatch):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    (tmp_path / "staff.csv").write_text(
        HEAD + OTHERS + staff_row(status=UNKNOWN_STATUS) + staff_row(2, "Max Horn", MAX, status="Gone")
    )
    choices = iter(["later", "left"])
    monkeypatch.setattr(table_reading, "is_interactive", lambda: True)
    monkeypatch.setattr(table_reading.click, "prompt", lambda *_, **__: next(choices))
    monkeypatch.setenv("DESKRAFT_TOKEN", node.importer)
    arguments = f"import people {tmp_path}/staff.csv --sync --hold --answers {tmp_path}/answers.json".split()
    result = await asyncio.to_thread(Shell(tmp_path, str(node.client.make_url(""))), *arguments)
    assert (result.exit_code, "held, line 8" in result.output) == (0, True), result.output
    assert json.loads((tmp_path / "answers.json").read_text()) == {"left-status-gone": "left"}
    assert (blocked_logins(node), await held_row_notices(node)) == (["max"], [1])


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
    view = await import_table(node, "people", f"{heading},Name,Email\n{cells},Ida Falk,{IDA}", dry=True)
    assert view["preview"][0]["values"].get("employee_id") == expected


@pytest.mark.parametrize("name", ["??? ?????", "Ida F?lk"])
async def test_name_with_lost_letters_is_warned_of_and_replaces_no_name(node, name):
    await sync_list(node, staff_row())
    assert (warnings_of(await sync_list(node, staff_row(name=name))), account_summaries(node)["ida"][0]) == (
        [("letters-lost", name)],
        "Ida Falk",
    )


@pytest.mark.parametrize("later_rows", [[staff_row(), ""], [staff_row(status="Terminated")]])
async def test_absence_blocks_once_until_the_list_has_the_person_again(node, later_rows):
    await sync_list(node, staff_row())
    await sync_list(node)
    await administer(node, "ida", "unblock")
    for _ in range(2):
        assert (warnings_of(await sync_list(node)), blocked_logins(node)) == (
            [("missing-unblocked", "ida (Ida Falk)")],
            [],
        )
    for later in later_rows:
        await sync_list(node, later)
    assert blocked_logins(node) == ["ida"]


async def test_changed_address_is_told_what_to_do_until_it_gets_links(node):
    await sync_list(node, staff_row())
    token = await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    for name in (NEW_ADDRESS.upper(), "ida"):
        address, text = await advice_for(node, name)
        assert (address, "log in as ida" in text) == (NEW_ADDRESS, True)
    address, text = await advice_for(node, IDA)
    assert (address, "confirmed again" in text) == (IDA, True)
    await confirm_idas_address(node, token, NEW_ADDRESS)
    for _ in range(MAX_RESETS_PER_USER - 3):
        assert "tomorrow" in (await advice_for(node, NEW_ADDRESS))[1]
    assert await advice_for(node, NEW_ADDRESS) is None
    node.replica.advance(86_401)
    assert await reset_goes_to(node, NEW_ADDRESS) == "ida"


async def test_leaver_and_stranger_get_no_advice(node):
    await sync_list(node, staff_row())
    await sync_list(node)
    assert [await advice_for(node, address) for address in (IDA, NEW_ADDRESS)] == [None, None]


@pytest.mark.slow
async def test_address_that_the_token_cannot_give_an_administrator_is_announced(node, cron_token):
    await sync_list(node, staff_row(address=NEW_ADDRESS), hold=True)
    assert (await advice_for(node, NEW_ADDRESS))[0] == NEW_ADDRESS
    assert [held.user_ids for held in node.replica.state.held_rows.by_key.values()] == [
        (id_by_login(node, "ida"),)
    ]


@pytest.mark.parametrize("rows_between", [0, 30])
async def test_namesake_gets_no_link_while_her_predecessors_status_is_unknown(node, rows_between):
    between = [
        staff_row(100 + number, f"Person {number}", f"p{number}@example.com")
        for number in range(rows_between)
    ]
    await sync_list(node, staff_row(), *between)
    await accept_invitation(node, "ida")
    view = await sync_list(
        node, staff_row(status=UNKNOWN_STATUS), *between, staff_row(employee_id=2), hold=True
    )
    assert await reset_goes_to(node, IDA) is None
    assert line_codes(view["held"]) == ["ambiguous-leaver", "ambiguous-match"]


@pytest.mark.parametrize(
    ("heading", "username"),
    [("User ID", "ifalk"), ("ID", "ifalk2"), ("ID", "if1984"), ("User ID", "if1984@example.com")],
)
async def test_username_in_an_id_column_is_no_stable_id(node, heading, username):
    table = f"{heading},Name,Email\n{{}},{{}},if1984@example.com"
    await import_table(node, "people", table.format(username, "Ida Falk"))
    for employee_id, name in ((username, "Ivo Falk"), ("ifalk3", "Ida Falk")):
        view = await import_table(node, "people", table.format(employee_id, name))
        assert line_codes(view["lines"]) == ["ambiguous-match"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (f"ifalk,,{IDA}", f"ifalk,,{NEW_ADDRESS}"),
        (f"ifalk,Ida Falk,{IDA}", f"ifalk,Ida Falk,{NEW_ADDRESS}"),
        (f"U024BE7LH,Ida Falk,{IDA}", f"U024BE7LH,Ida Horn,{NEW_ADDRESS}"),
        (f"17,Ida Falk,{IDA}", f"17,Ida Horn,{NEW_ADDRESS}"),
    ],
)
async def test_user_id_column_follows_its_person_to_a_new_address(node, before, after):
    await import_table(node, "people", f"User ID,Name,Email\n{before}")
    assert people_counts(await import_table(node, "people", f"User ID,Name,Email\n{after}")) == (0, 1, 0, 0)


@pytest.mark.slow
@pytest.mark.parametrize("was_held", [False, True])
async def test_new_colleague_gets_no_link_to_the_account_that_keeps_his_address(node, was_held):
    await register_outside_the_list(node)
    successor = f"Ivo Falk,{IDA}"
    await sync_with_hold(node, successor, hold=was_held)
    view = await import_with_answers(node, table_without_ids(successor), "new")
    assert ("email-taken", IDA) in warnings_of(view)
    assert await reset_goes_to(node, IDA) is None
    assert people_counts(await sync_with_hold(node, successor, hold=False))[:3] == (0, 0, 0)
    assert await reset_goes_to(node, IDA) is None


async def test_answer_new_applies_before_rows_can_be_held(node):
    await register_outside_the_list(node)
    node.replica.state.version = 6
    assert people_counts(await import_with_answers(node, f"Name,Email\nIvo Falk,{IDA}", "new"))[0] == 1


async def test_row_that_applied_without_its_address_finds_its_account_again(node):
    rows = f"Ida Falk,{IDA}", f"Max Horn,{IDA}"
    await sync_with_hold(node, rows[0])
    assert people_counts(await sync_with_hold(node, *rows))[0] == 1
    view = await sync_with_hold(node, *rows)
    assert (view["held"], people_counts(view)[:3], await held_row_notices(node)) == ([], (0, 0, 0), [1])


@pytest.mark.parametrize("was_blocked", [False, True])
async def test_question_about_a_new_id_stays_open_when_the_person_marries(node, was_blocked):
    await sync_list(node, staff_row())
    if was_blocked:
        await sync_list(node)
    await sync_list(node, staff_row(2), hold=True)
    before = account_summaries(node)
    married = staff_row(2, "Ida Horn", NEW_ADDRESS)
    for _ in range(2):
        view = await sync_list(node, married, hold=True)
        assert line_codes(view["held"]) == ["ambiguous-match"]
        assert account_summaries(node) == before
    await sync_list(node, married, hold=True, answers={view["held"][0]["question"]: "same"})
    assert account_summaries(node).keys() == before.keys()
    assert (account_summaries(node)["ida"][0], blocked_logins(node)) == ("Ida Horn", [])


@pytest.mark.parametrize(
    "newcomer", [staff_row(3, "Ida Horn", NEW_ADDRESS), staff_row(2, "Max Horn", NEW_ADDRESS)]
)
async def test_question_about_a_new_id_does_not_pass_to_another_person(node, newcomer):
    await sync_list(node, staff_row())
    await sync_list(node, staff_row(2), hold=True)
    view = await sync_list(node, newcomer, hold=True)
    assert (view["held"], view["added"], blocked_logins(node)) == ([], 1, ["ida"])
