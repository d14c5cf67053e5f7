"""Browser tests of table import (column mapping, ambiguities, progress) and export."""

import asyncio
import io
import re
from datetime import date, timedelta

import openpyxl

from deskraft.api.core.spreadsheet import with_guards
from tests.api.support.imports import exported_rows, import_table
from tests.api.support.paths import GROUPS, HQ
from tests.browser.assertions import expect
from tests.browser.owners import called
from tests.browser.pages import assert_accessible, assert_no_sideways_scroll
from tests.browser.support.navigation import open_admin_view


async def test_import_preview_lets_user_correct_column_mapping_and_date_format(node, page):
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("bookings")
    await form.locator("[name=space]").select_option("hq")
    table = "Где;Дата;Время;Гость;Цена\nA1;10/03/2031;9:00-11:00;Нина;500\n".encode("cp1251")
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": table}
    )
    await form.get_by_role("button", name="Check the file").click()
    await expect(form.locator("[data-code=column-missing]")).to_be_visible()
    await expect(form.locator("[name=encoding]")).to_have_value("windows-1251")
    await form.locator("[name=column-1]").select_option("seat")
    await expect(form.locator("[data-code=ambiguous-date]")).to_contain_text("Дата")
    await form.locator("[name=date_order]").select_option("mdy")
    await expect(form.locator("tr[data-action=added]")).to_contain_text("2031-10-03 09:00")
    await expect(form.locator("[name=date_order]")).to_be_focused()
    await expect(form).to_contain_text("Ignored columns: Цена.")
    await assert_accessible(page)
    await page.set_viewport_size({"width": 390, "height": 800})
    await assert_no_sideways_scroll(page)
    await form.get_by_role("button", name="Import", exact=True).click()
    await expect(form).to_contain_text("Imported.")

    async with page.expect_download() as download:
        await page.get_by_role("button", name="Download for Excel").click()
    data = (await (await download.value).path()).read_bytes()
    _, row = openpyxl.load_workbook(io.BytesIO(data)).active.values
    assert row[1:3] == ("A1", "2031-10-03T09:00:00+03:00") and "Нина" in row


async def test_import_preview_offers_to_separate_seats_with_one_name(node, page):
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("seats")
    await form.locator("[name=space]").select_option("hq")
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": b"Desk,Wing\n1,East\n1,West\n"}
    )
    await form.get_by_role("button", name="Check the file").click()
    await expect(form.locator("tr[data-action=skipped]")).to_contain_text("has the name of an earlier row")
    await form.locator("[name=answer-same-name]").select_option(label="Import as separate seats")
    await expect(form.locator("tr[data-action=added]")).to_contain_text(["1 (East)", "1 (West)"])


async def test_import_preview_counts_cancelled_bookings_and_one_answer_imports_them(node, page):
    table = "seat,starts,ends,login\nA1,2031-03-10 10:00,2031-03-10 12:00,admin\n"
    await import_table(node, "bookings", table)
    (stored,) = await exported_rows(node, "what=bookings")
    assert (await node.post(f"/api/v1/bookings/{stored['id']}/cancel", {}, node.importer)).ok
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("bookings")
    await form.locator("[name=space]").select_option("hq")
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": table.encode()}
    )
    await form.get_by_role("button", name="Check the file").click()
    await expect(form.locator("[data-count=changed-since]")).to_contain_text("1")
    await expect(form.locator("tr[data-action=skipped]")).to_contain_text("cancelled, moved or ended")
    await form.locator("[name=answer-changed-since]").select_option(label="Import them anyway")
    await expect(form.locator("tr[data-action=added]")).to_contain_text("2031-03-10 10:00")


async def test_import_preview_asks_about_ambiguous_rows_and_shows_warnings(node, page):
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("seats")
    await form.locator("[name=space]").select_option("hq")
    table = b"Desk,Features,Price\nFirst floor,,\nNorth wing,,\nN1,quiet,500\nTotal,,500\n"
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": table}
    )
    await form.get_by_role("button", name="Check the file").click()
    await expect(form.get_by_role("alert")).to_contain_text("more than one way")
    await expect(form.locator("[data-code=column-ignored]")).to_contain_text("500")
    await expect(form.get_by_role("button", name="Import", exact=True)).to_have_count(0)
    await assert_accessible(page)
    await expect(form.get_by_label("What is “North wing”?")).to_have_value("")
    question = form.locator("[name=answer-line-3]")
    await question.select_option("zone")
    await expect(form.locator("tr[data-action=added]")).to_contain_text("North wing")
    await expect(question).to_be_focused()
    await form.get_by_role("button", name="Import", exact=True).click()
    await expect(form).to_contain_text("Imported.")
    seat = node.replica.state.spaces.details_of("hq", "N1")
    assert (seat.floor, seat.zone) == ("First floor", "North wing")


