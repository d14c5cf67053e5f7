"""What the demo stores about itself in `data_dir`: `run.json`, and the passwords that it has generated.

`run.json` lists the nodes that the demo created, which determines what `--fresh` may remove and which cluster
size and ports the data is for. The demo holds a lock on the file while it runs.

A generated password is stored before it is used, so that an interrupted first start can be finished. The
administrator's is deleted once it has been shown.
"""

import fcntl
import json
import secrets
import shutil
from pathlib import Path
from typing import IO

from deskraft.client.private_files import write_private
from deskraft.demo.processes import LaunchError

PASSWORD_RANDOM_BYTES = 12
ADMIN_PASSWORD_FILE = "admin.password"  # noqa: S105 - a file name
SAMPLE_PASSWORD_FILE = "sample.password"  # noqa: S105 - a file name


class Record:
    """The demo's `run.json`: its first nodes, their `--port`, and whether the first start has finished.

    `added` has the Raft and API addresses of the nodes that `grow` added. `removed` lists the nodes, first or
    added, that have left the cluster.
    """

    def __init__(self, data_dir: Path) -> None:
        data_dir.mkdir(mode=0o700, parents=True, exist_ok=True)
        self._data_dir = data_dir
        self._file: IO[str] = (data_dir / "run.json").open("a+", encoding="utf-8")
        try:
            fcntl.flock(self._file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise LaunchError(f"another demo is using {data_dir}") from None
        self._file.seek(0)
        text = self._file.read()
        saved = json.loads(text) if text else {}
        self.nodes: list[str] = saved.get("nodes", [])
        self.port: int | None = saved.get("port")
        self.ready_once: bool = saved.get("ready_once", False)
        self.added: dict[str, list[str]] = saved.get("added", {})
        self.removed: list[str] = saved.get("removed", [])

    @property
    def members(self) -> list[str]:
        """The ids of the nodes that the demo runs."""
        return [node_id for node_id in self.nodes_created if node_id not in self.removed]

    @property
    def nodes_created(self) -> list[str]:
        """The ids of all nodes whose data is the demo's."""
        return list(dict.fromkeys([*self.nodes, *self.added]))

    def write(self) -> None:
        """Save the record to `run.json`."""
        first = {"nodes": self.nodes, "port": self.port, "ready_once": self.ready_once}
        self._file.seek(0)
        self._file.truncate()
        self._file.write(json.dumps(first | {"added": self.added, "removed": self.removed}))
        self._file.flush()

    def remove_data(self, node_id: str) -> None:
        """Remove the data of a node that the demo created."""
        folder = self._data_dir / node_id
        if folder.is_symlink():
            raise LaunchError(f"{folder} is a link; remove it yourself")
        if folder.is_dir():
            shutil.rmtree(folder)

    def remove_nodes(self) -> None:
        """Remove the nodes' data and logs and the passwords that the demo created, and nothing else."""
        for node_id in self.nodes_created:
            self.remove_data(node_id)
            for log in (self._data_dir / f"{node_id}.log", self._data_dir / f"{node_id}.log.1"):
                log.unlink(missing_ok=True)
        for name in (ADMIN_PASSWORD_FILE, SAMPLE_PASSWORD_FILE):
            (self._data_dir / name).unlink(missing_ok=True)
        self.nodes = []
        self.added = {}
        self.removed = []
        self.ready_once = False
        self.write()

    def settle(self, wanted: list[str], port: int | None) -> None:
        """Record the node ids and `--port`. Raise `LaunchError` if the data is of other nodes or ports."""
        if self.nodes and self.port != port:
            raise LaunchError(
                f"{self._data_dir} holds a cluster on other ports: leave out --port, or start over with --fresh",
                2,
            )
        if self.nodes and self.nodes != wanted:
            raise LaunchError(
                f"{self._data_dir} holds a cluster of {len(self.nodes)} nodes, not of {len(wanted)}: "
                f"use --nodes {len(self.nodes)}, or start over with --fresh",
                2,
            )
        if not self.nodes:
            foreign = [node_id for node_id in wanted if (self._data_dir / node_id).exists()]
            if foreign:
                raise LaunchError(f"{self._data_dir / foreign[0]} was not made by this demo; move it away", 2)
        self.nodes = wanted
        self.port = port
        self.write()


def stored_password(path: Path) -> str:
    """Return the password in a file, after generating it if the file is missing."""
    if not path.exists():
        write_private(path, secrets.token_urlsafe(PASSWORD_RANDOM_BYTES).encode())
    return path.read_text(encoding="utf-8").strip()
