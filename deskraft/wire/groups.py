"""Groups of people."""

from msgspec import Struct

from deskraft.wire.bookings import PersonView


class GroupNameView(Struct, frozen=True):
    """A group."""

    id: str
    name: str


class GroupView(Struct, frozen=True):
    """A group and its number of members."""

    id: str
    name: str
    count: int


class GroupsView(Struct, frozen=True):
    """All groups, oldest first."""

    items: list[GroupView]


class MembersView(Struct, frozen=True):
    """A group with its members, sorted by login."""

    id: str
    name: str
    members: list[PersonView]
