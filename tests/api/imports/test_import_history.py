"""Tests for importing past bookings as history: storage, visibility and overlap checks."""

import pytest

from deskraft.api.imports import routes
from deskraft.statemachine.protocol import encode_batch
from tests.api.conftest import expect_problem
from tests.api.support.imports import (
    assert_valid_state,
    exported_columns,
    file_body,
    history_counts,
    import_file,
    line_errors,
)
from tests.api.support.paths import EXPORT, IMPORT

# The clock is at 2026-11-22 15:00 in Moscow. Slots are whole hours from 08:00.
HEAD = "seat,starts,ends,who,note\n"
YEARS = (
    "A1,2024-03-05 06:10,2024-03-05 07:25,alice,off the grid\n"
    "A1,2021-03-05 10:00,2021-03-05 12:00,alice,oldest\n"
    "A2,2022-01-10 10:00,2022-01-10 12:00,Old Guest,secret\n"
    "A2,2026-11-10 10:00,2026-11-10 12:00,Recent Guest,\n"
    "A3,2026-11-20 10:00,2026-11-20 12:00,alice,recent\n"
    "A3,2026-11-22 14:00,2026-11-22 18:00,alice,running\n"
)


@pytest.fixture
def request_seconds():
    return 30.0


def pass_days(node, days):
    node.replica.advance(days * 86_400)
    state = node.replica.state
    for _ in range(2):
        state.apply(state.index + 1, encode_batch(node.replica.now_ms(), []))
        node.replica.receipts.note(state.index, state.digest)


async def test_imported_history_is_listed_and_old_rows_are_archived(node):
    alice, state = await node.user(), node.replica.state
    booked = {"space_id": "hq", "seat_id": "B1", "starts_at": "2026-12-01T10:00:00+03:00"}
    assert (await node.post("/api/v1/bookings", booked, alice)).status == 201
    # This request caches the user's booking list.
    assert len((await (await node.get("/api/v1/bookings", alice)).json())["items"]) == 1

    done = await import_file(node, "bookings", HEAD + YEARS, history=True)

    assert history_counts(done) == (6, 0, 0)
    assert [(each["code"], each["value"]) for each in done["warnings"]] == [("guest-anonymised", "Old Guest")]
    assert (state.archive.mark.rows, len(state.bookings.by_id)) == (3, 4)
    seen, cursor = [], ""
    while cursor is not None:
        page = await (await node.get(f"/api/v1/bookings?limit=2{cursor}", alice)).json()
        seen += [(each["starts_at"][:10], each["status"]) for each in page["items"]]
        cursor = page["next"] and f"&cursor={page['next']}"
    assert seen == [
        ("2026-11-22", "confirmed"), ("2026-11-20", "completed"), ("2024-03-05", "completed"), ("2021-03-05", "completed"),
        ("2026-12-01", "confirmed"),
    ]  # fmt: skip
    assert (await exported_columns(node, "bookings", "starts_at", "login", "guest", "note"))[:4] == [
        ("2021-03-05T10:00", "alice", "", "oldest"),
        ("2022-01-10T10:00", "", "", ""),
        ("2024-03-05T06:10", "alice", "", "off the grid"),
        ("2026-11-10T10:00", "", "Recent Guest", ""),
    ]
    report = await node.get(
        "/api/v1/admin/reports/occupancy?space_id=hq&from=2021-03-05&to=2021-03-05", await node.admin()
    )
    assert (await report.json())["taken_minutes"] == 120
    taken = {"space_id": "hq", "seat_id": "A3", "starts_at": "2026-11-22T16:00:00+03:00"}
    await expect_problem(await node.post("/api/v1/bookings", taken, alice), 409, "seat-taken")
    assert_valid_state(state)


async def test_imported_history_triggers_no_event_reminder_or_no_show(node):
    await node.user()
    state = node.replica.state
    changed = await node.post("/api/v1/admin/spaces/hq/checkin", {"grace_minutes": 10}, await node.admin())
    assert changed.status == 200, await changed.text()
    before = state.index

    await import_file(node, "bookings", HEAD + YEARS, history=True)
    for days in (1, 40, 10):
        pass_days(node, days)

    kinds = {type(row[2]).__name__ for row in state.feed.after((before, 99), 100)}
    assert not {each for each in kinds if not each.startswith(("Session", "Security"))}
    assert (state.archive.mark.rows, len(state.bookings.by_id)) == (6, 0)
    assert set(await exported_columns(node, "bookings", "status", "guest")) == {("completed", "")}
    assert_valid_state(state)


@pytest.mark.parametrize("days", [0, 60])
async def test_reimporting_same_file_or_export_changes_nothing(node, days):
    await node.user()
    await import_file(node, "bookings", HEAD + YEARS, history=True)
    pass_days(node, days)
    node.replica.store_archive()
    export = await (await node.get(f"{EXPORT}?what=bookings", await node.admin())).text()
    for table in (HEAD + YEARS, export):
        assert history_counts(await import_file(node, "bookings", table, history=True)) == (0, 6, 0)


