"""Runs the code of the last release as an oracle for members that are not upgraded yet.

All simulated members run the working tree's code, and differ only in the versions that they support. This module checks that
the real last release would behave identically. It applies the committed log up to the first entry that the release does not
support, and compares its digest with the members' at each index. It also opens a member's disk whenever the member boots or
installs a snapshot as the old release.
"""

import random

from deskraft.node.raft.membership import ENTRY_PREFIX
from scripts.tools.members.virtual import ViolationError
from scripts.tools.release.import_release import last_release
from scripts.tools.simulator.disk import SimDisk
from scripts.tools.simulator.member import SimNode
lazy from scripts.tools.simulator.world import World


class LastRelease:
    """An oracle that replays the committed log and opens members' disks with the code of the last release."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._release = last_release()
        self.since: dict[str, int] = self._release.versions.SINCE
        self._state = self._release.state.State()
        # Digests by log index; every log starts with a no-op at index 1.
        self._digests: dict[int, bytes] = {1: self._state.digest}
        self._follows = True

    def check(self, node: SimNode) -> None:
        """Check that a member's digest matches the last release's digest at the same index. Called after every member step."""
        self._go_on()
        assert node.core is not None
        index = node.core.applied_index
        if self._digests.get(index, node.core.state.digest) != node.core.state.digest:
            raise ViolationError(f"{node.node_id} has another digest at entry {index} than the last release")

    def _go_on(self) -> None:
        while (
            self._follows and (command := self._world.checker.committed(len(self._digests) + 1)) is not None
        ):
            index = len(self._digests) + 1
            if command[:1] == b"\x00" and command[:2] != ENTRY_PREFIX:
                try:
                    self._state.apply(index, command[1:])
                except self._release.versions.UnknownVersionError:
                    self._follows = False
                    return
            self._digests[index] = self._state.digest

    def open_disk(self, node: SimNode) -> None:
        """Check that the last release can open a copy of the member's disk, and recovers the same state from it."""
        copy = SimDisk(random.Random(0))
        copy.restore(node.disk.image())
        files = self._release.data_directory
        try:
            opened = files.open_storage(copy, files.owner_of(copy), node.world.settings.segment_bytes)
        except Exception as error:
            raise ViolationError(
                f"the last release cannot open the disk of {node.node_id}: {error}"
            ) from error
        assert node.core is not None
        if (
            opened.state.index == node.core.state.index
            and opened.state.checksum() != node.core.state.checksum()
        ):
            raise ViolationError(f"the last release finds another state on the disk of {node.node_id}")
