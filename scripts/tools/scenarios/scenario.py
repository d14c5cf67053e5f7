"""The interpreter for scenarios: text files of steps and expectations, run line by line against the production Raft core.

    # Title                                  lines that begin with # are comments
    three members
    n1 campaigns
    deliver vote requests from n1 to n2      one step per line; `README.md` lists all steps
    expect votes from n2 to n1
    expect members                           a table with a header and one row per member
      member | role      | term
      n1     | candidate | 1

Each line (a "sentence") must match a template in `steps.py`, `clients.py`, `operators.py` or `expectations.py`. A failed
expectation reports the expected and actual values side by side, with the file, the line, the state of all members and the
latest messages. `update` rewrites the expected tables and `expect n1 log …` lines with the actual values.
"""

import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from deskraft.node.raft.core import Core
from scripts.tools.members.stepped_cluster import Packet
from scripts.tools.members.virtual import ViolationError
from scripts.tools.scenarios import words
from scripts.tools.scenarios.world import World

FOLDER = Path(__file__).parent
ALL_COLUMNS = ("member", "role", "term", "vote", "log", "on disk", "commit", "applied")
SHOWN_EVENTS = 15


class ScenarioError(AssertionError):
    """Raised when a scenario step cannot be executed or an expectation does not hold."""


class Observation(NamedTuple):
    """The result of checking an expectation: whether it holds, and a description of the actual state."""

    holds: bool
    actual: str


_NUMBERS = {
    word: number
    for number, word in enumerate(
        ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"]
    )
}
_UNITS = {"ms": 0.001, "s": 1.0, "minutes": 60.0, "hour": 3600.0, "hours": 3600.0}


def _number(text: str) -> int:
    return _NUMBERS[text] if text in _NUMBERS else int(text)


def _seconds(text: str) -> float:
    number, unit = text.split()
    return int(number) * _UNITS[unit]


def _names(text: str) -> list[str]:
    return re.findall(r"n\d+", text)


# For each type of template placeholder: its regex, and the function that converts the matched text.
_BLANKS: dict[str, tuple[str, Callable[[str], Any]]] = {
    "member": (r"n\d+", str),
    "members": (r"n\d+(?:(?:, | and |, and )n\d+)*", _names),
    "order": (r"n\d+(?: n\d+)*", _names),
    "kind": ("|".join(sorted(words.KINDS, key=len, reverse=True)), str),
    "number": (r"\d+|" + "|".join(_NUMBERS), _number),
    "time": (r"\d+ (?:ms|s|minutes|hours?)", _seconds),
    "request": (r"c\d+", str),
    "read": (r"r\d+", str),
    "seat": (r"A\d", str),
    "clock": (r"\d\d:\d\d", str),
    "person": (r"ann|bob", str),
    "change": (r"add|promote|remove|replace", str),
    "operation": (r"m\d+", str),
    "learner": (r"learner", str),
    "word": (r"[a-z-]+", str),
    "way": (r"ahead|behind", str),
    "text": (r".+", str),
}


class Sentence(NamedTuple):
    """A scenario line template and its handler, which is called with the `Play` and the placeholder values."""

    template: str
    pattern: re.Pattern[str]
    convert: dict[str, Callable[[str], Any]]
    function: Callable[..., Any]


class Language:
    """A registry of scenario line templates, filled by the `sentence` decorator."""

    def __init__(self) -> None:
        self.sentences: list[Sentence] = []

    def sentence(self, template: str) -> Callable[[Callable[..., Any]], Callable[..., Any]]:
        """Return a decorator that registers a handler for scenario lines that match `template`.

        In the template, `{name:blank}` is a typed placeholder, `[…]` is optional, and `a/b` matches either word. The handler
        receives each placeholder as a keyword argument, or None if it was omitted.
        """
        convert: dict[str, Callable[[str], Any]] = {}

        def blank(match: re.Match[str]) -> str:
            name, kind = match[1], match[2] or match[1]
            pattern, convert[name] = _BLANKS[kind]
            return f"(?P<{name}>{pattern})"

        pattern = re.escape(template).replace(r"\ ", " ").replace(r"\[", "(?:").replace(r"\]", ")?")
        pattern = re.sub(r"\\{(\w+)(?::(\w+))?\\}", blank, pattern)
        pattern = re.sub(r"(\w+)/(\w+)", r"(?:\1|\2)", pattern)

        def add(function: Callable[..., Any]) -> Callable[..., Any]:
            self.sentences.append(Sentence(template, re.compile(pattern), convert, function))
            return function

        return add

    def execute(self, play: Play, text: str) -> Any:
        """Call the handler whose template matches the line, and return its result. Raise ScenarioError if no template matches."""
        for one in self.sentences:
            if match := one.pattern.fullmatch(text):
                values = {
                    name: None if value is None else one.convert[name](value)
                    for name, value in match.groupdict().items()
                }
                return one.function(play, **values)
        raise ScenarioError(f"no sentence reads like {text!r}; README.md lists them")


STEPS, EXPECTATIONS = Language(), Language()


