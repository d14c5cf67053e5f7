"""The generated reference is current."""

import pytest

from scripts.make_reference import outdated, render
from scripts.tools.reference.source import comment_at, find


def test_the_generated_pages_are_current():
    assert outdated(render()) == [], "run .venv/bin/python scripts/make_reference.py"


def test_changed_missing_and_leftover_pages_are_found(tmp_path):
    for name in ("same.md", "changed.md", "leftover.md"):
        (tmp_path / name).write_text("old")
    pages = {"same.md": "old", "changed.md": "new", "missing.md": "new"}
    assert outdated(pages, tmp_path) == ["changed.md", "leftover.md", "missing.md"]


@pytest.mark.parametrize("name", ["NO_SUCH_CONSTANT", "ROUTES"])
def test_a_missing_or_ambiguous_definition_is_an_error(name):
    with pytest.raises(LookupError, match=name):
        find(name)


def test_comments_above_and_beside_a_line_are_joined():
    lines = ["A = 1  # of A", "# Above B.", "B = 2  # noqa: S105  # beside B", "C = 3"]
    assert [comment_at(lines, number) for number in (0, 2, 3)] == ["of A", "Above B. beside B", ""]
