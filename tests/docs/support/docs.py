"""Shared helpers for the tests of docs."""

from __future__ import annotations

from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
DOCS = ROOT / "docs"
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(DOCS.rglob("*.md"))]
TOP_LEVEL = {
    *("README.md", "LICENSE", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"),
    *("cluster.yml", "pyproject.toml"),
    *(".ci", ".editorconfig", ".github", ".gitattributes", ".gitignore", ".pre-commit-config.yaml"),
    # These files configure the web page's linters.
    *("biome.json", "package.json", "package-lock.json", "tsconfig.json"),
    *("api", "client", "deploy", "deskraft", "docs", "node", "scripts", "statemachine", "tests"),
}


def page(name: str) -> str:
    (found,) = DOCS.rglob(name)
    return found.read_text(encoding="utf-8")
