"""Tests that a staff list is read in the layouts of real systems, and keeps accounts up to date when it is imported again."""

import pytest
from openpyxl.worksheet.table import Table

from deskraft.client._async_client import Client
from deskraft.statemachine.delivery.notifications.rules import addressee
from deskraft.statemachine.limits import MAX_IMPORTED_UPDATES
from scripts.tools.model.snapshot_roundtrip import differences
from tests.api.conftest import PASSWORD, expect_problem
from tests.api.support.files import workbook
from tests.api.support.imports import import_table, line_errors, questions
from tests.api.support.invitations import invite_people, try_log_in
from tests.api.support.paths import ACCEPT_INVITATION, IMPORT, NOTIFICATIONS, USERS
from tests.api.support.staff_lists import (
    IDA,
    MAX,
    accept_invitation,
    account_summaries,
    blocked_logins,
    confirm_idas_address,
    id_by_login,
    import_with_answers,
    people_counts,
    staff_table,
)


@pytest.mark.parametrize(
    "table",
    [
        "First Name [Required],Last Name [Required],Email Address [Required],Status [READ ONLY],2sv Enrolled [READ ONLY]\n"
        f"Ida,Falk,{IDA},Active,False\nMax,Horn,{MAX},Suspended,True",
        f"Block credential,Display name,User principal name\nFalse,Ida Falk,{IDA}\nTrue,Max Horn,{MAX}",
        f"userPrincipalName,displayName,mail,id,accountEnabled\n{IDA},Ida Falk,,1,True\nm@example.net,Max Horn,{MAX},2,False",
        f"Employee,Contact,Manager,Termination Date\nIda Falk,{IDA},{MAX},25/02/2098\nMax Horn,{MAX},{IDA},01/02/2020",
        f"Name,Email,Status,Employment Status,Marital Status\nIda Falk,{IDA},Active,Full-Time,x\nMax Horn,{MAX},Active,Resigned,y",
        f"Таб. №;ФИО;Связь;Дата увольнения\n007;Ida Falk;{IDA};01.01.0001\n008;Max Horn;{MAX};15.03.2021",
        f"Name,Home email,Office,Remark\nIda Falk,i@example.net,{IDA},\nMax Horn,m@example.net,{MAX},уволен",
        f"ID;Активность;Имя;Фамилия;E-Mail;Последняя активность\n1;Да;Ida;Falk;{IDA};01.01.2020\n2;Нет;Max;Horn;{MAX};",
        f"Сотрудник;Дата увольнения;Состояние;Адрес эл. почты\nIda Falk; .  . ;Отпуск основной;{IDA}\nMax Horn;;Увольнение;{MAX}",
        "Employee ID;First name (legal);Last name (legal);Email;Status changed;Termination date;Termination type\n"
        f"1;Ida;Falk;{IDA};01.01.2020;31.12.2098;Employee quit\n2;Max;Horn;{MAX};01.01.2020;30.06.2020;Employee quit",
        f"Worker,Active Status,Email - Primary Work\nIda Falk,Yes,{IDA}\nMax Horn,No,{MAX}",
        "Legal Name - First Name,Legal Name - Last Name,Manager - Full Name,Email - Work,Active Status,Terminated\n"
        f"Ida,Falk,Max Horn,{IDA},Yes,\nMax,Horn,,{MAX},,Yes",
        f"Worker,Email,Worker Status\nIda Falk (On Leave),{IDA},Leave\nMax Horn (Terminated),{MAX},Terminated",
        f"Физическое лицо.ФИО;Физическое лицо.Email;Работает?\nIda Falk (вн. совм.);{IDA};Да\nMax Horn;{MAX};Нет",
        f"Staff member,Contact,Current?\nIda Falk,'{IDA}',Y\nMax Horn,{MAX}.,N",
        f"Name,Email,Active?\nIda Falk,{IDA},Y\nMax Horn,{MAX},N",
        "version:v1.0\nName [displayName] Required,User name [userPrincipalName] Required,Block sign in [accountEnabled]\n"
        f"Ida Falk,{IDA},No\nMax Horn,{MAX},Yes",
        "Display name,Proxy addresses,User principal name,Block credential\n"
        f"Ida Falk,smtp:if@example.com+SMTP:{IDA}+SIP:if@example.com,if@corp.example.com,False\nMax Horn,,{MAX},True",
        f"user.id,user.firstName,user.lastName,user.email,user.status\nu1,Ida,Falk,{IDA},ACTIVE\nu2,Max,Horn,{MAX},SUSPENDED",
        f"HR full name,HR contact,HR status\nIda Falk,{IDA},Active\nMax Horn,{MAX},Terminated",
        f"Worker,Email,Leave End Date,Termination Date\nIda Falk,{IDA},2020-01-31,\nMax Horn,{MAX},,2020-01-31",
        '<meta charset="UTF-8">\n<table><tr><th>Сотрудник</th><th>E-Mail</th><th>Активность</th></tr>\n'
        f'<tr><td><a href="/1">Ida&nbsp;Falk</a></td><td>{IDA}</td><td>Да</td></tr><TR><TD>Max Horn<TD>{MAX}<TD>Нет</table>',
    ],
)
async def test_export_is_read_and_its_leaver_is_not_invited(node, table):
    view = await import_table(node, "people", table)
    assert (people_counts(view), view["skipped_by_reason"]) == ((1, 0, 0, 0), {"leaver": 1})
    assert account_summaries(node) == {"ida": ("Ida Falk", IDA, (), False)}
    assert list(await invite_people(node, node.importer)) == ["ida"]
    await import_table(node, "people", f"Name,Email\nMax Horn,{MAX}")
    assert people_counts(await import_with_answers(node, table, "block", sync=True))[2] == 1
    assert account_summaries(node) == {
        "ida": ("Ida Falk", IDA, (), False),
        "max": ("Max Horn", MAX, (), True),
    }
    assert people_counts(await import_table(node, "people", table, sync=True)) == (0, 0, 0, 2)


