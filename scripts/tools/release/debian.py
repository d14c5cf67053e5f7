"""Builds the Debian package: the wheel and its pinned dependencies in /opt/deskraft.

The package targets the distribution, architecture and Python of the machine that builds it.
"""

import os
import platform
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from string import Template

from scripts.tools.cluster.cluster import ROOT

DEPLOY = ROOT / "deploy"
REQUIREMENTS = ROOT / "scripts" / "requirements"


def run(*words: str | Path) -> str:
    """Run a command and return its output. Raise CalledProcessError on failure.

    PYTHON* variables are removed, so the command neither imports the working tree nor inherits our bytecode settings.
    """
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    return subprocess.run(
        words, env=environment, umask=0o022, check=True, text=True, stdout=subprocess.PIPE
    ).stdout.strip()


def build(wheel: Path, folder: Path, python: Path, *, fast: bool = False) -> Path:
    """Build the package for this Python in `folder`, and return its path. Raise CalledProcessError on failure.

    `fast` uses minimal compression.
    """
    python = python.resolve()
    version, architecture = wheel.name.split("-")[1], run("dpkg", "--print-architecture")
    version = version.replace(".dev", "~dev")  # dpkg sorts a version with a tilde before the final release.
    package = folder / f"deskraft_{version}_{architecture}.deb"
    with tempfile.TemporaryDirectory(prefix="deskraft-deb-") as temporary:
        root = Path(temporary)
        _environment(root / "opt/deskraft", python, wheel)
        for source, target in (
            ("deploy/systemd/deskraft@.service", "lib/systemd/system/deskraft@.service"),
            ("deploy/runbook.sh", "usr/share/deskraft/runbook.sh"),
            ("LICENSE", "usr/share/doc/deskraft/copyright"),
        ):
            run("install", "-D", "--mode=644", ROOT / source, root / target)
        for name in ("ansible", "firewall", "grafana", "prometheus", "proxy"):
            shutil.copytree(DEPLOY / name, root / "usr/share/deskraft" / name)
        (root / "usr/bin").mkdir()
        (root / "usr/bin/deskraft").symlink_to("/opt/deskraft/bin/deskraft")
        control = Path(shutil.copytree(DEPLOY / "debian", root / "DEBIAN")) / "control"
        text = Template(control.read_text(encoding="utf-8")).substitute(
            version=version,
            architecture=architecture,
            libc=platform.libc_ver()[1],
            size_kib=run("du", "-sk", root).split()[0],
        )
        control.write_text(text, encoding="utf-8")
        preinst = control.with_name("preinst")
        preinst.write_text(preinst.read_text().replace("@PYTHON@", str(python)))
        run("chmod", "-R", "u+w,go-w,a+rX", root)
        run("dpkg-deb", "--root-owner-group", "-Zzstd", "-z1" if fast else "-z9", "--build", root, package)
    return package


def remove_scripts(folder: Path) -> None:
    """Delete the installed scripts and their bytecode, because they contain the build directory's path."""
    for path in folder.iterdir():
        if path.name == "__pycache__":
            shutil.rmtree(path)
        elif not path.is_symlink():
            path.unlink()


def _environment(folder: Path, python: Path, wheel: Path) -> None:
    """Create a virtual environment with the wheel in `folder`, prepared to run from /opt/deskraft."""
    run(python, "-m", "venv", "--without-pip", folder)
    pip = (sys.executable, "-I", "-m", "pip", "--python", str(folder / "bin/python"))
    for name in ("build.txt", "package.txt"):
        run(*pip, "install", "--require-hashes", "--no-build-isolation", "--requirement", REQUIREMENTS / name)
    run(*pip, "install", "--no-deps", "--no-index", wheel)
    run(*pip, "uninstall", "--yes", "pip", "setuptools")
    remove_scripts(folder / "bin")
    command = folder / "bin/deskraft"
    command.write_text(
        "#!/opt/deskraft/bin/python -IB\nfrom deskraft.console import main\nmain()\n", encoding="utf-8"
    )
    command.chmod(0o755)
