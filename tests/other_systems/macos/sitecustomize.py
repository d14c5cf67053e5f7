"""With this folder on PYTHONPATH, Python on Linux loses the calls, files and addresses that macOS lacks, and gains its full sync."""

import ctypes
import errno
import fcntl
import os
import resource
import socket
import sys

MISSING = {
    os: "fdatasync posix_fadvise posix_fallocate POSIX_FADV_DONTNEED RWF_DSYNC O_DIRECT sched_getaffinity "
    "sched_setaffinity pidfd_open memfd_create pipe2 waitid",
    fcntl: "F_SETSIG F_SETLEASE",
    resource: "prlimit RUSAGE_THREAD",
    socket: "SO_PEERCRED TCP_QUICKACK TCP_USER_TIMEOUT TCP_KEEPIDLE TCP_CORK",
}
MISSING_FROM_LIBC = {"prctl", "unshare", "malloc_trim", "mallopt"}
F_FULLFSYNC = 51
linux_function = ctypes.CDLL.__getitem__
linux_fcntl = fcntl.fcntl
linux_fsync = os.fsync


def fcntl_with_full_sync(descriptor, command, *args):
    if command == F_FULLFSYNC:
        linux_fsync(descriptor)
        if marker := os.environ.get(
            "FULL_SYNC_MARKER"
        ):  # A test can ask for this file as evidence of the call.
            os.close(os.open(marker, os.O_CREAT))
        return 0
    return linux_fcntl(descriptor, command, *args)


def find_function(library, name):
    if name in MISSING_FROM_LIBC:
        raise AttributeError(name)
    return linux_function(library, name)


def refuse_linux_only(event, args):
    if event in ("open", "os.listdir", "os.scandir") and str(args[0]).startswith(("/proc/", "/sys/")):
        raise FileNotFoundError(errno.ENOENT, "No such file or directory", str(args[0]))
    if event == "socket.bind" and args[0].family == socket.AF_INET:
        host = args[1][0]
        if host.startswith("127.") and host != "127.0.0.1":
            raise OSError(errno.EADDRNOTAVAIL, "Can't assign requested address")


for module, names in MISSING.items():
    for name in names.split():
        vars(module).pop(name, None)
if hasattr(os, "process_cpu_count"):
    os.process_cpu_count = os.cpu_count  # Python defines it so where `sched_getaffinity` is missing.
fcntl.F_FULLFSYNC = F_FULLFSYNC
fcntl.fcntl = fcntl_with_full_sync
ctypes.CDLL.__getitem__ = find_function
sys.addaudithook(refuse_linux_only)
