"""Browser tests of setting up an office from an empty cluster and a CSV staff list, within a budget of user actions."""

import csv
import io
from pathlib import Path

import pytest
import pytest_asyncio
import yaml

from deskraft.demo import SAMPLE
from tests.api.conftest import PASSWORD
from tests.api.support.delivery import open_mail_sink
from tests.api.support.invitations import STAFF, import_people
from tests.browser.assertions import expect
from tests.browser.booking import open_day
from tests.browser.owners import MONDAY
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll, log_in
from tests.browser.support.first_run import expect_step, managed_spaces, new_cluster, visit, visit_as_admin

MAX_ACTIONS = 35
NAMES = ("Ada", "Boris", "Carla", "Dmitri", "Elena", "Farid", "Greta", "Hugo", "Ines", "Jonas")
TEN_PEOPLE = "First name,Last name,Email,Team\n" + "".join(
    f"{name},Berg,{name.lower()}@example.com,{'Sales' if number % 2 else 'Design'}\n"
    for number, name in enumerate(NAMES)
)
# Counts each click and each edited field. Counting inside the page includes actions taken by test helpers.
COUNT_ACTIONS = """() => {
  window.actions = 0;
  let filled = null;
  addEventListener("click", (event) => { if (event.isTrusted && event.detail) window.actions += 1; }, true);
  addEventListener("input", ({ target }) => {
    if (target !== filled && !["checkbox", "radio"].includes(target.type)) window.actions += 1;
    filled = target;
  }, true);
}"""


@pytest_asyncio.fixture(loop_scope="session")
async def empty_cluster(replica, tmp_path, node_port):
    document = yaml.safe_load(SAMPLE.read_text())
    document["bootstrap"]["spaces"] = []
    (tmp_path / "cluster.yml").write_text(yaml.safe_dump(document))
    async with new_cluster(replica, tmp_path / "cluster.yml", node_port) as node:
        yield node


async def choose_file(page, text):
    await page.locator("input[type=file]").set_input_files(
        {"name": "staff.csv", "mimeType": "text/csv", "buffer": text.encode()}
    )


async def next_step(page, name):
    await page.locator("#setup-next").click()
    await expect_step(page, name)


async def set_up_office(page):
    """Complete the setup wizard, import and invite ten people, and return the rows of the downloaded CSV of personal links."""
    await expect_step(page, "name")
    await page.locator("[name=name]").fill("Harbour Office")
    await next_step(page, "hours")
    await next_step(page, "desks")
    await page.locator("[name=seats]").fill("A1-A20")
    await page.locator("[data-act=addFloor]").click()
    await page.locator("[name=seats]").last.fill("B1-B20")
    await page.locator("[name=rooms]").last.fill("Room 1-2")
    await next_step(page, "plan")
    await next_step(page, "rules")
    await next_step(page, "people")
    ticks = await page.locator(".setup-steps li").evaluate_all(
        "(steps) => steps.map((step) => step.dataset.done)"
    )
    assert ticks == ["true", "true", "true", "false", "true", "false"], "the plan was skipped"
    await choose_file(page, TEN_PEOPLE)
    await expect(page.get_by_label("Create the missing groups: Design, Sales")).to_be_checked()
    await page.get_by_role("button", name="Import", exact=True).click()
    await page.get_by_role("button", name="Invite all").click()
    async with page.expect_download() as download:
        await page.locator("[data-act=sheet]").click()
    await page.locator("dialog button.main").click()
    await next_step(page, "done")
    sheet = Path(await (await download.value).path()).read_text("utf-8-sig")  # noqa: ASYNC240 - The file has only a few lines.
    return list(csv.DictReader(io.StringIO(sheet)))


