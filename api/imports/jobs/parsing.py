"""Runs the `worker` process on a file and keeps the returned rows in encoded form."""

import asyncio
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from msgspec import DecodeError, msgpack

from deskraft.api.core.problems import ApiError
from deskraft.api.imports.jobs import worker
from deskraft.api.imports.reader.errors import LineError
from deskraft.api.imports.reader.table import Row, Table
from deskraft.api.imports.reader.times import DateOrder
from deskraft.daemon_threads import on_daemon_thread
from deskraft.wire.problems import LineView, ReadingView

MAX_PARSING_SECONDS = 600  # An import job stops if parsing its file takes longer than this.

_decode_message = msgpack.Decoder(worker.WorkerMessage).decode
_decode_cells = msgpack.Decoder(list[worker.Cells]).decode


@dataclass
class ParsedFile:
    """The encoded rows of a parsed file. `table` holds the header and settings that the rows refer to, but no records."""

    table: Table
    reading: ReadingView
    encoded: list[bytes]

    def batches(self) -> Iterator[list[Row]]:
        """Yield the rows in batches, decoding each batch on demand."""
        for data in self.encoded:
            yield [
                Row(
                    cells.line,
                    cells.cells,
                    self.table,
                    cells.role,
                    _error(cells.fault) if cells.fault else None,
                    cells.metadata,
                    cells.ignored,
                )
                for cells in _decode_cells(data)
            ]


async def parse(
    task: worker.Task, chunks: list[bytes], progress: Callable[[int, int], None]
) -> ParsedFile | worker.Unreadable:
    """Parse the file in a worker process and clear `chunks`. `progress` is called from another thread. Raises `ApiError` if the
    process fails.
    """
    # Use `Popen` because it calls vfork. The event loop's subprocess API would fork and copy the page tables of the whole state.
    process = subprocess.Popen(  # noqa: S603, ASYNC220 - our own module
        [sys.executable, "-P", "-m", worker.__name__], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    )
    exchange = on_daemon_thread(partial(_talk, process, task, chunks, progress))
    try:
        async with asyncio.timeout(MAX_PARSING_SECONDS):
            return await exchange
    except (OSError, DecodeError) as error:  # OSError includes TimeoutError.
        detail = "The file could not be read within the node's time and memory limits. Split it, or save it as CSV."
        raise ApiError("internal", detail) from error
    finally:
        process.kill()


def _talk(
    process: subprocess.Popen[bytes],
    task: worker.Task,
    chunks: list[bytes],
    progress: Callable[[int, int], None],
) -> ParsedFile | worker.Unreadable:
    assert process.stdin is not None
    assert process.stdout is not None
    with process:
        # If the worker exits early, ignore the broken pipe here; `collect` detects the truncated output.
        with suppress(BrokenPipeError), process.stdin:
            worker.send(process.stdin, task)
            process.stdin.writelines(chunks)
        chunks.clear()
        return collect(task, partial(worker.receive, process.stdout), progress)


def collect(
    task: worker.Task, receive: Callable[[], bytes], progress: Callable[[int, int], None]
) -> ParsedFile | worker.Unreadable:
    """Read the worker's messages until the final `Parsed` or `Unreadable`. Raises DecodeError if the output is truncated."""
    encoded = []
    while True:
        match message := _decode_message(receive()):
            case worker.Progress():
                progress(message.done, message.total)
            case worker.Batch():
                encoded.append(message.rows)
            case worker.Parsed():
                table = Table(
                    task.what, task.options, message.header, lambda: iter(()), row_count=message.row_count,
                    date_order=DateOrder(task.options.date_order, message.possible_orders), mixed_fields=message.mixed_fields,
                    warnings=message.warnings, omissions=message.omissions,
                )  # fmt: skip
                return ParsedFile(table, message.reading, encoded)
            case worker.Unreadable():
                return message


def _error(fault: LineView) -> LineError:
    return LineError(fault.line, fault.code, fault.detail, fault.value, fault.column).asking(
        fault.question, *fault.choices
    )
