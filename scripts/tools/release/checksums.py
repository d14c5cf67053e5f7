"""Maintains the checksums of the recorded fixtures.

`python -m scripts.tools.release.checksums` adds the checksums of new files and never changes an existing checksum.
"""

from collections.abc import Collection
from hashlib import sha256
from pathlib import Path

from scripts.tools.release.fixtures import KEPT

NAME = "SHA256SUMS"  # This file has the format of sha256sum's output.


def listed(root: Path = KEPT) -> dict[str, str]:
    """Return the recorded checksum of each fixture file, by path."""
    lines = (root / NAME).read_text(encoding="utf-8").splitlines()
    return {name: checksum for checksum, name in (line.split("  ", 1) for line in lines)}


def found(root: Path = KEPT) -> dict[str, str]:
    """Compute the current checksum of each file in the releases' fixture directories, by path."""
    files = (path for path in root.glob("*/**/*") if path.is_file() and "__pycache__" not in path.parts)
    return {path.relative_to(root).as_posix(): sha256(path.read_bytes()).hexdigest() for path in files}


def add_new(root: Path = KEPT, *, replacing: str = "", dropped: Collection[str] = ()) -> None:
    """Add the checksums of unlisted files, and remove those of the `dropped` files.

    `replacing` names an untagged, re-recorded release whose old checksums are discarded.
    """
    before = {
        name: checksum
        for name, checksum in listed(root).items()
        if Path(name).parts[0] != replacing and name not in dropped
    }
    lines = (f"{checksum}  {name}\n" for name, checksum in sorted((found(root) | before).items()))
    (root / NAME).write_text("".join(lines), encoding="utf-8")


if __name__ == "__main__":
    add_new()
