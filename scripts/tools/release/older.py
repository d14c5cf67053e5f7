"""Imports an earlier release beside the current one, with separate modules."""

from __future__ import annotations

import importlib
import sys
from functools import cache
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.release import kept

PACKAGE = "deskraft"


class Older(NamedTuple):
    """What is used of it: how it carries out the log, and how it reads the files of a member."""

    state: ModuleType
    versions: ModuleType
    data_directory: ModuleType


@cache
def last_release() -> Older:
    """Of `tests/fixtures`; before the first release a second copy of the tree stands for it."""
    known = kept.releases()
    return load(kept.wheel_of(known[-1]) if known else ROOT)


def load(source: Path) -> Older:
    """Import the package from a wheel, or from a folder that has it."""
    ours = {name: sys.modules.pop(name) for name in list(sys.modules) if _is_of_package(name)}
    sys.path.insert(0, str(source))
    try:
        return Older(
            importlib.import_module(f"{PACKAGE}.statemachine.state"),
            importlib.import_module(f"{PACKAGE}.statemachine.versions"),
            importlib.import_module(f"{PACKAGE}.node.storage.data_directory"),
        )
    finally:
        sys.path.remove(str(source))
        for name in filter(_is_of_package, list(sys.modules)):
            _set_aside(sys.modules.pop(name), f"{name}@{source}")
        sys.modules.update(ours)


def _set_aside(module: ModuleType, name: str) -> None:
    """Annotations are resolved on first use, through `sys.modules[cls.__module__]`. That must not lead to the tree's modules."""
    sys.modules[f"released:{name}"] = module
    for value in vars(module).values():
        if isinstance(value, type) and value.__module__ == module.__name__:
            value.__module__ = f"released:{name}"


def _is_of_package(name: str) -> bool:
    return name == PACKAGE or name.startswith(f"{PACKAGE}.")
