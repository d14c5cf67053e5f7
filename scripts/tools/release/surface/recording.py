"""The file `surface.json.xz` of a release: how it is made, read and compared with another."""

from __future__ import annotations

import lzma
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from scripts.tools.release.surface import http, library, session
from scripts.tools.release.surface.model import Break, Node, compare

ROOT = Path(__file__).resolve().parents[4]
FILE_NAME = "surface.json.xz"


class Surface(Struct):
    """What a program offers. `untried` lists the commands and keys that `session.txt` and `every_key.yml` lack."""

    openapi: dict[str, Any]
    metrics: Node
    events: dict[str, list[Any]]
    commands: Node
    session: list[session.Step]
    library: library.Library
    config: Node
    untried: list[str]


def released() -> dict[str, Path]:
    """The recording of each release, by the name of its folder."""
    return {file.parent.name: file for file in sorted((ROOT / "tests" / "fixtures").glob(f"*/{FILE_NAME}"))}


def record(source: Path, file: Path, *, steps: int | None = None) -> Surface:
    """Record the program in the source tree `source`, in a process of its own. Raises CalledProcessError.

    The Python names of all recorded releases are looked for too, since no module lists its deprecated names.
    """
    command = [sys.executable, "-m", "scripts.tools.release.surface", str(source), str(file)]
    command += [f"--earlier={each}" for each in released().values()]
    command += [] if steps is None else [f"--steps={steps}"]
    subprocess.run(command, cwd=ROOT, check=True)
    return read(file)


def read(file: Path) -> Surface:
    """Inverse of `write`."""
    return msgspec.json.decode(lzma.decompress(file.read_bytes()), type=Surface)


def write(surface: Surface, file: Path) -> None:
    """As compressed JSON."""
    file.write_bytes(lzma.compress(msgspec.json.encode(surface)))


def breaks(old: Surface, new: Surface) -> Iterator[Break]:
    """Everything that `old` offers and `new` does not."""
    yield from compare(http.routes(old.openapi), http.routes(new.openapi), "http")
    yield from compare(old.metrics, new.metrics, "metric")
    yield from compare(http.events(old.events), http.events(new.events), "event")
    yield from compare(old.commands, new.commands, "deskraft")
    yield from session.breaks(old.session, new.session)
    yield from library.Comparison(old.library, new.library).breaks()
    yield from compare(old.config, new.config, "cluster.yml")
