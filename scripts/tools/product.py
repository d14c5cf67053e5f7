"""Names the parts of the product that a recorded run depends on, and hashes them, so that an edit repeats only the runs it can affect."""

import os
from collections.abc import Iterable, Iterator
from hashlib import blake2b
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
DEPENDENCIES = "scripts/requirements/run.txt"
SERVER = ("api", "deskraft", "node", "statemachine", DEPENDENCIES)
SERVER_AND_CLIENT = (*SERVER, "client")
SIMULATED = (
    "node",
    "statemachine",
    "api/delivery/events",
    "deskraft/wire",
    DEPENDENCIES,
    *(f"scripts/tools/{name}" for name in ("simulator", "checkers", "members", "model", "small_limits.py")),
)
# These paths do not count as part of the folder above them. `scripts/release` rewrites `released.py`.
SEPARATE = (
    "api/web",
    "client/cli",
    "deskraft/demo",
    "statemachine/released.py",
    "scripts/tools/simulator/corpus.txt",
    "scripts/tools/simulator/corpus_nightly.txt",
)


def digest(paths: Iterable[str], root: Path = ROOT) -> str:
    """Hash these files and folders of the working tree, committed or not. Raise FileNotFoundError if one is missing."""
    result = blake2b(digest_size=8)
    for name in sorted({name for path in paths for name in _files(path, root)}):
        result.update(f"{name}\0".encode() + blake2b((root / name).read_bytes()).digest())
    return result.hexdigest()


def _files(path: str, root: Path) -> Iterator[str]:
    if not (root / path).is_dir():
        yield path
        return
    for entry in os.scandir(root / path):
        child = f"{path}/{entry.name}"
        if not (child in SEPARATE or entry.is_symlink() or entry.name.startswith((".", "__pycache__"))):
            yield from _files(child, root)
