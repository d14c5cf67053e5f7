"""Finds definitions in the product's source by name, so that moving a module does not break a page."""

import importlib
import inspect
import re
from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import Any

ROOT = Path(__file__).resolve().parents[3]
PACKAGES = ("statemachine", "node", "api")


@cache
def sources() -> dict[str, str]:
    """Return the source text of every server module, by its path in the repository."""
    files = [file for package in PACKAGES for file in sorted((ROOT / package).rglob("*.py"))]
    return {file.relative_to(ROOT).as_posix(): file.read_text(encoding="utf-8") for file in files}


def module_at(path: str) -> ModuleType:
    """Import and return the module at a repository path, such as a key of `sources()`."""
    name = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return importlib.import_module(f"deskraft.{name}")


@cache
def find(name: str) -> Any:
    """Return the constant, function or class with this name. Raise LookupError unless exactly one module defines it."""
    definition = re.compile(rf"^(?:{name}(?::.*)? = |def {name}\(|class {name}\b)", re.MULTILINE)
    paths = [path for path, text in sources().items() if name in text and definition.search(text)]
    if len(paths) != 1:
        raise LookupError(f"expected one definition of {name}, found {paths or 'none'}")
    return getattr(module_at(paths[0]), name)


def docstring(definition: object) -> str:
    """Return the object's own docstring, dedented. Inherited docstrings are ignored, because they describe the base class."""
    return inspect.cleandoc(definition.__doc__ or "")


def comment_at(lines: Sequence[str], number: int) -> str:
    """Return the comment for the line at this zero-based index: the comment lines directly above it, then its trailing comment."""
    first = number
    while first and lines[first - 1].lstrip().startswith("# "):
        first -= 1
    parts = [line.strip().removeprefix("# ") for line in lines[first:number]]
    parts += [
        part for part in lines[number].split("  # ")[1:] if not part.startswith(("noqa", "type:", "fmt:"))
    ]
    return " ".join(parts)


def table(heads: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """Format the headings and rows as a Markdown table."""
    cells = [[" ".join(str(cell).split()).replace("|", "\\|") for cell in row] for row in rows]
    return "\n".join("| " + " | ".join(row) + " |" for row in [heads, ["---"] * len(heads), *cells])


def prose(text: str) -> str:
    """Escape `<` and `*` outside code spans, so that help text or a docstring renders correctly as Markdown."""
    return re.sub(r"`[^`]*`|[<*]", lambda match: match[0] if match[0][0] == "`" else f"\\{match[0]}", text)


def quoted(names: Iterable[object]) -> str:
    """Format the names as comma-separated Markdown code spans."""
    return ", ".join(f"`{name}`" for name in names)


def link(name: str, page: str = "") -> str:
    """Return a Markdown link to the heading `name` on `page` (default: the current page)."""
    anchor = re.sub(r"[^\w\- ]", "", name.lower()).replace(" ", "-")
    return f"[{name}]({page}#{anchor})"
