"""An index of the rows that a user wrote on other people's data, so that erasure finds them without a scan."""

from dataclasses import dataclass, field

from deskraft.statemachine.accounts.users.model import ERASED


@dataclass
class AuthorIndex[Key]:
    """A derived index of rows by author.

    `keys` maps an author to their row keys, in table order. `erased` holds the erased users who still have indexed rows.
    """

    keys: dict[str, dict[Key, None]] = field(default_factory=dict)
    erased: set[str] = field(default_factory=set)

    def add(self, user_id: str, key: Key) -> None:
        """Index a row, unless it has no author."""
        if user_id and user_id != ERASED:
            self.keys.setdefault(user_id, {})[key] = None

    def discard(self, user_id: str, key: Key) -> None:
        """Remove a row from the index, if present."""
        if (keys := self.keys.get(user_id)) is not None:
            keys.pop(key, None)
            if not keys:
                del self.keys[user_id]
                self.erased.discard(user_id)

    def mark_erased(self, user_id: str) -> None:
        """Queue a user's rows to be anonymised."""
        if user_id in self.keys:
            self.erased.add(user_id)
