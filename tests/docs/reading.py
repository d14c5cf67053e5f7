"""Parses the documentation's code blocks, and simulates a reader who runs them in order in a fresh clone with its own cluster.

Example values that differ for every reader are replaced: ports, addresses of other machines, ids, and emailed codes. Everything
else is typed verbatim.
"""

import itertools
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.ports import free_ports
from tests.docs.terminal import Terminal

PASSWORD = "a long pass phrase"
PYTHON = Path(sys.base_prefix) / "bin"
UUID = r"[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}"
_BLOCK = re.compile(r"((?:^<!-- [^\n]* -->\n)*)^```(\w*)\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_NOTE = re.compile(r"^<!-- (not run|says|refused): (.*) -->$", re.MULTILINE)
# Commands that run until Ctrl-C, each with the output that shows it is ready. They get a terminal of their own.
_STAYING = {"./scripts/run": "Ctrl-C stops all nodes.", "deskraft node": "event=started"}


@dataclass(frozen=True)
class Block:
    """A fenced code block of a documentation page, with the annotations in the HTML comments above it.

    `not_run` is the reason why the test skips the block. `expected_text` lists the commands whose output the block shows.
    `refused` lists the commands that are expected to fail in this test, though not for every reader.
    """

    page: str
    line: int
    language: str
    text: str
    not_run: str = ""
    expected_text: tuple[str, ...] = ()
    refused: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.page}:{self.line}"


def blocks(path: Path) -> Iterator[Block]:
    """Yield the page's fenced code blocks, each with the annotations directly above it."""
    return blocks_in(str(path.relative_to(ROOT)), path.read_text(encoding="utf-8"))


def blocks_in(page: str, text: str) -> Iterator[Block]:
    for found in _BLOCK.finditer(text):
        notes = _NOTE.findall(found[1])
        reason = "; ".join(result for kind, result in notes if kind == "not run")
        line = text.count("\n", 0, found.start(2)) + 1
        expected_text = tuple(result for kind, result in notes if kind == "says")
        refused = tuple(result.partition(": ")[0] for kind, result in notes if kind == "refused")
        yield Block(page, line, found[2], found[3], reason, expected_text, refused)


def clone(folder: Path, names: set[str]) -> dict[str, int]:
    """Copy the top-level entries `names` into `folder`, with a `.venv` that reuses this test run's packages.

    Return a mapping from the demo's ports to the free ports to use instead.
    """
    for name in names:
        if (ROOT / name).is_dir():
            shutil.copytree(
                ROOT / name, folder / name, symlinks=True, ignore=shutil.ignore_patterns("node_modules")
            )
        else:
            shutil.copy2(ROOT / name, folder / name)
    subprocess.run([PYTHON / "python3", "-m", "venv", "--without-pip", folder / ".venv"], check=True)
    (packages,) = (folder / ".venv/lib").glob("python*/site-packages")
    (packages / "deskraft.pth").write_text(f"{folder}\n{os.pathsep.join(_site_packages())}\n")
    command = folder / ".venv/bin/deskraft"
    command.write_text(f"#!{folder}/.venv/bin/python\nfrom deskraft.console import main\nmain()\n")
    command.chmod(0o755)
    stamp = "import environment as e, json; e.STAMP.write_text(json.dumps([e._fingerprint(), 'test']))"
    subprocess.run([PYTHON / "python3", "-c", stamp], cwd=folder / "scripts", check=True)
    names_of_ports = [f"{kind}00{number}" for kind in "78" for number in range(1, 7)]
    return dict(zip(names_of_ports, free_ports(len(names_of_ports)), strict=True))


def _site_packages() -> list[str]:
    return [path for path in sys.path if path.endswith("site-packages")]


