"""Booking limits of single users: records, command and event."""

from __future__ import annotations

from deskraft.statemachine.record import Record
from deskraft.statemachine.spaces.spaces.model import Policy


class OwnPolicy(Record, frozen=True):
    """One user's policy in a space; it overrides all others."""

    space_id: str
    policy: Policy


class OwnLimits(Record, frozen=True, tag="own-limits"):
    """A user's own limits. The user can have no seat in `barred`, a half-open range of cells."""

    user_id: str
    policies: tuple[OwnPolicy, ...] = ()
    barred: tuple[int, int] = (0, 0)


class SetLimits(Record, frozen=True, tag=47):
    """The limits that a user has of their own from now on, and no others; see `OwnLimits`."""

    user_id: str
    policies: tuple[OwnPolicy, ...]
    barred: tuple[int, int]


class LimitsChanged(Record, frozen=True, tag="limits-changed"):
    """A user's own booking limits changed."""

    user_id: str
    by_user_id: str
    at_ms: int


UserLimitCommand = SetLimits
UserLimitEvent = LimitsChanged
