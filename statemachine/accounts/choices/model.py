"""Records, commands and the event for user preferences: favourites, deputies, visibility, colleagues and push devices."""

from typing import Literal

from deskraft.statemachine.record import Record

ShownTo = Literal["", "groups", "everybody"]
TimeFormat = Literal["", "12", "24"]


class Device(Record, frozen=True):
    """A browser that receives Web Push notifications about a user's bookings.

    `endpoint` is the push service URL. Notifications are encrypted with `public_key` and `auth`. `kid` is the id of the key in
    the cluster's secret file that signs them. The browser receives only events after `revision`.
    """

    id: str
    endpoint: str
    public_key: str
    auth: str
    language: Literal["ru", "en"]
    kid: str
    revision: str = ""


class OwnChoices(Record, frozen=True):
    """A user's preferences.

    - `favourites`: favourite seats as (space, seat), in the user's order.
    - `deputies`: the users who may book for this user, in the user's order.
    - `shown_to`: who sees where the user sits: no other user (empty), users who share a group, or all users.
    - `colleagues`: the users whose bookings this user follows.
    - `devices`: the browsers that receive push notifications, oldest first.
    - `unlisted`: the user has opted out of the directory.
    - `inbox_read_index`: the log index up to which the user has read their inbox.
    - `language`: the language in which the user joined; empty if unknown.
    - `time_format`: the 12- or 24-hour clock that the user has chosen; empty to follow the browser.
    - `browser_time_format`: the clock of the browser that the user used last; empty if unknown.
    - `shown_by`: `default` until the user confirms the office's default for `shown_to`, and `user` once they have chosen.
    """

    user_id: str
    favourites: tuple[tuple[str, str], ...] = ()
    deputies: tuple[str, ...] = ()
    shown_to: ShownTo = ""
    colleagues: tuple[str, ...] = ()
    devices: tuple[Device, ...] = ()
    unlisted: bool = False
    inbox_read_index: int = 0
    language: Literal["", "ru", "en"] = ""
    time_format: TimeFormat = ""
    browser_time_format: TimeFormat = ""
    shown_by: Literal["", "default", "user"] = ""

    @property
    def twelve_hours(self) -> bool:
        """Whether the user reads times on a 12-hour clock."""
        return (self.time_format or self.browser_time_format) == "12"


class SetFavourites(Record, frozen=True, tag=48):
    """Set the favourite seats of the session's user, each as (space, seat), in order of preference."""

    seats: tuple[tuple[str, str], ...]


class SetDeputies(Record, frozen=True, tag=49):
    """Set the deputies, who may make, move and cancel bookings for the session's user."""

    user_ids: tuple[str, ...]


class ShowTo(Record, frozen=True, tag=77):
    """Set who sees where the session's user sits."""

    shown_to: ShownTo


class SetListed(Record, frozen=True, tag=88):
    """Set whether the session's user appears in the user directory, if the cluster has enabled the directory."""

    listed: bool


class SetLocale(Record, frozen=True, tag=92):
    """Set the language and time formats of the session's user. None keeps a value. A language also applies to emails."""

    language: Literal["ru", "en"] | None
    time_format: TimeFormat | None
    browser_time_format: TimeFormat | None


class MarkInboxRead(Record, frozen=True, tag=89):
    """Mark the inbox of the session's user as read up to this log index."""

    index: int


class Follow(Record, frozen=True, tag=79):
    """Set the users whose bookings the session's user follows."""

    user_ids: tuple[str, ...]


class AddDevice(Record, frozen=True, tag=86):
    """Register a browser for push notifications to the session's user, or update its address. `device` has no revision yet."""

    device: Device


class RemoveDevice(Record, frozen=True, tag=87):
    """Unregister a browser from push notifications."""

    device_id: str


class ChoicesChanged(Record, frozen=True, tag="choices-changed"):
    """A user's favourites, deputies, visibility, followed colleagues or push subscriptions changed, or the
    user is no longer somebody's deputy.
    """

    user_id: str
    at_ms: int


ChoiceCommand = (
    SetFavourites
    | SetDeputies
    | ShowTo
    | SetListed
    | SetLocale
    | MarkInboxRead
    | Follow
    | AddDevice
    | RemoveDevice
)


class VisibilityNarrowed(Record, frozen=True, tag="visibility-narrowed"):
    """Fewer people may see where a user sits. Everybody gets this event without the user's id, so that open
    pages read again.
    """

    user_id: str
    at_ms: int


ChoiceEvent = ChoicesChanged | VisibilityNarrowed
