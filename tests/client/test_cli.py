"""Tests of the CLI's output, exit codes and session file, against a fake node."""

import inspect
import json
import os
import re
import signal
import stat
import subprocess
import sys
from collections.abc import Iterator
from datetime import datetime
from itertools import pairwise
from pathlib import Path

import click
import msgspec
import pytest
from click.testing import CliRunner

from deskraft.client.cli.main import EVERYDAY, SECTIONS
from deskraft.client.cli.render import NodeView, span, warnings
from deskraft.client.models import Cluster
from deskraft.console import main
from scripts.tools.ports import free_port
from tests.client.fake import BOOKING, FakeNode, cluster, free_url, no_content, ok, problem
from tests.client.support.samples import ALTERNATIVE, DAY
from tests.client.support.shell import Shell


def test_log_in_book_history_log_out(shell: Shell, node: FakeNode) -> None:
    node.on("POST /book", ok(BOOKING, 201))
    node.on("POST /api/v1/bookings/b1/cancel", ok(BOOKING | {"status": "cancelled"}))
    # `cancel b1` lists the bookings first, because "b1" could be a seat name.
    node.on("GET /api/v1/bookings", ok({"items": [BOOKING], "next": None}))
    node.on("GET /history", ok({"items": [BOOKING], "next": None}))
    node.on("POST /api/v1/auth/logout", no_content)
    result = shell("login", "ada")
    assert result.exit_code == 0
    assert "Logged in as ada" in result.stdout
    assert stat.S_IMODE(shell.file.stat().st_mode) == 0o600
    assert "pass phrase" not in shell.file.read_text()
    result = shell("book", "A1", "2026-12-01", "10:00")
    assert result.exit_code == 0
    expected = "Booked A1 in Коворкинг на Мясницкой: 2026-12-01 10:00–11:00 (Europe/Moscow)"
    assert result.stdout.splitlines()[0] == expected
    assert "deskraft cancel b1" in result.stdout
    assert node.asked("POST /book")[0].headers["authorization"] == "Bearer access-one"
    result = shell("history")
    assert "2026-12-01 10:00–11:00 (Europe/Moscow)" in result.stdout
    assert "confirmed" in result.stdout
    result = shell("cancel", "b1")
    assert (result.exit_code, result.stdout) == (0, "Cancelled A1 in hq: b1\n")
    assert shell("logout").stdout == "Logged out.\n"
    assert shell("logout").stdout == "You were not logged in.\n"
    result = shell("book", "A1", "2026-12-01", "10:00")
    assert result.exit_code == 1
    assert "log in with: deskraft login LOGIN" in result.stderr


@pytest.mark.slow
def test_device_token_survives_logout_but_not_account_erasure(shell: Shell, node: FakeNode) -> None:
    """The next login of the same user sends the device token. Erasing an account removes that user from the session file."""
    login = "POST /api/v1/auth/login"
    node.on(
        login,
        ok(
            {
                "access_token": "a",
                "token_type": "Bearer",
                "expires_in": 900,
                "refresh_token": "r",
                "device_token": "d-1",
            }
        ),
    )
    node.on("POST /api/v1/auth/logout", no_content)
    node.on("DELETE /api/v1/me", ok({}))
    for _ in range(2):
        assert shell("login", "ada").exit_code == 0
        assert shell("logout").stdout == "Logged out.\n"
    assert shell("history").exit_code == 1
    assert shell("login", "bob").exit_code == 0
    assert [seen.body.get("device_token") for seen in node.asked(login)] == [None, "d-1", None]
    assert shell("erase", "--yes").exit_code == 0
    assert "bob" not in shell.file.read_text()
    assert "ada" in shell.file.read_text()


