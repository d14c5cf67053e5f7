"""The wheel of the tree, and a Python of its own that has it installed."""

from __future__ import annotations

import os
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path
from zipfile import ZipFile

from scripts.tools.cluster.cluster import ROOT


def build(folder: Path) -> Path:
    """Make the wheel in `folder`, from the files that git knows, by what the environment has: nothing is fetched.

    Equal trees with equal last commits make equal wheels. Raises CalledProcessError.
    """
    source = copy_source(folder / "source")
    command = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--no-build-isolation"]
    committed = {"SOURCE_DATE_EPOCH": _git("log", "-1", "--format=%ct").strip()}
    subprocess.run([*command, f"--wheel-dir={folder}", str(source)], env=os.environ | committed, check=True)
    (made,) = folder.glob("deskraft-*.whl")
    return made


def copy_source(source: Path) -> Path:
    """Copy the files that git knows, as they are now, into a new folder."""
    for name in filter(None, _git("ls-files", "-z").split("\0")):
        copy = source / name
        copy.parent.mkdir(parents=True, exist_ok=True)
        if (ROOT / name).is_symlink():
            copy.symlink_to((ROOT / name).readlink())
        elif (ROOT / name).exists():
            copy.write_bytes((ROOT / name).read_bytes())
    return source


def _git(*words: str) -> str:
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def install(wheel: Path, folder: Path) -> tuple[str, ...]:
    """Make an environment in `folder` with that wheel in it; what runs a node there.

    The packages that Deskraft needs are those of our own environment. Of a wheel in pure Python nothing but its files is installed.
    """
    python, packages = empty_environment(folder)
    ZipFile(wheel).extractall(packages)
    # Isolated: neither the working directory nor PYTHONPATH may bring in the tree.
    return str(python), "-I", "-m", "deskraft.console", "node"


def empty_environment(folder: Path) -> tuple[Path, Path]:
    """A virtual environment that has our dependencies and no Deskraft: its interpreter and its folder of packages."""
    venv.create(folder, with_pip=False, symlinks=True)
    own = Path(sysconfig.get_path("purelib", vars={"base": str(folder), "platbase": str(folder)}))
    # A folder that is named there comes behind the environment's own, and what it would run at a start does not count.
    (own / "needed.pth").write_text(sysconfig.get_path("purelib") + "\n", encoding="utf-8")
    return folder / "bin" / "python", own
