"""An in-memory disk that loses unsynced data in a crash, like a real disk.

Each file has its page cache content and a list of the writes since the last sync. When the **machine** stops, a random subset
of each such write's sectors survives, and a file that grew keeps a random part of its new length. Unsynced directory operations
survive or are lost **in any order**, as POSIX allows, except that operations on one file stay in order. When only the
**process** dies, all data is still readable but not durable, so the next power cut may lose data that a restarted member has
read.

A **failed** sync behaves as on Linux (Rebello et al., USENIX ATC 2020): the unwritten pages are marked clean and stay readable
from the cache. Later syncs succeed without writing those pages until they are modified again, and the next power cut reveals
the old content. Likewise, directory changes whose sync failed are written only after the directory changes again.

Fault switches:

- `full`: writes are cut short and fail with ENOSPC (with `overwrites`, only writes that need new blocks).
- `failing`: syncs fail with EIO.
- `unreadable`: one read fails with EIO.
- `misreading`: one read returns a flipped bit.
- `crash_in`: the process dies at the n-th disk call from now.
- `Failpoints`: the process dies at a named call site in the production code (see `failpoints`).
"""

import errno
import random
from sys import _getframe
from types import FrameType

from deskraft.node.storage.wal import SECTOR_BYTES
from scripts.tools.simulator.nemesis.failpoints import Failpoints

FETCHED_CHUNKS = "snapshot_files.SnapshotReceiver.write:write"
LARGE_DISK_BYTES = 1 << 40
PAGE_BYTES = 4096
PROCESS_ONLY = 0.25  # The fraction of crashes that kill only the process, so that the page cache survives.
PROCESS_ONLY_AFTER_FAILURE = 0.75  # Higher after a failed sync, because the member then exits by itself.
WRITTEN_SHARE = 0.2  # The fraction of sectors that still reach the disk when a page's sync fails.


class SimulatedCrashError(Exception):
    """The process died inside a system call."""


