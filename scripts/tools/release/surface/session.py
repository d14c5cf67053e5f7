"""Runs the CLI commands of `session.txt` against three nodes of a release, and records their exit codes and `--json` keys."""

import json
import re
import shlex
from collections.abc import Iterator
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any

import click
from click.testing import CliRunner
from msgspec import Struct
from PIL import Image

from scripts.tools.release.surface.model import Break, Node, compare, shape
from scripts.tools.release.surface.nodes import PASSWORD, Nodes

SCRIPT = Path(__file__).with_name("session.txt")
# Unrecorded steps that run before a line, so that its output has the same structure on every date.
# They cannot be added to session.txt, because released lines keep their positions.
PREPARATIONS = {
    "admin: space holidays roof DE {year} --dry-run": (
        "admin: space policy roof --horizon-days 200",
        "bob: book R2 {holiday} 12:00 --space roof",
        "admin: space policy roof --horizon-days 60",
    ),
}
GERMAN_HOLIDAYS = ((1, 1), (5, 1), (10, 3), (12, 25))  # The month and day of holidays with a fixed date.


class Step(Struct, frozen=True):
    """One line of session.txt, with its exit code and the structure of its JSON output."""

    line: str
    exit_code: int
    output: Node


def script() -> list[str]:
    """Return the steps of session.txt."""
    lines = SCRIPT.read_text(encoding="utf-8").splitlines()
    return [line for line in lines if line and not line.startswith(("#", "=="))]


def mark_release(release: str) -> None:
    """Move the `==` marker to the end of session.txt, to show that the release recorded all steps above it."""
    lines = SCRIPT.read_text(encoding="utf-8").splitlines(keepends=True)
    text = "".join(line for line in lines if not line.startswith("=="))
    SCRIPT.write_text(f"{text}== {release}\n", encoding="utf-8")


def run(main: click.Command, nodes: Nodes, lines: list[str]) -> Iterator[Step]:
    """Run the script's lines through the CLI and yield each result.

    Each user has a separate configuration directory. A variable whose key is absent from the output is set to "missing".
    """
    values = _initial_values(nodes)
    for line in lines:
        for preparation in PREPARATIONS.get(line, ()):
            _run_line(main, nodes, preparation, values)
        yield _run_line(main, nodes, line, values)


def _run_line(main: click.Command, nodes: Nodes, line: str, values: dict[str, str]) -> Step:
    """Run one line, and add the variables that it keeps to `values`."""
    user, _, rest = line.lstrip("~?").partition(": ")
    command, _, kept = rest.partition(" -> ")
    command, _, redirection = command.partition(" > ")
    if "{mailed_code}" in command:
        values["mailed_code"] = nodes.mailed(r"\b[0-9A-Z]{5}-[0-9A-Z]{5}\b")
    words = [word.format_map(values) for word in shlex.split(command)]
    environment: dict[str, str | None] = {
        "XDG_CONFIG_HOME": str(nodes.folder / "users" / user),
        "DESKRAFT_SERVER": ",".join(nodes.urls),
        "DESKRAFT_PASSWORD": PASSWORD,
    }
    while variable := re.fullmatch(r"([A-Z_]+)=(.*)", words[0]):
        environment[variable[1]] = variable[2]
        del words[0]
    if not redirection:
        words.append("--json")
    result = CliRunner().invoke(main, words, env=environment)
    if redirection:
        file = Path(redirection.format_map(values))
        file.touch(0o600)
        file.write_text(result.stdout, encoding="utf-8")
    documents = _documents(result.stdout)
    output = shape(documents)
    if not isinstance(result.exception, SystemExit | None):
        output = Node(fixed={"exception": type(result.exception).__name__})
    elif result.exit_code and documents and "type" in documents[0]:
        output.fixed["problem"] = documents[0]["type"]
    document = documents[0] if documents else {}
    for assignment in kept.split():
        name, _, key = assignment.partition("=")
        values[name] = str(document.get(key, "missing"))
    return Step(line, result.exit_code, output)


def _initial_values(nodes: Nodes) -> dict[str, str]:
    today = datetime.now(UTC).date()
    values = {f"day{number}": (today + timedelta(days=2 + number)).isoformat() for number in (1, 2, 3, 4, 20)}
    past = today - timedelta(days=30)
    tables = {
        "people": "login\nlee",
        "closures": f"date,reason\n{values['day4']},Repairs",
        "assignments": f"seat_id,login,from\nL2,lee,{values['day1']}",
        "passes": "login,unit,amount\nbob,day,5",
        "history": f"seat_id,starts_at,ends_at,login\nL3,{past} 10:00,{past} 12:00,ada",
    }
    for name, text in tables.items():
        (nodes.folder / f"{name}.csv").write_text(f"{text}\n", encoding="utf-8")
    Image.new("RGB", (320, 200), "white").save(nodes.folder / "plan.png")
    year = (today + timedelta(days=60)).year
    holidays = (date(year, month, day) for month, day in GERMAN_HOLIDAYS)
    return values | {
        "year": str(year),
        # Skip the coming week, in which the session sets special hours that a holiday would not replace.
        "holiday": next(day for day in holidays if day > today + timedelta(days=7)).isoformat(),
        "folder": str(nodes.folder),
        "receiver": nodes.receiver,
        "closed_url": f"http://{nodes.spare[0]}",
        "spare_raft": nodes.spare[0],
        "spare_api": nodes.spare[1],
    }


def _documents(text: str) -> list[Any]:
    """Parse the text as one JSON document or as JSON Lines. Return an empty list if it is neither."""
    for chunks in ([text], text.splitlines()):
        try:
            return [json.loads(chunk) for chunk in chunks]
        except ValueError:
            continue
    return []


def breaks(old: list[Step], new: list[Step]) -> Iterator[Break]:
    """Yield the breaking changes between two recorded sessions. Steps are matched by position, since each depends on earlier steps."""
    for number, before in enumerate(old):
        place = f"session step {number + 1} `{before.line.partition(' -> ')[0]}`"
        if number >= len(new) or new[number].line != before.line:
            yield Break(place, f"no longer at its place in {SCRIPT.name}")
            return
        after = new[number]
        if "exception" in after.output.fixed:
            yield Break(place, f"raises {after.output.fixed['exception']}")
        elif before.line.startswith("?") and before.exit_code:
            continue
        elif after.exit_code != before.exit_code:
            problem = after.output.fixed.get("problem", "no problem")
            yield Break(place, f"exit code changed from {before.exit_code} to {after.exit_code} ({problem})")
        else:
            expected = _where_filled(before.output, after.output) if before.line[0] == "~" else before.output
            yield from compare(expected, after.output, place)


def _where_filled(old: Node, new: Node) -> Node:
    """Return `old` without the subtrees that `new` cannot be compared on, because it has a null or an empty array there."""
    children = {}
    for name, child in old.children.items():
        if name in new.children:
            children[name] = _where_filled(child, new.children[name])
        elif new.children and name != "[]":
            children[name] = child
    return Node(children, fixed=old.fixed)
