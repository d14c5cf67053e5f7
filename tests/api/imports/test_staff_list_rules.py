"""Tests that a staff list never guesses who somebody is or who has left, and that it can run unattended."""

import asyncio
import re
from pathlib import Path

import pytest

from deskraft.api.imports import review
from deskraft.api.imports.people import people, person_changes
from deskraft.api.imports.plans import ROWS_A_TURN
from deskraft.statemachine.limits import MAX_IMPORTED_UPDATES
from tests.api.conftest import expect_problem
from tests.api.support.imports import create_job, import_table, questions
from tests.api.support.invitations import invite_people, try_log_in
from tests.api.support.paths import IMPORT, IMPORT_JOBS, INVITE_PEOPLE, NOTIFICATIONS, USERS
from tests.api.support.staff_lists import (
    HEAD,
    IDA,
    MAX,
    NEW_ADDRESS,
    OTHERS,
    accept_invitation,
    account_summaries,
    administer,
    blocked_logins,
    confirm_idas_address,
    id_by_login,
    import_with_answers,
    people_counts,
    reset_goes_to,
    staff_row,
    staff_table,
    sync_list,
    warnings_of,
)
from tests.client.support.shell import Shell


@pytest.mark.parametrize("version", [5, 6])
async def test_replaced_address_gets_no_reset_link_until_the_list_gives_it_back(node, version):
    node.replica.state.version = version
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    assert [await reset_goes_to(node, name) for name in (IDA, "ida", NEW_ADDRESS)] == [None, None, None]
    assert await try_log_in(node, IDA) == "ida"
    await sync_list(node, staff_row())
    assert await reset_goes_to(node, IDA) == "ida"


@pytest.mark.parametrize("is_same_night", [False, True])
async def test_new_hire_gets_a_replaced_address_and_its_earlier_holder_the_new_one(node, is_same_night):
    await sync_list(node, staff_row())
    token = await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=IDA if is_same_night else NEW_ADDRESS))
    assert (
        people_counts(await sync_list(node, staff_row(2, "Ivo Falk"), staff_row(address=NEW_ADDRESS)))[0] == 1
    )
    assert (await reset_goes_to(node, IDA), await reset_goes_to(node, NEW_ADDRESS)) == ("ida2", None)
    assert await try_log_in(node, NEW_ADDRESS) == "ida"
    await confirm_idas_address(node, token, NEW_ADDRESS)


@pytest.mark.parametrize("own_address", ["", NEW_ADDRESS])
@pytest.mark.parametrize("is_unblocked_first", [False, True])
@pytest.mark.parametrize("hold", [False, True])
async def test_old_sheet_does_not_give_a_leaver_an_address_that_is_listed_for_a_colleague(
    node, hold, is_unblocked_first, own_address
):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    token = await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=MAX))
    if own_address:
        await node.put(NOTIFICATIONS, {"address": own_address, "language": "en"}, token)
        await confirm_idas_address(node, token, own_address)
    if is_unblocked_first:
        await administer(node, "max", "unblock")
    view = await import_table(node, "people", f"Employee ID,Name,Email\n2,Max Horn,{MAX}", hold=hold)
    if not is_unblocked_first:
        await administer(node, "max", "unblock")
    assert await reset_goes_to(node, MAX) is None
    assert ("email-taken", MAX) in warnings_of(view)


@pytest.mark.parametrize(
    ("idas_row", "choices"),
    [("", ["new"]), (staff_row(address=MAX), []), (staff_row(address=NEW_ADDRESS, status="Terminated"), [])],
)
@pytest.mark.parametrize("sync", [False, True])
async def test_list_can_move_an_unconfirmed_address_to_a_new_hire(node, sync, idas_row, choices):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    await import_with_answers(
        node, HEAD + OTHERS + staff_row(2, "Max Horn", NEW_ADDRESS) + idas_row, *choices, sync=sync
    )
    assert await reset_goes_to(node, NEW_ADDRESS) == "horn"


async def test_owner_can_prove_a_replaced_address_again(node):
    await sync_list(node, staff_row())
    token = await accept_invitation(node, "ida")
    await sync_list(node, staff_row(address=NEW_ADDRESS))
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    assert await reset_goes_to(node, IDA) is None
    await confirm_idas_address(node, token, IDA)
    node.replica.advance(8 * 86_400)
    assert await reset_goes_to(node, IDA) == "ida"


