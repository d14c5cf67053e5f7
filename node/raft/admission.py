"""Tracks the admission verdicts of peers, and stops this member once the cluster has excluded it.

A member that was removed, or returns with a different disk, is refused by every peer that has applied that
configuration. A single refusal is not conclusive, because the peer may lag. So the member stops after
REFUSED_SECONDS only if a leader refused it, based on a configuration newer than any known to include the
member, and no peer admitted it based on a configuration at least as new. Refusals from other peers stop the
member after DOUBTED_SECONDS, because there may never be a leader (two of three disks lost) and the operator
must be alerted. An unnecessary stop costs a restart but loses no data.

A member stops immediately if a peer reports a cluster version that the member cannot run, because that peer
has already applied the upgrade.
"""

from deskraft.node.errors import FailStopError, OtherProgramError
from deskraft.node.raft.membership import AdmissionDecision, why_stopped
from deskraft.node.raft.program import OTHER_VERSION
from deskraft.statemachine.versions import UnknownVersionError

REFUSED_SECONDS = 1.0
# A node that only non-leaders refuse stops after this long, which allows for several elections.
DOUBTED_SECONDS = 4.0


class NoPlaceError(FailStopError):
    """The cluster does not accept this node as a member.

    `removed` is True if an operator removed it, which is a normal exit.
    """

    def __init__(self, message: str, *, removed: bool) -> None:
        super().__init__(message)
        self.removed = removed


class Admission:
    """Collects the peers' admission verdicts. The verdict based on the newest configuration prevails."""

    def __init__(self) -> None:
        self._welcome_index = -1
        # The pending refusal, and the time at which it stops this member.
        self._refused: tuple[AdmissionDecision, float] | None = None
        self._version = 0  # The cluster's rules version, if a peer rejected this member as too old.

    def note(self, verdict: AdmissionDecision, now: float, last_index: int = 0) -> None:
        """Record the verdict of a peer that this member dialled.

        A follower's refusal is ignored if it is based on an entry at or below the local `last_index`: the
        leader that replicated those entries to this member had newer information than that follower.
        """
        if verdict.code == "":
            self._welcome_index = max(self._welcome_index, verdict.index)
        elif verdict.code == OTHER_VERSION:
            self._version = max(self._version, verdict.index)
        elif verdict.final or (verdict.code in ("not-a-member", "other-disk") and verdict.index > last_index):
            stop_at = now + (REFUSED_SECONDS if verdict.final else DOUBTED_SECONDS)
            earlier, earlier_stop_at = self._refused or (verdict, stop_at)
            if verdict.index >= earlier.index:
                self._refused = (verdict, min(stop_at, earlier_stop_at))

    @property
    def refused(self) -> bool:
        """Whether a refusal is pending, so that `tick` must be called."""
        return self._refused is not None or self._version > 0

    def tick(self, node_id: str, known_index: int, versions: range, now: float) -> None:
        """Raise NoPlaceError or OtherProgramError if a pending refusal means that this member must stop.

        `known_index` is the index of the newest configuration that includes this member. `versions` are the
        cluster versions that it can run.
        """
        if self._version >= versions.stop:
            raise OtherProgramError(str(UnknownVersionError(self._version, versions)))
        if self._refused is None:
            return
        verdict, stop_at = self._refused
        if verdict.index <= max(known_index, self._welcome_index):
            self._refused = None
        elif now >= stop_at:
            was_member = known_index > 0
            raise NoPlaceError(
                why_stopped(node_id, verdict, had_data=was_member),
                removed=was_member and verdict.code == "not-a-member",
            )
