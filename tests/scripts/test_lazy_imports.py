"""A lazy import fails only when its name is first used, so this test uses them all."""

import importlib
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
LAZY_IMPORT = re.compile(r"^lazy (from|import) ", re.MULTILINE)


def modules_with_lazy_imports():
    for folder in ("api", "client", "deskraft", "node", "statemachine", "scripts/tools"):
        for path in sorted((ROOT / folder).rglob("*.py")):
            if LAZY_IMPORT.search(path.read_text()):
                name = ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__")
                yield name if folder in ("deskraft", "scripts/tools") else f"deskraft.{name}"


@pytest.mark.system
def test_every_lazy_name_resolves():
    names = list(modules_with_lazy_imports())
    assert "deskraft.console" in names
    for module in map(importlib.import_module, names):
        for name in list(vars(module)):
            getattr(module, name)
