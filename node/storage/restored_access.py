"""The access rights in a backup, which may have been revoked after it was made.

A restore lists them, and ends some.
"""

from collections.abc import Iterator
from urllib.parse import urlsplit

from msgspec import Struct

from deskraft.statemachine.accounts.users.rules import is_blocked
from deskraft.statemachine.delivery.calendars.model import CalendarClosed
from deskraft.statemachine.delivery.sinks.rules import make_room
from deskraft.statemachine.protocol import Event
from deskraft.statemachine.state import State


class RestoredAccess(Struct, frozen=True):
    """Readable descriptions of the privileged accounts, feeds, kiosks and webhooks that would deliver.

    Feeds and kiosks have secret URLs that work without a log-in.
    """

    administrators: list[str]
    staff: list[str]
    feeds: list[str]
    kiosks: list[str]
    webhooks: list[str]

    def lines(self, *, revoked: bool) -> Iterator[str]:
        """Yield the lines of the report for the operator."""
        ended = " (ended)" if revoked else ""
        for title, items in (
            ("Administrators", self.administrators),
            ("Staff", self.staff),
            (f"Calendar feeds{ended}", self.feeds),
            (f"Kiosks{ended}", self.kiosks),
            (f"Webhooks{' (waiting)' if revoked else ''}", self.webhooks),
        ):
            yield f"{title}: {len(items)}"
            yield from (f"  {description}" for description in items)
        yield "Blocks, demotions and erasures made after the backup are undone: repeat them before you let people in."
        if not revoked:
            if self.feeds or self.kiosks or self.webhooks:
                yield "With --keep-access, these feeds, kiosks and webhooks work again, even if they were removed later."
            return
        if self.feeds:
            yield "The bell tells these members that they need a new calendar link."
        if self.kiosks:
            yield "Give each kiosk (entrance screen) a new link: deskraft space kiosk add"
        if self.webhooks:
            yield "Resume each webhook that you still want: deskraft sink resume ID"


def access_in(state: State) -> RestoredAccess:
    """Return the administrators, staff, calendar feeds, kiosks and active webhooks in the state."""
    accounts = state.accounts

    def who(user_id: str) -> str:
        return accounts.users[user_id].login + (" (blocked)" if is_blocked(state, user_id) else "")

    return RestoredAccess(
        administrators=sorted(
            who(user.id) for user in accounts.users.values() if user.role == "admin" and user.login_key
        ),
        staff=sorted(
            f"{who(user_id)}: {', '.join(account_status.staff_of)}"
            for user_id, account_status in accounts.statuses.items()
            if account_status.staff_of
        ),
        feeds=sorted(
            f"{who(feed.user_id)}: {_place(feed.space_id, feed.seat_id) or 'own bookings'}{', with names' if feed.names else ''}"
            for feeds in accounts.calendars.values()
            for feed in feeds.values()
        ),
        kiosks=sorted(
            f"{kiosk.name}: {_place(kiosk.space_id, kiosk.seat_id)}{', with initials' if kiosk.initials else ''}"
            for kiosks in state.spaces.kiosks.values()
            for kiosk in kiosks.values()
        ),
        # The rest of a webhook's URL may hold a secret.
        webhooks=sorted(
            f"{sink.id}: {urlsplit(sink.webhook.url).hostname} {sink.webhook.description}".rstrip()
            for sink in state.outbox.sinks.values()
            if sink.webhook is not None and sink.state == "active"
        ),
    )


def announce_ended_feeds(state: State, index: int, now_ms: int) -> None:
    """Add an event at the restore's log index for each user who has a calendar feed. The bell shows these
    events.

    Every release knows this event, so the backup's own release can run the restored cluster.
    """
    closings: list[Event] = [CalendarClosed(user_id, now_ms) for user_id in state.accounts.calendars]
    events = list(enumerate(closings))
    make_room(state, events, index)
    state.feed.extend(index, events)


def _place(space_id: str, seat_id: str) -> str:
    return f"{space_id}/{seat_id}" if seat_id else space_id
