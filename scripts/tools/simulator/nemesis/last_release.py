"""Runs the code of the last release as an oracle for members that are not upgraded yet.

Members of the simulated world share the code of the tree, and differ in the versions that they may run. So whether a member of the last release
would have done the same is checked here: it carries out the committed log up to the entry that it cannot follow, and has to have the members'
digest at each index; and it opens the disk of each member that is given the old program, or that has fetched a snapshot with it.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

from deskraft.node.raft.membership import ENTRY_PREFIX
from scripts.tools.members.virtual import ViolationError
from scripts.tools.release.older import last_release
from scripts.tools.simulator.disk import SimDisk
from scripts.tools.simulator.member import SimNode

if TYPE_CHECKING:
    from scripts.tools.simulator.world import World


class LastRelease:
    """See the module."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._release = last_release()
        self.since: dict[str, int] = self._release.versions.SINCE
        self._state = self._release.state.State()
        self._digests: dict[int, bytes] = {1: self._state.digest}  # every log begins with an entry for nobody
        self._follows = True

    def check(self, node: SimNode) -> None:
        """After each step of a member."""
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
        """The files that the programs before have left there, or that a leader has sent."""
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
