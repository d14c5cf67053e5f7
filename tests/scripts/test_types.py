"""Tests that `mypy` checks every Python file outside `tests/`. Strict mode means nothing for a file that mypy never reads."""

import subprocess
from pathlib import Path

import pytest
from mypy.main import process_options

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.servers.installed import require_clone


@pytest.fixture
def listed() -> set[Path]:
    """Return the Python files that git tracks, excluding the tests."""
    require_clone()
    output = subprocess.run(
        ["git", "ls-files", "-z", "*.py", ":!tests"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    return {ROOT / name for name in filter(None, output.stdout.split("\0")) if (ROOT / name).exists()}


@pytest.mark.system
def test_mypy_checks_every_tracked_file(listed: set[Path], monkeypatch: pytest.MonkeyPatch) -> None:
    """The file list comes from mypy's own parsing of pyproject.toml. Entries without a path are the scripts, listed as modules."""
    monkeypatch.chdir(ROOT)
    sources, options = process_options([])
    read = {
        Path(source.path or f"scripts/{source.module.rpartition('.')[2]}.py").resolve() for source in sources
    }
    assert sorted(listed - read) == [], "name them in [tool.mypy] of pyproject.toml"
    overrides = dict(options.per_module_options)
    # The first release's rules are exempt, because a hash check freezes their source.
    del overrides["deskraft.migration.rules0.*"]
    relaxed = {name for given in overrides.values() for name, value in given.items() if value}
    assert relaxed == {"ignore_missing_imports"}, (
        "libraries may have no types; our own modules are all checked alike"
    )


def test_no_file_has_inline_mypy_configuration(listed: set[Path]) -> None:
    """File-level mypy comments are forbidden. An ignore belongs on the line that needs it, with its reason."""
    excused = [path for path in listed if "\n# mypy:" in path.read_text(encoding="utf-8")]
    assert excused == []
