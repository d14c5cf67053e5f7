"""Tests of shell completion: the candidates offered, and fast, silent failure."""

import time
from pathlib import Path

import pytest

from deskraft.client.cli.completion import COMPLETE_SECONDS
from tests.client.fake import BOOKING, SPACE, FakeNode, free_url, ok, problem, tokens
from tests.client.support.samples import DAY, SINK, dead_letter
from tests.client.support.shell import Shell
from tests.speed import ATTEMPTS


class Tab:
    """Simulates pressing Tab at the end of a command line in bash, and returns the candidates."""

    def __init__(self, folder: Path, server: str) -> None:
        self.shell = Shell(folder, server)

    def __call__(self, line: str) -> list[str]:
        words = line.split(" ")
        result = self.shell(  # CliRunner names the program "main", so the variable is _MAIN_COMPLETE.
            _MAIN_COMPLETE="bash_complete", COMP_WORDS=line, COMP_CWORD=str(len(words) - 1)
        )
        assert result.stderr == ""
        return [row.partition(",")[2] for row in result.stdout.splitlines() if row]


@pytest.fixture
def tab(tmp_path: Path, node: FakeNode) -> Tab:
    """Return a logged-in completer whose fake node serves one space, its availability and one booking."""
    node.on("POST /api/v1/auth/login", tokens("one"))
    node.on("GET /api/v1/spaces", ok({"items": [SPACE], "next": None}))
    node.on("GET /api/v1/spaces/hq", ok(SPACE))
    node.on("GET /api/v1/spaces/hq/availability", ok(DAY))
    node.on("GET /api/v1/bookings", ok({"items": [BOOKING], "next": None}))
    made = Tab(tmp_path, node.url)
    assert made.shell("login", "ada").exit_code == 0
    return made


def test_completion_offers_ids_and_free_times(tab: Tab) -> None:
    """Covers commands, spaces, seats of the given space, the user's bookings, and free start times."""
    assert tab("deskraft bo") == ["book"]
    assert tab("deskraft seats --space ") == ["hq"]
    assert tab("deskraft book A") == ["A1", "A2"]
    assert tab("deskraft space seat retire hq A1") == ["A1"]
    assert tab("deskraft cancel ") == ["b1"]
    assert tab("deskraft book A2 2026-12-01 ") == ["09:00"]
    assert len(tab("deskraft book A2 ")) == 14


def test_completion_offers_event_destinations_and_their_dead_letter_ids(tab: Tab, node: FakeNode) -> None:
    """Dead letter ids come from the sink named on the command line."""
    node.on("GET /api/v1/admin/sinks", ok({"items": [SINK]}))
    node.on(
        "GET /api/v1/admin/sinks/mail/dead-letters", ok({"items": [dead_letter("11.0"), dead_letter("12.1")]})
    )
    assert tab("deskraft sink show ") == ["mail"]
    assert tab("deskraft sink replay mail ") == ["11.0", "12.1"]
    assert tab("deskraft sink drop mail 11.0 12") == ["12.1"]


@pytest.mark.system
def test_completion_fails_silently_and_quickly(tab: Tab, node: FakeNode, tmp_path: Path) -> None:
    """A refusal, a dead server or an unresponsive node yields no candidates and no error output, within the completion timeout."""
    node.on("GET /api/v1/bookings", problem(401, "unauthenticated"))
    assert tab("deskraft cancel ") == []
    assert Tab(tmp_path, free_url())("deskraft seats --space ") == []
    assert tab("deskraft seats --server nonsense:// --space ") == []
    node.silent = True

    def seconds_until_silence():
        begun = time.monotonic()
        assert tab("deskraft seats --space ") == []
        return time.monotonic() - begun

    assert any(seconds_until_silence() < COMPLETE_SECONDS + 2 for _ in range(ATTEMPTS))


@pytest.mark.parametrize("shell", ["bash", "zsh", "fish"])
def test_completion_script_is_printed_for_each_shell(tab: Tab, shell: str) -> None:
    result = tab.shell("completion", shell)
    assert result.exit_code == 0
    assert "_DESKRAFT_COMPLETE" in result.stdout
    assert f"{shell}_complete" in result.stdout
