"""Names the demo's commands, and carries one from `deskraft demo COMMAND` to the running demo.

They use a Unix socket that only the demo's user can open. The request is a JSON list of words. The answer is
one JSON value a line: texts, progress reports, and last the exit status.

The module is outside `deskraft.demo`, whose import would delay every command by about a second.
"""

import os
import socket
import sys
from collections.abc import Sequence
from contextlib import chdir, suppress
from pathlib import Path
from typing import NamedTuple

import msgspec

from deskraft.client.cli import terminal
from deskraft.node.config.yaml_source import ConfigValueError, Section, read_document, take_text
from deskraft.running_nodes import FOLDER

# The path is relative to `data_dir`, because a socket's path may have only about 100 bytes.
SOCKET = Path(FOLDER, "control")
BAR_COLUMNS = 40
EXIT_USAGE = 2
EXIT_NO_DEMO = 3


class Usage(NamedTuple):
    """A command's arguments and effect, for `help`."""

    arguments: str
    effect: str

    def accepts(self, count: int) -> bool:
        """Return whether the command takes this many arguments."""
        return self.arguments.endswith("...]") or count <= len(self.arguments.split())


COMMANDS = {
    "status": Usage("", "show each node's role, term and log"),
    "book": Usage("", "book a desk through each node, without failover"),
    "kill": Usage("[NODE]", "kill a node with SIGKILL"),
    "hang": Usage("[NODE]", "stop a node with SIGSTOP"),
    "cut": Usage("[NODE...]", "partition these nodes from the others"),
    "heal": Usage("", "mend the links, and wake and restart the nodes"),
    "lag": Usage("[NODE]", "leave a follower so far behind that it needs a snapshot"),
    "grow": Usage("", "add nodes until five vote"),
    "shrink": Usage("", "remove nodes until three vote"),
}


class Progress(msgspec.Struct):
    """How much of a long command is done."""

    percent: int


class Screen:
    """Shows a command's output in this process, and sends a copy to `caller` if there is one."""

    def __init__(self, caller: socket.socket | None = None) -> None:
        self._caller = caller
        self._percent: int | None = None  # Set while an unfinished progress bar is shown.

    def say(self, text: str) -> None:
        """Show lines of text."""
        if self._percent is not None:
            self._percent = None
            terminal.echo()
        terminal.echo(text)
        self.tell_caller(text)

    def progress(self, percent: int) -> None:
        """Show a progress bar. In a file or pipe, the bar grows without being redrawn."""
        before, self._percent = self._percent, percent
        if percent == before:
            return
        filled = percent * BAR_COLUMNS // 100
        if sys.stdout.isatty():
            text = f"\r[{'#' * filled:<{BAR_COLUMNS}}] {percent} %"
        else:
            opening = "[" if before is None else ""
            closing = "] 100 %" if percent == 100 else ""
            text = opening + "#" * (filled - (before or 0) * BAR_COLUMNS // 100) + closing
        print(text, end="", flush=True)
        self.tell_caller(Progress(percent))

    def tell_caller(self, value: str | Progress | int) -> None:
        """Send a value to the caller, unless it has left or has stopped reading."""
        try:
            if self._caller is not None:
                self._caller.sendall(msgspec.json.encode(value) + b"\n")
        except OSError:
            self._caller = None


def answer_usage(words: Sequence[str], screen: Screen) -> int | None:
    """Show the help and return the exit status, unless `words` is a valid command."""
    name, *arguments = words
    if name in COMMANDS and COMMANDS[name].accepts(len(arguments)):
        return None
    if name != "help":
        screen.say(f"The demo has no command {' '.join(words)!r}. Its commands are:")
    for command, usage in COMMANDS.items():
        screen.say(f"  {f'{command} {usage.arguments}':<15}{usage.effect}")
    screen.say("NODE is an id, leader or follower. The default is the leader, and for lag a follower.")
    return 0 if name == "help" else EXIT_USAGE


def send(config_path: Path, words: Sequence[str]) -> int:
    """Have the demo of a cluster.yml run a command, show its output, and return its exit status."""
    screen = Screen()
    words = [word.encode(errors="replace").decode() for word in words]
    if (status := answer_usage(words, screen)) is not None:
        return status
    with socket.socket(socket.AF_UNIX) as demo:
        try:
            with chdir(_data_dir(config_path)):
                demo.connect(os.fspath(SOCKET))
        except PermissionError:
            return _no_demo("only the user who started the demo can send it commands")
        except OSError, ConfigValueError:
            return _no_demo(f"no demo runs for {config_path}; start it first, or give its --dir or --config")
        with suppress(ConnectionError), demo.makefile("rb") as answers:
            demo.sendall(msgspec.json.encode(words) + b"\n")
            for line in answers:
                match msgspec.json.decode(line, type=str | Progress | int):
                    case str(text):
                        screen.say(text)
                    case Progress(percent):
                        screen.progress(percent)
                    case int(status):
                        return status
    return _no_demo("the demo ended before the command did")


def _data_dir(config_path: Path) -> Path:
    """Read only `data_dir`, because `load_config` imports the whole state machine."""
    return config_path.parent / take_text(*Section("", read_document(config_path)).take("data_dir"))


def _no_demo(message: str) -> int:
    terminal.echo(f"deskraft demo: {message}", err=True)
    return EXIT_NO_DEMO