async def test_unknown_status_is_asked_about_once_for_each_value(node):
    table = f"Email,HR status\n{IDA},A\njon@example.com,A\n{MAX},T"
    assert len((await import_table(node, "people", table))["lines"]) == 2
    await import_with_answers(node, table, "stays", "left")
    assert list(account_summaries(node)) == ["ida", "jon"]


@pytest.mark.parametrize(("choice", "staying"), [("stays", ["ida"]), ("left", [])])
async def test_past_leaving_date_of_an_active_person_is_asked_about(node, choice, staying):
    table = f"Email,Contract ends,Status\n{IDA},2020-01-31,Active\n{MAX},2020-01-31,Inactive"
    await import_with_answers(node, table, choice)
    assert list(account_summaries(node)) == staying


async def test_employee_id_survives_a_change_of_number_format(node):
    await import_table(node, "people", f"Employee ID,Name,Email\n007,Ida Falk,{IDA}")
    assert people_counts(
        await import_table(node, "people", f"Employee ID,Name,Email\n7.0,Ida Horn,{MAX}")
    ) == (0, 1, 0, 0)


async def test_empty_cell_of_an_active_column_is_asked_about(node):
    await import_with_answers(
        node, f'"Last name, First name",Email,Active\n"Falk, Ida",{IDA},x\n"Horn, Max",{MAX},', "left"
    )
    assert account_summaries(node) == {"ida": ("Falk, Ida", IDA, (), False)}


@pytest.mark.parametrize("order", [1, -1])
async def test_rows_of_several_employments_are_one_person(node, order):
    rows = [f"1,Ida Falk,{IDA},Sales,2020-06-30", f"2,Ida Falk,{IDA},Design,", f"3,Ida Falk,{IDA},Legal,"]
    table = "Employee ID,Name,Email,Department,Termination Date\n" + "\n".join(rows[::order])
    assert people_counts(await import_table(node, "people", table))[:3] == (1, 0, 0)
    assert people_counts(await import_table(node, "people", table, sync=True))[:3] == (0, 0, 0)
    assert account_summaries(node) == {"ida": ("Ida Falk", IDA, ("design", "legal"), False)}


