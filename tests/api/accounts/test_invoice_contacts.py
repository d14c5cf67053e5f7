"""The export of people and Month's end's file say how to reach a person, as far as the reader may know."""

import csv
import io

import pytest

from deskraft.api.app import SERVICES
from tests.api.conftest import PASSWORD
from tests.api.support.accounts import register_with_trusted_address, scoped_token
from tests.api.support.bookings import create_booking
from tests.api.support.delivery import open_mail_sink
from tests.api.support.imports import import_table
from tests.api.support.invitations import people_by_login
from tests.api.support.paths import INVITATIONS, NOTIFICATIONS
from tests.api.support.staff_lists import (
    IDA,
    NEW_ADDRESS,
    accept_invitation,
    confirm_idas_address,
    people_counts,
    staff_row,
    sync_list,
)

EXPORT = "/api/v1/admin/export?what=people"
MONTH = "/api/v1/admin/reports/people?from=2026-12-01&to=2026-12-31&format=csv"


async def table(node, path, token):
    response = await node.get(path, token)
    assert response.status == 200, await response.text()
    return (await response.text()).lstrip("\ufeff")


async def row_of(node, login, path, token):
    return next(
        row for row in csv.DictReader(io.StringIO(await table(node, path, token))) if row["login"] == login
    )


@pytest.mark.parametrize("path", [EXPORT, MONTH])
@pytest.mark.parametrize(
    ("scopes", "contact"),
    [((), ("1", IDA)), (("admin:reports", "admin:people"), ("1", IDA)), (("admin:reports",), ("", ""))],
)
async def test_file_has_id_and_address_unless_the_token_lacks_the_scope(node, path, scopes, contact):
    await sync_list(node, staff_row())
    await create_booking(node, await accept_invitation(node, "ida"), starts_at="2026-12-01T10:00:00+03:00")
    token = await scoped_token(node, node.importer, *scopes) if scopes else node.importer
    row = await row_of(node, "ida", path, token)
    assert (row["employee_id"], row["email"], row["groups"].lower()) == (*contact, "sales")


async def join_by_mailed_invitation(node, admin):
    await open_mail_sink(node)
    invitation = await (await node.post(INVITATIONS, {"address": IDA}, admin)).json()
    code = node.client.app[SERVICES].invitation_secrets.new(invitation["id"])
    assert (
        await node.post("/api/v1/auth/register", {"login": "ida", "password": PASSWORD, "invitation": code})
    ).ok
    return (await node.tokens("ida"))["access_token"]


@pytest.mark.parametrize(("version", "shown"), [(10, ""), (11, IDA)])
async def test_invited_address_is_shown_from_rules_version_11_until_its_owner_changes_it(
    node, version, shown
):
    node.replica.state.version = version
    admin = await node.admin()
    token = await join_by_mailed_invitation(node, admin)
    node.replica.state.version = 11
    assert (await node.put(NOTIFICATIONS, {"address": IDA, "language": "ru"}, token)).ok
    assert (await row_of(node, "ida", EXPORT, admin))["email"] == shown
    assert (await people_by_login(node, admin))["ida"]["email"] == (shown or None)
    assert (await node.put(NOTIFICATIONS, {"address": NEW_ADDRESS, "language": "ru"}, token)).ok
    await confirm_idas_address(node, token, NEW_ADDRESS)
    assert (await row_of(node, "ida", EXPORT, admin))["email"] == ""


async def test_address_that_a_member_entered_stays_hidden(node):
    await register_with_trusted_address(node, "bob")
    assert (await row_of(node, "bob", EXPORT, await node.admin()))["email"] == ""


@pytest.mark.parametrize("is_listed", [True, False])
async def test_importing_the_export_changes_nothing(node, is_listed):
    if is_listed:
        await sync_list(node, staff_row())
        await accept_invitation(node, "ida")
        await sync_list(node, staff_row(address=NEW_ADDRESS))
        assert (await row_of(node, "ida", EXPORT, node.importer))["email"] == NEW_ADDRESS
    else:
        await join_by_mailed_invitation(node, await node.admin())
    exported = await table(node, EXPORT, await node.admin())
    view = await import_table(node, "people", exported)
    assert (people_counts(view)[:3], view["warnings"]) == ((0, 0, 0), [])
    assert await table(node, EXPORT, node.importer) == exported
