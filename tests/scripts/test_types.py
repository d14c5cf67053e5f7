"""`mypy` checks every Python file outside `tests/`, and excuses none: a file that it is not told of would be strict by name only."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
from mypy.main import process_options

from scripts.tools.cluster.cluster import ROOT


@pytest.fixture
def listed() -> set[Path]:
    """The Python files that git knows, without the tests."""
    output = subprocess.run(
        ["git", "ls-files", "-z", "*.py", ":!tests"], cwd=ROOT, capture_output=True, text=True, check=False
    )
    if output.returncode:
        pytest.skip(f"git does not tell: {output.stderr.strip()}")
    return {ROOT / name for name in filter(None, output.stdout.split("\0")) if (ROOT / name).exists()}


def test_mypy_reads_every_file_that_git_lists(listed: set[Path], monkeypatch: pytest.MonkeyPatch) -> None:
    """By its own reading of pyproject.toml. A module that is named there alone has no path yet; these are the scripts."""
    monkeypatch.chdir(ROOT)
    sources, options = process_options([])
    read = {
        Path(source.path or f"scripts/{source.module.rpartition('.')[2]}.py").resolve() for source in sources
    }
    assert sorted(listed - read) == [], "name them in [tool.mypy] of pyproject.toml"
    overrides = dict(options.per_module_options)
    del overrides["deskraft.migration.rules0.*"]  # the first release's rules, frozen by a hash
    relaxed = {name for given in overrides.values() for name, value in given.items() if value}
    assert relaxed == {"ignore_missing_imports"}, (
        "libraries may have no types; our own modules are all checked alike"
    )


def test_no_file_excuses_itself(listed: set[Path]) -> None:
    """Exceptions stand in the line that needs them, with their reason."""
    excused = [path for path in listed if "\n# mypy:" in path.read_text(encoding="utf-8")]
    assert excused == []
