"""Tracks the admission verdicts of peers, and stops this member once the cluster has excluded it.

A member that was removed, or returns with another disk, is refused by every peer that has applied that
configuration. One refusal proves little, because the peer may lag. So the member stops after REFUSED_SECONDS
only if a leader refused it, by a configuration newer than any known to include it, and no peer admitted it by
one at least as new. Other peers' refusals count after DOUBTED_SECONDS: there may never be a leader (two of
three disks lost), and the operator has to know. A needless stop costs a restart and no data.

A member stops at once if a peer reports a cluster version that it cannot run: that peer has applied the
upgrade.
"""

from __future__ import annotations

from deskraft.node.errors import FailStopError, OtherProgramError
from deskraft.node.raft.membership import Verdict, why_stopped
from deskraft.node.raft.program import OTHER_VERSION
from deskraft.statemachine.versions import UnknownVersionError

REFUSED_SECONDS = 1.0
DOUBTED_SECONDS = 4.0  # several elections


class NoPlaceError(FailStopError):
    """This node is not a member. `removed`: an operator removed it, so the exit is a normal one."""

    def __init__(self, message: str, *, removed: bool) -> None:
        super().__init__(message)
        self.removed = removed


class Admission:
    """The verdicts received; the one from the newest configuration wins."""

    def __init__(self) -> None:
        self._welcome_index = -1
        self._refused: tuple[Verdict, float] | None = None  # and when it ends this member
        self._version = 0  # by which the cluster works, when we were refused for that

    def note(self, verdict: Verdict, now: float, last_index: int = 0) -> None:
        """Record the verdict of a peer that we dialled.

        A follower's refusal by an entry up to our `last_index` is ignored: the leader that sent us those
        entries knew more.
        """
        if verdict.code == "":
            self._welcome_index = max(self._welcome_index, verdict.index)
        elif verdict.code == OTHER_VERSION:
            self._version = max(self._version, verdict.index)
        elif verdict.final or (verdict.code in ("not-a-member", "other-disk") and verdict.index > last_index):
            stop_at = now + (REFUSED_SECONDS if verdict.final else DOUBTED_SECONDS)
            before, before_at = self._refused or (verdict, stop_at)
            if verdict.index >= before.index:
                self._refused = (verdict, min(stop_at, before_at))

    @property
    def refused(self) -> bool:
        """Whether a refusal is pending for `tick`."""
        return self._refused is not None or self._version > 0

    def tick(self, node_id: str, known_index: int, versions: range, now: float) -> None:
        """Called at every turn. `known_index`: the newest configuration in which this member has its place; `versions`: those that it can run.

        Raises NoPlaceError or OtherProgramError.
        """
        if self._version >= versions.stop:
            raise OtherProgramError(str(UnknownVersionError(self._version, versions)))
        if self._refused is None:
            return
        verdict, stop_at = self._refused
        if verdict.index <= max(known_index, self._welcome_index):
            self._refused = None
        elif now >= stop_at:
            had_place = known_index > 0
            raise NoPlaceError(
                why_stopped(node_id, verdict, had_data=had_place),
                removed=had_place and verdict.code == "not-a-member",
            )