@pytest.mark.parametrize("joined", [(), ("ida",), ("max",)])
async def test_swapped_addresses_are_corrected_by_one_list(node, joined):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    for login in joined:
        await accept_invitation(node, login)
    swapped = staff_row(address=MAX), staff_row(2, "Max Horn", IDA)
    view = await sync_list(node, *swapped)
    assert (people_counts(view)[1], warnings_of(view), view["emails_paused"]) == (2, [], len(joined))
    assert [account_summaries(node)[login][1] for login in ("ida", "max")] == [MAX, IDA]
    assert not node.replica.state.registration.by_account.keys() & {
        id_by_login(node, "ida"),
        id_by_login(node, "max"),
    }
    assert people_counts(await sync_list(node, *swapped))[:3] == (0, 0, 0)


async def test_swap_without_employee_ids_is_asked_about(node):
    await import_table(node, "people", f"Name,Email\nIda Falk,{IDA}\nMax Falk,{MAX}")
    view = await import_table(node, "people", f"Name,Email\nIda Falk,{MAX}\nMax Falk,{IDA}")
    assert [line["code"] for line in view["lines"]] == ["ambiguous-match"] * 2


async def test_list_does_not_take_an_address_that_its_holder_chose(node):
    await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX))
    token = await accept_invitation(node, "ida")
    await node.put(NOTIFICATIONS, {"address": NEW_ADDRESS, "language": "en"}, token)
    await confirm_idas_address(node, token, NEW_ADDRESS)
    assert warnings_of(await sync_list(node, staff_row(), staff_row(2, "Max Horn", NEW_ADDRESS))) == [
        ("email-taken", NEW_ADDRESS)
    ]
    assert (await try_log_in(node, NEW_ADDRESS), await reset_goes_to(node, MAX)) == ("ida", None)


async def test_visitor_with_a_listed_username_gets_nothing_of_that_person(node):
    await node.register("ida")
    table = f"Username,Name,Email,Team\nida,Ida Falk,{IDA},Board"
    assert warnings_of(await import_with_answers(node, table, "new")) == [("login-proposed", "ida2")]
    assert account_summaries(node) == {
        "ida": ("", "", (), False),
        "ida2": ("Ida Falk", IDA, ("board",), False),
    }
    assert people_counts(await import_table(node, "people", table)) == (0, 0, 0, 1)


@pytest.mark.parametrize(("choice", "opens"), [("new", False), ("same", True)])
async def test_namesake_with_a_new_id_is_asked_about_and_never_an_administrator(node, choice, opens):
    await sync_list(node, staff_row())
    await accept_invitation(node, "ida")
    await administer(node, "ida", "promote")
    await sync_list(node)
    view = await import_with_answers(node, HEAD + OTHERS + staff_row(2), choice, sync=True)
    assert (await try_log_in(node, IDA) == "ida", ("administrator-demoted", "ida") in warnings_of(view)) == (
        opens,
        opens,
    )
    assert (id_by_login(node, "ida") in node.replica.state.accounts.administrators) != opens


@pytest.mark.parametrize(("choice", "leavers"), [("new", ["ida"]), ("same", [])])
async def test_new_id_beside_an_ended_one_is_asked_about(node, choice, leavers):
    await sync_list(node, staff_row())
    rows = staff_row(status="Terminated") + staff_row(2)
    await import_with_answers(node, HEAD + OTHERS + rows, choice, sync=True)
    assert (people_counts(await sync_list(node, rows))[:3], blocked_logins(node)) == ((0, 0, 0), leavers)


async def test_administrator_stays_blocked_under_rules_version_5(node):
    node.replica.state.version = 5
    await sync_list(node, staff_row())
    await administer(node, "ida", "promote")
    await sync_list(node)
    assert ("administrator-stays-blocked", "ida") in warnings_of(await sync_list(node, staff_row()))
    assert blocked_logins(node) == ["ida"]


async def test_unrelated_name_at_an_address_is_asked_about(node):
    await import_table(node, "people", f"Name,Email\nIda Falk,{IDA}")
    view = await import_table(node, "people", f"Name,Email\nMax Horn,{IDA}")
    assert [line["code"] for line in view["lines"]] == ["ambiguous-match"]


