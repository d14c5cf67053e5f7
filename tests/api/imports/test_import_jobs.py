"""Tests for import jobs: a large file is validated as a whole, applied in parts, and resumed without duplicates."""

import asyncio
from collections import Counter
from datetime import date, timedelta
from itertools import count

import pytest

from deskraft.api.app import SERVICES
from deskraft.api.imports import review
from deskraft.api.imports.jobs import runner
from deskraft.client._async_client import Client
from deskraft.client.admin import import_jobs
from deskraft.client.errors import Refused
from deskraft.node.replica import DiskFullError, OutcomeUnknownError
from deskraft.statemachine.imports import rules
from deskraft.statemachine.imports.model import ImportBookings
from tests.api.conftest import expect_problem, serving
from tests.api.support.files import workbook
from tests.api.support.imports import (
    assert_valid_state,
    create_job,
    exported_columns,
    finished_job,
    history_counts,
    job_chunk,
    line_errors,
    run_job,
)
from tests.api.support.paths import IMPORT_JOBS

HEAD = "seat,starts,ends,who\n"


@pytest.fixture
def request_seconds():
    return 30.0


def daily(first, size, who="alice"):
    days = (date.fromisoformat(first) + timedelta(number) for number in range(size))
    return "".join(f"A1,{day} 10:00,{day} 12:00,{who}\n" for day in days)


def before_part(node, monkeypatch, number, act):
    """Run `act(execute)` instead of the import part with the given 1-based `number`; `execute()` applies that part."""
    execute, seen = node.replica.execute, 0

    async def counted(command, **terms):
        nonlocal seen
        seen += isinstance(command, ImportBookings)
        if isinstance(command, ImportBookings) and seen == number:
            return await act(lambda: execute(command, **terms))
        return await execute(command, **terms)

    monkeypatch.setattr(node.replica, "execute", counted)


@pytest.mark.system
async def test_client_imports_large_table_as_background_job_and_polls_node_that_runs_it(node, monkeypatch):
    monkeypatch.setattr(import_jobs, "PIECE_BYTES", 5_000)
    monkeypatch.setattr(import_jobs, "POLL_SECONDS", 0.02)
    table = "Логин;Имя\n" + "".join(f"user{number};Анна {number}\n" for number in range(1_100)) + "USER0;\n"
    async with serving(node.replica, 30.0) as other:
        urls = [str(each.client.make_url("")) for each in (node, other)]
        async with Client(urls, token=await node.admin()) as client:
            seen = []

            def progress(job):
                seen.append(job.status)
                # Switch to the other node, as a load balancer would.
                client._servers.busy(client._servers.healthy(0)[0])

            done = await client.import_table("people", table.encode("cp1251"), progress=progress)
    assert (done.added, done.unchanged, done.reading.encoding) == (1_100, 1, "windows-1251")
    assert (seen[0], seen[-1]) == ("receiving", "done")
    state = node.replica.state
    assert state.user_by_login_key("user7").display_name == "Анна 7"
    assert [each.detail for each in state.audit if each.what == "people-imported"] == [
        "1100 to be added in parts"
    ]


async def test_dry_run_job_is_validated_again_when_started(node, small_parts):
    await node.user()
    rows = [
        line.split(",") for line in (HEAD + daily("2024-01-01", 30) + daily("2027-01-01", 30)).splitlines()
    ]
    job = await run_job(node, workbook(*rows), dry_run=True, history=True)
    assert (job["status"], history_counts(job["result"]), job["result"]["dry_run"]) == (
        "checked",
        (60, 0, 0),
        True,
    )
    assert [each["line"] for each in job["result"]["preview"]] == [*range(2, 22), 61]
    assert await exported_columns(node, "bookings", "id") == []
    await run_job(node, HEAD + daily("2024-01-01", 5), history=True)

    token = await node.admin()
    await node.post(f"{job['path']}/start", None, token)
    job = await finished_job(node, token, job["path"])

    assert (job["status"], history_counts(job["result"]), job["done"], job["total"]) == (
        "done",
        (55, 5, 0),
        55,
        55,
    )
    assert_valid_state(node.replica.state)


