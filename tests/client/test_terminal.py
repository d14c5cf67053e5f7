"""Tests that markup, escape sequences and bidirectional overrides in user-supplied text cannot affect the terminal."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest
from aiohttp import web
from click.testing import CliRunner

from deskraft.client.cli import terminal
from deskraft.client.cli.terminal import printable
from deskraft.console import main
from tests.client.fake import BOOKING, SPACE, FakeNode, ok
from tests.client.support.shell import Shell

HOSTILE = "[/x] [bold]\x1b[2J\x9b31m \u202egnp.exe\r\n"
STEP = {
    "index": 7, "kind": "cancelled", "at": "2026-12-01T10:00:00+03:00", "by_user_id": None, "reason": HOSTILE,
    "space_id": "hq", "seat_id": "A1", "starts_at": "2026-12-01T10:00:00+03:00",
    "ends_at": "2026-12-01T11:00:00+03:00", "revision": "7.0",
}  # fmt: skip


def harmless(text: str) -> None:
    """Assert that the text has no terminal control characters and that its markup-like brackets appear literally."""
    assert "[/x] [bold]" in text
    assert not any(sign in text for sign in "\x1b\x9b\u202e\r")


def test_control_characters_in_names_and_reasons_are_escaped(shell: Shell, node: FakeNode) -> None:
    hostile = SPACE | {"name": HOSTILE, "seats": [{"id": "A1", "label": f"A1 {HOSTILE}"}]}
    node.on("GET /api/v1/spaces", ok({"items": [hostile], "next": None}))
    node.on("GET /api/v1/bookings/b1/history", ok({"items": [STEP]}))
    node.on("POST /book", ok(BOOKING, 201))
    assert shell("login", "ada").exit_code == 0
    for words in (("space", "list"), ("steps", "b1"), ("book", "A1", "2026-12-01", "10:00")):
        result = shell(*words)
        assert result.exit_code == 0, (words, result.output)
        harmless(result.output)


def test_json_output_escapes_control_characters_losslessly(shell: Shell, node: FakeNode) -> None:
    node.on("GET /api/v1/bookings/b1/history", ok({"items": [STEP]}))
    assert shell("login", "ada").exit_code == 0
    output = shell("steps", "b1", "--json").stdout
    assert json.loads(output)["items"][0]["reason"] == HOSTILE
    assert "\x9b" not in output and "\u202e" not in output


def test_output_escapes_control_characters_but_keeps_tab_and_newline() -> None:
    assert printable("Ада\tпишет\n") == "Ада\tпишет\n"
    assert printable("\x1b[31m\u2066") == "\\u001b[31m\\u2066"


@pytest.mark.parametrize("no_color", ["", "1"])
def test_no_color_variable_disables_colour(monkeypatch: pytest.MonkeyPatch, no_color: str) -> None:
    monkeypatch.setenv("NO_COLOR", no_color)
    monkeypatch.setenv("FORCE_COLOR", "1")
    with terminal.console().capture() as capture:
        terminal.console().print("x")
    assert capture.get() == ""
    assert (terminal.console().color_system is None) is bool(no_color)


@pytest.mark.parametrize("encoding", ["cp1251", "cp1252", "utf-8"])
def test_json_output_is_valid_in_any_encoding(node: FakeNode, tmp_path: Path, encoding: str) -> None:
    name = "Café «Нева» 🚀"
    node.on("GET /api/v1/spaces", ok({"items": [SPACE | {"name": name}], "next": None}))
    arguments = ["space", "list", "--json", "--server", node.url]
    result = CliRunner(charset=encoding).invoke(main, arguments, env={"XDG_CONFIG_HOME": str(tmp_path)})
    assert json.loads(result.stdout_bytes)["items"][0]["name"] == name
    assert result.stdout_bytes.isascii() == (encoding != "utf-8")


def test_exported_table_has_plain_line_ends_on_standard_output(shell: Shell, node: FakeNode) -> None:
    table = "login,role\r\nada,user\r\n"
    node.on("GET /api/v1/admin/export", lambda: web.Response(text=table, content_type="text/csv"))
    shell("login", "ada")
    assert shell("export", "--table", "people").stdout == "login,role\nada,user\n"


@pytest.mark.system
def test_unencodable_output_is_escaped_instead_of_crashing() -> None:
    environment = os.environ | {"PYTHONIOENCODING": "latin-1"}
    program = "from deskraft.console import main; main()"
    command = [sys.executable, "-c", program, "space", "--help"]
    assert subprocess.run(command, env=environment, capture_output=True, check=False).returncode == 0
    script = (
        "from deskraft.client.cli import terminal; terminal.tolerate_encoding(); terminal.echo('Коворкинг')"
    )
    output = subprocess.run([sys.executable, "-c", script], env=environment, capture_output=True, check=True)
    assert output.stdout.startswith(b"\\u041a")
