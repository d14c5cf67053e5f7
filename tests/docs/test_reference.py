"""Checks that the generated reference pages are up to date and complete."""

import re

import click
import pytest

from deskraft import AsyncClient, Client
from deskraft.console import main
from scripts.make_reference import ON_DEMAND_PAGES, outdated, render
from scripts.tools.reference import page_facts, script_help
from scripts.tools.reference.command_line import VARIABLES, command_line, walk
from scripts.tools.reference.python_client import namespaces, public_members
from scripts.tools.reference.source import ROOT, comment_at, find


@pytest.mark.system
def test_generated_reference_pages_are_up_to_date():
    assert outdated(render()) == [], "run .venv/bin/python scripts/make_reference.py"


@pytest.mark.system
@pytest.mark.timeout(600)
def test_stored_help_of_the_scripts_is_up_to_date():
    stale = outdated(script_help.texts(), script_help.FOLDER)
    assert stale == [], "run .venv/bin/python scripts/make_reference.py"


@pytest.mark.system
def test_on_demand_pages_list_types_records_and_defects():
    pages = render(ON_DEMAND_PAGES)
    assert "\n## BookBody\n" in pages["types.md"]
    assert "\n### Booking\n" in pages["records.md"]
    assert "| stale reads |" in pages["planted-defects.md"]


def test_limits_and_lists_of_web_page_match_those_of_server():
    for path, text in page_facts.modules().items():
        assert (ROOT / path).read_text(encoding="utf-8") == text, (
            "run .venv/bin/python scripts/make_reference.py"
        )


def test_cli_reference_does_not_depend_on_terminal_width(monkeypatch):
    pages = []
    for columns in ("40", "200"):
        monkeypatch.setenv("COLUMNS", columns)
        pages.append(list(command_line()))
    assert pages[0] == pages[1]


def test_every_cli_option_has_help_text():
    """Help text that consists only of a bracketed default does not count."""
    unexplained = [
        f"{path} {param.opts[0]}"
        for path, command in walk("deskraft", main)
        for param in command.params
        if isinstance(param, click.Option) and not re.sub(r"\[.*\]", "", param.help or "").strip()
    ]
    assert unexplained == []


def test_every_cli_environment_variable_is_documented():
    files = [*(ROOT / "client").rglob("*.py"), *(ROOT / "deskraft").glob("*.py")]
    source = "".join(file.read_text(encoding="utf-8") for file in files)
    names = {*re.findall(r'_ENV = "(\w+)"', source), *re.findall(r'environ\.get\("(\w+)"', source)}
    assert len(names) > 5
    assert names <= VARIABLES.keys()


def test_every_public_client_method_has_docstring():
    classes = [Client, AsyncClient, *namespaces().values()]
    assert len(classes) > 5
    assert [
        name for cls in classes for name, member in public_members(cls).items() if not member.__doc__
    ] == []


def test_changed_missing_and_obsolete_pages_are_reported(tmp_path):
    for name in ("same.md", "changed.md", "leftover.md"):
        (tmp_path / name).write_text("old")
    pages = {"same.md": "old", "changed.md": "new", "missing.md": "new"}
    assert outdated(pages, tmp_path) == ["changed.md", "leftover.md", "missing.md"]


@pytest.mark.parametrize("name", ["NO_SUCH_CONSTANT", "ROUTES"])
def test_docs_generator_raises_lookup_error_for_missing_or_ambiguous_definition(name):
    with pytest.raises(LookupError, match=name):
        find(name)


def test_docs_generator_joins_preceding_and_trailing_comments():
    lines = ["A = 1  # of A", "# Above B.", "B = 2  # noqa: S105  # beside B", "C = 3"]
    assert [comment_at(lines, number) for number in (0, 2, 3)] == ["of A", "Above B. beside B", ""]
