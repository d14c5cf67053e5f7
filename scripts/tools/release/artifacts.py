"""Builds the published files of a release: wheel, Debian package, bill of materials, audit report, and their signed checksums."""

import hashlib
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from scripts.tools.cluster.cluster import ROOT
from scripts.tools.release import debian, wheel
from scripts.tools.release.debian import run

TOOLS = {
    "pip-audit": "pip-audit==2.10.1",
    "cyclonedx-py": "cyclonedx-bom==7.5.0",
    "kubernetes-validate": "kubernetes-validate==1.37.0",
}
PINNED = debian.REQUIREMENTS / "package.txt"


class ArtifactError(Exception):
    """The release artifacts could not be built. The message suggests a remedy."""


def tool(name: str) -> Path:
    """Return the path of a program from `TOOLS`, installing it on first use into its own virtual environment under `build`."""
    folder = ROOT / "build/tools" / TOOLS[name].replace("==", "-")
    if not (folder / "bin" / name).exists():
        run(sys.executable, "-m", "venv", "--without-pip", folder)
        run(
            sys.executable,
            "-m",
            "pip",
            "--python",
            folder / "bin/python",
            "install",
            "--no-compile",
            TOOLS[name],
        )
    return folder / "bin" / name


def make(folder: Path, key: Path, *, audited: bool = True) -> None:
    """Build all artifacts in the empty `folder` and sign them with the minisign key. On failure, raise `ArtifactError` and sign nothing."""
    if folder.exists() and (not folder.is_dir() or any(folder.iterdir())):
        raise ArtifactError(f"{folder} is not an empty folder: name a new one")
    if not key.is_file():
        raise ArtifactError(f"there is no key {key}: minisign -G makes one")
    if missing := [name for name in ("dpkg-deb", "minisign") if not shutil.which(name)]:
        raise ArtifactError(f"install {' and '.join(missing)} first")
    try:
        folder.mkdir(parents=True, exist_ok=True)
        if audited:
            audit(PINNED, folder / "audit.json")
        run(
            tool("cyclonedx-py"),
            "requirements",
            f"--pyproject={ROOT}/pyproject.toml",
            "--output-reproducible",
            f"--output-file={folder}/sbom.json",
            PINNED,
        )
        packages(folder)
        sign(folder, key)
    except (subprocess.CalledProcessError, OSError) as error:
        raise ArtifactError(str(error)) from error


def audit(requirements: Path, report: Path) -> None:
    """Run pip-audit. Raise `ArtifactError` unless it checked every package and found no known vulnerability."""
    options = ["--strict", "--disable-pip", "--require-hashes", "--format=json", f"--output={report}"]
    if subprocess.run([tool("pip-audit"), *options, "--requirement", requirements], check=False).returncode:
        raise ArtifactError(
            f"pip-audit failed. For a vulnerability see {report}, and run ./scripts/lock --upgrade-package NAME; "
            "where its database cannot be reached, --no-audit leaves it out"
        )


def packages(folder: Path, *, fast: bool = False, python: Path = Path(sys.executable)) -> None:
    """Build the wheel and the Debian package from the working tree into `folder`."""
    with tempfile.TemporaryDirectory(prefix="deskraft-wheel-") as temporary:
        built = wheel.build(Path(temporary))
        shutil.copy(built, folder)
        debian.build(built, folder, python, fast=fast)


def sign(folder: Path, key: Path) -> None:
    """Write CHECKSUMS in sha256sum format, and its signature CHECKSUMS.minisig. minisign prompts for the key's password."""
    lines = [
        f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in sorted(folder.iterdir())
    ]
    (folder / "CHECKSUMS").write_text("".join(lines), encoding="utf-8")
    subprocess.run(["minisign", "-S", "-s", key, "-m", folder / "CHECKSUMS"], check=True)
