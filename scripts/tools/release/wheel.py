"""Builds the wheel from the working tree, and installs wheels into isolated virtual environments."""

import fcntl
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from importlib.util import cache_from_source
from pathlib import Path
from zipfile import ZipFile

from scripts.tools.cluster.cluster import ROOT


def build(folder: Path) -> Path:
    """Build the wheel in `folder` from the files tracked by git, using only the installed build tools, and return its path.

    The build is reproducible: the same tree and last commit give an identical wheel. Raise CalledProcessError on failure.
    """
    shutil.rmtree(folder / "source", ignore_errors=True)
    source = copy_source(folder / "source")
    command = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--no-build-isolation"]
    committed = {"SOURCE_DATE_EPOCH": _git("log", "-1", "--format=%ct").strip()}
    subprocess.run([*command, f"--wheel-dir={folder}", str(source)], env=os.environ | committed, check=True)
    (made,) = folder.glob("deskraft-*.whl")
    return made


def build_once(folder: Path) -> Path:
    """Return the wheel in `folder`, building it first unless another process has. The workers of a test run share the folder."""
    folder.mkdir(exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return next(folder.glob("deskraft-*.whl"), None) or build(folder)


def copy_source(source: Path) -> Path:
    """Copy the files tracked by git, including uncommitted changes, into the new directory `source`."""
    for name in filter(None, _git("ls-files", "-z").split("\0")):
        copy = source / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        if (ROOT / name).is_symlink():
            copy.symlink_to((ROOT / name).readlink())
        elif (ROOT / name).exists():
            shutil.copy(ROOT / name, copy)
    return source


def _git(*words: str) -> str:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def install(wheel: Path, folder: Path) -> tuple[str, ...]:
    """Create a virtual environment with the wheel in `folder`, and return the command that runs a node from it.

    Dependencies come from the current environment. The wheel is pure Python, so installing it only extracts its files.
    """
    python, packages = empty_environment(folder)
    ZipFile(wheel).extractall(packages)
    reuse_bytecode(packages)
    # Use isolated mode (-I), so that neither the working directory nor PYTHONPATH can import the working tree.
    return str(python), "-I", "-m", "deskraft.console", "node"


def reuse_bytecode(packages: Path) -> None:
    """Give each installed module the working tree's cached bytecode if their sources are equal. Compiling them takes seconds.

    Python accepts cached bytecode only for a source with the recorded size and modification time, so the time is copied too.
    """
    for installed in (packages / "deskraft").rglob("*.py"):
        source = ROOT / installed.relative_to(packages)
        cached = Path(cache_from_source(source))
        if cached.exists() and source.exists() and source.read_bytes() == installed.read_bytes():
            shutil.copystat(source, installed)
            copy = Path(cache_from_source(installed))
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(cached, copy)


def empty_environment(folder: Path) -> tuple[Path, Path]:
    """Create a virtual environment with our dependencies but without Deskraft. Return its interpreter and its site-packages."""
    venv.create(folder, with_pip=False, symlinks=True)
    own = Path(sysconfig.get_path("purelib", vars={"base": str(folder), "platbase": str(folder)}))
    # A directory listed in a .pth file is searched after the environment's own packages.
    # Python does not run that directory's own .pth files, so our editable install stays invisible.
    (own / "needed.pth").write_text(sysconfig.get_path("purelib") + "\n", encoding="utf-8")
    return folder / "bin" / "python", own
