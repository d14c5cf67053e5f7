"""Checks of the product's source: references in docstrings and comments resolve, and imports form no cycle."""

import re
from functools import cache
from graphlib import TopologicalSorter
from pathlib import Path

import grimp
import pytest

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("statemachine", "node", "api", "client")
FILES = [file for package in PACKAGES for file in sorted((ROOT / package).rglob("*.py"))]
REFERENCE = re.compile(r"`(\w+(?:[./]\w+)+)`")


@cache
def words(file: Path) -> frozenset[str]:
    """Return the file's words outside backquotes, so that a backquoted reference cannot match itself."""
    return frozenset(re.findall(r"\w+", re.sub(r"`[^`\n]*`", "", file.read_text(encoding="utf-8"))))


@cache
def words_of_each_file() -> list[frozenset[str]]:
    return [words(file) for file in FILES]


def is_stale(reference: str) -> bool:
    """Return whether a reference to a path, `package.module.name` or `Class.member` does not resolve.

    Other forms are never stale, because they may refer to libraries or settings.
    """
    first, *rest = re.split(r"[./]", reference)
    if "/" in reference:
        return first in (*PACKAGES, "docs", "scripts", "tests") and not (ROOT / reference).exists()
    if first in PACKAGES:
        path = ROOT / first
        while rest and (path / rest[0] / "__init__.py").exists():
            path /= rest.pop(0)
        module = rest.pop(0) if rest and (path / f"{rest[0]}.py").exists() else "__init__"
        # `client.x` may be a method of a Client instance in an example.
        if (first, module) == ("client", "__init__"):
            module = "_sync_client"
        return not words(path / f"{module}.py") >= set(rest)
    if re.match(r"[A-Z][a-z]", first):
        # The member may be inherited, or the class may be a library's, so only require that some file mentions both names.
        return not any(first in each and rest[0] in each for each in words_of_each_file())
    return False


@pytest.mark.system
def test_backquoted_references_in_source_resolve() -> None:
    stale = [
        f"{file.relative_to(ROOT)}: {reference}"
        for file in FILES
        for reference in REFERENCE.findall(file.read_text(encoding="utf-8"))
        if is_stale(reference)
    ]
    assert not stale, "\n".join(stale)


@pytest.mark.parametrize("reference", ["node.core", "node.raft.core.Kernel", "Core.misspelt", "api/gate.py"])
def test_stale_reference_is_detected(reference: str) -> None:
    assert is_stale(reference)


@pytest.mark.system
def test_imports_form_no_cycle() -> None:
    """Type-only and function-level imports count too. On a cycle, `prepare` raises CycleError with the modules involved."""
    graph = grimp.build_graph("deskraft", cache_dir=None)
    assert "deskraft.node.raft.core" in graph.modules
    # The first release's rules are frozen, so they are exempt.
    current = [name for name in graph.modules if not name.startswith("deskraft.migration.rules0")]
    TopologicalSorter({name: graph.find_modules_directly_imported_by(name) for name in current}).prepare()


def test_no_module_imports_a_test_module() -> None:
    """Shared builders belong in the `support` package beside the tests, and shared fixtures in `conftest.py`."""
    graph = grimp.build_graph("tests", cache_dir=None)
    test_modules = [name for name in graph.modules if ".test_" in name]
    assert __name__ in test_modules
    assert [name for name in test_modules if graph.find_modules_that_directly_import(name)] == []


def test_definitions_named_in_contributing_guide_exist() -> None:
    text = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")
    places = re.findall(r"`(\w+)` in `([\w/]+\.(?:py|js))`", text)
    assert places
    for name, file in places:
        source = (ROOT / file).read_text(encoding="utf-8")
        assert re.search(rf"(^|def |class |function ){name}\b", source, re.MULTILINE), f"{file}: {name}"
