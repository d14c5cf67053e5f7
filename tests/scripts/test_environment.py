"""What `scripts/environment.py` gives to all that is started from a script."""

from __future__ import annotations

import os
import subprocess
import sys

from scripts.tools.cluster.cluster import ROOT

PROGRAM = """
import subprocess, sys
import environment
environment.keep_bytecode()
subprocess.run([sys.executable, "-c", "import sys; print(sys.dont_write_bytecode, sys.pycache_prefix)"], check=True)
"""


def test_bytecode_is_kept_though_not_beside_the_source() -> None:
    """Where a variable forbids it, each process would compile all that it imports."""
    output = subprocess.run(
        [sys.executable, "-c", PROGRAM],
        cwd=ROOT / "scripts",
        env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert output.stdout == f"False {ROOT}/.venv/bytecode\n"
