"""Recent changes of leader and of peer reachability, as this process observed them.

For diagnosis only. The last OBSERVED_EVENTS_KEPT are kept in memory, so members may differ and a restart clears
them. A peer that was never reachable gets no `silent` event.
"""

from collections import deque
from collections.abc import Callable
from typing import Literal

from msgspec import Struct

OBSERVED_EVENTS_KEPT = 64  # Number of cluster events kept in memory; the oldest is dropped first.

ObservedEventKind = Literal["started", "leads", "no-leader", "silent", "heard"]


class ObservedEvent(Struct, frozen=True):
    """A change of leader or of peer reachability.

    `at_ms` is the cluster time as this member estimated it. `member_id` is None for a `no-leader` event.
    """

    at_ms: int
    kind: ObservedEventKind
    member_id: str | None
    term: int


class ObservedEvents:
    """The latest leader and reachability changes. Updated in every pipeline turn, so an update without a change must be cheap."""

    def __init__(self, node_id: str, now_ms: Callable[[], int]) -> None:
        self._now_ms = now_ms
        self._kept: deque[ObservedEvent] = deque(maxlen=OBSERVED_EVENTS_KEPT)
        self._leader: tuple[str | None, int] = (None, 0)
        self._heard: dict[str, bool] = {}
        self._note("started", node_id, 0)

    def leader(self, leader_id: str | None, term: int) -> None:
        """Record an event if the leader or its term has changed. `leader_id` is None if no leader is known."""
        before = self._leader
        if leader_id is None:
            self._leader = (None, term)
            if before[0] is not None:
                self._note("no-leader", None, term)
        elif (leader_id, term) != before:
            self._leader = (leader_id, term)
            self._note("leads", leader_id, term)

    def peer(self, peer_id: str, heard: bool, term: int) -> None:
        """Record an event if the peer's reachability (`heard`) has changed."""
        if heard != self._heard.get(peer_id, False):
            self._heard[peer_id] = heard
            self._note("heard" if heard else "silent", peer_id, term)

    def newest_first(self) -> list[ObservedEvent]:
        """Return the retained events, newest first."""
        return list(reversed(self._kept))

    def _note(self, kind: ObservedEventKind, member_id: str | None, term: int) -> None:
        self._kept.append(ObservedEvent(self._now_ms(), kind, member_id, term))
