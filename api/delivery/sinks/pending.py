"""Counts the events that a webhook has yet to get."""

import asyncio
from itertools import batched

from deskraft.node.delivery.transports.webhook import is_wanted
from deskraft.statemachine.delivery.sinks.model import Sink
from deskraft.statemachine.state import State

MAX_EXAMINED = 5_000  # Later events count as pending, whatever their type.
EXAMINED_A_TURN = 100  # The events examined before yielding to the event loop.


async def pending_count(state: State, sink: Sink) -> int | None:
    """Return how many events wait for a retry or for their first attempt, or None if the sink is no webhook.

    While a receiver is unavailable, its events wait behind the cursor, among those that it does not want.
    """
    webhook = sink.webhook
    if webhook is None:
        return None
    count = len(state.outbox.held.get(sink.id, ())) + state.feed.count_after(sink.cursor)
    if not (webhook.chat or webhook.types or webhook.space_ids):
        return count
    events = state.feed.after(sink.cursor, MAX_EXAMINED)
    for part in batched(events, EXAMINED_A_TURN, strict=False):
        count -= sum(not is_wanted(webhook, event) for _, _, event in part)
        await asyncio.sleep(0)
    return count
