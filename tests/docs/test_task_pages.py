"""Checks that the manual's task pages put the task first, and keep rare cases under Details."""

import re

import pytest

from tests.docs.support.repository import DOCS

TASK_PAGES = (
    "tour.md",
    "operating/install.md",
    "operating/cluster.md",
    "operating/backup.md",
    "operating/monitoring.md",
    "operating/upgrade.md",
    "operating/mail.md",
    "operating/sign-in.md",
    "integrating/import.md",
    "integrating/api.md",
)
MAX_WORDS_BEFORE_EXAMPLE = 200
MAX_WORDS_ABOVE_DETAILS = 1200
EXAMPLE = "\n```"
DETAILS = "\n## Details\n"
REMEDY = 'See "Where a new fact goes" in CONTRIBUTING.md. Move a fact; do not shorten sentences.'


def words_before(marker: str, text: str) -> int:
    """Count the words before the first `marker`, or all if there is none, without comments and markup."""
    visible = re.sub(r"<!--.*?-->", "", text.partition(marker)[0])
    return sum(1 for word in visible.split() if re.search(r"\w", word))


@pytest.mark.parametrize("page", TASK_PAGES)
def test_task_page_shows_an_example_early(page: str) -> None:
    text = (DOCS / page).read_text(encoding="utf-8")
    assert EXAMPLE in text, f"{page} has no example."
    words = words_before(EXAMPLE, text)
    assert words <= MAX_WORDS_BEFORE_EXAMPLE, f"{page} has {words} words before its first example. {REMEDY}"


@pytest.mark.parametrize("page", TASK_PAGES)
def test_task_page_is_short_above_details(page: str) -> None:
    words = words_before(DETAILS, (DOCS / page).read_text(encoding="utf-8"))
    assert words <= MAX_WORDS_ABOVE_DETAILS, f"{page} has {words} words above Details. {REMEDY}"


def test_word_count_leaves_out_comments_markup_and_details() -> None:
    text = "# Title\n\n<!-- not run: a reason -->\n| one | two |\n|---|---|\n\n## Details\n\nA rare case."
    assert words_before(DETAILS, text) == 3