@pytest.mark.parametrize("heading", ["VPN enabled", "Active (badge)"])
async def test_similar_heading_is_ignored_beside_a_known_one_and_else_asked_about(node, heading):
    view = await import_table(node, "people", f"Email,{heading},Status\n{IDA},No,Active")
    assert (warnings_of(view), blocked_logins(node)) == ([("column-ignored", "No")], [])
    ((question, choices),) = questions(
        (await import_table(node, "people", f"Email,{heading}\n{IDA},No"))["lines"]
    )
    moved, answers = f"{heading},Floor,Email\nNo,1,{IDA}", {"block-1": "block"}
    assert (
        choices,
        people_counts(await import_table(node, "people", moved, answers={question: "skip"})),
    ) == (
        ["skip", "active"],
        (0, 0, 0, 1),
    )
    assert people_counts(
        await import_table(node, "people", moved, answers=answers | {question: "active"})
    ) == (0, 0, 1, 0)


async def test_answers_saved_by_release_0_5_still_work(node):
    table = f"Name,Contact,Other contact,Payroll status\nIda Falk,i@example.net,{IDA},A\nMax Horn,m@example.net,{MAX},T"
    table = table.replace("Other contact", "Office")
    answers = {"column-email": "#3", "left-payrollstatus-a": "stays", "left-payrollstatus-t": "left"}
    assert people_counts(await import_table(node, "people", table, answers=answers))[0] == 1
    assert account_summaries(node) == {"ida": ("Ida Falk", IDA, (), False)}


@pytest.mark.parametrize(("headings", "choice"), [("Contact,Office", "Office"), ("Email,Email", "Email#2")])
async def test_choice_of_the_address_column_survives_a_new_column(node, headings, choice):
    view = await import_table(node, "people", f"{headings}\ni@example.net,{IDA}")
    assert choice in dict(questions(view["lines"]))["column-email"]
    await import_table(
        node, "people", f"Floor,{headings}\n1,i@example.net,{IDA}", answers={"column-email": choice}
    )
    assert [account[1] for account in account_summaries(node).values()] == [IDA]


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
    assert (await import_table(node, "people", table, dry=True))["skipped_by_reason"] == skipped
    await import_table(node, "people", table)
    assert list(account_summaries(node)) == ["ida"]


async def test_guest_who_has_an_account_is_named(node):
    await import_table(node, "people", f"mail\n{MAX}")
    view = await import_table(node, "people", f"mail,userType\n{MAX},Guest", sync=True)
    assert (warnings_of(view), blocked_logins(node)) == (
        [("outsider-has-account", "max"), ("cells-ignored", "Guest")],
        [],
    )


async def test_short_username_gets_a_proposed_login_and_slack_names_are_full_names(node):
    table = "username,email,status,fullname,displayname\nbo,bo@example.com,Member,Bo Lind,bo\n"
    assert ("login-proposed", "bo.lind") in warnings_of(await import_table(node, "people", table))
    assert account_summaries(node) == {"bo.lind": ("Bo Lind", "bo@example.com", (), False)}
    assert people_counts(await import_table(node, "people", table, sync=True)) == (0, 0, 0, 1)


@pytest.mark.slow
async def test_sync_refuses_a_file_that_is_cut_anywhere_in_its_last_row(node):
    whole = HEAD + OTHERS + staff_row()
    await sync_list(node, staff_row())
    for end in range(len(HEAD + OTHERS) + 1, len(whole) - 1):
        if whole[end:] == "Active\n":  # What is left is a whole file with an empty last cell.
            continue
        view = await import_table(node, "people", whole[:end], sync=True)
        assert [line["code"] for line in view["lines"]] == ["file-cut"], whole[:end]
    for ending in (
        staff_row().strip(),
        staff_row() + "Total: 7",
        staff_row() + ",,,,Exported by the HR system:",
    ):
        assert people_counts(await import_table(node, "people", HEAD + OTHERS + ending, sync=True))[:3] == (
            0,
            0,
            0,
        )


@pytest.mark.parametrize(
    ("usual", "last"), [("Sales", ""), ("Sales", '""'), ("Sales EMEA", "Sales"), ("12", "1")]
)
async def test_sync_takes_a_whole_file_without_a_final_line_break(node, usual, last):
    table = f"Email,Team\n{IDA},{usual}\n{MAX},{usual}\n{NEW_ADDRESS},{last}"
    assert people_counts(await import_table(node, "people", table, sync=True))[0] == 3


