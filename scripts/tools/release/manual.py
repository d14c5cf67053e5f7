"""Records the user documents of a release. They define which programs the next release must keep working."""

from pathlib import Path

from scripts.tools.release import fixtures

FOLDERS = ("user", "integrating", "operating", "reference")


def record(source: Path, folder: Path) -> None:
    """Write the user documents of the source tree into a release's fixture directory."""
    pages = [source / "README.md"]
    for name in FOLDERS:
        pages += sorted((source / "docs" / name).rglob("*.md"))
    texts = {page.relative_to(source).as_posix(): page.read_text(encoding="utf-8") for page in pages}
    (folder / fixtures.MANUAL).write_bytes(fixtures.packed(texts))


def of_last_release() -> dict[str, str]:
    """Return the text of each of the last release's user documents, by path."""
    return fixtures.unpacked(fixtures.releases()[-1] / fixtures.MANUAL, dict[str, str])
