"""A terminal with a person before it: lines are typed into an interactive bash, and questions are answered as they come."""

from __future__ import annotations

import fcntl
import os
import re
import select
import signal
import subprocess
import termios
import time
from collections.abc import Callable, Mapping
from pathlib import Path

WAIT_SECONDS = 45.0
_PROMPT = re.compile(r"(?:\(\.venv\) )?<<(\d*)>>$")  # with the status of what ended; empty: the line goes on
_QUESTION = re.compile(r"(?:^|\n)([^\n]*(?:[Pp]assword|confirmation|\[y/N\])): $")


class Terminal:
    """One window. Not for several threads at once."""

    def __init__(self, folder: Path, environment: Mapping[str, str], answer: Callable[[str], str]) -> None:
        """`answer` is told a question, such as `Password`, and gives what is typed."""
        self._answer = answer
        self._master, slave = os.openpty()
        modes = termios.tcgetattr(slave)
        modes[1] &= ~termios.OPOST  # no carriage returns
        modes[3] &= ~termios.ECHO
        termios.tcsetattr(slave, termios.TCSANOW, modes)
        shown = {"PS1": "<<$?>>", "PS2": "<<>>", "TERM": "dumb", "COLUMNS": "200", "NO_COLOR": "1"}
        self._shell = subprocess.Popen(
            ["bash", "--norc", "--noprofile", "--noediting", "+H", "-i"],
            cwd=folder,
            env={**environment, **shown},
            stdin=slave,
            stdout=slave,
            stderr=slave,
            start_new_session=True,
            preexec_fn=_sit_down,
        )
        os.close(slave)
        self._read(_PROMPT)

    def type(self, line: str) -> tuple[int | None, str]:
        """Type a line and wait for its end: the status, and what was said. None: the shell wants the rest of the command."""
        os.write(self._master, f"{line}\n".encode())
        result, ended = self._read(_PROMPT)
        return int(ended[1]) if ended[1] else None, result

    def begin(self, line: str, sign: str) -> str:
        """Type a line whose command goes on, and wait until it has said `sign`; what was said until then."""
        os.write(self._master, f"{line}\n".encode())
        result, found = self._read(re.compile(f"{re.escape(sign)}|{_PROMPT.pattern}"))
        assert found[0] == sign, f"{line}\n{result}"
        return result + sign

    def interrupt(self) -> tuple[int | None, str]:
        """Press Ctrl-C, and wait for the end of what goes on."""
        os.write(self._master, b"\x03")
        result, ended = self._read(_PROMPT)
        return int(ended[1]) if ended[1] else None, result

    def close(self) -> None:
        """End what runs in the window, and close it. A node does not end by being hung up."""
        os.killpg(os.tcgetpgrp(self._master), signal.SIGKILL)
        os.close(self._master)
        self._shell.wait(WAIT_SECONDS)

    def _read(self, until: re.Pattern[str]) -> tuple[str, re.Match[str]]:
        data = b""
        give_up_at = time.monotonic() + WAIT_SECONDS
        while True:
            text = data.decode(errors="replace")
            if found := until.search(text):
                return text[: found.start()], found
            if question := _QUESTION.search(text):
                os.write(self._master, f"{self._answer(question[1])}\n".encode())
                data += b"\n"
            if not select.select([self._master], [], [], max(0.0, give_up_at - time.monotonic()))[0]:
                raise TimeoutError(f"it says nothing more and does not end:\n{text}")
            data += os.read(self._master, 65536)


def _sit_down() -> None:
    """The terminal is that of this process, and Ctrl-C counts again, which whoever runs tests in the background has turned off."""
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
