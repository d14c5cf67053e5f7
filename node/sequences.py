"""Work items for operations that span several pipeline turns. Such an operation is a generator; see `node.pipeline`."""

from collections.abc import Callable, Generator
from typing import Any, NamedTuple


class OnJournal(NamedTuple):
    """A work item that runs on the journal thread, after all frames submitted so far are durable."""

    task: Callable[[], object]


class OnThread(NamedTuple):
    """A work item that blocks on the disk and so runs on a worker thread. Its result is sent back into the generator."""

    task: Callable[[], object]


class Pause(NamedTuple):
    """A work item that sleeps, so that the pipeline can take turns meanwhile."""

    seconds: float


Work = OnJournal | OnThread | Pause
Sequence = Generator[Work, Any]