async def test_invalid_row_in_any_import_batch_rejects_whole_file(node, small_parts):
    await node.user()
    good = HEAD + daily("2024-01-01", 40) + daily("2027-01-01", 40)
    job = await run_job(
        node,
        good + daily("2024-01-02", 1, "Guest") + daily("2027-01-02", 1) + "Z9" + daily("2028-01-01", 1)[2:],
        history=True,
    )
    assert (job["status"], line_errors(job["result"])) == (
        "refused",
        [(82, "rows-overlap"), (83, "rows-overlap"), (84, "unknown-seat")],
    )
    assert [each["value"] for each in job["result"]["lines"][:2]] == ["3", "43"]
    assert await exported_columns(node, "bookings", "id") == []


async def test_maximum_number_of_users_is_enforced_across_import_batches(node, small_parts, monkeypatch):
    monkeypatch.setattr(rules, "MAX_USERS", 61)
    job = await run_job(node, "login\n" + "".join(f"user{number}\n" for number in range(61)), "people")
    assert (line_errors(job["result"]), len(node.replica.state.accounts.users)) == (
        [(62, "too-many-users")],
        1,
    )


async def test_seat_import_job_covers_several_spaces_and_is_idempotent(node, small_parts):
    table = "space,seat\n" + "".join(
        f"{space},N{number}\n" for number in range(3) for space in ("hq", "berlin")
    )
    assert history_counts((await run_job(node, table, "seats", space_id=None))["result"]) == (6, 0, 0)
    assert history_counts((await run_job(node, table, "seats", space_id=None))["result"]) == (0, 6, 0)


@pytest.mark.slow
@pytest.mark.parametrize("part", [2, 4])
async def test_stopped_job_resumes_when_same_file_is_imported_again(node, small_parts, monkeypatch, part):
    await node.user()

    async def full(_):
        raise DiskFullError

    before_part(node, monkeypatch, part, full)
    table = HEAD + daily("2027-01-01", 25) + daily("2024-01-01", 25)
    job = await run_job(node, table, history=True)
    assert (job["status"], job["error_code"], job["done"]) == ("stopped", "no-room", 10 * (part - 1))

    assert history_counts((await run_job(node, table, history=True))["result"]) == (
        50 - job["done"],
        job["done"],
        0,
    )
    starts = await exported_columns(node, "bookings", "starts_at")
    assert len(starts) == len(set(starts)) == 50


@pytest.mark.parametrize(
    ("action", "code"),
    [("demote", "forbidden"), ("block", "unauthenticated"), ("end-sessions", "unauthenticated")],
)
async def test_job_stops_when_its_admin_loses_access(node, small_parts, monkeypatch, action, code):
    admin, user = await node.admin(), f"/api/v1/admin/users/{await node.register('alice')}"
    assert (await node.post(f"{user}/promote", {}, admin)).ok
    alice, data = (
        (await node.tokens("alice"))["access_token"],
        (HEAD + daily("2027-01-01", 25, "admin")).encode(),
    )

    async def revoke(execute):
        assert (await node.post(f"{user}/{action}", {}, admin)).ok
        return await execute()

    before_part(node, monkeypatch, 2, revoke)
    path = await create_job(node, alice, data)
    assert (await node.put(f"{path}/file", job_chunk(0, data), alice)).ok
    job = (
        node.client.app[SERVICES]
        .features[runner.ImportJobs]
        .find(path.rpartition("/")[2], user.rpartition("/")[2])
    )
    while job.is_running:  # noqa: ASYNC110 - the job has no completion event to wait on
        await asyncio.sleep(0.01)
    assert (job.view().status, job.view().error_code) == ("stopped", code)
    assert len(await exported_columns(node, "bookings", "starts_at")) == 10
    assert (await node.get(path, alice)).status in (401, 403)


async def test_import_batch_whose_response_is_lost_is_applied_once(node, small_parts, monkeypatch):
    await node.user()

    async def lost(execute):
        await execute()
        raise OutcomeUnknownError

    before_part(node, monkeypatch, 2, lost)
    assert history_counts((await run_job(node, HEAD + daily("2024-01-01", 30), history=True))["result"]) == (
        30,
        0,
        0,
    )
    assert node.replica.state.archive.mark.rows == 30


