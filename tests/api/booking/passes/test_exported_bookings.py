"""Bookings that Deskraft's own export marks as paid spend no passes in another cluster."""

import pytest

from tests.api.support.imports import import_table, run_job
from tests.api.support.paths import EXPORT

# The cancelled booking stands for one of another cluster, so the import must not skip its row.
AGAIN = {"answers": {"changed-since": "again"}}


async def cancelled_export(office):
    """Export one paid booking, and cancel it, which refunds its pass. Return the file and the booking's id."""
    await office.grant(10)
    path = await office.book(2)
    table = await (await office.node.get(f"{EXPORT}?what=bookings", office.admin)).text()
    await office.post(f"{path}/cancel", token=office.alice)
    return table, path.rpartition("/")[2]


@pytest.mark.parametrize(
    "send", [import_table, lambda node, what, table, **more: run_job(node, table, what, **more)]
)
async def test_only_rows_that_are_not_marked_as_paid_spend_passes(office, send):
    table, booking_id = await cancelled_export(office)
    heading, paid = table.replace(booking_id, "of-another-cluster").splitlines()
    unpaid = paid.replace(office.day(2), office.day(3)).removesuffix("yes") + "no"
    await send(office.node, "bookings", "\n".join((heading, paid, unpaid)), **AGAIN)
    assert len((await office.get("/api/v1/bookings?status=confirmed"))["items"]) == 2
    assert await office.left() == 9


async def test_booking_that_this_cluster_has_refunded_is_charged_again(office):
    table, _ = await cancelled_export(office)
    assert (await import_table(office.node, "bookings", table, **AGAIN))["added"] == 1
    assert await office.left() == 9


@pytest.mark.parametrize(
    ("heading", "mark"), [("passes_paid", "yes"), ("Paid with passes", "1"), ("Оплачено абонементом", "1")]
)
async def test_paid_booking_of_the_front_desks_file_spends_no_passes_elsewhere(office, heading, mark):
    await office.grant(10)
    path = await office.book(2)
    day = f"/api/v1/spaces/hq/day?date={office.day(2)}"
    assert (await office.get(day, office.admin))["items"][0]["passes_paid"]
    table = await (await office.node.get(f"{day}&format=csv", office.admin)).text()
    await office.post(f"{path}/cancel", token=office.alice)
    table = table.replace(path.rpartition("/")[2], "of-another-cluster")
    table = table.replace("passes_paid", heading).replace(",yes", f",{mark}")
    assert (await import_table(office.node, "bookings", table, **AGAIN))["added"] == 1
    assert await office.left() == 10
