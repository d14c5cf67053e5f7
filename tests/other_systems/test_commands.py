"""Real nodes and commands under the stand-ins for macOS and Windows. Passing does not prove that they run on those systems."""

import asyncio
import os
import shlex
import subprocess
import sys
from datetime import date, timedelta
from pathlib import Path

import pytest

from scripts.tools.chaos.requirements import plain_fsync
from scripts.tools.cluster.cluster import ADMIN_LOGIN, ADMIN_PASSWORD, NODE_COMMAND, ROOT, running_cluster

pytestmark = [pytest.mark.system, pytest.mark.linux]

MACOS = {"PYTHONPATH": str(Path(__file__).with_name("macos"))}
WINDOWS = {"PYTHONPATH": str(Path(__file__).with_name("windows"))}
CONSOLE = (sys.executable, "-m", "deskraft.console")


def run(system: dict[str, str], folder: Path, *command: str | Path, status: int = 0) -> str:
    config = folder / "config"  # Python would import a folder `deskraft` in the working directory.
    environment = os.environ | system | {"XDG_CONFIG_HOME": str(config), "DESKRAFT_PASSWORD": ADMIN_PASSWORD}
    result = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    output = result.stdout + result.stderr
    assert result.returncode == status, output
    assert "Traceback" not in output
    return output


async def test_command_line_on_windows_uses_nodes_on_macos(tmp_path: Path) -> None:
    async with running_cluster(tmp_path, environment_of=lambda _: MACOS) as cluster:
        leader = await cluster.wait_for_leader()

        async def on_windows(line: str) -> str:
            return await asyncio.to_thread(
                run, WINDOWS, tmp_path, *CONSOLE, *shlex.split(line), "--server", leader.url
            )

        await on_windows(f"login {ADMIN_LOGIN}")
        await on_windows(f"book A1 {date.today() + timedelta(days=3)} 10:00 --space hq")
        assert "A1" in await on_windows("history")
        await on_windows("cluster snapshot")
        await on_windows("cluster support")  # This asks each node for its memory and open files.
        assert 'verify "on monday.backup"' in await on_windows("cluster backup 'on monday.backup'")
        assert await leader.terminate() == 0
        cluster.assert_no_traceback()
    run(MACOS, tmp_path, *CONSOLE, "cluster", "verify", "--data-dir", leader.data_dir)


@pytest.mark.parametrize(("program", "flushes"), [(NODE_COMMAND, True), (plain_fsync.NODE_COMMAND, False)])
async def test_only_the_requirements_run_skips_the_drive_flush_on_macos(program, flushes, tmp_path):
    marker = tmp_path / "flushed"
    environment = MACOS | {"FULL_SYNC_MARKER": str(marker)}
    async with running_cluster(tmp_path, program=program, environment_of=lambda _: environment):
        assert marker.exists() == flushes


def test_watchdog_tests_pass_on_macos():
    run(MACOS, ROOT, sys.executable, "-m", "pytest", "tests/api/server/test_watchdog.py", "-k", "disk_call")


@pytest.mark.parametrize(
    "line",
    [
        "demo",
        "init",
        "node --id n1",
        "migrate",
        "cluster certs init",
        "cluster verify --data-dir .",
        "cluster recover --from .",
        "cluster restore file",
        "cluster recovery-code admin --secret-file file",
    ],
)
def test_server_command_on_windows_says_to_use_wsl(line: str, tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    assert "use WSL" in run(WINDOWS, tmp_path, *CONSOLE, *line.split(), status=2)
    assert os.listdir(tmp_path) == ["file"]


@pytest.mark.parametrize("script", ["run", "test"])
def test_script_starts_on_macos_and_says_to_use_wsl_on_windows(script: str) -> None:
    assert "usage:" in run(MACOS, ROOT, f"scripts/{script}", "--help")
    assert "use WSL" in run(WINDOWS, ROOT, f"scripts/{script}", "--help", status=2)


@pytest.mark.nightly  # Each system costs a whole run of mypy.
@pytest.mark.timeout(400)
@pytest.mark.parametrize(("platform", "package"), [("darwin", "deskraft"), ("win32", "deskraft.client")])
def test_code_uses_only_names_that_the_system_has(platform: str, package: str) -> None:
    options = ["--platform", platform, "--cache-dir", f".mypy_cache/{platform}", "--package", package]
    run({}, ROOT, sys.executable, "-m", "mypy", *options)
