"""Runs the README's test command under the conditions of somebody else's machine.

The first tier runs as an ordinary user, in an export without `.git`, with no git on the PATH, with the clock years ahead and in a
far time zone. The exit status is that of `./scripts/test`, or 2 if these conditions cannot be set up.
"""

import os
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from pathlib import Path

from scripts.tools.product import ROOT
from scripts.tools.release.wheel import copy_source

# Root's own Python may lie in a folder that other users cannot read.
SYSTEM_PROGRAMS = ("/usr/local/bin", "/usr/bin", "/bin")
PYTHON = f"python{sysconfig.get_python_version()}"
AS_ORDINARY_USER = ROOT / ".ci" / "as-ordinary-user"
TIME_ZONE = "Pacific/Kiritimati"  # UTC+14, where the date differs from UTC's for most of the day.
YEARS_AHEAD = 9
FAKE_CLOCK = {
    "NO_FAKE_STAT": "1",
    "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    "FAKETIME_FORCE_MONOTONIC_FIX": "0",  # See `scripts/tools/chaos/faults/testbed.py`.
}
# libfaketime 0.9.10 shifts the deadline of clock_nanosleep, so Python's time.sleep fails. This .pth line makes it use select.
SLEEP_BY_SELECT = "import select, time; time.sleep = lambda seconds, wait=select.select: wait([], [], [], seconds) and None\n"
INSTALL = "import sys; sys.path.insert(0, 'deskraft/scripts'); import programs; programs.install([])"


def link_programs_except_git(folder: Path) -> None:
    """Fill `folder` with links to the system's programs."""
    folder.mkdir()
    for directory in filter(os.path.isdir, SYSTEM_PROGRAMS):
        for program in Path(directory).iterdir():
            link = folder / program.name
            if not program.name.startswith("git") and not link.is_symlink():
                link.symlink_to(program)


def environment_of(home: Path) -> dict[str, str]:
    """Return the user's environment. It keeps the settings with which pip and npm reach their registries."""
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("DESKRAFT_", "PYTHON", "XDG_"))
    }
    return inherited | {"HOME": str(home), "PATH": str(home / "bin"), "TZ": TIME_ZONE}


def run_first_tier(home: Path) -> int:
    """Export the working tree into `home`, and run its first tier there."""
    export = copy_source(home / "deskraft")
    link_programs_except_git(home / "bin")
    environment = environment_of(home)
    as_user = [str(AS_ORDINARY_USER), str(home)]
    # The installation needs the real clock, because the registries' certificates expire.
    installation = subprocess.run([*as_user, PYTHON, "-c", INSTALL], env=environment, check=False)
    if installation.returncode:
        print(f"The installation for an ordinary user failed. It needs {PYTHON} and npm in {SYSTEM_PROGRAMS}")
        return 2
    (packages,) = export.glob(".venv/lib/python*/site-packages")
    (packages / "sleep_by_select.pth").write_text(SLEEP_BY_SELECT)
    environment["PATH"] = f"{export}/.venv/bin:{environment['PATH']}"
    command = [*as_user, "faketime", "-m", "-f", f"+{YEARS_AHEAD}y", "deskraft/scripts/test"]
    return subprocess.run(command, env=environment | FAKE_CLOCK, check=False).returncode


def main() -> int:
    if shutil.which("faketime") is None:
        print("faketime is missing. On Debian and Ubuntu: sudo apt-get install faketime")
        return 2
    with tempfile.TemporaryDirectory(prefix="stock-") as home:
        return run_first_tier(Path(home))


if __name__ == "__main__":
    sys.exit(main())
