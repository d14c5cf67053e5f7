"""Behind the scripts that run a module of the project: `run_module.py SCRIPT MODULE ARGUMENT…`."""

from __future__ import annotations

import sys

from environment import ROOT, become

if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv[3:]):
        # The module needs the environment, and help must not wait for an installation. See scripts/tools/help_texts.py.
        print(
            (ROOT / "scripts" / "help" / f"{sys.argv[1].removeprefix('scripts/')}.txt").read_text("utf-8"),
            end="",
        )
        sys.exit(0)
    become(sys.argv[1], sys.argv[2], sys.argv[3:])
