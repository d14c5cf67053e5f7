"""Tests of import jobs on real nodes: during node failures, and at maximum size while another user books.

The maximum-size tests print their measurements: `python -m pytest tests/integration/test_large_imports.py -m nightly -s`.
"""

import asyncio
import csv
import io
import os
import time
from contextlib import suppress
from itertools import count
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import Request, urlopen

import pytest

from deskraft.client._async_client import Client
from deskraft.client.admin import import_jobs
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, patched, running_cluster
from tests.integration.support.large_work import (
    OFFICES,
    bookings,
    file_of,
    keep_booking,
    megabytes,
    people,
    stay_with_the_given_node,
)


def has_job(node, job, token):
    headers = {"Authorization": f"Bearer {token}"}
    try:
        with urlopen(Request(f"{node.url}/api/v1/admin/import-jobs/{job.id}", headers=headers)):
            return True
    except HTTPError as error:
        error.close()
        return False


@pytest.mark.timeout(180)
@pytest.mark.parametrize("victim", ["its node", pytest.param("the leader", marks=pytest.mark.nightly)])
async def test_import_survives_node_kill(tmp_path, monkeypatch, victim):
    monkeypatch.setattr(import_jobs, "POLL_SECONDS", 0.015)
    monkeypatch.setattr(import_jobs, "SEARCH_SECONDS", 1.0)
    stay_with_the_given_node(monkeypatch)
    rows, jobs, killed = bookings(900, 300, 10), {}, []
    # Forty log entries leave enough time to kill the node between the first and the last.
    small_parts = patched("from deskraft.api.imports.jobs import runner; runner.PART_ROWS = 30")
    async with running_cluster(tmp_path, spaces=OFFICES, program=(*small_parts, "node")) as cluster:
        await cluster.wait_for_version(3)
        leader = await cluster.wait_for_leader()
        urls = (
            cluster.urls if victim == "its node" else next(each.url for each in cluster if each is not leader)
        )
        async with Client(urls, deadline_seconds=30) as client:
            await client.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await client.import_table("people", file_of(people(10)))

            def progress(job):
                if not jobs:
                    jobs[job.id] = next(
                        each for each in cluster if has_job(each, job, client.session.access_token)
                    )
                jobs.setdefault(job.id, None)
                if job.status == "importing" and job.done and not killed:
                    killed.append(jobs[job.id] if victim == "its node" else leader)
                    killed[0].kill()

            done = await client.import_table(
                "bookings", file_of(rows), space_id="hq", history=True, progress=progress
            )

            assert done.added + done.unchanged == 1_200
            assert (len(jobs), done.unchanged > 0) == ((2, True) if victim == "its node" else (1, False))
            killed[0].start()
            await cluster.wait_until_ready()
            await cluster.wait_until_equal(30)
            export = csv.DictReader(io.StringIO((await client.export_table("bookings")).decode("utf-8-sig")))
            assert sorted(each["note"] for each in export) == sorted(each[4] for each in rows[1:])
        cluster.assert_no_traceback()


def workers_of(node):
    with suppress(OSError):
        return Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
    return []


@pytest.mark.nightly
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("kind", "past"), [("csv", 95_000), ("xlsx", 95_000), ("csv", 0)])
async def test_maximum_size_import_causes_no_election(tmp_path, monkeypatch, kind, past):
    stay_with_the_given_node(monkeypatch)  # Worst case: the leader handles all requests.
    files = {
        "people": file_of(people(20_000), kind),
        "bookings": file_of(bookings(past, 100_000 - past, 20_000), kind),
    }
    async with running_cluster(tmp_path, spaces=OFFICES) as cluster:
        await cluster.wait_for_version(3)
        leader = await cluster.wait_for_leader()
        term, numbers = (await cluster.wait_for_status(leader)).term, count()
        async with Client(leader.url) as admin, Client(leader.url) as member:
            await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
            await member.register("member", ADMIN_PASSWORD)
            await member.login("member", ADMIN_PASSWORD)
            for (what, data), size in zip(files.items(), (20_000, 100_000), strict=True):
                seconds, steps, worker = [], {}, [0]

                def progress(job, steps=steps, worker=worker):
                    steps.setdefault(job.status, time.perf_counter())
                    worker += [megabytes(pid, "VmHWM") for pid in workers_of(leader)]

                before, began = megabytes(leader.pid, "VmRSS"), time.perf_counter()
                others = asyncio.create_task(keep_booking(member, numbers, seconds))
                done = await admin.import_table(what, data, space_id="hq", history=True, progress=progress)
                assert not others.done(), others.exception()
                others.cancel()
                assert done.added == size
                seconds.sort()
                print(
                    f"\n{size} {what} ({kind}, {len(data) / 1e6:.1f} MB): {time.perf_counter() - began:.1f} s,",
                    {step: round(at - began, 1) for step, at in steps.items()},
                    f"node {before} MB before, {megabytes(leader.pid, 'VmHWM')} MB at most, worker {max(worker)} MB;",
                    f"{len(seconds)} other bookings: p50 {seconds[len(seconds) // 2] * 1000:.0f} ms,",
                    f"p99 {seconds[len(seconds) * 99 // 100] * 1000:.0f} ms, at most {seconds[-1] * 1000:.0f} ms; load {os.getloadavg()[0]:.1f}",
                )
            again = await admin.import_table(
                "bookings", files["bookings"], space_id="hq", history=True, dry_run=True
            )
            assert (again.added, again.unchanged) == (0, 100_000)
        await cluster.wait_until_equal(60)
        assert {each.term for each in (await cluster.statuses()).values()} == {term}
        cluster.assert_no_traceback()
