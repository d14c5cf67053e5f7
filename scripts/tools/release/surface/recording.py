"""Records, reads and compares `surface.json.xz`, the file that describes a release's public interface."""

import lzma
import os
import subprocess
import sys
from collections.abc import Iterator
from functools import cached_property
from pathlib import Path
from typing import Any

import msgspec
from msgspec import Struct

from scripts.tools.release.surface import http, library, session
from scripts.tools.release.surface.library import Library
from scripts.tools.release.surface.model import Break, Node, compare
from scripts.tools.release.surface.permitted import STATUS_BROUGHT_BY
from scripts.tools.release.surface.session import Step

ROOT = Path(__file__).resolve().parents[4]
FILE_NAME = "surface.json.xz"


class Surface(Struct, dict=True):
    """The public interface of a release. `untried` lists the commands missing from `session.txt` and the keys missing from `every_key.yml`."""

    openapi: dict[str, Any]
    metrics: Node
    events: dict[str, list[Any]]
    commands: Node
    session: list[Step]
    library: Library
    config: Node
    untried: list[str]

    @cached_property
    def routes(self) -> Node:
        """Return the tree of the OpenAPI document's operations."""
        return http.routes(self.openapi)


def record(source: Path, file: Path, *, steps: int | None = None, forked: bool = False) -> Surface:
    """Record the public interface of the source tree `source` in a subprocess. Raise CalledProcessError on failure."""
    command = [sys.executable, "-m", "scripts.tools.release.surface", str(source), str(file)]
    command += [] if steps is None else [f"--steps={steps}"]
    if forked:
        command.append("--forked")
    subprocess.run(command, cwd=ROOT, env=os.environ, check=True)
    return read(file)


def read(file: Path) -> Surface:
    """Read a recorded public interface from an xz-compressed JSON file."""
    return msgspec.json.decode(lzma.decompress(file.read_bytes()), type=Surface)


def write(surface: Surface, file: Path) -> None:
    """Write the recorded public interface to `file` as xz-compressed JSON."""
    file.write_bytes(lzma.compress(msgspec.json.encode(surface)))


def breaks(old: Surface, new: Surface) -> Iterator[Break]:
    """Yield every backward-incompatible change from `old` to `new`."""
    yield from compare(old.routes, new.routes, "http")
    yield from http.new_successes(old.routes, new.routes, STATUS_BROUGHT_BY)
    yield from compare(old.metrics, new.metrics, "metric")
    yield from compare(http.events(old.events), http.events(new.events), "event")
    yield from compare(old.commands, new.commands, "deskraft")
    yield from session.breaks(old.session, new.session)
    yield from library.Comparison(old.library, new.library).breaks()
    yield from compare(old.config, new.config, "cluster.yml")