async def test_office_setup_from_empty_cluster_takes_at_most_35_actions(empty_cluster, open_page):
    page = await visit(empty_cluster, open_page)
    await page.evaluate(COUNT_ACTIONS)
    await log_in(page, "admin", PASSWORD)
    sheet = await set_up_office(page)
    await page.get_by_role("link", name="See people").click()
    await page.get_by_role("link", name="Ada Berg").click()
    await page.locator("[data-act=assign]").click()
    await page.locator("dialog [name=seat]").select_option("B3")
    await page.locator("dialog button.main").click()
    await expect(page.locator(".person-desks")).to_contain_text("B3")
    await assert_accessible(page)
    await page.locator("main nav").get_by_role("link", name="People").first.click()
    await expect(page.locator("[data-person] .chip", has_text="Invited")).to_have_count(10)
    await page.get_by_role("link", name="Boris Berg").click()
    await page.locator("[data-act=grant]").click()
    await page.locator("dialog [name=amount]").fill("10")
    await page.locator("dialog button.main").click()
    await expect(page.locator(".person-passes")).to_contain_text("10 desk days")
    assert 25 <= await page.evaluate("actions") <= MAX_ACTIONS

    (space,) = await managed_spaces(empty_cluster)
    seats = [(seat["floor"], bool(seat.get("capacity"))) for seat in space["seats"]]
    assert sorted(seats) == [("1", False)] * 20 + [("2", False)] * 20 + [("2", True)] * 2
    await page.evaluate("(hash) => { location.hash = hash; }", f"#/admin/space?id={space['id']}")
    await expect(page.locator("tr[data-seat=B3]")).to_contain_text("Floor 2")
    await expect(page.locator("tr[data-seat=B3]").get_by_role("link")).to_have_text("Ada Berg")

    assert [row["Username"] for row in sheet] == [name.lower() for name in NAMES]
    link = "#" + sheet[2]["Personal link"].partition("#")[2]
    carla = await visit(empty_cluster, open_page, link, device="phone")
    await carla.locator("main [name=new]").fill(PASSWORD)
    await assert_accessible(carla)
    await carla.locator("main button[type=submit]").click()
    await expect(carla.locator("#account")).to_be_visible()
    await carla.wait_for_url(lambda url: "#/book" in url)  # Joining opens Book only after the log-in.
    await open_day(carla, space["id"], MONDAY)
    await carla.locator("[data-state=free]").first.click()
    async with carla.expect_response(lambda response: response.url.endswith("/api/v1/bookings")) as booked:
        await carla.locator(".book-bar button.main").click()
    assert (await booked.value).status == 201

    later = await visit(empty_cluster, open_page, link)
    await expect(later.locator("main")).to_contain_text("no longer valid")
    await log_in(later, "Carla@example.com", PASSWORD)


@pytest.mark.parametrize(
    ("language", "device"), [pytest.param("en", "desktop", marks=pytest.mark.nightly), ("ru", "phone")]
)
async def test_people_screen_imports_staff_and_resends_invitation(empty_cluster, open_page, language, device):
    node = empty_cluster
    await open_mail_sink(node)
    page = await visit_as_admin(node, open_page, "#/admin/people", language=language, device=device)
    await page.locator("[data-import=people]").first.click()
    await choose_file(page, STAFF)
    await page.locator("[name=create_groups]").uncheck()
    await expect(page.locator("[data-code=cells-ignored]")).to_be_visible()
    await assert_accessible(page)
    await page.locator(".table-report button.main").click()
    await page.locator("[data-newcomers] [data-act=invite]").click()
    await expect(page.locator("[data-newcomers] [data-act=again]")).to_be_visible()
    state = node.replica.state
    first_ids = set(state.registration.invitations)
    assert (len(first_ids), state.accounts.groups) == (3, {})
    await page.go_back()
    await page.locator("[data-person=oleg] [data-act=invite]").click()
    await expect(page.locator(".toast", has_text="1")).to_be_visible()
    assert len(first_ids & set(state.registration.invitations)) == 2
    assert {invitation.language for invitation in state.registration.invitations.values()} == {language}
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)


async def test_person_page_changes_email_address_and_groups(empty_cluster, open_page):
    node = empty_cluster
    await import_people(node, await node.admin())
    oleg = node.replica.state.user_by_login_key("oleg")
    page = await visit_as_admin(node, open_page, f"#/admin/people?id={oleg.id}")
    await page.get_by_role("button", name="Change email address").click()
    await page.locator("dialog [name=email]").fill("jo@example.com")
    await page.locator("dialog button.main").click()
    await expect(page.locator("dialog [role=alert]")).to_contain_text("another account")
    await page.locator("dialog [name=email]").fill("titov@example.com")
    await page.locator("dialog button.main").click()
    await expect(page.locator(".person-account")).to_contain_text("titov@example.com")
    await page.locator("[data-act=leave]").click()
    await expect(page.locator(".person-groups li")).to_have_count(0)
    await page.locator("[data-act=join]").click()
    await page.locator("dialog button.main").click()
    await expect(page.locator(".person-groups li")).to_contain_text("Research")


