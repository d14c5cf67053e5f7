"""The system calls that differ between Linux, macOS and Windows.

Production runs on Linux. The demo also runs on macOS 11 or newer, which introduced `pwritev`. The client and the command line
also run on Windows. Each function tests for the feature that it needs, not for the name of the system.
"""

import errno
import os
import shlex
import signal
import socket
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import Any
lazy import ctypes
lazy import ssl
lazy import subprocess
lazy import tempfile


def _optional_module(name: str) -> Any:
    try:
        return import_module(name)
    except ImportError:
        return None


_fcntl = _optional_module("fcntl")
_resource = _optional_module("resource")

IS_UNIX = _fcntl is not None  # A node needs the file locks and signals of Unix.
# The flag is 0 on macOS, and if Python was built for a glibc without pwritev2, as conda-forge's Python is.
RWF_DSYNC: int = getattr(os, "RWF_DSYNC", 0)
# `socket` lacks the constant if Python was built for an old glibc. The default is the value from linux/tcp.h.
TCP_NOTSENT_LOWAT: int = getattr(socket, "TCP_NOTSENT_LOWAT", 25)
POSIX_FADV_DONTNEED: int = getattr(os, "POSIX_FADV_DONTNEED", 0)
HOST_CA_FILES = (
    "/etc/ssl/certs/ca-certificates.crt",  # Debian, Ubuntu, Alpine and Arch
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  # Red Hat and Fedora
    "/etc/ssl/ca-bundle.pem",  # SUSE
)
# Where hosts keep their authorities under hashed names, relative to their `HOST_CA_FILES` entry's folder.
_HASHED_CA_FOLDERS = (
    ".",  # Debian, Ubuntu, Alpine and Arch
    "directory-hash",  # Red Hat and Fedora
    "certs",  # SUSE
)
PR_SET_PDEATHSIG = 1  # From linux/prctl.h.
MACOS_OPEN_MAX = 10_240  # From Apple's sys/syslimits.h.
UNLIMITED = 1 << 60
_UNSUPPORTED = (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL)


def sync_file(descriptor: int) -> None:
    """Make a file's data and metadata durable. Raises OSError.

    On macOS, `fsync` leaves the data in the drive's cache, and only `F_FULLFSYNC` flushes that (Apple's fsync(2)). A file system
    without it, such as an SMB share, gets `fsync`. No other error is retried, because a second sync may succeed without the data.
    """
    if hasattr(_fcntl, "F_FULLFSYNC"):
        try:
            _fcntl.fcntl(descriptor, _fcntl.F_FULLFSYNC)
        except OSError as error:
            if error.errno not in _UNSUPPORTED:
                raise
        else:
            return
    os.fsync(descriptor)


def sync_data(descriptor: int) -> None:
    """Make a file's data durable, and skip its timestamps where the system can. Raises OSError."""
    if hasattr(os, "fdatasync") and not hasattr(_fcntl, "F_FULLFSYNC"):
        os.fdatasync(descriptor)
    else:
        sync_file(descriptor)


def sync_directory_of(path: Path) -> None:
    """Make the file names in a directory durable. Does nothing on Windows, where `os.open` refuses a directory."""
    if hasattr(os, "O_DIRECTORY"):
        descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
        try:
            sync_file(descriptor)
        finally:
            os.close(descriptor)


def evict_from_cache(descriptor: int, offset_bytes: int = 0, size_bytes: int = 0) -> None:
    """Start the writeback of a range's dirty pages and evict its clean pages. Size 0 means the rest. Does nothing on macOS."""
    if hasattr(os, "posix_fadvise"):
        os.posix_fadvise(descriptor, offset_bytes, size_bytes, POSIX_FADV_DONTNEED)


def require_sole_user(descriptor: int) -> None:
    """Raise OSError if the file may be open elsewhere. Linux grants a write lease only to a file's sole user."""
    if hasattr(_fcntl, "F_SETLEASE") and hasattr(signal, "SIGURG"):
        # A broken lease sends a signal, so select a harmless one.
        _fcntl.fcntl(descriptor, _fcntl.F_SETSIG, signal.SIGURG)
        _fcntl.fcntl(descriptor, _fcntl.F_SETLEASE, _fcntl.F_WRLCK)
        _fcntl.fcntl(descriptor, _fcntl.F_SETLEASE, _fcntl.F_UNLCK)
    else:
        raise OSError(errno.ENOTSUP, "this system has no file leases")


def limit_unsent_bytes(connection: socket.socket, size_bytes: int) -> None:
    """Limit the data that the kernel queues for a TCP connection before sending it."""
    with suppress(OSError):  # macOS refuses options on a connection that the peer has already reset.
        connection.setsockopt(socket.IPPROTO_TCP, TCP_NOTSENT_LOWAT, size_bytes)


def open_files() -> tuple[int, int]:
    """Return the number of file descriptors that the process has open, and its limit."""
    try:
        descriptors = os.listdir("/proc/self/fd")
    except FileNotFoundError:
        descriptors = os.listdir("/dev/fd")
    soft, _ = _resource.getrlimit(_resource.RLIMIT_NOFILE)
    return len(descriptors), _finite(soft)


