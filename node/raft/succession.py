"""Chooses the follower that takes over in a leadership transfer.

Only one follower is asked at a time, because several candidates in one term could split the votes of a
five-member cluster. A follower that has not taken over after SUCCESSOR_SECONDS is skipped while there are
other candidates.
"""

from collections.abc import Callable

from deskraft.node.raft.election import CAMPAIGN_SECONDS, LONGEST
from deskraft.node.raft.engine import Peer
from deskraft.node.raft.guards import Guard

# Time that a successor gets to win its election during a leadership transfer.
SUCCESSOR_SECONDS = CAMPAIGN_SECONDS[LONGEST]


class Succession:
    """A leader's requests to its followers to take over."""

    def __init__(self, guard: Guard, counts: Callable[[str], bool]) -> None:
        self._guard = guard
        self._counts = counts  # Returns whether a member is a voter on its registered disk.
        # When each peer was asked to take over leadership in this term.
        self._asked_to_lead: dict[str, float] = {}

    def reset(self) -> None:
        """Discard the earlier requests, because leadership has changed."""
        self._asked_to_lead.clear()

    def ask_any(self, now: float) -> bool:
        """Ask one voter to take over. Return False if none is ready yet."""
        successors = [peer_id for peer_id in self._guard.engine.shown() if self._counts(peer_id)]
        successors.sort(key=lambda peer_id: self._asked_to_lead.get(peer_id, float("-inf")))
        if successors and now - self._asked_to_lead.get(successors[-1], float("-inf")) < SUCCESSOR_SECONDS:
            return self.ask(successors[-1])
        for peer_id in successors:
            if self.ask(peer_id):
                self._asked_to_lead[peer_id] = now
                return True
        return False

    def ask(self, peer_id: str) -> bool:
        """Ask this follower to take over. Return False if it is not ready yet."""
        accepted: list[bool] = []
        self._guard.engine.transferLeadership(
            Peer(peer_id), lambda _result, error: accepted.append(error == 0)
        )
        return accepted == [True]
