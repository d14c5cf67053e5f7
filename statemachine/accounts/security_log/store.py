"""Storage for the security log. `statemachine/accounts/security_log/rules.py` decides what is recorded, and in which chain."""

from collections import Counter, deque
from operator import attrgetter
from typing import get_args

from msgspec.structs import replace

from deskraft.statemachine.accounts.security_log.model import Chain, ChainHead, SecurityRecord
from deskraft.statemachine.limits import SECURITY_LOG_DAYS
from deskraft.statemachine.store.timers import SECURITY_DUE, Timers

DAY_MS = 24 * 3600 * 1000
EXPIRE_STEP = 20  # Records deleted each time the retention timer fires.


class SecurityLog:
    """Security records, keyed by number. Only a chain's oldest record is ever deleted, so chains have no gaps."""

    def __init__(self, timers: Timers) -> None:
        self._timers = timers
        self.records: dict[int, SecurityRecord] = {}
        self.heads: dict[Chain, ChainHead] = {}
        # The remaining attributes are derived indexes.
        self.chains: dict[str, deque[int]] = {chain: deque() for chain in get_args(Chain)}
        # Record numbers, indexed under both actor and subject.
        self.by_party: dict[str, dict[int, None]] = {}
        self.by_place: dict[tuple[int, int], int] = {}
        # Record counts by UTC day, chain and `origin_owner`. The owner None holds the chain's total for the day.
        self.of_day: Counter[tuple[int, Chain, str | None]] = Counter()

    @property
    def count(self) -> int:
        """Return the total number of records ever added."""
        return max(map(attrgetter("number"), self.heads.values()), default=0)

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
        """Delete the oldest record of a chain."""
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
        """Delete up to EXPIRE_STEP expired records of a chain; the timer fires again for the rest."""
        for _ in range(EXPIRE_STEP):
            if self.chains[chain] and self._due_ms(chain) <= now_ms:
                self.drop_oldest(chain)

    def of(self, party: str) -> list[SecurityRecord]:
        """Return the records with this actor or subject, oldest first."""
        return [self.records[number] for number in self.by_party.get(party, ())]

    def purge_origins(self, user_id: str) -> None:
        """Erase the client addresses and devices from a user's records. The records' hashes stay the same."""
        for record in self.of(user_id):
            if record.origin_owner == user_id:
                self.records[record.number] = replace(record, origin=None, session_id="")

    def _due_ms(self, chain: str) -> int:
        """Return when the chain's oldest record expires: always at UTC midnight, so that an idle cluster wakes at most once a day."""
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
