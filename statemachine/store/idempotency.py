"""Cached outcomes, which make retried commands idempotent.

`State._decide` chooses which outcomes are cached. Outcomes of client keys are kept for `KEEP_CLIENT_KEY_MS`.
"""

from collections.abc import Iterable, Iterator

from deskraft.statemachine.keys import key_name
from deskraft.statemachine.limits import KEY_SHARE, MAX_CLIENT_KEYS, MAX_KEYS_PER_SCOPE
from deskraft.statemachine.outcomes import Remembered
from deskraft.statemachine.store.paged_list import Pages
from deskraft.statemachine.store.scan_meter import ScanMeter


class IdempotencyStore:
    """Cached outcomes, indexed by idempotency key and by expiry."""

    def __init__(self, meter: ScanMeter) -> None:
        self._meter = meter
        self.outcomes: dict[str, Remembered] = {}  # Keyed by `key_name`.
        # The remaining attributes are derived indexes.
        # Maps a scope to the `key_name` values of its client keys, oldest first.
        self.keys_by_scope: dict[str, list[str]] = {}
        # In order of expiry, because all keys of one class have the same lifetime.
        self.client_keys: Pages[Remembered] = Pages()
        self.node_keys: Pages[Remembered] = Pages()

    def keys_left(self, scope: str) -> int:
        """Return how many more client keys the scope may store; zero or less means none.

        A scope may use a share of the total free capacity (Choudhury and Hahne, "Dynamic Queue Length Thresholds for
        Shared-Memory Packet Switches", 1998). So the heaviest users reach their limit first, and there is always room for a new
        scope.
        """
        used = len(self.keys_by_scope.get(scope, ()))
        free = MAX_CLIENT_KEYS - len(self.client_keys)
        return min(MAX_KEYS_PER_SCOPE, free // KEY_SHARE) - used

    def next_key_ends_ms(self, scope: str) -> int:
        """Return when the scope's oldest client key expires; 0 if the scope has none."""
        names = self.keys_by_scope.get(scope)
        return self.outcomes[names[0]].expires_at_ms if names else 0

    def remember(self, name: str, remembered: Remembered) -> None:
        """Cache the first outcome of a new idempotency key."""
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
        """Delete all cached outcomes of these scopes."""
        purged_scopes = frozenset(scopes)
        self._meter.walk(len(self.node_keys))
        # A full scan is cheap, because node keys live for only 15 seconds.
        for remembered in [cached for cached in self.node_keys if cached.scope in purged_scopes]:
            self.node_keys.purge(remembered)
            del self.outcomes[key_name(remembered.scope, remembered.key)]
        for scope in purged_scopes:  # The set's iteration order does not affect the resulting state.
            self._meter.charge(len(self.keys_by_scope.get(scope, ())))
            for name in self.keys_by_scope.pop(scope, ()):
                self.client_keys.purge(self.outcomes.pop(name))

    def expire(self, now_ms: int, most: int) -> None:
        """Delete up to `most` expired node keys and up to `most` expired client keys."""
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
        """Return whether any idempotency key has expired and awaits deletion by `expire`."""
        node, client = self.node_keys.first(), self.client_keys.first()
        return (node is not None and node.expires_at_ms <= now_ms) or (
            client is not None and client.expires_at_ms <= now_ms
        )


def _take_expired(keys: Pages[Remembered], now_ms: int, most: int) -> Iterator[Remembered]:
    while most and (oldest := keys.first()) is not None and oldest.expires_at_ms <= now_ms:
        keys.drop_first()
        most -= 1
        yield oldest