def raise_open_files_limit(wanted: int) -> int:
    """Raise the soft limit on open files as close to `wanted` as the system allows, and return the new limit."""
    soft, hard = _resource.getrlimit(_resource.RLIMIT_NOFILE)
    limit = min(wanted, _finite(hard))
    if limit <= _finite(soft):
        return _finite(soft)
    try:
        _resource.setrlimit(_resource.RLIMIT_NOFILE, (limit, hard))
    except ValueError:
        # macOS reports no hard limit, but may refuse more than OPEN_MAX (Apple's setrlimit(2)).
        limit = max(soft, min(limit, MACOS_OPEN_MAX))
        _resource.setrlimit(_resource.RLIMIT_NOFILE, (limit, hard))
    return limit


def _finite(limit: int) -> int:
    return UNLIMITED if limit == _resource.RLIM_INFINITY else limit


def resident_bytes() -> int:
    """Return the resident memory of the process. Without /proc, return its peak, which macOS counts in bytes."""
    try:
        pages = int(Path("/proc/self/statm").read_text(encoding="ascii").split()[1])
    except FileNotFoundError:
        return int(_resource.getrusage(_resource.RUSAGE_SELF).ru_maxrss)
    return pages * int(_resource.getpagesize())


def memory_limit_bytes() -> int:
    """Return the memory of the machine, or the limit of the process's cgroup if that is lower."""
    limit = UNLIMITED
    if hasattr(os, "sysconf"):
        limit = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    with suppress(OSError, ValueError):  # An unlimited cgroup has the value "max", which raises ValueError.
        group = Path("/proc/self/cgroup").read_text(encoding="utf-8").strip().rpartition("::")[2]
        text = Path(f"/sys/fs/cgroup{group}/memory.max").read_text(encoding="ascii")
        limit = min(limit, int(text))
    return limit


def signal_at_parent_death(signal_number: int) -> Callable[[], object] | None:
    """Return a `preexec_fn` that has the kernel signal the child when its parent dies, or None if the kernel cannot."""
    libc = ctypes.CDLL(None)
    if not hasattr(libc, "prctl"):
        return None
    return lambda: libc.prctl(PR_SET_PDEATHSIG, signal_number)


def keeps_permissions(folder: Path) -> bool:
    """Return False if a file in the folder cannot get mode 0600, and True if it can or the test fails."""
    try:
        with tempfile.NamedTemporaryFile(dir=folder) as probe:
            with suppress(OSError):  # Some drives refuse the call, and others ignore it.
                os.chmod(probe.name, 0o600)
            return not os.stat(probe.name).st_mode & 0o177
    except OSError:
        return True


def no_permissions_text(folder: Path) -> str:
    """Return the explanation for a folder for which `keeps_permissions` is false."""
    return f"{folder.absolute()} is on a drive that keeps no file permissions, such as a Windows drive in WSL"


def chmod_advice(path: Path, mode: str) -> str:
    """Return how to make a file private: with `chmod MODE`, or on another drive if that has no effect."""
    folder = path.resolve().parent
    if keeps_permissions(folder):
        return f"run: chmod {mode} {shell_word(path)}"
    return f"{no_permissions_text(folder)}, so use a folder in the Linux home folder instead"


def shell_word(word: str | Path) -> str:
    """Quote a word of a printed command for the system's shell, if it needs quotes."""
    return shlex.quote(str(word)) if IS_UNIX else subprocess.list2cmdline([word])


def trust_host_authorities() -> None:
    """Make this process trust the host's certificate authorities, unless SSL_CERT_DIR names others.

    Some builds of Python, such as conda-forge's, read only a list of their own, and their folder of
    authorities is empty. SSL_CERT_FILE replaces the list, so it would drop every public authority, whereas
    Debian's Python keeps them in its folder. Call this before aiohttp is imported, because its import loads
    the authorities.
    """
    bundle = next(filter(os.path.isfile, HOST_CA_FILES), None)
    if bundle is None or "SSL_CERT_DIR" in os.environ:
        return
    if "SSL_CERT_FILE" in os.environ:
        folders = (Path(bundle).parent / name for name in _HASHED_CA_FOLDERS)
        hashed = next(filter(_has_authorities, folders), None)
        if hashed and not _has_authorities(Path(ssl.get_default_verify_paths().openssl_capath)):
            os.environ["SSL_CERT_DIR"] = str(hashed)
        return
    os.environ["SSL_CERT_FILE"] = bundle
    os.environ["SSL_CERT_DIR"] = os.path.dirname(bundle)
    # The exporter of traces has a list of its own.
    os.environ.setdefault("OTEL_EXPORTER_OTLP_CERTIFICATE", os.environ.get("REQUESTS_CA_BUNDLE") or bundle)


def _has_authorities(folder: Path) -> bool:
    """Return whether OpenSSL can find a certificate in the folder, which it does only by a hashed name."""
    return any(folder.glob("[0-9a-f]" * 8 + ".0"))