def test_taken_seat_prints_alternatives_as_commands(shell: Shell, node: FakeNode) -> None:
    """The exit code is 1, and each alternative is shown in the space's time zone with a command ready to paste."""
    node.on("POST /book", problem(409, "seat-taken", alternatives=[ALTERNATIVE]))
    shell("login", "ada")
    result = shell("book", "A1", "2026-12-01", "10:00", "--slots", "2")
    assert result.exit_code == 1
    assert result.stdout == ""
    assert result.stderr.splitlines() == [
        "Refused: seat-taken",
        "Free instead:",
        "  A2  2026-12-01 10:00–11:00 (Europe/Moscow)   "
        "deskraft book A2 2026-12-01 10:00 --space hq --slots 2",
        "Or wait for it: deskraft waitlist join A1 2026-12-01 10:00 --space hq --slots 2",
    ]
    result = shell("--json", "book", "A1", "2026-12-01", "10:00")
    assert result.exit_code == 1
    body = json.loads(result.stdout)
    assert body["type"] == "urn:deskraft:problem:seat-taken"
    assert body["alternatives"][0]["seat_id"] == "A2"


def test_seat_map_shows_slot_states_as_symbols(shell: Shell) -> None:
    """The map is readable without colour, and a narrow terminal wraps the day."""
    lines = shell("seats", "--space", "hq", "--date", "2026-12-01").stdout.splitlines()
    assert lines[0] == "Коворкинг на Мясницкой (hq) — 2026-12-01, Europe/Moscow"
    assert lines[1].split() == ["08", "09", "10"]
    assert lines[2].split() == ["A1", "░", "★", "█"]
    assert lines[3].split() == ["A2", "У", "окна", "░", "·"]
    assert "free" in lines[4]
    narrow = shell("seats", "--date", "2026-12-01", COLUMNS="19").stdout
    assert "10" not in narrow.splitlines()[2]
    assert narrow.count("A2 У окна") == 2
    (day,) = json.loads(shell("seats", "--json").stdout)
    assert day["seats"][0]["slots"] == ["past", "mine", "taken"]


# Seatsurfing had a bug in which two views showed different times for one booking: https://github.com/seatsurfing/seatsurfing/issues/1691
def test_seat_map_shows_repeated_dst_hour(shell: Shell, node: FakeNode) -> None:
    """Times use the server's UTC offsets, not the local time zone database, and the output notes the clock change."""
    times = ["01:00:00+02:00", "02:00:00+02:00", "02:00:00+01:00", "03:00:00+01:00", "04:00:00+01:00"]
    slots = [
        {"starts_at": f"2027-10-31T{one}", "ends_at": f"2027-10-31T{other}"} for one, other in pairwise(times)
    ]
    seats = [{"id": "A1", "label": "A1", "slots": ["free", "taken", "mine", "free"]}]
    node.on("GET /api/v1/spaces/hq/availability", ok({**DAY, "slots": slots, "seats": seats}))
    lines = shell("seats", "--space", "hq", "--date", "2027-10-31").stdout.splitlines()
    assert "UTC+0200 until the slot of 02:00, UTC+0100 from 02:00 on" in lines[1]
    assert lines[2].split() == ["01", "02", "02", "03"]
    assert lines[3].split() == ["A1", "·", "█", "★", "·"]
    begin, end = (datetime.fromisoformat(f"2027-10-31T{each}") for each in times[1:3])
    text = "2027-10-31 02:00+0200–02:00+0100 (Europe/Berlin)"
    assert text == span(begin, end, "Europe/Berlin")


def test_server_and_json_options_work_in_any_position(shell: Shell, node: FakeNode) -> None:
    """The options may precede or follow the subcommand. The last `--server` wins and overrides the environment."""
    nobody = free_url()
    for arguments in (
        ("--server", node.url, "--json", "cluster", "members"),
        ("cluster", "--server", node.url, "members", "--json"),
        ("--server", nobody, "cluster", "members", "--json", "--server", node.url),
    ):
        result = shell(*arguments, DESKRAFT_SERVER=nobody)
        assert result.exit_code == 0, result.output
        assert json.loads(result.stdout)["leader_id"] == "n1"