@dataclass
class Reader:
    """A simulated reader who runs the documentation's code blocks, and records every unexpected result in `stumbles`."""

    folder: Path
    ports: dict[str, int]
    # regex of an example value in the docs -> function that returns this reader's real value
    own: dict[str, Callable[[], str]]
    # command prefix -> action to perform before a command that starts with it
    before: dict[str, Callable[[], None]] = field(default_factory=dict)
    stumbles: list[str] = field(default_factory=list)
    output: str = ""
    _help: dict[str, str] = field(default_factory=dict)
    _windows: list[Terminal] = field(default_factory=list)
    _passwords: dict[str, str] = field(default_factory=dict)
    _login: str = ""

    def window(self) -> Terminal:
        """Open another terminal in the clone."""
        home = self.folder / "home"
        home.mkdir(exist_ok=True)
        servers = ",".join(f"http://127.0.0.1:{self.ports[f'800{number}']}" for number in (1, 2, 3))
        environment = {
            "HOME": str(home),
            "LANG": "C.UTF-8",
            "PATH": f"{PYTHON}:{os.environ['PATH']}",
            "DESKRAFT_SERVER": servers,
            # Otherwise a documented pytest command would delete the folders of the machine's earlier runs.
            "PYTEST_DEBUG_TEMPROOT": str(home),
            "SSL_CERT_FILE": os.devnull,  # Otherwise every command would parse the system's CA certificates twice.
        }
        opened = Terminal(self.folder, environment, self._answered)
        self._windows.append(opened)
        return opened

    def last(self, pattern: str) -> str:
        """Return the pattern's group from its last match in the terminal output so far."""
        found = re.findall(pattern, self.output)
        assert found, f"nothing like {pattern} was said"
        return str(found[-1])

    def interrupt(self) -> None:
        """Press Ctrl-C in the newest terminal, and close it once its command has ended."""
        self._windows[-1].interrupt()
        self._windows.pop().close()

    def close(self) -> None:
        """Close all terminals in reverse order, so that the one running the cluster closes last."""
        for window in reversed(self._windows):
            window.close()

    def own_words(self, text: str) -> str:
        """Replace the example values in the text with this reader's. Use one pass, because a random value may look like an example."""
        values = self.own | {rf"\b{name}\b": partial(str, port) for name, port in self.ports.items()}
        by_group = {f"own{number}": value for number, value in enumerate(values.values())}
        examples = "|".join(f"(?P<own{number}>{pattern})" for number, pattern in enumerate(values))
        text = re.sub(r"\b10\.0\.0\.([1-4]):([78])001\b", r"127.0.0.1:\g<2>00\1", text)
        return re.sub(examples, lambda found: by_group[str(found.lastgroup)](), text)

    def type(self, window: Terminal, block: Block) -> None:
        """Type a shell block into the terminal line by line, and record unexpected exit statuses."""
        command = ""
        for line in filter(None, block.text.replace("\\\n", " ").replace("&&\n", "&& ").splitlines()):
            command += line + "\n"
            for begin, befalls in self.before.items():
                if line.startswith(begin):
                    befalls()
            words, comment, rest = line.partition(" #")
            typed = self.own_words(words) + comment + rest
            if found := re.search(r"^deskraft (?:register|login) (\w+)", typed):
                self._login = found[1]
            last_command = typed.rpartition("&&")[2].lstrip()
            staying = next((sign for begin, sign in _STAYING.items() if last_command.startswith(begin)), None)
            if staying:
                other = self.window()
                # Activate .venv as the README instructs, once the first run has created `data`.
                other.type("test ! -e data || . .venv/bin/activate")
                self._keep(other.begin(typed, staying))
                command = ""
                continue
            status, result = window.type(typed)
            self._keep(result)
            if status is not None:
                if status != int(command.partition(" #")[0].strip() in block.refused):
                    self.stumbles.append(f"{block}: exit status {status} of\n{command}{result}")
                command = ""

    def compare(self, window: Terminal, block: Block) -> None:
        """Run the block's `expected_text` commands, and check that their output matches the block, ignoring ids."""
        begun = len(self.output)
        for command in block.expected_text:
            self._keep(window.type(self.own_words(command))[1])
        result, shown = (
            re.sub(rf"{UUID}|\s+", " ", re.sub(r" --server \S+", "", text))
            for text in (self.output[begun:], block.text)
        )
        if result.strip() != shown.strip():
            self.stumbles.append(f"{block}: what is said is\n{self.output[begun:]}")

    def look_up(self, window: Terminal, block: Block) -> None:
        """Check a shell block without running it: its syntax must be valid, and its options must appear in the program's --help."""
        checked = subprocess.run(
            ["bash", "-n"], input=block.text, capture_output=True, text=True, check=False
        )
        if checked.returncode:
            self.stumbles.append(f"{block}: {checked.stderr}")
        for line in block.text.replace("\\\n", " ").splitlines():
            words = [word for word in shlex.split(line, comments=True) if not re.match(r"[A-Z_]+=", word)]
            options = {word for word in words if word.startswith("--")}
            program = list(itertools.takewhile(lambda word: not word.startswith("--"), words))
            # Some options change the help text, so also try --help with the full command.
            for command in (program, words):
                if options and (text := shlex.join(command)) not in self._help:
                    self._help[text] = window.type(f"{text} --help")[1]
                options = {option for option in options if option not in self._help[text]}
            self.stumbles += [f"{block}: unknown to the help: {option}" for option in options]

    def run(self, window: Terminal, block: Block) -> None:
        """Save a Python block to a file, run it, and record a non-zero exit status."""
        (self.folder / "sample.py").write_text(self.own_words(block.text), encoding="utf-8")
        self._login = "admin" if '"admin"' in block.text else ""
        status, result = window.type("python sample.py")
        self._keep(result)
        if status:
            self.stumbles.append(f"{block}: exit status {status}\n{result}")

    def _keep(self, text: str) -> None:
        self.output += text
        if found := re.search(r"Password: +(\S+)", text):
            self._passwords["admin"] = found[1]

    def _answered(self, question: str) -> str:
        if question.endswith("[y/N]"):
            return "y"
        if question.startswith("New "):
            self._passwords[self._login] = f"another {PASSWORD}"
        return self._passwords.get(self._login, PASSWORD)
