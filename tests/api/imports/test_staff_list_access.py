"""Tests the three rules that keep people out of each other's accounts.

A list never reopens an account under another name. A doubt lasts as long as its row waits. Only what can give access stops a list.
"""

import asyncio

import pytest
from msgspec.structs import replace

from deskraft.api.imports.people.identity import digest_of
from deskraft.client._async_client import Client
from deskraft.client.cli.commands.imports import table_reading
from deskraft.client.errors import Refused
from deskraft.statemachine.limits import MAX_HELD_ROWS
from tests.api.support.imports import import_table
from tests.api.support.staff_lists import (
    HEAD,
    IDA,
    MAX,
    NEW_ADDRESS,
    UNKNOWN_STATUS,
    accept_invitation,
    account_summaries,
    administer,
    blocked_logins,
    held_row_notices,
    id_by_login,
    line_codes,
    people_counts,
    register_outside_the_list,
    reset_goes_to,
    staff_row,
    staff_table,
    sync_list,
    sync_with_hold,
    table_without_ids,
)
from tests.client.support.shell import Shell

with_and_without_hold = pytest.mark.parametrize("hold", [False, True])
PREDECESSOR = f"Ida Falk,{IDA}"
SUCCESSOR = f"Ivo Falk,{IDA}"


async def ida_leaves(node):
    await sync_list(node, staff_row())
    await sync_list(node)


def answer(lines, choice):
    return {line["question"]: choice for line in lines if line["code"] == "ambiguous-match"}


# --- a list never reopens an account under another name ---


@with_and_without_hold
@pytest.mark.parametrize(
    "newcomer",
    [
        staff_row(1, "", NEW_ADDRESS),
        staff_row(1, "Ida Horn", NEW_ADDRESS),
        staff_row(1, "Jon Berg"),
        staff_row(7, "Jon Berg"),
        staff_row(1, "??? ????"),
    ],
)
async def test_other_name_on_a_blocked_account_waits_and_the_rest_applies(node, hold, newcomer):
    await ida_leaves(node)
    before = account_summaries(node)["ida"]
    view = await sync_list(node, newcomer, staff_row(2, "Max Horn", MAX), hold=hold)
    assert (people_counts(view)[:3], line_codes(view["held"])) == ((1, 0, 0), ["ambiguous-match"])
    assert (account_summaries(node)["ida"], await held_row_notices(node)) == (before, [1])


async def test_other_name_on_a_blocked_account_waits_under_rules_version_6(node):
    node.replica.state.version = 6
    await ida_leaves(node)
    view = await sync_list(node, staff_row(name="Ida Horn"), staff_row(2, "Max Horn", MAX))
    assert (people_counts(view)[0], blocked_logins(node)) == (1, ["ida"])


async def test_leavers_row_does_not_rename_a_blocked_account_for_the_next_list(node):
    await ida_leaves(node)
    await sync_list(node, staff_row(name="Ida Horn", status="Terminated"))
    await sync_list(node, staff_row(name="Ida Horn"))
    assert (account_summaries(node)["ida"][0], blocked_logins(node)) == ("Ida Falk", ["ida"])


@pytest.mark.parametrize(("cell", "name"), [("yes", "Ida Horn"), ("no", "Ida Falk")])
async def test_own_export_renames_a_blocked_account_only_if_it_stays_blocked(node, cell, name):
    await ida_leaves(node)
    await import_table(
        node, "people", f"id,login,display_name,blocked\n{id_by_login(node, 'ida')},ida,Ida Horn,{cell}"
    )
    assert (account_summaries(node)["ida"][0], blocked_logins(node)) == (name, ["ida"])


@pytest.mark.slow
async def test_answer_reopens_the_account_for_that_name_only(node):
    await ida_leaves(node)
    jobs = staff_row(name="Ida Horn"), staff_row(2, "Ida Horn")
    answers = answer((await sync_list(node, jobs[0]))["held"], "same")
    assert people_counts(await sync_list(node, *jobs, answers=answers))[:3] == (0, 1, 0)
    assert blocked_logins(node) == []
    await sync_list(node)
    await sync_list(node, staff_row(name="Ida Berg"), answers=answers)
    assert blocked_logins(node) == ["ida"]


