"""Tests of `deskraft demo COMMAND` where the tour does not go: restarts, interruptions, and changes by hand."""

import json
import os
import re
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest
from click.testing import CliRunner

from deskraft import Client
from deskraft.client.cli.credentials import Logins, default_path
from deskraft.console import main
from deskraft.demo import Record
from deskraft.demo_requests import SOCKET
from scripts.tools.cluster import cluster
from scripts.tools.ports import free_ports
from tests.scripts.support.launch import START_SECONDS, Launch

PASSWORD = "a-long-enough-pass-phrase"


@pytest.fixture
def launch(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    launcher = Launch(tmp_path)
    yield launcher
    launcher.end()


def start(launch, *arguments, password=None):
    demo = launch.start(*arguments, password=password)
    launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
    return demo


def stop(demo):
    os.kill(demo.pid, signal.SIGINT)
    assert demo.wait(START_SECONDS) == 0


def servers(launch):
    return [f"http://127.0.0.1:{port}" for port in launch.ports[1::2]]


def children(demo):
    """Return the command line of each child process of the demo, by pid."""
    found = {}
    for process in Path("/proc").glob("[0-9]*"):
        try:
            if f"\nPPid:\t{demo.pid}\n" in (process / "status").read_text():
                found[int(process.name)] = (process / "cmdline").read_text()
        except OSError:
            continue  # The process has ended meanwhile.
    return found


def has_ended(pid):
    """Return whether a process has ended. An orphan stays a zombie until the system reaps it."""
    try:
        return "\nState:\tZ" in Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return True


def answers(output):
    return {node_id: int(status) for node_id, status in re.findall(r"(?m)^(n\d)  (\d{3}) in ", output)}


def voters(admin):
    return [member.id for member in admin.cluster().members if member.voter]


@pytest.mark.system
@pytest.mark.timeout(600)
def test_cuts_outlast_the_relay_and_never_include_a_node_that_bypasses_it(launch):
    demo = start(launch, password=PASSWORD)
    assert (launch.data / SOCKET).stat().st_mode & 0o777 == 0o600
    assert (launch.data / SOCKET).parent.stat().st_mode & 0o777 == 0o700
    with Client(servers(launch)) as admin:
        admin.login("admin", PASSWORD)
        assert [admin.reload(url).restart for url in servers(launch)] == [[], [], []]
    assert "n9 is no running node" in launch.command("kill n9", status=2)
    assert "name fewer nodes" in launch.command("cut n1 n2 n3", status=2)

    launch.command("cut n1")
    assert "first: heal" in launch.command("grow", status=1)
    (relay,) = (pid for pid, line in children(demo).items() if "demo_relay" in line)
    os.kill(relay, signal.SIGKILL)
    launch.wait_for(lambda: "restarting it" in launch.output())
    launch.wait_for(lambda: "2 of 3 nodes; none may fail; n1 is cut off" in launch.command("status"))
    assert answers(launch.command("book")) == {"n1": 503, "n2": 201, "n3": 201}

    assert "no majority is left" in launch.command("kill n2")
    assert answers(launch.command("book")) == {"n1": 503, "n3": 503}
    plain = ["-m", "deskraft.console", "node", "--config", str(launch.folder / "cluster.yml"), "--id", "n2"]
    log = launch.folder / "plain.log"
    with (
        log.open("wb") as output,
        subprocess.Popen([sys.executable, "-Ximporttime", *plain], stderr=output) as node,
    ):
        try:
            launch.wait_for(lambda: "the cut has ended" in launch.output())
            assert "restarted without --bind-raft" in launch.command("cut n3", status=1)
            assert "Cut off" not in launch.command("status")
            launch.command("kill n2")
        finally:
            node.kill()
    assert "deskraft.node.transport.mesh" in log.read_text()
    assert not re.search(r"demo_relay|proxied_wire", log.read_text())

    launch.command("heal")
    launch.command("cut n2")
    launch.command("hang n3")
    processes = children(demo)
    caller = launch.begin_command("book")
    launch.wait_for(lambda: launch.output().count("» book") == 3)
    stop(demo)
    assert caller.wait(START_SECONDS) == 1
    assert len(processes) == 4
    assert not [pid for pid in processes if Path(f"/proc/{pid}").exists()]
    assert "no demo runs" in launch.command("status", status=3)


@pytest.mark.system
@pytest.mark.timeout(600)
def test_no_process_outlives_a_killed_demo_even_if_it_hangs(launch):
    demo = start(launch)
    launch.command("hang follower")
    left = list(children(demo))
    assert len(left) == 4
    os.kill(demo.pid, signal.SIGKILL)
    demo.wait(START_SECONDS)
    give_up_at = time.monotonic() + START_SECONDS
    while (left := [pid for pid in left if not has_ended(pid)]) and time.monotonic() < give_up_at:
        time.sleep(0.05)
    for pid in left:
        os.kill(pid, signal.SIGKILL)
    assert not left


@pytest.mark.system
@pytest.mark.timeout(600)
def test_growth_survives_repetition_interruption_restart_and_changes_by_hand(launch):
    demo = start(launch, password=PASSWORD)
    launch.begin_command("grow")
    launch.wait_for(lambda: "n5 joins" in launch.output())
    stop(demo)

    demo = start(launch)
    assert re.findall(r"(?m)^  (n\d)  http", launch.output()) == ["n1", "n2", "n3", "n4", "n5"]
    assert "login admin --server" in launch.command("grow", status=1)
    with Client(servers(launch)) as admin:
        admin.login("admin", PASSWORD)
        Logins(default_path()).keep(servers(launch), admin.session)
        launch.command("grow")
        assert "Nothing changed" in launch.command("grow")
        assert voters(admin) == ["n1", "n2", "n3", "n4", "n5"]

        admin.remove_member("n5")
        launch.wait_for(lambda: "n5 ended with status 0" in launch.output())
        assert "n1, n2, n3 and n4 are connected" in launch.command("heal")
        assert "n5 caught up" in launch.command("grow")
        launch.command("shrink")
        assert "Nothing changed" in launch.command("shrink")
        assert voters(admin) == ["n1", "n2", "n3"]
        assert not list(launch.data.glob("n[45]/"))

        raft, api = (f"127.0.0.1:{port}" for port in free_ports(2))
        admin.add_member("n7", raft, api)
        by_hand = ["node", "--config", str(launch.folder / "cluster.yml"), "--id", "n7"]
        with (launch.folder / "n7.log").open("wb") as log:
            node = cluster.starter([*cluster.patched(""), *by_hand], log, dict(os.environ))
        launch.wait_for(lambda: "n7" in voters(admin))
        assert "n7, which was added by hand" in launch.command("cut", status=1)
        assert "cluster remove n7" in launch.command("grow", status=1)
        admin.remove_member("n3")
    stop(demo)
    assert node.wait(START_SECONDS) == 0

    demo = start(launch)
    assert "Deskraft runs with only 2 of its 3 voters." in launch.output()
    assert "n3 is not in the cluster" in launch.output()
    assert "n7  is missing" in launch.output()
    stop(demo)
    launch.start("--fresh")
    launch.wait_for(lambda: "» starting n1, n2, n3\n" in launch.output())
    assert f"rm -r {launch.data / 'n7'}\n" in launch.output()


def test_fresh_removes_the_nodes_that_grow_added_to_a_folder_of_an_older_release(tmp_path):
    (tmp_path / "run.json").write_text(json.dumps({"nodes": ["n1"], "port": None, "ready_once": True}))
    record = Record(tmp_path)
    assert record.members == ["n1"]
    record.added = {"n4": ["127.0.0.1:7004", "127.0.0.1:8004"], "n5": ["127.0.0.1:7005", "127.0.0.1:8005"]}
    record.removed = ["n5"]
    for name in ("n1", "n4", "n5", "n6"):
        (tmp_path / name).mkdir()
    assert record.members == ["n1", "n4"]
    record.remove_nodes()
    record._file.close()
    assert [folder.name for folder in tmp_path.glob("*/")] == ["n6"]
    assert record.members == []


@pytest.mark.parametrize(
    ("line", "status", "text"),
    [
        ("help", 0, "partition these nodes"),
        ("split", 2, "no command 'split'"),
        ("kill n1 n2", 2, "no command 'kill n1 n2'"),
        ("cut --fresh", 2, "takes only --dir and --config"),
        ("cut n1 n2", 3, "no demo runs"),
    ],
)
def test_command_without_a_demo_creates_nothing(tmp_path, line, status, text):
    result = CliRunner().invoke(main, ["demo", "--dir", str(tmp_path / "demo"), *line.split()])
    assert (result.exit_code, text in result.output) == (status, True), result.output
    assert not (tmp_path / "demo").exists()
