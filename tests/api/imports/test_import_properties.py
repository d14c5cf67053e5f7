"""Property test: changing any cell of an imported table changes either the stored data or the import report."""

import csv
import io

import pytest

from deskraft.api.imports.plans import Ledger
from deskraft.api.imports.reader.vocabulary import HEADINGS
from tests.api.support.imports import import_table

# Each column has two cells: a valid value, and an alternative with a different meaning.
TABLES = {
    "people": ("people", {
        "Login": ("mstone", "mrock"), "Name": ("Mary", "Maria"), "Surname": ("Stone", "Rock"), "Blocked": ("no", "yes"),
        "Role": ("user", "admin"), "Phone": ("101", "102"),
    }),
    "people with three names": ("people", {
        "Login": ("rob", "bert"), "Full name": ("Bob Smith", "Rob Smith"), "First name": ("Robert", "Roberto"),
        "Last name": ("Smith", "Smyth"), "id": ("1", "2"),
    }),
    "seats": ("seats", {
        "Space": ("hq", "berlin"), "Desk": ("N1", "N2"), "Label": ("Nook", "Niche"), "Zone": ("North", "South"), "Floor": ("1", "2"),
        "Features": ("window", "quiet"), "Kind": ("room", "desk"), "Capacity": ("4", "6"), "x": ("10", "20"), "y": ("10", "20"),
        "Status": ("active", "retired"), "Price": ("5", "6"),
    }),
    "bookings": ("bookings", {
        "Space": ("hq", "berlin"), "Desk": ("A1", "A2"), "Date": ("2031-02-03", "2031-02-04"), "From": ("10:00", "11:00"),
        "To": ("12:00", "13:00"), "Login": ("alice", "bob"), "Name": ("Alice A", "Bob B"), "Booked by": ("alice", "bob"),
        "Note": ("Call", "Talk"), "Status": ("confirmed", "cancelled"), "Created": ("2026-01-01", "2026-01-02"),
        "checked_in": ("no", "yes"),
    }),
    "bookings with offsets": ("bookings", {
        "Desk": ("A1", "A2"), "Start": ("2031-02-03T10:00+03:00", "2031-02-03T11:00+03:00"),
        "End": ("2031-02-03T12:00+03:00", "2031-02-03T13:00+03:00"), "End date": ("2031-02-03", "2031-02-04"),
        "Time": ("10-12", "10-14"), "Time zone": ("UTC+3", "UTC+4"), "Guest": ("N" * 200, "N" * 199 + "x"),
    }),
    "whole days": ("bookings", {
        "Desk": ("A1", "A2"), "From": ("2031-02-03", "2031-02-04"), "To": ("2031-02-05", "2031-02-06"), "Who": ("alice", "Nina"),
    }),
    "history": ("bookings", {
        "Desk": ("A1", "A2"), "Start": ("2026-11-24 10:00", "2026-11-24 11:00"), "End": ("2026-11-24 12:00", "2026-11-24 13:00"),
        "Login": ("alice", "bob"), "Note": ("Call", "Talk"),
    }),
    "closures": ("closures", {
        "First": ("2031-03-07", "2031-03-06"), "Last": ("2031-03-08", "2031-03-09"), "Opens": ("10:00", "11:00"),
        "Closes": ("15:00", "16:00"), "Hours": ("10-15", "10-16"), "Reason": ("Fair", "Feast"), "Status": ("active", "cancelled"),
    }),
    "assignments": ("assignments", {
        "Space": ("hq", "berlin"), "Desk": ("A1", "A2"), "Login": ("alice", "bob"), "From": ("2027-02-01", "2027-02-02"),
        "Until": ("2027-06-30", "never"), "Weekdays": ("mon-fri", "mon"), "Released": ("2027-02-08", "2027-02-09"),
        "Status": ("Active", "Cancelled"),
    }),
    "passes": ("passes", {
        "Login": ("alice", "bob"), "Days": ("5", "6"), "Balance (hours)": ("12", "1,5"), "Expires": ("2031-12-31", "31.12.9999"),
        "Status": ("valid", "expired"), "Valid until": ("2031-06-30", "never"), "Invoice": ("7", "8"),
    }),
}  # fmt: skip


async def observe(node, what, row, *, dry=True, **options):
    """Import one row and return the values to be stored, the skipped count, the errors and the warnings.

    The preview of an unchanged row is left out, because the row is neither stored nor reported.
    """
    out = io.StringIO()
    csv.writer(out).writerows([row, row.values()])
    view = await import_table(node, what, out.getvalue(), dry=dry, **options)
    stored = [shown["values"] for shown in view.get("preview", ()) if shown["action"] in ("added", "changed")]
    return stored, view.get("skipped"), view["lines"], view.get("warnings")


async def silent_changes(node, name):
    what, columns = TABLES[name]
    await node.register("alice"), await node.register("bob")
    options = {"history": True} if name == "history" else {}
    row = {heading: cells[0] for heading, cells in columns.items()}
    changes = [{heading: cell} for heading, cells in columns.items() for cell in (cells[1], "Xyzzy 7")]
    changes += [{words.partition(",")[0]: "Xyzzy 7"} for words in HEADINGS[what].values()]
    silent = []
    for phase in ("new", "stored"):
        original = await observe(node, what, row, **options)
        assert not original[2] and bool(original[0]) == (phase == "new"), original
        for change in changes:
            if await observe(node, what, row | change, **options) == original:
                silent.append((phase, *change.items()))
        await observe(node, what, row, dry=False, **options)
    return silent


@pytest.mark.system
@pytest.mark.parametrize("name", TABLES)
async def test_changing_any_imported_table_cell_changes_stored_data_or_import_report(node, name):
    assert await silent_changes(node, name) == []


async def test_property_test_detects_importer_that_silently_drops_table_cell(node, monkeypatch):
    monkeypatch.setattr(Ledger, "ignore", lambda *_: None)
    assert ("new", ("Hours", "10-16")) in await silent_changes(node, "closures")