async def test_web_page_escapes_csv_formulas_the_same_way_as_server(unbundled, open_page):
    opened = await open_page(str(unbundled.client.make_url("/")))
    texts = ["=1", "a;=1", "a\t+1", "a, -1", "'@a", "a-1"]
    written = await opened.evaluate(
        """async (texts) => {
            const { csvOf } = await import(new URL("lib/csv.js", document.getElementById("app").src).href);
            return texts.map((each) => csvOf([[each]]));
        }""",
        texts,
    )
    assert [each.rstrip().strip('"') for each in written] == [with_guards(each) for each in texts]


async def test_large_history_import_shows_progress_and_resumes_after_stop(node, page, monkeypatch):
    applying, may_apply, execute = asyncio.Event(), asyncio.Event(), node.replica.execute

    async def held(command, **terms):
        if getattr(command, "part", None) and command.part.is_recorded:
            applying.set()
            await may_apply.wait()
        return await execute(command, **terms)

    monkeypatch.setattr(node.replica, "execute", held)
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("bookings")
    await form.locator("[name=space]").select_option("hq")
    await form.locator("[name=history]").check()
    days = (date(2019, 1, 1) + timedelta(number) for number in range(1_100))
    table = "desk,date,time,login\n" + "".join(f"A1,{day},10:00-12:00,admin\n" for day in days)
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": table.encode()}
    )
    await form.get_by_role("button", name="Check the file").click()
    await form.get_by_role("button", name="Import", exact=True).click(timeout=60_000)
    await applying.wait()
    await expect(form.get_by_role("progressbar")).to_have_attribute("value", "100")
    await expect(form.locator("[name=file]")).to_be_disabled()
    await assert_accessible(page)
    await form.get_by_role("button", name="Stop").click()
    await expect(form).to_contain_text("Import stopped.")

    monkeypatch.undo()
    await form.get_by_role("button", name="Check the file").click()
    await form.get_by_role("button", name="Import", exact=True).click(timeout=60_000)
    await expect(form).to_contain_text("Imported.", timeout=60_000)
    await expect(form.locator("[data-count=added]")).to_contain_text(re.compile("1,?000"))
    assert node.replica.state.archive.mark.rows == 1_100


async def test_unclear_encoding_is_chosen_by_the_names_that_it_gives(node, page):
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    await form.locator("[name=what]").select_option("people")
    table = "login;name\nondrej;Ondřej Dvořák\nvera;Věra Procházková\n".encode("cp1250")
    await form.locator("[name=file]").set_input_files(
        {"name": "a.csv", "mimeType": "text/csv", "buffer": table}
    )
    await form.get_by_role("button", name="Check the file").click()
    await page.set_viewport_size({"width": 390, "height": 800})
    await form.locator("[name=answer-encoding]").select_option(
        label="Ondřej Dvořák … Věra Procházková (windows-1250)"
    )
    await expect(form.locator("tr[data-action=added]").first).to_contain_text("Ondřej Dvořák")
    await assert_no_sideways_scroll(page)


async def test_corrected_file_at_the_same_path_replaces_the_preview(node, page, tmp_path):
    """A file that is passed as bytes always counts as new, so this one is chosen by its path."""
    await open_admin_view(page, "tables")
    form, path = page.locator(".table-import"), tmp_path / "desks.csv"
    await form.locator("[name=what]").select_option("seats")
    await form.locator("[name=space]").select_option("hq")
    for label in ("Wnidow", "Window"):
        path.write_text(f"Desk\n{label}\n", encoding="utf-8")
        await form.locator("[name=file]").set_input_files(path)
        await expect(form.locator("[data-act=import]")).to_have_count(0)
        await form.get_by_role("button", name="Check the file").click()
        await expect(form.locator("tr[data-action=added]")).to_contain_text(label)
    await form.locator("[data-act=import]").click()
    await expect(form).to_contain_text("Imported.")
    assert node.replica.state.spaces.by_id["hq"].seats[-1].label == "Window"


async def test_import_preview_gives_names_and_not_ids(node, page):
    admin = await node.admin()
    await called(node, admin, GROUPS, {"id": "acme-gmbh", "name": "Acme GmbH"})
    await called(node, admin, f"{HQ}/seat-changes", {"add": [{"label": "Стул 1"}]})
    await open_admin_view(page, "tables")
    form = page.locator(".table-import")
    for what, table, name in (
        ("seats", "Desk\nСтул 2\n", "Стул 2"),
        ("bookings", "Desk,Date,Time,Guest\nСтул 1,2026-12-01,9:00-11:00,Nina\n", "Стул 1"),
        ("people", "Login,Groups\nnina,Acme GmbH\n", "Acme GmbH"),
    ):
        await form.locator("[name=what]").select_option(what)
        if what != "people":
            await form.locator("[name=space]").select_option("hq")
        file = {"name": f"{what}.csv", "mimeType": "text/csv", "buffer": table.encode()}
        await form.locator("[name=file]").set_input_files(file)
        await form.get_by_role("button", name="Check the file").click()
        row = form.locator("tr[data-action=added]")
        await expect(row).to_contain_text(name)
        assert not {"hq", "Stul-1", "Stul-2", "acme-gmbh"} & set(await row.locator("td").all_inner_texts())
