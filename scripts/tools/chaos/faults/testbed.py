"""Sets up the environment that some faults need before the members start: fake clocks, small disks, a descriptor limit, host names.

Only the parts that the selected faults need are created.

- **Clocks**: each member runs under libfaketime (`LD_PRELOAD`), which offsets its wall clock by the value in a per-member file.
  The file is read on every clock call (`FAKETIME_NO_CACHE`), so jumps take effect at once. The monotonic clock is unaffected,
  as with a real clock change.
- **Disks**: each member's data directory is a small loop-mounted ext4 image, so a full disk produces the kernel's real
  behaviour for directory entries, blocks and partial writes. Writes are synced through both file systems.
- **Files**: each member is started under `prlimit`, so that clients can open more connections than it has descriptors.
- **Names**: the members find each other by names in a private hosts file (`scripts.tools.servers.names`).

The `missing_*` functions report what this machine does not support, so that the verdict can name those faults.
"""

import asyncio
import ctypes
import functools
import os
import shutil
import signal
import subprocess
import tempfile
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import ExitStack, asynccontextmanager, contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from scripts.tools import system_programs
from scripts.tools.servers.names import Names, private_names

FAKETIME = ("/usr/lib/*/faketime/libfaketimeMT.so.1", "/usr/local/lib/faketime/libfaketimeMT.so.1")
DISK_BYTES = 1536 << 20  # Room for three snapshots of a one-hour run. The backing file is sparse.
MAX_FILES = 4096
TOOL_SECONDS = 20.0
FOR_EVER = "delay_enter=3600000000"  # An strace injection for `traced` that makes the system calls hang.
CLONE_NEWNS = 0x0002_0000  # From linux/sched.h.
MS_REC, MS_PRIVATE = 1 << 14, 1 << 18  # From linux/mount.h.


class FaultSetupError(Exception):
    """A fault did not take effect, so the run says nothing about it."""


@dataclass
class Testbed:
    """The fake clocks, small disks and launch wrapper prepared for the members. The dicts are keyed by member id."""

    clocks: dict[str, Path] = field(default_factory=dict)  # Files that hold each member's wall clock offset.
    disks: dict[str, Path] = field(default_factory=dict)  # Mount point of each member's small disk.
    under: tuple[str, ...] = ()  # Command prefix for starting a member.
    faketime: str = ""
    names: Names | None = None

    def environment_of(self, member: str) -> Mapping[str, str]:
        """Return the extra environment variables for the member's process."""
        if member not in self.clocks:
            return {}
        return {
            "LD_PRELOAD": self.faketime,
            "FAKETIME_TIMESTAMP_FILE": str(self.clocks[member]),
            "FAKETIME_NO_CACHE": "1",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            # Without this setting, libfaketime 0.9.10 breaks pthread_cond_timedwait on the monotonic clock, which Python uses
            # to switch threads.
            "FAKETIME_FORCE_MONOTONIC_FIX": "0",
            # File timestamps do not matter here, and faking each one would cost a read of the offset file.
            "NO_FAKE_STAT": "1",
        }

    def set_clock(self, member: str, ahead_seconds: float) -> None:
        """Set the member's wall clock to `ahead_seconds` ahead of the machine's clock."""
        path = self.clocks[member]
        new = path.with_suffix(".new")
        new.write_text(f"{ahead_seconds:+.3f}\n", encoding="ascii")
        # The rename is atomic, so a concurrent reader sees either the old or the new offset.
        new.replace(path)


def keep_mounts_to_ourselves() -> None:
    """Move this process into a private mount namespace, so that its mounts disappear when it and its children exit, even if killed.

    Call this before starting any threads. Without permission for a namespace, the disks are still unmounted explicitly, unless
    the run is killed.
    """
    libc = ctypes.CDLL(None)
    if libc.unshare(CLONE_NEWNS) == 0:
        libc.mount(b"none", b"/", None, MS_REC | MS_PRIVATE, None)


@contextmanager
def prepared_testbed(
    folder: Path, members: list[str], *, clocks: bool, disks: bool, files: bool, names: bool = False
) -> Iterator[Testbed]:
    """Create the requested fake clocks, disks, descriptor limit and names for a cluster in `folder`. The disks are removed on exit."""
    testbed = Testbed()
    with ExitStack() as stack:
        if clocks:
            testbed.faketime = str(_faketime())
            for member in members:
                testbed.clocks[member] = folder / f"{member}.clock"
                testbed.set_clock(member, 0.0)
        if disks:
            for member in members:
                testbed.disks[member] = stack.enter_context(_small_disk(folder, member))
        if files:
            testbed.under = ("prlimit", f"--nofile={MAX_FILES}:{MAX_FILES}")
        if names:
            testbed.names = stack.enter_context(private_names(folder))
            testbed.under += testbed.names.under
        yield testbed


