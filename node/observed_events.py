"""Recent changes of leader and of peer reachability, as this process observed them.

For diagnosis only. The last OBSERVED_EVENTS_KEPT are kept in memory, so members may differ and a restart clears
them. A peer that was never reachable gets no `silent` event.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import Literal

from msgspec import Struct

OBSERVED_EVENTS_KEPT = 64  # beyond it: the oldest is dropped

ObservedEventKind = Literal["started", "leads", "no-leader", "silent", "heard"]


class ObservedEvent(Struct, frozen=True):
    """One change, at `at_ms` by the cluster's clock as this member read it. `member_id` is None where nobody leads."""

    at_ms: int
    kind: ObservedEventKind
    member_id: str | None
    term: int


class ObservedEvents:
    """The latest changes. Updated every turn, so the case without a change must be cheap."""

    def __init__(self, node_id: str, now_ms: Callable[[], int]) -> None:
        self._now_ms = now_ms
        self._kept: deque[ObservedEvent] = deque(maxlen=OBSERVED_EVENTS_KEPT)
        self._leader: tuple[str | None, int] = (None, 0)
        self._heard: dict[str, bool] = {}
        self._note("started", node_id, 0)

    def leader(self, leader_id: str | None, term: int) -> None:
        """The leader, as far as this member knows."""
        before = self._leader
        if leader_id is None:
            self._leader = (None, term)
            if before[0] is not None:
                self._note("no-leader", None, term)
        elif (leader_id, term) != before:
            self._leader = (leader_id, term)
            self._note("leads", leader_id, term)

    def peer(self, peer_id: str, heard: bool, term: int) -> None:
        """Whether a member was heard lately."""
        if heard != self._heard.get(peer_id, False):
            self._heard[peer_id] = heard
            self._note("heard" if heard else "silent", peer_id, term)

    def newest_first(self) -> list[ObservedEvent]:
        """The retained events."""
        return list(reversed(self._kept))

    def _note(self, kind: ObservedEventKind, member_id: str | None, term: int) -> None:
        self._kept.append(ObservedEvent(self._now_ms(), kind, member_id, term))
