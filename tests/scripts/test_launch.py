"""Tests of `deskraft demo`, which `scripts/run` calls: the nodes that it starts, the data that it touches, and how it exits."""

import json
import os
import re
import shlex
import signal
import socket
from collections.abc import Iterator
from datetime import date, timedelta
from pathlib import Path

import pytest
import yaml

from deskraft import Client
from deskraft.api.sample_texts import SAMPLE_LOGIN, SAMPLE_TEXTS
from deskraft.demo import SAMPLE, LaunchError, Record, chosen_config, server_urls
from deskraft.demo.world import CLOSED_AFTER_DAYS, ITS_HOLDER, NOTE
from deskraft.node.config.keyring import Keyring
from deskraft.node.storage.backup_key import RecoveryKey
from scripts.tools.cluster import cluster
from scripts.tools.servers.proxies import certificates
from tests.scripts.support.launch import START_SECONDS, Launch, with_terminal

pytestmark = pytest.mark.system


@pytest.fixture
def launch(tmp_path: Path) -> Iterator[Launch]:
    """Yield a demo launcher in an empty folder, and stop its processes afterwards."""
    launcher = Launch(tmp_path)
    yield launcher
    launcher.end()


def test_demo_stops_cleanly_and_restarts_with_its_data(launch: Launch) -> None:
    """The password is shown only on the first start, `--empty` creates no space, and Ctrl-C exits with status 0.

    The data survives a restart, and the demo reports a killed node by name.
    """
    launch.use_sample_spaces()
    process = launch.start("--empty")
    launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
    (password,) = re.findall(r"Password:      (\S+)", launch.output())
    with Client([f"http://127.0.0.1:{port}" for port in launch.ports[1::2]]) as client:
        client.login("admin", password)
        assert (client.spaces(), client.premises.setup().has_space) == ([], False)
    assert all(f"http://127.0.0.1:{port}/" in launch.output() for port in launch.ports[1::2])
    for name in ("secret", "recovery.key"):
        assert (launch.data / name).stat().st_mode & 0o777 == 0o600
    recovery_key = RecoveryKey.from_text((launch.data / "recovery.key").read_text())
    assert [key.line for key in Keyring.load(launch.data / "secret").backup_keys] == [
        recovery_key.backup_key.line
    ]
    status, line = launch.refused()
    assert (status, line) == (1, f"deskraft demo: another demo is using {launch.data}")
    os.kill(process.pid, signal.SIGINT)
    assert process.wait(START_SECONDS) == 0
    assert launch.refused("--nodes", "5") == (
        2,
        f"deskraft demo: {launch.data} holds a cluster of 3 nodes, not of 5: use --nodes 3, or start over with --fresh",
    )
    process = launch.start()
    launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
    assert "with the password of the first start" in launch.output()
    assert "Password:" not in launch.output()
    victim = re.search(r"n2  http://.* \(process ([0-9]+)\)", launch.output())
    assert victim is not None
    os.kill(int(victim[1]), signal.SIGKILL)
    launch.wait_for(lambda: "n2 was killed by SIGKILL" in launch.output())
    os.kill(process.pid, signal.SIGTERM)
    assert process.wait(START_SECONDS) == 0


def kill_node(launch: Launch, node_id: str) -> list[str]:
    """Kill the node's latest process, and return the arguments of `deskraft` that the demo prints for a restart."""
    before = launch.output()
    os.kill(int(re.findall(rf"{node_id} .*process (\d+)", before)[-1]), signal.SIGKILL)
    launch.wait_for(lambda: "press Enter" in launch.output().removeprefix(before))
    return shlex.split(re.findall(r"to restart it: .* -m deskraft.console (.*)", launch.output())[-1])


def test_demo_follows_nodes_restarted_by_command_or_enter_and_stops_them(tmp_path: Path) -> None:
    keyboard, terminal = os.openpty()
    launch = Launch(tmp_path, with_terminal(terminal))
    restarted = []
    try:
        demo = launch.start()
        launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
        with (tmp_path / "restarted.log").open("wb") as log:
            for node_id in ("n1", "n2", "n3"):
                command = [*cluster.patched(""), *kill_node(launch, node_id)]
                restarted.append(cluster.starter(command, log, dict(os.environ)))
                launch.wait_for(lambda: f"starting again (process {restarted[-1].pid})" in launch.output())
        kill_node(launch, "n1")
        os.write(keyboard, b"\n")
        launch.wait_for(lambda: launch.output().count("n1 is starting again") == 2)
        launch.wait_for(lambda: (launch.data / "n1.log").read_text().count("event=started") == 2)
        os.kill(demo.pid, signal.SIGINT)
        assert demo.wait(START_SECONDS) == 0
        for port in launch.ports:
            socket.create_server(("127.0.0.1", port)).close()
    finally:
        launch.end()
        for process in restarted:
            if process.poll() is None:
                os.kill(process.pid, signal.SIGKILL)
        os.close(keyboard)
        os.close(terminal)


