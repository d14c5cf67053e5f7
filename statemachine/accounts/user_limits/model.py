"""The records, command and event for per-user booking limits."""

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Policy


class OwnPolicy(Record, frozen=True):
    """A user's limits in a space. They go over all others, except for the `inherited` fields
    (`overrides.py`).
    """

    space_id: str
    policy: Policy
    inherited: int = 0


class OwnLimits(Record, frozen=True, tag="own-limits"):
    """A user's personal booking limits. The user may not book any seat during `barred`, a half-open range of five-minute cells."""

    user_id: str
    policies: tuple[OwnPolicy, ...] = ()
    barred: tuple[int, int] = (0, 0)


class SetLimits(Record, frozen=True, tag=47):
    """Replace all of a user's personal booking limits; see `OwnLimits`.

    The command is refused if the stored limits are no longer those that it is `based_on`.
    """

    user_id: str
    policies: tuple[OwnPolicy, ...]
    barred: tuple[int, int]
    based_on: OwnLimits | None = None


class LimitsChanged(Record, frozen=True, tag="limits-changed"):
    """A user's own booking limits changed."""

    user_id: str
    by_user_id: str
    at_ms: int


UserLimitCommand = SetLimits
UserLimitEvent = LimitsChanged
