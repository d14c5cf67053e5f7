"""Imports an earlier release into the same process as the current code, as a separate set of modules."""

import importlib
import sys
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.release import fixtures

PACKAGE = "deskraft"


class Older(NamedTuple):
    """The modules of an earlier release that tests use to apply logs and to read a node's data directory."""

    state: ModuleType
    versions: ModuleType
    data_directory: ModuleType


@cache
def last_release() -> Older:
    """Import the newest release in `tests/fixtures`. If there is none, import a second copy of the working tree."""
    known = fixtures.releases()
    return load(fixtures.wheel_of(known[-1]) if known else ROOT)


def load(source: Path) -> Older:
    """Import the `deskraft` package from a wheel or a directory, without replacing the modules that are already loaded."""
    ours = {name: sys.modules.pop(name) for name in list(sys.modules) if _is_of_package(name)}
    sys.path.insert(0, str(source))
    try:
        older = Older(
            importlib.import_module(f"{PACKAGE}.statemachine.state"),
            importlib.import_module(f"{PACKAGE}.statemachine.versions"),
            importlib.import_module(f"{PACKAGE}.node.storage.data_directory"),
        )
        _resolve_lazy_names()
        return older
    finally:
        sys.path.remove(str(source))
        for name in filter(_is_of_package, list(sys.modules)):
            _set_aside(sys.modules.pop(name), f"{name}@{source}")
        sys.modules.update(ours)


def _resolve_lazy_names() -> None:
    """Resolve the lazy imports of the release's rules now. Later they would find the working tree's modules."""
    for name, module in list(sys.modules.items()):
        if name.startswith(f"{PACKAGE}.statemachine."):
            for attribute in list(vars(module)):
                getattr(module, attribute)


def _set_aside(module: ModuleType, name: str) -> None:
    """Register the old release's module under a private name, and point its classes' `__module__` at that name.

    Annotations are resolved lazily through `sys.modules[cls.__module__]`, which must not find the working tree's modules.
    """
    sys.modules[f"released:{name}"] = module
    for value in vars(module).values():
        if isinstance(value, type) and value.__module__ == module.__name__:
            value.__module__ = f"released:{name}"


def _is_of_package(name: str) -> bool:
    return name == PACKAGE or name.startswith(f"{PACKAGE}.")