async def test_bad_address_cells_do_not_refuse_the_list(node):
    table = f"Name,Email\nIda Falk,i@example.net; {IDA}\nMax Horn,#N/A\nJon Berg,ask him"
    view = await import_with_answers(node, table, IDA)
    assert [line["code"] for line in view["warnings"]] == ["invalid-email"]
    assert [account[1] for account in account_summaries(node).values()] == [IDA, "", ""]
    assert people_counts(await import_table(node, "people", table)) == (0, 0, 0, 3)


async def test_department_headings_are_asked_about_and_can_become_groups(node):
    await import_with_answers(
        node, f"Name,Email\nBlue Sky,\nIda Falk,{IDA}\nDeep Sea,\nMax Horn,{MAX}", "team", "skip"
    )
    assert account_summaries(node) == {
        "ida": ("Ida Falk", IDA, ("blue-sky",), False),
        "max": ("Max Horn", MAX, (), False),
    }


async def test_department_heading_with_a_head_count_is_asked_about(node):
    await import_with_answers(
        node, f"Сотрудник;Ставок;Email\nСклад;1,5;\nIda Falk;1;{IDA}\nИтого;1,5;", "team"
    )
    assert account_summaries(node) == {"ida": ("Ida Falk", IDA, ("sklad",), False)}


@pytest.mark.parametrize("heading", [",Former employees:,,", "Уволенные,,,", ",,,Status: Terminated"])
async def test_people_under_a_heading_of_leavers_get_no_account(node, heading):
    rows = f"1,Ida Falk,{IDA},\n{heading}\n2,Max Horn,{MAX},\nSales,,,\n3,Jon Berg,jon@example.com,"
    await import_table(node, "people", f"No,Name,Email,Status\n{rows}")
    assert (list(account_summaries(node)), blocked_logins(node)) == (["ida", "jon"], [])


@pytest.mark.parametrize(
    ("heading", "answers", "groups", "asked"),
    [
        ("Department", {}, ("sales-emea",), [("commas", ["one", "several"])]),
        ("Department", {"commas": "several"}, ("emea", "sales"), []),
        ("Teams", {}, ("emea", "sales"), []),
    ],
)
async def test_comma_in_a_department_does_not_silently_make_two_groups(node, heading, answers, groups, asked):
    table = f'Email,{heading}\n{IDA},"Sales, EMEA"'
    view = await import_table(node, "people", table, answers=answers)
    assert (account_summaries(node)["ida"][2], questions(view["warnings"])) == (groups, asked)
    assert people_counts(await import_table(node, "people", table)) == (0, 0, 0, 1)


async def test_account_with_an_alias_of_the_mailbox_is_asked_about(node):
    await import_table(node, "people", f"Name,Email\nIda Falk,{IDA}")
    await import_with_answers(
        node, f"Name,Proxy addresses\nIda Horn,SMTP:horn@example.com+smtp:{IDA}", "same"
    )
    assert account_summaries(node) == {"ida": ("Ida Horn", "horn@example.com", (), False)}


@pytest.mark.parametrize("heading", ["Email", "Login"])
async def test_new_hire_with_a_leavers_first_name_and_address_does_not_get_their_account(node, heading):
    head = f"Name,{heading},Status\n"
    await import_table(node, "people", f"{head}Max Horn,{MAX},Active")
    await import_with_answers(node, f"{head}Max Horn,{MAX},Terminated", "block")
    table = f"{head}Max Berg,{MAX},Active"
    (held,) = (await import_table(node, "people", table))["held"]
    assert people_counts(await import_table(node, "people", table, answers={held["question"]: "new"})) == (
        1,
        0,
        0,
        0,
    )
    assert people_counts(await import_table(node, "people", f"{table}\nMax Horn,{MAX},Terminated")) == (
        0,
        0,
        0,
        2,
    )
    assert list(account_summaries(node).values()) == [
        ("Max Horn", "", (), True),
        ("Max Berg", MAX, (), False),
    ]


