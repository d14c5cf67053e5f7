"""Tests of the buffer between a node's log and its reader, on real pipes."""

import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from deskraft.node.runtime import log_buffer
from deskraft.node.runtime.log_buffer import MAX_BUFFERED_BYTES, LogBuffer

LINE_BYTES = 200
LINES = 2 * MAX_BUFFERED_BYTES // LINE_BYTES


@pytest.fixture(params=[True, False], ids=["blocking", "non-blocking"])
def pipe(request):
    read_end, write_end = os.pipe()
    os.set_blocking(write_end, request.param)
    buffer = LogBuffer(write_end, lambda count: b"dropped %d\n" % count)
    with open(read_end, "rb") as reader:
        yield buffer, reader
    # The thread must be idle before its descriptor can be reused.
    while buffer._messages or buffer._writing_since:
        time.sleep(0.01)
    os.close(write_end)


def write_numbers(buffer, count):
    for number in range(count):
        buffer.write(b"%0*d\n" % (LINE_BYTES - 1, number))


def read_numbers(reader, count, pause_seconds=0.0):
    """Assert that each number is either read in order or reported as dropped, and that the last is read. Return the dropped count."""
    expected = dropped = 0
    while expected < count:
        line = reader.readline()
        if line.startswith(b"dropped "):
            dropped += int(line.split()[1])
            expected += int(line.split()[1])
        else:
            assert int(line) == expected
            expected += 1
        if pause_seconds:
            time.sleep(pause_seconds)
    assert int(line) == count - 1
    return dropped


def test_no_line_is_dropped_within_bound(pipe):
    buffer, reader = pipe
    write_numbers(buffer, LINES // 2)
    assert read_numbers(reader, LINES // 2) == buffer.dropped_lines == 0


def test_returning_reader_gets_count_and_newest_lines(pipe):
    buffer, reader = pipe
    write_numbers(buffer, LINES)
    assert read_numbers(reader, LINES) == buffer.dropped_lines > 0


@pytest.mark.slow
def test_slow_reader_gets_last_line_without_backlog(pipe, monkeypatch):
    monkeypatch.setattr(log_buffer, "BACKLOG_SECONDS", 0.01)
    buffer, reader = pipe
    write_numbers(buffer, LINES // 2)
    with ThreadPoolExecutor(1) as pool:
        dropped = pool.submit(read_numbers, reader, LINES // 2, 0.0005)
        buffer.drain()
        assert not buffer._messages
        assert dropped.result() == buffer.dropped_lines > 0


def test_drain_gives_up_on_stalled_reader(pipe, monkeypatch):
    monkeypatch.setattr(log_buffer, "STALLED_SECONDS", 0.05)
    buffer, _ = pipe
    write_numbers(buffer, LINES)
    buffer.drain()
    assert buffer._messages


def test_lines_for_closed_reader_are_counted(pipe):
    buffer, reader = pipe
    reader.close()
    write_numbers(buffer, 100)
    buffer.drain()
    assert buffer.dropped_lines == 100