@pytest.mark.parametrize(
    ("language", "device"), [pytest.param("en", "desktop", marks=pytest.mark.nightly), ("ru", "phone")]
)
async def test_import_screen_asks_about_columns_and_counts_rows_that_are_not_staff(
    empty_cluster, open_page, language, device
):
    page = await visit_as_admin(
        empty_cluster, open_page, "#/admin/import?what=people", language=language, device=device
    )
    await page.locator("[name=sync]").check()
    await choose_file(
        page,
        "Name,Contact,Office,userType,On payroll status\n"
        "Ida Falk,i@example.net,ida@example.com,Member,Active\n"
        "Max Horn,m@example.net,max@example.com,Member,Terminated\n"
        "Vera Lind,v@example.net,vera@example.org,Guest,Active\n",
    )
    await page.locator("[name=answer-column-email]").select_option(label="Office")
    await page.locator("[name=answer-leavers-onpayrollstatus]").select_option("status")
    for count in ("added", "guest", "leaver"):
        await expect(page.locator(f"[data-count={count}]")).to_contain_text("1")
    await assert_no_sideways_scroll(page)
    async with page.expect_request("**/admin/import") as sent:
        await page.locator("[data-act=import]").click()
    assert (await sent.value).post_data_json["adopt"]
    await expect(page.locator("[data-newcomers]")).to_be_visible()
    assert list(empty_cluster.replica.state.notifications.by_address) == ["ida@example.com"]


@pytest.mark.parametrize(
    ("language", "device"), [pytest.param("en", "desktop", marks=pytest.mark.nightly), ("ru", "phone")]
)
async def test_import_screen_lets_a_doubtful_row_wait_and_takes_the_answer_later(
    empty_cluster, open_page, language, device
):
    node = empty_cluster
    state = node.replica.state
    await import_people(node, await node.admin(), "Name,Email\nIda Falk,falk@example.com\n")
    page = await visit_as_admin(node, open_page, "#/admin/import", language=language, device=device)
    table = "Name,Email\nIvo Falk,falk@example.com\nMax Horn,max@example.com\n"
    await choose_file(page, table)
    await expect(page.locator(".table-questions")).to_contain_text("Ivo Falk")
    await page.locator("[name=hold]").check()
    await expect(page.locator("[data-count=held]")).to_contain_text("1")
    await assert_accessible(page)
    await assert_no_sideways_scroll(page)
    await page.locator("[data-act=import]").click()
    await expect(page.locator("[data-code=ambiguous-match]")).to_be_visible()
    await expect(page.locator("#bell-count")).to_have_text("1")
    assert state.user_by_address("max@example.com")

    await page.reload()
    await choose_file(page, table)
    await page.locator(".table-questions select").select_option("new")
    await page.locator("[data-act=import]").click()
    await expect(page.locator("[data-newcomers]")).to_be_visible()
    assert (state.user_by_address("falk@example.com").display_name, state.held_rows.by_key) == (
        "Ivo Falk",
        {},
    )


@pytest.mark.parametrize(
    ("language", "device"), [pytest.param("en", "desktop", marks=pytest.mark.nightly), ("ru", "phone")]
)
async def test_import_screen_asks_about_another_name_on_a_blocked_account(
    empty_cluster, open_page, language, device
):
    node = empty_cluster
    await import_people(node, await node.admin(), "login,name,blocked\nfalk,Ida Falk,yes\n")
    page = await visit_as_admin(node, open_page, "#/admin/import", language=language, device=device)
    await choose_file(page, "login,name,blocked\nfalk,Ivo Falk,no\n")
    await expect(page.locator("[data-count=held]")).to_contain_text("1")
    await expect(page.locator("[data-act=import]")).to_be_visible()
    await expect(page.locator(".table-questions select")).to_have_value("")
    await page.locator(".table-questions select").select_option("new")
    await expect(page.locator("[data-count=added]")).to_contain_text("1")