@pytest.mark.parametrize("has_joined", [False, True])
async def test_one_list_blocks_a_leaver_and_passes_their_address_on(node, has_joined):
    head = "Name,Email,Status\n"
    await import_table(node, "people", f"{head}Max Horn,{MAX},Active")
    if has_joined:
        await accept_invitation(node, "max")
    table = f"{head}Max Horn,{MAX},Terminated\nMax Berg,{MAX},Active"
    await import_table(node, "people", table, answers={"block-1": "block"})
    assert account_summaries(node) == {
        "max": ("Max Horn", "", (), True),
        "max2": ("Max Berg", MAX, (), False),
    }
    assert people_counts(await import_table(node, "people", table, sync=True)) == (0, 0, 0, 2)
    assert differences(node.replica.state) == []


async def test_employee_id_and_name_outrank_an_address_that_another_account_has(node):
    table = f"Employee ID,Name,Email,Status\n2,Max Berg,{MAX},Active\n1,Max Horn,{MAX},Terminated"
    await import_table(node, "people", f"Employee ID,Name,Email\n1,Max Horn,{MAX}")
    await import_with_answers(node, table, "block")
    assert people_counts(await import_table(node, "people", table)) == (0, 0, 0, 2)


async def test_leaver_who_returns_a_year_later_logs_in_to_the_same_account(node):
    await import_table(node, "people", staff_table(*range(6)))
    await accept_invitation(node, "person0")
    await import_table(node, "people", staff_table(*range(1, 6)), sync=True)
    assert await try_log_in(node, "person0@example.com") != "person0"
    node.replica.advance(365 * 86_400)
    node.importer = await node.admin()
    assert people_counts(await import_table(node, "people", staff_table(*range(6)), sync=True)) == (
        0,
        1,
        0,
        5,
    )
    assert await try_log_in(node, "person0@example.com") == "person0"


async def test_corrected_address_keeps_the_account_and_ends_the_old_link(node):
    await import_table(node, "people", f"Name,Email\nIda Falk,ida@exmaple.com\nMax Horn,{MAX}")
    code = (await invite_people(node, node.importer))["ida"]["code"]
    table = f"Name,Email\nMax Horn,other.max@example.com\nIda Falk,{IDA}\nMax Horn,{MAX}"
    assert people_counts(await import_with_answers(node, table, "same")) == (1, 1, 0, 1)
    assert account_summaries(node)["ida"][1] == IDA
    await expect_problem(
        await node.post(ACCEPT_INVITATION, {"code": code, "password": PASSWORD}), 403, "invitation-ended"
    )


async def test_account_follows_its_employee_id_and_keeps_groups_added_by_hand(node):
    head = "Employee number,Name,Email,Department\n"
    await import_table(node, "people", f"{head}007,Ida Falk,{IDA},Sales")
    await node.post("/api/v1/admin/groups", {"id": "chess", "name": "Chess"}, node.importer)
    await node.post("/api/v1/admin/groups/chess/members", {"add": [id_by_login(node, "ida")]}, node.importer)
    table = f"{head}7,Ida Horn,horn@example.com,Design"
    (row,) = (await import_table(node, "people", table, dry=True))["preview"]
    assert row["before"] == {"email": IDA, "display_name": "Ida Falk", "groups": "chess, sales"}
    assert people_counts(await import_table(node, "people", table)) == (0, 1, 0, 0)
    assert people_counts(await import_table(node, "people", "login\nida")) == (0, 0, 0, 1)
    assert account_summaries(node) == {"ida": ("Ida Horn", "horn@example.com", ("chess", "design"), False)}
    assert differences(node.replica.state) == []


async def test_id_column_that_only_numbers_the_rows_does_not_swap_people(node):
    await import_table(node, "people", f"ID,Name,Email\n1,Ida Falk,{IDA}\n2,Max Horn,{MAX}")
    await import_table(
        node, "people", f"ID,Name,Email\n1,Jon Berg,jon@example.com\n2,Ida Falk,{IDA}\n3,Max Horn,{MAX}"
    )
    assert [account[0] for account in account_summaries(node).values()] == [
        "Ida Falk",
        "Max Horn",
        "Jon Berg",
    ]
    view = await import_table(node, "people", "ID,Name,Email\n1,Jon Neu,neu@example.com")
    assert [line["code"] for line in view["lines"]] == ["ambiguous-match"]


