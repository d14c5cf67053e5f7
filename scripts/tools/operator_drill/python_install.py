"""Gives the drill's hosts the Python of the runbook, and builds their package with it."""

import shutil
import ssl
import sys
from contextlib import ExitStack
from pathlib import Path

from scripts.tools.operator_drill.hosts import APART, CLEAN, SERVER, run
from scripts.tools.operator_drill.runbook_runner import blocks_of

PREFIX = Path("/opt/python3.15")
PYTHON = PREFIX / "bin/python3.15"
NEWEST = "/root/newest-python"  # On each host, this file has the version that an update must reach.
_SETTINGS = SERVER / "root/.condarc"
_BUILD = """
import sys
from pathlib import Path
from scripts.tools.release import artifacts
artifacts.packages(Path(sys.argv[1]), fast=True, python=Path(sys.argv[2]))
"""


def install() -> None:
    """Follow the runbook in the hosts' root file system, unless that is done.

    The hosts have no network. So they go back to the first patch release, and update from their cache.
    """
    if _SETTINGS.exists():
        return
    run("install", shutil.which("micromamba") or "micromamba", SERVER / "usr/local/bin")
    trust = []
    # Make micromamba trust the same certificate authorities as this machine.
    if authorities := ssl.get_default_verify_paths().cafile:
        shutil.copy(authorities, SERVER / "run/ca.pem")
        trust = ["MAMBA_SSL_VERIFY=/run/ca.pem"]
    script = f"""
        mount -t proc proc /proc
        {blocks_of("python")[0]}
        test -e {NEWEST} || python3.15 --version > {NEWEST}
        micromamba install --yes --prefix {PREFIX} --override-channels --channel conda-forge python=3.15.0
    """
    run(*APART, "chroot", SERVER, *CLEAN, *trust, "sh", "-ec", script)
    _SETTINGS.write_text("offline: true\n")


def build_packages(folder: Path) -> None:
    """Build the wheel and the Debian package into `folder`. Only that process sees the hosts' Python."""
    with ExitStack() as cleanup:
        if not PREFIX.exists():
            PREFIX.mkdir()
            cleanup.callback(PREFIX.rmdir)
        mounted = ("sh", "-ec", f'mount --bind "$0{PREFIX}" {PREFIX}; exec "$@"', SERVER)
        run("unshare", "--mount", *mounted, sys.executable, "-c", _BUILD, folder, PYTHON)