def test_cluster_status_queries_every_node(shell: Shell, node: FakeNode) -> None:
    """The output has one row per node, marks the leader and names the unreachable node."""
    dead = free_url()
    apis = [url.removeprefix("http://") for url in (node.url, dead)]
    node.on("GET /api/v1/cluster", ok(cluster("n1", apis)))
    result = shell("cluster", "status")
    assert result.exit_code == 0
    verdict, *lines = result.stdout.splitlines()
    assert verdict.startswith("Degraded: 2 of 2 nodes; none may fail; n2 answers its peers")
    lines = lines[next(number for number, line in enumerate(lines) if line.startswith("Node")) :]
    assert lines[1].split()[:7] == ["n1", apis[0], "★", "leader", "3", "9", "9"]
    assert lines[2].startswith("n2")
    assert "✗ no answer" in lines[2]
    assert lines[3].startswith(f"{dead}: no connection")
    body = json.loads(shell("cluster", "status", "--json").stdout)
    assert [view["error"] is None for view in body["nodes"]] == [True, False]
    assert (body["state"], body["may_fail"], body["warnings"]) == ("degraded", 0, [])
    assert "n1" in shell("cluster", "members").stdout


def test_status_warns_of_two_leaders_and_differing_digests() -> None:
    views = [
        NodeView(
            f"http://x:{i}", msgspec.convert(cluster(f"n{i}", [], f"n{i}", digest=f"{i}"), Cluster), None
        )
        for i in (1, 2)
    ]
    assert warnings(views) == ["two leaders in term 3: n1 and n2", "digests differ at index 9: n1 and n2"]


@pytest.mark.slow
def test_exit_codes_distinguish_refusal_usage_and_no_node(shell: Shell, node: FakeNode) -> None:
    """The exit code is 1 for a refusal, 2 for wrong usage and 3 if no node responds, with or without --json."""
    node.on("POST /api/v1/auth/login", problem(401, "wrong-credentials"))
    result = shell("login", "ada")
    assert (result.exit_code, result.stderr) == (1, "Refused: wrong-credentials. (wrong-credentials)\n")
    wrong = [
        ("book", "A1", "someday", "10:00"),
        ("book", "A1", "2026-12-01", "25:00"),
        ("book", "A1", "2026-12-01", "10:00", "--slots", "0"),
        ("seats", "--date", "2026-13-01"),
        ("seats", "--server", "ftp://x"),
        ("nonsense",),
        ("cluster", "status", "--interval", "0"),
    ]
    for arguments in wrong:
        assert shell(*arguments).exit_code == 2, arguments
    result = shell("login", "ada", DESKRAFT_PASSWORD=None)
    assert (result.exit_code, "no password" in result.stderr) == (2, True)
    result = shell("cluster", "status", DESKRAFT_SERVER=free_url())
    assert (result.exit_code, "no node answers" in result.stderr) == (3, True)
    result = shell("cluster", "status", "--json", DESKRAFT_SERVER=free_url())
    assert (result.exit_code, json.loads(result.stdout)["title"]) == (3, "no-node-answers")


def test_unreachable_server_error_names_the_server_of_the_last_log_in(shell, node: FakeNode) -> None:
    assert "--server URL" in shell("cluster", "status", DESKRAFT_SERVER=free_url()).stderr
    assert shell("login", "ada").exit_code == 0
    result = shell("cluster", "status", DESKRAFT_SERVER=free_url())
    assert f"You last logged in with --server {node.url}." in result.stderr


def test_password_is_read_from_piped_stdin(shell: Shell, node: FakeNode) -> None:
    """Without a terminal, the first line of standard input is the password."""
    node.on("POST /api/v1/auth/register", ok({"id": "u1", "login": "ada", "role": "user"}, 201))
    result = shell("register", "ada", typed="from a pipe\n", DESKRAFT_PASSWORD=None)
    assert (result.exit_code, "Registered ada." in result.stdout) == (0, True)
    assert node.asked("POST /api/v1/auth/register")[0].body == {"login": "ada", "password": "from a pipe"}