async def test_same_file_in_two_concurrent_jobs_is_stored_once(node, small_parts, monkeypatch):
    await node.user()
    table, second = HEAD + daily("2024-01-01", 30), []

    async def overtaken(execute):
        second.append(await run_job(node, table, history=True))
        return await execute()

    before_part(node, monkeypatch, 2, overtaken)
    first = await run_job(node, table, history=True)
    assert (history_counts(first["result"]), history_counts(second[0]["result"])) == (
        (10, 20, 0),
        (20, 10, 0),
    )
    assert node.replica.state.archive.mark.rows == 30


async def test_row_is_skipped_if_its_seat_is_booked_during_import(node, small_parts, monkeypatch):
    await node.user()
    bob = await node.user("bob")

    async def booked(execute):
        place = {"space_id": "hq", "seat_id": "A1", "starts_at": "2027-01-15T10:00:00+03:00"}
        assert (await node.post("/api/v1/bookings", place, bob)).status == 201
        return await execute()

    before_part(node, monkeypatch, 1, booked)
    done = (await run_job(node, HEAD + daily("2026-11-01", 1) + daily("2027-01-01", 30)))["result"]
    assert history_counts(done) == (29, 0, 2)
    assert [(each["line"], each["code"], each["value"]) for each in done["warnings"]] == [
        (17, "changed-meanwhile", "seat-taken")
    ]


@pytest.mark.slow
async def test_oversized_import_is_rejected_with_error_code_and_limit(node, small_parts, monkeypatch):
    token = await node.admin()
    huge = await (await node.post(IMPORT_JOBS, {"what": "people", "size": 10**9}, token)).json()
    assert (huge["status"], line_errors(huge["result"]), huge["result"]["lines"][0]["value"]) == (
        "refused",
        [(1, "file-too-large")],
        "64",
    )
    monkeypatch.setattr(runner, "MAX_JOB_ROWS", 5)
    rows = [["login"], *([f"user{number}"] for number in range(6))]
    for table in ("\n".join(each[0] for each in rows), workbook(*rows)):
        assert line_errors((await run_job(node, table, "people"))["result"]) == [(1, "too-many-rows")]
    async with Client(str(node.client.make_url("")), token=token) as client:
        with pytest.raises(Refused) as refused:
            await client.import_table("people", "login\n" + "someone\n" * 1_001)
    assert (refused.value.code, refused.value.problem.lines[0].value) == ("import-refused", "5")


async def test_upload_requires_admin_and_chunks_in_order(node, small_parts):
    token, data = await node.admin(), b"login\nada\n"
    await expect_problem(
        await node.post(IMPORT_JOBS, {"what": "people", "size": 1}, await node.user()), 403, "forbidden"
    )
    path = await create_job(node, token, data, "people")
    for wrong in (job_chunk(4, data[4:]), job_chunk(0, data + b"x")):
        await expect_problem(await node.put(f"{path}/file", wrong, token), 422, "invalid-body")
    for offset, end in ((0, 4), (0, 4), (4, 10), (4, 10)):
        assert (await node.put(f"{path}/file", job_chunk(offset, data[offset:end]), token)).status == 200
    assert history_counts((await finished_job(node, token, path))["result"]) == (1, 0, 0)
    assert (await node.delete(path, token)).status == 204
    await expect_problem(await node.get(path, token), 421, "job-not-here")


async def test_memory_of_import_job_rows_is_freed_over_several_event_loop_iterations(
    node, small_parts, monkeypatch
):
    await node.user()
    monkeypatch.setattr(review, "_FREED_A_TURN", 10)
    freed_in_a_turn, loop = Counter(), asyncio.get_running_loop()
    turns = count()
    turn = next(turns)

    class Counted(review.Entry):
        def __del__(self):
            freed_in_a_turn[turn] += 1

    def next_turn():
        nonlocal turn, ticking
        turn, ticking = next(turns), loop.call_soon(next_turn)

    monkeypatch.setattr(review, "Entry", Counted)
    ticking = loop.call_soon(next_turn)
    await run_job(node, HEAD + daily("2024-01-01", 60) + daily("2027-01-01", 60), history=True)
    ticking.cancel()
    assert freed_in_a_turn.total() == 120
    assert max(freed_in_a_turn.values()) <= 20


async def test_oldest_abandoned_job_is_evicted_at_job_limit(node):
    token = await node.admin()
    paths = [await create_job(node, token, b"x") for _ in range(runner.MAX_JOBS + 1)]
    assert [(await node.get(each, token)).status for each in paths] == [421] + [200] * runner.MAX_JOBS
