"""The checksums of the recorded fixtures. `python -m scripts.tools.release.checksums` lists new files and never changes a listed one."""

from __future__ import annotations

from hashlib import sha256
from pathlib import Path

from scripts.tools.release.kept import KEPT

NAME = "SHA256SUMS"  # in the format of sha256sum


def listed(root: Path = KEPT) -> dict[str, str]:
    """The recorded checksum of each file."""
    lines = (root / NAME).read_text(encoding="utf-8").splitlines()
    return {name: checksum for checksum, name in (line.split("  ", 1) for line in lines)}


def found(root: Path = KEPT) -> dict[str, str]:
    """The checksum of each file in the releases' folders, as it is now."""
    files = (path for path in root.glob("*/**/*") if path.is_file() and "__pycache__" not in path.parts)
    return {path.relative_to(root).as_posix(): sha256(path.read_bytes()).hexdigest() for path in files}


def add_new(root: Path = KEPT, *, replacing: str = "") -> None:
    """List the files that are not listed yet. `replacing` names a release that is recorded again, before it has been tagged."""
    before = {name: checksum for name, checksum in listed(root).items() if Path(name).parts[0] != replacing}
    lines = (f"{checksum}  {name}\n" for name, checksum in sorted((found(root) | before).items()))
    (root / NAME).write_text("".join(lines), encoding="utf-8")


if __name__ == "__main__":
    add_new()
