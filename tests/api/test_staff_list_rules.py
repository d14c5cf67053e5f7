"""Tests that a staff list never guesses who somebody is or who has left, and that it can run unattended."""

from __future__ import annotations

import asyncio
import re
from pathlib import Path

import pytest

from deskraft.api.spaces.imports import people, person_changes, review
from deskraft.api.spaces.imports.plans import ROWS_A_TURN
from deskraft.statemachine.limits import MAX_IMPORTED_UPDATES
from tests.api.conftest import expect_problem
from tests.api.support.import_ambiguities import questions, send
from tests.api.support.import_jobs import JOBS, create
from tests.api.support.personal_invitations import INVITE, USERS, invite, log_in
from tests.api.support.staff_list import (
    IDA,
    MAX,
    NOTIFICATIONS,
    accounts,
    answered,
    blocked,
    confirms,
    id_of,
    joins,
    staff,
    tally,
)
from tests.api.support.staff_list_rules import (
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

__all__ = ["cron"]


@pytest.mark.parametrize("version", [5, 6])
async def test_replaced_address_gets_no_reset_link_until_the_list_gives_it_back(node, version):
    node.replica.state.version = version
    await night(node, row())
    await joins(node, "ida")
    await night(node, row(address=NEW))
    assert [await reset_goes_to(node, name) for name in (IDA, "ida", NEW)] == [None, None, None]
    assert await log_in(node, IDA) == "ida"
    await night(node, row())
    assert await reset_goes_to(node, IDA) == "ida"


@pytest.mark.parametrize("is_same_night", [False, True])
async def test_new_hire_gets_a_replaced_address_and_its_earlier_holder_the_new_one(node, is_same_night):
    await night(node, row())
    token = await joins(node, "ida")
    await night(node, row(address=IDA if is_same_night else NEW))
    assert tally(await night(node, row(2, "Ivo Falk"), row(address=NEW)))[0] == 1
    assert (await reset_goes_to(node, IDA), await reset_goes_to(node, NEW)) == ("ida2", None)
    assert await log_in(node, NEW) == "ida"
    await confirms(node, token, NEW)


@pytest.mark.parametrize("own_address", ["", NEW])
@pytest.mark.parametrize("is_unblocked_first", [False, True])
@pytest.mark.parametrize("hold", [False, True])
async def test_old_sheet_does_not_give_a_leaver_an_address_that_is_listed_for_a_colleague(
    node, hold, is_unblocked_first, own_address
):
    await night(node, row(), row(2, "Max Horn", MAX))
    token = await joins(node, "ida")
    await night(node, row(address=MAX))
    if own_address:
        await node.put(NOTIFICATIONS, {"address": own_address, "language": "en"}, token)
        await confirms(node, token, own_address)
    if is_unblocked_first:
        await administer(node, "max", "unblock")
    view = await send(node, "people", f"Employee ID,Name,Email\n2,Max Horn,{MAX}", hold=hold)
    if not is_unblocked_first:
        await administer(node, "max", "unblock")
    assert await reset_goes_to(node, MAX) is None
    assert ("email-taken", MAX) in warned(view)


@pytest.mark.parametrize(
    ("idas_row", "choices"),
    [("", ["new"]), (row(address=MAX), []), (row(address=NEW, status="Terminated"), [])],
)
@pytest.mark.parametrize("sync", [False, True])
async def test_list_can_move_an_unconfirmed_address_to_a_new_hire(node, sync, idas_row, choices):
    await night(node, row())
    await joins(node, "ida")
    await night(node, row(address=NEW))
    await answered(node, HEAD + OTHERS + row(2, "Max Horn", NEW) + idas_row, *choices, sync=sync)
    assert await reset_goes_to(node, NEW) == "horn"


async def test_owner_can_prove_a_replaced_address_again(node):
    await night(node, row())
    token = await joins(node, "ida")
    await night(node, row(address=NEW))
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    assert await reset_goes_to(node, IDA) is None
    await confirms(node, token, IDA)
    node.replica.advance(8 * 86_400)
    assert await reset_goes_to(node, IDA) == "ida"


@pytest.mark.parametrize("joined", [(), ("ida",), ("max",)])
async def test_swapped_addresses_are_corrected_by_one_list(node, joined):
    await night(node, row(), row(2, "Max Horn", MAX))
    for login in joined:
        await joins(node, login)
    swapped = row(address=MAX), row(2, "Max Horn", IDA)
    view = await night(node, *swapped)
    assert (tally(view)[1], warned(view)) == (2, [("address-passed-on", login) for login in joined])
    assert [accounts(node)[login][1] for login in ("ida", "max")] == [MAX, IDA]
    assert not node.replica.state.registration.by_account.keys() & {id_of(node, "ida"), id_of(node, "max")}
    assert tally(await night(node, *swapped))[:3] == (0, 0, 0)


async def test_swap_without_employee_ids_is_asked_about(node):
    await send(node, "people", f"Name,Email\nIda Falk,{IDA}\nMax Falk,{MAX}")
    view = await send(node, "people", f"Name,Email\nIda Falk,{MAX}\nMax Falk,{IDA}")
    assert [line["code"] for line in view["lines"]] == ["ambiguous-match"] * 2


async def test_list_does_not_take_an_address_that_its_holder_chose(node):
    await night(node, row(), row(2, "Max Horn", MAX))
    token = await joins(node, "ida")
    await node.put(NOTIFICATIONS, {"address": NEW, "language": "en"}, token)
    await confirms(node, token, NEW)
    assert warned(await night(node, row(), row(2, "Max Horn", NEW))) == [("email-taken", NEW)]
    assert (await log_in(node, NEW), await reset_goes_to(node, MAX)) == ("ida", None)


async def test_visitor_with_a_listed_username_gets_nothing_of_that_person(node):
    await node.register("ida")
    table = f"Username,Name,Email,Team\nida,Ida Falk,{IDA},Board"
    assert warned(await answered(node, table, "new")) == [("login-proposed", "ida2")]
    assert accounts(node) == {"ida": ("", "", (), False), "ida2": ("Ida Falk", IDA, ("board",), False)}
    assert tally(await send(node, "people", table)) == (0, 0, 0, 1)


@pytest.mark.parametrize(("choice", "opens"), [("new", False), ("same", True)])
async def test_namesake_with_a_new_id_is_asked_about_and_never_an_administrator(node, choice, opens):
    await night(node, row())
    await joins(node, "ida")
    await administer(node, "ida", "promote")
    await night(node)
    view = await answered(node, HEAD + OTHERS + row(2), choice, sync=True)
    assert (await log_in(node, IDA) == "ida", ("administrator-demoted", "ida") in warned(view)) == (
        opens,
        opens,
    )
    assert (id_of(node, "ida") in node.replica.state.accounts.administrators) != opens


@pytest.mark.parametrize(("choice", "leavers"), [("new", ["ida"]), ("same", [])])
async def test_new_id_beside_an_ended_one_is_asked_about(node, choice, leavers):
    await night(node, row())
    rows = row(status="Terminated") + row(2)
    await answered(node, HEAD + OTHERS + rows, choice, sync=True)
    assert (tally(await night(node, rows))[:3], blocked(node)) == ((0, 0, 0), leavers)


async def test_administrator_stays_blocked_under_rules_version_5(node):
    node.replica.state.version = 5
    await night(node, row())
    await administer(node, "ida", "promote")
    await night(node)
    assert ("administrator-stays-blocked", "ida") in warned(await night(node, row()))
    assert blocked(node) == ["ida"]


async def test_unrelated_name_at_an_address_is_asked_about(node):
    await send(node, "people", f"Name,Email\nIda Falk,{IDA}")
    view = await send(node, "people", f"Name,Email\nMax Horn,{IDA}")
    assert [line["code"] for line in view["lines"]] == ["ambiguous-match"]


@pytest.mark.parametrize("heading", ["VPN enabled", "Active (badge)"])
async def test_similar_heading_is_ignored_beside_a_known_one_and_else_asked_about(node, heading):
    view = await send(node, "people", f"Email,{heading},Status\n{IDA},No,Active")
    assert (warned(view), blocked(node)) == ([("column-ignored", "No")], [])
    ((question, choices),) = questions((await send(node, "people", f"Email,{heading}\n{IDA},No"))["lines"])
    moved, answers = f"{heading},Floor,Email\nNo,1,{IDA}", {"block-1": "block"}
    assert (choices, tally(await send(node, "people", moved, answers={question: "skip"}))) == (
        ["skip", "active"],
        (0, 0, 0, 1),
    )
    assert tally(await send(node, "people", moved, answers=answers | {question: "active"})) == (0, 0, 1, 0)


async def test_answers_saved_by_release_0_5_still_work(node):
    table = f"Name,Contact,Other contact,Payroll status\nIda Falk,i@example.net,{IDA},A\nMax Horn,m@example.net,{MAX},T"
    table = table.replace("Other contact", "Office")
    answers = {"column-email": "#3", "left-payrollstatus-a": "stays", "left-payrollstatus-t": "left"}
    assert tally(await send(node, "people", table, answers=answers))[0] == 1
    assert accounts(node) == {"ida": ("Ida Falk", IDA, (), False)}


@pytest.mark.parametrize(("headings", "choice"), [("Contact,Office", "Office"), ("Email,Email", "Email#2")])
async def test_choice_of_the_address_column_survives_a_new_column(node, headings, choice):
    view = await send(node, "people", f"{headings}\ni@example.net,{IDA}")
    assert choice in dict(questions(view["lines"]))["column-email"]
    await send(node, "people", f"Floor,{headings}\n1,i@example.net,{IDA}", answers={"column-email": choice})
    assert [account[1] for account in accounts(node).values()] == [IDA]


@pytest.mark.parametrize(
    ("table", "skipped"),
    [
        (f"mail,userType\n{IDA},Member\n{MAX},Guest", {"guest": 1}),
        (
            f"Proxy addresses,User principal name\nSMTP:{IDA},{IDA}\nSMTP:{MAX},m_example.net#EXT#@example.com",
            {"guest": 1},
        ),
        (f"mail,userAccountControl\n{IDA},66048\n{MAX},514\npc@example.com,4096", {"leaver": 1, "system": 1}),
        (f"mail,isCriticalSystemObject\n{IDA},\n{MAX},TRUE", {"system": 1}),
        (f"mail,RecipientTypeDetails\n{IDA},UserMailbox\n{MAX},SharedMailbox", {"system": 1}),
        (
            f"email,status\n{IDA},Owner\n{MAX},Bot\nv@example.net,Single-Channel Guest",
            {"guest": 1, "system": 1},
        ),
    ],
)
async def test_rows_that_are_not_staff_are_counted_and_make_no_account(node, table, skipped):
    assert (await send(node, "people", table, dry=True))["skipped_by_reason"] == skipped
    await send(node, "people", table)
    assert list(accounts(node)) == ["ida"]


async def test_guest_who_has_an_account_is_named(node):
    await send(node, "people", f"mail\n{MAX}")
    view = await send(node, "people", f"mail,userType\n{MAX},Guest", sync=True)
    assert (warned(view), blocked(node)) == (
        [("outsider-has-account", "max"), ("cells-ignored", "Guest")],
        [],
    )


async def test_short_username_gets_a_proposed_login_and_slack_names_are_full_names(node):
    table = "username,email,status,fullname,displayname\nbo,bo@example.com,Member,Bo Lind,bo\n"
    assert ("login-proposed", "bo.lind") in warned(await send(node, "people", table))
    assert accounts(node) == {"bo.lind": ("Bo Lind", "bo@example.com", (), False)}
    assert tally(await send(node, "people", table, sync=True)) == (0, 0, 0, 1)


async def test_sync_refuses_a_file_that_is_cut_anywhere_in_its_last_row(node):
    whole = HEAD + OTHERS + row()
    await night(node, row())
    for end in range(len(HEAD + OTHERS) + 1, len(whole) - 1):
        if whole[end:] == "Active\n":  # What is left is a whole file with an empty last cell.
            continue
        view = await send(node, "people", whole[:end], sync=True)
        assert [line["code"] for line in view["lines"]] == ["file-cut"], whole[:end]
    for ending in (row().strip(), row() + "Total: 7", row() + ",,,,Exported by the HR system:"):
        assert tally(await send(node, "people", HEAD + OTHERS + ending, sync=True))[:3] == (0, 0, 0)


@pytest.mark.parametrize(
    ("usual", "last"), [("Sales", ""), ("Sales", '""'), ("Sales EMEA", "Sales"), ("12", "1")]
)
async def test_sync_takes_a_whole_file_without_a_final_line_break(node, usual, last):
    table = f"Email,Team\n{IDA},{usual}\n{MAX},{usual}\n{NEW},{last}"
    assert tally(await send(node, "people", table, sync=True))[0] == 3


@pytest.mark.parametrize("by_hand", [False, True])
async def test_lifting_a_lists_block_restores_the_front_desk(node, by_hand):
    await night(node, row())
    await administer(node, "ida", "staff", {"staff_of": ["hq"]})
    await night(node)
    statuses, user_id = node.replica.state.accounts.statuses, id_of(node, "ida")
    assert statuses[user_id].staff_of == ()
    await night(node, row(status="Terminated"))
    await (administer(node, "ida", "unblock") if by_hand else night(node, row()))
    assert (statuses[user_id].staff_of, blocked(node)) == (("hq",), [])


async def test_changes_by_hand_stay_until_the_cell_changes(node):
    await night(node, row())
    token, user_id = await joins(node, "ida"), id_of(node, "ida")
    assert (await node.put("/api/v1/me/display-name", {"display_name": "Idaho"}, token)).ok
    assert (await node.post("/api/v1/admin/groups/sales/members", {"remove": [user_id]}, node.importer)).ok
    for _ in range(2):
        view = await night(node, row())
        assert (tally(view)[:3], warned(view), accounts(node)["ida"]) == (
            (0, 0, 0),
            [],
            ("Idaho", IDA, (), False),
        )
    await night(node, row(name="Ida Horn", team="Design"))
    assert accounts(node)["ida"] == ("Ida Horn", IDA, ("design",), False)
    await night(node, row(status="Terminated"))
    await administer(node, "ida", "unblock")
    assert (warned(await night(node, row(status="Terminated"))), blocked(node)) == (
        [("leaver-not-blocked", "ida")],
        [],
    )


@pytest.mark.parametrize("order", [1, -1])
async def test_namesake_who_gets_an_active_persons_old_address_is_asked_about(node, order):
    await night(node, row())
    table = HEAD + OTHERS + "".join([row(address=NEW), row(2)][::order])
    await answered(node, table, "new", sync=True)
    namesakes = {login: each[1] for login, each in accounts(node).items() if each[0] == "Ida Falk"}
    assert (namesakes.pop("ida"), list(namesakes.values())) == (NEW, [IDA])


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("name", ["Ida Falk", "Ida Horn"])
async def test_person_with_two_jobs_keeps_one_account_when_name_and_address_change(node, name, order):
    await night(node, row(), row(2, team="Design"))
    view = await night(node, *[row(1, name, NEW), row(2, name, NEW, "Design")][::order])
    assert (tally(view)[:3], accounts(node)["ida"]) == ((0, 1, 0), (name, NEW, ("design", "sales"), False))


async def test_first_list_after_the_upgrade_fits_one_request(node):
    table, node.replica.state.version = staff(*range(MAX_IMPORTED_UPDATES + 1)), 5
    await send(node, "people", table)
    node.replica.state.version = 6
    assert tally(await send(node, "people", table, sync=True)) == (0, 0, 0, MAX_IMPORTED_UPDATES + 1)
    assert node.replica.state.accounts.statuses[id_of(node, "person100")].listing.display_name == "Person 100"


async def test_missing_person_who_joined_first_is_named_and_with_adopt_blocked(node):
    token = await node.user("ida")
    await node.register("walk.in")
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    await confirms(node, token, IDA)
    await send(node, "people", f"Email\n{IDA}")
    assert (warned(await night(node)), blocked(node)) == ([("missing-not-blocked", "ida")], [])
    assert (tally(await night(node, adopt=True))[2], blocked(node)) == (1, ["ida"])


async def test_importer_who_is_missing_is_named_and_not_blocked(node):
    await send(node, "people", "login\nadmin", sync=True)
    assert warned(await night(node, adopt=True)) == [("missing-importer", "admin")]


async def test_add_only_leaves_existing_accounts_alone(node):
    await night(node, row())
    before, changed = accounts(node), row(name="Ida Horn", address=NEW, team="Design", status="Terminated")
    view = await night(node, changed, row(2, "Max Horn", MAX), sync=False, update=False)
    assert (tally(view)[:3], ("account-not-changed", "ida") in warned(view)) == ((1, 0, 0), True)
    assert accounts(node) == before | {"max": ("Max Horn", MAX, ("sales",), False)}
    body = {"what": "people", "csv": HEAD, "sync": True, "update": False}
    await expect_problem(await node.post(IMPORT, body, node.importer), 422, "invalid-body")


async def test_staff_list_token_imports_and_invites_without_a_second_factor(node, cron):
    assert tally(await night(node, row(), row(2, "Max Horn", MAX), adopt=True))[0] == 1
    assert sorted(await invite(node, cron)) == ["max", *(f"other{number}" for number in range(6))]
    await expect_problem(await node.post(INVITE, {}, node.wide), 403, "step-up-needed")


async def test_staff_list_token_cannot_make_or_take_over_an_administrator(node, cron):
    ida = id_of(node, "ida")
    assert warned(await night(node, row(address=NEW))) == [("administrator-address", "ida")]
    assert accounts(node)["ida"][1] == ""
    await expect_problem(await node.post(INVITE, {"user_ids": [ida]}, cron), 403, "forbidden")
    for path, body in (
        (f"{USERS}/{id_of(node, 'other1')}/promote", {}),
        (f"{USERS}/{ida}/reset-password", {}),
        ("/api/v1/admin/invitations", {"role": "admin"}),
        (IMPORT, {"what": "seats", "csv": "seat\nA9"}),
        (JOBS, {"what": "bookings", "size": 1}),
    ):
        await expect_problem(await node.post(path, body, cron), 403, "not-in-scope")
    others_job = await create(node, node.wide, b"x", dry_run=True)
    await expect_problem(await node.post(f"{others_job}/start", {}, cron), 421, "job-not-here")


async def test_staff_list_token_gives_a_joined_administrator_no_address(node, cron):
    view = await answered(node, f"login,email\nalice,{NEW}", "same")
    assert (warned(view), accounts(node)["alice"][1]) == ([("administrator-address", "alice")], "")


async def test_one_request_handles_only_a_batch_of_rows_between_two_pauses(node, monkeypatch):
    steps, sleep = [0], review.asyncio.sleep

    def counting(method):
        def counted(*args):
            steps[-1] += 1
            return method(*args)

        return counted

    async def pause(_seconds):
        steps.append(0)
        await sleep(0)

    monkeypatch.setattr(people.StaffList, "_read_row", counting(people.StaffList._read_row))
    monkeypatch.setattr(person_changes.Changes, "_plan", counting(person_changes.Changes._plan))
    monkeypatch.setattr(review.asyncio, "sleep", pause)
    assert tally(await send(node, "people", staff(*range(200)), dry=True))[0] == 200
    assert (sum(steps), max(steps)) == (400, ROWS_A_TURN)


async def test_manuals_cron_line_imports_and_invites_where_second_factors_are_required(
    node, cron, tmp_path, monkeypatch
):
    manual = (Path(__file__).parents[2] / "docs/integrating/import.md").read_text()
    arguments = re.search(r"^0 6 .* deskraft (import .*)$", manual, re.MULTILINE)[1]
    arguments = re.sub(r"/\w+/\w+/", f"{tmp_path}/", arguments).split()
    (tmp_path / "staff.csv").write_text(HEAD + OTHERS + row() + row(2, "Max Horn", MAX))
    monkeypatch.setenv("DESKRAFT_TOKEN", cron)
    result = await asyncio.to_thread(Shell(tmp_path, str(node.client.make_url(""))), *arguments)
    assert (result.exit_code, "--scope admin:staff-list" in manual) == (0, True), result.output
    assert id_of(node, "max") in node.replica.state.registration.by_account