@pytest.mark.slow
@with_and_without_hold
@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("address", [IDA, NEW_ADDRESS])
@pytest.mark.parametrize("is_unblocked", [False, True])
async def test_both_jobs_of_a_renamed_returner_wait_for_one_answer(node, hold, order, address, is_unblocked):
    await ida_leaves(node)
    if is_unblocked:
        await administer(node, "ida", "unblock")
    jobs = [staff_row(1, "Ida Horn", address), staff_row(2, "Ida Horn", address, "Design")][::order]
    rows = [*jobs, staff_row(3, "Max Roth", MAX)]
    view = await sync_list(node, *rows, hold=hold)
    assert line_codes(view["lines"]) == []
    assert (people_counts(view)[:3], view["skipped_by_reason"]) == ((1, 0, 0), {"held": 2})
    assert (account_summaries(node)["ida"][0], await reset_goes_to(node, IDA)) == ("Ida Falk", None)

    view = await sync_list(node, *rows, hold=hold, answers=answer(view["held"][:1], "same"))
    assert (people_counts(view)[:3], node.replica.state.held_rows.by_key) == ((0, 1, 0), {})
    assert account_summaries(node)["ida"] == ("Ida Horn", address, ("design", "sales"), False)


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("status", ["Active", "Terminated"])
@pytest.mark.parametrize(("choice", "added", "still_blocked"), [("new", 1, ["ida"]), ("same", 0, [])])
async def test_answer_about_two_jobs_is_not_needed_again(node, order, status, choice, added, still_blocked):
    await ida_leaves(node)
    jobs = [staff_row(1, "Ida Horn", NEW_ADDRESS, status=status), staff_row(2, "Ida Horn", NEW_ADDRESS)][
        ::order
    ]
    answers = answer((await sync_list(node, *jobs))["held"], choice)
    assert (people_counts(await sync_list(node, *jobs, answers=answers))[0], blocked_logins(node)) == (
        added,
        still_blocked,
    )
    assert (people_counts(await sync_list(node, *jobs))[:3], node.replica.state.held_rows.by_key) == (
        (0, 0, 0),
        {},
    )


@pytest.mark.parametrize("is_blocked_by_hand", [False, True])
async def test_unblocking_does_not_answer_the_question_about_a_reused_id(node, is_blocked_by_hand):
    await sync_list(node, staff_row())
    await (administer(node, "ida", "block") if is_blocked_by_hand else sync_list(node))
    await sync_list(node, staff_row(name="Ida Horn"))
    await administer(node, "ida", "unblock")
    for _ in range(2):
        assert line_codes((await sync_list(node, staff_row(name="Ida Horn")))["held"]) == ["ambiguous-match"]
    assert (account_summaries(node)["ida"][0], await reset_goes_to(node, IDA)) == ("Ida Falk", None)


@pytest.mark.slow
async def test_reused_id_stays_with_the_successor_when_the_predecessor_is_back(node):
    await ida_leaves(node)
    successor = staff_row(1, "Ida Horn", NEW_ADDRESS)
    await sync_list(node, successor, answers=answer((await sync_list(node, successor))["held"], "new"))
    await sync_list(node, staff_row(), sync=False)
    await sync_list(node, staff_row(1, "Ida Berg", NEW_ADDRESS), sync=False)
    assert [account_summaries(node)[login][:2] for login in ("ida", "horn")] == [
        ("Ida Falk", IDA),
        ("Ida Berg", NEW_ADDRESS),
    ]


@with_and_without_hold
@pytest.mark.parametrize(
    "newcomer", [staff_row(1, "Jon Berg"), staff_row(1, "???"), staff_row(1, "", NEW_ADDRESS)]
)
async def test_nameless_account_reopens_with_a_name_or_new_address_only_by_an_answer(node, hold, newcomer):
    await sync_list(node, staff_row(name=""))
    await sync_list(node)
    held = (await sync_list(node, newcomer, hold=hold))["held"]
    assert (line_codes(held), blocked_logins(node)) == (["ambiguous-match"], ["ida"])
    await sync_list(node, newcomer, hold=hold, answers=answer(held, "same"))
    assert blocked_logins(node) == []


async def test_nameless_row_at_the_same_address_is_a_returner(node):
    await ida_leaves(node)
    await sync_list(node, staff_row(name=""))
    assert blocked_logins(node) == []


