"""The child process that parses an import job's file, so that the node's GIL stays free and the memory is returned to the OS afterwards.

Standard input carries a `Task` followed by the file. Standard output carries `Progress` and `Batch` messages, followed by
`Parsed` or `Unreadable`. Each message is length-prefixed msgpack. If the node exits, the process exits at its next write.
"""

import sys
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from itertools import batched
from typing import IO, Literal

from msgspec import Struct, msgpack

from deskraft.api.imports.reader.columns import Header
from deskraft.api.imports.reader.delimited import Record
from deskraft.api.imports.reader.errors import LineError, too_many_rows
from deskraft.api.imports.reader.omissions import Omissions
from deskraft.api.imports.reader.opening import open_table
from deskraft.api.imports.reader.sandbox import limit_memory
from deskraft.api.imports.reader.table import Options, Row, Table
from deskraft.api.imports.reader.times import Order
from deskraft.api.imports.reader.workbook_size import sheet_too_large
from deskraft.statemachine.limits import MAX_IMPORTED
from deskraft.wire.names import name_key
from deskraft.wire.problems import LineView, ReadingView

PROGRESS_ROWS = 1_000  # The number of rows between two `Progress` messages.
# Memory for parsing an import job's file. Exceeding it causes the line error sheet-too-large.
MAX_JOB_MEMORY_BYTES = 1024 * 1024 * 1024
_LENGTH_BYTES = 4


class Task(Struct):
    """The parsing options sent to the worker. If `one_space` is true, all rows belong to one space regardless of their space column."""

    what: Literal["people", "seats", "bookings"]
    options: Options
    one_space: bool
    batch_rows: int
    max_rows: int
    max_unpacked_bytes: int


class Progress(Struct, tag=True):
    """A worker message with the approximate number of rows parsed so far."""

    done: int
    total: int


class Cells(Struct, array_like=True, gc=False):
    """The serialisable fields of a `Row`: everything except its `Table` reference."""

    line: int
    cells: dict[str, str]
    role: str
    fault: LineView | None
    metadata: dict[str, str]
    ignored: dict[int, str]


class Batch(Struct, tag=True):
    """A worker message with rows that must be validated together, as an encoded list of `Cells`."""

    rows: bytes


class Parsed(Struct, tag=True):
    """The worker's final message on success: the results of `Table.scan`."""

    row_count: int
    reading: ReadingView
    header: Header
    possible_orders: list[Order]
    mixed_fields: frozenset[str]
    warnings: list[LineView]
    omissions: Omissions


class Unreadable(Struct, tag=True):
    """The worker's final message on failure: the errors that make the whole file unreadable."""

    errors: list[LineView]
    reading: ReadingView | None


WorkerMessage = Progress | Batch | Parsed | Unreadable


def send(pipe: IO[bytes], message: WorkerMessage | Task) -> None:
    """Write one length-prefixed msgpack message to the pipe and flush it."""
    data = msgpack.encode(message)
    pipe.write(len(data).to_bytes(_LENGTH_BYTES) + data)
    pipe.flush()


def receive(pipe: IO[bytes]) -> bytes:
    """Read the next length-prefixed message without decoding it. Return empty bytes at end of file."""
    return pipe.read(int.from_bytes(pipe.read(_LENGTH_BYTES)))


def parse(task: Task, data: bytes, emit: Callable[[WorkerMessage], None]) -> None:
    """Parse the file and pass each resulting worker message to `emit`."""
    table = None
    try:
        table = open_table(data, task.what, task.options, task.max_unpacked_bytes)
        expected = table.least_rows()
        if expected > task.max_rows:
            raise too_many_rows(1, task.max_rows, "split it")
        _scan(table, task.max_rows, lambda rows: emit(Progress(min(rows, expected) // 2, expected)))
        done = 0
        for rows in _batches(task, table.rows()):
            emit(Batch(msgpack.encode([_cells_of(row) for row in rows])))
            done += len(rows)
            if done % PROGRESS_ROWS < len(rows):
                emit(Progress((table.row_count + done) // 2, table.row_count))
    except LineError as error:
        emit(Unreadable(table.refusal(error), table.reading()) if table else Unreadable([error.view()], None))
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
    return Cells(
        row.line, row.cells, row.role, row.fault.view() if row.fault else None, row.metadata, row.ignored
    )


def _scan(table: Table, max_rows: int, progress: Callable[[int], None]) -> None:
    records = table.records

    def counted() -> Iterator[Record]:
        for number, record in enumerate(records()):
            if number % PROGRESS_ROWS == 0:
                progress(number)
            yield record

    table.records = counted
    table.scan(max_rows)
    # For a workbook, `scan` has replaced `records` with its cached rows, which must be kept.
    if table.records is counted:
        table.records = records


def _batches(task: Task, rows: Iterator[Row]) -> Iterator[list[Row]]:
    """Split the rows into batches. Each space's seats form one batch. Raises `LineError`."""
    if task.what == "seats":
        return iter(_groups(rows, lambda row: "" if task.one_space else name_key(row.get("space"))))
    return map(list, batched(rows, task.batch_rows, strict=False))


def _groups(rows: Iterator[Row], key: Callable[[Row], str]) -> Iterable[list[Row]]:
    groups: dict[str, list[Row]] = {}
    for row in rows:
        group = groups.setdefault(key(row), [])
        group.append(row)
        if len(group) > MAX_IMPORTED:
            detail = f"one space can have at most {MAX_IMPORTED} rows"
            raise LineError(row.line, "too-many-rows-of-one", detail, str(MAX_IMPORTED))
    return groups.values()


def main() -> None:
    """Read one task and its file from standard input, and write the results to standard output."""
    task = msgpack.decode(receive(sys.stdin.buffer), type=Task)
    import openpyxl  # noqa: F401 - import before limiting memory: numpy reserves a lot of address space

    limit_memory(MAX_JOB_MEMORY_BYTES)
    with suppress(MemoryError):
        parse(task, sys.stdin.buffer.read(), lambda message: send(sys.stdout.buffer, message))
        return
    send(sys.stdout.buffer, Unreadable([sheet_too_large().view()], None))


if __name__ == "__main__":
    try:
        main()
    except BrokenPipeError, KeyboardInterrupt:  # The parent node has exited or is shutting down.
        sys.exit(1)
