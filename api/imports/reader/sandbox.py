"""Reads a workbook in a child process with memory and time limits, so that no file can exhaust the node's resources.

The child reads the file from standard input and writes a msgpack `_Result` to standard output. It imports few modules so that
it starts quickly.
"""

import os
import resource
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from msgspec import DecodeError, Struct, msgpack

from deskraft.api.imports.reader.delimited import Record
from deskraft.api.imports.reader.errors import LineError, too_many_rows
from deskraft.api.imports.reader.workbook import MAX_UNPACKED_BYTES, Cell, Workbook, open_archive
from deskraft.api.imports.reader.workbook_size import sheet_too_large

# Memory for parsing a workbook within one request. Exceeding it causes the line error sheet-too-large.
MAX_WORKBOOK_MEMORY_BYTES = 256 * 1024 * 1024
# Time for parsing a workbook within one request. Exceeding it causes the line error workbook-too-large.
MAX_WORKBOOK_SECONDS = 10
_SPARE_ROWS = 200  # Extra rows allowed for titles, repeated headers and separator lines.
_STARTED = b"\xc1"  # The child's first output, once its imports have succeeded. No msgpack value begins so.

_EncodedCell = str | tuple[str, bool, str, str, int, bool]


class _Sheet(Struct):
    rows: list[tuple[int, list[_EncodedCell]]] = []
    hidden_rows: set[int] = set()
    struck_rows: set[int] = set()
    is_truncated: bool = False


class _Result(Struct):
    sheets: dict[str, _Sheet] = {}
    hidden_sheets: list[str] = []
    error: tuple[int, str, str, str] | None = None


class SandboxedWorkbook:
    """A `Workbook` replacement that parses up to `max_rows` rows per sheet in a child process. The constructor blocks until the
    child exits, and raises `LineError`.
    """

    def __init__(self, data: bytes, max_rows: int, advice: str) -> None:
        # Check the size first, which rejects most bad files without starting a process.
        open_archive(data, MAX_UNPACKED_BYTES).close()
        command = [
            sys.executable,
            "-P",
            "-m",
            __name__,
            str(max_rows + _SPARE_ROWS),
            str(MAX_WORKBOOK_MEMORY_BYTES),
        ]
        try:
            child = subprocess.run(  # noqa: S603 - our own module
                command, input=data, stdout=subprocess.PIPE, timeout=MAX_WORKBOOK_SECONDS, check=True
            )
            result = msgpack.decode(child.stdout.removeprefix(_STARTED), type=_Result)
        except subprocess.TimeoutExpired:
            detail = "the workbook takes too long to read in one request: save the sheet as CSV"
            raise LineError(1, "workbook-too-large", detail) from None
        except subprocess.CalledProcessError as error:
            if not error.stdout.startswith(_STARTED):
                raise  # The installation is at fault, not the file. The child has logged the cause.
            raise sheet_too_large() from None
        except DecodeError:
            raise sheet_too_large() from None
        if result.error is not None:
            raise LineError(*result.error)
        self._sheets, self._max_rows, self._advice = result.sheets, max_rows, advice
        self.sheets, self.hidden_sheets = list(result.sheets), result.hidden_sheets
        self.hidden_rows = {name: sheet.hidden_rows for name, sheet in result.sheets.items()}
        self.struck_rows = {name: sheet.struck_rows for name, sheet in result.sheets.items()}

    def records(self, name: str) -> Iterator[Record]:
        """Yield the non-empty rows of a sheet."""
        sheet = self._sheets[name]
        for line, cells in sheet.rows:
            yield line, [cell if isinstance(cell, str) else Cell(*cell) for cell in cells]
        if sheet.is_truncated:
            raise too_many_rows(sheet.rows[-1][0], self._max_rows, self._advice)

    def least_rows(self, name: str) -> int:
        """Return a lower bound on the number of non-empty rows in a sheet."""
        return len(self._sheets[name].rows)


def limit_memory(more_bytes: int) -> None:
    """Limit this process's address space to its current size plus `more_bytes`, beyond which allocations raise MemoryError. Has
    no effect without Linux's /proc.
    """
    with suppress(OSError, ValueError):  # `setrlimit` also fails if a lower limit is already set.
        pages = int(Path("/proc/self/statm").read_text().split()[0])
        limit = pages * resource.getpagesize() + more_bytes
        resource.setrlimit(resource.RLIMIT_AS, (limit, limit))


def _encode(cell: str) -> _EncodedCell:
    return (
        (str(cell), cell.is_date, cell.exact, cell.unit, cell.span, cell.is_total)
        if isinstance(cell, Cell)
        else cell
    )


def _read(data: bytes, max_rows: int) -> _Result:
    book = Workbook(data, MAX_UNPACKED_BYTES)
    result = _Result(hidden_sheets=book.hidden_sheets)
    for name in book.sheets:
        sheet = result.sheets[name] = _Sheet()
        for line, cells in book.records(name):
            if len(sheet.rows) == max_rows:
                sheet.is_truncated = True
                break
            sheet.rows.append((line, [_encode(cell) for cell in cells]))
        sheet.hidden_rows = book.hidden_rows[name]
        sheet.struck_rows = book.struck_rows[name]
    return result


def _result_or_error(data: bytes, max_rows: int) -> _Result:
    try:
        return _read(data, max_rows)
    except LineError as error:
        return _Result(error=(error.line, error.code, error.detail, error.value))


def main() -> None:
    """Read one workbook from standard input and write the result to standard output."""
    # openpyxl would load numpy if it is installed, which doubles the start-up time.
    sys.modules["numpy"] = None  # type: ignore[assignment]
    import openpyxl  # noqa: F401 - `Workbook` would report a failed import as a damaged file

    os.write(sys.stdout.fileno(), _STARTED)
    max_rows, memory_bytes = map(int, sys.argv[1:])
    limit_memory(memory_bytes)
    try:
        result = _result_or_error(sys.stdin.buffer.read(), max_rows)
        sys.stdout.buffer.write(msgpack.encode(result))
    except MemoryError:
        # Python's own shutdown needs memory, and can hang without it. The parent reports this exit as sheet-too-large.
        os._exit(1)


if __name__ == "__main__":
    main()
