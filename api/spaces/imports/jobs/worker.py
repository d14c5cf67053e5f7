"""The process that parses a job's file, so that the node's interpreter lock stays free and the memory is returned afterwards.

Standard input has a `Task` and then the file. Standard output has `Progress` and `Batch` messages, and last `Parsed` or `Unreadable`.
Each message is msgpack behind its length. The process ends with its node, at the next write.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import islice
from typing import IO, Literal

from msgspec import Struct, msgpack

from deskraft.api.auth.login_names import canonical_login
from deskraft.api.core.problems import ApiError
from deskraft.api.spaces.imports.reader.columns import Header
from deskraft.api.spaces.imports.reader.delimited import Record
from deskraft.api.spaces.imports.reader.errors import LineError, too_many_rows
from deskraft.api.spaces.imports.reader.omissions import Omissions
from deskraft.api.spaces.imports.reader.opening import open_table
from deskraft.api.spaces.imports.reader.sandbox import limit_memory
from deskraft.api.spaces.imports.reader.table import Options, Row, Table
from deskraft.api.spaces.imports.reader.times import Order
from deskraft.api.spaces.imports.reader.workbook_size import sheet_too_large
from deskraft.statemachine.limits import MAX_IMPORTED
from deskraft.wire.names import name_key
from deskraft.wire.problems import LineView, ReadingView

PROGRESS_ROWS = 1_000  # between two messages
# to parse the file of an import job: the line error sheet-too-large
MAX_JOB_MEMORY_BYTES = 1024 * 1024 * 1024
_LENGTH_BYTES = 4


class Task(Struct):
    """How to read the file. `one_space`: all rows are of the same space, whatever they say."""

    what: Literal["people", "seats", "bookings"]
    options: Options
    one_space: bool
    batch_rows: int
    max_rows: int
    max_unpacked_bytes: int


class Progress(Struct, tag=True):
    """About so many of the rows are read."""

    done: int
    total: int


class Cells(Struct, array_like=True, gc=False):
    """A `Row` without its table."""

    line: int
    cells: dict[str, str]
    role: str
    fault: LineView | None
    metadata: dict[str, str]


class Batch(Struct, tag=True):
    """Rows that are validated together: an encoded list of `Cells`."""

    rows: bytes


class Parsed(Struct, tag=True):
    """What a `Table` knows after its scan."""

    row_count: int
    reading: ReadingView
    header: Header
    possible_orders: list[Order]
    mixed_fields: frozenset[str]
    warnings: list[LineView]
    omissions: Omissions


class Unreadable(Struct, tag=True):
    """The file cannot be read as a whole."""

    error: LineView
    reading: ReadingView | None


WorkerMessage = Progress | Batch | Parsed | Unreadable


def send(pipe: IO[bytes], message: WorkerMessage | Task) -> None:
    """Write one message."""
    data = msgpack.encode(message)
    pipe.write(len(data).to_bytes(_LENGTH_BYTES) + data)
    pipe.flush()


def receive(pipe: IO[bytes]) -> bytes:
    """The next message, still encoded; empty at the end."""
    return pipe.read(int.from_bytes(pipe.read(_LENGTH_BYTES)))


def parse(task: Task, data: bytes, emit: Callable[[WorkerMessage], None]) -> None:
    """Read a file, and pass on the messages."""
    table = None
    try:
        table = open_table(data, task.what, task.options, task.max_unpacked_bytes)
        expected = table.least_rows()
        if expected > task.max_rows:
            raise too_many_rows(1, task.max_rows, has_jobs=False)
        _scan(table, task.max_rows, lambda rows: emit(Progress(min(rows, expected) // 2, expected)))
        done = 0
        for rows in _batches(task, table.rows()):
            emit(Batch(msgpack.encode([_cells_of(row) for row in rows])))
            done += len(rows)
            if done % PROGRESS_ROWS < len(rows):
                emit(Progress((table.row_count + done) // 2, table.row_count))
    except LineError as error:
        emit(Unreadable(error.view(), table.reading() if table else None))
    else:
        record = table.header.record
        header = Header(record._replace(cells=list(map(str, record.cells))), table.header.fields)
        emit(
            Parsed(
                table.row_count,
                table.reading(),
                header,
                table.date_order.possible,
                table.mixed_fields,
                table.warnings,
                table.omissions,
            )
        )


def _cells_of(row: Row) -> Cells:
    return Cells(row.line, row.cells, row.role, row.fault.view() if row.fault else None, row.metadata)


def _scan(table: Table, max_rows: int, progress: Callable[[int], None]) -> None:
    records = table.records

    def counted() -> Iterator[Record]:
        for number, record in enumerate(records()):
            if number % PROGRESS_ROWS == 0:
                progress(number)
            yield record

    table.records = counted
    table.scan(max_rows)
    if table.records is counted:  # a workbook's table keeps its records instead
        table.records = records


def _batches(task: Task, rows: Iterator[Row]) -> Iterator[list[Row]]:
    """The rows of one person stay together, and the seats of one space have a batch of their own. Raises `LineError`."""
    if task.what == "bookings":
        yield from iter(lambda: list(islice(rows, task.batch_rows)), [])
    elif task.what == "seats":
        yield from _groups(rows, lambda row: "" if task.one_space else name_key(row.get("space")))
    else:
        batch: list[Row] = []
        for group in _groups(rows, _login_key):
            batch += group
            if len(batch) >= task.batch_rows:
                yield batch
                batch = []
        yield batch


def _groups(rows: Iterator[Row], key: Callable[[Row], str]) -> Iterable[list[Row]]:
    groups: dict[str, list[Row]] = {}
    for row in rows:
        group = groups.setdefault(key(row), [])
        group.append(row)
        if len(group) > MAX_IMPORTED:
            detail = f"one space or person can have at most {MAX_IMPORTED} rows"
            raise LineError(row.line, "too-many-rows-of-one", detail, str(MAX_IMPORTED))
    return groups.values()


def _login_key(row: Row) -> str:
    try:
        return canonical_login(row.get("login"))[1]
    except ApiError:
        return f" {row.get('email').lower() or row.line}"  # no login has a space


def main() -> None:
    """Serve one task."""
    task = msgpack.decode(receive(sys.stdin.buffer), type=Task)
    import openpyxl  # noqa: F401 - with numpy it reserves much address space, which must not count

    limit_memory(MAX_JOB_MEMORY_BYTES)
    with suppress(MemoryError):
        parse(task, sys.stdin.buffer.read(), lambda message: send(sys.stdout.buffer, message))
        return
    send(sys.stdout.buffer, Unreadable(sheet_too_large().view(), None))


if __name__ == "__main__":
    try:
        main()
    except (BrokenPipeError, KeyboardInterrupt):  # the node has gone, or is going
        sys.exit(1)
