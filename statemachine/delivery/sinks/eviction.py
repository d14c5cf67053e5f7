"""Chooses the dead letters to evict when a sink has more than MAX_DEAD_LETTERS."""

from collections import deque
from heapq import heapify, heappop, heappush

from deskraft.statemachine.delivery.sinks.model import EventPosition
from deskraft.statemachine.limits import MAX_DEAD_LETTERS
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.store.tables import ApplyContext, Tables

LETTER_WORK = 2  # Work units for finding and ranking the account of one dead letter.
_OWNED_RECORDS = ("booking", "waiter", "assignment", "session")


def evict_fairly(tables: Tables, context: ApplyContext, sink_id: str) -> int:
    """Evict the oldest dead letter of the account with the most letters, until the rest fit. Return the number evicted."""
    letters = tables.outbox.dead_letters[sink_id]
    excess = len(letters) - MAX_DEAD_LETTERS
    if excess <= 0:
        return 0
    context.work += LETTER_WORK * len(letters)
    by_account: dict[str, deque[tuple[int, EventPosition]]] = {}
    for age, (position, letter) in enumerate(letters.items()):
        by_account.setdefault(account_of(letter.event), deque()).append((age, position))
    ranking = [
        (-len(account_letters), account_letters[0], account)
        for account, account_letters in by_account.items()
    ]
    heapify(ranking)
    for _ in range(excess):
        account = heappop(ranking)[2]
        account_letters = by_account[account]
        tables.outbox.drop_dead_letter(sink_id, account_letters.popleft()[1])
        if account_letters:
            heappush(ranking, (-len(account_letters), account_letters[0], account))
    return excess


def account_of(event: Event) -> str:
    """Return the id of the user whose share an event counts against. A notice to an attendee counts against the organiser."""
    record = next(filter(None, (getattr(event, name, None) for name in _OWNED_RECORDS)), event)
    return str(getattr(record, "user_id", ""))
