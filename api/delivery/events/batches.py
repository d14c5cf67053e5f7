"""A batch of events, encoded and compressed once for all streams of an audience.

Only the public form of events is compressed. What a subscriber may see in full is stored uncompressed between the shared runs, so
the length of the output never depends on how private text resembles other people's text (BREACH).
"""

from functools import cached_property

from msgspec import structs

from deskraft.api.core.transport.content import GZIP_LEVEL, deflate
from deskraft.api.core.views.hidden_zones import HiddenZones
from deskraft.api.delivery.events.encoder import EncodedEvent, EventFilter
from deskraft.statemachine.accounts.audit.model import ActNoted

# The most events that are compressed together. A subscriber's own event splits one run, whose parts are compressed again.
RUN_EVENTS = 32

_Audience = tuple[EventFilter, frozenset[tuple[str, str]] | None]  # A view, and the zones hidden from it.
_Runs = dict[tuple[int, int], bytes]  # Compressed messages by the start and end of their numbers.


class Messages:
    """The messages of a batch for an audience, with those in `own` replaced for one of its subscribers."""

    def __init__(self, shared: list[bytes], runs: _Runs, own: dict[int, bytes]) -> None:
        self._shared, self._runs, self._own = shared, runs, own
        messages = shared.copy()
        for number, message in own.items():
            messages[number] = message
        self.text = b"".join(messages)

    def with_own(self, own: dict[int, bytes]) -> Messages:
        """Return a subscriber's messages, which share the compressed runs. The keys of `own` are numbers in the batch."""
        return Messages(self._shared, self._runs, own)

    @cached_property
    def deflated(self) -> bytes:
        """The text as deflate blocks."""
        blocks, start, count = [], 0, len(self._shared)
        for end in sorted({*self._own, *range(RUN_EVENTS, count, RUN_EVENTS), count}):
            if start < end:
                if (run := self._runs.get((start, end))) is None:
                    run = self._runs[start, end] = deflate(b"".join(self._shared[start:end]), GZIP_LEVEL)
                blocks.append(run)
            start = end
            if end in self._own:
                blocks.append(deflate(self._own[end], 0))
                start += 1
        return b"".join(blocks)


class Batch:
    """Consecutive events, with the users, groups and spaces that they concern."""

    __slots__ = ("_latest", "_shared", "about_everybody", "encoded_events", "groups", "spaces", "users")

    def __init__(self, encoded_events: list[EncodedEvent]) -> None:
        self.encoded_events = encoded_events
        # The numbers of the events that concern each user and each group.
        self.users: dict[str, list[int]] = {}
        self.groups: dict[str, list[int]] = {}
        for number, encoded in enumerate(encoded_events):
            for user_id in encoded.public_event.users:
                self.users.setdefault(user_id, []).append(number)
            if group_id := encoded.public_event.group_id:
                self.groups.setdefault(group_id, []).append(number)
        self._shared: dict[_Audience, Messages] = {}
        # The hub serves one user's streams in a row, so the latest result is often needed again.
        self._latest: tuple[object, Messages] | None = None
        self.spaces = {space for encoded in encoded_events for space in encoded.public_event.spaces}
        # Cluster-wide actions (logging out all users, removing an SSO provider, requiring a second factor) name no user but can
        # revoke any stream.
        self.about_everybody = any(isinstance(encoded.event, ActNoted) for encoded in encoded_events)

    def messages(self, view: EventFilter, group_ids: tuple[str, ...], hidden: HiddenZones | None) -> Messages:
        """Return the messages for a view. Only the events about its user or about `group_ids` are encoded for it alone."""
        events, zones = self.encoded_events, None if hidden is None else hidden.zones
        if self._latest is not None and self._latest[0] == (view, group_ids, zones):
            return self._latest[1]
        # Events about other users look the same to all subscribers whose views differ only in the user.
        others = structs.replace(view, user_id="")
        if (messages := self._shared.get((others, zones))) is None:
            shared = [encoded.message(others, hidden) for encoded in events]
            messages = self._shared[others, zones] = Messages(shared, {}, {})
        numbers = self.users.get(view.user_id, []) + [
            at for group_id in group_ids for at in self.groups[group_id]
        ]
        if numbers:
            own_view = structs.replace(view, group_ids=group_ids)
            messages = messages.with_own({at: events[at].message(own_view, hidden) for at in numbers})
        self._latest = (view, group_ids, zones), messages
        return messages
