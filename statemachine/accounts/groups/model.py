"""Groups of users: records, commands and events."""

from deskraft.statemachine.record import Record


class Group(Record, frozen=True):
    """Users with exclusive or early access to some seats. A user's memberships are stored in their `AccountStatus`."""

    id: str
    name: str
    revision: str


class PutGroup(Record, frozen=True, tag=44):
    """Create a group (if `new`), or rename an existing group."""

    group_id: str
    name: str
    new: bool


class RemoveGroup(Record, frozen=True, tag=45):
    """Delete a group and its memberships."""

    group_id: str


class ChangeGroup(Record, frozen=True, tag=46):
    """Add users to a group and remove users from it."""

    group_id: str
    add: tuple[str, ...]
    remove: tuple[str, ...]


class GroupSet(Record, frozen=True, tag="group-set"):
    """A group was created or renamed."""

    group: Group
    by_user_id: str
    at_ms: int


class GroupRemoved(Record, frozen=True, tag="group-removed"):
    """A group and its memberships were deleted."""

    group_id: str
    by_user_id: str
    at_ms: int


class GroupsChanged(Record, frozen=True, tag="groups-changed"):
    """A user's groups changed. `groups` is the new list."""

    user_id: str
    groups: tuple[str, ...]
    by_user_id: str
    at_ms: int


GroupCommand = PutGroup | RemoveGroup | ChangeGroup
GroupEvent = GroupSet | GroupRemoved | GroupsChanged
