"""Finds definitions in the product's source by name, so that moving a module does not break a page."""

from __future__ import annotations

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
    """The text of every module of the server, by its path in the repository."""
    files = [file for package in PACKAGES for file in sorted((ROOT / package).rglob("*.py"))]
    return {file.relative_to(ROOT).as_posix(): file.read_text(encoding="utf-8") for file in files}


def module_at(path: str) -> ModuleType:
    """Import the module at one of the paths of `sources`."""
    name = path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
    return importlib.import_module(f"deskraft.{name}")


@cache
def find(name: str) -> Any:
    """The constant, function or class that exactly one module defines under this name."""
    definition = re.compile(rf"^(?:{name}(?::.*)? = |def {name}\(|class {name}\b)", re.MULTILINE)
    paths = [path for path, text in sources().items() if name in text and definition.search(text)]
    if len(paths) != 1:
        raise LookupError(f"expected one definition of {name}, found {paths or 'none'}")
    return getattr(module_at(paths[0]), name)


def docstring(definition: object) -> str:
    """The object's own docstring, dedented. An inherited one describes something else."""
    return inspect.cleandoc(definition.__doc__ or "")


def comment_at(lines: Sequence[str], number: int) -> str:
    """The comment lines directly above the line with this zero-based number, then the comment at its end."""
    first = number
    while first and lines[first - 1].lstrip().startswith("# "):
        first -= 1
    parts = [line.strip().removeprefix("# ") for line in lines[first:number]]
    parts += [
        part for part in lines[number].split("  # ")[1:] if not part.startswith(("noqa", "type:", "fmt:"))
    ]
    return " ".join(parts)


def table(heads: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    """A Markdown table."""
    cells = [[" ".join(str(cell).split()).replace("|", "\\|") for cell in row] for row in rows]
    return "\n".join("| " + " | ".join(row) + " |" for row in [heads, ["---"] * len(heads), *cells])


def prose(text: str) -> str:
    """Text that was written for a terminal or a docstring, with what Markdown would swallow escaped outside code spans."""
    return re.sub(r"`[^`]*`|[<*]", lambda match: match[0] if match[0][0] == "`" else f"\\{match[0]}", text)


def quoted(names: Iterable[object]) -> str:
    """Names as code, separated by commas."""
    return ", ".join(f"`{name}`" for name in names)


def link(name: str, page: str = "") -> str:
    """A link to the heading of that name."""
    anchor = re.sub(r"[^\w\- ]", "", name.lower()).replace(" ", "-")
    return f"[{name}]({page}#{anchor})"
