"""Shared helpers for the tests of one booking."""

import ast
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]


def definition(name, file):
    """Return the syntax node of the class, function or method, or None if the file does not define it."""
    node = ast.parse((ROOT / file).read_text(encoding="utf-8"))
    for part in name.split("."):
        node = next(
            (child for child in getattr(node, "body", ()) if getattr(child, "name", "") == part), None
        )
    return node