async def test_saved_answer_about_question_marks_does_not_lift_a_later_block(node):
    damaged = f"??? ????,{IDA}"
    await sync_with_hold(node, PREDECESSOR)
    answers = answer((await sync_with_hold(node, damaged))["held"], "same")
    await sync_with_hold(node)
    await sync_with_hold(node, damaged, answers=answers)
    assert blocked_logins(node) == ["ida"]


# --- a doubt lasts as long as its row waits ---


@pytest.mark.parametrize("answers", [{}, {"left-status-gone": "left"}])
async def test_old_sheet_does_not_end_a_doubt(node, answers):
    await sync_with_hold(node, PREDECESSOR)
    await sync_with_hold(node, SUCCESSOR)
    assert (
        people_counts(
            await import_table(node, "people", f"Name,Email,Team\n{PREDECESSOR},Choir", answers=answers)
        )[1]
        == 1
    )
    assert await reset_goes_to(node, IDA) is None


async def test_old_sheet_that_returns_an_address_to_its_earlier_holder_passes_on_the_doubt(node):
    await sync_list(node, staff_row())
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    await sync_list(
        node, staff_row(address=NEW_ADDRESS), staff_row(2, "Ivo Falk", status=UNKNOWN_STATUS), hold=True
    )
    await sync_list(node, staff_row(), sync=False)
    assert (account_summaries(node)["ida"][1], await reset_goes_to(node, IDA)) == (IDA, None)


@with_and_without_hold
async def test_unblocking_does_not_end_a_doubt(node, hold):
    await sync_with_hold(node, PREDECESSOR)
    await sync_with_hold(node)
    await sync_with_hold(node, SUCCESSOR, hold=hold)
    await administer(node, "ida", "unblock")
    assert await reset_goes_to(node, IDA) is None


@pytest.mark.parametrize(("sync", "hold"), [(True, True), (True, False), (False, True)])
async def test_corrected_typo_ends_the_doubt_about_an_unlisted_account(node, sync, hold):
    await register_outside_the_list(node)
    await sync_with_hold(node, f"Max Horn,{IDA}", sync=sync)
    assert await reset_goes_to(node, IDA) is None
    await sync_with_hold(node, f"Max Horn,{MAX}", sync=sync, hold=hold)
    assert await reset_goes_to(node, IDA) == "ida"


@pytest.mark.slow
async def test_refused_list_stores_its_doubts_once_and_ends_none(node):
    await sync_with_hold(node, PREDECESSOR, f"Max Horn,{MAX}")
    await sync_with_hold(node, PREDECESSOR, f"Mia Horn,{MAX}")
    before = account_summaries(node)
    short = f"{staff_table(1)}{SUCCESSOR}\nMax Horn,{MAX}\n"
    await import_table(node, "people", short, sync=True, hold=True, dry=True)
    await import_table(node, "people", short, sync=True, dry=True)
    assert await reset_goes_to(node, IDA) == "ida"
    for _ in range(2):
        assert line_codes((await import_table(node, "people", short, sync=True, hold=True))["lines"]) == [
            "many-leavers"
        ]
    assert [await reset_goes_to(node, address) for address in (IDA, MAX)] == [None, None]
    assert (account_summaries(node), await held_row_notices(node)) == (before, [1, 2])


@pytest.mark.system
async def test_refused_job_stores_its_doubts_except_in_a_dry_run(node):
    await sync_with_hold(node, PREDECESSOR)
    table = f"{staff_table(*range(10, 220))}{SUCCESSOR}\n"
    async with Client(str(node.client.make_url("")), token=node.importer) as client:
        await client.import_table("people", table, sync=True, hold=True, atomic=False, dry_run=True)
        assert await reset_goes_to(node, IDA) == "ida"
        with pytest.raises(Refused):
            await client.import_table("people", table, sync=True, hold=True, atomic=False)
    assert (await reset_goes_to(node, IDA), await held_row_notices(node)) == (None, [1])


@pytest.mark.system
@pytest.mark.parametrize(("address", "stored"), [("", 1), (IDA, MAX_HELD_ROWS)])
async def test_list_with_too_many_held_rows_stores_the_doubts_that_fit(node, address, stored):
    await sync_list(node, staff_row())
    rows = [
        staff_row(f"E{number}", f"P {number}", address, status=UNKNOWN_STATUS)
        for number in range(MAX_HELD_ROWS + 9)
    ]
    assert "too-many-held" in line_codes(
        (await sync_list(node, *rows, staff_row(2, "Ivo Falk"), hold=True))["lines"]
    )
    assert (len(node.replica.state.held_rows.by_key), await reset_goes_to(node, IDA)) == (stored, None)


