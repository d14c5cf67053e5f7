"""Tests that `deskraft node --check` rejects the same configurations as a real start."""

import gc
import socket
from pathlib import Path

import pytest
from click.testing import CliRunner

from deskraft.console import main
from deskraft.node.config.cluster_file import load_config
from deskraft.node.config.keyring import Keyring
from scripts.tools.ports import free_port
from tests.client.fake import free_url
from tests.name_server import MISSING_IPV6

pytestmark = pytest.mark.linux  # The nodes have several loopback addresses.

CONFIG = """\
cluster: demo
nodes:
  n1: {{raft: "{raft}", api: "{api}"}}
  n2: {{raft: "{raft2}", api: "{api2}"}}
  n3: {{raft: "{raft3}", api: "{api3}"}}
data_dir: data
secret_file: secret
bootstrap:
  admin: {{login: admin, password_env: DESKRAFT_ADMIN_PASSWORD}}
  spaces:
    - {{id: hq, name: Office, timezone: UTC, opens: 9:00, closes: 18, slot_minutes: 60, seats: [{seats}]}}
"""


@pytest.fixture
def check(tmp_path: Path):
    assert Keyring.create(tmp_path / "secret")

    def run(password="a long pass phrase", **changes):
        names = ("raft", "api", "raft2", "api2", "raft3", "api3")
        addresses = {
            name: free_url().replace("http://127.0.0.1", f"127.0.0.{at}") for at, name in enumerate(names, 1)
        }
        path = tmp_path / "cluster.yml"
        path.write_text(CONFIG.format(**addresses | {"seats": "A1"} | changes))
        words = ["node", "--config", str(path), "--id", "n1", "--check"]
        done = CliRunner().invoke(main, words, env={"DESKRAFT_ADMIN_PASSWORD": password})
        return done.exit_code, done.stderr

    return run


def test_config_accepts_unquoted_opening_hours(check, tmp_path: Path) -> None:
    assert check() == (0, "")
    (space,) = load_config(tmp_path / "cluster.yml").bootstrap.spaces
    assert (space.opens_minutes, space.closes_minutes) == (540, 1080)
    assert not (tmp_path / "data").exists()


@pytest.mark.slow
def test_check_rejects_space_with_too_many_seats(check) -> None:
    status, error = check(seats=", ".join(f"S{number}" for number in range(1001)))
    assert status == 2 and "seats: 1001 seats; a space can have at most 1000" in error


def test_check_requires_admin_password_for_first_start(check) -> None:
    status, error = check(password=None)
    assert status == 2 and "set DESKRAFT_ADMIN_PASSWORD" in error


def test_check_says_that_own_name_does_not_resolve(check) -> None:
    status, error = check(raft="n1.desks.test:7001")
    assert status == 2 and "this node's name n1.desks.test does not resolve" in error


@pytest.mark.parametrize(("listener", "expected_status"), [("raft", 2), ("api", 0)])
def test_check_names_bind_line_if_own_name_is_on_loopback(
    check, name_server, listener, expected_status
) -> None:
    name_server.ips |= {"n1.test": ["127.0.1.1"], "n2.test": ["192.0.2.2"]}
    port = free_port()
    status, error = check(**{listener: f"n1.test:{port}"}, raft2="n2.test:7001")
    assert status == expected_status
    assert "127.0.1.1" in error and f'bind: {{{listener}: "0.0.0.0:{port}"}}' in error


@pytest.mark.parametrize(("other_ips", "expected_status"), [(["127.0.0.1"], 0), ([], 2)])
def test_check_skips_missing_ipv6_address_if_name_has_another(check, name_server, other_ips, expected_status):
    name_server.ips["localhost"] = [MISSING_IPV6, *other_ips]
    status, error = check(api=f"localhost:{free_port()}")
    assert (status, "cannot listen on" in error) == (expected_status, bool(expected_status))


def test_check_rejects_port_in_use(check) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        status, error = check(api=f"127.0.0.1:{taken.getsockname()[1]}")
    assert status == 2 and "cannot listen on" in error


@pytest.mark.parametrize(
    ("name", "expected"),
    [("data", "is not a writable folder"), ("data/n1/identity.json", "deskraft migrate")],
)
def test_check_rejects_unusable_data_folder(check, tmp_path: Path, name, expected) -> None:
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_text('{"format": 1}')
    status, error = check()
    assert status == 2 and expected in error


def test_start_leaves_the_garbage_collector_enabled(check):
    """The start disables the collector for its imports. A node that served without it would grow for ever."""
    try:
        assert check()[0] == 0
        assert gc.isenabled()
    finally:
        gc.enable()