@pytest.mark.parametrize("is_blocked", [0, 1])
async def test_new_hire_with_a_leavers_address_gets_a_new_account(node, is_blocked):
    head = "Employee ID,Name,Email,Status\n1,Max Horn,max@example.com,Terminated\n"
    await import_table(node, "people", head.replace("Terminated", "Active"))
    await import_with_answers(node, head, "block", dry=not is_blocked)
    table = f"{head}2,Max Berg,{MAX},Active"
    assert people_counts(await import_table(node, "people", table, answers={"block-1": "block"})) == (
        1,
        0,
        1 - is_blocked,
        is_blocked,
    )
    assert account_summaries(node) == {
        "max": ("Max Horn", "", (), True),
        "max2": ("Max Berg", MAX, (), False),
    }
    assert people_counts(await import_table(node, "people", table)) == (0, 0, 0, 2)


@pytest.mark.slow
async def test_sync_blocks_only_missing_imported_people_and_lifts_only_its_own_blocks(node):
    await node.register("walk.in")
    await import_table(node, "people", staff_table(*range(10)))
    await node.post(f"{USERS}/{id_by_login(node, 'person1')}/block", {}, node.importer)
    assert people_counts(await import_table(node, "people", staff_table(*range(1, 10)))) == (0, 0, 0, 9)
    preview = await import_table(node, "people", staff_table(*range(1, 11)), sync=True, dry=True)
    assert (people_counts(preview), blocked_logins(node)) == ((1, 0, 1, 9), ["person1"])
    assert people_counts(await import_table(node, "people", staff_table(*range(1, 11)), sync=True)) == (
        1,
        0,
        1,
        9,
    )
    assert people_counts(await import_table(node, "people", staff_table(0))) == (0, 0, 0, 1)
    assert blocked_logins(node) == ["person0", "person1"]
    assert people_counts(await import_table(node, "people", staff_table(*range(11)), sync=True)) == (
        0,
        1,
        0,
        10,
    )
    assert blocked_logins(node) == ["person1"]


async def test_blocking_over_a_fifth_needs_confirmation_of_that_number(node):
    await import_table(node, "people", staff_table(*range(10)))
    assert people_counts(await import_table(node, "people", staff_table(*range(8)), sync=True, dry=True)) == (
        0,
        0,
        2,
        8,
    )
    refused = await import_table(
        node, "people", staff_table(*range(7)), sync=True, answers={"block-4": "block"}
    )
    assert (questions(refused["lines"]), blocked_logins(node)) == ([("block-3", ["block"])], [])
    assert people_counts(await import_with_answers(node, staff_table(*range(7)), "block", sync=True)) == (
        0,
        0,
        3,
        7,
    )


async def test_list_that_blocks_every_administrator_is_refused(node):
    await import_table(node, "people", "login\nida")
    assert (await node.post(f"{USERS}/{id_by_login(node, 'ida')}/promote", {}, node.importer)).ok
    view = await import_table(node, "people", "login,status\nadmin,Terminated", sync=True)
    assert ([line["code"] for line in view["lines"]], blocked_logins(node)) == (["last-administrator"], [])


@pytest.mark.slow
async def test_client_synchronises_many_changes_as_a_job(node, small_parts):
    count = MAX_IMPORTED_UPDATES + 20
    head = "Employee ID,Name,Email\n"
    rows = [f"E{number},Person {number},person{number}@example.com\n" for number in range(count)]
    await import_table(node, "people", head + "".join(rows))
    async with Client(str(node.client.make_url("")), token=node.importer) as client:
        result = await client.import_table(
            "people", head + "".join(rows[2:]).replace("Person", "Dr"), sync=True
        )
    assert (result.added, result.changed, result.left) == (0, count - 2, 2)
    assert blocked_logins(node) == ["person0", "person1"]