def test_demo_keeps_password_and_sample_data_through_an_interrupted_start(launch: Launch) -> None:
    """The sample includes a floor plan, a closed day, guests, meetings, passes, a waitlist entry and four weeks of history."""
    launch.use_sample_spaces()
    process = launch.start()
    launch.wait_for(lambda: "adding a sample office" in launch.output())
    os.kill(process.pid, signal.SIGKILL)
    process.wait(START_SECONDS)
    assert (launch.data / "admin.password").stat().st_mode & 0o777 == 0o600
    launch.start()
    launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
    launch.wait_for(lambda: not (launch.data / "admin.password").exists())
    (password,) = re.findall(r"Password:      (\S+)", launch.output())
    (sample_password,) = re.findall(rf"{SAMPLE_LOGIN} with the password (\S+)", launch.output())
    assert "not all" not in launch.output()
    with Client([f"http://127.0.0.1:{port}" for port in launch.ports[1::2]]) as client:
        client.login(SAMPLE_LOGIN, sample_password)
        client.login("admin", password)
        space = next(each for each in client.spaces() if each.id == "hq")
        assert (len(space.seats), len(space.pictures)) == (40, 1)
        assert all(seat.x is not None and seat.width for seat in space.seats)
        texts = {
            NOTE,
            *(each.reason for each in space.special_days),
            *(each.name for each in client.groups.all()),
        }
        for each in client.spaces():
            texts |= {each.name, *each.zones, *(seat.label for seat in each.seats if seat.label != seat.id)}
            texts |= {outage.reason for seat in each.seats for outage in seat.outages}
        assert texts <= {text for pair in SAMPLE_TEXTS for text in pair}, "the page can translate them"
        (closed,) = space.special_days
        tomorrow = date.fromisoformat(closed.first) - timedelta(CLOSED_AFTER_DAYS - 1)
        day = client.day("hq", tomorrow.isoformat()).items
        booked = [item for item in day if not item.assignment_id]
        assert [item.user.login for item in day if item.assignment_id] == [ITS_HOLDER]
        assert [balance.balance for balance in client.passes.mine().balances] == [10]
        assert [each.position for each in client.waitings()] == [1]
        assert {seat.id: seat.capacity for seat in space.seats if seat.capacity} == {"M1": 6, "M2": 10}
        week = (client.day("hq", (tomorrow + timedelta(days)).isoformat()).items for days in range(7))
        meetings = [each.id for items in week for each in items if each.seat_id in ("M1", "M2")]
        assert meetings and all(client.booking(each).attendees for each in meetings)
        past = client.occupancy("hq", *((tomorrow - timedelta(days)).isoformat() for days in (29, 2)))
        assert past.taken_minutes > past.open_minutes / 10, "four weeks of history"
    assert {each.guest is None for each in booked} == {True, False}, "people and guests"
    assert all(each.user.display_name for each in booked if each.user and each.user.login != "admin")
    assert {each.note for each in booked} == {NOTE}


def test_port_option_moves_all_nodes_and_keeps_relative_files(launch: Launch) -> None:
    path = launch.folder / "cluster.yml"
    document = yaml.safe_load(path.read_text()) | certificates(launch.folder)
    document["tls"]["mode"] = "require"
    path.write_text(yaml.safe_dump(document))
    _, config = chosen_config(path, 5, 9001)
    assert list(server_urls(config).values()) == [f"https://127.0.0.1:{port}" for port in range(9001, 9006)]
    assert [node.raft_port for node in config.nodes.values()] == list(range(9006, 9011))
    assert config.tls is not None and config.tls.cert_file == launch.folder / "certs/node.pem"
    assert config.secret_file == launch.data / "secret"


