"""Identifies the product's code, so that a recorded result can be matched to it."""

from __future__ import annotations

import os
from hashlib import blake2b
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGES = ("api", "client", "deskraft", "node", "statemachine")
DEPENDENCIES = "scripts/requirements/run.txt"
WRITTEN_BY_RELEASE = "statemachine/released.py"


def digest(root: Path = ROOT) -> str:
    """A hash of the shipped files and the pinned dependencies. Unlike a commit, it ignores documents and tests."""
    paths = [root / DEPENDENCIES]
    for package in PACKAGES:
        for folder, subfolders, names in os.walk(root / package):
            subfolders[:] = [name for name in subfolders if name != "__pycache__"]
            paths += [Path(folder, name) for name in names if not name.startswith(".")]
    result = blake2b(digest_size=8)
    for name in sorted({path.relative_to(root).as_posix() for path in paths} - {WRITTEN_BY_RELEASE}):
        content = (root / name).read_bytes()
        result.update(f"{name}\0{len(content)}\0".encode() + content)
    return result.hexdigest()
