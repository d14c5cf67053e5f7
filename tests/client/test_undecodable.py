"""Text that is not UTF-8 ends a command with one line that names the cause."""

import os
from pathlib import Path

import pytest
from click.testing import Result

from tests.client.support.shell import Shell

KOI8 = "Вера Орлова и её пароль".encode("koi8-r")
BAD = KOI8.decode(errors="surrogateescape")


@pytest.fixture
def shell(tmp_path: Path) -> Shell:
    return Shell(tmp_path, "http://127.0.0.1:9")


def assert_refused(result: Result, subject: str) -> None:
    (line,) = result.stderr.splitlines()
    assert (result.exit_code, subject in line, "is not UTF-8" in line) == (2, True, True), line


@pytest.mark.parametrize(
    ("arguments", "subject"),
    [
        (["name", BAD], "NAME"),
        (["--json", "user", "list", BAD], "the value of"),
        (["group", "add", "founders", "ann", BAD], "WHO"),
        (["space", "seat", "add", "hq", "A9", "--label", BAD], "--label"),
        (["--server", BAD, "history"], "--server"),
        (["node", "--id", BAD], "--id"),
    ],
    ids=["argument", "query", "list", "subcommand", "group", "node"],
)
def test_argument_is_named(shell: Shell, arguments: list[str], subject: str) -> None:
    assert_refused(shell(*arguments), subject)


def test_variable_is_named(shell: Shell) -> None:
    assert_refused(shell("register", "vera", DESKRAFT_PASSWORD=BAD), "DESKRAFT_PASSWORD")


def test_typed_password_is_refused(shell: Shell) -> None:
    assert_refused(shell("login", "vera", typed=KOI8 + b"\n", DESKRAFT_PASSWORD=None), "stty iutf8")


def test_name_of_a_file_may_have_any_bytes(shell: Shell, tmp_path: Path) -> None:
    result = shell("cluster", "verify", "--data-dir", str(tmp_path / os.fsdecode(KOI8)))
    assert "UTF-8" not in result.output
