"""Generates the `--help` texts that `scripts/run_module.py` prints without installing anything."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator

from scripts.tools.reference.source import ROOT

FOLDER = ROOT / "scripts" / "help"
# An option that has a parser of its own has a text of its own.
MODES = {"chaos": ("--requirements", "--targets")}
_CALL = re.compile(r'run_module\.py" scripts/(\S+) (\S+)')


def scripts() -> Iterator[tuple[str, str]]:
    """Yield the name and the module of each shell script that calls `run_module.py`."""
    for file in sorted((ROOT / "scripts").iterdir()):
        if file.is_file() and not file.suffix and (call := _CALL.search(file.read_text(encoding="utf-8"))):
            yield call[1], call[2]


def texts() -> dict[str, str]:
    """Return each help text, by file name."""
    helps = {}
    for name, module in scripts():
        helps[f"{name}.txt"] = _help(module)
        for mode in MODES.get(name, ()):
            helps[f"{name}{mode}.txt"] = _help(module, mode)
    return helps


def _help(module: str, *arguments: str) -> str:
    environment = {**os.environ, "COLUMNS": "80", "PYTHON_COLORS": "0"}
    command = [sys.executable, "-m", module, *arguments, "--help"]
    return subprocess.check_output(command, cwd=ROOT, env=environment, encoding="utf-8")