async def test_name_of_question_marks_does_not_equal_itself(node):
    damaged = f"??? ????,{IDA}"
    await sync_with_hold(node, damaged)
    view = await sync_with_hold(node, damaged, hold=False)
    assert (people_counts(view)[:3], "ambiguous-match" in line_codes(view["warnings"])) == ((0, 0, 0), True)
    assert line_codes((await sync_with_hold(node, damaged))["held"]) == ["ambiguous-match"]
    assert await reset_goes_to(node, IDA) is None


async def test_question_marks_under_another_id_are_no_second_job(node):
    await sync_list(node, staff_row(name="???"))
    await sync_list(node, staff_row(name="???"), staff_row(2, "???"), hold=True)
    assert await reset_goes_to(node, IDA) is None


@with_and_without_hold
async def test_second_job_in_a_damaged_export_gets_a_question_and_no_account(node, hold):
    await sync_list(node, staff_row(), staff_row(2))
    before = account_summaries(node)
    view = await sync_list(node, staff_row(name="???"), staff_row(2, "???"), hold=hold)
    assert account_summaries(node) == before
    assert "ambiguous-match" in line_codes(view["held" if hold else "warnings"])


async def test_single_question_mark_replaces_no_name(node):
    await sync_list(node, staff_row())
    await sync_list(node, staff_row(name="?"))
    assert account_summaries(node)["ida"][0] == "Ida Falk"


@pytest.mark.parametrize(
    "rows",
    [
        (staff_row(), staff_row(name="Jon Berg")),
        (staff_row(name="Jon Berg"), staff_row(status="Terminated")),
        (staff_row(name="Jon Berg", status=UNKNOWN_STATUS), staff_row()),
    ],
)
async def test_two_names_under_one_id_put_the_address_in_doubt(node, rows):
    await sync_list(node, staff_row())
    for _ in range(2):
        assert people_counts(await sync_list(node, *rows, hold=True))[:3] == (0, 0, 0)
        assert await reset_goes_to(node, IDA) is None


async def test_corrected_typo_in_a_nameless_list_ends_the_doubt_without_sync(node):
    await register_outside_the_list(node)
    for address, opened in ((IDA, None), (MAX, "ida")):
        await import_table(node, "people", f"login,email\nmax,{address}", hold=True)
        assert await reset_goes_to(node, IDA) == opened


async def test_row_that_release_0_7_held_is_not_stored_twice(node):
    await sync_with_hold(node, PREDECESSOR)
    await sync_with_hold(node, SUCCESSOR)
    store = node.replica.state.held_rows
    (held,) = store.by_key.values()
    store.replace_all([replace(held, key="-" + digest_of("", IDA, "Ivo Falk"))])
    await sync_with_hold(node, SUCCESSOR, sync=False)
    assert list(store.by_key) == [held.key]


async def test_unclear_row_of_a_leaver_who_married_between_two_lists_is_asked_about(node):
    await sync_list(node, staff_row(""))
    await sync_list(node)
    assert (await sync_list(node, staff_row("", "Ida Horn", status="Terminated")))["skipped_by_reason"] == {
        "leaver": 1
    }
    unclear = staff_row("", "Ida Horn", status=UNKNOWN_STATUS)
    (error,) = (await sync_list(node, unclear))["lines"]
    view = await sync_list(node, unclear, answers={error["question"]: "stays"})
    assert (line_codes(view["held"]), blocked_logins(node)) == (["ambiguous-match"], ["ida"])


async def test_missing_administrator_keeps_the_role_while_a_held_row_may_mean_her(node):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await administer(node, "ida", "promote")
    assert line_codes((await sync_list(node, staff_row(2, address=NEW_ADDRESS), hold=True))["held"]) == [
        "ambiguous-match"
    ]
    assert blocked_logins(node) == []
    await sync_list(node, staff_row(), hold=True)
    assert id_by_login(node, "ida") in node.replica.state.accounts.administrators


# --- only what can give access stops a list ---


