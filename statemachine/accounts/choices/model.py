"""A user's preferences: favourites, deputies, visibility, colleagues and push devices: records, commands and event."""

from __future__ import annotations

from typing import Literal

from deskraft.statemachine.record import Record

ShownTo = Literal["", "groups", "everybody"]


class Device(Record, frozen=True):
    """A browser that receives notifications about a user's bookings (Web Push). `endpoint` is its push service URL, `public_key` and
    `auth` are what they are encrypted with, `kid` names the line of the members' secret that signs them. It receives the events after
    `revision`.
    """

    id: str
    endpoint: str
    public_key: str
    auth: str
    language: Literal["ru", "en"]
    kid: str
    revision: str = ""


class OwnChoices(Record, frozen=True):
    """A user's preferences: the seats that they like, each as (space, seat), and who may book for them, both in their order;
    who sees where they sit: nobody, who is in a group with them, or everybody with an account; of whose bookings they want to hear; and which
    browsers notify them, oldest first. `unlisted`: they have left the directory. They have read their inbox up to the log index
    `inbox_read_index`.
    """

    user_id: str
    favourites: tuple[tuple[str, str], ...] = ()
    deputies: tuple[str, ...] = ()
    shown_to: ShownTo = ""
    colleagues: tuple[str, ...] = ()
    devices: tuple[Device, ...] = ()
    unlisted: bool = False
    inbox_read_index: int = 0


class SetFavourites(Record, frozen=True, tag=48):
    """The seats that one likes, each as (space, seat), the dearest first."""

    seats: tuple[tuple[str, str], ...]


class SetDeputies(Record, frozen=True, tag=49):
    """Set the deputies, who may make, move and cancel bookings for the session's user."""

    user_ids: tuple[str, ...]


class ShowTo(Record, frozen=True, tag=77):
    """Set who sees where the session's user sits."""

    shown_to: ShownTo


class SetListed(Record, frozen=True, tag=88):
    """Set whether the session's user is in the directory, where the cluster has one."""

    listed: bool


class MarkInboxRead(Record, frozen=True, tag=89):
    """The session's user has seen their events up to this log index."""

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
    """A user's favourites, deputies, visibility, followed colleagues or push subscriptions changed."""

    user_id: str
    at_ms: int


ChoiceCommand = (
    SetFavourites | SetDeputies | ShowTo | SetListed | MarkInboxRead | Follow | AddDevice | RemoveDevice
)
ChoiceEvent = ChoicesChanged