@pytest.mark.system
def test_stored_session_is_not_sent_to_other_server(shell: Shell, node: FakeNode, tmp_path: Path) -> None:
    """Using another server leaves the session file unchanged. A damaged session file is reported with exit code 2."""
    shell("login", "ada")
    kept = shell.file.read_text()
    result = shell("book", "A1", "2026-12-01", "10:00", "--server", free_url())
    assert result.exit_code == 1
    assert "not logged in" in result.stderr
    assert shell.file.read_text() == kept
    shell.file.write_text(kept, encoding="utf-8-sig")
    assert "not logged in" in shell("history", "--server", free_url()).stderr
    shell.file.write_text("{")
    result = shell("history")
    assert (result.exit_code, "damaged; delete it and log in again" in result.stderr) == (2, True)


def _listed_commands(help_text: str) -> list[str]:
    return re.findall(r"^  ([a-z][a-z-]*)  ", help_text, re.MULTILINE)


def test_help_lists_everyday_commands_in_forty_lines() -> None:
    output = CliRunner().invoke(main, ["--help"], prog_name="deskraft", terminal_width=78).output
    assert len(output.splitlines()) <= 40
    assert _listed_commands(output) == list(EVERYDAY)
    assert "deskraft --help-all" in output


def test_help_all_lists_every_command_in_sections() -> None:
    result = CliRunner().invoke(main, ["--help-all"])
    assert result.exit_code == 0
    assert sorted(_listed_commands(result.output)) == sorted(main.list_commands(click.Context(main)))
    assert "Exit status: 0 done, 1 refused, 2 wrong usage, 3 no node answers." in result.output
    for title in SECTIONS:
        assert f"{title}:" in result.output or not SECTIONS[title], title


def _commands(
    command: click.Command, context: click.Context, words: tuple[str, ...]
) -> Iterator[tuple[str, click.Command]]:
    yield " ".join(words), command
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            below = command.get_command(context, name)
            assert below is not None
            yield from _commands(below, click.Context(below, parent=context, info_name=name), (*words, name))


@pytest.mark.parametrize(
    ("words", "command"),
    [pytest.param(*each, id=each[0]) for each in _commands(main, click.Context(main), ("deskraft",))],
)
def test_every_level_of_help_has_examples(words: str, command: click.Command) -> None:
    """Each command's summary must fit an 80-column command list, and its help must include an example of that command."""
    assert command.help is not None
    room = 80 - 2 - 6 - len("completion")
    if words != "deskraft":
        assert not command.get_short_help_str(room).endswith("..."), "its first sentence does not fit"
    assert re.search(r"Examples?( \(.+\))?:", command.help), "no example"
    assert words in command.help, "the example shows another command"
    assert all(
        len(line) <= 110 for line in inspect.cleandoc(command.help).splitlines() if line.startswith("  ")
    ), "too wide"


@pytest.mark.slow
def test_no_help_text_has_a_date_that_expires() -> None:
    dated = [
        words
        for words, command in _commands(main, click.Context(main), ("deskraft",))
        if re.search(r"20\d\d-\d\d|\d\d\.20\d\d|UNTIL=20", command.get_help(click.Context(command)))
    ]
    assert dated == []


CLUSTER_YML = Path(__file__).parents[2].joinpath("cluster.yml").read_text(encoding="utf-8")