@pytest.mark.parametrize(
    ("what", "table"),
    [
        ("bookings", "Desk,Date,Start,End,User\nA1,2031-03-10,09:00,17:00,IDA@example.com"),
        ("bookings", f"Desk,Date,Start,End,Name,Contact\nA1,2031-03-10,09:00,17:00,Ida,{IDA}"),
        (
            "bookings",
            f',User,Area,Space,Enter,Leave,\n,{IDA},hq,A1,"03/13/2031, 9:00 AM","03/13/2031, 5:00 PM",',
        ),
        ("assignments", f"Desk,Email\nA1,{IDA}"),
        ("assignments", f"Desk,Holder\nA1,Ida <{IDA}>"),
        ("passes", f"Address,Balance\n{IDA},10"),
    ],
)
async def test_every_table_knows_people_by_address(node, what, table):
    await import_table(node, "people", f"Name,Email\nIda Falk,{IDA}")
    (row,) = (await import_table(node, what, table, dry=True))["preview"]
    assert (row["action"], row["values"]["login"]) == ("added", "ida")


async def test_no_heading_decides_the_order_of_day_and_month(node):
    table = "User,Reference Number,Start,End,Resource\nIda,X1,01/05/2031 09:00,01/05/2031 17:00,A1"
    assert [line["code"] for line in (await import_table(node, "bookings", table))["lines"]] == [
        "ambiguous-date"
    ]


@pytest.mark.system
async def test_totals_row_of_an_excel_table_is_skipped(node):
    def mark(sheet):
        sheet.add_table(Table(displayName="Desks", ref="A1:B4", totalsRowCount=1))

    file = workbook(["Desk", "Capacity"], ["C1", 1], ["C2", 1], [2, 2], change=mark)
    view = await import_table(node, "seats", file, dry=True)
    assert [row["reason"] or row["values"]["seat"] for row in view["preview"]] == ["C1", "C2", "total"]


def exemptions(view):
    return [line["line"] for line in view["warnings"] if line["code"] == "books-without-passes"]


async def test_seat_import_keeps_a_zones_spelling_and_asks_before_leaving_a_paid_zone(office):
    await import_table(office.node, "seats", "Desk,Zone\nA1,Founders\nA2,Founders")
    await office.set(
        policy={"passes_required": False},
        zone_rules=[{"zone": "Founders", "groups": [], "passes_required": True}],
    )
    table = "Desk,Zone\nA1,founders\nA2,\nA9,FOUNDERS"
    assert line_errors(await import_table(office.node, "seats", table)) == [(3, "loses-zone-rules")]
    view = await import_table(office.node, "seats", table, dry=True, answers={"zone-rules": "change"})
    assert [row["values"].get("zone") for row in view["preview"]] == ["Founders", None, "Founders"]
    assert exemptions(view) == []


async def test_people_import_warns_of_a_group_that_books_without_passes(office):
    await import_table(office.node, "people", "login,team\nida,Flat")
    await office.set(group_policies=[{"group": "flat", "policy": {"passes_required": False}}])
    view = await import_table(office.node, "people", "login,team\nida,Flat\nalice,Flat\nmax,Flat\njon,Sales")
    assert exemptions(view) == [3, 4]


async def test_confirmed_address_follows_the_list_once_its_owner_confirms_the_new_one(node):
    head, new, own = "Employee ID,Name,Email\n7,Ida Falk,", "falk@example.com", "ida@example.net"
    await import_table(node, "people", head + IDA)
    token, state = await accept_invitation(node, "ida"), node.replica.state
    await node.put(NOTIFICATIONS, {"address": IDA, "language": "ru", "remind_minutes": 30}, token)
    for address in ("typo@example.com", IDA):
        assert people_counts(await import_table(node, "people", head + address)) == (0, 1, 0, 0)
    assert not state.notifications.settings[id_by_login(node, "ida")].unconfirmed
    assert people_counts(await import_table(node, "people", head + new)) == (0, 1, 0, 0)
    mailed = [addressee(state, row[:2], row[2]) for row in state.feed.after((state.index, -1), 10)]
    assert [(to.address, to.language, to.remind_minutes) for to in mailed if to] == [(new, "ru", 30)]
    assert people_counts(await import_table(node, "people", head + new)) == (0, 0, 0, 1)
    assert [await try_log_in(node, address) for address in (IDA, new)] == ["ida", 401]
    await confirm_idas_address(node, token, new)
    assert [await try_log_in(node, address) for address in (IDA, new)] == [401, "ida"]
    assert account_summaries(node)["ida"][1] == new
    await node.put(NOTIFICATIONS, {"address": own, "language": "ru"}, token)
    await confirm_idas_address(node, token, own)
    view = await import_table(node, "people", head + new)
    assert (people_counts(view), view["warnings"], differences(state)) == ((0, 0, 0, 1), [], [])