class Play:
    """The state of a running scenario: its cluster, and its named requests, reads and membership changes."""

    def __init__(self, tamper: Callable[[Core], None] | None = None) -> None:
        self.world = World(tamper)
        self.world.describe = words.message
        self.requests: dict[str, int] = {}
        self.envelopes: dict[str, tuple[str, Any, str]] = {}  # (person, command, key) of each request
        self.reads: dict[str, int] = {}
        self.operations: dict[str, int] = {}
        self.copies: list[Packet] = []
        self.submitted = 0

    def expect(self, text: str) -> Observation:
        observation: Observation = EXPECTATIONS.execute(self, text)
        return observation

    def report(self) -> str:
        """Return a failure report with the members' states, the undelivered messages and the latest trace events."""
        lines = ["", "The members now:"]
        lines += words.layout(words.rows(self.world, ALL_COLUMNS, self.world.ids))
        for title, packets in (("On the way", self.world.wire), ("Held back", self.world.held)):
            if packets:
                lines.append(f"{title}:")
                lines += [
                    f"  {a} -> {b}  {words.message(message)}" for a, b, message in packets[:SHOWN_EVENTS]
                ]
        lines.append("What happened last:")
        return "\n".join(lines + [f"  {event}" for event in self.world.trace[-SHOWN_EVENTS:]])


class Scenario:
    """A scenario file, which `play` runs."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.lines = path.read_text(encoding="utf-8").splitlines()
        self.title = self.lines[0].removeprefix("#").strip()

    def play(
        self,
        *,
        tamper: Callable[[Core], None] | None = None,
        prepare: Callable[[World], None] | None = None,
        update: bool = False,
        emit: Callable[[str], None] | None = None,
    ) -> None:
        """Run the scenario, and raise ScenarioError if it fails.

        `tamper` and `prepare` let negative controls disable safeguards. `update` rewrites mismatching tables and logs in the
        file instead of failing. `emit` receives each line of the trace.
        """
        play = Play(tamper)
        if prepare is not None:
            prepare(play.world)
        result: list[str] = []
        number = 0
        try:
            while number < len(self.lines):
                line, number = self.lines[number], number + 1
                table: list[str] = []
                while (
                    line.strip() == "expect members"
                    and number < len(self.lines)
                    and "|" in self.lines[number]
                ):
                    table.append(self.lines[number])
                    number += 1
                emitted = len(play.world.trace)
                written = self._line(play, number - len(table), line, table, update)
                result += written
                if emit is not None:
                    for event in [*written, *(f"      {event}" for event in play.world.trace[emitted:])]:
                        emit(event)
        finally:
            play.world.close()
        if update and result != self.lines:
            self.path.write_text("\n".join(result) + "\n", encoding="utf-8")
            self.lines = result

    def _line(self, play: Play, number: int, line: str, table: list[str], update: bool) -> list[str]:
        text = line.strip()
        if not text or text.startswith("#"):
            return [line]
        place = f"{self.path.name}:{number}: {text}"
        try:
            if table:
                return [line, *self._table(play, place, table, update)]
            if text.startswith("expect "):
                return [self._expectation(play, place, text.removeprefix("expect "), update)]
            STEPS.execute(play, text)
        except ScenarioError as error:
            raise ScenarioError(
                str(error) if str(error).startswith(place) else f"{place}\n{error}{play.report()}"
            ) from error
        except KeyError as error:
            raise ScenarioError(f"{place}\nthere is no {error}\n{play.report()}") from error
        except (ViolationError, ValueError) as error:
            raise ScenarioError(f"{place}\n{error}\n{play.report()}") from error
        return [line]

    def _expectation(self, play: Play, place: str, text: str, update: bool) -> str:
        observation = play.expect(text)
        if observation.holds:
            return f"expect {text}"
        if update and re.match(r"n\d+ log ", text):
            return f"expect {observation.actual}"
        raise ScenarioError(f"{place}\n{_beside([text], [observation.actual])}\n{play.report()}")

    def _table(self, play: Play, place: str, table: list[str], update: bool) -> list[str]:
        wanted = [[cell.strip() for cell in row.split("|")] for row in table]
        wanted = [(row + [""] * len(wanted[0]))[: len(wanted[0])] for row in wanted]
        unknown = [column for column in wanted[0] if column not in words.COLUMNS]
        if unknown or wanted[0][0] != "member":
            raise ScenarioError(f"a table begins with `member`; its columns are {', '.join(words.COLUMNS)}")
        actual = words.rows(play.world, wanted[0], [row[0] for row in wanted[1:]])
        if wanted != actual and not update:
            raise ScenarioError(
                f"{place}\n{_beside(words.layout(wanted), words.layout(actual))}\n{play.report()}"
            )
        return words.layout(actual)


def _beside(expected: list[str], actual: list[str]) -> str:
    width = max(len("expected"), *map(len, expected))
    lines = [f"    {'expected'.ljust(width)}   actual"]
    for one, other in zip(expected, actual, strict=True):
        lines.append(f"  {'>' if one != other else ' '} {one.ljust(width)}   {other}")
    return "\n".join(lines)


def reference() -> list[str]:
    """Return the Markdown lines that list all steps and expectations in README.md."""
    lines = ["### Steps", "", "| Sentence | What happens |", "|---|---|"]
    for one in STEPS.sentences:
        lines.append(f"| `{one.template}` | {(one.function.__doc__ or '').splitlines()[0]} |")
    lines += ["", "### Expectations", ""]
    lines += [f"- `expect {one.template}`" for one in EXPECTATIONS.sentences]
    return lines


def all_scenarios() -> list[Path]:
    """Return the sorted paths of all scenario files."""
    return sorted(FOLDER.glob("*.txt"))
