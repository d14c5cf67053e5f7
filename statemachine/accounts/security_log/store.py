"""The table of the security log. What enters it, and in which chain: `statemachine/accounts/security_log/rules.py`."""

from __future__ import annotations

from collections import Counter, deque
from typing import get_args

from msgspec.structs import replace

from deskraft.statemachine.accounts.security_log.model import Chain, ChainHead, SecurityRecord
from deskraft.statemachine.limits import SECURITY_LOG_DAYS
from deskraft.statemachine.store.timers import SECURITY_DUE, Timers

DAY_MS = 24 * 3600 * 1000
EXPIRE_STEP = 20  # records for each time that the timer fires


class SecurityLog:
    """Records by number. A chain loses only its oldest, so it has no gaps."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.records: dict[int, SecurityRecord] = {}
        self.heads: dict[Chain, ChainHead] = {}
        # Derived from here on.
        self.chains: dict[str, deque[int]] = {chain: deque() for chain in get_args(Chain)}
        self.by_party: dict[str, dict[int, None]] = {}  # by actor and by subject
        self.by_place: dict[tuple[int, int], int] = {}
        # by UTC day, chain and `origin_owner`; None: all
        self.of_day: Counter[tuple[int, Chain, str | None]] = Counter()

    @property
    def count(self) -> int:
        """Records ever made."""
        return max((head.number for head in self.heads.values()), default=0)

    def add(self, record: SecurityRecord) -> None:
        """Add the newest record."""
        self.records[record.number] = record
        self.chains[record.chain].append(record.number)
        self.by_place[record.index, record.position] = record.number
        for party in _parties(record):
            self.by_party.setdefault(party, {})[record.number] = None
        self.of_day.update(_day_keys(record))
        self._set_timer(record.chain)

    def drop_oldest(self, chain: str) -> None:
        """Forget the oldest record of a chain."""
        record = self.records.pop(self.chains[chain].popleft())
        del self.by_place[record.index, record.position]
        for party in _parties(record):
            del self.by_party[party][record.number]
            if not self.by_party[party]:
                del self.by_party[party]
        for key in _day_keys(record):
            self.of_day[key] -= 1
            if not self.of_day[key]:
                del self.of_day[key]
        self._set_timer(chain)

    def expire(self, chain: str, now_ms: int) -> None:
        """Forget some records whose time is over; the timer fires again for the rest."""
        for _ in range(EXPIRE_STEP):
            if self.chains[chain] and self._due_ms(chain) <= now_ms:
                self.drop_oldest(chain)

    def of(self, party: str) -> list[SecurityRecord]:
        """The records with this actor or subject, oldest first."""
        return [self.records[number] for number in self.by_party.get(party, ())]

    def purge_origins(self, user_id: str) -> None:
        """Erase a user's addresses and devices. No hash changes."""
        for record in self.of(user_id):
            if record.origin_owner == user_id:
                self.records[record.number] = replace(record, origin=None, session_id="")

    def _due_ms(self, chain: str) -> int:
        """At midnight, so that a cluster at rest wakes once a day at most."""
        return (self.records[self.chains[chain][0]].at_ms // DAY_MS + 1 + SECURITY_LOG_DAYS) * DAY_MS

    def _set_timer(self, chain: str) -> None:
        if self.chains[chain]:
            self._timers.set(SECURITY_DUE + chain, self._due_ms(chain))
        else:
            self._timers.cancel(SECURITY_DUE + chain)


def _parties(record: SecurityRecord) -> dict[str, None]:
    return dict.fromkeys(filter(None, (record.actor, record.subject)))


def _day_keys(record: SecurityRecord) -> list[tuple[int, Chain, str | None]]:
    return [(record.at_ms // DAY_MS, record.chain, owner) for owner in (record.origin_owner, None)]