class SimFile:
    """Implements `node.storage.disk.File`."""

    def __init__(self, disk: SimDisk, content: _Content) -> None:
        self._disk = disk
        self._content = content

    def write(self, data: bytes, offset_bytes: int) -> None:
        """Write to the page cache, without syncing."""
        phase = self._disk.enter("write", _getframe(1))
        if self._disk.spoiling:
            data = self._disk.spoil(data, _getframe(1))
        self._write(data, offset_bytes, phase)
        self._disk.leave(phase)

    def write_durably(self, data: bytes, offset_bytes: int) -> None:
        """Write and sync in one call; a simulated crash can occur between the two."""
        phase = self._disk.enter("write_durably", _getframe(1))
        self._write(data, offset_bytes, phase)
        if phase == "unsynced":
            self._disk.die(phase)
        self._sync()
        self._disk.leave(phase)

    def _sync(self) -> None:
        if self._disk.failing:
            self._content.fail_sync()
        self._disk.touch("sync", 0)
        self._content.sync()

    def _write(self, data: bytes, offset: int, phase: str) -> None:
        disk, content = self._disk, self._content
        needs_space = not disk.overwrites or offset + len(data) > len(content.cache)
        if phase == "torn":
            content.tear(bytes(data), offset, disk.rng)
            disk.die(phase)
        if data and (phase == "short" or (disk.full and needs_space)):
            # The kernel writes whole blocks, so a short write ends at a sector boundary.
            written = disk.rng.randrange(len(data))
            written = max(0, (offset + written) // SECTOR_BYTES * SECTOR_BYTES - offset)
            content.write(bytes(data[:written]), offset)
            raise OSError(errno.ENOSPC, "No space left on device", "simulated")
        disk.touch("write", len(data) if needs_space else 0)
        content.write(bytes(data), offset)

    def sync(self) -> None:
        """Make all previous writes to the file durable."""
        phase = self._disk.enter("sync", _getframe(1))
        if phase == "during":
            self._content.half_sync(self._disk.rng)
            self._disk.die(phase)
        self._sync()
        self._disk.leave(phase)

    def close(self) -> None:
        """Do nothing: closing a file neither syncs nor discards its data."""


class _Content:
    """A file's cached bytes, plus the undo data needed to lose its unsynced writes."""

    __slots__ = ("cache", "durable_bytes", "forgotten", "unsynced")

    def __init__(self, data: bytes = b"") -> None:
        self.cache = bytearray(data)
        self.durable_bytes = len(data)  # The file's length at the last sync.
        self.unsynced: list[tuple[int, bytes, bytes]] = []  # (offset, old bytes, new bytes)
        # Pages marked clean by a failed sync: their real on-disk content, by page offset.
        self.forgotten: dict[int, bytes] = {}

    def write(self, data: bytes, offset: int) -> None:
        for page in _pages(offset, len(data)) if self.forgotten else ():
            # This write makes the whole page dirty again.
            if (medium := self.forgotten.pop(page, None)) is not None:
                self.unsynced.append((page, medium, bytes(self.cache[page : page + PAGE_BYTES])))
        self.unsynced.append((offset, bytes(self.cache[offset : offset + len(data)]), data))
        self._put(data, offset)

    def _put(self, data: bytes | memoryview, offset: int) -> None:
        if len(self.cache) < offset:
            self.cache.extend(bytes(offset - len(self.cache)))
        self.cache[offset : offset + len(data)] = data

    def sync(self) -> None:
        self.unsynced.clear()
        self.durable_bytes = len(self.cache)

    def fail_sync(self) -> None:
        """Simulate a failed fsync: mark the dirty pages clean without writing them to the disk."""
        medium = self._undone()[: self.durable_bytes].ljust(len(self.cache), b"\0")
        for offset, _, data in self.unsynced:
            for page in _pages(offset, len(data)):
                self.forgotten.setdefault(page, bytes(medium[page : page + PAGE_BYTES]))
        self.unsynced.clear()

    def _undone(self) -> bytearray:
        """Return the file's content with the unsynced writes undone."""
        before_all = bytearray(self.cache)
        for offset, before, _ in reversed(self.unsynced):
            before_all[offset : offset + len(before)] = before
        return before_all

    def half_sync(self, rng: random.Random) -> None:
        """Simulate an interrupted fsync: make a random subset of the unsynced writes durable."""
        self.unsynced = [write for write in self.unsynced if rng.random() < 0.5]

    def tear(self, data: bytes, offset: int, rng: random.Random) -> None:
        """Simulate a torn write: make some of its sectors durable, but never all of them."""
        chunks = _sectors(offset, len(data))
        lost = rng.randrange(len(chunks)) if chunks else 0
        for number, (start, stop) in enumerate(chunks):
            if number != lost and rng.random() < 0.5:
                self._put(memoryview(data)[start - offset : stop - offset], start)
                self.durable_bytes = max(self.durable_bytes, stop)

    def crash(self, rng: random.Random) -> None:
        """Simulate a power cut: keep the synced data and a random part of the unsynced data."""
        if not self.unsynced and not self.forgotten:
            return
        full_bytes = len(self.cache)
        self.cache = self._undone()
        for page, medium in self.forgotten.items():
            for start, stop in _sectors(page, len(medium)):
                if rng.random() >= WRITTEN_SHARE:
                    self.cache[start:stop] = medium[start - page : stop - page]
        self.forgotten.clear()
        del self.cache[self.durable_bytes :]
        for offset, _, data in self.unsynced:
            fate = rng.random()
            if fate < 0.4:
                continue
            view = memoryview(data)
            for start, stop in _sectors(offset, len(data)):
                if fate > 0.7 or rng.random() < 0.5:
                    self._put(view[start - offset : stop - offset], start)
        if len(self.cache) < full_bytes and rng.random() < 0.5:
            # The length is persisted separately from the data, so the file may end in zeros that were never written.
            self.cache.extend(bytes(rng.randrange(full_bytes - len(self.cache) + 1)))
        self.sync()


def _sectors(offset: int, size_bytes: int) -> list[tuple[int, int]]:
    """Split `[offset, offset + size)` at sector boundaries; a device writes each sector atomically."""
    cuts, end = [], offset + size_bytes
    while offset < end:
        stop = min(end, (offset // SECTOR_BYTES + 1) * SECTOR_BYTES)
        cuts.append((offset, stop))
        offset = stop
    return cuts


def _pages(offset: int, size_bytes: int) -> range:
    """Return the start offsets of the pages that `[offset, offset + size)` overlaps."""
    return range(offset // PAGE_BYTES * PAGE_BYTES, offset + size_bytes if size_bytes else 0, PAGE_BYTES)


# One directory operation: maps each affected name to its new file, or to None if removed.
_Change = dict[str, _Content | None]


class SimDisk:
    """Implements `node.storage.disk.Disk`."""

    def __init__(self, rng: random.Random, failpoints: Failpoints | None = None) -> None:
        self.rng = rng
        self.failpoints = failpoints or Failpoints()
        self._files: dict[str, _Content] = {}
        self._durable_names: dict[str, _Content] = {}
        self._changes: list[_Change] = []  # Directory operations since the last directory sync.
        # How many of `_changes` had a failed sync; they stay unwritten until another change is synced.
        self._forgotten = 0
        self.struck = ""  # The failpoint that has fired on this disk, if any; reset by `crash`.
        self.crash_in: int | None = None  # Crash at the n-th system call from now; negative once crashed.
        self.full = False
        self.overwrites = False  # If true, a full disk still accepts writes that need no new blocks.
        self.free_for_now_bytes = LARGE_DISK_BYTES
        self.reported_low = False  # Whether the last `free_bytes` call reported low space.
        self.failing = False  # syncs return EIO
        self.unreadable = False  # the next read returns EIO
        self.misreading = False  # the next read returns a flipped bit
        self.spoiling = False  # If true, flip a bit in the next fetched snapshot chunk as it is written.
        self.spoiled = 0  # The number of chunks corrupted since the last crash.

    # Fault injection.

    def enter(self, call: str, frame: FrameType) -> str:
        """Begin a disk call: return the phase in which a failpoint fires, or "" if none fires. The phase "before" crashes at once."""
        failpoints = self.failpoints
        site = failpoints.site(call, frame)
        site.passes += 1
        if site.armed is None or (due := failpoints.due(site, self)) is None:
            return ""
        self.struck, phase = due
        if phase == "before":
            self.die(phase)
        return phase

    def spoil(self, data: bytes, frame: FrameType) -> bytes:
        """Return `data`, with one bit flipped if it is a chunk of a snapshot that is being fetched."""
        if not data or self.failpoints.site("write", frame).name != FETCHED_CHUNKS:
            return data
        self.spoiling = False
        self.spoiled += 1
        changed = bytearray(data)
        changed[self.rng.randrange(len(changed))] ^= 1 << self.rng.randrange(8)
        return bytes(changed)

    def leave(self, phase: str) -> None:
        """End a disk call, and crash the process if a failpoint fired for this call."""
        if phase:
            self.die(phase)

    def die(self, phase: str) -> None:
        """Raise SimulatedCrashError, and make later writes and syncs raise it too until `crash` is called."""
        self.crash_in = -1
        raise SimulatedCrashError(self.struck or phase)

    def touch(self, call: str, size_bytes: int) -> None:
        """Apply the active faults to a system call: raise ENOSPC or EIO, or crash when the `crash_in` countdown expires."""
        if self.full and size_bytes:
            raise OSError(errno.ENOSPC, "No space left on device", "simulated")
        if self.failing and call in ("sync", "sync_directory"):
            raise OSError(errno.EIO, "Input/output error", "simulated")
        if self.crash_in is not None:
            self.crash_in -= 1
            if self.crash_in < 0:
                raise SimulatedCrashError(call)

    # The `Disk` interface.

    def names(self) -> list[str]:
        return sorted(self._files)

    def size_bytes(self, name: str) -> int:
        return len(self._files[name].cache)

    def free_bytes(self) -> int:
        free_bytes = 0 if self.full else self.free_for_now_bytes
        self.reported_low = free_bytes < LARGE_DISK_BYTES
        return free_bytes

    def read(self, name: str, offset_bytes: int = 0, size_bytes: int = -1) -> bytes:
        if self.enter("read", _getframe(1)) or self.unreadable:
            self.unreadable = False
            raise OSError(errno.EIO, "Input/output error", "simulated")
        if name not in self._files:
            raise FileNotFoundError(errno.ENOENT, "No such file or directory", name)
        content = self._files[name].cache
        data = content[offset_bytes:] if size_bytes < 0 else content[offset_bytes : offset_bytes + size_bytes]
        if self.misreading and (used := len(data.rstrip(b"\0"))):
            self.misreading = False
            data[self.rng.randrange(used)] ^= 1 << self.rng.randrange(8)
        return bytes(data)

    def create(self, name: str, zeroed_bytes: int = 0) -> SimFile:
        phase = self.enter("create", _getframe(1))
        if zeroed_bytes and (phase == "torn" or self.full):
            self._change({name: _Content(bytes(self.rng.randrange(zeroed_bytes)))})
            if phase == "torn":
                self.die(phase)
        self.touch("create", zeroed_bytes)
        content = _Content(bytes(zeroed_bytes))
        self._change({name: content})
        if zeroed_bytes and self.failing:
            raise OSError(errno.EIO, "Input/output error", "simulated")
        self.leave(phase)
        return SimFile(self, content)

    def open(self, name: str) -> SimFile:
        return SimFile(self, self._files[name])

    def rename(self, old: str, new: str) -> None:
        phase = self.enter("rename", _getframe(1))
        self.touch("rename", 0)
        self._change({old: None, new: self._files[old]})
        self.leave(phase)

    def remove(self, name: str) -> None:
        phase = self.enter("remove", _getframe(1))
        self.touch("remove", 0)
        if name in self._files:
            self._change({name: None})
        self.leave(phase)

    def sync_directory(self) -> None:
        phase = self.enter("sync_directory", _getframe(1))
        if phase == "during":
            self._durable_names = self._surviving()
            self.die(phase)
        if self.failing:
            self._forgotten = len(self._changes)
        self.touch("sync_directory", 0)
        if len(self._changes) > self._forgotten:
            self._all_durable()
        self.leave(phase)

    def _all_durable(self) -> None:
        self._durable_names = dict(self._files)
        self._changes.clear()
        self._forgotten = 0

    def _change(self, change: _Change) -> None:
        self._changes.append(change)
        _carry_out(self._files, change)

    # Crashes and corruption.

    def _surviving(self) -> dict[str, _Content]:
        """Return the directory after a power cut: the synced names plus a random subset of later changes, in order for each file."""
        names = dict(self._durable_names)
        ended: set[str] = set()  # Names with a lost change; their later changes are lost too.
        for change in self._changes:
            if ended.isdisjoint(change) and self.rng.random() < 0.6:
                _carry_out(names, change)
            else:
                ended.update(change)
        return names

    def crash(self, machine: bool | None = None) -> None:
        """Simulate a process crash or, if `machine` is true, a power cut (None picks at random), and clear the active faults."""
        if machine is None:
            machine = self.rng.random() >= (PROCESS_ONLY_AFTER_FAILURE if self.failing else PROCESS_ONLY)
        if machine:
            self._files = self._surviving()
            for content in self._files.values():
                content.crash(self.rng)
            self._all_durable()
        self.crash_in = None
        self.struck = ""
        self.spoiled = 0
        self.full = self.failing = self.unreadable = self.misreading = False

    def rot(self) -> str:
        """Flip a random bit of a WAL segment or snapshot, outside its trailing zeros, and return a description of the location."""
        names = [name for name in self.names() if name.endswith((".seg", ".dsk"))]
        if not names:
            return "nothing"
        name = self.rng.choice(names)
        content = self._files[name].cache
        offset = self.rng.randrange(len(content.rstrip(b"\0")))
        content[offset] ^= 1 << self.rng.randrange(8)
        return f"a bit of {name} at byte {offset}"

    def lose_file(self) -> str:
        """Delete a random WAL or snapshot file and describe the loss. The identity file stays, since it ties the disk to its member."""
        names = [name for name in self.names() if name.endswith((".seg", ".last", ".dsk"))]
        if not names:
            return "nothing"
        name = self.rng.choice(names)
        del self._files[name]
        return f"without {name}"

    def peek(self, name: str) -> bytes:
        """Return a file's content for a checker, bypassing fault injection. A missing file reads as empty."""
        return bytes(self._files[name].cache) if name in self._files else b""

    def plant(self, name: str) -> None:
        """Create an empty file, bypassing fault injection."""
        self._change({name: _Content()})

    def harm(self, name: str, rng: random.Random) -> str:
        """Delete the file or flip one of its bits, at random, and return a description of the damage."""
        if rng.random() < 0.5:
            self._change({name: None})
            return f"{name} is lost"
        content = self._files[name].cache
        content[rng.randrange(len(content))] ^= 1 << rng.randrange(8)
        return f"a bit of {name} flips"

    def image(self) -> dict[str, bytes]:
        """Return a copy of all files, which `restore` accepts."""
        return {name: bytes(content.cache) for name, content in self._files.items()}

    def restore(self, image: dict[str, bytes]) -> None:
        """Replace all files with those in `image`, and mark them durable."""
        self._files = {name: _Content(data) for name, data in image.items()}
        self._all_durable()


def _carry_out(names: dict[str, _Content], change: _Change) -> None:
    for name, content in change.items():
        if content is None:
            names.pop(name, None)
        else:
            names[name] = content
