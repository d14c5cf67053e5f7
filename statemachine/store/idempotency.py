"""Cached outcomes, which make repeated commands idempotent. `State._decide` chooses what is cached, `KEEP_CLIENT_KEY_MS` for how long."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from deskraft.statemachine.keys import key_name
from deskraft.statemachine.limits import KEY_SHARE, MAX_CLIENT_KEYS, MAX_KEYS_PER_SCOPE
from deskraft.statemachine.outcomes import Remembered
from deskraft.statemachine.store.paged_list import Pages
from deskraft.statemachine.store.scan_meter import ScanMeter


class IdempotencyStore:
    """Outcomes by their keys, and in order of expiry."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.outcomes: dict[str, Remembered] = {}  # by `key_name`
        # Derived from here on.
        self.keys_by_scope: dict[str, list[str]] = {}  # by `key_name`, oldest first; clients' keys only
        self.client_keys: Pages[Remembered] = Pages()  # in order of expiry: one class has one keeping time
        self.node_keys: Pages[Remembered] = Pages()

    def keys_left(self, scope: str) -> int:
        """How many more keys of clients may be remembered for a scope; 0 or less: none.

        A scope may have a share of what is free in all (Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet
        Switches", 1998). So the share of those who take most shrinks first, and there is always something left for a new scope.
        """
        used = len(self.keys_by_scope.get(scope, ()))
        free = MAX_CLIENT_KEYS - len(self.client_keys)
        return min(MAX_KEYS_PER_SCOPE, free // KEY_SHARE) - used

    def next_key_ends_ms(self, scope: str) -> int:
        """When the oldest remembered key of a scope ends; 0 when it has none."""
        names = self.keys_by_scope.get(scope)
        return self.outcomes[names[0]].expires_at_ms if names else 0

    def remember(self, name: str, remembered: Remembered) -> None:
        """Keep the first outcome under a key that is not known yet."""
        self.outcomes[name] = remembered
        if remembered.lasting:
            names = self.keys_by_scope.get(remembered.scope)
            if names is None:
                self.keys_by_scope[remembered.scope] = [name]
            else:
                names.append(name)
            self.client_keys.append(remembered)
        else:
            self.node_keys.append(remembered)

    def purge(self, scopes: Iterable[str]) -> None:
        """Forget every remembered outcome under these scopes."""
        wanted = frozenset(scopes)
        self._meter.walk(len(self.node_keys))
        for remembered in [each for each in self.node_keys if each.scope in wanted]:  # those of 15 seconds
            self.node_keys.purge(remembered)
            del self.outcomes[key_name(remembered.scope, remembered.key)]
        for scope in wanted:  # in whatever order: nothing that is left depends on it
            self._meter.charge(len(self.keys_by_scope.get(scope, ())))
            for name in self.keys_by_scope.pop(scope, ()):
                self.client_keys.purge(self.outcomes.pop(name))

    def expire(self, now_ms: int, most: int) -> None:
        """Forget the keys whose time is over by log time, up to `most` of each class."""
        for remembered in _take_expired(self.node_keys, now_ms, most):
            del self.outcomes[key_name(remembered.scope, remembered.key)]
        counts: dict[str, int] = {}
        for remembered in _take_expired(self.client_keys, now_ms, most):
            del self.outcomes[key_name(remembered.scope, remembered.key)]
            counts[remembered.scope] = counts.get(remembered.scope, 0) + 1
        for scope, count in counts.items():
            del self.keys_by_scope[scope][:count]
            if not self.keys_by_scope[scope]:
                del self.keys_by_scope[scope]

    def has_expired(self, now_ms: int) -> bool:
        """Whether `expire` has something to forget."""
        node, client = self.node_keys.first(), self.client_keys.first()
        return (node is not None and node.expires_at_ms <= now_ms) or (
            client is not None and client.expires_at_ms <= now_ms
        )


def _take_expired(keys: Pages[Remembered], now_ms: int, most: int) -> Iterator[Remembered]:
    while most and (oldest := keys.first()) is not None and oldest.expires_at_ms <= now_ms:
        keys.drop_first()
        most -= 1
        yield oldest
