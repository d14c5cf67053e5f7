"""The wheel by itself: one package, with the page in it, that runs a cluster far from any checkout."""

from __future__ import annotations

import os
import subprocess
import sys
import zipfile
from datetime import date, timedelta
from pathlib import Path

import pytest

from scripts.tools.release.wheel import build
from tests.scripts.test_launch import Launch


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build(tmp_path_factory.mktemp("wheel"))


def test_only_one_name_is_installed(wheel: Path) -> None:
    names = zipfile.ZipFile(wheel).namelist()
    assert {name.partition("/")[0].partition("-")[0] for name in names} == {"deskraft"}
    assert {
        "deskraft/api/web/index.html",
        "deskraft/api/web/locales/ru.json",
        "deskraft/cluster.yml",
        "deskraft/py.typed",
    } <= {*names}


def test_it_runs_a_cluster_and_books_a_desk(
    wheel: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    installed, folder = tmp_path / "installed", tmp_path / "folder"
    folder.mkdir()
    zipfile.ZipFile(wheel).extractall(installed)
    # before the checkout, which this interpreter has installed as well
    monkeypatch.setenv("PYTHONPATH", str(installed))
    monkeypatch.chdir(folder)
    where = [sys.executable, "-c", "import deskraft.node.raft.core as it; print(it.__file__)"]
    assert str(installed) in subprocess.run(where, capture_output=True, text=True, check=True).stdout
    launch = Launch(folder)
    try:
        launch.start(password="a-long-enough-pass-phrase")
        launch.wait_for(lambda: "Ctrl-C stops" in launch.output())
        environment = {
            **os.environ,
            "XDG_CONFIG_HOME": str(tmp_path),
            "DESKRAFT_PASSWORD": "seven-desks-by-the-window",
        }
        day = (date.today() + timedelta(days=1)).isoformat()
        for words in (["register", "ada"], ["login", "ada"], ["book", "A1", day, "12:00"], ["history"]):
            command = [
                sys.executable,
                "-m",
                "deskraft.console",
                *words,
                "--server",
                f"http://127.0.0.1:{launch.ports[1]}",
            ]
            ended = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
            assert ended.returncode == 0, ended.stdout + ended.stderr
        assert "A1" in ended.stdout
    finally:
        launch.end()