@pytest.mark.slow
async def test_leaver_beside_a_newcomer_with_her_surname_is_only_a_warning(node):
    await sync_with_hold(node, PREDECESSOR, f"Max Horn,{MAX}")
    newcomer = f"Zoe Falk,{NEW_ADDRESS}"
    warnings = (await sync_with_hold(node, newcomer, hold=False, dry=True))["warnings"]
    assert [line["choices"] for line in warnings] == [["new", "same"]]
    married = await sync_with_hold(node, newcomer, hold=False, dry=True, answers=answer(warnings, "same"))
    assert people_counts(married)[:3] == (0, 1, 1)
    view = await sync_with_hold(node, newcomer, hold=False)
    assert (people_counts(view)[:3], view["warnings"], blocked_logins(node)) == (
        (1, 0, 2),
        warnings,
        ["ida", "max"],
    )


@pytest.mark.parametrize("name", ["Ida Horn", "Jon Berg"])
async def test_table_of_logins_and_names_renames_with_a_warning(node, name):
    await import_table(node, "people", "login,name\nida,Ida Falk")
    table = f"login,name\nida,{name}"
    held = (await import_table(node, "people", table, hold=True, dry=True))["held"]
    assert people_counts(await import_table(node, "people", table, dry=True, answers=answer(held, "new")))[
        :2
    ] == (1, 0)
    view = await import_table(node, "people", table)
    assert ([line["choices"] for line in view["warnings"]], account_summaries(node)["ida"][0]) == (
        [["same", "new"]],
        name,
    )


@pytest.mark.parametrize("rows", [f"ida,Ida Horn,{NEW_ADDRESS}", "ida,Jon Berg,\nfalk,Ida Falk,"])
async def test_login_does_not_rename_with_a_new_address_or_beside_its_owners_row(node, rows):
    await sync_with_hold(node, PREDECESSOR)
    assert "ambiguous-match" in line_codes(
        (await import_table(node, "people", f"login,name,email\n{rows}"))["lines"]
    )


async def test_unblocked_leaver_does_not_hold_a_newcomer_with_her_first_name(node):
    await sync_with_hold(node, PREDECESSOR)
    await sync_with_hold(node)
    await administer(node, "ida", "unblock")
    assert people_counts(await sync_with_hold(node, f"Ida Horn,{NEW_ADDRESS}"))[:3] == (1, 0, 0)


async def test_login_does_not_rename_an_account_in_doubt(node):
    await sync_with_hold(node, PREDECESSOR)
    await sync_with_hold(node, SUCCESSOR)
    assert line_codes((await import_table(node, "people", "login,name\nida,Ivo Falk"))["lines"]) == [
        "ambiguous-match"
    ]


@pytest.mark.parametrize(
    ("typed", "account"), [("same", ("Ida Horn", NEW_ADDRESS, (), False)), ("", ("Ida Falk", IDA, (), True))]
)
async def test_terminal_asks_before_the_import_assumes_an_answer(node, tmp_path, monkeypatch, typed, account):
    await sync_with_hold(node, PREDECESSOR)
    (tmp_path / "staff.csv").write_text(table_without_ids(f"Ida Horn,{NEW_ADDRESS}"))
    monkeypatch.setattr(table_reading, "is_interactive", lambda: True)
    monkeypatch.setattr(table_reading.click, "prompt", lambda *_, default, **__: typed or default)
    monkeypatch.setenv("DESKRAFT_TOKEN", node.importer)
    shell = Shell(tmp_path, str(node.client.make_url("")))
    result = await asyncio.to_thread(shell, "import", "people", f"{tmp_path}/staff.csv", "--sync")
    assert (result.exit_code, account_summaries(node)["ida"]) == (0, account), result.output


async def test_terminal_without_hold_does_not_prompt_for_a_list_that_0_7_applied(node, tmp_path, monkeypatch):
    damaged = staff_row("", "??? ????", MAX)
    await sync_list(node, staff_row(), damaged)
    await sync_list(node, damaged)
    (tmp_path / "staff.csv").write_text(HEAD + staff_row(name="Ida Horn") + damaged)
    monkeypatch.setattr(table_reading, "is_interactive", lambda: True)
    monkeypatch.setenv("DESKRAFT_TOKEN", node.importer)
    shell = Shell(tmp_path, str(node.client.make_url("")))
    result = await asyncio.to_thread(shell, "import", "people", f"{tmp_path}/staff.csv")
    assert (result.exit_code, blocked_logins(node)) == (0, ["ida"]), result.output
    assert "--answer same-ida-" in result.output
    assert "--answer same-max-" in result.output
    assert "with --hold in a terminal" in result.output