@contextmanager
def _small_disk(folder: Path, member: str) -> Iterator[Path]:
    image, mount_point = folder / f"{member}.disk", folder / "data" / member
    mount_point.mkdir(parents=True)
    with image.open("wb") as file:
        file.truncate(DISK_BYTES)
    # Reserve no blocks for root, because the members may run as root.
    _tool("mkfs.ext4", "-q", "-m", "0", str(image))
    _tool("mount", "-o", "loop", str(image), str(mount_point))
    try:
        (mount_point / "lost+found").rmdir()
        yield mount_point
    finally:
        _tool("umount", "--lazy", str(mount_point))
        image.unlink()


def _tool(*command: str) -> None:
    subprocess.run(
        command, env=system_programs.environment(), check=True, capture_output=True, timeout=TOOL_SECONDS
    )


def _faketime() -> Path | None:
    found = (path for pattern in FAKETIME for path in sorted(Path("/").glob(pattern[1:])))
    return next(found, None)


# Capability checks. Each returns the reason why a feature is unavailable, or "" if it is available.


@functools.cache
def missing_clocks() -> str:
    """Return why wall clocks cannot be faked on this machine, or an empty string if they can."""
    return "" if _faketime() else "there is no libfaketime (on Debian and Ubuntu: apt install libfaketime)"


@functools.cache
def missing_disks() -> str:
    """Try once to create and mount a small file system. Return the reason for a failure, or an empty string."""
    if lacking := [name for name in ("mkfs.ext4", "mount", "umount") if not system_programs.path_of(name)]:
        return f"there is no {lacking[0]}"
    with tempfile.TemporaryDirectory(prefix="deskraft-chaos-") as folder:
        try:
            with _small_disk(Path(folder), "try"):
                return ""
        except (subprocess.SubprocessError, OSError) as error:
            output = getattr(error, "stderr", None) or str(error).encode()
            return f"no file system can be mounted here ({output.decode(errors='replace').strip()})"


@functools.cache
def missing_files() -> str:
    """Return why descriptor limits cannot be set on this machine, or an empty string if they can."""
    return "" if shutil.which("prlimit") else "there is no prlimit (of util-linux)"


@functools.cache
def missing_tracing() -> str:
    """Try once to attach strace to a running process. Return the reason for a failure, or an empty string."""
    if shutil.which("strace") is None:
        return "there is no strace (on Debian and Ubuntu: apt install strace)"
    with subprocess.Popen(["sleep", "0.5"]) as process:
        command = ["strace", "-qq", "-o", os.devnull, "-p", str(process.pid)]
        ended = subprocess.run(command, capture_output=True, check=False, timeout=TOOL_SECONDS)
    return ended.stderr.decode(errors="replace").strip() if ended.returncode else ""


@asynccontextmanager
async def traced(pid: int, calls: str, what: str) -> AsyncIterator[None]:
    """Inject faults into the system calls of a process and all its threads during the `async with` block (`strace --inject`).

    The process may exit meanwhile. However strace ends, the kernel detaches it and the process continues normally.
    """
    command = [
        "-f",
        "-qq",
        "-o",
        os.devnull,
        "-e",
        f"trace={calls}",
        "-e",
        f"inject={calls}:{what}",
        "-p",
        str(pid),
    ]
    tracer = await asyncio.create_subprocess_exec("strace", *command, stderr=subprocess.DEVNULL)
    try:
        give_up_at = time.monotonic() + TOOL_SECONDS
        while not _is_traced(pid) and tracer.returncode is None:
            if time.monotonic() > give_up_at:
                raise FaultSetupError(f"strace has not attached within {TOOL_SECONDS} s")
            await asyncio.sleep(0.01)
        if tracer.returncode:
            raise FaultSetupError(f"strace exited with status {tracer.returncode}")
        yield
    finally:
        if tracer.returncode is None:
            with suppress(ProcessLookupError):  # The traced process, and therefore strace, has just exited.
                # On SIGTERM, strace waits for the calls that it is delaying, and for ever if their process was killed.
                tracer.send_signal(signal.SIGKILL if what.startswith("delay_") else signal.SIGTERM)
        await tracer.wait()


def _is_traced(pid: int) -> bool:
    """Return whether every thread of the process is being traced."""
    try:
        threads = list(Path(f"/proc/{pid}/task").iterdir())
        return bool(threads) and all("TracerPid:\t0\n" not in (t / "status").read_text() for t in threads)
    except FileNotFoundError, ProcessLookupError:
        return False  # A thread, or the whole process, has just exited.