@pytest.mark.parametrize("by_hand", [False, True])
async def test_lifting_a_lists_block_restores_the_front_desk(node, by_hand):
    await sync_list(node, staff_row())
    await administer(node, "ida", "staff", {"staff_of": ["hq"]})
    await sync_list(node)
    statuses, user_id = node.replica.state.accounts.statuses, id_by_login(node, "ida")
    assert statuses[user_id].staff_of == ()
    await sync_list(node, staff_row(status="Terminated"))
    await (administer(node, "ida", "unblock") if by_hand else sync_list(node, staff_row()))
    assert (statuses[user_id].staff_of, blocked_logins(node)) == (("hq",), [])


@pytest.mark.slow
async def test_changes_by_hand_stay_until_the_cell_changes(node):
    await sync_list(node, staff_row())
    token, user_id = await accept_invitation(node, "ida"), id_by_login(node, "ida")
    assert (await node.put("/api/v1/me/display-name", {"display_name": "Idaho"}, token)).ok
    assert (await node.post("/api/v1/admin/groups/sales/members", {"remove": [user_id]}, node.importer)).ok
    for _ in range(2):
        view = await sync_list(node, staff_row())
        assert (people_counts(view)[:3], warnings_of(view), account_summaries(node)["ida"]) == (
            (0, 0, 0),
            [],
            ("Idaho", IDA, (), False),
        )
    await sync_list(node, staff_row(name="Ida Horn", team="Design"))
    assert account_summaries(node)["ida"] == ("Ida Horn", IDA, ("design",), False)
    await sync_list(node, staff_row(status="Terminated"))
    await administer(node, "ida", "unblock")
    assert (warnings_of(await sync_list(node, staff_row(status="Terminated"))), blocked_logins(node)) == (
        [("leaver-not-blocked", "ida")],
        [],
    )


@pytest.mark.parametrize("order", [1, -1])
async def test_namesake_who_gets_an_active_persons_old_address_is_asked_about(node, order):
    await sync_list(node, staff_row())
    table = HEAD + OTHERS + "".join([staff_row(address=NEW_ADDRESS), staff_row(2)][::order])
    await import_with_answers(node, table, "new", sync=True)
    namesakes = {login: each[1] for login, each in account_summaries(node).items() if each[0] == "Ida Falk"}
    assert (namesakes.pop("ida"), list(namesakes.values())) == (NEW_ADDRESS, [IDA])


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.parametrize("name", ["Ida Falk", "Ida Horn"])
async def test_person_with_two_jobs_keeps_one_account_when_name_and_address_change(node, name, order):
    await sync_list(node, staff_row(), staff_row(2, team="Design"))
    view = await sync_list(
        node, *[staff_row(1, name, NEW_ADDRESS), staff_row(2, name, NEW_ADDRESS, "Design")][::order]
    )
    assert (people_counts(view)[:3], account_summaries(node)["ida"]) == (
        (0, 1, 0),
        (name, NEW_ADDRESS, ("design", "sales"), False),
    )


@pytest.mark.slow
async def test_first_list_after_the_upgrade_fits_one_request(node):
    table, node.replica.state.version = staff_table(*range(MAX_IMPORTED_UPDATES + 1)), 5
    await import_table(node, "people", table)
    node.replica.state.version = 6
    assert people_counts(await import_table(node, "people", table, sync=True)) == (
        0,
        0,
        0,
        MAX_IMPORTED_UPDATES + 1,
    )
    assert (
        node.replica.state.accounts.statuses[id_by_login(node, "person100")].listing.display_name
        == "Person 100"
    )


async def test_missing_person_who_joined_first_is_named_and_with_adopt_blocked(node):
    token = await node.user("ida")
    await node.register("walk.in")
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "en"}, token)
    await confirm_idas_address(node, token, IDA)
    await import_table(node, "people", f"Email\n{IDA}")
    assert (warnings_of(await sync_list(node)), blocked_logins(node)) == (
        [("missing-not-blocked", "ida")],
        [],
    )
    assert (people_counts(await sync_list(node, adopt=True))[2], blocked_logins(node)) == (1, ["ida"])


@pytest.mark.parametrize(("version", "blocked"), [(11, []), (12, ["ida"])])
async def test_missing_person_who_joined_first_is_blocked_once_a_synced_list_has_named_her(
    node, version, blocked
):
    node.replica.state.version = version
    await node.register("ida")
    others = "".join(f"other{number}\n" for number in range(6))
    await import_table(node, "people", f"login\nida\n{others}", sync=True)
    await import_table(node, "people", "login,team\nida,Sales")
    view = await import_table(node, "people", f"login\n{others}", sync=True)
    assert blocked_logins(node) == blocked
    assert warnings_of(view) == ([] if blocked else [("missing-not-blocked", "ida")])


