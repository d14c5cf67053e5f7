"""The command that sets a display name."""

from deskraft.statemachine.record import Record


class SetDisplayName(Record, frozen=True, tag=270):
    """Set the caller's display name or, for an administrator, any user's. An empty string removes the name."""

    user_id: str
    display_name: str


DisplayNameCommand = SetDisplayName
