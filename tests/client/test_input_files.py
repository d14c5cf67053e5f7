"""A command refuses a file above the cluster's limit, without reading all of it."""

import tracemalloc
from pathlib import Path

import pytest

from deskraft.api.imports.jobs.runner import MAX_JOB_FILE_BYTES
from deskraft.client.cli import input_files
from deskraft.statemachine.limits import MAX_LARGE_PICTURE_BYTES, MAX_PICTURE_BYTES
from tests.client.support.shell import Shell

FILE_BYTES = 4 * MAX_JOB_FILE_BYTES


def sparse_file(folder: Path, size_bytes: int) -> Path:
    with (folder / "upload").open("wb") as file:
        file.truncate(size_bytes)
    return folder / "upload"


@pytest.mark.parametrize(
    ("command", "limit"),
    [
        ("import people", "64 MiB"),
        ("space closures hq", "64 MiB"),
        ("space picture --units 16 hq", "4 MiB"),
        ("organisation --logo", "192 KiB"),
    ],
)
def test_large_file_is_refused_before_it_is_loaded(command: str, limit: str, tmp_path: Path) -> None:
    file = sparse_file(tmp_path, FILE_BYTES)
    tracemalloc.start()
    try:
        result = Shell(tmp_path, "http://127.0.0.1:9")(*command.split(), str(file))
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert (result.exit_code, f"limit of {limit}" in result.stderr) == (1, True), result.output
    assert peak_bytes < FILE_BYTES / 2


@pytest.mark.parametrize(
    ("read", "limit_bytes"),
    [
        (input_files.read_table, MAX_JOB_FILE_BYTES),
        (input_files.read_plan, MAX_LARGE_PICTURE_BYTES),
        (input_files.read_logo, MAX_PICTURE_BYTES),
    ],
)
def test_file_at_the_limit_of_the_server_is_read(read, limit_bytes: int, tmp_path: Path) -> None:
    assert len(read(sparse_file(tmp_path, limit_bytes))) == limit_bytes