async def test_importer_who_is_missing_is_named_and_not_blocked(node):
    await import_table(node, "people", "login\nadmin", sync=True)
    assert warnings_of(await sync_list(node, adopt=True)) == [("missing-importer", "admin")]


async def test_add_only_leaves_existing_accounts_alone(node):
    await sync_list(node, staff_row())
    before, changed = (
        account_summaries(node),
        staff_row(name="Ida Horn", address=NEW_ADDRESS, team="Design", status="Terminated"),
    )
    view = await sync_list(node, changed, staff_row(2, "Max Horn", MAX), sync=False, update=False)
    assert (people_counts(view)[:3], ("account-not-changed", "ida") in warnings_of(view)) == ((1, 0, 0), True)
    assert account_summaries(node) == before | {"max": ("Max Horn", MAX, ("sales",), False)}
    body = {"what": "people", "csv": HEAD, "sync": True, "update": False}
    await expect_problem(await node.post(IMPORT, body, node.importer), 422, "invalid-body")


@pytest.mark.slow
async def test_staff_list_token_imports_and_invites_without_a_second_factor(node, cron_token):
    assert (
        people_counts(await sync_list(node, staff_row(), staff_row(2, "Max Horn", MAX), adopt=True))[0] == 1
    )
    assert sorted(await invite_people(node, cron_token)) == [
        "max",
        *(f"other{number}" for number in range(6)),
    ]
    await expect_problem(await node.post(INVITE_PEOPLE, {}, node.wide), 403, "step-up-needed")


async def test_staff_list_token_cannot_make_or_take_over_an_administrator(node, cron_token):
    ida = id_by_login(node, "ida")
    assert warnings_of(await sync_list(node, staff_row(address=NEW_ADDRESS))) == [
        ("administrator-address", "ida")
    ]
    assert account_summaries(node)["ida"][1] == ""
    await expect_problem(await node.post(INVITE_PEOPLE, {"user_ids": [ida]}, cron_token), 403, "forbidden")
    for path, body in (
        (f"{USERS}/{id_by_login(node, 'other1')}/promote", {}),
        (f"{USERS}/{ida}/reset-password", {}),
        ("/api/v1/admin/invitations", {"role": "admin"}),
        (IMPORT, {"what": "seats", "csv": "seat\nA9"}),
        (IMPORT_JOBS, {"what": "bookings", "size": 1}),
    ):
        await expect_problem(await node.post(path, body, cron_token), 403, "not-in-scope")
    others_job = await create_job(node, node.wide, b"x", dry_run=True)
    await expect_problem(await node.post(f"{others_job}/start", {}, cron_token), 421, "job-not-here")


async def test_staff_list_token_gives_a_joined_administrator_no_address(node, cron_token):
    view = await import_with_answers(node, f"login,email\nalice,{NEW_ADDRESS}", "same")
    assert (warnings_of(view), account_summaries(node)["alice"][1]) == (
        [("administrator-address", "alice")],
        "",
    )


@pytest.mark.slow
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
    assert people_counts(await import_table(node, "people", staff_table(*range(200)), dry=True))[0] == 200
    assert (sum(steps), max(steps)) == (400, ROWS_A_TURN)


@pytest.mark.slow
async def test_manuals_cron_line_imports_and_invites_where_second_factors_are_required(
    node, cron_token, tmp_path, monkeypatch
):
    manual = (Path(__file__).parents[3] / "docs/integrating/import.md").read_text()
    arguments = re.search(r"^0 6 .* deskraft (import .*)$", manual, re.MULTILINE)[1]
    arguments = re.sub(r"/\w+/\w+/", f"{tmp_path}/", arguments).split()
    (tmp_path / "staff.csv").write_text(HEAD + OTHERS + staff_row() + staff_row(2, "Max Horn", MAX))
    monkeypatch.setenv("DESKRAFT_TOKEN", cron_token)
    result = await asyncio.to_thread(Shell(tmp_path, str(node.client.make_url(""))), *arguments)
    assert (result.exit_code, "--scope admin:staff-list" in manual) == (0, True), result.output
    assert id_by_login(node, "max") in node.replica.state.registration.by_account