async def test_unblocked_leaver_does_not_share_the_address_of_a_new_hire(node):
    head = "Employee ID,Name,Email,Status\n"
    await import_table(node, "people", f"{head}1,Max Horn,{MAX},Active\n2,Max Berg,,Active")
    await import_with_answers(node, f"{head}1,Max Horn,{MAX},Terminated", "block")
    assert people_counts(await import_table(node, "people", f"{head}2,Max Berg,{MAX},Active")) == (0, 1, 0, 0)
    await node.post(f"{USERS}/{id_by_login(node, 'max')}/unblock", {}, node.importer)
    assert blocked_logins(node) == []
    assert node.replica.state.user_by_address(MAX).display_name == "Max Berg"


async def test_sync_does_not_block_a_self_registered_account_that_only_a_sheet_named(node):
    await node.register("walk.in")
    await import_table(node, "people", "login,name\nwalk.in,Walk In\nida,Ida Falk")
    assert people_counts(await import_table(node, "people", "login\nida", sync=True)) == (0, 0, 0, 1)


async def test_list_from_rules_version_4_is_continued_under_version_5(node):
    node.replica.state.version = 4
    head = "Employee ID,Name,Email,Department,Status\n"
    rows = f"1,Ida Falk,{IDA},Sales,Active\n2,Max Horn,{MAX},Sales,Terminated\n3,Jon Berg,jon@example.com,Sales,Active"
    assert people_counts(await import_table(node, "people", head + rows)) == (2, 0, 0, 0)
    assert people_counts(await import_table(node, "people", head + rows.replace("Sales", "Design"))) == (
        0,
        0,
        0,
        2,
    )
    body = {"what": "people", "csv": head + rows, "sync": True}
    await expect_problem(await node.post(IMPORT, body, node.importer), 409, "not-yet")
    node.replica.state.version = 5
    view = await import_with_answers(node, f"{head}1,Ida Falk,{IDA},Design,Active", "block", sync=True)
    assert (people_counts(view), blocked_logins(node)) == ((0, 1, 1, 0), ["jon"])
    assert [line["code"] for line in view["warnings"]] == ["groups-kept"]
    assert account_summaries(node)["ida"][2] == ("design", "sales")


async def test_erasure_removes_what_the_list_said(node):
    await import_table(node, "people", f"Employee ID,Name,Email\nE-4711,Ida Falk,{IDA}")
    user_id, state = id_by_login(node, "ida"), node.replica.state
    assert "E-4711" in repr(state.accounts.statuses)
    assert (await node.delete(f"{USERS}/{user_id}", node.importer)).ok
    remains = repr((state.accounts.statuses, state.notifications.settings, state.feed.after((0, 0), 1000)))
    assert "E-4711" not in remains and IDA not in remains


async def test_long_address_finds_its_account(node):
    address = f"{'a' * 60}@research.example.com"
    await import_table(node, "people", f"Login,Email\nida,{address}")
    page = await (await node.get(f"{USERS}?search={address}", await node.admin())).json()
    assert [user["login"] for user in page["items"]] == ["ida"]


@pytest.mark.parametrize("span", ["colspan=2", 'ROWSPAN="12"'])
async def test_html_table_with_merged_cells_is_refused(node, span):
    table = f"<table><tr><td>Name<td>Group<td>Email<tr><td {span}>Ida Falk<td>{IDA}</table>"
    assert "unsupported-file" in str(await import_table(node, "people", table))
    assert account_summaries(node) == {}
