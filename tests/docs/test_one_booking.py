"""Checks that docs/internals/one-booking.md names functions that exist, and that a booking really runs them."""

import ast
import re
import sys

import pytest

from scripts.tools.scenarios.__main__ import main as play
from tests.docs.support.repository import ROOT, find_definition

PAGE = ROOT / "docs/internals/one-booking.md"
# (qualified name, file) for each link such as [`Core.propose`](../../node/raft/core.py)
LINKS = re.findall(r"\[`([\w.]+)`\]\(\.\./\.\./(\S+?\.py)\)", PAGE.read_text(encoding="utf-8"))


def test_each_linked_name_is_defined_in_linked_file():
    assert len(LINKS) >= 15
    assert [link for link in LINKS if find_definition(*link) is None] == []


def test_renamed_or_moved_function_is_detected():
    assert find_definition("Core.no_such_method", "node/raft/core.py") is None
    assert find_definition("Core.propose", "node/pipeline.py") is None


@pytest.mark.system
def test_scenario_of_page_runs_each_linked_function_of_consensus_and_rules():
    """The scenario has no HTTP and cancels nothing, so the API's functions and `cancel_booking` are left out."""
    expected = {
        name
        for name, file in LINKS
        if not file.startswith(("api/", "node/member.py"))
        and isinstance(find_definition(name, file), ast.FunctionDef)
    } - {"cancel_booking"}
    called = set()
    sys.setprofile(lambda frame, _event, _arg: called.add(frame.f_code.co_qualname))
    try:
        assert play(["one_booking"]) == 0
    finally:
        sys.setprofile(None)
    assert len(expected) >= 12
    assert expected - called == set()


def test_readme_links_page_before_its_first_heading():
    first_screen = (ROOT / "README.md").read_text(encoding="utf-8").partition("\n## ")[0]
    assert f"]({PAGE.relative_to(ROOT)})" in first_screen
