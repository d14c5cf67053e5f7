"""Bootstrap safety: decides when a member with an empty disk may vote and acknowledge entries.

An empty disk is either new, or was wiped and has lost its votes and acknowledgements. Wiped members must not
elect each other and start a second cluster beside an existing log. So a member with an empty disk neither
votes nor acknowledges until one of these conditions holds:

- All voters of cluster.yml are connected at the same time, and all their logs are empty. Then no other disk
  holds an entry that this member acknowledged. The member moves to a term in which it cannot have voted, and
  persists the permission (`RaftLog.promise`) before its first vote or acknowledgement.
- A leader reports that its cluster is already bootstrapped (`node.raft.membership`), which happened without
  this disk.

Uncommitted entries block the bootstrap only if a disk is lost, because the majority that elected their leader
has persisted its permission. If one of those disks is lost, the entries that it acknowledged may have been
committed, and the other members may wait forever.

Limitation: if *all* machines in cluster.yml lose their disks, only a running member that joined later can
reveal that an old cluster exists. And a founder that has neither the permission nor an entry cannot help to
elect a leader, even if its disk is registered; until a leader reaches it, it counts as a failed member.
"""

from collections.abc import Callable, Collection, Mapping

from deskraft.node.raft.log import RaftLog
from deskraft.node.raft.membership import Introduction


class BootstrapCheck:
    """Decides whether a member with an empty disk may vote and acknowledge entries.

    Has no effect once the disk has data.
    """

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
        self._present = present  # Peers whose inbound link to this member is up.
        self._introductions = introductions  # Handshake data of connected and formerly connected peers.
        self._adopt_term = adopt_term  # Moves to a term as if the given peer had reported it.

    def awaits(self) -> list[str]:
        """Return the members that block the bootstrap: absent voters and peers with a log.

        The list is empty if this member may vote.
        """
        journal = self._journal
        if journal.may_promise or journal.last_index > 1 or journal.membership.configuration.has_cluster_id:
            return []
        absent = {*journal.membership.configuration.voters} - {self._node_id} - {*self._present}
        return sorted(absent | self._holders())

    def _holders(self) -> set[str]:
        """Return the peers whose log was not empty at their handshake, even those outside cluster.yml."""
        return {id_ for id_, introduction in self._introductions.items() if introduction.last_index > 1}

    def why_waiting(self) -> str:
        """Return a message for the operator that names the members blocking the bootstrap, or ""."""
        awaited = self.awaits()
        if not awaited:
            return ""
        if holders := sorted(self._holders()):
            return (
                f"this disk is empty, and the cluster's data is on {' and '.join(holders)}: "
                "this node waits for a leader to send it"
            )
        listed = ", ".join(f"{id_} is unreachable" for id_ in awaited)
        return (
            "this disk is empty, so this node waits for a running cluster, or for all nodes of a new one: "
            f"{listed}"
        )

    def may_promise(self) -> bool:
        """Return whether this member may vote, campaign and acknowledge.

        The permission is persisted before its first use.

        Whether this member is a voter is checked by the candidate, not here: the entry that promotes this
        member may not have reached it yet.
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
        """Return whether this member may accept entries from the given leader.

        Without this check, a stale leader could bootstrap a second cluster together with a wiped member.
        """
        return self.may_promise() or self._introductions[leader_id].founding != ""
