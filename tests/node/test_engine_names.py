"""Tests that a node refuses to start with a PySyncObj that lacks one of the private names that the engine uses."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pysyncobj
import pytest

from deskraft.node.errors import FailStopError
from deskraft.node.raft import engine
from deskraft.node.raft.log import RaftLog
from scripts.tools.ports import free_ports


def test_every_private_name_that_engine_uses_is_checked() -> None:
    source = Path(engine.__file__).read_text(encoding="utf-8")
    own = set(re.findall(r"(?:def |self\.)(_[a-z_]+)\b", source))
    used = set(re.findall(r"\.(_[A-Za-z]\w*)", source)) - own
    assert used == {name for path in engine._PRIVATE_NAMES for name in path.split(".")} - own


@pytest.mark.parametrize("name", engine._OVERRIDES)
def test_engine_refuses_library_without_overridden_name(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(pysyncobj.syncobj, name)
    with pytest.raises(FailStopError, match=f"lacks {name},"):
        engine.Engine("n1", ["n1", "n2", "n3"], RaftLog(), None, lambda *_: None, lambda *_: None)


@pytest.mark.system
def test_node_exits_with_one_line_if_library_has_renamed_commit_index(tmp_path: Path) -> None:
    library = shutil.copytree(Path(pysyncobj.__file__).parent, tmp_path / "pysyncobj") / "syncobj.py"
    library.write_text(library.read_text().replace("__raftCommitIndex", "__committed"))
    ports = free_ports(6)
    hosts = [f"--host=127.0.0.1:{api}:{raft}" for api, raft in zip(ports[:3], ports[3:], strict=True)]

    def deskraft(*arguments: str) -> subprocess.CompletedProcess[str]:
        # With `-m`, the working directory comes first on the import path, so the changed library is loaded.
        return subprocess.run(
            [sys.executable, "-m", "deskraft.console", *arguments],
            cwd=tmp_path,
            env={"DESKRAFT_ADMIN_PASSWORD": "seven quiet lamps at noon"},
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )

    assert deskraft("init", *hosts).returncode == 0
    node = deskraft("node", "--id", "n1", "--data-dir", "data")
    assert node.returncode == 1 and "Traceback" not in node.stderr, node.stderr
    assert re.match(
        r"deskraft node: PySyncObj \S+ lacks _SyncObj__raftCommitIndex", node.stderr.splitlines()[-1]
    )
