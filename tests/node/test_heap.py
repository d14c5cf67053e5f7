"""Freed heap memory is returned to the operating system."""

import platform
import subprocess
import sys

import pytest

PROGRAM = """
import asyncio, mmap
from deskraft.node.runtime.heap import trimmed_heap

def resident_mib():
    return int(open("/proc/self/statm").read().split()[1]) * mmap.PAGESIZE >> 20

async def main():
    with trimmed_heap(1e-6):
        log = [b"x" * (60_000 + number) for number in range(1_000)]
        del log[:-1]  # the newest entry keeps the heap from shrinking by itself
        before = resident_mib()
        for _ in range(3):
            await asyncio.sleep(0)
        print(before - resident_mib())

asyncio.run(main())
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="only glibc is trimmed")
@pytest.mark.linux
def test_memory_of_trimmed_log_is_returned_to_os() -> None:
    assert int(subprocess.check_output([sys.executable, "-c", PROGRAM])) > 40
