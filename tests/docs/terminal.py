"""A pseudo-terminal that types lines into an interactive bash and answers prompts, as a user would."""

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
# The group is the last command's exit status; it is empty in a continuation prompt.
_PROMPT = re.compile(r"(?:\(\.venv\) )?<<(\d*)>>$")
_QUESTION = re.compile(r"(?:^|\n)([^\n]*(?:[Pp]assword|confirmation|\[y/N\])): $")


class Terminal:
    """An interactive bash session in a pseudo-terminal. Not thread-safe."""

    def __init__(self, folder: Path, environment: Mapping[str, str], answer: Callable[[str], str]) -> None:
        """Start bash in `folder`. `answer` receives the text of a prompt, such as `Password`, and returns the reply to type."""
        self._answer = answer
        self._master, slave = os.openpty()
        modes = termios.tcgetattr(slave)
        modes[1] &= ~termios.OPOST  # Do not add carriage returns to the output.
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
        """Type a line, wait for the next prompt, and return the exit status and output. The status is None if the command is incomplete."""
        os.write(self._master, f"{line}\n".encode())
        result, ended = self._read(_PROMPT)
        return int(ended[1]) if ended[1] else None, result

    def begin(self, line: str, sign: str) -> str:
        """Start a long-running command, wait until it prints `sign`, and return its output up to that point."""
        os.write(self._master, f"{line}\n".encode())
        result, found = self._read(re.compile(f"{re.escape(sign)}|{_PROMPT.pattern}"))
        assert found[0] == sign, f"{line}\n{result}"
        return result + sign

    def interrupt(self) -> tuple[int | None, str]:
        """Press Ctrl-C, wait for the running command to exit, and return its exit status and output."""
        os.write(self._master, b"\x03")
        result, ended = self._read(_PROMPT)
        return int(ended[1]) if ended[1] else None, result

    def close(self) -> None:
        """Kill the foreground command and close the terminal. Closing alone is not enough, because SIGHUP does not stop a node."""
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
    """Make the pseudo-terminal the child's controlling terminal, and restore SIGINT, which background test runs ignore."""
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