async def test_imported_rows_that_overlap_archived_or_current_bookings_or_each_other_are_rejected(node):
    await node.user()
    await node.user("bob")
    await import_file(
        node, "bookings", HEAD + YEARS + "B1,2023-01-01 10:00,2023-01-07 10:00,alice,\n", history=True
    )
    table = HEAD + (
        "A1,2021-03-05 11:55,2021-03-05 13:00,alice,\n"
        "A1,2024-03-05 06:10,2024-03-05 07:25,bob,\n"
        "A3,2026-11-20 09:00,2026-11-20 10:05,bob,\n"
        "B1,2023-01-06 10:00,2023-01-06 11:00,bob,\n"
        "A1,2021-03-05 09:00,2021-03-05 10:00,bob,touches\n"
        "B1,2026-11-22 14:00,2026-11-22 18:00,bob,\n"
        "B1,2026-11-22 17:00,2026-11-22 19:00,bob,\n"
        "B1,2020-01-01 10:00,2020-01-09 10:00,bob,\n"
    )
    assert line_errors(await import_file(node, "bookings", table, dry=True, history=True)) == [
        (2, "seat-taken"), (3, "seat-taken"), (4, "seat-taken"), (5, "seat-taken"), (8, "rows-overlap"), (9, "booking-too-long"),
    ]  # fmt: skip
    body = {"what": "bookings", "space_id": "hq", "history": True} | file_body(table)
    await expect_problem(await node.post(IMPORT, body, await node.admin()), 422, "import-refused")
    assert len(await exported_columns(node, "bookings", "id")) == 7


async def test_concurrent_import_of_same_row_creates_no_duplicate(node, monkeypatch):
    await node.user()
    execute, table = node.replica.execute, HEAD + YEARS.splitlines()[0]

    async def overtaken(command, **terms):
        if getattr(command, "history", None):
            monkeypatch.undo()
            await import_file(node, "bookings", table, history=True)
        return await execute(command, **terms)

    monkeypatch.setattr(node.replica, "execute", overtaken)
    assert history_counts(await import_file(node, "bookings", table, history=True)) == (0, 1, 0)
    assert node.replica.state.archive.mark.rows == 1


async def test_invalid_past_rows_are_skipped_unless_import_of_past_bookings_is_enabled(node):
    table = HEAD + (
        "Z9,2021-03-05 10:01,2021-03-05 09:00,,\n"
        "A1,03/02/2021 10:00,03/02/2021 12:00,x,ambiguous\n"
        "A1,2021-03-05 10:00,2021-03-05 12:00,x,one,cell too many\n"
        "A1,1999-03-05 10:00,1999-03-05 12:00,x,\n"
        "A1,2026-12-01 10:00,2026-12-01 12:00,A Guest,\n"
    )
    assert history_counts(await import_file(node, "bookings", table)) == (1, 0, 4)


async def test_erasure_and_retention_anonymise_imported_history(node):
    await node.user()
    admin, state = await node.admin(), node.replica.state
    assert (await node.patch("/api/v1/admin/spaces/hq", {"keep_history_months": 36}, admin)).status == 200
    done = await import_file(node, "bookings", HEAD + YEARS, history=True)
    assert ("history-anonymised", "alice") in [(each["code"], each["value"]) for each in done["warnings"]]
    assert (await exported_columns(node, "bookings", "login", "note"))[:3] == [
        ("", ""),
        ("", ""),
        ("alice", "off the grid"),
    ]

    erased = await node.delete(f"/api/v1/admin/users/{state.user_by_login_key('alice').id}", admin)

    assert erased.status in (200, 204), await erased.text()
    assert set(await exported_columns(node, "bookings", "login", "note")) == {("", "")}
    assert_valid_state(state)


async def test_import_is_rejected_if_it_would_scan_too_many_archived_rows(node, monkeypatch):
    await node.user()
    await import_file(node, "bookings", HEAD + YEARS, history=True)
    monkeypatch.setattr(routes, "MAX_ARCHIVED_COMPARED", 2)
    assert line_errors(await import_file(node, "bookings", HEAD + YEARS, dry=True, history=True)) == [
        (1, "too-much-history")
    ]


async def test_history_of_a_leaver_without_an_account_is_imported_once(node):
    await import_file(node, "people", "login,status\nann,Active\nlea,Inactive\n")
    table = (
        "seat,starts,ends,login\n"
        "A1,2026-11-20 10:00,2026-11-20 12:00,ann\n"
        "A2,2026-11-20 10:00,2026-11-20 12:00,lea\n"
        "A2,2024-03-05 10:00,2024-03-05 12:00,lea\n"
    )
    view = await import_file(node, "bookings", table, history=True)
    assert (history_counts(view), view["as_guests"]) == ((3, 0, 0), 2)
    assert ("login-as-guest", "lea") in [(line["code"], line["value"]) for line in view["warnings"]]
    assert history_counts(await import_file(node, "bookings", table, history=True)) == (0, 3, 0)
