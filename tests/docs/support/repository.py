"""Finds the manual's pages, and the definitions in the source that they name."""

import ast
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


def read_page(name: str) -> str:
    (found,) = DOCS.rglob(name)
    return found.read_text(encoding="utf-8")


def find_definition(name, file):
    """Return the syntax node of the class, function or method, or None if the file does not define it."""
    node = ast.parse((ROOT / file).read_text(encoding="utf-8"))
    for part in name.split("."):
        node = next(
            (child for child in getattr(node, "body", ()) if getattr(child, "name", "") == part), None
        )
    return node
