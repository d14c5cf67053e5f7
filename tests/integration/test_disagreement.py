"""A diverged node stays out until it is replaced, and the runbook's commands resolve a tie."""

import asyncio
import os
import re
import shutil
import signal
from datetime import UTC, datetime, timedelta

import pytest

from deskraft import AsyncClient
from deskraft.statemachine.versions import VERSION
from scripts.tools.cluster.cluster import (
    ADMIN_LOGIN,
    ADMIN_PASSWORD,
    READY_SECONDS,
    ROOT,
    ProcessCluster,
    patched,
    running_cluster,
)
from tests.integration.support.proxies import installed
from tests.shell_programs import assert_programs_were_found, restricted_path

# The nodes compare their rows often and keep a short log. SIGWINCH moves every booking to another seat, in memory only.
FAULTY_NODE = """
import signal
from msgspec.structs import replace
from deskraft.node.raft import consistency_check, core

consistency_check.CHECK_AT_REST_SECONDS = 1.0
core.TRIM_BEHIND_ENTRIES = 1
signals, tick = [], core.Core.tick
signal.signal(signal.SIGWINCH, lambda *_: signals.append(True))

def faulty_tick(self):
    if signals and signals.pop():
        bookings = self.state.bookings.by_id
        for booking in list(bookings.values()):
            bookings[booking.id] = replace(booking, seat_id="A9")
    tick(self)

core.Core.tick = faulty_tick
"""
# These replace the functions of deploy/runbook.sh, which need SSH and systemd. `type_block` starts and stops the nodes.
FUNCTIONS = r"""
systemctl() { echo "systemctl $1 ${2#*@}"; read -r; }
on() { local id=$1; eval "${2//\/var\/lib\/deskraft/data}"; }
each() { for node in n1 n2 n3; do "$1" $node "${@:2}"; done; }
start() { systemctl start "$1"; }
require_unready() { :; }
wait_ready() { systemctl wait "$1"; }
collect() { systemctl stop "$1"; mkdir -p saved; cp -r "data/$1" saved; }
"""


