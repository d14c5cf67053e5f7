"""Reads the files that commands upload, without loading one that the cluster would refuse for its size."""

from pathlib import Path

import click

from deskraft.client.cli import context

# These repeat the server's limits, which the client cannot import.
MAX_TABLE_BYTES = 64 << 20
MAX_PLAN_BYTES = 4 << 20
MAX_LOGO_BYTES = 192 << 10


def read_table(file: Path) -> bytes:
    """Return a table's raw bytes, which the server decodes."""
    return _read(file, MAX_TABLE_BYTES, "split it")


def read_plan(file: Path) -> bytes:
    """Return the image of a floor plan."""
    return _read(file, MAX_PLAN_BYTES, "the web page can make it smaller")


def read_logo(file: Path) -> bytes:
    """Return the image of a logo."""
    return _read(file, MAX_LOGO_BYTES, "the web page can make it smaller")


def _read(file: Path, limit_bytes: int, remedy: str) -> bytes:
    """Return the file's content, or end the command. A pipe states no size, so the read itself is limited."""
    try:
        with file.open("rb") as stream:
            content = stream.read(limit_bytes + 1)
    except OSError as error:
        context.fail(f"{file}: cannot be read: {error.strerror}")
    if len(content) > limit_bytes:
        limit = f"{limit_bytes >> 20} MiB" if limit_bytes >> 20 else f"{limit_bytes >> 10} KiB"
        raise click.ClickException(f"{file} is larger than the limit of {limit}; {remedy}")
    return content