def _node(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run `deskraft node` in a subprocess, without DESKRAFT_ADMIN_PASSWORD."""
    environment = {k: v for k, v in os.environ.items() if k != "DESKRAFT_ADMIN_PASSWORD"}
    program = [sys.executable, "-c", "from deskraft.console import main; main(prog_name='deskraft')", "node"]
    config = str(folder / "cluster.yml")
    return subprocess.run(
        [*program, "--config", config, *arguments],
        cwd=Path(__file__).parents[2],
        env=environment,
        capture_output=True,
        text=True,
        timeout=60,
        check=False,
    )


@pytest.mark.system
def test_node_startup_error_is_one_line_with_exit_code_2(tmp_path: Path) -> None:
    """Covers an invalid config file, a missing secret, an unknown node id and a missing administrator password."""
    config = tmp_path / "cluster.yml"
    config.write_text(CLUSTER_YML.replace("127.0.0.1:8002", "127.0.0.1:8001"), encoding="utf-8")
    expected = [("--id", "n1", "cluster.yml: nodes.n2.api: duplicate address 127.0.0.1:8001")]
    outcomes = [_node(tmp_path, "--id", "n1")]
    # The node asks the other nodes whether the cluster exists, so their ports must be unused.
    config.write_text(re.sub(r":800\d", lambda _: f":{free_port()}", CLUSTER_YML), encoding="utf-8")
    expected.append(("--id", "n1", f"secret file {tmp_path}/data/secret: it is missing"))
    outcomes.append(_node(tmp_path, "--id", "n1"))
    secret = tmp_path / "data" / "secret"
    secret.parent.mkdir()
    secret.write_text("s" * 40)
    secret.chmod(0o600)
    unknown = (
        "cluster.yml: nodes: there is no n9; known: n1, n2, n3. A later node needs n9.join.yml beside it, "
        "from the folder that deskraft cluster add or replace writes"
    )
    expected.append(("--id", "n9", unknown))
    outcomes.append(_node(tmp_path, "--id", "n9"))
    password = (
        "set DESKRAFT_ADMIN_PASSWORD: it becomes the administrator's password at the first start. If the cluster "
        "exists already, start from the folder that deskraft cluster replace n1 writes, "
        "or deskraft cluster recover if a majority of the disks is lost"
    )
    expected.append(("--id", "n1", password))
    outcomes.append(_node(tmp_path, "--id", "n1"))
    for (_, _, message), outcome in zip(expected, outcomes, strict=True):
        assert (outcome.returncode, outcome.stderr) == (2, f"deskraft node: {message}\n")


@pytest.mark.system
def test_status_watch_exits_cleanly_on_ctrl_c(node: FakeNode, tmp_path: Path) -> None:
    program = [sys.executable, "-c", "from deskraft.console import main; main(prog_name='deskraft')"]
    arguments = ["cluster", "status", "--watch", "--json", "--interval", "0.1", "--server", node.url]
    with subprocess.Popen(
        [*program, *arguments],
        cwd=Path(__file__).parents[2],
        env={**os.environ, "XDG_CONFIG_HOME": str(tmp_path), "PYTHONUNBUFFERED": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as process:
        assert process.stdout is not None
        lines = [process.stdout.readline() for _ in range(2)]
        process.send_signal(signal.SIGINT)
        _, errors = process.communicate(timeout=30)
    assert [json.loads(line)["nodes"][0]["answer"]["node_id"] for line in lines] == ["n1", "n1"]
    assert (process.returncode, errors) == (0, "")


@pytest.mark.slow
def test_help_loads_neither_server_code_nor_aiohttp() -> None:
    """Help, completion and usage errors need no network, and either import would double the start-up time."""
    program = """
import sys
from deskraft.console import main
for args in (["--help-all"], ["book", "--help"], ["cluster", "status", "--help"]):
    main(args, standalone_mode=False)
heavy = ("aiohttp", "deskraft.api", "deskraft.node", "deskraft.statemachine")
sys.exit(" ".join(name for name in sys.modules if name.startswith(heavy)) or 0)
"""
    assert subprocess.run([sys.executable, "-c", program], capture_output=True, check=False).stderr == b""
