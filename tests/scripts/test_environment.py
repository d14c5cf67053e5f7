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
subprocess.run([sys.executable, "-S", "-c", "import sys; print(sys.dont_write_bytecode, sys.pycache_prefix)"], check=True)
"""


def test_bytecode_is_kept_where_every_process_finds_it() -> None:
    """Where a variable forbids it, each process would compile all that it imports. Under `-I` a prefix would be ignored."""
    output = subprocess.run(
        [sys.executable, "-c", PROGRAM],
        cwd=ROOT / "scripts",
        env={"PATH": os.environ["PATH"], "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert output.stdout == "False None\n"
