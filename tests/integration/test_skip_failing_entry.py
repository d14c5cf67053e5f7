"""Tests that when a planted exception stops every node, the recovery command in their last log message restores the cluster."""

import asyncio
import os
import re
from datetime import UTC, datetime, timedelta

import pytest

from deskraft.client._async_client import Client
from deskraft.client.errors import Refused
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, ROOT, ended, patched, running_cluster
from scripts.tools.release import wheel
from tests.integration.support.clusters import make_sample_bookings

PLANTED = """
import time
from msgspec.structs import replace
from deskraft.statemachine.booking.bookings.model import BookSeat
from deskraft.statemachine.dispatch import RULES

rule = RULES[BookSeat]

def book(tables, context, envelope, command):
    outcome = rule.apply(tables, context, envelope, command)
    if command.seat_id == "A13":
        {defect}
    return outcome

RULES[BookSeat] = replace(rule, apply=book)
"""
PLANTED_IN_RELEASE = """
from deskraft import console
from deskraft.statemachine import state

rule, needs_session = state._RULES[state.BookSeat]

def book(tables, context, envelope, command):
    outcome = rule(tables, context, envelope, command)
    if command.seat_id == "A13":
        {defect}
    return outcome

state._RULES[state.BookSeat] = book, needs_session
console.main()
"""
RAISES, HANGS = "raise KeyError('planted')", "time.sleep(1000)"


async def stopped(cluster):
    """Wait until a majority of the nodes has exited, kill the rest, and return the logs of the nodes that exited."""

    async def majority_stopped():
        return sum(node.alive for node in cluster) <= 1

    await cluster.wait_until(majority_stopped, 60, "the nodes go on")
    text = "\n".join(line for node in cluster if not node.alive for line in node.last_run())
    cluster.kill_all()
    return text


@pytest.mark.parametrize(
    ("defect", "released"),
    [
        pytest.param(RAISES, False, id="raises"),
        pytest.param(RAISES, True, id="raises-at-version-2", marks=pytest.mark.nightly),
        pytest.param(HANGS, False, id="hangs", marks=[pytest.mark.nightly, pytest.mark.timeout(240)]),
    ],
)
async def test_recover_command_can_skip_log_entry_that_crashes_every_node(tmp_path, defect, released):
    program = first = patched(PLANTED.format(defect=defect))
    if released:
        (file,) = (ROOT / "tests/fixtures/a0419170").glob("*.whl")
        older = tmp_path / "planted_in_release.py"
        older.write_text(PLANTED_IN_RELEASE.format(defect=defect))
        first = (wheel.install(file, tmp_path / "released")[0], "-I", str(older))
    start = (datetime.now(UTC) + timedelta(days=4)).replace(hour=9, minute=0, second=0, microsecond=0)
    async with running_cluster(tmp_path, program=(*first, "node")) as cluster, Client(cluster.urls) as ada:
        before = await make_sample_bookings(cluster)
        await ada.login("ada-lovelace", "a long pass phrase")
        token = (await ada.people.make_token("script", ["bookings:read"])).token
        poison = asyncio.create_task(ada.book("hq", "A13", start, key="poison"))
        output = await stopped(cluster)
        poison.cancel()
        await asyncio.gather(poison, return_exceptions=True)
        if released:
            for node in cluster:
                node.program = (*program, "node")
                node.start()
            output = await stopped(cluster)
        (position,) = set(re.findall(r"deskraft cluster recover .* --skip (\d+\.\d+)", output))
        assert f"entry {position} (the command BookSeat of user " in output
        assert "its disk" not in output

        recover = [*program, "cluster", "recover", "--config", str(tmp_path / "cluster.yml")]
        recover += ["--from", str(tmp_path / "data"), "--skip", position, "--yes"]
        code, output = await ended(recover, os.environ, 90)
        assert code == 0 and f"SKIPPED: entry {position} " in output and "LOST" not in output, output

        for node in cluster:
            node.start()
        await cluster.wait_until_ready()
        assert {each.id: each.status async for each in ada.history()} == before, "with the old session"
        async with Client(cluster.urls, token=token) as script_client:
            assert len([each async for each in script_client.history()]) == len(before)
        with pytest.raises(Refused) as refused:
            await ada.book("hq", "A13", start, key="poison")
        # The old release took another fingerprint of the request, so the retry is refused as another one.
        expected = (422, "key-reused") if released else (409, "skipped")
        assert (refused.value.status, refused.value.code) == expected
        await ada.book("hq", "A4", start)
        await ada.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        records = (await ada.people.audit_page(limit=100)).items
        assert [each.subject for each in records if each.what == "step-skipped"] == [position]
        await cluster.wait_until_equal()
        assert all(node.alive for node in cluster)
