"""The notices about lasting failures of background work, on the administration's page and the cluster screen."""

from deskraft.api.app import SERVICES
from deskraft.statemachine.cluster.backups.model import BackupSchedule
from deskraft.wire.failures import BACKUP_PAGE
from tests.api.support.delivery import open_mail_sink, settle_sink
from tests.browser.assertions import expect
from tests.browser.owners import own_screen
from tests.browser.pages import assert_accessible
from tests.browser.support.offices import office_with_admin_alice
from tests.node.support.fakes import FakeBackupHost, backup_schedule

NO_BACKUPS = "Backups are not being made"
NO_EMAILS = "Emails are not being sent"


async def test_administrator_sees_failing_backups_and_mail_until_the_repair(node, open_page, tmp_path):
    await office_with_admin_alice(node)
    host = FakeBackupHost()
    host.state.backup_schedule = [BackupSchedule(60, 2, str(tmp_path / "missing"))]
    backups = node.client.app[SERVICES].backups = backup_schedule(host)
    await backups.turn()
    await open_mail_sink(node)
    await settle_sink(node, "mail", trouble="no connection")
    node.replica.advance(3600)
    page = await own_screen(node, open_page, "admin/spaces")
    warnings = page.locator("[data-warning^=failure]")
    await expect(warnings).to_contain_text([BACKUP_PAGE, "Tell whoever runs your servers."])
    await expect(warnings.locator("h2")).to_have_text([NO_BACKUPS, NO_EMAILS])
    await expect(warnings.locator("> :last-child")).to_contain_text(["Cause: n1: ", "Cause: no connection"])
    await expect(page.locator(".setup-checklist[open]")).to_be_visible()
    await expect(warnings.first).to_be_visible()
    await assert_accessible(page)

    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator(".cluster-failures > *")).to_have_count(2)
    await settle_sink(node, "mail")
    await expect(warnings).to_contain_text([NO_BACKUPS])
    await expect(warnings).to_have_count(1)


async def test_failing_mail_has_a_notice_and_no_sign_of_health(node, open_page):
    await office_with_admin_alice(node)
    await open_mail_sink(node)
    await settle_sink(node, "mail", trouble="no connection")
    node.replica.advance(3600)
    page = await own_screen(node, open_page, "cluster")
    notice = page.locator(".admin-notice.failure")
    await expect(notice).to_contain_text(NO_EMAILS)
    await expect(notice).to_have_css("display", "grid")  # The administration's styles are not loaded yet.
    await expect(page.locator(".health strong")).to_have_text("Needs attention")
    await expect(page.locator(".health")).to_have_attribute("data-health", "worn")

    await notice.get_by_role("link", name="Manage delivery").click()
    await expect(page.locator("[data-sink=mail] .chip.warn")).to_contain_text("failing")
    await expect(notice).to_contain_text(NO_EMAILS)
    await assert_accessible(page)

    await page.get_by_role("link", name="Emails").click()
    await expect(page.locator(".admin-mails")).to_be_visible()
    await expect(notice).to_contain_text(NO_EMAILS)

    await settle_sink(node, "mail")
    await page.evaluate("location.hash = '#/cluster'")
    await expect(page.locator(".health strong")).to_have_text("Healthy")


async def test_sink_that_has_just_begun_to_fail_is_not_called_active(node, open_page):
    await office_with_admin_alice(node)
    await open_mail_sink(node)
    await settle_sink(node, "mail", trouble="no connection")
    page = await own_screen(node, open_page, "admin/webhooks")
    sink = page.locator("[data-sink=mail]")
    await expect(sink.locator(".chip.warn")).to_contain_text("failing")
    await expect(sink).to_contain_text("no connection")
    await expect(page.locator(".failure")).to_have_count(0)
