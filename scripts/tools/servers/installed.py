"""Locates the system programs that tests need.

A test whose program is missing or unusable is skipped with the reason. In the project's own CI it fails instead, so that a full
run cannot skip it unnoticed.
"""

import os
import shutil
import subprocess
from typing import NoReturn

import pytest

from scripts.tools.product import ROOT


def unavailable(reason: str) -> NoReturn:
    """Skip the running test, or fail it in the project's own CI."""
    if os.environ.get("DESKRAFT_REQUIRE_PROGRAMS"):
        pytest.fail(reason, pytrace=False)
    pytest.skip(reason)


def program(name: str, package: str = "") -> str:
    """Return the path of a program that the test needs. `package` is its Debian package, if named differently."""
    path = shutil.which(name)
    if path is None:
        unavailable(f"{name} is missing. On Debian and Ubuntu: sudo apt-get install {package or name}")
    return path


def require_clone() -> None:
    """Continue only in a clone that git can read. An export may lie inside another repository, which does not count."""
    if not (ROOT / ".git").exists():
        unavailable("this folder is not a git clone, so git cannot list the project's files")
    check = subprocess.run(
        [program("git"), "rev-parse"], cwd=ROOT, capture_output=True, text=True, check=False
    )
    if check.returncode:
        first_line = check.stderr.partition("\n")[0]
        unavailable(f"git cannot read this clone: {first_line}")
