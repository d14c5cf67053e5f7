"""Operations that span several turns, as generators of work items: see `node.pipeline`."""

from __future__ import annotations

from collections.abc import Callable, Generator
from typing import Any, NamedTuple


class OnJournal(NamedTuple):
    """Work: done where the journal is written, after all frames submitted so far are durable."""

    task: Callable[[], object]


class OnThread(NamedTuple):
    """Work: blocks on the disk, so it is done beside the turns. Its result comes back into the sequence."""

    task: Callable[[], object]


class Pause(NamedTuple):
    """Work: let turns be taken for a while."""

    seconds: float


Work = OnJournal | OnThread | Pause
Sequence = Generator[Work, Any, None]
