"""Bootstrap safety: when a member with an empty disk may vote and acknowledge.

An empty disk is either new, or was wiped and has lost its votes and acknowledgements. Wiped members must not
elect each other and start a second cluster beside an existing log. So an empty disk promises nothing until
one of these holds:

- All voters of cluster.yml are connected at once, and all logs are empty. Then no other disk holds anything
  that this one acknowledged. The member moves to a term in which it cannot have voted. It persists this
  permission (`RaftLog.promise`) before its first promise.
- A leader reports that its cluster is already founded (`node.raft.membership`), which happened without this
  disk.

Uncommitted entries block the bootstrap only if a disk is lost: the majority that elected their leader has
persisted its permission. If one of those disks is lost, what it acknowledged may have been committed, and the
others may wait forever.

Limit: if *all* machines in cluster.yml lose their disks, only a running member that joined later can reveal
the old cluster.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import Introduction


class BootstrapCheck:
    """The bootstrap check of one core. It matters only while the disk is empty."""

    def __init__(
        self,
        node_id: str,
        journal: RaftLog,
        present: Collection[str],
        introductions: Mapping[str, Introduction],
        adopt_term: Callable[[str, int], None],
    ) -> None:
        self._node_id = node_id
        self._journal = journal
        self._present = present  # whose links to this member stand
        self._introductions = introductions  # of these and of those whose links have ended
        self._adopt_term = adopt_term  # as if that member had reported that term

    def awaits(self) -> list[str]:
        """The members that block the bootstrap: absent voters and peers with a log. Empty when this member may promise."""
        journal = self._journal
        if journal.may_promise or journal.last_index > 1 or journal.membership.configuration.has_cluster_id:
            return []
        absent = {*journal.membership.configuration.voters} - {self._node_id} - {*self._present}
        return sorted(absent | self._holders())

    def _holders(self) -> set[str]:
        """Peers whose log was not empty at their handshake, whether or not cluster.yml names them."""
        return {id_ for id_, each in self._introductions.items() if each.last_index > 1}

    def why_waiting(self) -> str:
        """`awaits` as a message for the operator; "" when nothing blocks."""
        awaited, holders = self.awaits(), self._holders()
        if not awaited:
            return ""
        listed = ", ".join(f"{id_} {'has data' if id_ in holders else 'is unreachable'}" for id_ in awaited)
        return f"this disk is empty, and a new cluster needs all its nodes, with empty disks: {listed}"

    def may_promise(self) -> bool:
        """Whether this member may vote, campaign and acknowledge. The permission is persisted before its
        first use.

        The candidate checks whether this member is a voter: the entry that promotes it may not have arrived
        here yet.
        """
        journal = self._journal
        if journal.may_promise:
            return True
        if self.awaits():
            return False
        if not (journal.last_index > 1 or journal.membership.configuration.has_cluster_id):
            journal.promise()
            self._leave_terms_behind()
        return True

    def _leave_terms_behind(self) -> None:
        """Skip every term that a peer has reached: a wiped disk may have voted in any of them."""
        introductions = self._introductions
        newest = max(introductions, key=lambda id_: introductions[id_].term, default="")
        if newest and introductions[newest].term > 0:
            self._adopt_term(newest, introductions[newest].term + 1)

    def may_acknowledge(self, leader_id: str) -> bool:
        """Whether to accept entries from that leader.

        Without this check a stale leader could found a second cluster with a wiped disk.
        """
        return self.may_promise() or self._introductions[leader_id].founding != ""