async def type_block(cluster: ProcessCluster, block: str) -> tuple[int, str]:
    """Run shell commands on the operator's workstation, and return their exit status and output."""
    shell = await asyncio.create_subprocess_exec(
        *("bash", "-ec", FUNCTIONS + block),
        cwd=cluster.folder,
        env={
            "PATH": restricted_path(cluster.folder, "deskraft"),
            "XDG_CONFIG_HOME": str(cluster.folder / "sessions"),
            "DESKRAFT_SERVER": ",".join(cluster.urls),
            "DESKRAFT_PASSWORD": ADMIN_PASSWORD,
        },
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output = ""
    async for line in shell.stdout:
        print(line.decode(), end="")
        match line.decode().split():
            case ["systemctl", "stop", node_id]:
                await cluster[node_id].terminate()
            case ["systemctl", "start", node_id]:
                cluster[node_id].start()
            case ["systemctl", "wait", node_id]:
                await cluster.wait_until_ready([cluster[node_id]])
            case _:
                output += line.decode()
                continue
        shell.stdin.write(b"\n")
    assert_programs_were_found(output)
    return await shell.wait(), output


async def wait_for_alarm(cluster: ProcessCluster, sides: str) -> None:
    async def are_all_alarmed() -> bool:
        for node in cluster:
            if node.running:
                async with cluster.session.get(f"{node.url}/readyz") as response:
                    if sides not in await response.text():
                        return False
        return True

    await cluster.wait_until_equal(READY_SECONDS)
    await cluster.wait_until(are_all_alarmed, READY_SECONDS, f"no alarm says {sides}")


async def wait_until_copies_are_confirmed(cluster: ProcessCluster) -> None:
    async def are_copies_confirmed() -> bool:
        return not any(copy for node in cluster for copy in node.data_dir.glob("copy-of-*"))

    await cluster.wait_until(are_copies_confirmed, READY_SECONDS, "the states are not confirmed")


@pytest.mark.timeout(300)
async def test_runbook_finds_the_healthy_node_and_restores_its_state_everywhere(tmp_path):
    installed("jq")
    runbook = (ROOT / "docs/operating/runbook.md").read_text(encoding="utf-8")
    section = runbook.partition("### Nodes disagree")[2].partition("\n#")[0]
    examine, replace = re.findall(r"```sh\n(.*?)```", section, re.DOTALL)
    day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()
    async with (
        running_cluster(tmp_path, program=(*patched(FAULTY_NODE), "node")) as cluster,
        AsyncClient(cluster["n1"].url) as admin,
    ):
        # With so short a log, a node that starts late begins as a copy.
        await cluster.wait_for_version(VERSION)
        await wait_until_copies_are_confirmed(cluster)
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await admin.transfer_leadership("n1")
        cluster["n3"].kill()
        await admin.book_local("A1", day, "10:00")
        await cluster.wait_until_equal(READY_SECONDS)  # n2 may have answered before n1 had the booking.
        os.kill(cluster["n1"].pid, signal.SIGWINCH)
        await wait_for_alarm(cluster, "n1 against n2")
        for hour in (11, 12, 13):
            await admin.book_local("A1", day, f"{hour}:00")
        await type_block(cluster, "deskraft login admin; deskraft cluster snapshot")
        cluster["n3"].start()
        await wait_for_alarm(cluster, "n1 and n3 (a copy of n1) against n2")
        for command in ("status --check", "doctor"):
            status, output = await type_block(cluster, f"deskraft cluster {command}")
            assert (status, "nodes disagree about the state" in output) == (1, True)
        async with cluster.session.get(f"{cluster['n2'].url}/metrics") as response:
            assert "deskraft_cluster_inconsistent 1" in await response.text()

        _, report = await type_block(cluster, examine)
        assert re.findall(r"saved/(n\d) .*\n.*differs from the replayed state", report) == ["n1"]
        await wait_for_alarm(cluster, "n1 and n3 (a copy of n1) against n2")

        await cluster["n3"].terminate()
        await type_block(cluster, replace.removesuffix("each wait_ready\n"))
        assert cluster["n1"].running, "without n3, the majority needs n1"
        cluster["n3"].start()
        await wait_for_alarm(cluster, "n1 and n3 (a copy of n1) against n2")

        status, output = await type_block(cluster, replace)
        assert (status, output.count(" is revoked")) == (0, 2)
        assert [booking.seat_id async for booking in admin.history()] == ["A1"] * 4
        await admin.book_local("A9", day, "10:00")
        await wait_until_copies_are_confirmed(cluster)
        await cluster.wait_until_ready(cluster)

        _, output = await type_block(cluster, replace)
        assert " is revoked" not in output, "without the alarm, no node is replaced"
        cluster.assert_no_traceback()


async def test_diverged_node_exits_with_1_then_with_2_until_it_is_replaced(tmp_path):
    installed("jq")
    day = (datetime.now(UTC) + timedelta(days=3)).date().isoformat()
    async with (
        running_cluster(tmp_path, program=(*patched(FAULTY_NODE), "node")) as cluster,
        AsyncClient(cluster["n1"].url) as admin,
    ):
        await cluster.wait_for_version(VERSION)
        await admin.login(ADMIN_LOGIN, ADMIN_PASSWORD)
        await admin.book_local("A1", day, "10:00")
        await cluster.wait_until_equal(READY_SECONDS)
        await wait_until_copies_are_confirmed(cluster)
        node = cluster["n2"]
        os.kill(node.pid, signal.SIGWINCH)
        assert await node.wait_for_exit(READY_SECONDS) == 1
        node.start()
        assert await node.wait_for_exit(READY_SECONDS) == 2

        # These are the steps for a container, which gets an empty volume and no join file.
        status, _ = await type_block(cluster, "deskraft login admin; deskraft cluster replace n2 --yes")
        assert status == 0
        shutil.rmtree(node.data_dir)
        node.start()
        await cluster.wait_until_ready(cluster)
        await cluster.wait_until_equal(READY_SECONDS)

        async def may_a_node_fail() -> bool:
            _, output = await type_block(cluster, "deskraft cluster status --json | jq .may_fail")
            return output.strip() == "1"

        await cluster.wait_until(may_a_node_fail, READY_SECONDS, "n2 has not got its vote back")
        cluster.assert_no_traceback()
