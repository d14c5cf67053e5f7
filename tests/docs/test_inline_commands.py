"""Checks that the inline `deskraft` commands in the docs' prose and tables, which no test runs, use real subcommands and options."""

import re
import shlex

import click
import pytest

from deskraft.console import main
from tests.docs.support.repository import DOCS, PAGES, ROOT


def unknown_words(line: str) -> set[str]:
    words = shlex.split(line)[1:]
    command, known = main, {"--help"}
    while True:
        known |= {name for each in command.params for name in (*each.opts, *each.secondary_opts)}
        if not isinstance(command, click.Group) or not words or not re.fullmatch(r"[a-z][a-z-]*", words[0]):
            return {word for word in words if word.startswith("--")} - known
        name = words.pop(0)
        command = command.get_command(click.Context(command), name)
        if command is None:
            return {name}


def test_inline_commands_in_docs_exist():
    found = [
        (str(page.relative_to(ROOT)), line)
        for page in PAGES
        if DOCS / "reference/generated" not in page.parents
        for line in re.findall(r"`(deskraft [^`:\n]+(?::\d[^`:\n]*)*)`", page.read_text(encoding="utf-8"))
    ]
    assert len(found) > 100
    assert [(page, line) for page, line in found if unknown_words(line)] == []


@pytest.mark.parametrize(
    ("line", "word"), [("deskraft cluster mend", "mend"), ("deskraft token --service x", "--service")]
)
def test_unknown_subcommand_or_option_is_detected(line, word):
    assert unknown_words(line) == {word}