@pytest.mark.parametrize("to", ["backups", "s3://bucket/desks"])
def test_port_option_keeps_the_password_list_and_the_backup_location(launch: Launch, to: str) -> None:
    path = launch.folder / "cluster.yml"
    (launch.folder / "breached.txt").write_text("A" * 40 + "\n")
    document = yaml.safe_load(path.read_text()) | {"authentication": {"breached_passwords": "breached.txt"}}
    document["s3"] = {"endpoint": "https://s3.example.org"}
    document["bootstrap"]["backup"] = {"every": "1d", "to": to}
    path.write_text(yaml.safe_dump(document))
    usual, moved = (chosen_config(path, None, port)[1] for port in (None, 9001))
    assert moved.web.authentication == usual.web.authentication
    assert moved.bootstrap == usual.bootstrap


def test_data_of_other_ports_is_refused(tmp_path: Path) -> None:
    (tmp_path / "run.json").write_text(json.dumps({"nodes": ["n1"], "port": 9001}))
    record = Record(tmp_path)
    record.settle(["n1"], record.port)
    with pytest.raises(LaunchError, match="holds a cluster on other ports"):
        record.settle(["n1"], 9101)
    record.remove_nodes()
    record.settle(["n1"], 9101)
    assert json.loads((tmp_path / "run.json").read_text())["port"] == 9101
    record._file.close()


def test_port_in_use_gives_one_line_error(launch: Launch) -> None:
    """The demo detects the busy port before it starts any node or deletes any data."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", launch.ports[3]))
        taken.listen()
        status, line = launch.refused("--fresh")
    expected = (
        f"deskraft demo: 127.0.0.1:{launch.ports[3]} (api of n2) cannot be used: Address already in use. "
        "Stop the program that uses it, or choose other ports with --port 9001"
    )
    assert (status, line) == (1, expected)


def test_dir_option_puts_the_sample_and_the_data_in_a_new_folder(launch: Launch) -> None:
    """A taken port ends the demo after it has written its files, and before it starts a node."""
    folder = launch.folder / "new" / "my desks"
    port = launch.ports[0]
    with socket.create_server(("127.0.0.1", port)):
        status, line = launch.refused("--dir", str(folder), "--config", "cluster.yml", "--port", str(port))
    assert status == 1, line
    assert (folder / "cluster.yml").read_bytes() == SAMPLE.read_bytes()
    assert (folder / "data" / "run.json").exists()


def test_fresh_option_deletes_only_data_created_by_demo(launch: Launch) -> None:
    """A folder that the demo did not create, or a symbolic link, is left untouched and reported in one line."""
    launch.data.mkdir()
    (launch.data / "n1").mkdir()
    (launch.data / "n1" / "letters.txt").write_text("not a journal")
    status, line = launch.refused("--fresh")
    assert (status, line) == (
        2,
        f"deskraft demo: {launch.data / 'n1'} was not made by this demo; move it away",
    )
    assert (launch.data / "n1" / "letters.txt").exists()
    (launch.data / "n1").rename(launch.folder / "elsewhere")
    (launch.data / "n1").symlink_to(launch.folder / "elsewhere")
    (launch.data / "run.json").write_text(json.dumps({"nodes": ["n1"], "ready_once": True}))
    status, line = launch.refused("--fresh")
    assert (status, line) == (1, f"deskraft demo: {launch.data / 'n1'} is a link; remove it yourself")
    assert (launch.folder / "elsewhere" / "letters.txt").exists()


def test_invalid_config_gives_one_line_error(launch: Launch) -> None:
    """The demo prints the same error as `deskraft node` would, before it creates any file."""
    text = (launch.folder / "cluster.yml").read_text()
    (launch.folder / "cluster.yml").write_text(text.replace("cluster: test", "cluster: 7"))
    status, line = launch.refused()
    assert (status, line.startswith("deskraft demo: cluster.yml: cluster: a string expected")) == (2, True)
    assert not launch.data.exists()


def test_node_that_exits_at_startup_is_reported_with_its_log(launch: Launch) -> None:
    """If the nodes reject the admin password, the demo exits and prints the node's name, exit status and log, but not the password."""
    assert launch.start(password="short").wait(START_SECONDS) == 1
    assert re.search(r"deskraft demo: n[123] ended with status 2; the end of .*n[123]\.log:", launch.output())
    assert "8 to 128 characters" in launch.output()
    assert "short" not in launch.output()
